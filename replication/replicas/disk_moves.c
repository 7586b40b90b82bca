/* Copies a replica's log to another log folder, and exchanges the two. */
#include "replication/replicas/disk_moves.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/base/rng.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_owner.h"
#include "replication/log/log_parts.h"
#include "replication/log/log_purges.h"
#include "replication/log/log_tail.h"
#include "replication/partition/partition_internal.h"
#include "replication/replicas/folder_health.h"
#include "replication/replicas/read_check.h"
#include "replication/replicas/replica_view.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/writer.h"
#include "replication/scrub/scrub.h"

constexpr int WANTED_MAX = 10000; /* requested folders of replicas that do not exist yet */
constexpr int PIECE_BYTES = 1024 * 1024;
constexpr int TURN_PIECES =
    16; /* pieces of one replica to copy and sync before the next one's turn */
constexpr int NEAR_BYTES = 4 * PIECE_BYTES; /* at most this much is copied while appends wait */
constexpr int HELD_BYTES = 16 * NEAR_BYTES; /* at most this much is copied while flushes wait */
constexpr int RETRY_MS = 5000;
constexpr int LOOK_MS = 50;
constexpr int COPIES_OWNER = -2; /* node id of copies, which never lead */
constexpr int ROOM_LOOK_MS = 1000;
/* The free space does not show a quota, so the next copy may fill the disk too. */
constexpr int OVERFLOWED_MS = 60000;

/* While this stays the same, no offset of a replica gets other records. */
struct history {
    int64_t openings, truncations;
};

struct move {
    int dir;                 /* constant */
    struct partition *copy;  /* mover's thread only */
    struct buffer piece;     /* mover's thread only */
    struct buffer producers; /* mover's thread only: a snapshot that comes with the piece */
    int64_t first_offset;    /* mover's thread only: the offset of that snapshot */
    int64_t producers_at;    /* mover's thread only: the copy's truncations when it got one */
    int64_t started_ms;      /* constant */
    struct history history;  /* constant: the replica's, before the copy began */
    int64_t retry_ms;        /* mover's thread only: no new try before this time */
    int64_t behind;          /* mover's thread only: bytes that it lacked at the last look */
    int64_t size;            /* guarded by the replica's lock, like end_offset */
    int64_t end_offset;
};

struct mover {
    struct replicas *replicas; /* constant */
    _Atomic int64_t bytes_per_second;
    pthread_t thread;
    sem_t work;
    struct rest rest;
    _Atomic bool stopping;
    int64_t pause_us; /* own thread only: the pause that is due for what was copied last */
};

/* A moving replica, and its part of the round's sums. */
struct moving {
    struct replica_key key;
    int dir;
    int64_t lacking_bytes;
};

/* In a round, every moving replica has one turn. */
struct round {
    VEC(struct moving) moving;
    int64_t *lacking_bytes; /* for each log folder: what the copies in it have yet to write */
};

/* What a replica needs after its turn. */
enum progress {
    PROGRESS_NONE,    /* nothing, because it does not move */
    PROGRESS_MADE,    /* another turn */
    PROGRESS_AWAITED, /* a pause, because the copy has just begun, failed or has no room */
};

/* --- Requested moves --- */

/* Remembers a log folder for a replica that does not exist yet. */
static void note_wanted(struct replicas *rs, struct uuid topic_id, int32_t index, int dir)
{
    struct replica_key key = replica_key(topic_id, index);
    mutex_lock(&rs->lock);
    if (rs->wanted_dirs.count < WANTED_MAX)
        (void)map_put(&rs->wanted_dirs, MAP_KEY(key), (void *)(intptr_t)(dir + 1));
    mutex_unlock(&rs->lock);
}

int moves_take_wanted_dir(struct replicas *rs, struct uuid topic_id, int32_t index)
{
    struct replica_key key = replica_key(topic_id, index);
    mutex_lock(&rs->lock);
    int dir = (int)(intptr_t)map_remove(&rs->wanted_dirs, MAP_KEY(key)) - 1;
    mutex_unlock(&rs->lock);
    return dir;
}

