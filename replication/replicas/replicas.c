/*
 * The table of this node's replicas, and the calls that change them.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <time.h>

#include "proto/base/clock.h"
#include "proto/base/ids.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/records.h"
#include "replication/log/log_journal.h"
#include "replication/replicas/disk_moves.h"
#include "replication/replicas/folder_health.h"
#include "replication/replicas/recovering.h"
#include "replication/replicas/remover.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/shelf.h"
#include "replication/replicas/writer.h"

constexpr int REPLICAS_CACHED = 32; /* so few stay in the processor's cache */

constexpr int OPEN_FILES_MIN = 64;
constexpr int OPEN_FILES_FALLBACK = 512;

/* --- What the pure logic asks for --- */

void replica_changed(struct replica_entry *e)
{
    if (e->base.partition != nullptr) {
        CHECK(partition_invariant(e->base.partition));
        watches_check(e);
    }
    replica_set_busy(e);
}

void replica_effects(struct replica_entry *e, const struct partition_effects *fx)
{
    struct partition *p = e->base.partition;
    const struct replicas_callbacks *up = &e->owner->options.callbacks;
    replica_changed(e);
    e->as_closed = e->as_closed && !fx->appended && !fx->cut;
    if (fx->role_changed)
        waiters_role_changed(e);
    if (fx->cut)
        waiters_cut(e, fx->cut_to);
    if (fx->watermark_advanced)
        waiters_wake_watermark(e, partition_high_watermark(p));
    if (fx->appended)
        waiters_wake(e, WAIT_APPENDED_DATA, ERR_NONE);
    if (fx->appended && flush_is_due(e))
        flush_queue(e);
    else if (fx->appended && e->write_caching)
        write_back_appended(e);
    if (fx->propose && up->propose_isr != nullptr)
        up->propose_isr(up->arg, &fx->proposal);
}

/* Whether the log's files are sound, so that it may be opened again as after a crash. */
static bool may_return(const struct replica_entry *e, const struct log *log)
{
    const struct log_dir *dir = replica_log_dir(e);
    return !replica_is_damaged(e) &&
           (log_is_interrupted(log) || (fs_is_denied(e->disk_error) && !dir->disk.broken));
}

void replica_offline(struct replica_entry *e, const char *reason)
{
    struct replicas *rs = e->owner;
    bool in_use = e->flush != FLUSH_IDLE || e->loan.waits;
    if (e->state != REPLICA_ONLINE && in_use)
        return; /* it goes offline when that use ends */
    LOG_ERROR("a replica is offline, its log failed", "topic=%s partition=%d dir=%s reason=\"%s\"",
              e->topic, e->base.index, replica_log_dir(e)->path, reason);
    waiters_wake_all(e, ERR_KAFKA_STORAGE_ERROR);
    dirs_suspect(rs, e->log_dir, -EIO);
    if (in_use) {
        replica_enter(e, REPLICA_FAILING); /* another thread is using the log's files */
        return;
    }
    const struct replicas_callbacks *up = &rs->options.callbacks;
    const struct partition *p = e->base.partition;
    const struct log *log = partition_log(e->base.partition);
    e->disk_error = log_is_failed(log) ? log_failure(log) : replica_log_dir(e)->outage.error;
    atomic_store(&replica_log_dir(e)->outage.troubled, true);
    bool returns = may_return(e, log);
    if (returns && log_met_full_disk(log))
        reserve_give(rs, e->log_dir);
    /* The fetcher may wait for a flush that will not come. */
    if (partition_role(p) == PARTITION_FOLLOWER && up->follower_flushed != nullptr)
        up->follower_flushed(up->arg, partition_leader(p), e->base.topic_id, e->base.index);
    waiters_cut(e, 0); /* an append that waits only later must not count on another log */
    replica_close_log(e, returns ? REPLICA_CLOSED : REPLICA_FAILED);
    if (up->replica_failed != nullptr)
        up->replica_failed(up->arg, e->base.topic_id, e->base.index, false);
}

