/* Which batches share an entry of the metadata log. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "coord/quorum/gather.h"

/* Writes one entry with all waiting batches. The write takes 1 ms. */
static void entry(struct gather *g, int64_t now_ms)
{
    assert_int_equal(gather_pause_ms(g, now_ms), 0);
    gather_began(g, g->waiting);
    gather_ended(g, now_ms + 1);
}

static void node_alone_never_waits(void **state)
{
    (void)state;
    struct gather g = {0};
    for (int64_t now_ms = 100; now_ms < 110; now_ms++) {
        gather_arrived(&g, now_ms);
        entry(&g, now_ms);
    }
}

static void busy_nodes_come_to_share_an_entry(void **state)
{
    (void)state;
    struct gather g = {0};
    for (int round = 0; round < 2; round++) {
        gather_arrived(&g, 100);
        gather_arrived(&g, 100);
        entry(&g, 100);
    }
    gather_arrived(&g, 101);
    assert_true(gather_pause_ms(&g, 101) > 0);
    gather_arrived(&g, 102);
    entry(&g, 102);
}

static void wait_for_a_node_that_has_nothing_more_is_short_and_not_repeated(void **state)
{
    (void)state;
    struct gather g = {.last = 2, .expected = 2};
    gather_arrived(&g, 100);
    int64_t pause_ms = gather_pause_ms(&g, 100);
    assert_in_range(pause_ms, 1, 3);
    entry(&g, 100 + pause_ms);
    gather_arrived(&g, 110);
    entry(&g, 110);
}

static void batch_of_another_node_now_and_then_is_not_waited_for(void **state)
{
    (void)state;
    struct gather g = {0};
    for (int64_t now_ms = 100; now_ms < 130; now_ms++) {
        gather_arrived(&g, now_ms);
        if (now_ms % 3 == 0)
            gather_arrived(&g, now_ms);
        entry(&g, now_ms);
    }
}

static void time_of_the_entry_before_does_not_count(void **state)
{
    (void)state;
    struct gather g = {.last = 2, .expected = 2};
    gather_arrived(&g, 100);
    gather_arrived(&g, 100);
    gather_began(&g, 2);
    gather_arrived(&g, 101);
    gather_ended(&g, 110);
    assert_true(gather_pause_ms(&g, 110) > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(node_alone_never_waits),
        cmocka_unit_test(busy_nodes_come_to_share_an_entry),
        cmocka_unit_test(wait_for_a_node_that_has_nothing_more_is_short_and_not_repeated),
        cmocka_unit_test(batch_of_another_node_now_and_then_is_not_waited_for),
        cmocka_unit_test(time_of_the_entry_before_does_not_count),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
