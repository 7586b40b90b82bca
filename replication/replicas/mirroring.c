/* See mirroring.h. */
#include "replication/replicas/mirroring.h"

#include "replication/replicas/mending.h"
#include "replication/replicas/replicas_internal.h"

static enum error_code step_run(struct replica *r, bool writes, replica_step *step, void *arg)
    HOLDS(r->lock)
{
    struct replica_entry *e = ENTRY(r);
    struct partition_effects fx = {0};
    const struct log *log =
        e->state == REPLICA_REPLACING || e->lacks_role ? nullptr : replica_log(r);
    if (log == nullptr || (writes && atomic_load(&replica_log_dir(e)->full)))
        return ERR_KAFKA_STORAGE_ERROR;
    int64_t start = log_start_offset(log);
    enum error_code err = step(arg, r->partition, &fx);
    if (log_start_offset(log) != start) { /* followers take it over, and a flush stores it */
        waiters_wake(e, WAIT_APPENDED_DATA, ERR_NONE);
        flush_queue(e);
    }
    if (fx.appended || fx.watermark_advanced || log_start_offset(log) != start)
        replica_effects(e, &fx);
    replica_check_log(e, err, "append as mirror");
    return err;
}

enum error_code replica_mirror(struct replica *r, bool writes, replica_step *step, void *arg)
{
    mutex_lock(&r->lock);
    bool lent = loan_begin_cut(ENTRY(r));
    enum error_code err = step_run(r, writes, step, arg);
    if (lent)
        loan_end(ENTRY(r));
    mutex_unlock(&r->lock);
    return err;
}
