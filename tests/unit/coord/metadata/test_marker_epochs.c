/* The coordinator epoch in transaction markers grows. Reaching its limit for a slot does no
 * harm. */
#include "coord/metadata/marker_epochs.h"
#include "tests/unit/unit.h"

/* Loses a new request that has one marker. */
static bool lose(struct marker_epochs *m, int slot, int32_t slot_epoch)
{
    static int64_t request;
    return marker_epochs_lost(m, slot, slot_epoch, ++request);
}

TEST(lost_requests_of_other_slots_use_up_nothing)
{
    struct marker_epochs m = {0};
    int32_t before = marker_epoch(&m, 1, 7);
    for (int i = 0; i < 5000; i++)
        lose(&m, 2, 7);
    assert_int_equal(marker_epoch(&m, 1, 7), before);
    lose(&m, 1, 7);
    assert_true(marker_epoch(&m, 1, 7) > before);
}

TEST(a_slot_that_moved_is_above_all_before_and_counts_anew)
{
    struct marker_epochs m = {0};
    int lost = 1;
    while (!lose(&m, 3, 7))
        lost++;
    assert_int_equal(lost, 4095);
    assert_false(lose(&m, 3, 7)); /* the limit is reported only once */
    int32_t last = marker_epoch(&m, 3, 7);
    assert_true(marker_epoch(&m, 3, 8) > last);
    lose(&m, 3, 8);
    assert_int_equal(marker_epoch(&m, 3, 8), last + 2);
}

TEST(a_request_from_before_the_slot_came_back_does_not_lower_the_epoch)
{
    struct marker_epochs m = {0};
    lose(&m, 3, 9);
    int32_t sent = marker_epoch(&m, 3, 9);
    lose(&m, 3, 7);
    assert_int_equal(marker_epoch(&m, 3, 9), sent);
}

TEST(a_request_with_markers_of_two_slot_epochs_counts_once_for_the_later_one)
{
    struct marker_epochs m = {0};
    int32_t sent = marker_epoch(&m, 3, 9);
    marker_epochs_lost(&m, 3, 7, 1);
    marker_epochs_lost(&m, 3, 9, 1);
    marker_epochs_lost(&m, 3, 9, 1);
    assert_int_equal(marker_epoch(&m, 3, 9), sent + 1);
}

TEST(after_the_last_slot_epoch_markers_are_still_taken)
{
    struct marker_epochs m = {0};
    int32_t last = 0;
    for (int32_t slot_epoch = 524280; slot_epoch < 524300; slot_epoch++) {
        int32_t epoch = marker_epoch(&m, 0, slot_epoch);
        assert_true(epoch >= last);
        last = epoch;
    }
    assert_int_equal(last, INT32_MAX);
}
