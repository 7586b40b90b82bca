/* See folder.h. The linker replaces threads, sleeps and clocks with the __wrap_ functions. */
#include "tests/sim/folder.h"

#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "replication/log/log_internal.h"
#include "replication/replicas/recovering.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/strays.h"
#include "replication/replicas/writer.h"
#include "replication/scrub/scrub.h"

constexpr int OPEN_FILES_MAX = 1000;

struct folder {
    struct replicas *replicas;
};

/* --- Threads, pauses and clocks --- */

static struct {
    void (*run)(void *arg);
    void *arg;
} waiting[8]; /* threads that have not run yet */
static int waiting_count;
static int64_t now_ms;
static uint64_t ids;

int __wrap_thread_start(pthread_t *thread, struct thread_role *role, const char *name,
                        void (*run)(void *), void *arg);
int __wrap_pthread_join(pthread_t thread, void **result);
int __wrap_nanosleep(const struct timespec *pause, struct timespec *left);
int64_t __wrap_clock_wall_ms(void);
int64_t __wrap_clock_monotonic_ms(void);
struct uuid __wrap_rng_system_uuid(void);

int __wrap_thread_start(pthread_t *thread, struct thread_role *role, const char *name,
                        void (*run)(void *), void *arg)
{
    (void)role;
    (void)name;
    memset(thread, 0, sizeof(*thread));
    CHECK(waiting_count < (int)ARRAY_COUNT(waiting));
    waiting[waiting_count].run = run;
    waiting[waiting_count++].arg = arg;
    return 0;
}

int __wrap_pthread_join(pthread_t thread, void **result)
{
    (void)thread;
    (void)result;
    return 0;
}

/* The real code sleeps to wait for its threads, so a sleep runs them. */
int __wrap_nanosleep(const struct timespec *pause, struct timespec *left)
{
    (void)pause;
    (void)left;
    while (waiting_count > 0) {
        waiting_count--;
        waiting[waiting_count].run(waiting[waiting_count].arg);
    }
    return 0;
}

int64_t __wrap_clock_wall_ms(void)
{
    return now_ms;
}

int64_t __wrap_clock_monotonic_ms(void)
{
    return now_ms;
}

/* These ids go into the names of folders that are to be deleted. */
struct uuid __wrap_rng_system_uuid(void)
{
    struct uuid id = {{0x5e}};
    ids++;
    memcpy(id.bytes + 8, &ids, sizeof(ids));
    return id;
}

/* --- The folder --- */

void folder_init(void)
{
    ids = 0;
}

struct folder *folder_open(const struct fs *fs, int32_t node_id, bool trust, int64_t wall_ms)
{
    static const char *const path = FOLDER_PATH;
    struct replicas_options options = {.node_id = node_id,
                                       .incarnation = {{1}},
                                       .log_dirs = &path,
                                       .log_dirs_count = 1,
                                       .recovery_threads = 1,
                                       .journal.unit = FOLDER_JOURNAL_UNIT,
                                       .open_files_max = OPEN_FILES_MAX};
    struct replicas *rs;
    now_ms = wall_ms;
    if (fs->make_dir(fs->arg, path) != 0 || replicas_open(&options, fs, &rs) != ERR_NONE)
        return nullptr;
    rs->dirs[0].clean = rs->dirs[0].clean || trust;
    CHECK(loading_run(rs->loading));
    loading_free(rs->loading);
    rs->loading = nullptr;
    struct folder *f = mem_zalloc(sizeof(*f));
    f->replicas = rs;
    return f;
}

void folder_free(struct folder *f)
{
    if (f == nullptr)
        return;
    f->replicas->dirs[0].clean = false; /* otherwise the clean marker would be written again */
    replicas_close(f->replicas);
    free(f);
}

bool folder_is_clean(const struct folder *f)
{
    return f->replicas->dirs[0].clean;
}

int64_t folder_clean_epoch(const struct folder *f)
{
    return replicas_clean_epoch(f->replicas);
}

struct journal_place folder_journal_place(const struct folder *f)
{
    return writer_place(&f->replicas->dirs[0]);
}

/* --- Its replicas --- */

static struct replica_entry *find(const struct folder *f, const struct folder_replica *which)
{
    struct replica_key key = replica_key(which->topic_id, which->index);
    return map_find(&f->replicas->table, MAP_KEY(key));
}

bool folder_has(const struct folder *f, const struct folder_replica *which)
{
    return find(f, which) != nullptr;
}