enum error_code replicas_move(struct replicas *rs, struct uuid topic_id, int32_t index, int dir)
{
    if (rs->dirs[dir].failed)
        return ERR_KAFKA_STORAGE_ERROR;
    if (!replicas_loaded(rs))
        return ERR_REPLICA_NOT_AVAILABLE; /* the replica may be in any log folder */
    struct replica *r = replicas_find(rs, topic_id, index);
    if (r == nullptr) {
        note_wanted(rs, topic_id, index, dir);
        return ERR_REPLICA_NOT_AVAILABLE;
    }
    mutex_lock(&r->lock);
    enum error_code err = state_is_open(ENTRY(r)->state) ? ERR_NONE : ERR_KAFKA_STORAGE_ERROR;
    if (err == ERR_NONE) {
        ENTRY(r)->wanted_dir = dir == ENTRY(r)->log_dir ? -1 : dir;
        ENTRY(r)->room_look_ms = 0;
    }
    mutex_unlock(&r->lock);
    replica_unref(r);
    if (rs->mover != nullptr)
        CHECK(sem_post(&rs->mover->work) == 0);
    return err;
}

bool replica_find_copy(struct replica *r, struct replica_copy *copy)
{
    const struct replica_entry *e = ENTRY(r);
    const struct move *move = e->move;
    int64_t end = r->partition != nullptr ? log_end_offset(r->partition->log)
                  : loan_hides(e)         ? e->loan.view->log_end_offset
                                          : 0;
    bool under_way = move != nullptr && move->dir == e->wanted_dir;
    *copy = (struct replica_copy){.dir = e->wanted_dir, .lag = end};
    if (under_way) {
        copy->size = move->size;
        copy->lag = MAX(end - move->end_offset, (int64_t)0);
    }
    return e->wanted_dir >= 0;
}

void move_free(struct move *move)
{
    if (move == nullptr)
        return;
    partition_free(move->copy);
    buffer_deinit(&move->piece);
    buffer_deinit(&move->producers);
    free(move);
}

/* <log dir>/<topic>-<index> */
static void folder_in(const struct replica_entry *e, int dir, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/%s-%d", e->owner->dirs[dir].path, e->topic, e->base.index);
}

static void copy_folder(const struct replica_entry *e, int dir, char path[FS_PATH_MAX])
{
    char folder[FS_PATH_MAX];
    folder_in(e, dir, folder);
    partition_folder_name(folder, e->base.topic_id, FUTURE_FOLDER, path);
}

int moves_retire(struct replica_entry *e)
{
    char path[FS_PATH_MAX];
    int err = 0;
    if (e->copy_dir >= 0) {
        copy_folder(e, e->copy_dir, path);
        err = replica_retire_folder(e, path);
    }
    if (err == 0 && e->former_dir >= 0) {
        folder_in(e, e->former_dir, path);
        err = replica_retire_folder(e, path);
        e->former_dir = err == 0 ? -1 : e->former_dir;
    }
    return err;
}

/* --- The copy --- */

static struct history history_of(const struct replica_entry *e) HOLDS(e->base.lock)
{
    return (struct history){e->openings, log_truncations(e->base.partition->log)};
}

/* After a cut, the log may get the same offsets again, but without some records and their
 * tombstones. Leader epochs do not show that. */
static bool is_outdated(const struct replica_entry *e, const struct move *move) HOLDS(e->base.lock)
{
    struct history now = history_of(e);
    return log_is_compacted(e->base.partition->log) &&
           (now.openings != move->history.openings || now.truncations != move->history.truncations);
}

static struct move *move_begin(struct replica_entry *e, int dir,
                               const struct partition_config *config, bool compacted,
                               struct history history)
{
    struct replicas *rs = e->owner;
    const struct fs *fs = rs->dirs[dir].fs;
    char path[FS_PATH_MAX];
    struct log *log;
    copy_folder(e, dir, path);
    /* The log may have lost tombstones while the disk of an earlier copy was missing. */
    if (compacted && partition_folder_remove(fs, path) != 0)
        return nullptr;
    /* If the copy was begun before a restart, all of it is checked again. */
    enum error_code err =
        log_open(path, fs, &config->log, e->base.topic_id, false, 0, clock_wall_ms(), &log);
    if (err == ERR_CORRUPT_MESSAGE && partition_folder_remove(fs, path) == 0)
        err = log_open(path, fs, &config->log, e->base.topic_id, false, 0, clock_wall_ms(), &log);
    if (err != ERR_NONE)
        return nullptr;
    struct move *move = mem_zalloc(sizeof(*move));
    move->dir = dir;
    move->history = history;
    move->producers_at = -1;
    move->started_ms = clock_monotonic_ms();
    move->copy = partition_new(COPIES_OWNER, e->base.topic, e->base.topic_id, e->base.index, config,
                               log, log_start_offset(log));
    LOG_INFO("moving a replica to another log folder",
             "topic=%s partition=%d from=%s to=%s end=%" PRId64, e->topic, e->base.index,
             replica_log_dir(e)->path, rs->dirs[dir].path, log_end_offset(log));
    return move;
}

