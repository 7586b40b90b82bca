/* One transactional id: epochs, fencing, repeats, timeouts. */
#include <errno.h>

#include "coord/metadata/txn.h"
#include "proto/base/rng.h"
#include "tests/unit/invariants.h"

static int64_t next_id;
static struct txn_ids ids;

static struct txn *fresh(void)
{
    next_id = 1000;
    ids = (struct txn_ids){&next_id, true};
    return txn_new(SLICE("t"));
}

static struct txn_answer init(struct txn *t, int64_t producer_id, int16_t epoch)
{
    struct txn_init in = {60000, producer_id, epoch, 5, true};
    struct txn_answer out = {0};
    txn_init_producer(t, &in, ids, &out);
    return out;
}

static struct txn_answer end(struct txn *t, int64_t id, int16_t epoch, bool commit, int8_t version)
{
    struct txn_end in = {{id, epoch}, commit, version, 7};
    struct txn_answer out = {0};
    txn_end(t, &in, ids, &out);
    return out;
}

static struct txn_answer complete(struct txn *t, int64_t id, int16_t epoch)
{
    struct txn_answer out = {0};
    txn_complete(t, (struct txn_producer){id, epoch}, 8, ids, &out);
    return out;
}

static void add(struct txn *t, int32_t partition)
{
    assert_int_equal(txn_check(t, (struct txn_producer){t->producer_id, t->epoch}), ERR_NONE);
    txn_begin(t, 6);
    txn_add_partition(t, (struct txn_partition){{{1}}, partition});
}

TEST(former_producer_that_wants_another_epoch_ends_nothing_of_its_heir)
{
    struct txn *t = fresh();
    init(t, -1, -1);
    assert_int_equal(init(t, -1, -1).epoch, 1);
    add(t, 0);
    assert_int_equal(init(t, 1000, 0).error_code, ERR_PRODUCER_FENCED);
    assert_int_equal(t->state, TXN_ONGOING);
    assert_int_equal(end(t, 1000, 1, true, 2).error_code, ERR_NONE);
    txn_free(t);
}

TEST(new_producer_gets_epoch_zero_and_the_next_one_fences_it)
{
    struct txn *t = fresh();
    struct txn_answer out = init(t, -1, -1);
    assert_true(out.changed);
    assert_int_equal(out.producer_id, 1000);
    assert_int_equal(out.epoch, 0);
    out = init(t, -1, -1);
    assert_int_equal(out.producer_id, 1000);
    assert_int_equal(out.epoch, 1);
    assert_int_equal(txn_check(t, (struct txn_producer){1000, 0}), ERR_PRODUCER_FENCED);
    assert_int_equal(txn_check(t, (struct txn_producer){1001, 1}), ERR_INVALID_PRODUCER_ID_MAPPING);
    assert_int_equal(end(t, 1000, 0, true, 1).error_code, ERR_PRODUCER_FENCED);
    txn_free(t);
}

TEST(init_aborts_what_is_open_and_asks_to_come_again)
{
    struct txn *t = fresh();
    init(t, -1, -1);
    add(t, 0);
    struct txn_answer out = init(t, -1, -1);
    assert_int_equal(out.error_code, ERR_CONCURRENT_TRANSACTIONS);
    assert_true(out.changed);
    assert_int_equal(out.offsets, TXN_OFFSETS_DROP);
    assert_int_equal(t->state, TXN_PREPARE_ABORT);
    assert_int_equal(t->epoch, 1);
    out = init(t, -1, -1);
    assert_int_equal(out.error_code, ERR_CONCURRENT_TRANSACTIONS);
    assert_false(out.changed);
    assert_int_equal(complete(t, 1000, 0).error_code, ERR_INVALID_TXN_STATE);
    assert_int_equal(complete(t, 1000, 1).error_code, ERR_NONE);
    out = init(t, -1, -1);
    assert_int_equal(out.epoch, 2);
    txn_free(t);
}

