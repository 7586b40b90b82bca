/* See shelf.h. */
#include "replication/replicas/shelf.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/base/rng.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_doubt.h"
#include "replication/log/log_journal.h"
#include "replication/log/log_owner.h"
#include "replication/replicas/remover.h"
#include "replication/replicas/shelf_note.h"

constexpr int THREADS_A_DIR = 8; /* a file system combines syncs that come at the same time */
constexpr int WAIT_MS = 2000;    /* for one log, which takes several syncs */

struct shelved {
    struct replica_key key;
    int dir;     /* -1: it is on its way */
    char *path;  /* NULL until then */
    bool purged; /* on its way */
};

struct shelf {
    struct work_queue *workers;
    struct mutex lock; /* guards the rest */
    pthread_cond_t arrived;
    struct map replicas; /* struct replica_key -> struct shelved */
    struct map names;    /* <topic>-<index> of those on their way -> any pointer */
    bool overdue;        /* a wait has timed out, and none has arrived since */
    bool refused;        /* a role waits for one of `names` */
};

struct taken {
    VEC(struct shelved *) list;
};

struct shelf *shelf_new(void)
{
    struct shelf *s = mem_zalloc(sizeof(*s));
    pthread_condattr_t attributes;
    pthread_condattr_init(&attributes);
    pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
    pthread_cond_init(&s->arrived, &attributes);
    pthread_condattr_destroy(&attributes);
    mutex_init(&s->lock);
    s->workers = work_queue_new("shelf", THREADS_A_DIR);
    return s;
}

void shelf_stop(struct shelf *s)
{
    work_queue_stop(s->workers);
}

static void shelved_free(struct shelved *it)
{
    if (it != nullptr)
        free(it->path);
    free(it);
}

void shelf_free(struct shelf *s)
{
    work_queue_free(s->workers);
    MAP_FOR_EACH (entry, &s->replicas)
        shelved_free(entry->value);
    map_deinit(&s->replicas);
    map_deinit(&s->names);
    pthread_cond_destroy(&s->arrived);
    mutex_deinit(&s->lock);
    free(s);
}

static struct slice name_of(struct slice topic, int32_t index, char name[FS_PATH_MAX])
{
    snprintf(name, FS_PATH_MAX, SLICE_FMT "-%d", SLICE_ARG(topic), index);
    return slice_from_text(name);
}

/* Returns the log folder of a replica on the shelf, or -1. */
static int locate(struct shelf *s, struct replica_key key, char path[FS_PATH_MAX])
{
    mutex_lock(&s->lock);
    const struct shelved *it = map_find(&s->replicas, MAP_KEY(key));
    int dir = it != nullptr ? it->dir : -1;
    snprintf(path, FS_PATH_MAX, "%s", dir >= 0 ? it->path : "");
    mutex_unlock(&s->lock);
    return dir;
}

bool shelf_has(struct replicas *rs, struct uuid topic_id, int32_t index)
{
    char path[FS_PATH_MAX];
    return locate(rs->shelf, replica_key(topic_id, index), path) >= 0;
}

/* --- Deleting --- */

/* Gives the folder another ending, and returns whether that worked. A start tries again. */
static bool retire(struct replicas *rs, const struct shelved *it, const char *ending,
                   char name[FS_PATH_MAX])
{
    const struct fs *fs = rs->dirs[it->dir].fs;
    char plain[FS_PATH_MAX];
    snprintf(plain, sizeof(plain), "%.*s", (int)(strrchr(it->path, '.') - it->path), it->path);
    partition_folder_name(plain, rng_system_uuid(), ending, name);
    int err = fs->rename(fs->arg, it->path, name);
    if (err != 0 && err != -ENOENT)
        LOG_WARN("could not rename the folder of a deleted topic", "dir=%s error=\"%s\"", it->path,
                 strerror(-err));
    return err == 0;
}