/* The log's answer to a fetch by its copy. */
struct piece {
    enum error_code err;
    struct partition_read read;
    struct partition_state state;
};

/* A copy that begins in the middle of the partition cannot learn the earlier producers from its
 * batches. It forgets them again whenever it is emptied. */
static bool lacks_producers(const struct move *move)
{
    const struct log *copy = move->copy->log;
    return log_end_offset(copy) > 0 && log_size_bytes(copy) == 0 &&
           move->producers_at != log_truncations(copy);
}

/* The log's start may be inside a batch. The copy then begins with the whole batch. */
static enum error_code ask_for_producers(struct log *log, struct move *move)
{
    struct batch_header first;
    int64_t end = log_end_offset(move->copy->log);
    int found = log_find_header(log, end, &first);
    if (found < 0)
        return ERR_KAFKA_STORAGE_ERROR;
    move->first_offset = found > 0 ? MIN(first.base_offset, end) : end;
    log_tail_producers(log, move->first_offset, &move->producers);
    return ERR_NONE;
}

/* Puts the empty copy where its first batch begins, so that the batch does not empty it again. */
static int take_producers(struct move *move, struct partition_effects *fx)
{
    struct log *copy = move->copy->log;
    struct cut cut = {CUT_WITHIN_BATCH, .empties = true, .start_offset = move->first_offset};
    if (move->producers.size == 0)
        return 0;
    if (cut.start_offset < log_end_offset(copy) && partition_cut(move->copy, &cut, fx) != ERR_NONE)
        return log_met_full_disk(copy) ? -ENOSPC : -EIO;
    int err = log_tail_take_producers(copy, buffer_slice(&move->producers), clock_wall_ms());
    if (err == 0)
        move->producers_at = log_truncations(copy);
    return err;
}

/* Fetches from the log, like a follower. Returns false if the replica is offline or removed. */
static bool ask(struct replica_entry *e, struct move *move, struct piece *out) HOLDS(e->base.lock)
{
    struct partition *p = e->base.partition;
    const struct log *copy = move->copy->log;
    *out = (struct piece){0};
    if (p == nullptr)
        return false;
    out->state = p->state;
    move->behind = log_bytes_between(p->log, log_end_offset(copy), log_end_offset(p->log));
    out->err = partition_read(p, log_end_offset(copy), log_latest_epoch(copy, nullptr),
                              READ_TO_LOG_END, PIECE_BYTES, true, &out->read);
    /* The copy is one of this disk's records only, and knows nothing of the store. */
    out->read.log_start_offset = log_start_offset(p->log);
    if (out->err == ERR_OFFSET_MOVED_TO_TIERED_STORAGE)
        out->err = ERR_OFFSET_OUT_OF_RANGE;
    buffer_clear(&move->producers);
    if (out->err == ERR_NONE && !out->read.diverging && lacks_producers(move))
        out->err = ask_for_producers(p->log, move);
    return true;
}

static int read_piece(struct move *move, struct file_range *range)
{
    buffer_clear(&move->piece);
    if (range->size == 0)
        return 0;
    size_t size = (size_t)range->size;
    uint8_t *to = buffer_reserve(&move->piece, size);
    const struct fs *fs = ((const struct segment *)range->owner)->fs;
    int64_t got = fs->read(fs->arg, (struct fs_file){range->fd}, to, size, range->position);
    range->release(range->owner);
    move->piece.size = got == (int64_t)size ? size : 0;
    return got < 0 ? (int)got : got == (int64_t)size ? 0 : -EIO;
}

/* Appends the answer to the copy; `err` is from read_piece(). Returns the number of bytes, 0 if the
 * copy has everything, or -errno. */
