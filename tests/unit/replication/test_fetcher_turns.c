/* Partitions with large flushes take turns, when they are more than the disk can serve. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "proto/base/rng.h"
#include "proto/base/vec.h"
#include "replication/partition/fetcher.h"

#define PARTITIONS 100
#define TURNS      16
#define SESSION    9

struct replica {
    int64_t offset;
    bool flushing;
    /* What the leader's session has. */
    bool known, pauses;
    int64_t told;
};

static struct {
    struct fetcher *f;
    struct replica of[PARTITIONS];
    int64_t now_ms, sent, answered;
    bool waits; /* the last request */
} w;

static struct fetcher_key *key(int index)
{
    static struct fetcher_key k;
    k.index = index;
    return &k;
}

static bool position_of(void *arg, const struct fetcher_key *k, struct fetcher_position *out)
{
    (void)arg;
    *out = (struct fetcher_position){.fetch_offset = w.of[k->index].offset};
    return !w.of[k->index].flushing;
}

static bool is_wanted(int index)
{
    return w.of[index].known && !w.of[index].pauses && w.of[index].told == w.of[index].offset;
}

static int wanted_count(void)
{
    int count = 0;
    for (int i = 0; i < PARTITIONS; i++)
        count += is_wanted(i);
    return count;
}

static void leader_takes(const struct fetcher_request *r)
{
    int known = 0;
    FOR_EACH (p, w.of, r->session_id == 0 ? PARTITIONS : 0)
        p->known = false;
    FOR_EACH (ask, r->asks, r->asks_count) {
        struct replica *p = &w.of[ask->key.index];
        p->known = true;
        p->pauses = ask->pauses;
        p->told = ask->at.fetch_offset;
    }
    FOR_EACH (k, r->forgotten, r->forgotten_count)
        w.of[k->index].known = false;
    FOR_EACH (p, w.of, PARTITIONS)
        known += p->known;
    assert_true(known > 0); /* the leader would end an empty session */
    w.sent = r->number;
    w.waits = r->wait;
}

static void send_all(void)
{
    struct arena arena;
    struct fetcher_request r;
    arena_init(&arena, 0);
    while (fetcher_next(w.f, w.now_ms, position_of, NULL, &arena, &r))
        leader_takes(&r);
    arena_deinit(&arena);
}

static bool answer_with(enum error_code err, int32_t session)
{
    return fetcher_answered(w.f, ++w.answered, err, session, w.now_ms);
}

static void answer_all(void)
{
    while (w.answered < w.sent)
        assert_true(answer_with(ERR_NONE, SESSION));
}

static void records(int index, enum fetcher_outcome outcome)
{
    w.of[index].offset++;
    w.of[index].flushing = true;
    fetcher_taken(w.f, key(index), outcome, w.now_ms);
}

static void flushed(int index)
{
    w.of[index].flushing = false;
    fetcher_flushed(w.f, key(index));
}

static int follow_all(void **state)
{
    (void)state;
    memset(&w, 0, sizeof(w));
    w.f = fetcher_new(50);
    for (int i = 0; i < PARTITIONS; i++)
        fetcher_follow(w.f, key(i));
    send_all();
    return 0;
}

static int end(void **state)
{
    (void)state;
    fetcher_free(w.f);
    return 0;
}

/* All get many records, and a slow disk flushes the first `count`. */
static void overload(int count)
{
    answer_all();
    for (int i = 0; i < PARTITIONS; i++)
        records(i, FETCHED_LARGE);
    for (int i = 0; i < count; i++) {
        answer_all();
        w.now_ms += 10;
        flushed(i);
        send_all();
    }
}

static void a_flush_is_told_at_once_but_more_records_wait_for_the_disk(void **state)
{
    (void)state;
    overload(PARTITIONS - TURNS);
    assert_int_equal(wanted_count(), 0);
    FOR_EACH (p, w.of, PARTITIONS - TURNS)
        assert_int_equal(p->told, 1);
    assert_false(w.of[0].known); /* it costs the leader nothing meanwhile */
    assert_true(w.waits);
    flushed(PARTITIONS - 1);
    send_all();
    assert_true(is_wanted(0));
    assert_int_equal(wanted_count(), 1);
}

static void a_partition_without_records_passes_its_turn_on(void **state)
{
    (void)state;
    overload(PARTITIONS - TURNS + 1);
    assert_false(w.waits);
    assert_false(is_wanted(1));
    answer_all();
    send_all();
    assert_true(is_wanted(0) && is_wanted(1));
    answer_all();
    records(1, FETCHED_LARGE);
    send_all();
    assert_false(is_wanted(2));
}

static void a_small_flush_waits_for_no_turn(void **state)
{
    (void)state;
    overload(10);
    answer_all();
    records(9, FETCHED_FLUSHING); /* from an older leader */
    flushed(9);
    send_all();
    assert_true(is_wanted(9));
    assert_int_equal(wanted_count(), 1);
}

