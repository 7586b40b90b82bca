/* The states of a replica: what is allowed, and what stops the process. */
#include <signal.h>
#include <sys/wait.h>

#include "replicas_fixture.h"
#include "tests/unit/await.h"

#include "replication/log/log_internal.h"
#include "replication/partition/partition_internal.h"
#include "replication/replicas/reads/reads.h"
#include "replication/replicas/replicas_internal.h"

static struct partition any_partition;

static void on_abort(int number)
{
    _exit(number);
}

static bool stops(struct replica_entry *e, enum replica_state to)
{
    int status;
    pid_t child = fork();
    if (child == 0) {
        signal(SIGABRT, on_abort);
        replica_enter(e, to);
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    return status != 0;
}

TEST(only_a_closed_or_missing_replica_comes_online)
{
    for (enum replica_state from = 0; from <= REPLICA_RETIRED; from++) {
        struct replica_entry e = {.state = from, .base.partition = &any_partition};
        assert_int_equal(stops(&e, REPLICA_ONLINE),
                         from != REPLICA_CLOSED && from != REPLICA_MISSING);
    }
}

TEST(a_replica_is_removed_from_any_state_but_only_once)
{
    for (enum replica_state from = 0; from <= REPLICA_RETIRED; from++)
        assert_int_equal(stops(&(struct replica_entry){.state = from}, REPLICA_REMOVED),
                         from >= REPLICA_REMOVED);
}

TEST(the_fields_have_to_fit_the_new_state)
{
    struct replica_entry e = {.state = REPLICA_CLOSED};
    assert_true(stops(&e, REPLICA_ONLINE));
    e = (struct replica_entry){.state = REPLICA_ONLINE, .flush = FLUSH_RUNNING};
    assert_true(stops(&e, REPLICA_FAILED));
    e.base.partition = &any_partition;
    assert_true(stops(&e, REPLICA_REMOVED));
    assert_true(stops(&e, REPLICA_REPLACING));
    e.repair.stage = REPAIR_HOPELESS;
    assert_false(stops(&e, REPLICA_REPLACING));
}

static enum replica_state state_of(struct replica *r)
{
    mutex_lock(&r->lock);
    enum replica_state state = ENTRY(r)->state;
    mutex_unlock(&r->lock);
    return state;
}

REPLICAS_TEST(a_log_that_fails_during_a_flush_is_closed_after_it)
{
    struct replicas *rs = replicas_start();
    struct replica *r = lead(rs, 3);
    gate_set(true);
    (void)produce(rs, r);
    gate_await(&gate.waiting, 1);
    mutex_lock(&r->lock);
    replica_offline(ENTRY(r), "test");
    mutex_unlock(&r->lock);
    assert_int_equal(state_of(r), REPLICA_FAILING);
    /* A request cannot wait for it, so a read must not send it to wait. */
    struct replica_read want = {.current_leader_epoch = -1, .last_fetched_epoch = -1};
    struct partition_read read;
    assert_int_equal(replica_read(r, &want, &read, &(int32_t){0}), ERR_KAFKA_STORAGE_ERROR);
    gate_set(false);
    AWAIT(state_of(r) == REPLICA_FAILED);
    replicas_remove(rs, topic_t, 0);
    assert_int_equal(state_of(r), REPLICA_RETIRED);
    replica_unref(r);
    replicas_close(rs);
}

static void *follow_outside_the_isr(void *rs)
{
    struct partition_state state = led_by(2, 2, 2, 1);
    state.isr[0] = 2;
    (void)!apply(rs, state);
    return nullptr;
}

REPLICAS_TEST(a_replica_that_is_removed_while_it_gets_a_new_log_stays_removed)
{
    struct replicas *rs = replicas_start();
    struct partition_config config = config_alone();
    config.write_caching = true; /* so that the record is synced when the log is set aside */
    struct replica *r = lead_alone(rs, 0, &config);
    pthread_t thread;
    (void)produce(rs, r);
    mutex_lock(&r->lock);
    ENTRY(r)->repair.stage = REPAIR_HOPELESS;
    replica_offline(ENTRY(r), "test");
    mutex_unlock(&r->lock);
    assert_int_equal(state_of(r), REPLICA_DAMAGED);
    gate_set(true);
    assert_int_equal(pthread_create(&thread, nullptr, follow_outside_the_isr, rs), 0);
    gate_await(&gate.waiting, 1);
    mutex_lock(&r->lock);
    replica_leave_log(ENTRY(r));
    mutex_unlock(&r->lock);
    gate_set(false);
    pthread_join(thread, nullptr);
    AWAIT(state_of(r) == REPLICA_RETIRED);
    assert_int_equal(end_of(r), -1);
    replica_unref(r);
    replicas_close(rs);
}

REPLICAS_TEST(no_answer_of_a_leader_puts_an_offset_above_the_end)
{
    static const int64_t offsets[] = {-2, 0, 1, INT64_MAX / 2};
    struct replicas *rs = replicas_start();
    struct replica *r = lead(rs, 3);
    bool flush_pending;
    (void)produce(rs, r);
    (void)produce(rs, r);
    assert_int_equal(apply(rs, led_by(2, 2, 2, 3)), ERR_NONE);
    for (int i = 0; i < 3 * 16; i++) {
        struct fetched answer = {.error_code = i >= 32 ? ERR_OFFSET_OUT_OF_RANGE : ERR_NONE,
                                 .leader_epoch = 2,
                                 .high_watermark = offsets[i % 4],
                                 .log_start_offset = offsets[i / 4 % 4],
                                 .diverging_epoch = i / 16 == 1 ? 1 : -1,
                                 .diverging_end_offset = offsets[3 - i % 4]};
        assert_int_equal(replica_fetched(rs, r, &answer, &flush_pending), ERR_NONE);
    }
    mutex_lock(&r->lock);
    struct partition *p = r->partition;
    int64_t *checked[] = {&p->high_watermark, &p->log->start_offset, &p->log->flushed_end_offset};
    FOR_EACH (offset, checked, 3) {
        int64_t was = **offset;
        **offset = log_end_offset(p->log) + 1;
        assert_false(partition_invariant(p));
        **offset = was;
    }
    p->high_watermark--; /* without a cut */
    assert_false(partition_invariant(p));
    p->high_watermark++;
    p->proposed = true; /* by a follower */
    assert_false(partition_invariant(p));
    p->proposed = false;
    assert_true(partition_invariant(p));
    mutex_unlock(&r->lock);
    replica_unref(r);
    replicas_close(rs);
}
