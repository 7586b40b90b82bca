/* See loan.h. */
#include "replication/replicas/loan.h"

#include <stdlib.h>
#include <time.h>

#include "proto/base/clock.h"
#include "replication/log/log_owner.h"
#include "replication/replicas/replica_view.h"
#include "replication/replicas/replicas_internal.h"

TS_(no_thread_safety_analysis) static void unlock(struct waiting_hook *hook)
{
    struct replica_entry *e = CONTAINER_OF(hook, struct replica_entry, loan.hook);
    e->loan.waits = true;
    if (e->loan.kind == LOAN_ALONE) {
        e->loan.has_hidden = true;
        e->loan.hidden = e->base.partition;
        e->base.partition = nullptr;
    }
    mutex_unlock(&e->base.lock);
}

TS_(no_thread_safety_analysis) static void lock(struct waiting_hook *hook)
{
    struct replica_entry *e = CONTAINER_OF(hook, struct replica_entry, loan.hook);
    mutex_lock(&e->base.lock);
    e->loan.waits = false;
    if (e->loan.kind == LOAN_ALONE)
        e->base.partition = e->loan.hidden;
    e->loan.hidden = nullptr;
}

void loan_init(struct loan *loan)
{
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&loan->ended, &attributes);
    pthread_condattr_destroy(&attributes);
}

void loan_deinit(struct loan *loan)
{
    pthread_cond_destroy(&loan->ended);
}

void loan_reserve(struct replica_entry *e, enum loan_kind kind)
{
    CHECK(e->loan.kind == LOAN_NONE);
    e->loan.kind = kind;
    e->loan.hook = (struct waiting_hook){unlock, lock, .at_any_call = kind == LOAN_ALONE};
    if (kind == LOAN_ALONE) {
        e->loan.view = mem_alloc(sizeof(*e->loan.view));
        *e->loan.view = replica_view_locked(&e->base);
    }
}

void loan_take(struct replica_entry *e)
{
    waiting_set_hook(&e->loan.hook);
}

void loan_begin(struct replica_entry *e, enum loan_kind kind)
{
    while (e->loan.kind != LOAN_NONE)
        pthread_cond_wait(&e->loan.ended, &e->base.lock.m);
    loan_reserve(e, kind);
    loan_take(e);
}

bool loan_begin_cut(struct replica_entry *e)
{
    if (thread_has_role(&NET))
        return false;
    loan_begin(e, LOAN_ALONE);
    return true;
}

/* Does what other threads would have done if they had found the partition. */
static void catch_up(struct replica_entry *e)
{
    if (state_is_removed(e->state))
        replica_leave_log(e);
    if (e->state == REPLICA_ONLINE && replica_log_dir(e)->failed)
        replica_enter(e, REPLICA_FAILING);
    if (e->loan.flush != nullptr)
        flush_finish(e, e->loan.flush, e->loan.flush_error, false);
    else if (e->dirty && e->flush == FLUSH_IDLE && e->base.partition != nullptr)
        flush_queue(e);
    free(e->loan.flush);
    e->loan.flush = nullptr;
    replica_set_busy(e);
}

void loan_end(struct replica_entry *e)
{
    struct loan *loan = &e->loan;
    if (loan->has_hidden && e->base.partition != nullptr)
        (void)!log_store_lowered(partition_log(e->base.partition));
    waiting_set_hook(nullptr);
    loan->kind = LOAN_NONE;
    free(loan->view);
    loan->view = nullptr;
    if (loan->has_hidden)
        catch_up(e);
    if (e->state == REPLICA_FAILING)
        replica_offline(e, "it failed during other work");
    if (loan->overdue_in != nullptr)
        atomic_fetch_sub(&loan->overdue_in->overdue_loans, 1);
    if (loan->overdue_in != nullptr && (e->base.partition != nullptr || state_is_removed(e->state)))
        replicas_roles_due(e->owner);
    loan->has_hidden = false;
    loan->overdue_in = nullptr;
    CHECK(replica_invariant(e));
    pthread_cond_broadcast(&loan->ended);
}

bool loan_hides(const struct replica_entry *e)
{
    return e->loan.waits && e->loan.kind == LOAN_ALONE;
}

void loan_await_shown(struct replica_entry *e)
{
    while (loan_hides(e))
        pthread_cond_wait(&e->loan.ended, &e->base.lock.m);
}

bool loan_await(struct replica_entry *e)
{
    struct replicas *rs = e->owner;
    int64_t wait_ms = rs->options.role_wait_ms > 0 ? rs->options.role_wait_ms : INT32_MAX;
    int64_t until_ms = clock_monotonic_ms() + wait_ms;
    struct timespec until = {until_ms / 1000, until_ms % 1000 * 1000000};
    /* A hung disk costs one wait, however many replicas it has. */
    bool waits = atomic_load(&replica_log_dir(e)->overdue_loans) == 0;
    while (waits && e->loan.kind != LOAN_NONE)
        waits = pthread_cond_timedwait(&e->loan.ended, &e->base.lock.m, &until) == 0;
    if (e->loan.kind == LOAN_NONE)
        return true;
    if (e->loan.overdue_in == nullptr) {
        e->loan.overdue_in = replica_log_dir(e);
        atomic_fetch_add(&e->loan.overdue_in->overdue_loans, 1);
    }
    return false;
}
