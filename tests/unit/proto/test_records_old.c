/* Old messages that are cut or damaged. tests/cluster/mirror/test_old_kafka.py has Kafka's own. */
#include <zlib.h>

#include "proto/records_old.h"
#include "proto/wire.h"
#include "tests/unit/unit.h"

constexpr int HEAD_SIZE = 34; /* of format 1, with a null key */

static void message_append(struct buffer *out, int64_t offset, int codec, struct slice value)
{
    uint8_t head[HEAD_SIZE] = {[16] = 1, [17] = (uint8_t)codec};
    wire_store(head, (uint64_t)offset, 8);
    wire_store(head + 8, HEAD_SIZE - BATCH_OVERHEAD + value.size, 4);
    wire_store(head + 26, UINT32_MAX, 4);
    wire_store(head + 30, value.size, 4);
    wire_store(head + 12, crc32_z(crc32_z(0, head + 16, HEAD_SIZE - 16), value.data, value.size),
               4);
    buffer_append(out, head, sizeof(head));
    buffer_append_slice(out, value);
}

/* Returns the base offset of the batch that these inner messages give, or -1. */
static int64_t wrapped_base(struct slice inner, int64_t offset)
{
    struct buffer packed = {0}, in = {0}, out = {0};
    struct batch_header h;
    assert_int_equal(codec_compress(CODEC_GZIP, 1, inner, &packed), 0);
    message_append(&in, offset, CODEC_GZIP, buffer_slice(&packed));
    records_convert(buffer_slice(&in), true, &out);
    bool converted = batch_header_decode(buffer_slice(&out), &h) == 0;
    assert_true(converted || slice_equal(buffer_slice(&in), buffer_slice(&out)));
    buffer_deinit(&packed);
    buffer_deinit(&in);
    buffer_deinit(&out);
    return converted ? h.base_offset : -1;
}

TEST(leaves_out_a_message_that_the_fetch_has_cut)
{
    struct buffer in = {0}, first = {0}, out = {0};
    message_append(&in, 7, CODEC_NONE, SLICE("one"));
    records_convert(buffer_slice(&in), true, &first);
    message_append(&in, 8, CODEC_NONE, SLICE("two"));
    for (size_t size = 0; size < in.size; size++) {
        buffer_clear(&out);
        records_convert(slice_of(in.data, size), true, &out);
        assert_int_equal(out.size, size < in.size / 2 ? 0 : first.size);
        assert_false(records_have_old(buffer_slice(&out)));
    }
    buffer_deinit(&in);
    buffer_deinit(&first);
    buffer_deinit(&out);
}

TEST(converts_nothing_of_a_damaged_message)
{
    struct buffer inner = {0};
    message_append(&inner, 1, CODEC_NONE, SLICE("one"));
    message_append(&inner, 4, CODEC_NONE, SLICE("two"));
    assert_int_equal(wrapped_base(buffer_slice(&inner), 104), 101);
    assert_int_equal(wrapped_base(buffer_slice(&inner), 2), -1);
    assert_int_equal(wrapped_base(slice_of(inner.data, inner.size - 1), 104), -1);
    for (size_t at = 0; at < inner.size / 2; at++) {
        inner.data[at] ^= 0x80;
        assert_int_equal(wrapped_base(buffer_slice(&inner), 104), -1);
        inner.data[at] ^= 0x80;
    }
    buffer_deinit(&inner);
}
