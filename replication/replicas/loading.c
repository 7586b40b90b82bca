/*
 * Loading the replicas when the process starts. The first step replays the journals and lists what
 * is in the log folders, which takes a moment. The second step opens every partition folder:
 * several of each log folder in parallel, and all log folders at the same time. After a crash this
 * takes long. Until all logs are open, they are in a separate table, where other threads do not
 * find them.
 *
 * A partition can be in two log folders, because it was being moved or because one of the folders
 * was missing for a while. The log that continues the other is used, or else the one that goes
 * further by leader epoch and then by offset. The other one is deleted if the first one has all of
 * its records, and is set aside otherwise. An unfinished copy is continued (disk_moves.h).
 *
 * A partition whose log is damaged below its recovery point is in the table without a log. Its data
 * is kept and never served. When another replica leads, it is fetched anew (recovering.h).
 *
 * A log folder without room for the records in its journal is loaded later, by its keeper. The node
 * may have copied some of its replicas into other folders by then. Those stay in use.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/journal/replay.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_doubt.h"
#include "replication/log/log_journal.h"
#include "replication/log/log_owner.h"
#include "replication/log/log_start.h"
#include "replication/replicas/remover.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/shelf.h"
#include "replication/replicas/writer.h"

constexpr int THREADS_A_DIR = 2; /* default of num.recovery.threads.per.data.dir */
constexpr int THREADS_A_DIR_MAX = 64;
constexpr int PROGRESS_MS = 5000;
constexpr int PROGRESS_POLL_MS = 20;
constexpr int DELETE_MS = 1000; /* after this time, a start leaves deleted folders to the remover */
#define DELETED_FOLDER "-delete"

struct loading {
    struct replicas *rs;
    struct log_dir *late; /* the only one that is loaded; NULL: the process starts */
    struct mutex lock;
    struct map table; /* guarded by lock; becomes the table of struct replicas */
    struct loading_dir *dirs;
    VEC(pthread_t) threads; /* all threads that were started */
    int a_dir;              /* guarded by lock: threads that each log folder may have now */
    int most;               /* the most threads that a log folder has had */
    int total;              /* constant once the threads run; partition folders */
    int done;               /* guarded by lock */
    int offline;            /* guarded by lock */
    int64_t started_ms;
};

struct loading_dir {
    struct loading *loading;
    int index;
    VEC(char *) names;   /* constant once the threads run */
    VEC(char *) futures; /* constant once the threads run; unfinished copies */
    VEC(char *) shelved; /* folders of deleted topics that may come back */
    size_t next;         /* guarded by loading->lock */
    int running;         /* guarded by loading->lock: its threads */
};

/* --- One partition --- */

/* The checkpoints may be about an earlier log of this replica, and are then forgotten. */
static void take_made(struct replica_entry *e, bool known, int64_t made_ms)
{
    struct checkpointed *said = &e->checkpointed;
    /* A clean stop writes them last, so a difference is damage, and they are checked. */
    bool current = replica_log_dir(e)->clean && !e->was_open;
    if (known && !current && said->first_offset != INT64_MAX && said->made_ms != made_ms)
        *said = (struct checkpointed){.first_offset = INT64_MAX};
    said->made_ms = made_ms;
    said->made_in = e->log_dir;
}

/* Finds out which log is in the folder. 0, or -errno if the folder cannot be read now. */
static int compare_made(struct replica_entry *e, const char *path)
{
    struct uuid id;
    int64_t made_ms;
    int err = partition_metadata_read(replica_log_dir(e)->fs, path, &id, &made_ms);
    if (err != 0 && err != -ENOENT && err != -EBADMSG)
        return err;
    take_made(e, err == 0, made_ms);
    return 0;
}

static enum error_code check_start(const struct fs *fs, const char *path,
                                   const struct checkpointed *said)
{
    bool noted = said->first_offset >= 0 && said->first_offset < said->recovery_point;
    int whole = noted && !MUTANT(MUTANT_LOST_START_LEADS)
                    ? log_start_is_whole(fs, path, said->first_offset)
                    : 1;
    if (whole > 0)
        return ERR_NONE;
    if (fs_is_short(whole))
        return ERR_REPLICA_NOT_AVAILABLE;
    LOG_ERROR("a log begins above where it began, older segments are missing",
              "dir=%s began=%" PRId64
              " error=\"%s\" next=\"replica stays offline, its data is kept\"",
              path, said->first_offset, strerror(-whole));
    return whole == 0 ? ERR_CORRUPT_MESSAGE : ERR_KAFKA_STORAGE_ERROR;
}

