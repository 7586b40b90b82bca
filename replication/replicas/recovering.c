/* Replicas that are missing or damaged, and what a replica reports about its log. */
#include "replication/replicas/recovering.h"

#include <inttypes.h>

#include "proto/base/clock.h"
#include "proto/base/ids.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_doubt.h"
#include "replication/log/log_owner.h"
#include "replication/log/segments/owed.h"
#include "replication/partition/partition_tier.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/shelf.h"

/* --- Missing logs --- */

void replicas_expect(struct replicas *rs, struct slice topic, struct uuid topic_id, int32_t index,
                     bool lost)
{
    struct replica *found = replicas_find(rs, topic_id, index);
    replica_unref(found);
    if (found != nullptr || shelf_has(rs, topic_id, index) || replicas_any_dir_failed(rs))
        return; /* a failed folder may have it: see may_be_elsewhere() */
    struct replica_entry *e =
        replica_entry_new(rs, replicas_choose_dir(rs, topic_id, index), topic, topic_id, index);
    replica_enter(e, lost ? REPLICA_LOST : REPLICA_MISSING);
    e->doubtful = !lost;
    if (lost)
        LOG_ERROR("a replica was in a log folder that is gone",
                  "topic=%s partition=%d next=\"it is copied again when another replica leads\"",
                  e->topic, index);
    replicas_add(rs, e);
}

static void find_lost(void *arg, struct replica *r)
{
    mutex_lock(&r->lock);
    *(bool *)arg |= ENTRY(r)->state == REPLICA_LOST;
    mutex_unlock(&r->lock);
}

bool replicas_miss_any(struct replicas *rs)
{
    bool any = false;
    replicas_each(rs, find_lost, &any);
    return any;
}

/* --- Reports --- */

static void report_epochs(const struct log *log, struct log_report *out)
{
    const struct epoch_entry *all = log_epochs(log)->entries.items;
    struct log_report_epoch newest[LOG_REPORT_EPOCHS];
    int64_t end_offset = out->end_offset;
    int count = 0;
    for (size_t i = log_epochs(log)->entries.count; i-- > 0 && count < LOG_REPORT_EPOCHS;) {
        if (all[i].start_offset >= end_offset)
            continue; /* it has no records */
        newest[count++] = (struct log_report_epoch){all[i].epoch, all[i].start_offset};
        end_offset = all[i].start_offset;
    }
    while (count > 0)
        out->epochs[out->epochs_count++] = newest[--count];
}

void replica_report_offsets(struct partition *p, struct log_report *out)
{
    const struct log *log = partition_log(p);
    out->start_offset = MIN(partition_start_offset(p), log_end_offset(log));
    out->end_offset = log_end_offset(log);
    report_epochs(log, out);
}

static void report_open(const struct replica_entry *e, struct log_report *out)
{
    const struct log *log = partition_log(e->base.partition);
    bool doubtful = e->doubtful || replica_is_damaged(e) || log_is_doubted(log);
    out->condition = e->write_caching ? LOG_UNSYNCED : doubtful ? LOG_DOUBTFUL : LOG_WHOLE;
    replica_report_offsets(e->base.partition, out);
}

/* No other thread uses the folder of a damaged replica, so it is read without the lock. */
static void report_damaged(struct replica_entry *e, int64_t cleaned_offset, struct log_report *out)
{
    char path[FS_PATH_MAX];
    struct log_config config = log_config_default();
    config.cleaned_offset = cleaned_offset;
    replica_folder(e, path);
    if (!e->told_damaged && log_peek(path, replica_log_dir(e)->fs, &config, &e->left_of_log) != 0)
        return;
    e->told_damaged = true;
    out->condition = LOG_DAMAGED;
    out->end_offset = e->left_of_log.end_offset;
    if (e->left_of_log.last_epoch >= 0) /* where it begins is not known */
        out->epochs[out->epochs_count++] = (struct log_report_epoch){e->left_of_log.last_epoch, 0};
}

