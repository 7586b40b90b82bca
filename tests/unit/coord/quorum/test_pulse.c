/* Whether a leader of the quorum is certain that it still leads. */
#include "coord/quorum/pulse.h"
#include "tests/unit/unit.h"

constexpr int ELECTION = 250;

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

TEST(who_looks_in_time_stays_sure)
{
    struct pulse p = sure_leader();
    for (int64_t now_ms = 1000; now_ms < 9000; now_ms += ELECTION - 1) {
        pulse_turn(&p, now_ms + ELECTION, now_ms);
        assert_true(pulse_is_sure(&p, now_ms + ELECTION - 1));
    }
}

TEST(turns_without_answers_prolong_nothing)
{
    struct pulse p = sure_leader();
    for (int64_t now_ms = 1001; now_ms < 1000 + ELECTION; now_ms++) {
        pulse_turn(&p, 1000 + ELECTION, now_ms);
        assert_true(pulse_is_sure(&p, now_ms));
    }
    assert_false(pulse_is_sure(&p, 1000 + ELECTION));
}

TEST(another_thread_sees_the_loop_hang)
{
    struct pulse p = sure_leader();
    assert_true(pulse_is_sure(&p, 1000 + ELECTION - 1));
    assert_false(pulse_is_sure(&p, 1000 + ELECTION));
}

TEST(after_a_pause_only_a_later_entry_confirms)
{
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

TEST(a_leader_of_another_term_begins_unsure)
{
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