static int64_t take(struct move *move, const struct piece *piece, int err)
{
    struct partition_effects fx = {0};
    struct partition *copy = move->copy;
    enum error_code code = partition_apply(copy, &piece->state, clock_monotonic_ms(), &fx);
    bool cut = piece->err != ERR_NONE || piece->read.diverging;
    struct fetched answer = {.error_code = piece->err,
                             .leader_epoch = copy->state.leader_epoch,
                             .records = buffer_slice(&move->piece),
                             .high_watermark = piece->read.high_watermark,
                             .log_start_offset = piece->read.log_start_offset,
                             .diverging_epoch =
                                 piece->read.diverging ? piece->read.diverging_epoch : -1,
                             .diverging_end_offset = piece->read.diverging_end_offset};
    if (err == 0 && code == ERR_NONE)
        err = take_producers(move, &fx);
    if (err == 0 && code == ERR_NONE)
        code = partition_fetched(copy, &answer, clock_wall_ms(), &fx);
    if (err == 0 && code != ERR_NONE)
        err = log_met_full_disk(copy->log) ? -ENOSPC : -EIO;
    if (err != 0)
        return err;
    return cut ? 1 : (int64_t)move->piece.size;
}

static int64_t copy_piece(struct replica_entry *e, struct move *move)
{
    struct piece piece;
    mutex_lock(&e->base.lock);
    loan_await_shown(e);
    bool online = ask(e, move, &piece);
    uint64_t cuts = e->cuts;
    mutex_unlock(&e->base.lock);
    /* No checksum would show the copy that an offset or an epoch is damaged. */
    bool is_good = read_check(&e->base, &piece.read.log) == ERR_NONE;
    int err = is_good ? read_piece(move, &piece.read.log.range) : -EIO;
    mutex_lock(&e->base.lock);
    /* After a truncation the bytes may be those of other records, which do not follow the copy. */
    bool stale = e->cuts != cuts || loan_hides(e);
    mutex_unlock(&e->base.lock);
    return !online ? -ENODEV : stale ? 1 : take(move, &piece, err);
}

static int sync_copy(const struct move *move)
{
    struct log *log = move->copy->log;
    struct log_flush flush;
    while (log_flush_begin(log, &flush))
        if (log_flush_end(log, &flush, log_flush_sync(log, &flush)) != ERR_NONE)
            return log_met_full_disk(log) ? -ENOSPC : -EIO;
    return log_is_failed(log) ? -EIO : 0;
}

/* --- Swapping the log and its copy --- */

/* Keeps flush threads away from the log until flushes_return(). Returns the end offset that is on
 * disk. No further records count until then. */
static int64_t flushes_take(struct replica_entry *e)
{
    mutex_lock(&e->base.lock);
    flush_pause(e);
    loan_await_shown(e);
    struct partition *p = e->base.partition;
    int64_t flushed = p != nullptr ? log_flushed_end_offset(p->log) : 0;
    mutex_unlock(&e->base.lock);
    return flushed;
}

static void flushes_return(struct replica_entry *e, const char *failed)
{
    mutex_lock(&e->base.lock);
    loan_await_shown(e);
    if (e->base.partition != nullptr && failed != nullptr)
        replica_offline(e, failed);
    flush_continue(e);
    mutex_unlock(&e->base.lock);
}

/* Copies everything that counts and most of what came later, and syncs it. */
static int come_near(struct replica_entry *e, struct move *move, int64_t flushed)
{
    int64_t bytes, copied = 0;
    do {
        bytes = copy_piece(e, move);
        copied += bytes;
    } while (bytes > 0 && copied < HELD_BYTES &&
             (move->behind > NEAR_BYTES / 8 || log_end_offset(move->copy->log) < flushed));
    return bytes < 0 ? (int)bytes : sync_copy(move);
}

/* Whether the copy has everything that counts. */
static bool may_swap(const struct replica_entry *e, const struct move *move) HOLDS(e->base.lock)
{
    const struct log *log = e->base.partition->log;
    const struct log *copy = move->copy->log;
    return e->state == REPLICA_ONLINE && !log_is_failed(log) && !log_is_failed(copy) &&
           !is_outdated(e, move) && e->wanted_dir == move->dir &&
           log_end_offset(copy) == log_end_offset(log) &&
           log_start_offset(copy) == log_start_offset(log) &&
           log_stored_start_offset(copy) >= log_stored_start_offset(log) &&
           log_flushed_end_offset(copy) >= log_flushed_end_offset(log);
}