bool replicas_report(struct replicas *rs, struct uuid topic_id, int32_t index,
                     struct log_report *out)
{
    *out = (struct log_report){.node_id = rs->options.node_id, .condition = LOG_UNREADABLE};
    struct replica *r = replicas_find(rs, topic_id, index);
    if (r == nullptr)
        return !shelf_has(rs, topic_id, index) || replicas_any_dir_failed(rs);
    struct replica_entry *e = ENTRY(r);
    mutex_lock(&r->lock);
    bool known = !e->lacks_role && !loan_hides(e) && e->shelved != SHELF_GOING;
    bool damaged =
        known && r->partition == nullptr && replica_is_damaged(e) && !replica_log_dir(e)->failed;
    int64_t cleaned_offset = e->checkpointed.cleaned_offset;
    if (r->partition != nullptr)
        report_open(e, out);
    mutex_unlock(&r->lock);
    if (damaged)
        report_damaged(e, cleaned_offset, out);
    replica_unref(r);
    return known;
}

/* --- Damaged logs --- */

/* A damaged log is replaced by an empty one only when no other node relies on it: another replica
 * leads, and this one is neither in the ISR nor eligible until it has caught up again. */
static bool may_start_over(const struct replica_entry *e, const struct partition_state *state)
{
    int32_t self = e->owner->options.node_id;
    if (ids_contain(state->isr, state->isr_count, self))
        return false;
    if (state->eligible && !MUTANT(MUTANT_ELIGIBLE_BEGINS_ANEW))
        return false;
    bool mendable = e->base.partition != nullptr && e->repair.stage != REPAIR_HOPELESS;
    return replica_is_damaged(e) && !mendable && state->leader >= 0 && state->leader != self;
}

/* To open a log again makes its entries in the journal void. And only the files that were open tell
 * whether the disk has lost a write. 0 or -errno. */
static int sync_closed(struct replica_entry *e)
{
    int err = 0;
    for (size_t i = 0; i < e->unsynced.count && err == 0; i++)
        err = SYNC(CLOSED_LOG, owed_settle(e->unsynced.items[i]));
    if (replica_is_damaged(e) || !fs_error_passes(err))
        replica_drop_unsynced(e);
    return err;
}

/* Opens the log again, as one of which no checkpoint knows anything. */
static enum error_code open_anew(struct replica_entry *e, const struct partition_config *config,
                                 struct checkpointed said)
{
    e->kept_aside = e->told_damaged = false;
    e->checkpointed = said;
    buffer_deinit(&e->repair.records);
    e->repair = (struct repair){0};
    replica_enter(e, REPLICA_CLOSED);
    enum error_code err = replica_open_log(e, config);
    if (err == ERR_KAFKA_STORAGE_ERROR)
        replica_enter(e, REPLICA_FAILED);
    return err;
}

/* Sets a damaged log aside, and begins with an empty one. This must happen before the replica takes
 * its new role. Otherwise it would fetch from the old log's end, and the answer would leave a gap
 * in the new log. */
static enum error_code start_over(struct replica_entry *e, const struct partition_config *config)
    HOLDS(e->base.lock)
{
    char path[FS_PATH_MAX], aside[FS_PATH_MAX];
    if (state_is_open(e->state))
        replica_enter(e, REPLICA_REPLACING);
    flush_await(e, FLUSH_IDLE);
    if (state_is_removed(e->state))
        return ERR_NONE;
    if (e->state == REPLICA_REPLACING) { /* or the last flush has failed, and closed the log */
        struct partition *p = e->base.partition;
        e->base.partition = nullptr;
        replica_enter(e, REPLICA_DAMAGED);
        partition_free(p);
    }
    waiters_cut(e, 0);
    replica_set_busy(e);
    (void)sync_closed(e);
    replica_folder(e, path);
    int rc = partition_folder_set_aside(replica_log_dir(e)->fs, path, e->base.topic_id, aside);
    if (rc < 0) {
        LOG_ERROR("could not set a damaged log aside, the replica stays offline",
                  "dir=%s error=\"%s\"", path, strerror(-rc));
        return ERR_KAFKA_STORAGE_ERROR;
    }
    LOG_WARN("fetching a damaged partition anew", "dir=%s kept=%s", path, aside);
    return open_anew(e, config, (struct checkpointed){0});
}

/* A replica may be elected before the metadata knows of its damage. Only one that has reported the
 * damage knows that the election meant it. */
