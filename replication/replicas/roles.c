/* Gives a replica its role. If its log has to be opened or cut for that, a thread of its log folder
 * does it, so that the roles of other replicas do not wait for this disk. */
#include <stdlib.h>

#include "proto/base/clock.h"
#include "replication/log/log_journal.h"
#include "replication/partition/partition_waits.h"
#include "replication/replicas/replicas_internal.h"

struct role {
    struct replica_entry *entry; /* with a reference */
    struct partition_state state;
    struct partition_config config;
    struct buffer tier_index, commits, markers; /* of the state */
};

static enum error_code take(struct replica_entry *e, const struct partition_state *state,
                            const struct partition_config *config) HOLDS(e->base.lock)
{
    struct partition_effects fx = {0};
    /* Its log folder may just have returned. Then the log is opened by the next call. */
    bool stays_closed = e->base.partition == nullptr && e->loan.kind != LOAN_ALONE;
    enum error_code err = stays_closed ? ERR_NONE : replica_recover(e, state, config);
    if (e->base.partition == nullptr) {
        err = err == ERR_REPLICA_NOT_AVAILABLE ? err : ERR_KAFKA_STORAGE_ERROR;
    } else {
        partition_configure(e->base.partition, config);
        e->write_caching = config->write_caching;
        if (e->write_caching) /* what counts without a flush has to outlive the process */
            (void)!log_write_held(partition_log(e->base.partition));
        err = partition_apply(e->base.partition, state, clock_monotonic_ms(), &fx);
        replica_effects(e, &fx);
        if (partition_role(e->base.partition) == PARTITION_LEADER)
            waiters_wake_low_watermark(e, partition_low_watermark(e->base.partition));
        replica_check_log(e, err, "taking over a role");
    }
    if (state->isr_count < MIN(config->min_insync_replicas, state->replicas_count))
        waiters_wake(e, WAIT_HIGH_WATERMARK, ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND);
    return err;
}

static void role_run(void *arg)
{
    struct role *role = arg;
    struct replica_entry *e = role->entry;
    mutex_lock(&e->base.lock);
    loan_take(e);
    e->role_error = take(e, &role->state, &role->config);
    loan_end(e);
    mutex_unlock(&e->base.lock);
    replica_unref(&e->base);
    buffer_deinit(&role->tier_index);
    buffer_deinit(&role->commits);
    buffer_deinit(&role->markers);
    free(role);
}

static void role_start(struct replica_entry *e, const struct partition_state *state,
                       const struct partition_config *config)
{
    struct role *role = mem_alloc(sizeof(*role));
    *role = (struct role){.entry = e, .state = *state, .config = *config};
    buffer_append_slice(&role->tier_index, state->tier.index);
    buffer_append_slice(&role->commits, state->mirror.commits);
    FOR_EACH (m, state->undeleted.markers, state->undeleted.markers_count)
        buffer_append(&role->markers, m, sizeof(*m));
    role->state.undeleted.markers = (const void *)role->markers.data;
    role->state.tier.index = buffer_slice(&role->tier_index);
    role->state.mirror.commits = buffer_slice(&role->commits);
    atomic_fetch_add(&e->refs, 1);
    loan_reserve(e, LOAN_ALONE);
    work_queue_add(replica_log_dir(e)->roles, role_run, role);
}

static bool may_wait(const struct replica_entry *e, const struct partition_state *state)
{
    return replica_may_recover(e, state) ||
           (e->base.partition != nullptr && partition_apply_may_wait(e->base.partition, state));
}

enum error_code replica_take_role(struct replica_entry *e, const struct partition_state *state,
                                  const struct partition_config *config)
{
    enum error_code err = ERR_NONE;
    mutex_lock(&e->base.lock);
    e->lacks_role = true;
    bool in_time = (e->loan.kind != LOAN_ALONE && !may_wait(e, state)) || loan_await(e);
    if (in_time && may_wait(e, state)) {
        role_start(e, state, config);
        in_time = loan_await(e);
        err = e->role_error;
    } else if (in_time) {
        err = take(e, state, config);
    }
    e->lacks_role = !in_time;
    mutex_unlock(&e->base.lock);
    return in_time ? err : ERR_REPLICA_NOT_AVAILABLE;
}

void replicas_roles_due(const struct replicas *rs)
{
    const struct replicas_callbacks *up = &rs->options.callbacks;
    if (up->roles_due != nullptr)
        up->roles_due(up->arg);
}