/* `settled`: the log comes from the shelf, and needs no recovery. */
static enum error_code open_log(struct replica_entry *e, const struct partition_config *config,
                                bool settled)
{
    struct replicas *rs = e->owner;
    struct log_dir *dir = replica_log_dir(e);
    char path[FS_PATH_MAX];
    struct log *log;
    struct log_config log_config = config->log;
    const struct checkpointed *said = &e->checkpointed;
    /* If this offset is from an earlier log, recovery only accepts gaps that it would report. */
    log_config.cleaned_offset = said->cleaned_offset;
    log_config.canceled = atomic_load(&rs->loaded) ? nullptr : &rs->load_canceled;
    bool clean = dir->clean && !e->was_open;
    replica_folder(e, path);
    int rc = log_config.identified ? 0 : compare_made(e, path);
    if (rc != 0)
        return fs_is_short(rc) ? ERR_REPLICA_NOT_AVAILABLE : ERR_KAFKA_STORAGE_ERROR;
    enum error_code err = check_start(dir->fs, path, said);
    if (err == ERR_NONE)
        err = log_open(path, dir->fs, &log_config, e->base.topic_id, clean || settled,
                       said->recovery_point, clock_wall_ms(), &log);
    if (err != ERR_NONE)
        return err;
    err = log_restore(log, said->log_start, said->cleaned_offset);
    if (err != ERR_NONE) {
        log_close(log);
        return err;
    }
    (void)!log_store_lowered(log);
    struct partition_config kept = *config;
    kept.log.identified = false; /* a move opens another folder with these settings */
    e->openings++;
    e->base.partition = partition_new(rs->options.node_id, e->base.topic, e->base.topic_id,
                                      e->base.index, &kept, log, said->high_watermark);
    /* After a clean stop, the metadata asks for a report only if this is an older copy. A marker
     * without an epoch is from a process that never joined the cluster after a crash. */
    e->doubtful = e->doubtful || (clean && dir->clean_epoch >= 0) || log_has_loss(log);
    e->as_closed = clean && !atomic_load(&rs->loaded) && log_is_checkpointed(log);
    /* The folder is new, and its partition.metadata was just written. */
    if (said->made_ms == 0 && compare_made(e, path) != 0)
        e->checkpointed.made_in = -1; /* checkpoint_note() reads it later */
    return ERR_NONE;
}

/* Keeps the cause for the node's troubles (dirs.c). */
static void refusal_keep(struct replica_entry *e, enum error_code err)
{
    const struct disk_refusal *last = disk_last_refusal();
    free(e->refused_path);
    e->refused_path = nullptr;
    if (err != ERR_KAFKA_STORAGE_ERROR || last->error == 0 || fs_error_passes(last->error))
        return;
    e->disk_error = last->error;
    e->refused_path = slice_to_text(slice_from_text(last->path));
    atomic_store(&replica_log_dir(e)->outage.troubled, true);
}

enum error_code replica_open_log(struct replica_entry *e, const struct partition_config *config)
{
    bool whole = true, settled = false;
    int rc = e->shelved == SHELF_THERE ? shelf_take(e, &whole, &settled) : 0;
    if (rc != 0)
        return fs_is_short(rc) || rc == -ENOTEMPTY ? ERR_REPLICA_NOT_AVAILABLE
                                                   : ERR_KAFKA_STORAGE_ERROR;
    disk_last_refusal()->error = 0;
    enum error_code err = open_log(e, config, settled);
    refusal_keep(e, err);
    if (err == ERR_NONE && !whole)
        (void)!log_note_loss(partition_log(e->base.partition));
    if (err == ERR_NONE) {
        e->disk_error = 0;
        replica_enter(e, REPLICA_ONLINE);
    } else if (err != ERR_REPLICA_NOT_AVAILABLE && err != ERR_KAFKA_STORAGE_ERROR) {
        replica_enter(e, err == ERR_CORRUPT_MESSAGE ? REPLICA_DAMAGED : REPLICA_FAILED);
    }
    return err;
}