static bool may_salvage(const struct replica_entry *e, const struct partition_state *state)
{
    return e->base.partition == nullptr && replica_is_damaged(e) && e->told_damaged &&
           state->leader == e->owner->options.node_id;
}

/* Opens what is left of a damaged log, and sets the rest aside. */
static enum error_code salvage(struct replica_entry *e, const struct partition_config *config)
{
    const struct fs *fs = replica_log_dir(e)->fs;
    char path[FS_PATH_MAX];
    struct partition_config salvaging = *config;
    struct checkpointed was = e->checkpointed;
    salvaging.log.salvage = true;
    (void)sync_closed(e);
    replica_folder(e, path);
    /* With a new time of creation, the checkpoints of the damaged log do not count for this one. */
    int rc = fs->make_dir(fs->arg, path);
    if (rc == 0)
        rc = partition_metadata_replace(fs, path, e->base.topic_id,
                                        MAX(clock_wall_ms(), was.made_ms + 1));
    if (rc != 0)
        return ERR_KAFKA_STORAGE_ERROR;
    replica_set_busy(e);
    e->was_open = true; /* the last clean stop says nothing about it */
    enum error_code err = open_anew(
        e, &salvaging,
        (struct checkpointed){.first_offset = INT64_MAX, .cleaned_offset = was.cleaned_offset});
    if (err == ERR_NONE)
        LOG_ERROR("a damaged replica was elected, it continues with what is left",
                  "dir=%s end=%" PRId64 " had=%" PRId64, path,
                  log_end_offset(partition_log(e->base.partition)), was.recovery_point);
    return err;
}

/* --- Taking a role --- */

/* A leader has forgotten its ISR proposals, which the controller may still accept. So it stays
 * offline until the partition has a new leader epoch. */
static bool may_open_again(const struct replica_entry *e, const struct partition_state *state)
{
    bool led = e->was_open && state->leader == e->owner->options.node_id &&
               state->leader_epoch <= e->closed_in_epoch;
    return replica_awaits_opening(e) && !led && !replica_log_dir(e)->failed &&
           !(e->state == REPLICA_MISSING && state->sure);
}

/* Opens the log after a shortage or a denied access. */
static enum error_code open_again(struct replica_entry *e, const struct partition_config *config)
    HOLDS(e->base.lock)
{
    struct replicas *rs = e->owner;
    const struct log_dir *dir = replica_log_dir(e);
    int rc = sync_closed(e), denials = dir->disk.denials;
    if (rc != 0) {
        e->disk_error = rc;
        if (!fs_error_passes(rc))
            replica_enter(e, REPLICA_FAILED);
        return ERR_KAFKA_STORAGE_ERROR;
    }
    bool missing = e->state == REPLICA_MISSING;
    enum error_code err = replica_open_log(e, config);
    bool denied = dir->disk.denials != denials && !dir->disk.broken;
    if (err == ERR_NONE && missing && log_note_loss(partition_log(e->base.partition)) != 0)
        LOG_WARN("could not note that a log was missing", "topic=%s partition=%d", e->topic,
                 e->base.index);
    if (err == ERR_KAFKA_STORAGE_ERROR && !denied && !dir->full && !reserve_help(rs, e->log_dir))
        replica_enter(e, REPLICA_FAILED);
    return err;
}

bool replica_may_recover(const struct replica_entry *e, const struct partition_state *state)
{
    return !state_is_removed(e->state) &&
           (may_start_over(e, state) || may_salvage(e, state) || may_open_again(e, state));
}

enum error_code replica_recover(struct replica_entry *e, const struct partition_state *state,
                                const struct partition_config *config)
{
    enum error_code err = ERR_NONE;
    if (!state_is_removed(e->state) && may_start_over(e, state))
        err = start_over(e, config);
    else if (!state_is_removed(e->state) && may_salvage(e, state))
        err = salvage(e, config);
    if (replica_awaits_opening(e))
        err = may_open_again(e, state) ? open_again(e, config) : ERR_KAFKA_STORAGE_ERROR;
    if (e->base.partition != nullptr && state->sure) {
        e->doubtful = false;
        log_forget_loss(partition_log(e->base.partition));
    }
    return err;
}
