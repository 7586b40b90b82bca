/* What callers of proto/formats rely on. tests/formats has the types themselves. */
#include "proto/base/time_text.h"
#include "proto/formats/calendar.h"
#include "proto/formats/envelope.h"
#include "tests/unit/unit.h"

TEST(a_header_names_the_schema_before_a_prefix_does)
{
    struct envelope e;
    struct slice bytes = SLICE("\0\0\0\1\2body");
    assert_true(envelope_read(SLICE_NULL, bytes, &e));
    assert_true(!e.has_guid && e.id == 258 && slice_is_null(e.record.indexes));
    assert_true(slice_equals_text(e.record.body, "body"));
    assert_true(envelope_read(SLICE("\1abcdefghijklmnop\2"), bytes, &e));
    assert_true(e.has_guid && e.guid.bytes[15] == 'p' && e.record.indexes.size == 1);
    assert_true(slice_equal(e.record.body, bytes));
    assert_false(envelope_read(SLICE("\1short"), bytes, &e));
    assert_false(envelope_read(SLICE_NULL, SLICE("\0\0\0\0"), &e));
    assert_false(envelope_read(SLICE_NULL, SLICE("plain text"), &e));
    assert_false(envelope_read(bytes, SLICE_NULL, &e));
}

TEST(a_stored_schema_with_harmless_faults_still_reads_its_records)
{
    struct buffer out = {0}, why = {0};
    struct schema_source source = {
        .text = SLICE("{\"type\":\"record\",\"name\":\"my-shop.R\",\"fields\":"
                      "[{\"name\":\"a-b\",\"type\":\"int\",\"default\":null}]}")};
    assert_null(schema_parse(&source, &why));
    source.is_stored = true;
    struct schema *s = schema_parse(&source, &why);
    buffer_printf(&out, "value=");
    assert_false(schema_decode(s, (struct schema_record){.body = SLICE("\2\2")}, &out, &why));
    assert_true(schema_decode(s, (struct schema_record){.body = SLICE("\2")}, &out, &why));
    assert_false(schema_encode(s, SLICE_NULL, SLICE("{}"), &out, &why));
    assert_true(slice_equals_text(buffer_slice(&out), "value={\"a-b\":1}"));
    schema_free(s);
    buffer_deinit(&out);
    buffer_deinit(&why);
}

TEST(each_day_of_400_years_is_that_of_the_c_library)
{
    struct buffer json = {0};
    for (int64_t day = -73100; day < 73100; day++) {
        struct calendar_time t = {day * CALENDAR_DAY_S + 3723, 5000000}, back;
        char expected[32];
        time_text(t.seconds * 1000 + 5, expected);
        buffer_clear(&json);
        assert_true(calendar_write(&json, CALENDAR_INSTANT, t, 3));
        assert_true(slice_equals_text(slice_of(json.data + 1, json.size - 2), expected));
        assert_true(calendar_read(slice_from_text(expected), CALENDAR_INSTANT, &back));
        assert_true(back.seconds == t.seconds && back.nanos == t.nanos);
    }
    buffer_deinit(&json);
}