TEST(who_wants_another_epoch_in_its_own_transaction_gets_the_next_one)
{
    static const int16_t epochs[] = {0, INT16_MAX - 1};
    for (int i = 0; i < 2; i++) {
        struct txn *t = fresh();
        init(t, -1, -1);
        t->epoch = epochs[i];
        add(t, 0);
        assert_int_equal(init(t, 1000, epochs[i]).error_code, ERR_CONCURRENT_TRANSACTIONS);
        assert_int_equal(complete(t, 1000, (int16_t)(epochs[i] + 1)).error_code, ERR_NONE);
        struct txn_answer out = init(t, 1000, epochs[i]);
        assert_int_equal(out.error_code, ERR_NONE);
        assert_int_equal(out.producer_id, 1000 + i);
        assert_int_equal(out.epoch, 1 - i);
        add(t, 0);
        init(t, -1, -1); /* another producer takes over the transactional id */
        complete(t, t->producer_id, t->epoch);
        assert_int_equal(init(t, 1000 + i, (int16_t)(1 - i)).error_code, ERR_PRODUCER_FENCED);
        txn_free(t);
    }
}

TEST(producer_that_continues_is_known_by_its_epoch)
{
    struct txn *t = fresh();
    init(t, -1, -1);
    struct txn_answer out = init(t, 1000, 0);
    assert_int_equal(out.epoch, 1);
    out = init(t, 1000, 0); /* the answer was lost */
    assert_int_equal(out.epoch, 1);
    init(t, -1, -1); /* another producer takes over the transactional id */
    assert_int_equal(init(t, 1000, 1).error_code, ERR_PRODUCER_FENCED);
    assert_int_equal(init(t, 1000, 0).error_code, ERR_PRODUCER_FENCED);
    assert_int_equal(init(t, 77, 2).error_code, ERR_PRODUCER_FENCED);
    txn_free(t);
}

TEST(version_one_keeps_the_epoch_over_a_transaction)
{
    struct txn *t = fresh();
    init(t, -1, -1);
    assert_int_equal(end(t, 1000, 0, true, 1).error_code, ERR_INVALID_TXN_STATE);
    add(t, 3);
    struct txn_answer out = end(t, 1000, 0, true, 1);
    assert_int_equal(out.error_code, ERR_NONE);
    assert_int_equal(out.offsets, TXN_OFFSETS_COMMIT);
    assert_int_equal(out.epoch, 0);
    assert_int_equal(t->version, 1);
    assert_int_equal(end(t, 1000, 0, true, 1).error_code, ERR_CONCURRENT_TRANSACTIONS);
    assert_int_equal(end(t, 1000, 0, false, 1).error_code, ERR_INVALID_TXN_STATE);
    assert_int_equal(complete(t, 1000, 0).error_code, ERR_NONE);
    assert_int_equal(t->partitions.count, 0);
    assert_int_equal(end(t, 1000, 0, true, 1).error_code, ERR_NONE);
    assert_false(end(t, 1000, 0, true, 1).changed);
    assert_int_equal(end(t, 1000, 0, false, 1).error_code, ERR_INVALID_TXN_STATE);
    txn_free(t);
}

TEST(version_two_raises_the_epoch_and_late_ends_change_nothing)
{
    struct txn *t = fresh();
    init(t, -1, -1);
    add(t, 3);
    struct txn_answer out = end(t, 1000, 0, true, 2);
    assert_int_equal(out.epoch, 1);
    assert_int_equal(end(t, 1000, 0, true, 2).error_code, ERR_CONCURRENT_TRANSACTIONS);
    assert_int_equal(end(t, 1000, 0, false, 2).error_code, ERR_INVALID_TXN_STATE);
    complete(t, 1000, 1);
    out = end(t, 1000, 0, true, 2); /* the answer was lost */
    assert_int_equal(out.error_code, ERR_NONE);
    assert_false(out.changed);
    assert_int_equal(out.epoch, 1);
    add(t, 4);
    assert_int_equal(end(t, 1000, 0, true, 2).error_code, ERR_PRODUCER_FENCED);
    assert_int_equal(t->state, TXN_ONGOING);
    out = end(t, 1000, 1, false, 2);
    assert_int_equal(out.offsets, TXN_OFFSETS_DROP);
    assert_int_equal(out.epoch, 2);
    complete(t, 1000, 2);
    out = end(t, 1000, 2, false, 2); /* an empty transaction ends at once, with a new epoch */
    assert_int_equal(out.epoch, 3);
    assert_int_equal(t->state, TXN_COMPLETE_ABORT);
    txn_free(t);
}