void replica_check_log(struct replica_entry *e, enum error_code err, const char *doing)
{
    if (err != ERR_KAFKA_STORAGE_ERROR)
        return;
    const struct log *log = partition_log(e->base.partition);
    e->as_closed = false;
    if (log_is_failed(log))
        replica_offline(e, doing);
    else if (log_met_full_disk(log)) /* otherwise the error came from the leader */
        reserve_give(e->owner, e->log_dir);
}

static bool disk_is_full(const struct replica *r)
{
    return atomic_load(&replica_log_dir(ENTRY(r))->full);
}

/* Whether a batch is in the log already. It then needs no room, and its producer has to learn that
 * it is there. */
static bool is_known(const struct replica *r, const struct batch_header *header)
{
    enum error_code err;
    int64_t base_offset, append_time_ms;
    return batch_has_producer(header) &&
           partition_check_producer(r->partition, header, 0, &err, &base_offset, &append_time_ms) ==
               PRODUCER_DUPLICATE;
}

/* --- Opening --- */

static void replicas_free(struct replicas *rs)
{
    FOR_EACH (dir, rs->dirs, rs->dirs_count) {
        work_queue_free(dir->write_backs);
        work_queue_free(dir->prober);
        work_queue_free(dir->keeper);
        work_queue_free(dir->roles);
        work_queue_free(dir->cleaner);
        work_queue_free(dir->flushers);
    }
    work_queue_free(rs->measurer);
    shelf_free(rs->shelf);
    loading_free(rs->loading);
    FOR_EACH (dir, rs->dirs, rs->dirs_count)
        loading_free(dir->outage.late);
    MAP_FOR_EACH (entry, &rs->table)
        replica_unref(&((struct replica_entry *)entry->value)->base);
    map_deinit(&rs->table);
    map_deinit(&rs->wanted_dirs);
    for (int i = 0; i < rs->dirs_count; i++) {
        writer_free(rs->dirs[i].writer);
        work_queue_free(rs->dirs[i].remover);
        mutex_deinit(&rs->dirs[i].meta_lock);
        free(rs->dirs[i].path);
        FOR_EACH (path, rs->dirs[i].undeleted.items, rs->dirs[i].undeleted.count)
            free(*path);
        vec_deinit(&rs->dirs[i].undeleted);
        checkpoints_deinit(&rs->dirs[i]);
        dirs_deinit(&rs->dirs[i]);
    }
    FOR_EACH (dir, rs->dirs, rs->dirs_count) /* each of them may close files of the others */
        work_queue_stop(dir->disk.closer);
    FOR_EACH (dir, rs->dirs, rs->dirs_count)
        disk_deinit(&dir->disk);
    free(rs->dirs);
    file_cache_unref(rs->file_table.files);
    traffics_deinit(&rs->traffics);
    vec_deinit(&rs->busy.keys);
    mutex_deinit(&rs->pause_lock);
    mutex_deinit(&rs->busy_lock);
    mutex_deinit(&rs->lock);
    stripes_deinit(&rs->finders);
    free(rs);
}

static int open_files_max(const struct replicas *rs)
{
    struct rlimit limit;
    if (rs->options.open_files_max > 0)
        return rs->options.open_files_max;
    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return OPEN_FILES_FALLBACK;
    return (int)MAX(MIN(limit.rlim_cur / 2, INT32_MAX), OPEN_FILES_MIN);
}

