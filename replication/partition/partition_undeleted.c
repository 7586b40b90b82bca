/* A new leader writes the markers that its partition missed while the topic was deleted. */
#include "proto/records.h"
#include "replication/log/log_parts.h"
#include "replication/partition/partition_internal.h"

/* Returns the producer if its transaction from before the deletion is still open. */
static const struct producer *find_open(const struct log *log, const struct missed_marker *m)
{
    const struct producer *of = map_find(&log_producers(log)->by_id, MAP_KEY(m->producer_id));
    int32_t epoch;
    int64_t end_offset;
    if (of == nullptr || of->txn_first_offset < 0)
        return nullptr;
    log_epoch_end(log, m->leader_epoch, &epoch, &end_offset);
    /* Once all older records are deleted, end_offset is only the start of the log. */
    bool older = MAX(of->txn_first_offset, log_first_epoch_start(log)) < end_offset;
    return older ? of : nullptr;
}

enum error_code undeleted_after_leading(struct partition *p, struct partition_effects *fx)
{
    const struct partition_undeleted *u = &p->state.undeleted;
    FOR_EACH (m, u->markers, u->markers_count) {
        const struct producer *of = find_open(p->log, m);
        if (of == nullptr)
            continue;
        struct control_record marker = {m->commits ? CONTROL_COMMIT : CONTROL_ABORT,
                                        MAX(of->coordinator_epoch, 0)};
        struct buffer batch = {0};
        int64_t offset;
        batch_build_control(&batch, m->producer_id, MAX(of->epoch, (int16_t)m->producer_epoch),
                            &marker, u->wall_ms);
        enum error_code err =
            log_append(p->log, batch.data, batch.size, p->state.leader_epoch, u->wall_ms, &offset);
        buffer_deinit(&batch);
        if (err != ERR_NONE) {
            p->unready = true;
            return err;
        }
        fx->appended = true;
    }
    return ERR_NONE;
}
