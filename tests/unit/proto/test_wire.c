/* The reader and the writer by themselves. */
#include <stdlib.h>

#include "proto/errors.h"
#include "proto/wire.h"
#include "tests/unit/unit.h"

static struct buffer out;
static struct wire_writer w;
static struct wire_reader r;

static int begin(void **state)
{
    (void)state;
    wire_writer_init(&w, &out);
    return 0;
}

static int end(void **state)
{
    (void)state;
    wire_writer_deinit(&w);
    buffer_deinit(&out);
    return 0;
}

static void read_written(void)
{
    wire_reader_init(&r, buffer_slice(&out), nullptr);
}

static void read_bytes(const uint8_t *bytes, size_t size)
{
    wire_reader_init(&r, slice_of(bytes, size), nullptr);
}

#define READ(...) read_bytes((const uint8_t[]){__VA_ARGS__}, sizeof((const uint8_t[]){__VA_ARGS__}))

#define WIRE_TEST(name) TEST_WITH(name, begin, end)

WIRE_TEST(integers_are_big_endian)
{
    wire_put_i16(&w, 0x0102);
    wire_put_i32(&w, -2);
    wire_put_i64(&w, 0x0102030405060708);
    wire_put_u16(&w, 65535);
    wire_put_bool(&w, true);
    wire_put_i8(&w, -128);
    wire_put_f64(&w, 1.5);
    const uint8_t expected[] = {1, 2,    0xff, 0xff, 0xff, 0xfe, 1,    2, 3, 4, 5, 6, 7,
                                8, 0xff, 0xff, 1,    0x80, 0x3f, 0xf8, 0, 0, 0, 0, 0, 0};
    assert_int_equal(out.size, sizeof(expected));
    assert_memory_equal(out.data, expected, sizeof(expected));
    read_written();
    assert_int_equal(wire_get_i16(&r), 0x0102);
    assert_int_equal(wire_get_i32(&r), -2);
    assert_true(wire_get_i64(&r) == 0x0102030405060708);
    assert_int_equal(wire_get_u16(&r), 65535);
    assert_true(wire_get_bool(&r));
    assert_int_equal(wire_get_i8(&r), -128);
    assert_true(wire_get_f64(&r) == 1.5);
    assert_int_equal(wire_remaining(&r), 0);
    assert_int_equal(r.err, 0);
}

WIRE_TEST(varints_keep_every_value)
{
    static const uint32_t values[] = {0, 1, 127, 128, 16383, 16384, INT32_MAX, UINT32_MAX};
    for (size_t i = 0; i < ARRAY_COUNT(values); i++) {
        buffer_clear(&out);
        wire_put_uvarint(&w, values[i]);
        read_written();
        assert_int_equal(wire_get_uvarint(&r), values[i]);
        assert_int_equal(wire_remaining(&r), 0);
    }
}

WIRE_TEST(varints_have_known_bytes)
{
    READ(0xac, 0x02);
    assert_int_equal(wire_get_uvarint(&r), 300);
    READ(0xff, 0xff, 0xff, 0xff, 0x0f);
    assert_int_equal(wire_get_uvarint(&r), UINT32_MAX);
}

WIRE_TEST(overlong_and_cut_varints_are_refused)
{
    READ(0xff, 0xff, 0xff, 0xff, 0x1f);
    wire_get_uvarint(&r);
    assert_int_equal(r.err, -EBADMSG);
    READ(0x80, 0x80, 0x80, 0x80, 0x80, 0x00);
    wire_get_uvarint(&r);
    assert_int_equal(r.err, -EBADMSG);
    READ(0x80);
    wire_get_uvarint(&r);
    assert_int_equal(r.err, -EBADMSG);
}

WIRE_TEST(failed_reader_stays_failed)
{
    READ(1, 2, 3, 4, 5);
    assert_true(wire_get_i64(&r) == 0);
    assert_int_equal(r.err, -EBADMSG);
    assert_int_equal(wire_get_i8(&r), 0);
    assert_true(slice_is_null(wire_get_string(&r, false, true)));
    wire_fail(&r, -ENOMEM);
    assert_int_equal(r.err, -EBADMSG);
}

WIRE_TEST(strings_tell_null_from_empty)
{
    for (int flexible = 0; flexible <= 1; flexible++) {
        buffer_clear(&out);
        wire_put_string(&w, flexible, true, SLICE_NULL);
        wire_put_string(&w, flexible, true, SLICE(""));
        wire_put_string(&w, flexible, true, SLICE("kafka"));
        wire_put_string(&w, flexible, false, SLICE_NULL);
        read_written();
        assert_true(slice_is_null(wire_get_string(&r, flexible, true)));
        struct slice empty = wire_get_string(&r, flexible, true);
        assert_true(empty.data != nullptr && empty.size == 0);
        assert_true(slice_equals_text(wire_get_string(&r, flexible, false), "kafka"));
        assert_true(wire_get_string(&r, flexible, false).data != nullptr);
        assert_int_equal(r.err, 0);
    }
}