void replica_close_log(struct replica_entry *e, enum replica_state to)
{
    struct partition *p = e->base.partition;
    to = replica_is_damaged(e) ? REPLICA_DAMAGED : to;
    checkpoint_note(e);
    const struct log *log = partition_log(p);
    e->checkpointed.cleaned_offset = log_stored_cleaned_offset(log);
    struct log_segments all = log_segments_from(log, 0);
    FOR_EACH (seg, all.items, (ptrdiff_t)all.count) {
        bool unsynced = (*seg)->journaled || (*seg)->end_offset > log_flushed_end_offset(log);
        if (!unsynced || to == REPLICA_FAILED)
            continue;
        segment_ref(*seg);
        vec_push(&e->unsynced, *seg);
    }
    e->was_open = true;
    e->closed_in_epoch = partition_leader_epoch(p);
    e->base.partition = nullptr;
    replica_enter(e, to);
    partition_free(p);
}

void replica_drop_unsynced(struct replica_entry *e)
{
    FOR_EACH (seg, e->unsynced.items, (ptrdiff_t)e->unsynced.count)
        segment_unref(*seg);
    vec_deinit(&e->unsynced);
}

/* Finds the last dash in <topic>-<index>. NULL: this is no partition's folder. */
static const char *folder_dash(const char *name, int32_t *index)
{
    const char *dash = strrchr(name, '-');
    char *end = nullptr;
    long value = dash ? strtol(dash + 1, &end, 10) : -1;
    if (dash == nullptr || dash == name || end == dash + 1 || *end != '\0' || value < 0 ||
        value > INT32_MAX)
        return nullptr;
    *index = (int32_t)value;
    return dash;
}

/* Whether `x` goes on after the last record of `y`. A later epoch of `y` then has no record, and
 * the leader after it may have committed the rest of `x`. */
static bool continues(const struct log *x, const struct log *y)
{
    int64_t last = log_end_offset(y) - 1;
    bool shared = last >= MAX(log_start_offset(x), log_start_offset(y)) &&
                  log_epoch_at(x, last) == log_epoch_at(y, last);
    return log_end_offset(x) > log_end_offset(y) && (shared || last < 0);
}

/* Whether `a` has more of the partition than `b`. A log that cannot be opened counts as the one
 * with more. It may have more, so it must not be replaced by the other one. */
static bool goes_further(const struct replica_entry *a, const struct replica_entry *b)
{
    if (a->base.partition == nullptr || b->base.partition == nullptr)
        return a->base.partition == nullptr;
    const struct log *x = partition_log(a->base.partition), *y = partition_log(b->base.partition);
    int32_t x_epoch = log_latest_epoch(x, nullptr), y_epoch = log_latest_epoch(y, nullptr);
    return x_epoch != y_epoch && !continues(x, y) && !continues(y, x)
               ? x_epoch > y_epoch
               : log_end_offset(x) > log_end_offset(y);
}

/* Whether each record of `less` is in the log of `more` as well, or was there and has expired. */
static bool has_all_of(const struct replica_entry *more, const struct replica_entry *less)
{
    const struct log *x = partition_log(more->base.partition),
                     *y = partition_log(less->base.partition);
    int32_t epoch, same;
    int64_t x_end, y_end, end = log_end_offset(y);
    if (log_start_offset(x) >= end)
        return true;
    log_epoch_end(x, log_latest_epoch(y, nullptr), &epoch, &x_end);
    log_epoch_end(y, epoch, &same, &y_end);
    return epoch >= 0 && same == epoch && MIN(x_end, y_end) >= end;
}

/* Puts an entry into the table. If there are two of the same replica, the one that has less is
 * returned, otherwise NULL. Its folder is given up only if both logs could be opened. Otherwise
 * the folder stays, and its line in the checkpoints too. */
static struct replica_entry *table_put(struct loading *l, struct replica_entry *e)
{
    struct replica_key key = replica_key(e->base.topic_id, e->base.index);
    mutex_lock(&l->lock);
    struct replica_entry *other = map_find(&l->table, MAP_KEY(key));
    bool stays = other == nullptr || goes_further(e, other);
    if (stays) {
        map_put(&l->table, MAP_KEY(key), e);
        replica_log_dir(e)->replicas_count++;
    }
    if (stays && other != nullptr)
        replica_log_dir(other)->replicas_count--;
    bool known =
        other != nullptr && other->base.partition != nullptr && e->base.partition != nullptr;
    struct replica_entry *left = stays ? other : e;
    if (known) {
        left->kept_aside = !has_all_of(stays ? e : other, left);
        replica_leave_log(left);
    } else if (left != nullptr) {
        vec_push(&replica_log_dir(left)->left_alone, left);
    }
    mutex_unlock(&l->lock);
    return left;
}