/* Copies the rest and makes the copy the replica's log. Returns the old log, or NULL if this is not
 * possible now. */
static struct log *swap(struct replica_entry *e, struct move *move) HOLDS(e->base.lock)
{
    struct piece piece;
    char path[FS_PATH_MAX];
    const struct log *old = e->base.partition->log;
    /* Appends go on during this sync. So log_succeed() must find it done. */
    if (log_purges_copy(move->copy->log, old) != 0)
        return nullptr;
    int64_t bytes = 1, copied = 0;
    while (bytes > 0 && copied < NEAR_BYTES) {
        if (!ask(e, move, &piece))
            return nullptr;
        bytes = take(move, &piece, read_piece(move, &piece.read.log.range));
        copied += bytes;
    }
    if (bytes != 0 || state_is_removed(e->state) || !may_swap(e, move))
        return nullptr;
    struct log *log = e->base.partition->log;
    folder_in(e, move->dir, path);
    int err = log_succeed(move->copy->log, log, path);
    if (err != 0) {
        LOG_ERROR("cannot move a replica, its new folder cannot get its name",
                  "dir=%s error=\"%s\" next=\"it stays where it is\"", path, strerror(-err));
        e->wanted_dir = -1;
        return nullptr;
    }
    e->former_dir = e->log_dir;
    e->log_dir = move->dir;
    e->as_closed = false;
    replica_set_busy(e);
    e->wanted_dir = -1;
    return partition_change_log(e->base.partition, partition_take_log(move->copy));
}

/* Makes the new folder's name durable, then removes the old folder's name, and only then allows new
 * records to count. 0 or -errno. After an error both folders stay, and the old one has everything
 * that ever counted. */
static int settle(struct replica_entry *e, const struct log *now, struct log *before, int from)
{
    char retired[FS_PATH_MAX], parent[FS_PATH_MAX];
    const struct fs *fs = e->owner->dirs[from].fs;
    int err = SYNC(MOVED_FOLDER, log_sync_folder(now));
    if (err != 0) {
        log_close(before);
        return err;
    }
    fs_folder_of(log_folder(before), parent);
    mutex_lock(&e->base.lock);
    bool there = e->former_dir >= 0; /* false: the replica was removed, and this folder with it */
    e->former_dir = -1;
    int old = there ? log_retire(before, retired) : 0;
    mutex_unlock(&e->base.lock);
    if (!there)
        log_close(before);
    if (there && old == 0)
        old = SYNC(MOVED_FROM, fs->sync_dir(fs->arg, parent));
    flushes_return(e, nullptr);
    if (there && old == 0)
        old = partition_folder_remove(fs, retired);
    if (old != 0)
        LOG_WARN("could not delete where a replica came from", "dir=%s error=\"%s\"", parent,
                 strerror(-old));
    return 0;
}

static void dirs_recount(struct replicas *rs, int from, int to)
{
    mutex_lock(&rs->lock);
    rs->dirs[from].replicas_count--;
    rs->dirs[to].replicas_count++;
    mutex_unlock(&rs->lock);
    writer_hurry(rs->dirs[from].writer);
    /* Without a checkpoint in the new folder, recovery would read the whole log. */
    atomic_store(&rs->checkpoint_now, true);
}

/* Returns true if the replica is in its new folder now. */
static bool change_places(struct replica_entry *e, struct move *move)
{
    int64_t flushed = flushes_take(e);
    int from = e->log_dir;
    struct log *before = nullptr, *now = nullptr;
    if (come_near(e, move, flushed) == 0) {
        mutex_lock(&e->base.lock);
        /* Another borrower may wait for the flushes, which this thread has. */
        if (e->loan.kind == LOAN_NONE && e->base.partition != nullptr) {
            loan_begin(e, LOAN_SHARED);
            before = swap(e, move);
            loan_end(e);
        }
        now = before != nullptr ? e->base.partition->log : nullptr;
        if (before != nullptr) {
            e->move = nullptr;
            e->copy_dir = -1;
        }
        mutex_unlock(&e->base.lock);
    }
    if (before == nullptr) {
        flushes_return(e, nullptr);
        return false;
    }
    dirs_recount(e->owner, from, move->dir);
    int err = settle(e, now, before, from);
    if (err != 0)
        flushes_return(e, strerror(-err));
    else
        LOG_INFO("moved a replica to another log folder", "topic=%s partition=%d to=%s ms=%" PRId64,
                 e->topic, e->base.index, e->owner->dirs[move->dir].path,
                 clock_monotonic_ms() - move->started_ms);
    move_free(move);
    return true;
}