enum error_code replicas_open(const struct replicas_options *options, const struct fs *fs,
                              struct replicas **replicas)
{
    struct replicas *rs = mem_zalloc(sizeof(*rs));
    *replicas = nullptr;
    rs->options = *options;
    rs->file_table = *fs;
    rs->fs = &rs->file_table;
    rs->dirs_count = options->log_dirs_count;
    rs->dirs = mem_zalloc((size_t)rs->dirs_count * sizeof(*rs->dirs));
    mutex_init_brief(&rs->lock);
    stripes_init(&rs->finders);
    mutex_init(&rs->busy_lock);
    mutex_init_brief(&rs->pause_lock);
    rs->measurer = work_queue_new("strays", 1);
    rs->shelf = shelf_new();
    rs->ticking = true;
    traffics_init(&rs->traffics);
    for (int i = 0; i < rs->dirs_count; i++) {
        rs->dirs[i].owner = rs;
        rs->dirs[i].path = mem_strdup(options->log_dirs[i]);
        rs->dirs[i].writer = writer_new(&rs->dirs[i]);
    }
    rs->options.open_files_max = open_files_max(rs);
    rs->file_table.files = file_cache_new(&rs->file_table, rs->options.open_files_max);
    if (fs->arg == nullptr) /* these are the operating system's files */
        rs->file_table.arg = rs->file_table.files;
    FOR_EACH (dir, rs->dirs, rs->dirs_count) {
        disk_init(&dir->disk, rs->fs, dir->path);
        dir->fs = &dir->disk.fs;
        dir->flushers = work_queue_new("flush", MAX(options->flush_threads, 1));
        dir->prober = work_queue_new("probe", 1);
        dir->keeper = work_queue_new("keeper", 1);
        dir->roles = work_queue_new("roles", 1);
        dir->remover = work_queue_new("remover", 1);
        dir->cleaner = work_queue_new("compactor", CLEANER_THREADS_MAX);
        dir->write_backs = work_queue_new("write-back", 1);
        mutex_init(&dir->meta_lock);
        mutex_init(&dir->outage.lock);
        list_init(&dir->outage.left_behind);
        dir->changed = true;
    }
    bool usable;
    rs->loading = loading_new(rs, &usable);
    if (!usable) {
        replicas_free(rs);
        return ERR_KAFKA_STORAGE_ERROR;
    }
    /* If the process stops before it is registered, its markers name the same epoch as before. */
    atomic_init(&rs->broker_epoch, replicas_clean_epoch(rs));
    *replicas = rs;
    return ERR_NONE;
}

static void nothing(void *arg)
{
    (void)arg;
}

bool replicas_load(struct replicas *rs)
{
    bool all = loading_run(rs->loading);
    loading_free(rs->loading);
    rs->loading = nullptr;
    if (!all)
        return false;
    FOR_EACH (dir, rs->dirs, rs->dirs_count)
        reserve_open(dir);
    FOR_EACH (dir, rs->dirs, rs->dirs_count) { /* later, there may be no room for a first thread */
        work_queue_add(dir->flushers, nothing, nullptr);
        work_queue_add(dir->write_backs, nothing, nullptr);
        atomic_store(&dir->disk.pieces.on, true);
    }
    rest_init(&rs->rest);
    rs->cleaner = cleaner_start(rs, &rs->options.cleaner);
    rs->scrubber = scrubber_start(rs, &rs->options.scrubber);
    rs->mover = mover_start(rs, &rs->options.mover);
    CHECK(thread_start(&rs->background, &BACKGROUND, "replicas", background_run, rs) == 0);
    atomic_store(&rs->loaded, true);
    FOR_EACH (dir, rs->dirs, rs->dirs_count)
        while (dir->undeleted.count > 0)
            remover_add(rs, dir->undeleted.items[--dir->undeleted.count]);
    return true;
}

void replicas_cancel_load(struct replicas *rs)
{
    atomic_store(&rs->load_canceled, true);
}

bool replicas_loaded(const struct replicas *rs)
{
    return atomic_load(&rs->loaded);
}

int replicas_logs_left(const struct replicas *rs)
{
    return atomic_load(&rs->logs_left);
}

/* --- Look-up --- */

