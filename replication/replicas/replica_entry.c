/*
 * The entry of one replica. The table, the flush queue, waiting requests and the callers of
 * replicas_find() have references to it. The log is closed with the last reference.
 *
 * The replica's folder is <topic>-<index>, and partition.metadata in it has the topic's id. When a
 * replica is removed, its folder is renamed at once, even if the disk hangs while it deletes files.
 * So a new replica of the same name begins with its own folder.
 *
 * Only what the metadata has removed is deleted. A folder that is found at the start, and that the
 * metadata does not know, is kept under another name (strays.h).
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_owner.h"
#include "replication/replicas/disk_moves.h"
#include "replication/replicas/remover.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/writer.h"

void replica_folder(const struct replica_entry *e, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/%s-%d", replica_log_dir(e)->path, e->topic, e->base.index);
}

struct replica_entry *replica_entry_new(struct replicas *rs, int log_dir, struct slice topic,
                                        struct uuid topic_id, int32_t index)
{
    struct replica_entry *e = mem_zalloc(sizeof(*e));
    e->owner = rs;
    atomic_init(&e->log_dir, log_dir);
    e->wanted_dir = e->copy_dir = e->former_dir = -1;
    e->flushed_ms = clock_monotonic_ms();
    e->topic = slice_to_text(topic);
    mutex_init_brief(&e->base.lock);
    loan_init(&e->loan);
    mutex_init(&e->base.rules_lock);
    list_init(&e->waiters);
    list_init(&e->followers);
    list_init(&e->follower_watches);
    list_init(&e->consumer_watches);
    e->base.topic = slice_of(e->topic, topic.size);
    e->base.topic_id = topic_id;
    e->base.index = index;
    e->traffic = traffic_ref(&rs->traffics, topic_id);
    e->base.traffic = traffic_counts(e->traffic, index);
    /* Before the first replicas_apply() every append is refused, because the replica has no role.
     * No rule may refuse the batch earlier: the producer would drop it instead of trying again. */
    validate_rules_init(&e->base.rules);
    e->base.rules.message_bytes_max = INT32_MAX;
    e->base.rules.timestamp_after_max_ms = INT64_MAX;
    atomic_init(&e->refs, 1);
    return e;
}

void replica_rules(struct replica *r, struct validate_rules *out)
{
    mutex_lock(&r->rules_lock);
    *out = r->rules;
    mutex_unlock(&r->rules_lock);
}

int replica_retire_folder(struct replica_entry *e, const char *path)
{
    const struct fs *fs = e->owner->fs;
    char name[FS_PATH_MAX];
    /* The new name is not synced. If a power cut brings the old name back, the id in
     * partition.metadata is that of the old topic, and the next start sets the folder aside. A new
     * log of the same name syncs the log folder before any of its records count. */
    partition_folder_name(path, rng_system_uuid(), "-delete", name);
    int err = fs->rename(fs->arg, path, name);
    if (err == 0)
        vec_push(&e->folders, mem_strdup(name));
    return err == -ENOENT ? 0 : err;
}

/* Frees the replica's name, so that a new replica can have it. 0 or -errno: the name is not free
 * yet. */
static int give_up_name(struct replica_entry *e) HOLDS(e->base.lock)
{
    char path[FS_PATH_MAX], aside[FS_PATH_MAX] = "";
    if (e->state == REPLICA_RETIRED)
        return 0;
    if (e->loan.kind != LOAN_NONE || e->shelved == SHELF_GOING)
        return -EBUSY;
    replica_folder(e, path);
    int err = moves_retire(e);
    if (err == 0 && e->shelved == SHELF_NONE)
        err = e->kept_aside ? partition_folder_keep(e->owner->fs, path, aside)
                            : replica_retire_folder(e, path);
    if (err == 0 && e->kept_aside && aside[0] != '\0')
        LOG_WARN("a partition's folder is set aside", "dir=%s kept=%s reason=\"%s\"", path, aside,
                 atomic_load(&e->owner->loaded)
                     ? "the metadata has no such replica on this node"
                     : "the replica in another log folder has more records");
    /* No new replica is created in a log folder that has failed. Before it returns, the name is
     * freed. */
    if (err != 0 && !dirs_leave_behind(replica_log_dir(e), path, e->kept_aside))
        return err;
    replica_enter(e, REPLICA_RETIRED);
    return 0;
}