TEST(epochs_that_are_used_up_bring_a_new_producer_id)
{
    struct txn *t = fresh();
    init(t, -1, -1);
    t->epoch = INT16_MAX - 1;
    add(t, 0);
    struct txn_answer out = end(t, 1000, INT16_MAX - 1, true, 2);
    assert_int_equal(out.producer_id, 1001);
    assert_int_equal(out.epoch, 0);
    assert_int_equal(t->producer_id, 1000); /* the markers still use the old id */
    assert_int_equal(t->epoch, INT16_MAX);
    assert_int_equal(complete(t, 1000, INT16_MAX).error_code, ERR_NONE);
    assert_int_equal(t->producer_id, 1001);
    out = end(t, 1000, INT16_MAX - 1, true, 2);
    assert_int_equal(out.error_code, ERR_NONE);
    assert_int_equal(out.producer_id, 1001);
    t->epoch = INT16_MAX - 1;
    out = init(t, -1, -1);
    assert_int_equal(out.producer_id, 1002);
    assert_int_equal(out.epoch, 0);
    txn_free(t);
}

static struct txn_answer time_out(struct txn *t)
{
    struct txn_answer out = {0};
    txn_time_out(t, 6, 60006, ids, &out);
    return out;
}

static struct txn *with_epoch(int16_t epoch)
{
    struct txn *t = fresh();
    init(t, -1, -1);
    t->epoch = epoch;
    add(t, 0);
    return t;
}

TEST(after_a_timeout_of_the_last_epoch_the_next_id_ends_it_again)
{
    struct txn *t = with_epoch(INT16_MAX - 1);
    assert_int_equal(time_out(t).error_code, ERR_NONE);
    assert_int_equal(txn_marker(t).epoch, INT16_MAX);
    assert_int_equal(txn_marker(t).version, 2);
    assert_int_equal(end(t, 1000, INT16_MAX - 1, false, 2).error_code, ERR_CONCURRENT_TRANSACTIONS);
    complete(t, 1000, INT16_MAX);
    for (int i = 0; i < 2; i++) { /* the first answer may be lost */
        struct txn_answer out = end(t, 1000, INT16_MAX - 1, false, 2);
        assert_int_equal(out.error_code, ERR_NONE);
        assert_int_equal(out.producer_id, 1001);
        assert_int_equal(out.epoch, 0);
    }
    add(t, 0);
    assert_int_equal(end(t, 1001, 0, true, 2).epoch, 1);
    txn_free(t);
}

TEST(after_a_timeout_of_the_last_epoch_the_producer_goes_on_with_the_next_id)
{
    struct txn *t = with_epoch(INT16_MAX - 1);
    time_out(t);
    complete(t, 1000, INT16_MAX);
    struct txn_answer out = init(t, 1000, INT16_MAX - 1);
    assert_int_equal(out.error_code, ERR_NONE);
    assert_int_equal(out.producer_id, 1001);
    assert_int_equal(out.epoch, 0);
    init(t, -1, -1); /* another producer takes over the transactional id */
    assert_int_equal(init(t, 1000, INT16_MAX - 1).error_code, ERR_PRODUCER_FENCED);
    t->epoch = INT16_MAX - 1; /* the same epoch, but of the new id and another producer */
    assert_int_equal(init(t, 1000, INT16_MAX - 1).error_code, ERR_PRODUCER_FENCED);
    txn_free(t);
}