/* This and the next one free `it`. */
static void discard(struct replicas *rs, struct shelved *it)
{
    char name[FS_PATH_MAX];
    if (it->path != nullptr && retire(rs, it, "-delete", name))
        remover_add(rs, mem_strdup(name));
    shelved_free(it);
}

static void set_aside(struct replicas *rs, struct shelved *it, const char *reason)
{
    char name[FS_PATH_MAX];
    if (retire(rs, it, "-stray", name))
        LOG_WARN("a partition's folder is set aside", "dir=%s kept=%s reason=\"%s\"", it->path,
                 name, reason);
    shelved_free(it);
}

static void forget(struct shelf *s, const struct taken *taken) HOLDS(s->lock)
{
    FOR_EACH (it, taken->list.items, taken->list.count)
        (void)map_remove(&s->replicas, MAP_KEY((*it)->key));
}

void shelf_sort_out(struct replicas *rs,
                    enum folder_fate (*fate)(void *arg, struct uuid topic_id, int32_t index),
                    void *arg)
{
    struct shelf *s = rs->shelf;
    struct taken taken = {0};
    mutex_lock(&s->lock);
    MAP_FOR_EACH (entry, &s->replicas) {
        struct shelved *it = entry->value;
        enum folder_fate found = fate(arg, it->key.topic_id, it->key.index);
        it->purged |= found == FOLDER_DELETED || found == FOLDER_MOVED;
        if (it->dir >= 0 && (it->purged || found == FOLDER_UNKNOWN))
            vec_push(&taken.list, it);
    }
    forget(s, &taken);
    mutex_unlock(&s->lock);
    FOR_EACH (it, taken.list.items, taken.list.count)
        if ((*it)->purged)
            discard(rs, *it);
        else
            set_aside(rs, *it, "the metadata has no such replica on this node");
    vec_deinit(&taken.list);
}

static int64_t topic_bytes(struct replicas *rs, int dir, struct uuid topic_id)
{
    VEC(char *) paths = {0};
    int64_t bytes = 0;
    mutex_lock(&rs->shelf->lock);
    MAP_FOR_EACH (entry, &rs->shelf->replicas) {
        const struct shelved *it = entry->value;
        if (it->dir == dir && uuid_equal(it->key.topic_id, topic_id))
            vec_push(&paths, mem_strdup(it->path));
    }
    mutex_unlock(&rs->shelf->lock);
    FOR_EACH (path, paths.items, paths.count) {
        int64_t size = partition_folder_log_bytes(rs->dirs[dir].fs, *path);
        bytes += MAX(size, 0);
        free(*path);
    }
    vec_deinit(&paths);
    return bytes;
}

int64_t shelf_give_up(struct replicas *rs, int dir, struct uuid topic_id, int64_t bytes_min)
{
    if (topic_bytes(rs, dir, topic_id) < bytes_min)
        return -1;
    const struct fs *fs = rs->dirs[dir].fs;
    struct shelf *s = rs->shelf;
    struct taken taken = {0};
    mutex_lock(&s->lock);
    MAP_FOR_EACH (entry, &s->replicas) {
        struct shelved *it = entry->value;
        if (it->dir == dir && uuid_equal(it->key.topic_id, topic_id))
            vec_push(&taken.list, it);
    }
    forget(s, &taken);
    mutex_unlock(&s->lock);
    int64_t bytes = taken.list.count > 0 ? 0 : -1;
    FOR_EACH (it, taken.list.items, taken.list.count) {
        char name[FS_PATH_MAX];
        /* On a full disk, even a new name may not fit. */
        const char *path = retire(rs, *it, "-delete", name) ? name : (*it)->path;
        int64_t size = partition_folder_log_bytes(fs, path);
        if (partition_folder_remove(fs, path) == 0)
            bytes += MAX(size, 0);
        shelved_free(*it);
    }
    vec_deinit(&taken.list);
    return bytes;
}

/* --- Onto the shelf --- */