struct replica *replicas_find(struct replicas *rs, struct uuid topic_id, int32_t index)
{
    struct replica_key key = replica_key(topic_id, index);
    struct mutex *lock = stripes_get(&rs->finders, topic_id.bytes[15] + (uint32_t)index);
    mutex_lock(lock);
    struct replica_entry *e = map_find(&rs->table, MAP_KEY(key));
    bool cold = e != nullptr && rs->table.count > REPLICAS_CACHED;
    if (cold)
        prefetch_place(prefetch_pack(&e->places, sizeof(e->places)));
    if (e != nullptr)
        atomic_fetch_add(&e->refs, 1);
    mutex_unlock(lock);
    if (cold)
        replica_prefetch(e);
    return e ? &e->base : nullptr;
}

bool replicas_works(struct replicas *rs, struct uuid topic_id, int32_t index)
{
    struct replica *r = replicas_find(rs, topic_id, index);
    if (r == nullptr)
        return false;
    mutex_lock(&r->lock);
    bool works = state_is_open(ENTRY(r)->state);
    mutex_unlock(&r->lock);
    replica_unref(r);
    return works;
}

bool replicas_traffic(struct replicas *rs, struct uuid topic_id, uint64_t sums[TRAFFIC_KINDS])
{
    return traffic_read(&rs->traffics, topic_id, sums);
}

void replicas_traffic_total(struct replicas *rs, uint64_t sums[TRAFFIC_KINDS])
{
    traffics_read(&rs->traffics, sums);
}

/* Returns all entries, each with a reference, so that they can be visited without the table's
 * lock. */
static struct replica_entry **snapshot(struct replicas *rs, size_t *count)
{
    mutex_lock(&rs->lock);
    struct replica_entry **all = mem_alloc((rs->table.count + 1) * sizeof(*all));
    *count = 0;
    MAP_FOR_EACH (entry, &rs->table) {
        all[*count] = entry->value;
        atomic_fetch_add(&all[*count]->refs, 1);
        (*count)++;
    }
    mutex_unlock(&rs->lock);
    return all;
}

void replicas_each(struct replicas *rs, void (*each)(void *arg, struct replica *r), void *arg)
{
    size_t count;
    struct replica_entry **all = snapshot(rs, &count);
    for (size_t i = 0; i < count; i++) {
        each(arg, &all[i]->base);
        replica_unref(&all[i]->base);
    }
    free(all);
}

void replicas_each_in(const struct log_dir *dir, void (*each)(void *arg, struct replica_entry *e),
                      void *arg)
{
    size_t count;
    struct replica_entry **all = snapshot(dir->owner, &count);
    for (size_t i = 0; i < count; i++) {
        struct replica_entry *e = all[i];
        if (replica_log_dir(e) == dir) { /* another folder's disk may hold up its locks */
            mutex_lock(&e->base.lock);
            if (replica_log_dir(e) == dir)
                each(arg, e);
            mutex_unlock(&e->base.lock);
        }
        replica_unref(&e->base);
    }
    free(all);
}

int replicas_dirs_count(const struct replicas *rs)
{
    return rs->dirs_count;
}

const char *replicas_dir_path(const struct replicas *rs, int dir)
{
    return rs->dirs[dir].path;
}

bool replicas_dir_failed(struct replicas *rs, int dir)
{
    return rs->dirs[dir].failed;
}

const char *replicas_dir_id(const struct replicas *rs, int dir)
{
    return rs->dirs[dir].id;
}

bool replicas_any_dir_failed(const struct replicas *rs)
{
    for (int i = 0; i < rs->dirs_count; i++)
        if (rs->dirs[i].failed)
            return true;
    return false;
}

bool replicas_dir_cordoned(struct replicas *rs, int dir)
{
    return rs->dirs[dir].cordoned;
}

void replicas_set_cordoned(struct replicas *rs, int dir, bool cordoned)
{
    rs->dirs[dir].cordoned = cordoned;
}

int replica_dir(const struct replica *r)
{
    return ENTRY(r)->log_dir;
}

/* --- From the metadata --- */

/* Prefers a folder that is not cordoned, then one that is not avoided, then the one
 * with fewer replicas. */