/* Earlier software gave out epoch 32767, and raised it to -32768. */
TEST(an_ending_transaction_with_a_negative_epoch_can_end)
{
    struct txn *t = with_epoch(INT16_MAX);
    ids.renews = false;
    assert_int_equal(end(t, 1000, INT16_MAX, true, 2).error_code, ERR_NONE);
    assert_int_equal(t->epoch, INT16_MIN);
    assert_int_equal(txn_marker(t).epoch, INT16_MAX);
    assert_int_equal(txn_marker(t).version, 1); /* the records have this epoch, too */
    assert_int_equal(complete(t, 1000, INT16_MIN).producer_id, 1001);
    assert_int_equal(t->epoch, 0);
    txn_free(t);

    t = with_epoch(INT16_MAX);
    ids.renews = false;
    time_out(t);
    assert_int_equal(t->epoch, INT16_MIN);
    ids.renews = true; /* the cluster's level was raised */
    assert_int_equal(complete(t, 1000, INT16_MIN).producer_id, 1001);
    assert_int_equal(t->epoch, 0);
    txn_free(t);
}

TEST(epochs_that_no_producer_may_have_are_not_given_out_again)
{
    for (int commit = 0; commit < 2; commit++) {
        struct txn *t = with_epoch(INT16_MAX); /* a client already has this epoch */
        struct txn_answer out = end(t, 1000, INT16_MAX, commit, 2);
        assert_int_equal(out.producer_id, 1001);
        assert_int_equal(out.epoch, 0);
        assert_int_equal(txn_marker(t).epoch, INT16_MAX);
        assert_int_equal(txn_marker(t).version, 1);
        complete(t, 1000, INT16_MAX);
        out = end(t, 1000, INT16_MAX, commit, 2);
        assert_int_equal(out.producer_id, 1001);
        assert_int_equal(out.epoch, 0);
        txn_free(t);
    }
    /* The transaction timed out and was completed before the cluster's level was raised. */
    for (int asks_init = 0; asks_init < 2; asks_init++) {
        struct txn *t = with_epoch(INT16_MAX - 1);
        ids.renews = false;
        time_out(t);
        complete(t, 1000, INT16_MAX);
        assert_int_equal(t->epoch, INT16_MAX);
        ids.renews = true;
        for (int i = 0; i < 2; i++) {
            struct txn_answer out =
                asks_init ? init(t, 1000, INT16_MAX - 1) : end(t, 1000, INT16_MAX - 1, false, 2);
            assert_int_equal(out.error_code, ERR_NONE);
            assert_int_equal(out.producer_id, 1001);
            assert_int_equal(out.epoch, 0);
        }
        txn_free(t);
    }
}

TEST(timeout_aborts_the_transaction_it_saw_and_no_other)
{
    struct txn *t = fresh();
    struct txn_answer out = {0};
    init(t, -1, -1);
    add(t, 0);
    txn_time_out(t, 6, 60005, ids, &out);
    assert_int_equal(out.error_code, ERR_INVALID_TXN_STATE);
    out = (struct txn_answer){0};
    txn_time_out(t, 5, 60006, ids, &out);
    assert_int_equal(out.error_code, ERR_INVALID_TXN_STATE);
    out = (struct txn_answer){0};
    txn_time_out(t, 6, 60006, ids, &out);
    assert_true(out.changed);
    assert_int_equal(t->state, TXN_PREPARE_ABORT);
    assert_int_equal(t->epoch, 1);
    assert_int_equal(end(t, 1000, 0, true, 1).error_code, ERR_PRODUCER_FENCED);
    assert_int_equal(end(t, 1000, 0, true, 2).error_code, ERR_INVALID_TXN_STATE);
    txn_free(t);
}