void replica_leave_log(struct replica_entry *e)
{
    waiters_wake_all(e, ERR_UNKNOWN_TOPIC_OR_PARTITION);
    if (e->base.partition != nullptr) {
        log_begin_life(partition_log(e->base.partition));
        writer_hurry(replica_log_dir(e)->writer);
        e->left = e->base.partition;
        e->base.partition = nullptr;
    }
    replica_enter(e, REPLICA_REMOVED);
}

/* The journal would wait for room for the held batches, and so keep a deleted file on the disk. */
static void held_give_up(const struct log *log)
{
    if (fs_is_full(held_end(log_active_segment(log))))
        held_drop(log_active_segment(log));
}

static void entry_free(struct replica_entry *e)
{
    mutex_lock(&e->base.lock);
    int err = state_is_removed(e->state) && e->shelved != SHELF_GOING ? give_up_name(e) : 0;
    mutex_unlock(&e->base.lock);
    if (err != 0)
        LOG_WARN("could not remove a log folder", "topic=%s partition=%d error=\"%s\"", e->topic,
                 e->base.index, strerror(-err));
    if (err == 0 && e->left != nullptr && !e->kept_aside)
        held_give_up(partition_log(e->left));
    partition_free(e->base.partition);
    partition_free(e->left);
    replica_drop_unsynced(e);
    move_free(e->move);
    FOR_EACH (folder, e->folders.items, (ptrdiff_t)e->folders.count)
        remover_add(e->owner, *folder);
    vec_deinit(&e->folders);
    buffer_deinit(&e->repair.records);
    traffic_unref(&e->owner->traffics, e->traffic);
    loan_deinit(&e->loan);
    mutex_deinit(&e->base.lock);
    mutex_deinit(&e->base.rules_lock);
    free(e->refused_path);
    free(e->topic);
    free(e);
}

void replica_unref(struct replica *r)
{
    if (r == nullptr)
        return;
    struct replica_entry *e = ENTRY(r);
    if (atomic_fetch_sub(&e->refs, 1) == 1)
        entry_free(e);
}

/* Removes the entry from the table, unless another thread did. Its name is free. */
static void entry_forget(struct replica_entry *e)
{
    struct replicas *rs = e->owner;
    struct replica_key key = replica_key(e->base.topic_id, e->base.index);
    mutex_lock(&rs->lock);
    bool known = map_find(&rs->table, MAP_KEY(key)) == e;
    if (known) {
        stripes_lock_all(&rs->finders);
        (void)map_remove(&rs->table, MAP_KEY(key));
        stripes_unlock_all(&rs->finders);
        replica_log_dir(e)->replicas_count--;
    }
    mutex_unlock(&rs->lock);
    if (known)
        replica_unref(&e->base);
}

bool replica_remove(struct replica_entry *e)
{
    mutex_lock(&e->base.lock);
    bool again = state_is_removed(e->state);
    if (!again) {
        replica_leave_log(e);
        (void)loan_await(e);
    }
    int err = give_up_name(e);
    replica_set_busy(e);
    atomic_store(&replica_log_dir(e)->changed, true);
    mutex_unlock(&e->base.lock);
    if (err == 0)
        entry_forget(e);
    else if (!again)
        LOG_WARN("could not rename the folder of a removed replica",
                 "topic=%s partition=%d error=\"%s\" next=\"tried again\"", e->topic, e->base.index,
                 strerror(-err));
    return err == 0;
}

void replicas_remove(struct replicas *rs, struct uuid topic_id, int32_t index)
{
    struct replica *r = replicas_find(rs, topic_id, index);
    if (r != nullptr)
        (void)replica_remove(ENTRY(r));
    replica_unref(r);
}
