/* The age of a transaction does not depend on the clock of the node that began it. */
#include "coord/metadata/txn_ages.h"
#include "tests/unit/unit.h"

constexpr int64_t YEAR_MS = INT64_C(365) * 24 * 3600 * 1000;

TEST(it_is_as_old_as_it_was_seen)
{
    struct txn_ages ages = {0};
    assert_int_equal(txn_ages_of(&ages, SLICE("past"), -YEAR_MS, 1000), 0);
    assert_int_equal(txn_ages_of(&ages, SLICE("future"), YEAR_MS, 1200), 0);
    assert_int_equal(txn_ages_of(&ages, SLICE("past"), -YEAR_MS, 1500), 500);
    assert_int_equal(txn_ages_of(&ages, SLICE("future"), YEAR_MS, 1500), 300);
    txn_ages_deinit(&ages);
}

TEST(the_next_one_of_the_same_id_is_new)
{
    struct txn_ages ages = {0};
    assert_int_equal(txn_ages_of(&ages, SLICE("a"), 7, 1000), 0);
    assert_int_equal(txn_ages_of(&ages, SLICE("a"), 8, 2000), 0);
    assert_int_equal(txn_ages_of(&ages, SLICE("a"), 8, 2100), 100);
    txn_ages_deinit(&ages);
}

TEST(who_is_not_seen_in_a_round_is_forgotten)
{
    struct txn_ages ages = {0};
    txn_ages_round(&ages);
    txn_ages_of(&ages, SLICE("stays"), 7, 1000);
    txn_ages_of(&ages, SLICE("ends"), 7, 1000);
    txn_ages_round(&ages);
    txn_ages_of(&ages, SLICE("stays"), 7, 2000);
    txn_ages_round(&ages);
    assert_int_equal(ages.seen.count, 1);
    assert_int_equal(txn_ages_of(&ages, SLICE("stays"), 7, 3000), 2000);
    assert_int_equal(txn_ages_of(&ages, SLICE("ends"), 7, 3000), 0);
    txn_ages_deinit(&ages);
}
