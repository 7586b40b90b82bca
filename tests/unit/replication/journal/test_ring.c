/* The pure parts of the journal. */
#include <errno.h>
#include <string.h>

#include "proto/base/crc32c.h"
#include "proto/base/rng.h"
#include "proto/wire.h"
#include "replication/journal/format.h"
#include "replication/journal/stale.h"
#include "tests/unit/unit.h"

constexpr int UNITS = 40;

TEST(a_block_never_takes_the_room_of_one_that_counts)
{
    int64_t owners[UNITS] = {0}; /* the number of the block in each unit */
    struct ring r, then = {0};
    struct rng rng;
    int wraps = 0, refusals = 0;
    rng_init(&rng, 1);
    ring_init(&r, 8, 8 * UNITS + 3);
    for (int i = 0; i < 100000; i++) {
        int64_t units = 1 + (int64_t)rng_below(&rng, 9), at = ring_place(&r, units * 8 - 3);
        refusals += at < 0;
        wraps += at >= 0 && at != r.head;
        for (int64_t k = at / 8; at >= 0 && k < at / 8 + units; k++) {
            assert_in_range(k, 1, UNITS - 1);
            assert_true(owners[k] < r.first_number);
            owners[k] = r.next_number;
        }
        if (at >= 0)
            ring_wrote(&r, units * 8);
        else
            assert_true(ring_drain_due_ms(&r) < 0); /* so room comes again */
        if (rng_below(&rng, 4) != 0)
            continue;
        if (then.unit != 0)
            ring_release(&r, &then);
        then = r;
    }
    assert_true(wraps > 100 && refusals > 100);
}

TEST(void_units_are_erased_after_two_rounds_unless_they_were_overwritten)
{
    struct stale s;
    stale_init(&s, 8);
    stale_add(&s, (struct ring_run){8, 80});
    struct ring_run none = stale_ripe(&s, 32, 0);
    assert_int_equal(none.begin, none.end);
    stale_remove(&s, (struct ring_run){8, 24});
    stale_add(&s, (struct ring_run){80, 88});
    for (int64_t begin = 24; begin < 80; begin += 32) {
        struct ring_run run = stale_ripe(&s, 32, STALE_ROUND_MS);
        assert_true(run.begin == begin && run.end == MIN(begin + 32, (int64_t)80));
        stale_remove(&s, run);
    }
    stale_hurry(&s);
    struct ring_run last = stale_ripe(&s, 32, STALE_ROUND_MS);
    assert_true(last.begin == 80 && last.end == 88);
    stale_remove(&s, last);
    (void)stale_ripe(&s, 32, 2 * STALE_ROUND_MS);
    assert_int_equal(s.round_ms, INT64_MAX);
    stale_deinit(&s);
}

TEST(a_steady_load_keeps_to_the_room_of_two_drains)
{
    struct ring r, then = {0};
    int64_t end = 0;
    ring_init(&r, 8, 1 << 30);
    for (int i = 1; i <= 100000; i++) { /* a drain begins after 300 blocks, and lasts for 100 */
        ring_wrote(&r, 8 + 8 * (i % 3));
        end = MAX(end, r.head);
        if (i % 300 == 0)
            then = r;
        if (i > 300 && i % 300 == 100)
            ring_release(&r, &then);
    }
    assert_in_range(end, 400 * 16, 2 * 400 * 16);
}

TEST(a_drain_is_due_when_it_is_half_full_or_old)
{
    struct ring r;
    ring_init(&r, 8, 800);
    assert_int_equal(ring_drain_due_ms(&r), INT64_MAX);
    r.since_ms = 1000;
    ring_wrote(&r, 8);
    ring_wrote(&r, 384);
    assert_int_equal(ring_drain_due_ms(&r), 1000 + RING_AGE_MS);
    assert_int_equal(ring_drainers(&r), 1);
    ring_wrote(&r, 8);
    assert_true(ring_drain_due_ms(&r) < 0);
    assert_int_equal(ring_drainers(&r), 4);
    ring_wrote(&r, 200);
    assert_int_equal(ring_drainers(&r), RING_DRAINERS_MAX);
}

