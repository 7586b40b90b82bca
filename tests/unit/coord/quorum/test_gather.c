/* Which batches share an entry of the metadata log. */
#include "coord/quorum/gather.h"
#include "tests/unit/unit.h"

#define PAUSE(...) gather_pause_ms(&(struct gather){__VA_ARGS__})

TEST(an_entry_waits_for_the_disk_but_not_for_a_round)
{
    assert_int_equal(PAUSE(.urgent = true, .entries = 3), 0);
    assert_int_equal(PAUSE(.urgent = true, .entries = 1, .writing = true), GATHER_UNTIL_PROGRESS);
    assert_int_equal(PAUSE(.urgent = true, .writing = true), 0);
    assert_int_equal(PAUSE(.urgent = true, .entries = GATHER_ENTRIES_MAX), GATHER_UNTIL_PROGRESS);
    assert_int_equal(PAUSE(.urgent = true, .entries = 1, .bytes = GATHER_BYTES_MAX),
                     GATHER_UNTIL_PROGRESS);
}

TEST(two_transactions_wait_a_moment_for_each_other)
{
    assert_int_equal(PAUSE(.completes = true), GATHER_MS);
    assert_int_equal(PAUSE(.urgent = true, .early = true), GATHER_MS);
    assert_int_equal(PAUSE(.urgent = true, .early = true, .completes = true), 0);
    assert_int_equal(PAUSE(.completes = true, .waited_ms = GATHER_MS), 0);
    assert_int_equal(PAUSE(.urgent = true, .early = true, .waited_ms = GATHER_MS + 1), 0);
}
