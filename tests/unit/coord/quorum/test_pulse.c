/* Whether a leader of the quorum is certain that it still leads. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "coord/quorum/pulse.h"

#define ELECTION 250

/* A leader that a majority answered at time 1000, and whose entry was committed then. */
static struct pulse sure_leader(void)
{
    struct pulse p;
    pulse_init(&p);
    pulse_turn(&p, 1000 + ELECTION, 1000);
    assert_false(pulse_is_sure(&p, 1000));
    pulse_confirmed(&p, p.stalls);
    assert_true(pulse_is_sure(&p, 1000));
    return p;
}

static void who_looks_in_time_stays_sure(void **state)
{
    (void)state;
    struct pulse p = sure_leader();
    for (int64_t now_ms = 1000; now_ms < 9000; now_ms += ELECTION - 1) {
        pulse_turn(&p, now_ms + ELECTION, now_ms);
        assert_true(pulse_is_sure(&p, now_ms + ELECTION - 1));
    }
}

static void turns_without_answers_prolong_nothing(void **state)
{
    (void)state;
    struct pulse p = sure_leader();
    for (int64_t now_ms = 1001; now_ms < 1000 + ELECTION; now_ms++) {
        pulse_turn(&p, 1000 + ELECTION, now_ms);
        assert_true(pulse_is_sure(&p, now_ms));
    }
    assert_false(pulse_is_sure(&p, 1000 + ELECTION));
}

static void another_thread_sees_the_loop_hang(void **state)
{
    (void)state;
    struct pulse p = sure_leader();
    assert_true(pulse_is_sure(&p, 1000 + ELECTION - 1));
    assert_false(pulse_is_sure(&p, 1000 + ELECTION));
}

static void after_a_pause_only_a_later_entry_confirms(void **state)
{
    (void)state;
    struct pulse p = sure_leader();
    uint64_t before = p.stalls;
    /* libraft read answers that had waited in the sockets. */
    pulse_turn(&p, 1000 + 2 * ELECTION, 1000 + ELECTION);
    assert_false(pulse_is_sure(&p, 1000 + ELECTION));
    pulse_confirmed(&p, before); /* the entry was proposed before the pause and proves nothing */
    assert_false(pulse_is_sure(&p, 1000 + ELECTION));
    pulse_confirmed(&p, p.stalls);
    assert_true(pulse_is_sure(&p, 1000 + ELECTION));
}

static void a_leader_of_another_term_begins_unsure(void **state)
{
    (void)state;
    struct pulse p = sure_leader();
    uint64_t before = p.stalls;
    pulse_lost(&p);
    assert_false(pulse_is_sure(&p, 1010));
    uint64_t barrier = p.stalls; /* sent before the first turn as a leader */
    pulse_turn(&p, 9000 + ELECTION, 9000);
    pulse_confirmed(&p, before);
    assert_false(pulse_is_sure(&p, 9000));
    pulse_confirmed(&p, barrier);
    assert_true(pulse_is_sure(&p, 9000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_looks_in_time_stays_sure),
        cmocka_unit_test(turns_without_answers_prolong_nothing),
        cmocka_unit_test(another_thread_sees_the_loop_hang),
        cmocka_unit_test(after_a_pause_only_a_later_entry_confirms),
        cmocka_unit_test(a_leader_of_another_term_begins_unsure),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