static bool dir_better(const struct log_dir *a, const struct log_dir *b)
{
    if (a->cordoned != b->cordoned)
        return !a->cordoned;
    if (a->avoided != b->avoided)
        return !a->avoided;
    return a->replicas_count < b->replicas_count;
}

int replicas_choose_dir(struct replicas *rs, struct uuid topic_id, int32_t index)
{
    int best = moves_take_wanted_dir(rs, topic_id, index);
    if (best >= 0 && !rs->dirs[best].failed)
        return best;
    best = -1;
    for (int i = 0; i < rs->dirs_count; i++)
        if (!rs->dirs[i].failed && (best < 0 || dir_better(&rs->dirs[i], &rs->dirs[best])))
            best = i;
    return best;
}

void replicas_add(struct replicas *rs, struct replica_entry *e)
{
    struct replica_key key = replica_key(e->base.topic_id, e->base.index);
    mutex_lock(&rs->lock);
    replica_log_dir(e)->replicas_count++;
    stripes_lock_all(&rs->finders);
    CHECK(map_put(&rs->table, MAP_KEY(key), e) == nullptr);
    stripes_unlock_all(&rs->finders);
    if (rs->table.count == 1 && atomic_load(&rs->loaded))
        rest_cut(&rs->rest);
    mutex_unlock(&rs->lock);
}

static enum error_code entry_create(struct replicas *rs, struct slice topic, struct uuid topic_id,
                                    int32_t index, const struct partition_config *config,
                                    struct replica_entry **out)
{
    int dir = replicas_choose_dir(rs, topic_id, index);
    *out = nullptr;
    if (dir < 0)
        return ERR_KAFKA_STORAGE_ERROR;
    struct replica_entry *e = replica_entry_new(rs, dir, topic, topic_id, index);
    enum error_code err = replica_open_log(e, config);
    /* The reserve is there for such small files. Without them, the replica would be given up for
     * good, although there may soon be room again. */
    if (err == ERR_KAFKA_STORAGE_ERROR && reserve_help(rs, dir))
        err = replica_open_log(e, config);
    if (err != ERR_NONE) {
        replica_unref(&e->base);
        return err;
    }
    atomic_fetch_add(&e->refs, 1); /* the caller's reference */
    replicas_add(rs, e);
    *out = e;
    return ERR_NONE;
}

/* Whether the metadata counts on this node's log. A partition that was just created has none. */
static bool is_counted(const struct replicas *rs, const struct partition_state *state)
{
    return state->partition_epoch != 0 &&
           (state->eligible || ids_contain(state->isr, state->isr_count, rs->options.node_id));
}

/* Whether the replica may be in a log folder that has failed. That is likely if this node is in the
 * ISR or ELR and its log was not found. An empty log must not take its place. */
static bool may_be_elsewhere(const struct replicas *rs, const struct partition_state *state)
{
    return is_counted(rs, state) && replicas_any_dir_failed(rs);
}

static bool is_removed(struct replica_entry *e)
{
    mutex_lock(&e->base.lock);
    bool removed = state_is_removed(e->state);
    mutex_unlock(&e->base.lock);
    return removed;
}

/* Finds the replica of a topic that was deleted. If it is gone, no empty log may pass for it. */
static struct replica_entry *entry_return(struct replicas *rs, struct slice topic,
                                          struct uuid topic_id, int32_t index,
                                          const struct partition_state *state)
{
    shelf_offer(rs, topic, topic_id, index);
    if (state->undeleted.was_deleted && is_counted(rs, state))
        replicas_expect(rs, topic, topic_id, index, false);
    struct replica *found = replicas_find(rs, topic_id, index);
    return found != nullptr ? ENTRY(found) : nullptr;
}

