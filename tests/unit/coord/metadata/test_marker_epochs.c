/* The coordinator epoch in transaction markers grows. Reaching its limit for a slot does no
 * harm. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "coord/metadata/marker_epochs.h"

static void lost_requests_of_other_slots_use_up_nothing(void **state)
{
    (void)state;
    struct marker_epochs m = {0};
    int32_t before = marker_epoch(&m, 1, 7);
    for (int i = 0; i < 5000; i++)
        marker_epochs_lost(&m, 2, 7);
    assert_int_equal(marker_epoch(&m, 1, 7), before);
    marker_epochs_lost(&m, 1, 7);
    assert_true(marker_epoch(&m, 1, 7) > before);
}

static void a_slot_that_moved_is_above_all_before_and_counts_anew(void **state)
{
    (void)state;
    struct marker_epochs m = {0};
    int lost = 1;
    while (!marker_epochs_lost(&m, 3, 7))
        lost++;
    assert_int_equal(lost, 4095);
    assert_false(marker_epochs_lost(&m, 3, 7)); /* the limit is reported only once */
    int32_t last = marker_epoch(&m, 3, 7);
    assert_true(marker_epoch(&m, 3, 8) > last);
    marker_epochs_lost(&m, 3, 8);
    assert_int_equal(marker_epoch(&m, 3, 8), last + 2);
}

static void after_the_last_slot_epoch_markers_are_still_taken(void **state)
{
    (void)state;
    struct marker_epochs m = {0};
    int32_t last = 0;
    for (int32_t slot_epoch = 524280; slot_epoch < 524300; slot_epoch++) {
        int32_t epoch = marker_epoch(&m, 0, slot_epoch);
        assert_true(epoch >= last);
        last = epoch;
    }
    assert_int_equal(last, INT32_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lost_requests_of_other_slots_use_up_nothing),
        cmocka_unit_test(a_slot_that_moved_is_above_all_before_and_counts_anew),
        cmocka_unit_test(after_the_last_slot_epoch_markers_are_still_taken),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