static void a_partition_that_fills_its_answers_waits_for_no_turn(void **state)
{
    (void)state;
    overload(10);
    for (int i = 0; i < 2; i++) {
        answer_all();
        records(9, i == 0 ? FETCHED_FULL : FETCHED_LARGE);
        flushed(9);
        send_all();
        assert_true(is_wanted(9));
    }
}

static void a_pause_ends_before_a_leader_that_stops_gives_up(void **state)
{
    (void)state;
    overload(10);
    answer_all();
    w.now_ms = 1500;
    for (int i = 10; i < PARTITIONS; i++)
        records(i, FETCHED_LARGE);
    send_all();
    assert_int_equal(wanted_count(), 0);
    assert_int_equal(fetcher_pause_ms(w.f, w.now_ms), 500);
    w.now_ms = 2000;
    send_all();
    assert_int_equal(wanted_count(), 10);
}

static void nothing_pauses_on_a_quick_disk(void **state)
{
    (void)state;
    overload(0);
    for (int i = 0; i < PARTITIONS; i++)
        flushed(i);
    send_all();
    assert_int_equal(wanted_count(), PARTITIONS);
    assert_true(w.waits);
}

static void flushes_that_never_end_lose_their_turns(void **state)
{
    (void)state;
    overload(10);
    assert_int_equal(fetcher_pause_ms(w.f, w.now_ms), 900);
    w.now_ms += 900;
    send_all();
    assert_int_equal(wanted_count(), 10);
}

static void a_new_session_and_a_new_epoch_hear_the_positions_again(void **state)
{
    (void)state;
    overload(10);
    fetcher_follow(w.f, key(3));
    send_all();
    assert_true(w.of[3].known && w.of[3].pauses);
    while (w.answered < w.sent)
        assert_false(answer_with(ERR_NETWORK_EXCEPTION, 0));
    w.now_ms += 50;
    send_all();
    FOR_EACH (p, w.of, 10)
        assert_true(p->known && p->pauses);
}

static void random_step(struct rng *rng, int32_t session)
{
    int index = (int)rng_below(rng, PARTITIONS), step = (int)rng_below(rng, 100), epoch;
    w.now_ms += (int64_t)rng_below(rng, 10);
    if (step < 2)
        fetcher_leave(w.f, key(index));
    if (step < 4)
        fetcher_follow(w.f, key(index));
    else if (step < 70 || w.answered == w.sent)
        flushed(index);
    else if (answer_with(step == 70 ? ERR_NETWORK_EXCEPTION : ERR_NONE, session))
        for (int i = 0; i < PARTITIONS; i++)
            if (is_wanted(i) && fetcher_takes(w.f, w.answered, key(i), &epoch) && step % 4 != 0)
                records(i, i == index ? FETCHED_FEW : FETCHED_LARGE);
    send_all();
}

/* The leader has no more records. It answers only what may not wait. */
static void settle(int32_t session)
{
    for (int i = 0; i < PARTITIONS; i++)
        flushed(i);
    for (int steps = 0; send_all(), true; steps++) {
        assert_true(steps < 2 * PARTITIONS);
        if (w.sent - w.answered > w.waits)
            (void)answer_with(ERR_NONE, session);
        else if (fetcher_pause_ms(w.f, w.now_ms) >= 0)
            w.now_ms += fetcher_pause_ms(w.f, w.now_ms);
        else
            return;
    }
}

static void every_pause_ends_whatever_has_happened(void **state)
{
    for (uint64_t seed = 0; seed < 300; seed++) {
        struct rng rng;
        int32_t session = seed % 5 == 0 ? 0 : SESSION;
        rng_init(&rng, seed);
        follow_all(state);
        for (int i = 0; i < 500; i++)
            random_step(&rng, session);
        settle(session);
        if (wanted_count() != PARTITIONS)
            fail_msg("seed %d: only %d partitions are fetched", (int)seed, wanted_count());
        end(state);
    }
}

#define TURNS_TEST(test) cmocka_unit_test_setup_teardown(test, follow_all, end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TURNS_TEST(a_flush_is_told_at_once_but_more_records_wait_for_the_disk),
        TURNS_TEST(a_partition_without_records_passes_its_turn_on),
        TURNS_TEST(a_small_flush_waits_for_no_turn),
        TURNS_TEST(a_partition_that_fills_its_answers_waits_for_no_turn),
        TURNS_TEST(a_pause_ends_before_a_leader_that_stops_gives_up),
        TURNS_TEST(nothing_pauses_on_a_quick_disk),
        TURNS_TEST(flushes_that_never_end_lose_their_turns),
        TURNS_TEST(a_new_session_and_a_new_epoch_hear_the_positions_again),
        cmocka_unit_test(every_pause_ends_whatever_has_happened),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
