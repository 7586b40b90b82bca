/* Record formats: kcat's tokens give the same output as in kcat, and text from records cannot
 * control the terminal. */
#include <errno.h>
#include <stdlib.h>

#include "cli/output/say.h"
#include "cli/records/format.h"
#include "proto/base/check.h"
#include "tests/unit/unit.h"

/* Headers a=1, a=null. */
static const uint8_t HEADERS[] = {2, 'a', 2, '1', 2, 'a', 1};

static const struct shown RECORD = {.topic = {(const uint8_t *)"orders", 6},
                                    .partition = 3,
                                    .leader_epoch = 7,
                                    .broker = 2,
                                    .offset = 42,
                                    .timestamp = 1771063200123,
                                    .key = {(const uint8_t *)"k", 1},
                                    .value = {(const uint8_t *)"v\xff", 2},
                                    .headers = {HEADERS, sizeof(HEADERS)}};

static void assert_written(struct buffer *out, const char *wanted)
{
    char *text = slice_to_text(buffer_slice(out));
    assert_string_equal(text, wanted);
    free(text);
    buffer_deinit(out);
}

static void gives(const char *form, const struct shown *record, const char *null,
                  const char *wanted)
{
    struct records_format f = {.null = null};
    struct buffer out = {0};
    char wrong;
    assert_int_equal(format_read(&f, form, &wrong), 0);
    format_write(&f, record, &out);
    assert_written(&out, wanted);
    format_deinit(&f);
}

TEST(kcats_tokens)
{
    gives("%t [%p] at %o: %k=%s\\n", &RECORD, nullptr, "orders [3] at 42: k=v\xff\n");
    gives("%K %S %T %h", &RECORD, nullptr, "1 2 1771063200123 a=1,a=NULL");
    gives("100%% \\x41\\t\\\\", &RECORD, nullptr, "100% A\t\\");
}

TEST(the_size_in_four_bytes)
{
    struct records_format f = {0};
    struct buffer out = {0};
    char wrong;
    assert_int_equal(format_read(&f, "%R%s", &wrong), 0);
    format_write(&f, &RECORD, &out);
    assert_int_equal(out.size, 6);
    assert_memory_equal(out.data, "\0\0\0\x02v\xff", 6);
    buffer_deinit(&out);
    format_deinit(&f);
}

TEST(null_and_empty_differ_in_size_only)
{
    struct shown nothing = {.topic = RECORD.topic};
    gives("%k|%s|%K|%S", &nothing, nullptr, "||-1|-1");
    gives("%k|%s", &nothing, "NULL", "NULL|NULL");
    nothing.value = slice_of("", 0);
    gives("%s|%S", &nothing, nullptr, "|0");
}

TEST(bytes_in_other_forms)
{
    gives("%s{hex} %s{base64} %s{json} %k{json}", &RECORD, nullptr,
          "76ff dv8= {\"base64\":\"dv8=\"} \"k\"");
    gives("{%k}%k{x}", &RECORD, nullptr, "{k}k{x}");
    gives("%h{<%k:%v>\\n}", &RECORD, nullptr, "<a:1>\n<a:>\n");
    gives("%d %e", &RECORD, nullptr, "2026-02-14T10:00:00.123Z 7");
    gives("%d{strftime[%H:%M]}", &RECORD, nullptr, "10:00");
}

TEST(an_unknown_token_is_named)
{
    struct records_format f = {0};
    char wrong = 0;
    assert_int_equal(format_read(&f, "%s %x", &wrong), -EINVAL);
    assert_int_equal(wrong, 'x');
    assert_int_equal(format_read(&f, "%", &wrong), -EINVAL);
    assert_int_equal(wrong, 0);
    format_deinit(&f);
}

TEST(the_terminal_obeys_nothing)
{
    static const char HOSTILE[] = "a\x1b[2J\x7f\xc2\x9b\xe2\x80\xae\xff\tb\n\xc3\xa9\xe2\x82\xac";
    struct buffer out = {0};
    text_show(&out, SLICE(HOSTILE), true);
    assert_written(&out, "a\\x1b[2J\\x7f\\xc2\\x9b\\xe2\\x80\\xae\\xff\tb\n\xc3\xa9\xe2\x82\xac");
    text_show(&out, SLICE("a\tb\n"), false);
    assert_written(&out, "a\\x09b\\x0a");
}

TEST(both_kinds_of_json)
{
    struct buffer out = {0};
    struct shown record = RECORD;
    format_write_json(&record, &out);
    assert_written(&out,
                   "{\"topic\":\"orders\",\"partition\":3,\"offset\":42,"
                   "\"timestamp\":1771063200123,\"key\":\"k\",\"value\":{\"base64\":\"dv8=\"},"
                   "\"headers\":[[\"a\",\"1\"],[\"a\",null]]}");
    record.value = SLICE_NULL;
    format_write_envelope(&record, &out);
    assert_written(&out,
                   "{\"topic\":\"orders\",\"partition\":3,\"offset\":42,\"tstype\":\"create\","
                   "\"ts\":1771063200123,\"broker\":2,\"headers\":[\"a\",\"1\",\"a\",null],"
                   "\"key\":\"k\",\"payload\":null}");
}
