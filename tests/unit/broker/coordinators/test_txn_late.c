/* Which requests of a producer count as late. */
#include "broker/core/coordinators/txn_late.h"
#include "tests/unit/unit.h"

constexpr int64_t HOUR_US = 3600 * INT64_C(1000000);

static bool is_late(struct txn_late *late, int64_t producer_id, int32_t slot_epoch,
                    int64_t connected_us, int64_t now_us)
{
    struct txn_arrival a = {.transactional_id = SLICE("t"),
                            .producer_id = producer_id,
                            .slot_epoch = slot_epoch,
                            .connected_us = connected_us};
    return txn_late_note(late, &a, now_us);
}

TEST(a_connection_from_before_the_slot_was_away_is_late)
{
    struct txn_late *late = txn_late_new();
    assert_false(is_late(late, 1, 3, 100, 200));
    assert_true(is_late(late, 1, 5, 100, 300));
    assert_true(is_late(late, 1, 5, 100, 300));
    assert_false(is_late(late, 2, 5, 100, 300)); /* this producer was not here before */
    assert_false(is_late(late, 1, 5, 400, 500));
    assert_false(is_late(late, 1, 7, 600, 700));
    txn_late_free(late);
}

TEST(silent_producers_are_forgotten_and_others_are_not)
{
    struct txn_late *late = txn_late_new();
    assert_false(is_late(late, 1, 1, 100, 200));
    assert_false(is_late(late, 2, 1, 100, 200));
    assert_false(is_late(late, 1, 1, 100, HOUR_US));
    assert_false(is_late(late, 3, 1, 100, HOUR_US + 200));
    assert_true(is_late(late, 1, 1, 50, HOUR_US + 200));
    assert_false(is_late(late, 2, 1, 50, HOUR_US + 200));
    txn_late_free(late);
}