static void enter(struct replicas *rs, struct shelved value)
{
    struct shelved *it = memcpy(mem_alloc(sizeof(*it)), &value, sizeof(*it));
    mutex_lock(&rs->shelf->lock);
    struct shelved *other = map_put(&rs->shelf->replicas, MAP_KEY(it->key), it);
    mutex_unlock(&rs->shelf->lock);
    if (other != nullptr)
        set_aside(rs, other, "this node has another folder of the deleted replica");
}

void shelf_found(struct replicas *rs, int dir, const char *name)
{
    const size_t id_size = UUID_TEXT_SIZE - 1;
    const char *dot = strrchr(name, '.');
    const char *dash = dot != nullptr ? memrchr(name, '-', (size_t)(dot - name)) : nullptr;
    char path[FS_PATH_MAX];
    struct uuid id;
    if (dash == nullptr || strlen(dot + 1) != id_size + strlen(SHELF_FOLDER) ||
        uuid_from_text(slice_of(dot + 1, id_size), &id) != 0)
        return;
    snprintf(path, sizeof(path), "%s/%s", rs->dirs[dir].path, name);
    enter(rs, (struct shelved){.key = replica_key(id, (int32_t)strtol(dash + 1, nullptr, 10)),
                               .dir = dir,
                               .path = mem_strdup(path)});
}

/* Makes the log independent of the journal and the checkpoints. No other thread changes it. */
static int settle(struct partition *p, int32_t node_id, bool damaged)
{
    struct log *log = partition_log(p);
    struct log_flush flush = {0};
    enum error_code err = ERR_NONE;
    while (err == ERR_NONE && log_flush_begin(log, &flush))
        err = log_flush_end(log, &flush, log_flush_sync(log, &flush));
    if (err != ERR_NONE || log_flushed_end_offset(log) < log_end_offset(log) ||
        log_checkpoint(log) != ERR_NONE)
        return log_met_full_disk(log) ? -ENOSPC : -EIO;
    bool doubtful = damaged || log_has_loss(log) || log_is_doubted(log);
    struct shelf_note note = {
        .clean = !log_is_compacting(log) && !doubtful,
        .bytes = partition_folder_log_bytes(log_fs(log), log_folder(log)),
        .checkpointed = checkpoint_of_log(p),
        .report = {.node_id = node_id, .condition = doubtful ? LOG_DOUBTFUL : LOG_WHOLE}};
    replica_report_offsets(p, &note.report);
    return shelf_note_write(log_fs(log), log_folder(log), &note);
}

/* A log without records frees its name first, and is synced later. */
struct unsynced {
    const struct log_dir *dir;
    char *path;
};

static void sync_run(void *arg)
{
    struct unsynced *u = arg;
    if (remover_has_time(u->dir->owner))
        (void)shelf_note_sync(u->dir->fs, u->path); /* shelf_report() finds what is missing */
    free(u->path);
    free(u);
}

/* A log that was closed by a failure gets no note. It is kept all the same, for `millrace dump`. */
static int folder_put(struct replica_entry *e, bool damaged, char kept[FS_PATH_MAX])
{
    const struct log_dir *dir = replica_log_dir(e);
    char path[FS_PATH_MAX];
    replica_folder(e, path);
    partition_folder_name(path, e->base.topic_id, SHELF_FOLDER, kept);
    int err = e->left != nullptr ? settle(e->left, e->owner->options.node_id, damaged) : -EIO;
    if (err != 0) {
        LOG_WARN("a replica of a deleted topic may not be whole", "dir=%s error=\"%s\"", path,
                 strerror(-err));
        err = shelf_note_remove(dir->fs, path);
    }
    if (err == 0)
        err = dir->fs->rename(dir->fs->arg, path, kept);
    if (err == 0 && e->left != nullptr && log_size_bytes(partition_log(e->left)) == 0) {
        struct unsynced *u = mem_alloc(sizeof(*u));
        *u = (struct unsynced){dir, mem_strdup(kept)};
        work_queue_add(dir->remover, sync_run, u);
    }
    return err;
}