WIRE_TEST(string_that_is_not_utf_8_is_mended)
{
    static const struct {
        const char *sent, *got;
    } CASES[] = {
        {"caf\xc3\xa9", "caf\xc3\xa9"},
        {"\xe2\x82\xac \xf0\x9f\x98\x80", "\xe2\x82\xac \xf0\x9f\x98\x80"},
        {"a\xff\x80z", "a??z"},
        {"\xc0\xaf", "??"},           /* overlong */
        {"\xed\xa0\x80", "???"},      /* a surrogate */
        {"\xf4\x90\x80\x80", "????"}, /* above U+10FFFF */
        {"cut \xe2\x82", "cut ??"},
    };
    for (size_t i = 0; i < ARRAY_COUNT(CASES); i++) {
        struct arena arena;
        arena_init(&arena, 0);
        buffer_clear(&out);
        wire_put_string(&w, true, false, slice_from_text(CASES[i].sent));
        wire_reader_init(&r, buffer_slice(&out), &arena);
        assert_true(slice_equals_text(wire_get_string(&r, true, false), CASES[i].got));
        assert_int_equal(r.err, 0);
        arena_deinit(&arena);
    }
}

WIRE_TEST(bad_lengths_are_refused)
{
    READ(0xff, 0xff);
    wire_get_string(&r, false, false); /* null */
    assert_int_equal(r.err, -EBADMSG);
    READ(0xff, 0xfe);
    wire_get_string(&r, false, true); /* -2 */
    assert_int_equal(r.err, -EBADMSG);
    READ(0x00, 0x03, 'a', 'b');
    wire_get_string(&r, false, true); /* longer than the frame */
    assert_int_equal(r.err, -EBADMSG);
    READ(0xff, 0xff, 0xff, 0xff, 0x0f);
    wire_get_bytes(&r, true, true); /* beyond int32 */
    assert_int_equal(r.err, -EBADMSG);
    READ(0x80, 0x00, 0x00, 0x00);
    wire_get_bytes(&r, false, true);
    assert_int_equal(r.err, -EBADMSG);

    uint8_t long_string[3 + 40000] = {0xc1, 0xb8, 0x02}; /* 40,000 */
    read_bytes(long_string, sizeof(long_string));
    wire_get_string(&r, true, true);
    assert_int_equal(r.err, -EBADMSG);
}

WIRE_TEST(too_long_a_string_is_cut)
{
    char *text = mem_zalloc(40000);
    wire_put_string(&w, false, false, slice_of(text, 40000));
    free(text);
    read_written();
    assert_int_equal(wire_get_string(&r, false, false).size, INT16_MAX);
    assert_int_equal(wire_remaining(&r), 0);
}

WIRE_TEST(array_count_is_bounded_by_what_could_follow)
{
    struct wire_item item = {.wire_size_min = 4, .memory_size = 8};
    struct arena arena;
    arena_init(&arena, 1000);
    int32_t count;
    const uint8_t two[] = {0, 0, 0, 2, 1, 1, 1, 1, 2, 2, 2, 2};
    wire_reader_init(&r, slice_of(two, sizeof(two)), &arena);
    assert_non_null(wire_get_array(&r, false, false, item, &count));
    assert_int_equal(count, 2);
    wire_reader_init(&r, slice_of(two, sizeof(two) - 1), &arena);
    assert_null(wire_get_array(&r, false, false, item, &count));
    assert_int_equal(count, 0);
    assert_int_equal(r.err, -EBADMSG);
    arena_deinit(&arena);
}

WIRE_TEST(tag_counts_are_bounded)
{
    READ(3, 0, 0, 0, 0, 0);
    wire_skip_tags(&r);
    assert_int_equal(r.err, -EBADMSG);
    READ(2, 0, 0, 0, 0);
    wire_skip_tags(&r);
    assert_int_equal(r.err, 0);
    READ(1, 0, 9, 0, 0); /* a size beyond the frame */
    wire_skip_tags(&r);
    assert_int_equal(r.err, -EBADMSG);
}

WIRE_TEST(tag_sizes_are_written_before_the_value)
{
    char value[200] = {0};
    size_t mark = wire_tag_begin(&w, 5);
    wire_put_bytes(&w, true, true, slice_of(value, sizeof(value)));
    wire_tag_end(&w, mark);
    mark = wire_tag_begin(&w, 6);
    wire_tag_end(&w, mark);
    const uint8_t head[] = {5, 0xca, 0x01, 0xc9, 0x01};
    assert_memory_equal(out.data, head, sizeof(head));
    assert_int_equal(out.size, 1 + 2 + 2 + 200 + 2);
    assert_int_equal(out.data[out.size - 1], 0);
}

WIRE_TEST(error_codes_are_dense_and_named)
{
    for (int16_t code = -1; code <= ERR_CONTROLLER_ID_NOT_REGISTERED; code++)
        assert_string_not_equal(error_name(code), "UNLISTED");
    assert_string_equal(error_name(-2), "UNLISTED");
    assert_string_equal(error_name(9999), "UNLISTED");
    assert_string_equal(error_name(ERR_NOT_LEADER_OR_FOLLOWER), "NOT_LEADER_OR_FOLLOWER");
    assert_true(error_is_retriable(7));
    assert_false(error_is_retriable(ERR_NONE) || error_is_retriable(10));
}

WIRE_TEST(what_passes_the_bound_takes_no_memory)
{
    w.size_max = 10000;
    for (int i = 0; i < 1000; i++) {
        size_t tag = wire_tag_begin(&w, 1);
        wire_put_string(&w, true, false,
                        SLICE("a hundred thousand bytes in all, however they come"));
        wire_put_i64(&w, i);
        wire_tag_end(&w, tag);
    }
    assert_true(w.overflow);
    assert_true(out.capacity <= 2 * w.size_max);
}
