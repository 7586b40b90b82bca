/* How long the journal waits between its commits. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "replication/journal/pause.h"

/* The pause after a commit with one flush for these leaders, and one of the node's own. */
static struct pause after(struct pauses *p, int64_t commit_us, uint64_t leaders)
{
    struct pause_round round = {0};
    pause_note(&round, leaders);
    pause_note(&round, 0);
    return pause_after(p, commit_us, &round);
}

/* The pause after many commits of the same kind. */
static struct pause usually(struct pauses *p, int64_t commit_us, uint64_t leaders)
{
    for (int i = 0; i < 100; i++)
        (void)after(p, commit_us, leaders);
    return after(p, commit_us, leaders);
}

static void only_dense_flushes_are_gathered(void **state)
{
    (void)state;
    assert_true(pause_pays(10000, 1000));
    assert_false(pause_pays(10000, 9000)); /* one partition on a fast disk */
    assert_false(pause_pays(2000, 200));
}

static void a_node_that_follows_nobody_pauses_briefly(void **state)
{
    (void)state;
    struct pauses p = {0};
    assert_int_equal(usually(&p, 50, 0).us, 150);
    assert_int_equal(usually(&p, 1000, 0).us, 1400);
    assert_int_equal(usually(&p, 20000, 0).us, 0);
    assert_false(pause_is_over(usually(&p, 1000, 0).awaited, pause_leader(2)));
}

static void it_ends_when_all_steady_leaders_have_answered(void **state)
{
    (void)state;
    struct pauses p = {0};
    uint64_t two = pause_leader(2), three = pause_leader(3), four = pause_leader(1004);
    uint64_t awaited = usually(&p, 1000, two | three).awaited;
    assert_false(pause_is_over(awaited, two));
    assert_false(pause_is_over(awaited, three | four));
    assert_true(pause_is_over(awaited, two | three));
    assert_true(pause_is_over(awaited, two | three | four));
}

static void a_leader_is_awaited_from_its_second_commit_to_its_first_miss(void **state)
{
    (void)state;
    struct pauses p = {0};
    uint64_t two = pause_leader(2), three = pause_leader(3);
    assert_int_equal(usually(&p, 1000, two).awaited, two);
    assert_int_equal(after(&p, 1000, two | three).awaited, two);
    assert_int_equal(after(&p, 1000, two | three).awaited, two | three);
    assert_int_equal(after(&p, 1000, three).awaited, three);
    assert_int_equal(after(&p, 1000, two).awaited, 0);
}

static void nobody_is_awaited_among_many_leaders_or_many_own_flushes(void **state)
{
    (void)state;
    struct pauses p = {0};
    struct pause_round round = {0};
    assert_int_equal(usually(&p, 1000, 0x1f).awaited, 0);
    assert_int_equal(usually(&p, 1000, 0x0f).awaited, 0x0f);
    pause_note(&round, 0x0f);
    for (int i = 0; i < 4; i++)
        pause_note(&round, 0);
    struct pause pause = pause_after(&p, 1000, &round);
    assert_true(pause.awaited == 0 && pause.us == 1400);
}

static void a_silent_leader_costs_little_on_any_disk(void **state)
{
    (void)state;
    struct pauses p = {0};
    uint64_t two = pause_leader(2);
    assert_in_range(usually(&p, 50, two).us, 200, 350);
    assert_int_equal(after(&p, 2000000, two).us, 0);
    for (int i = 0; i < 30; i++)
        (void)after(&p, 50, two);
    assert_in_range(after(&p, 50, two).us, 200, 600); /* the stall is forgotten */
    assert_in_range(usually(&p, 2000, two).us, 5000, 6000);
    assert_int_equal(usually(&p, 20000, two).us, 0);
}

static void a_drain_leaves_most_of_a_fast_disk_to_the_commits(void **state)
{
    (void)state;
    assert_int_equal(pause_of_drain_us(0, 100), 0);
    assert_int_equal(pause_of_drain_us(500, 100), 2000);
    assert_int_equal(pause_of_drain_us(3000000, 100), 20000);
    assert_int_equal(pause_of_drain_us(5000, 10000), 1000); /* 10 s in all */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_dense_flushes_are_gathered),
        cmocka_unit_test(a_node_that_follows_nobody_pauses_briefly),
        cmocka_unit_test(it_ends_when_all_steady_leaders_have_answered),
        cmocka_unit_test(a_leader_is_awaited_from_its_second_commit_to_its_first_miss),
        cmocka_unit_test(nobody_is_awaited_among_many_leaders_or_many_own_flushes),
        cmocka_unit_test(a_silent_leader_costs_little_on_any_disk),
        cmocka_unit_test(a_drain_leaves_most_of_a_fast_disk_to_the_commits),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