enum error_code replicas_apply(struct replicas *rs, struct slice topic, struct uuid topic_id,
                               int32_t index, const struct partition_state *state,
                               const struct partition_config *config)
{
    if (!shelf_await(rs, topic, topic_id, index))
        return ERR_REPLICA_NOT_AVAILABLE;
    struct replica *found = replicas_find(rs, topic_id, index);
    struct replica_entry *e = found ? ENTRY(found) : nullptr;
    enum error_code err = ERR_NONE;
    /* The replica returns before its old folder could be renamed. */
    if (e != nullptr && is_removed(e)) {
        bool gone = replica_remove(e);
        replica_unref(found);
        if (!gone)
            return ERR_REPLICA_NOT_AVAILABLE;
        e = nullptr;
    }
    if (e == nullptr)
        e = entry_return(rs, topic, topic_id, index, state);
    if (e == nullptr && may_be_elsewhere(rs, state))
        err = ERR_KAFKA_STORAGE_ERROR;
    else if (e == nullptr)
        err = entry_create(rs, topic, topic_id, index, config, &e);
    if (err != ERR_NONE)
        return err;
    loading_tell_missing(e);
    /* Before the role: a new leader's first batch already meets them. */
    mutex_lock(&e->base.rules_lock);
    e->base.rules = config->rules;
    mutex_unlock(&e->base.rules_lock);
    err = replica_take_role(e, state, config);
    replica_unref(&e->base);
    return err;
}

void replicas_proposal_failed(struct replicas *rs, const struct isr_proposal *proposal,
                              enum error_code err)
{
    struct replica *r = replicas_find(rs, proposal->topic_id, proposal->partition);
    if (r == nullptr)
        return;
    mutex_lock(&r->lock);
    if (r->partition != nullptr)
        partition_proposal_failed(r->partition, proposal, err, clock_monotonic_ms());
    mutex_unlock(&r->lock);
    replica_unref(r);
}

/* --- The data path --- */

/* The error for a replica without a partition. The replica's lock is held. */
static enum error_code none_here(const struct replica *r)
{
    return state_is_removed(ENTRY(r)->state) ? ERR_UNKNOWN_TOPIC_OR_PARTITION
                                             : ERR_KAFKA_STORAGE_ERROR;
}

enum error_code replica_append_checked(struct replica *r, uint8_t *batch, size_t size,
                                       const struct batch_header *header, int16_t acks,
                                       replica_check *check, void *arg,
                                       struct partition_append_result *out)
{
    struct partition_effects fx = {0};
    *out = (struct partition_append_result){.base_offset = -1};
    mutex_lock(&r->lock);
    enum error_code err = none_here(r);
    if (ENTRY(r)->state == REPLICA_REPLACING || ENTRY(r)->lacks_role || loan_hides(ENTRY(r)))
        err = ERR_NOT_LEADER_OR_FOLLOWER;
    else if (r->partition != nullptr && (!disk_is_full(r) || is_known(r, header)))
        err = check != nullptr ? check(arg, r->partition) : ERR_NONE;
    if (err == ERR_NONE && r->partition != nullptr) {
        if (acks != -1) /* it is acknowledged before its flush, and has to outlive the process */
            log_hold_appends(partition_log(r->partition), false);
        err = partition_append(r->partition, batch, size, header, acks, clock_wall_ms(), out, &fx);
        out->cuts = ENTRY(r)->cuts;
        replica_effects(ENTRY(r), &fx);
        replica_check_log(ENTRY(r), err, "append");
    }
    mutex_unlock(&r->lock);
    return err;
}

enum error_code replica_follower_fetched(struct replicas *rs, struct replica *r,
                                         const struct follower_fetch *fetch)
{
    (void)rs;
    struct partition_effects fx = {0};
    mutex_lock(&r->lock);
    enum error_code err = none_here(r);
    if (r->partition != nullptr) {
        /* This may be a late request of an earlier session. The present one then corrects it. */
        watches_fire_follower(ENTRY(r), fetch->replica);
        err = partition_follower_fetched(r->partition, fetch, clock_monotonic_ms(), &fx);
        replica_effects(ENTRY(r), &fx);
        waiters_wake_low_watermark(ENTRY(r), partition_low_watermark(r->partition));
    }
    mutex_unlock(&r->lock);
    return err;
}