/* Ends the use of a log whose replica is served from another log folder. */
static void second_log_end(struct replica_entry *other)
{
    char folder[FS_PATH_MAX];
    replica_folder(other, folder);
    LOG_WARN("a partition is in two log folders", "dir=%s next=\"%s\"", folder,
             !state_is_removed(other->state) ? "left alone"
             : other->kept_aside ? "set aside, it has records that the other folder lacks"
                                 : "deleted, the other folder has all its records");
    if (state_is_removed(other->state))
        replica_unref(&other->base);
    else if (other->base.partition != nullptr)
        replica_close_log(other, REPLICA_FAILED);
}

static void add_entry(struct loading *l, struct replica_entry *e, enum error_code err,
                      const char *path)
{
    struct replica_entry *other = table_put(l, e);
    if (err != ERR_NONE)
        LOG_ERROR("cannot open a partition's log, the replica is offline", "dir=%s error=%s", path,
                  error_name(err));
    if (other != nullptr)
        second_log_end(other);
}

/* Deletes a folder that a power cut left half made. Its topic will create it again. A folder with
 * content is left alone. */
static void drop_half_made(const struct fs *fs, const char *path, int err)
{
    if (err == -ENOENT || err == -EBADMSG)
        err = partition_folder_has_content(fs, path);
    if (err == 0)
        err = partition_folder_remove(fs, path);
    if (err != 0)
        LOG_WARN("a folder of no known topic is left alone", "dir=%s reason=\"%s\"", path,
                 err > 0 ? "it has content" : strerror(-err));
}

/* Finds the topic's id in the checkpoints. */
static bool id_find(const struct log_dir *dir, struct slice topic, int32_t index, struct uuid *id)
{
    const char *text = checkpoint_id(dir, topic, index);
    return text != nullptr && uuid_from_text(slice_from_text(text), id) == 0;
}

/* The settings until the replica gets its role. The topic's own settings are not known yet, so
 * nothing expires. */
static struct partition_config config_without_role(void)
{
    struct partition_config config = {
        .log = log_config_default(), .min_insync_replicas = 1, .replica_lag_time_max_ms = 30000};
    config.log.delete_enabled = false;
    config.log.producer_id_expiration_ms = INT64_MAX;
    return config;
}

static enum error_code open_folder(struct loading *l, int log_dir, const char *name)
{
    struct replicas *rs = l->rs;
    char path[FS_PATH_MAX];
    struct uuid id;
    int32_t index = -1;
    const char *dash = folder_dash(name, &index);
    snprintf(path, sizeof(path), "%s/%s", rs->dirs[log_dir].path, name);
    int64_t made;
    int rc = partition_metadata_read(rs->fs, path, &id, &made);
    struct slice topic = slice_of(name, (size_t)(dash - name));
    bool known = rc == 0 || (fs_is_short(rc) && id_find(&rs->dirs[log_dir], topic, index, &id));
    if (!known) {
        drop_half_made(rs->fs, path, rc);
        return ERR_NONE;
    }
    struct partition_config config = config_without_role();
    struct replica_entry *e = replica_entry_new(rs, log_dir, topic, id, index);
    e->checkpointed = checkpoints_of(&rs->dirs[log_dir], topic, index, id);
    struct uuid noted;
    e->brought = rs->dirs[log_dir].clean &&
                 !(id_find(&rs->dirs[log_dir], topic, index, &noted) && uuid_equal(noted, id));
    config.log.identified = rc == 0;
    if (rc == 0)
        take_made(e, true, made);
    enum error_code err = replica_open_log(e, &config);
    if (err == ERR_OPERATION_NOT_ATTEMPTED) {
        replica_unref(&e->base);
        return err;
    }
    if (err == ERR_KAFKA_STORAGE_ERROR)
        replica_enter(e, REPLICA_FAILED);
    add_entry(l, e, err, path);
    return err;
}

/* --- Unfinished copies --- */

/* Tells the replica of an unfinished copy, <topic>-<index>.<topic id>-future. */
static bool future_key(const struct fs *fs, const char *path, struct replica_key *key)
{
    struct uuid id;
    int32_t index;
    char name[FS_PATH_MAX];
    const char *slash = strrchr(path, '/');
    snprintf(name, sizeof(name), "%s", slash + 1);
    char *dot = strrchr(name, '.');
    if (dot == nullptr)
        return false;
    *dot = '\0';
    int64_t made;
    if (folder_dash(name, &index) == nullptr || partition_metadata_read(fs, path, &id, &made) != 0)
        return false;
    *key = replica_key(id, index);
    return true;
}

