/* Properties files are parsed as Java does, in the encodings that editors write. */
#include <errno.h>
#include <stdlib.h>

#include "proto/base/check.h"
#include "proto/text/properties.h"
#include "proto/text/text_file.h"
#include "tests/unit/unit.h"

/* Returns "line key=value|line key=value|", or the reason why the bytes are not text. */
static char *read_all(const void *bytes, size_t size)
{
    struct buffer out = {0}, decoded;
    struct properties p = {0};
    const char *error = text_decode(slice_of(bytes, size), &decoded);
    if (error != nullptr)
        return slice_to_text(slice_from_text(error));
    error = properties_parse(&p, buffer_slice(&decoded));
    FOR_EACH (it, p.list.items, p.list.count)
        buffer_printf(&out, "%d %s=%s|", it->line, it->key, it->value);
    if (error != nullptr)
        buffer_printf(&out, "%d is wrong", p.wrong_line);
    properties_deinit(&p);
    buffer_deinit(&decoded);
    char *text = slice_to_text(buffer_slice(&out));
    buffer_deinit(&out);
    return text;
}

static void assert_read(const char *bytes, size_t size, const char *wanted)
{
    char *found = read_all(bytes, size);
    assert_string_equal(found, wanted);
    free(found);
}

#define READS(bytes, wanted) assert_read(bytes, sizeof(bytes) - 1, wanted)

TEST(key_and_value_are_separated_in_three_ways)
{
    READS("a=1\nb: 2\nc\t3\n  d = 4\ne\nf=\n", "1 a=1|2 b=2|3 c=3|4 d=4|5 e=|6 f=|");
    READS("a==1\na b=c\nurl=SSL://h:1\n", "1 a==1|2 a=b=c|3 url=SSL://h:1|");
    READS("a\\=b\\ c=d\n", "1 a=b c=d|");
}

TEST(comments_and_empty_lines_are_left_out)
{
    READS("# one\n\n   ! two\n\t\na=1 # not a comment\n", "5 a=1 # not a comment|");
    READS("", "");
    READS("#a=1", "");
}

TEST(a_line_goes_on_after_a_backslash)
{
    READS("dirs=/a,\\\n   /b\nc=1", "1 dirs=/a,/b|3 c=1|");
    READS("a=1\\\\\nb=2\n", "1 a=1\\|2 b=2|");
    READS("a=1\\\r\n  2\r\nb=3\rc=4", "1 a=12|3 b=3|4 c=4|");
    READS("a=1\\\n#2\n", "1 a=1#2|");
    READS("a=1\\", "1 a=1|");
}

TEST(escapes_are_replaced)
{
    READS("rack=row\\ 7\npem=x\\ny\\tz\\:\n", "1 rack=row 7|2 pem=x\ny\tz:|");
    READS("a=\\u00fc\\u20AC\\uD83D\\uDE00", "1 a=\xc3\xbc\xe2\x82\xac\xf0\x9f\x98\x80|");
    READS("a=1\nb=\\u12\n", "1 a=1|2 is wrong");
    READS("a=\\u0000\n", "1 is wrong");
}

TEST(an_escaped_value_is_read_as_it_was)
{
    struct buffer text = {0};
    buffer_printf(&text, "a=");
    properties_escape(&text, "x\\y\n\tz=:");
    assert_read((const char *)text.data, text.size, "1 a=x\\y\n\tz=:|");
    buffer_deinit(&text);
}

TEST(each_encoding_gives_the_same)
{
    static const char WANTED[] = "1 a=Z\xc3\xbcrich|";
    READS("a=Z\xc3\xbcrich\n", WANTED);
    READS("\xef\xbb\xbf"
          "a=Z\xc3\xbcrich\n",
          WANTED);
    READS("a=Z\xfcrich\n", WANTED);
    READS("\xff\xfe"
          "a\0=\0Z\0\xfc\0r\0i\0c\0h\0\n\0",
          WANTED);
    READS("\xfe\xff\0a\0=\0Z\0\xfc\0r\0i\0c\0h\0\n", WANTED);
    READS("a\0=\0Z\0\xfc\0r\0i\0c\0h\0\n\0", WANTED);
    READS("\xff\xfe\0\0a\0\0\0", "it is UTF-32; save it as UTF-8");
    READS("a=1\0b\n", "it is not a text file");
}