/* --- One replica's turn --- */

/* What the replica's lock guards, read at the start of its turn. */
struct turn {
    int wanted_dir;
    bool readable; /* it is online, and its last round of compaction has ended */
    bool compacted, outdated;
    struct history history;
    struct partition_config config;
    int64_t bytes;
};

static struct turn turn_of(struct replica_entry *e)
{
    struct turn turn = {0};
    mutex_lock(&e->base.lock);
    struct partition *p = e->base.partition;
    if (e->wanted_dir >= 0 && atomic_load(&e->owner->dirs[e->wanted_dir].failed)) {
        LOG_ERROR("a replica's new log folder failed, it stays where it is",
                  "topic=%s partition=%d dir=%s", e->topic, e->base.index,
                  e->owner->dirs[e->wanted_dir].path);
        e->wanted_dir = -1;
    }
    turn.wanted_dir = state_is_removed(e->state) ? -1 : e->wanted_dir;
    turn.readable = p != nullptr && p->role != PARTITION_NONE && !log_is_compacting(p->log);
    if (p != nullptr) {
        turn.config = p->config;
        turn.compacted = log_is_compacted(p->log);
        turn.outdated = e->move != nullptr && is_outdated(e, e->move);
        turn.history = history_of(e);
        turn.bytes = log_size_bytes(p->log);
    }
    mutex_unlock(&e->base.lock);
    return turn;
}

/* Returns false if the replica was removed meanwhile. It must not get a new copy then. */
static bool move_set(struct replica_entry *e, struct move *move, int dir)
{
    mutex_lock(&e->base.lock);
    bool may = !state_is_removed(e->state);
    e->move = may ? move : nullptr;
    e->copy_dir = dir;
    mutex_unlock(&e->base.lock);
    return may;
}

static void note_copied(struct replica_entry *e, struct move *move)
{
    int64_t size = log_size_bytes(move->copy->log), end = log_end_offset(move->copy->log);
    mutex_lock(&e->base.lock);
    move->size = size;
    move->end_offset = end;
    mutex_unlock(&e->base.lock);
}

/* The folder loses its name first, so that no start goes on with half a copy. */
static void copy_delete(struct replica_entry *e, struct move *move, int dir)
{
    const struct fs *fs = e->owner->dirs[dir].fs;
    char path[FS_PATH_MAX], retired[FS_PATH_MAX];
    (void)move_set(e, nullptr, -1);
    move_free(move);
    copy_folder(e, dir, path);
    partition_folder_name(path, rng_system_uuid(), "-delete", retired);
    int err = fs->rename(fs->arg, path, retired);
    if (err == 0)
        err = partition_folder_remove(fs, retired);
    if (err != 0 && err != -ENOENT) /* -ENOENT: moves_retire() has renamed the folder */
        LOG_WARN("could not delete the copy of a replica", "topic=%s partition=%d error=\"%s\"",
                 e->topic, e->base.index, strerror(-err));
}

/* The replicas on a disk need its room. So a copy that does not fit is deleted, and its move
 * waits. */
static enum progress await_room(struct replica_entry *e, int dir)
{
    if (e->room_look_ms == 0)
        LOG_WARN("a replica's move to another log folder waits for room",
                 "topic=%s partition=%d to=%s", e->topic, e->base.index, e->owner->dirs[dir].path);
    e->room_look_ms = clock_monotonic_ms() + (e->copy_dir >= 0 ? OVERFLOWED_MS : ROOM_LOOK_MS);
    if (e->copy_dir >= 0)
        copy_delete(e, e->move, dir);
    return PROGRESS_AWAITED;
}

/* Handles an error. The copy is continued later, or begun again if its log failed. */
static enum progress could_not(struct replica_entry *e, struct move *move, int err)
{
    if (err == -ENOSPC)
        return await_room(e, move->dir);
    LOG_WARN("could not copy a replica to another log folder",
             "topic=%s partition=%d to=%s error=\"%s\" next=\"tried again\"", e->topic,
             e->base.index, e->owner->dirs[move->dir].path, strerror(-err));
    move->retry_ms = clock_monotonic_ms() + RETRY_MS;
    if (log_is_failed(move->copy->log)) {
        dirs_suspect(e->owner, move->dir, err);
        (void)move_set(e, nullptr, move->dir);
        move_free(move);
    }
    return PROGRESS_AWAITED;
}