/* Queues a flush if a raised log start is not on disk yet, and returns whether it did so. The
 * replica's lock is held. */
static bool store_start(struct replica_entry *e)
{
    bool behind = log_start_is_behind(partition_log(e->base.partition));
    if (behind)
        flush_queue(e);
    return behind;
}

enum error_code replica_delete_records(struct replicas *rs, struct replica *r, int64_t offset,
                                       int64_t *log_start)
{
    (void)rs;
    *log_start = -1;
    mutex_lock(&r->lock);
    enum error_code err = none_here(r);
    if (r->partition != nullptr) {
        err = partition_delete_records(r->partition, offset, log_start);
        replica_changed(ENTRY(r));
        if (err == ERR_NONE)
            waiters_wake(ENTRY(r), WAIT_APPENDED_DATA, ERR_NONE);
        store_start(ENTRY(r));
        replica_check_log(ENTRY(r), err, "delete records");
    }
    mutex_unlock(&r->lock);
    return err;
}

enum error_code replica_fetched(struct replicas *rs, struct replica *r,
                                const struct fetched *answer, bool *flush_pending)
{
    (void)rs;
    struct partition_effects fx = {0};
    *flush_pending = false;
    mutex_lock(&r->lock);
    bool lent = loan_begin_cut(ENTRY(r));
    enum error_code err = none_here(r);
    if (r->partition != nullptr && ENTRY(r)->state != REPLICA_REPLACING &&
        (answer->records.size == 0 || !disk_is_full(r))) {
        err = partition_fetched(r->partition, answer, clock_wall_ms(), &fx);
        if (fx.appended)
            write_back_fetched(ENTRY(r), answer->high_watermark);
        *flush_pending = (fx.appended && !ENTRY(r)->write_caching) || store_start(ENTRY(r));
        replica_effects(ENTRY(r), &fx);
        replica_check_log(ENTRY(r), err, "append as follower");
    }
    if (lent)
        loan_end(ENTRY(r));
    mutex_unlock(&r->lock);
    return err;
}

/* --- Closing --- */

/* Closes the replicas before all of them were loaded. Only recovery has written anything, and the
 * checkpoints are the old ones. So if all folders were closed cleanly before, they still are. */
static void close_unloaded(struct replicas *rs)
{
    bool clean = true;
    for (int i = 0; i < rs->dirs_count; i++)
        clean = clean && (rs->dirs[i].clean || rs->dirs[i].failed);
    if (clean)
        checkpoints_mark_clean(rs);
    replicas_free(rs);
}

static void close_loaded(struct replicas *rs)
{
    atomic_store(&rs->stopping, true);
    replicas_end_pacing(rs);
    rest_end(&rs->rest);
    pthread_join(rs->background, nullptr);
    mover_stop(rs->mover);
    cleaner_stop(rs->cleaner);
    scrubber_stop(rs->scrubber);
    FOR_EACH (dir, rs->dirs, rs->dirs_count) {
        work_queue_stop(dir->keeper);
        work_queue_stop(dir->roles);
        work_queue_stop(dir->write_backs);
    }
    remover_stop(rs);
    shelf_stop(rs->shelf);
    FOR_EACH (dir, rs->dirs, rs->dirs_count) {
        writer_stop(dir->writer);
        work_queue_stop(dir->flushers);
    }
    FOR_EACH (dir, rs->dirs, rs->dirs_count)
        work_queue_stop(dir->remover);
    rest_deinit(&rs->rest);
    bool clean = closing_run(rs);
    checkpoints_write(rs);
    if (clean)
        checkpoints_mark_clean(rs);
    replicas_free(rs);
}

void replicas_close(struct replicas *rs)
{
    if (rs == nullptr)
        return;
    waiting_allow_begin(); /* the network threads have ended */
    if (atomic_load(&rs->loaded))
        close_loaded(rs);
    else
        close_unloaded(rs);
    waiting_allow_end();
}