/* Sets a copy aside whose replica is not here. It may have the only records that are left. */
static int future_set_aside(const struct fs *fs, const char *path)
{
    char aside[FS_PATH_MAX];
    int content = partition_folder_has_content(fs, path);
    if (content <= 0)
        return content < 0 ? content : partition_folder_remove(fs, path);
    int err = partition_folder_keep(fs, path, aside);
    if (err == 0)
        LOG_WARN("a copy of a partition is here without the partition, it is set aside",
                 "dir=%s kept=%s", path, aside);
    return err;
}

static void future_end(const struct fs *fs, const char *path, bool has_replica)
{
    int err = has_replica ? partition_folder_remove(fs, path) : future_set_aside(fs, path);
    if (err != 0)
        LOG_WARN("could not remove the copy of a partition", "dir=%s error=\"%s\"", path,
                 strerror(-err));
}

/* Has the mover continue an unfinished copy, or deletes one that is not needed. A copy without its
 * replica is set aside, unless the replica may be in a missing log folder. */
static void future_resume(struct loading *l, int dir, const char *name, bool all_there)
{
    struct replicas *rs = l->rs;
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", rs->dirs[dir].path, name);
    struct replica_key key;
    struct replica_entry *e =
        future_key(rs->fs, path, &key) ? map_find(&l->table, MAP_KEY(key)) : nullptr;
    bool moves = e != nullptr && e->log_dir != dir && e->wanted_dir < 0;
    if (moves)
        e->wanted_dir = e->copy_dir = dir;
    else if (all_there)
        future_end(rs->fs, path, e != nullptr);
}

/* --- Missing replicas --- */

/* Parses a key, "<topic> <index>", and a topic's id, both from the checkpoints. */
static bool line_parse(struct slice key, const char *id_text, struct slice *topic, int32_t *index,
                       struct uuid *id)
{
    const char *space = memrchr(key.data, ' ', key.size);
    if (space == nullptr || id_text == nullptr || uuid_from_text(slice_from_text(id_text), id) != 0)
        return false;
    *topic = slice_of(key.data, (size_t)(space - (const char *)key.data));
    *index = (int32_t)strtol(space + 1, nullptr, 10);
    return topic->size > 0 && *index >= 0;
}

/* Whether the replica's folder belongs to another topic of the same name. Then `topic_id` was
 * deleted, and the checkpoints were not written since. */
static bool belongs_to_another(const struct replicas *rs, const struct log_dir *dir,
                               struct slice topic, int32_t index, struct uuid topic_id)
{
    char path[FS_PATH_MAX];
    struct uuid found;
    int64_t made_ms;
    snprintf(path, sizeof(path), "%s/" SLICE_FMT "-%" PRId32, dir->path, SLICE_ARG(topic), index);
    return partition_metadata_read(rs->fs, path, &found, &made_ms) == 0 &&
           !uuid_equal(found, topic_id);
}

/* Handles a replica that has records on disk according to the checkpoints, but whose folder is
 * missing or has no readable partition.metadata. An empty log must not take its place. So the
 * replica is offline like any damaged one. If its topic is gone as well, the metadata removes it
 * later. */
static void add_missing(struct loading *l, int log_dir, struct slice key, int64_t recovery_point)
{
    struct log_dir *dir = &l->rs->dirs[log_dir];
    struct slice topic;
    struct uuid id;
    int32_t index;
    if (recovery_point == 0 || MUTANT(MUTANT_LOST_END_LEADS) ||
        !line_parse(key, map_find(&dir->lines[CHECKPOINT_IDS], key), &topic, &index, &id))
        return;
    struct replica_key replica = replica_key(id, index);
    if (map_find(&l->table, MAP_KEY(replica)) != nullptr || shelf_has(l->rs, id, index) ||
        belongs_to_another(l->rs, dir, topic, index, id))
        return;
    struct replica *moved = l->late != nullptr ? replicas_find(l->rs, id, index) : nullptr;
    replica_unref(moved);
    if (moved != nullptr)
        return;
    struct replica_entry *e = replica_entry_new(l->rs, log_dir, topic, id, index);
    e->checkpointed = checkpoints_of(dir, topic, index, id);
    replica_enter(e, REPLICA_DAMAGED);
    e->kept_aside = true; /* if its topic is gone, the folder may belong to another one */
    map_put(&l->table, MAP_KEY(replica), e);
    dir->replicas_count++;
    l->offline++;
    e->was_missing = true;
}