TEST(only_flushes_in_a_short_time_demand_a_journal)
{
    struct ring_demand d = {0};
    for (int i = 1; i < 100; i++)
        assert_false(ring_is_demanded(&d, 1, 3, i * 2500));
    assert_false(ring_is_demanded(&d, 1, 3, 1000000));
    assert_false(ring_is_demanded(&d, 1, 3, 1000001));
    assert_true(ring_is_demanded(&d, 1, 3, 1000002));
    assert_true(ring_is_demanded(&d, 3, 3, 2000000));
}

TEST(a_burst_demands_a_journal_whenever_it_comes)
{
    for (int64_t at_ms = 0; at_ms < 10000; at_ms += 50) {
        struct ring_demand d = {0};
        assert_false(ring_is_demanded(&d, 200, 256, at_ms));
        assert_true(ring_is_demanded(&d, 200, 256, at_ms + 100));
    }
}

TEST(no_bit_of_a_block_changes_unnoticed)
{
    struct journal_header h = {.id = 77, .first_number = 5};
    struct journal_entry entry = {SLICE("t-0"), 78, 100, 4000, SLICE("batches")}, found;
    struct buffer block = {0};
    struct journal_numbers number = {5, 4};
    memcpy(journal_entry_add(&block, &entry), "batches", 7);
    size_t size = block.size;
    journal_block_seal(&block, 77, number, 256);
    assert_int_equal(block.size, 256);
    assert_int_equal(journal_block_peek(block.data, &h, &number), size);
    assert_true(number.own == 5 && number.commit == 4);
    struct slice rest = journal_block_entries(slice_of(block.data, size));
    assert_int_equal(journal_entry_next(&rest, &found), 1);
    assert_true(found.mark == 78 && found.segment == 100 && found.position == 4000);
    assert_true(slice_equal(found.folder, entry.folder));
    assert_true(slice_equal(found.batches, entry.batches));
    assert_int_equal(journal_entry_next(&rest, &found), 0);
    for (size_t bit = 0; bit < size * 8; bit++) {
        block.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
        size_t told = journal_block_peek(block.data, &h, &number);
        assert_true(told == 0 || told > block.size ||
                    slice_is_null(journal_block_entries(slice_of(block.data, told))));
        block.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    h.first_number = 6;
    assert_int_equal(journal_block_peek(block.data, &h, &number), 0);
    buffer_deinit(&block);
}

TEST(a_later_version_is_not_taken_for_damage)
{
    uint8_t bytes[JOURNAL_HEADER_SIZE];
    struct journal_header h = {1, 2, 3};
    journal_header_encode(&h, bytes);
    bytes[7]++;
    assert_int_equal(journal_header_decode(slice_of(bytes, sizeof(bytes)), &h), -EBADMSG);
    wire_store(bytes, crc32c(0, bytes + 4, sizeof(bytes) - 4), 4);
    assert_int_equal(journal_header_decode(slice_of(bytes, sizeof(bytes)), &h), -EPROTO);
    bytes[7] = 2;
    wire_store(bytes, crc32c(0, bytes + 4, sizeof(bytes) - 4), 4);
    assert_int_equal(journal_header_decode(slice_of(bytes, sizeof(bytes)), &h), 0);
}

TEST(only_blocks_of_the_newest_commit_may_be_missing)
{
    assert_true(journal_is_whole(4, nullptr, 0));
    assert_true(journal_is_whole(4, (struct journal_numbers[]){{6, 6}, {4, 4}, {5, 5}, {5, 5}}, 4));
    assert_false(journal_is_whole(4, (struct journal_numbers[]){{6, 6}, {4, 4}}, 2));
    assert_false(journal_is_whole(4, (struct journal_numbers[]){{5, 5}, {6, 6}}, 2));
    assert_true(journal_is_whole(4, (struct journal_numbers[]){{4, 4}, {6, 5}, {8, 5}}, 3));
    assert_false(journal_is_whole(4, (struct journal_numbers[]){{4, 4}, {6, 5}, {7, 7}}, 3));
    assert_false(journal_is_whole(4, (struct journal_numbers[]){{4, 4}, {5, 4}, {7, 7}}, 3));
}