static enum progress copy_on(struct mover *m, struct replica_entry *e, struct move *move)
{
    int64_t started_us = clock_monotonic_us(), copied = 0, bytes = 1;
    disk_background_begin();
    for (int i = 0; i < TURN_PIECES && bytes > 0 && !atomic_load(&m->stopping); i++) {
        bytes = copy_piece(e, move);
        copied += MAX(bytes, (int64_t)0);
    }
    disk_background_end();
    int err = bytes < 0 ? (int)bytes : sync_copy(move);
    note_copied(e, move);
    if (err != 0)
        return could_not(e, move, err);
    m->pause_us = scrub_pause_us(copied, clock_monotonic_us() - started_us,
                                 atomic_load(&m->bytes_per_second));
    if (move->behind >= NEAR_BYTES)
        return PROGRESS_MADE;
    return change_places(e, move) ? PROGRESS_NONE : PROGRESS_AWAITED;
}

static void give_up(struct replica_entry *e, int dir)
{
    LOG_ERROR("cannot make a replica's copy, it stays where it is", "topic=%s partition=%d to=%s",
              e->topic, e->base.index, e->owner->dirs[dir].path);
    dirs_suspect(e->owner, dir, -EIO);
    mutex_lock(&e->base.lock);
    if (e->wanted_dir == dir)
        e->wanted_dir = -1;
    mutex_unlock(&e->base.lock);
}

/* A copy begins if it fits beside what the other copies in that folder still lack, or if the free
 * space is unknown. Then it goes on until the disk is full. */
static bool has_room(const struct replica_entry *e, const struct turn *t, int64_t lacking_bytes)
{
    const struct log_dir *dir = &e->owner->dirs[t->wanted_dir];
    int64_t free_bytes = e->copy_dir < 0 ? dir->fs->free_bytes(dir->fs->arg, dir->path) : -1;
    return !atomic_load(&dir->full) && (free_bytes < 0 || free_bytes >= t->bytes + lacking_bytes);
}

static enum progress turn(struct mover *m, struct replica_entry *e, const struct round *round)
{
    struct turn t = turn_of(e);
    if (t.outdated)
        LOG_INFO("a replica's copy in another log folder begins anew",
                 "topic=%s partition=%d reason=\"its compacted log was cut or opened again\"",
                 e->topic, e->base.index);
    if (t.outdated || (e->copy_dir >= 0 && e->copy_dir != t.wanted_dir))
        copy_delete(e, e->move, e->copy_dir);
    if (t.wanted_dir < 0)
        return PROGRESS_NONE;
    /* The copy of an offline replica may have the only records that are left. */
    if (!t.readable || clock_monotonic_ms() < e->room_look_ms)
        return PROGRESS_AWAITED;
    if (!has_room(e, &t, round->lacking_bytes[t.wanted_dir]))
        return await_room(e, t.wanted_dir);
    e->room_look_ms = 0;
    if (e->move != nullptr)
        return e->move->retry_ms <= clock_monotonic_ms() ? copy_on(m, e, e->move)
                                                         : PROGRESS_AWAITED;
    struct move *move = move_begin(e, t.wanted_dir, &t.config, t.compacted, t.history);
    if (!move_set(e, move, t.wanted_dir)) {
        copy_delete(e, move, t.wanted_dir);
        return PROGRESS_NONE;
    }
    if (move == nullptr)
        give_up(e, t.wanted_dir);
    return PROGRESS_AWAITED; /* the next turn fills the copy, or deletes what there is of it */
}

/* --- All replicas --- */

/* A copy from before a restart counts as empty until its first turn opens it. */
static int64_t copy_lacking_bytes(const struct replica_entry *e) HOLDS(e->base.lock)
{
    const struct partition *p = e->base.partition;
    int64_t bytes = p != nullptr    ? log_size_bytes(p->log)
                    : loan_hides(e) ? e->loan.view->size_bytes
                                    : 0;
    return MAX(bytes - (e->move != nullptr ? e->move->size : 0), (int64_t)0);
}