void loading_tell_missing(struct replica_entry *e)
{
    if (!e->was_missing)
        return;
    e->was_missing = false;
    LOG_WARN("a partition that was on disk is not there",
             "dir=%s partition=" SLICE_FMT "-%d recovery_point=%" PRId64
             " next=\"the replica stays offline and its folder is kept\"",
             replica_log_dir(e)->path, SLICE_ARG(e->base.topic), e->base.index,
             e->checkpointed.recovery_point);
}

/* --- All replicas --- */

bool replicas_deletes_folder(const char *name)
{
    return file_name_ends_with(name, FUTURE_FOLDER) || file_name_ends_with(name, DELETED_FOLDER);
}

/* Sorts the content of a log folder. Partition folders and unfinished copies are noted. Folders
 * that were being deleted are deleted now. Anything else is left alone. */
static int folder_found(void *arg, const char *name)
{
    struct loading_dir *dir = arg;
    struct replicas *rs = dir->loading->rs;
    int32_t index;
    if (folder_dash(name, &index) != nullptr) {
        vec_push(&dir->names, mem_strdup(name));
    } else if (file_name_ends_with(name, FUTURE_FOLDER)) {
        vec_push(&dir->futures, mem_strdup(name));
    } else if (file_name_ends_with(name, SHELF_FOLDER)) {
        vec_push(&dir->shelved, mem_strdup(name));
    } else if (file_name_ends_with(name, DELETED_FOLDER)) {
        char path[FS_PATH_MAX];
        snprintf(path, sizeof(path), "%s/%s", rs->dirs[dir->index].path, name);
        if (clock_monotonic_ms() - dir->loading->started_ms > DELETE_MS) {
            vec_push(&rs->dirs[dir->index].undeleted, mem_strdup(path));
            return 0;
        }
        int rc = partition_folder_remove(rs->fs, path);
        if (rc < 0)
            LOG_WARN("could not remove a deleted partition's folder", "dir=%s error=\"%s\"", path,
                     strerror(-rc));
    }
    return 0;
}

static int dir_replay(struct replicas *rs, int index)
{
    struct log_dir *dir = &rs->dirs[index];
    struct journal_place place = writer_place(dir);
    int rc = journal_replay(&place, dir->journal_id);
    if (fs_is_full(rc) && reserve_help(rs, index))
        rc = journal_replay(&place, dir->journal_id);
    return rc;
}

static void shelved_enter(const struct loading_dir *dir)
{
    FOR_EACH (name, dir->shelved.items, dir->shelved.count)
        shelf_found(dir->loading->rs, dir->index, *name);
}

static void dir_list(struct loading_dir *dir)
{
    struct replicas *rs = dir->loading->rs;
    struct log_dir *log_dir = &rs->dirs[dir->index];
    int rc = meta_properties_load(rs, log_dir);
    if (rc == 0)
        rc = checkpoints_read(rs, log_dir);
    log_dir->had_journal |= log_dir->journal_id != 0;
    if (rc == 0 && fs_is_full(rc = dir_replay(rs, dir->index)))
        dirs_await_room(log_dir, rc);
    if (rc == 0)
        rc = rs->fs->list(rs->fs->arg, log_dir->path, folder_found, dir);
    shelved_enter(dir);
    if (rc < 0) {
        LOG_ERROR("cannot read a log folder", "dir=%s error=\"%s\"", log_dir->path, strerror(-rc));
        log_dir->outage.error = rc;
        log_dir->failed = true;
    }
    dir->loading->total += (int)dir->names.count;
}

static void loader_run(void *arg)
{
    struct loading_dir *dir = arg;
    struct loading *l = dir->loading;
    mutex_lock(&l->lock);
    while (dir->next < dir->names.count && dir->running <= l->a_dir &&
           !atomic_load(&l->rs->load_canceled)) {
        const char *name = dir->names.items[dir->next++];
        mutex_unlock(&l->lock);
        enum error_code err = open_folder(l, dir->index, name);
        mutex_lock(&l->lock);
        if (err == ERR_OPERATION_NOT_ATTEMPTED)
            break; /* the loading was canceled */
        l->done++;
        atomic_store(&l->rs->logs_left, l->total - l->done);
        l->offline += err != ERR_NONE;
    }
    dir->running--;
    mutex_unlock(&l->lock);
}

static int threads_a_dir(const struct replicas_options *options)
{
    int count = options->callbacks.recovery_threads != nullptr
                    ? options->callbacks.recovery_threads(options->callbacks.arg)
                    : options->recovery_threads;
    return count > 0 ? MIN(count, THREADS_A_DIR_MAX) : THREADS_A_DIR;
}

/* Starts threads as long as there may be more and they have work. *done is the number of opened
 * partitions. Returns false when all threads have ended. */
