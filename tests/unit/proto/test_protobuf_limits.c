/* Protobuf schemas and records at their limits. Ordinary ones are in tests/formats. */
#include "proto/formats/schema.h"
#include "tests/unit/unit.h"

static struct buffer text, out, why;

/* Each # becomes a number of its own, which is valid for a field. */
static void add(const char *part, int count)
{
    for (int i = 0; i < count; i++) {
        for (const char *c = part; *c != '\0'; c++) {
            if (*c == '#')
                buffer_printf(&text, "%d", 20000 + i);
            else
                buffer_append(&text, c, 1);
        }
    }
}

static struct slice take_text(void)
{
    struct slice all = buffer_slice(&text);
    buffer_clear(&text);
    return all;
}

static struct schema *parse(void)
{
    return schema_parse(&(struct schema_source){SCHEMA_PROTOBUF, .text = take_text()}, &why);
}

static bool decode(const struct schema *s, struct buffer *json)
{
    buffer_clear(&out);
    return schema_decode(s, (struct schema_record){SLICE("\0"), take_text()}, json, &why);
}

static void assert_refused(bool accepted, const char *words)
{
    buffer_append(&why, "", 1);
    if (accepted || strstr((char *)why.data, words) == nullptr)
        fail_msg("expected \"%s\", got \"%s\"", words, why.data);
    buffer_clear(&why);
}

TEST(deep_schemas_are_refused)
{
    static const char *const CASES[][2] = {{"", "message M{"},
                                           {"message M{", "optional group G=1{"},
                                           {"option (a)=", "{a:["},
                                           {"option (a)", ".a"}};
    for (size_t i = 0; i < ARRAY_COUNT(CASES); i++) {
        add(CASES[i][0], 1);
        add(CASES[i][1], 20000);
        assert_refused(parse(), "nested deeper than 64");
    }
}

TEST(a_small_schema_that_prints_hugely_is_refused)
{
    add("syntax='proto3';package ", 1);
    add("p", 1000);
    add(";message M{", 1);
    add("M f#=#;", 40000);
    add("}", 1);
    assert_refused(parse(), "when they are written in full");

    add("message M{extensions 1", 1);
    add(",#", 10000);
    add("[(a)='", 1);
    add("a", 10000);
    add("'];}", 1);
    assert_refused(parse(), "when they are written in full");
}

TEST(a_schema_of_the_largest_size_works)
{
    add("syntax='proto3';message M{", 1);
    add("oneof o#{N# f#=#;}message N#{}", 20000);
    add("}", 1);
    struct schema *s = parse();
    assert_non_null(s);
    for (enum schema_form form = SCHEMA_PRINTED; form <= SCHEMA_SERIALIZED; form++)
        schema_print(s, form, &out);
    assert_true(schema_reads(s, s, &(size_t){0}, &why));
    schema_free(s);
}

TEST(deep_records_are_refused)
{
    add("message M{optional M m=1;}", 1);
    struct schema *s = parse();
    add("\x13", SCHEMA_DEPTH_MAX); /* begins an unknown group */
    add("\x14", SCHEMA_DEPTH_MAX);
    assert_true(decode(s, &out));
    add("\x13", 100000);
    assert_refused(decode(s, nullptr), "nested deeper than 100");
    add("{\"m\":", 200);
    add("null", 1);
    add("}", 200);
    assert_refused(schema_encode(s, SLICE_NULL, take_text(), &out, &why), "nested deeper than 100");
    schema_free(s);
}

TEST(a_small_record_with_huge_json_is_valid_but_not_shown)
{
    add("syntax='proto3';message M{repeated M m=1;bool b=2;bool ", 1);
    add("f", 1000);
    add("=3;}", 1);
    struct schema *s = parse();
    add("\x0a\x02\x10\x01", 20000);
    assert_true(decode(s, nullptr));
    add("\x0a\x02\x10\x01", 20000);
    assert_refused(decode(s, &out), "bytes as JSON");
    schema_free(s);
}