static enum folder_fate fate_of(void *arg, struct uuid topic_id, int32_t index)
{
    (void)index;
    return uuid_equal(topic_id, *(const struct uuid *)arg) ? FOLDER_SERVED : FOLDER_UNKNOWN;
}

void folder_sort_out(struct folder *f, struct uuid topic_id)
{
    strays_sort_out(f->replicas, fate_of, &topic_id);
}

void folder_expect(struct folder *f, const struct folder_replica *which, bool lost)
{
    replicas_expect(f->replicas, which->topic, which->topic_id, which->index, lost);
}

bool folder_misses_any(struct folder *f)
{
    return replicas_miss_any(f->replicas);
}

void folder_report(struct folder *f, struct uuid topic_id, int32_t index, struct log_report *out)
{
    replicas_report(f->replicas, topic_id, index, out);
}

enum error_code folder_get(struct folder *f, const struct folder_replica *which, int64_t wall_ms,
                           struct partition **out)
{
    struct replicas *rs = f->replicas;
    struct replica_key key = replica_key(which->topic_id, which->index);
    struct replica_entry *e = find(f, which);
    enum error_code err = ERR_NONE;
    now_ms = wall_ms;
    *out = nullptr;
    if (e == nullptr) {
        e = replica_entry_new(rs, 0, which->topic, which->topic_id, which->index);
        err = replica_open_log(e, which->config);
        if (err != ERR_NONE) {
            replica_unref(&e->base);
            return err;
        }
        map_put(&rs->table, MAP_KEY(key), e);
        rs->dirs[0].replicas_count++;
    }
    *out = e->base.partition;
    return *out != nullptr ? ERR_NONE : ERR_KAFKA_STORAGE_ERROR;
}

enum error_code folder_retry(struct folder *f, const struct folder_replica *which,
                             const struct partition_state *state, int64_t wall_ms,
                             struct partition **out)
{
    struct replica_entry *e = find(f, which);
    if (e == nullptr)
        return folder_get(f, which, wall_ms, out);
    now_ms = wall_ms;
    mutex_lock(&e->base.lock);
    e->write_caching = which->config->write_caching;
    enum error_code err = replica_recover(e, state, which->config);
    mutex_unlock(&e->base.lock);
    *out = e->base.partition;
    return err;
}

bool folder_is_damaged(const struct folder *f, const struct folder_replica *which)
{
    const struct replica_entry *e = find(f, which);
    return e != nullptr && replica_is_damaged(e);
}

bool folder_awaits_doubt(const struct folder *f, const struct folder_replica *which)
{
    const struct replica_entry *e = find(f, which);
    return e != nullptr && e->state == REPLICA_MISSING; /* after an error it needs a restart */
}

static bool is_intact(const struct log *log, struct segment *seg)
{
    struct scrub_reading reading = {.expected_offset = seg->base_offset};
    int rc = segment_pin(seg);
    CHECK(rc == 0);
    scrub_begin(&reading, log, seg);
    while (rc >= 0 && reading.position < reading.size)
        rc = scrub_step(seg, &reading, reading.size);
    scrub_reading_deinit(&reading);
    segment_unpin(seg);
    return rc >= 0;
}

void folder_scrub(struct folder *f, const struct folder_replica *which, bool all)
{
    struct replica_entry *e = find(f, which);
    if (e->base.partition == nullptr)
        return;
    const struct log *log = partition_log(e->base.partition);
    if (!all && !log->doubted)
        return;
    for (size_t i = 0; i < log->segments.count && !replica_is_damaged(e); i++)
        if (log->doubted || !is_intact(log, log->segments.items[i]))
            e->repair.stage = REPAIR_HOPELESS;
    if (replica_is_damaged(e))
        replica_close_log(e, REPLICA_DAMAGED);
}

void folder_take_offline(struct folder *f, const struct folder_replica *which)
{
    struct replica_entry *e = find(f, which);
    if (e != nullptr && e->base.partition != nullptr)
        replica_close_log(e, REPLICA_FAILED);
}

bool folder_remove(struct folder *f, const struct folder_replica *which)
{
    struct replica_entry *e = find(f, which);
    return e == nullptr || replica_remove(e);
}

void folder_checkpoint(struct folder *f)
{
    checkpoints_write(f->replicas);
}

void folder_note_clean(struct folder *f, int64_t broker_epoch)
{
    replicas_set_broker_epoch(f->replicas, broker_epoch);
    checkpoints_write(f->replicas);
    checkpoints_mark_clean(f->replicas);
}