static bool loaders_keep(struct loading *l, int *done)
{
    int a_dir = threads_a_dir(&l->rs->options);
    int running = 0;
    bool canceled = atomic_load(&l->rs->load_canceled);
    mutex_lock(&l->lock);
    l->a_dir = a_dir;
    FOR_EACH (dir, l->dirs, l->rs->dirs_count) {
        while (!canceled && dir->running < a_dir && dir->next < dir->names.count &&
               (size_t)dir->running < dir->names.count - dir->next) {
            pthread_t thread;
            CHECK(thread_start(&thread, &BACKGROUND, "loader", loader_run, dir) == 0);
            vec_push(&l->threads, thread);
            dir->running++;
        }
        l->most = MAX(l->most, dir->running);
        running += dir->running;
    }
    *done = l->done;
    mutex_unlock(&l->lock);
    return running > 0;
}

int64_t loading_seconds_left(int64_t elapsed_ms, int done, int total)
{
    return elapsed_ms * (total - done) / done / 1000;
}

/* Waits until all threads have ended, and logs the progress. */
static void load_all(struct loading *l)
{
    int64_t told_ms = l->started_ms, every_ms = l->rs->options.progress_ms;
    every_ms = every_ms > 0 ? every_ms : PROGRESS_MS;
    int done;
    while (loaders_keep(l, &done)) {
        struct timespec pause = {.tv_nsec = PROGRESS_POLL_MS * 1000000};
        nanosleep(&pause, nullptr);
        int64_t now_ms = clock_monotonic_ms();
        if (now_ms - told_ms < every_ms || done == 0)
            continue;
        told_ms = now_ms;
        LOG_INFO("loading logs", "done=%d of=%d seconds_left=%lld", done, l->total,
                 (long long)loading_seconds_left(now_ms - l->started_ms, done, l->total));
    }
    FOR_EACH (thread, l->threads.items, (ptrdiff_t)l->threads.count)
        pthread_join(*thread, nullptr);
    vec_deinit(&l->threads);
}

static struct loading *loading_alloc(struct replicas *rs, struct log_dir *late)
{
    struct loading *l = mem_zalloc(sizeof(*l));
    l->rs = rs;
    l->late = late;
    l->started_ms = clock_monotonic_ms();
    mutex_init(&l->lock);
    l->dirs = mem_zalloc((size_t)rs->dirs_count * sizeof(*l->dirs));
    for (int i = 0; i < rs->dirs_count; i++)
        l->dirs[i] = (struct loading_dir){.loading = l, .index = i};
    return l;
}

struct loading *loading_new(struct replicas *rs, bool *usable)
{
    struct loading *l = loading_alloc(rs, nullptr);
    int failed = 0;
    for (int i = 0; i < rs->dirs_count; i++) {
        dir_list(&l->dirs[i]);
        failed += rs->dirs[i].failed;
    }
    atomic_store(&rs->logs_left, l->total);
    *usable = failed < rs->dirs_count;
    return l;
}

/* Puts the opened logs into the table of struct replicas, where other threads find them. */
static void loaded(struct loading *l)
{
    struct replicas *rs = l->rs;
    for (int i = 0; i < rs->dirs_count; i++) {
        struct log_dir *dir = &rs->dirs[i];
        LOG_INFO("log folder loaded", "dir=%s replicas=%d clean=%d", dir->path, dir->replicas_count,
                 dir->clean);
        FOR_EACH (name, l->dirs[i].futures.items, (ptrdiff_t)l->dirs[i].futures.count)
            future_resume(l, i, *name, !replicas_any_dir_failed(rs));
        MAP_FOR_EACH (line, &dir->lines[CHECKPOINT_RECOVERY_POINTS])
            if (!dir->failed) /* a failed folder was not listed */
                add_missing(l, i, line->key, checkpoint_value(line->value));
    }
    LOG_INFO("logs loaded", "partitions=%d offline=%d threads=%d ms=%lld", l->done, l->offline,
             l->most, (long long)(clock_monotonic_ms() - l->started_ms));
    mutex_lock(&rs->lock);
    stripes_lock_all(&rs->finders);
    rs->table = l->table;
    stripes_unlock_all(&rs->finders);
    mutex_unlock(&rs->lock);
    l->table = (struct map){0};
}

bool loading_run(struct loading *l)
{
    l->started_ms = clock_monotonic_ms();
    if (l->total > 0)
        load_all(l);
    if (l->done == l->total)
        loaded(l);
    else
        LOG_INFO("stopped loading logs", "done=%d of=%d", l->done, l->total);
    return l->done == l->total;
}