/* `path` is NULL if the folder did not get there. */
static void arrive(struct replica_entry *e, const char *path)
{
    struct shelf *s = e->owner->shelf;
    struct replica_key key = replica_key(e->base.topic_id, e->base.index);
    char name[FS_PATH_MAX];
    mutex_lock(&s->lock);
    struct shelved *it = map_find(&s->replicas, MAP_KEY(key));
    bool goes = path == nullptr || it->purged;
    it->dir = e->log_dir;
    it->path = path != nullptr ? mem_strdup(path) : nullptr;
    if (goes)
        (void)map_remove(&s->replicas, MAP_KEY(key));
    (void)map_remove(&s->names, name_of(e->base.topic, e->base.index, name));
    bool due = s->refused;
    s->overdue = s->refused = false;
    pthread_cond_broadcast(&s->arrived);
    mutex_unlock(&s->lock);
    if (goes)
        discard(e->owner, it);
    if (due)
        replicas_roles_due(e->owner);
}

static void put(struct replica_entry *e)
{
    char kept[FS_PATH_MAX];
    mutex_lock(&e->base.lock);
    loan_begin(e, LOAN_SHARED); /* later borrowers find no log */
    loan_end(e);
    flush_await(e, FLUSH_IDLE);
    bool damaged = replica_is_damaged(e);
    mutex_unlock(&e->base.lock);
    int err = folder_put(e, damaged, kept);
    mutex_lock(&e->base.lock);
    e->shelved = err == 0 ? SHELF_THERE : SHELF_NONE;
    e->kept_aside = err != 0 && !fs_is_full(err);
    mutex_unlock(&e->base.lock);
    (void)replica_remove(e);
    arrive(e, err == 0 ? kept : nullptr);
}

/* What a stop has no time for, the next start does. */
static void put_run(void *arg)
{
    struct replica_entry *e = arg;
    if (remover_has_time(e->owner))
        put(e);
    replica_unref(&e->base);
}

void shelf_put(struct replicas *rs, struct uuid topic_id, int32_t index)
{
    char name[FS_PATH_MAX];
    struct replica *r = replicas_find(rs, topic_id, index);
    if (r == nullptr)
        return;
    struct replica_entry *e = ENTRY(r);
    mutex_lock(&r->lock);
    bool has_folder = !state_is_removed(e->state) && e->shelved == SHELF_NONE && !e->kept_aside &&
                      e->state != REPLICA_MISSING && e->state != REPLICA_LOST;
    if (has_folder) {
        e->shelved = SHELF_GOING;
        replica_leave_log(e);
    }
    mutex_unlock(&r->lock);
    if (!has_folder) {
        (void)replica_remove(e);
        replica_unref(r);
        return;
    }
    enter(rs, (struct shelved){.key = replica_key(topic_id, index), .dir = -1});
    mutex_lock(&rs->shelf->lock);
    (void)map_put(&rs->shelf->names, name_of(r->topic, index, name), rs);
    mutex_unlock(&rs->shelf->lock);
    work_queue_add(work_queue_for(rs->shelf->workers, e->log_dir), put_run, e);
}

/* --- Off the shelf --- */

static bool is_on_its_way(struct shelf *s, struct replica_key key, struct slice name) HOLDS(s->lock)
{
    const struct shelved *it = map_find(&s->replicas, MAP_KEY(key));
    return (it != nullptr && it->dir < 0) || map_find(&s->names, name) != nullptr;
}

/* A hung disk costs one wait, however many replicas it has. */
static bool await(struct shelf *s, struct replica_key key, struct slice name) HOLDS(s->lock)
{
    int64_t until_ms = clock_monotonic_ms() + WAIT_MS;
    struct timespec until = {until_ms / 1000, until_ms % 1000 * 1000000};
    while (is_on_its_way(s, key, name) && !s->overdue)
        if (pthread_cond_timedwait(&s->arrived, &s->lock.m, &until) != 0)
            s->overdue = is_on_its_way(s, key, name);
    return !is_on_its_way(s, key, name);
}