/* Updates the replica's part of the round's sums. */
static void round_recount(struct round *round, struct moving *it, struct replica_entry *e)
{
    round->lacking_bytes[it->dir] -= it->lacking_bytes;
    it->lacking_bytes = 0;
    mutex_lock(&e->base.lock);
    if (e->copy_dir >= 0) {
        it->dir = e->copy_dir;
        it->lacking_bytes = copy_lacking_bytes(e);
    }
    mutex_unlock(&e->base.lock);
    round->lacking_bytes[it->dir] += it->lacking_bytes;
}

static void consider(void *arg, struct replica *r)
{
    struct round *round = arg;
    mutex_lock(&r->lock);
    bool is = ENTRY(r)->wanted_dir >= 0 || ENTRY(r)->copy_dir >= 0;
    mutex_unlock(&r->lock);
    if (!is)
        return;
    struct moving it = {.key = replica_key(r->topic_id, r->index)};
    round_recount(round, &it, ENTRY(r));
    vec_push(&round->moving, it);
}

/* Pauses as long as the rate requires. The pause ends early if the rate is changed. */
static void rest_by_rate(struct mover *m)
{
    int64_t rate = atomic_load(&m->bytes_per_second);
    for (int64_t left_ms = m->pause_us / 1000; left_ms > 0; left_ms -= LOOK_MS)
        if (atomic_load(&m->bytes_per_second) != rate || rest_for(&m->rest, MIN(left_ms, LOOK_MS)))
            break;
    m->pause_us = 0;
    while (atomic_load(&m->replicas->yields) && !rest_for(&m->rest, LOOK_MS))
        continue;
}

/* Gives every moving replica a turn. Returns PROGRESS_MADE if any replica needs another turn at
 * once, else PROGRESS_AWAITED if any needs a pause. */
static enum progress turns(struct mover *m)
{
    struct round round = {0};
    round.lacking_bytes = mem_zalloc(sizeof(int64_t) * (size_t)m->replicas->dirs_count);
    enum progress most = PROGRESS_NONE;
    replicas_each(m->replicas, consider, &round);
    FOR_EACH (it, round.moving.items, (ptrdiff_t)round.moving.count) {
        struct replica *r = atomic_load(&m->stopping)
                                ? nullptr
                                : replicas_find(m->replicas, it->key.topic_id, it->key.index);
        enum progress p = r != nullptr ? turn(m, ENTRY(r), &round) : PROGRESS_NONE;
        if (r != nullptr)
            round_recount(&round, it, ENTRY(r));
        if (most != PROGRESS_MADE && p != PROGRESS_NONE)
            most = p;
        replica_unref(r);
        rest_by_rate(m); /* no reference is held during this pause */
    }
    vec_deinit(&round.moving);
    free(round.lacking_bytes);
    return most;
}

static void mover_run(void *arg)
{
    struct mover *m = arg;
    while (!atomic_load(&m->stopping)) {
        enum progress p = turns(m);
        if (p == PROGRESS_AWAITED)
            (void)rest_for(&m->rest, LOOK_MS);
        else if (p == PROGRESS_NONE)
            semaphore_wait(&m->work, 1);
    }
}

struct mover *mover_start(struct replicas *rs, const struct mover_options *options)
{
    if (rs->dirs_count < 2)
        return nullptr;
    struct mover *m = mem_zalloc(sizeof(*m));
    m->replicas = rs;
    m->bytes_per_second = options->bytes_per_second > 0 ? options->bytes_per_second : INT64_MAX;
    rest_init(&m->rest);
    CHECK(sem_init(&m->work, 0, 0) == 0);
    CHECK(thread_start(&m->thread, &BACKGROUND, "mover", mover_run, m) == 0);
    return m;
}

void replicas_set_move_rate(struct replicas *rs, int64_t bytes_per_second)
{
    if (rs->mover != nullptr)
        atomic_store(&rs->mover->bytes_per_second, bytes_per_second);
}

void mover_stop(struct mover *m)
{
    if (m == nullptr)
        return;
    atomic_store(&m->stopping, true);
    rest_end(&m->rest);
    CHECK(sem_post(&m->work) == 0);
    pthread_join(m->thread, nullptr);
    rest_deinit(&m->rest);
    sem_destroy(&m->work);
    free(m);
}