TEST(stored_form_is_the_same_state)
{
    struct txn *t = fresh(), *u;
    struct buffer bytes = {0}, again = {0};
    init(t, -1, -1);
    for (int32_t i = 20; i >= 0; i--)
        add(t, i * 5 % 21);
    txn_add_group(t, SLICE("g"));
    txn_add_group(t, SLICE(""));
    assert_int_equal(t->partitions.count, 21);
    assert_true(txn_has_partition(t, (struct txn_partition){{{1}}, 20}));
    assert_false(txn_has_partition(t, (struct txn_partition){{{1}}, 21}));
    txn_encode(t, &bytes);
    assert_int_equal(txn_decode(t->id, buffer_slice(&bytes), &u), 0);
    txn_encode(u, &again);
    assert_true(slice_equal(buffer_slice(&bytes), buffer_slice(&again)));
    assert_true(txn_has_group(u, SLICE("g")));
    txn_free(u);
    for (size_t cut = 0; cut < bytes.size; cut++)
        assert_int_equal(txn_decode(t->id, slice_of(bytes.data, cut), &u), -EBADMSG);
    buffer_deinit(&bytes);
    buffer_deinit(&again);
    txn_free(t);
}

TEST(the_invariant_notices_members_and_epochs_that_do_not_fit_the_state)
{
    struct txn *t = fresh();
    init(t, -1, -1);
    ASSERT_BREAKS(txn_invariant(t), t->start_ms, 6);
    add(t, 1);
    add(t, 2);
    ASSERT_BREAKS(txn_invariant(t), t->state, TXN_COMPLETE_COMMIT);
    ASSERT_BREAKS(txn_invariant(t), t->partitions.items[0].partition, 2);
    ASSERT_BREAKS(txn_invariant(t), t->epoch, INT16_MAX);
    ASSERT_BREAKS(txn_invariant(t), t->next_producer_id, 2000);
    txn_free(t);
}

static void step_at_random(struct txn *t, struct rng *rng)
{
    int64_t known[] = {-1, t->producer_id, t->producer_id, t->previous_producer_id};
    int64_t id = known[rng_below(rng, ARRAY_COUNT(known))];
    int16_t epoch = rng_below(rng, 4) > 0 ? t->epoch : t->last_epoch;
    switch (rng_below(rng, 5)) {
    case 0:
        init(t, id, epoch);
        break;
    case 1:
        if (txn_check(t, (struct txn_producer){id, epoch}) == ERR_NONE)
            add(t, (int32_t)rng_below(rng, 4));
        break;
    case 2:
        end(t, id, epoch, rng_below(rng, 2) == 0, (int8_t)(1 + rng_below(rng, 2)));
        break;
    case 3:
        txn_time_out(t, t->start_ms, 1000000, ids, &(struct txn_answer){0});
        break;
    default:
        complete(t, id, epoch);
    }
}

/* txn_check_change() would stop the process. The first steps are those of an old log, in which
 * epochs overflow. The state is loaded again now and then. */
TEST(no_commands_and_no_stored_state_stop_a_node)
{
    int unchecked = 0;
    for (uint64_t seed = 0; seed < 20000; seed++) {
        struct rng rng;
        rng_init(&rng, seed);
        struct txn *t = fresh();
        init(t, -1, -1);
        t->epoch = INT16_MAX - 3;
        for (uint64_t step = 0; step < 40; step++) {
            ids.renews = step >= seed % 30;
            step_at_random(t, &rng);
            txn_check_change(t, ids);
            unchecked += t->is_unchecked && ids.renews;
            if (rng_below(&rng, 8) > 0)
                continue;
            struct buffer bytes = {0};
            txn_encode(t, &bytes);
            txn_free(t);
            assert_int_equal(txn_decode(SLICE("t"), buffer_slice(&bytes), &t), 0);
            buffer_deinit(&bytes);
        }
        txn_free(t);
    }
    assert_true(unchecked > 0);
}