bool shelf_await(struct replicas *rs, struct slice topic, struct uuid topic_id, int32_t index)
{
    struct shelf *s = rs->shelf;
    char name[FS_PATH_MAX];
    mutex_lock(&s->lock);
    bool is_free =
        s->names.count == 0 || await(s, replica_key(topic_id, index), name_of(topic, index, name));
    s->refused |= !is_free;
    mutex_unlock(&s->lock);
    return is_free;
}

int64_t shelf_report(struct replicas *rs, struct uuid topic_id, int32_t index,
                     struct log_report *out)
{
    struct shelf *s = rs->shelf;
    struct shelf_note note;
    char path[FS_PATH_MAX];
    mutex_lock(&s->lock);
    bool settled = await(s, replica_key(topic_id, index), SLICE(""));
    mutex_unlock(&s->lock);
    int dir = locate(s, replica_key(topic_id, index), path);
    if (dir < 0 || rs->dirs[dir].failed)
        return settled ? -ENOENT : -EAGAIN;
    const struct fs *fs = rs->dirs[dir].fs;
    int err = shelf_note_read(fs, path, &note);
    if (err == 0 && note.bytes > 0)
        err = partition_metadata_read(fs, path, &topic_id, &note.checkpointed.made_ms);
    if (err != 0)
        return err;
    *out = note.report;
    return partition_folder_log_bytes(fs, path) == note.bytes ? note.bytes : -EBADMSG;
}

void shelf_offer(struct replicas *rs, struct slice topic, struct uuid topic_id, int32_t index)
{
    char path[FS_PATH_MAX];
    int dir = locate(rs->shelf, replica_key(topic_id, index), path);
    if (dir < 0)
        return;
    struct replica_entry *e = replica_entry_new(rs, dir, topic, topic_id, index);
    e->shelved = SHELF_THERE;
    e->checkpointed.first_offset = INT64_MAX;
    replicas_add(rs, e);
}

int shelf_take(struct replica_entry *e, bool *whole, bool *clean)
{
    const struct log_dir *dir = replica_log_dir(e);
    const struct fs *fs = dir->fs;
    struct shelf *s = e->owner->shelf;
    struct replica_key key = replica_key(e->base.topic_id, e->base.index);
    struct shelf_note note;
    struct uuid id;
    char kept[FS_PATH_MAX], path[FS_PATH_MAX];
    replica_folder(e, path);
    bool there = locate(s, key, kept) >= 0; /* or a disk that ran short has given it up */
    int unread = there ? shelf_note_read(fs, kept, &note) : -ENOENT;
    int err = fs_is_short(unread) ? unread : there ? fs->rename(fs->arg, kept, path) : 0;
    if (err != 0 && err != -ENOENT)
        return err;
    mutex_lock(&s->lock);
    shelved_free(map_remove(&s->replicas, MAP_KEY(key)));
    mutex_unlock(&s->lock);
    *whole = unread == 0 && note.report.condition == LOG_WHOLE;
    *clean = unread == 0 && note.clean;
    e->kept_aside = state_is_removed(e->state); /* it was deleted again meanwhile */
    e->shelved = SHELF_NONE;
    e->doubtful = !*whole;
    e->was_open = true; /* the last clean stop says nothing about it */
    if (unread == 0) {
        (void)!partition_metadata_read(fs, path, &id, &note.checkpointed.made_ms);
        e->checkpointed = note.checkpointed;
    }
    atomic_store(&e->owner->checkpoint_now, true);
    err = SYNC(UNDELETED_FOLDER, fs->sync_dir(fs->arg, dir->path));
    return err == 0 ? shelf_note_remove(fs, path) : err;
}