/* --- A log folder that had no room --- */

int loading_late(struct log_dir *dir, struct loading **out)
{
    struct replicas *rs = dir->owner;
    struct loading *l = loading_alloc(rs, dir);
    struct loading_dir *found = &l->dirs[dir - rs->dirs];
    *out = nullptr;
    int rc = dir_replay(rs, found->index);
    if (rc == 0)
        rc = checkpoints_peek(rs->fs, dir);
    if (rc == 0)
        rc = rs->fs->list(rs->fs->arg, dir->path, folder_found, found);
    for (size_t i = 0; rc == 0 && i < found->names.count; i++)
        if (atomic_load(&rs->stopping))
            rc = -ECANCELED;
        else
            (void)open_folder(l, found->index, found->names.items[i]);
    if (rc != 0) {
        loading_free(l);
        return rc;
    }
    *out = l;
    return 0;
}

/* Gives up a log whose replica the node serves from another log folder, as table_put() does. */
static void late_log_end(struct replica_entry *e, struct replica_entry *served)
{
    mutex_lock(&served->base.lock);
    bool known = served->base.partition != nullptr && e->base.partition != nullptr;
    e->kept_aside = known && !has_all_of(served, e);
    mutex_unlock(&served->base.lock);
    if (known)
        replica_leave_log(e);
    else
        vec_push(&replica_log_dir(e)->left_alone, e);
    second_log_end(e);
}

/* Its move has ended, as any into a folder that fails. */
static void late_future_end(const struct log_dir *dir, const char *name)
{
    struct replicas *rs = dir->owner;
    char path[FS_PATH_MAX];
    struct replica_key key;
    snprintf(path, sizeof(path), "%s/%s", dir->path, name);
    if (!future_key(rs->fs, path, &key) || !replicas_works(rs, key.topic_id, key.index)) {
        future_end(rs->fs, path, false);
        return;
    }
    char retired[FS_PATH_MAX]; /* this thread gives roles, and a large copy takes long to delete */
    partition_folder_name(path, key.topic_id, DELETED_FOLDER, retired);
    if (rs->fs->rename(rs->fs->arg, path, retired) == 0)
        remover_add(rs, mem_strdup(retired));
}

void loading_merge(struct loading *l)
{
    struct replicas *rs = l->rs;
    struct log_dir *dir = l->late;
    const struct loading_dir *found = &l->dirs[dir - rs->dirs];
    shelved_enter(found);
    MAP_FOR_EACH (line, &dir->lines[CHECKPOINT_RECOVERY_POINTS])
        add_missing(l, found->index, line->key, checkpoint_value(line->value));
    dir->replicas_count = 0; /* replicas_add() counts them */
    MAP_FOR_EACH (entry, &l->table) {
        struct replica_entry *e = entry->value;
        struct replica *served = replicas_find(rs, e->base.topic_id, e->base.index);
        if (served != nullptr)
            late_log_end(e, ENTRY(served));
        else
            replicas_add(rs, e);
        replica_unref(served);
    }
    map_deinit(&l->table);
    FOR_EACH (name, found->futures.items, found->futures.count)
        late_future_end(dir, *name);
    while (dir->undeleted.count > 0)
        remover_add(rs, dir->undeleted.items[--dir->undeleted.count]);
}

void loading_free(struct loading *l)
{
    if (l == nullptr)
        return;
    struct replicas *rs = l->rs;
    MAP_FOR_EACH (entry, &l->table)
        replica_unref(&((struct replica_entry *)entry->value)->base);
    map_deinit(&l->table);
    for (int i = 0; i < rs->dirs_count; i++) {
        if (l->late == nullptr || l->late == &rs->dirs[i])
            checkpoints_forget(&rs->dirs[i]);
        FOR_EACH (name, l->dirs[i].shelved.items, (ptrdiff_t)l->dirs[i].shelved.count)
            free(*name);
        vec_deinit(&l->dirs[i].shelved);
        FOR_EACH (name, l->dirs[i].names.items, (ptrdiff_t)l->dirs[i].names.count)
            free(*name);
        vec_deinit(&l->dirs[i].names);
        FOR_EACH (name, l->dirs[i].futures.items, (ptrdiff_t)l->dirs[i].futures.count)
            free(*name);
        vec_deinit(&l->dirs[i].futures);
    }
    free(l->dirs);
    mutex_deinit(&l->lock);
    free(l);
}
