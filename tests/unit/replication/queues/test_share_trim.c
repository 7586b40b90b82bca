/* Batches that are cut down to a delivery. */
#include "proto/records.h"
#include "replication/queues/share_trim.h"
#include "tests/unit/unit.h"

/* It has the even offsets of twenty, as after a compaction. A record's time is its offset. */
static void batch_add(struct buffer *out, int64_t base_offset, int codec)
{
    struct batch_builder b;
    batch_builder_init(&b);
    b.header.base_offset = base_offset;
    for (int64_t offset = base_offset; offset < base_offset + 20; offset += 2) {
        batch_builder_append(&b, offset, SLICE("k"), SLICE("value"), SLICE(""), 0);
        b.header.last_offset_delta++;
    }
    assert_int_equal(batch_builder_finish(&b, codec, CODEC_LEVEL_DEFAULT, out), 0);
    batch_builder_deinit(&b);
}

/* Returns the offsets that are left as bits, or 0 if the batches are not trimmed. */
static uint64_t trimmed(struct slice batches, int64_t first, int64_t end, int64_t single)
{
    struct share_take t = {0};
    struct buffer out = {0}, scratch = {0};
    struct batch_header h;
    struct slice batch, body;
    struct record r;
    uint64_t left = 0;
    vec_push(&t.acquired, ((struct share_range){.first_offset = first, .end_offset = end}));
    vec_push(&t.acquired, ((struct share_range){.first_offset = single, .end_offset = single + 1}));
    bool done = share_trim(&t, batches, &out);
    for (struct slice rest = buffer_slice(&out); batch_next(&rest, &batch, &h) == 1;) {
        assert_true(batch_crc_matches(batch) && h.last_offset_delta == 19 && h.records_count > 0);
        assert_int_equal(batch_body(batch, &h, 1000, &scratch, &body), 0);
        for (struct record_iter it = record_iter(body); record_next(&it, &r) == 1;) {
            assert_int_equal(record_timestamp(&h, &r), h.base_offset + r.offset_delta);
            left |= 1ull << (h.base_offset + r.offset_delta);
            h.records_count--;
        }
        assert_int_equal(h.records_count, 0);
    }
    assert_int_equal(done, left != 0);
    share_take_deinit(&t);
    buffer_deinit(&out);
    buffer_deinit(&scratch);
    return left;
}

TEST(only_acquired_records_stay_and_compressed_batches_stay_whole)
{
    struct buffer log = {0};
    batch_add(&log, 0, CODEC_NONE);
    batch_add(&log, 20, CODEC_GZIP);
    batch_add(&log, 40, CODEC_NONE);
    assert_int_equal(trimmed(buffer_slice(&log), 3, 7, 42), 1 << 4 | 1 << 6 | 1ull << 42);
    assert_int_equal(trimmed(buffer_slice(&log), 19, 21, 40), 0x55555ull << 20 | 1ull << 40);
    assert_int_equal(trimmed(buffer_slice(&log), 19, 20, 58), 1ull << 58);
    assert_int_equal(trimmed(buffer_slice(&log), 3, 4, 41), 0);
    buffer_deinit(&log);
}

TEST(a_damaged_batch_gets_no_new_checksum)
{
    struct buffer log = {0};
    batch_add(&log, 0, CODEC_NONE);
    batch_add(&log, 20, CODEC_NONE);
    assert_int_equal(trimmed(slice_of(log.data, log.size - 1), 0, 1, 38), 0);
    log.data[log.size - 2] ^= 1;
    assert_int_equal(trimmed(buffer_slice(&log), 0, 1, 38), 0);
    buffer_deinit(&log);
}
