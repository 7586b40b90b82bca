/*
 * Replicas with their real threads and a journal, on a disk that can lose power. Segments and the
 * journal then have what their last sync saw.
 */
#pragma once

#include <sys/stat.h>

#include "proto/base/clock.h"
#include "replication/journal/format.h"
#include "replication/log/log_journal.h"
#include "replication/replicas/recovering.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/writer.h"
#include "tests/unit/replication/fail_once.h"
#include "tests/unit/replication/replicas_fixture.h"

constexpr int JOURNAL_BYTES = 1 << 20;

struct durable {
    ino_t inode;
    struct buffer bytes;
    bool deaf; /* a sync has failed, and later ones store nothing */
};

static struct {
    struct fs fs;
    pthread_mutex_t lock;
    VEC(struct durable) files;
    _Atomic ino_t held; /* the syncs of this file wait; 0: none */
    struct replicas_options options;
    const char *dirs[2];
} disk;

static inline struct durable *durable_of(ino_t inode)
{
    FOR_EACH (f, disk.files.items, disk.files.count)
        if (f->inode == inode)
            return f;
    vec_push(&disk.files, (struct durable){.inode = inode});
    return &disk.files.items[disk.files.count - 1];
}

static inline int disk_open(void *arg, const char *path, enum fs_open_mode mode, struct fs_file *f)
{
    struct stat st;
    bool is_new = access(path, F_OK) != 0;
    int err = gate_open(arg, path, mode, f);
    pthread_mutex_lock(&disk.lock);
    if (err == 0 && is_new && fstat(f->fd, &st) == 0) {
        buffer_clear(&durable_of(st.st_ino)->bytes);
        durable_of(st.st_ino)->deaf = false;
    }
    pthread_mutex_unlock(&disk.lock);
    return err;
}

static inline int disk_sync(void *arg, struct fs_file file)
{
    struct stat st;
    CHECK(fstat(file.fd, &st) == 0);
    while (atomic_load(&disk.held) == st.st_ino)
        usleep(200);
    int err = gate_sync(arg, file);
    if (err == 0 && fail_once.lasting) /* the power went while it waited */
        return -EIO;
    pthread_mutex_lock(&disk.lock);
    CHECK(fstat(file.fd, &st) == 0);
    struct durable *f = durable_of(st.st_ino);
    f->deaf |= err != 0;
    if (!f->deaf) {
        buffer_clear(&f->bytes);
        uint8_t *to = buffer_reserve(&f->bytes, (size_t)st.st_size + 1);
        f->bytes.size = (size_t)fs_real.read(nullptr, file, to, (size_t)st.st_size, 0);
    }
    pthread_mutex_unlock(&disk.lock);
    return err;
}

static inline int journal_setup(void **state)
{
    int rc = replicas_setup(state);
    folder_in_memory();
    memset(&disk, 0, sizeof(disk));
    pthread_mutex_init(&disk.lock, nullptr);
    disk.fs = gate.fs;
    disk.fs.open = disk_open;
    disk.fs.sync = disk_sync;
    fail_once_over(&disk.fs);
    for (int i = 0; i < 2; i++) {
        snprintf(folders[i], sizeof(folders[i]), "%s/%c", test_folder, 'a' + i);
        assert_int_equal(fs_real.make_dir(nullptr, folders[i]), 0);
        disk.dirs[i] = folders[i];
    }
    disk.options = (struct replicas_options){.node_id = ME,
                                             .log_dirs = disk.dirs,
                                             .log_dirs_count = 1,
                                             .flush_threads = 2,
                                             .checkpoint_interval_ms = 3600000,
                                             .retention_check_interval_ms = 3600000,
                                             .journal.bytes = JOURNAL_BYTES,
                                             .callbacks = {.replica_failed = on_failed}};
    return rc;
}

static inline int journal_teardown(void **state)
{
    FOR_EACH (f, disk.files.items, disk.files.count)
        buffer_deinit(&f->bytes);
    vec_deinit(&disk.files);
    empty_folders();
    return replicas_teardown(state);
}

#define JOURNAL_TEST(name) TEST_WITH(name, journal_setup, journal_teardown)

static inline struct replicas *start(void)
{
    struct replicas *rs;
    assert_int_equal(replicas_open(&disk.options, &disk.fs, &rs), ERR_NONE);
    assert_true(replicas_load(rs));
    return rs;
}

/* Ends the process without another change of the disk. */
static inline void die(struct replicas *rs)
{
    fail_once.error = -EIO;
    atomic_store(&fail_once.failed, true);
    atomic_store(&fail_once.lasting, true);
    atomic_store(&disk.held, 0);
    replicas_close(rs);
    atomic_store(&fail_once.lasting, false);
    (void)fail_once_end();
}

/* A segment keeps its size, and has zeros in the place of what was not synced. */
static inline int lose(void *arg, const char *name)
{
    char path[FS_PATH_MAX];
    struct stat st;
    struct fs_file file;
    snprintf(path, sizeof(path), "%s/%s", (const char *)arg, name);
    assert_int_equal(stat(path, &st), 0);
    if (S_ISDIR(st.st_mode))
        return fs_real.list(nullptr, path, lose, path);
    struct durable *f = durable_of(st.st_ino);
    f->deaf = false;
    if (strstr(name, ".log") == nullptr && strcmp(name, JOURNAL_FILE) != 0)
        return 0;
    assert_int_equal(fs_real.open(nullptr, path, FS_WRITE, &file), 0);
    assert_int_equal(fs_real.truncate(nullptr, file, 0), 0);
    assert_int_equal(fs_real.truncate(nullptr, file, st.st_size), 0);
    assert_int_equal(fs_write_at(&fs_real, file, f->bytes.data, f->bytes.size, 0), 0);
    fs_real.close(nullptr, file);
    return 0;
}

static inline void lose_power(struct replicas *rs)
{
    die(rs);
    assert_int_equal(fs_real.list(nullptr, test_folder, lose, test_folder), 0);
}

static inline const char *in_first(const char *name)
{
    static char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", folders[0], name);
    return path;
}

/* No drain ends while the first segment of this partition cannot be synced. */
static inline void hold_drains(const char *partition)
{
    char name[64];
    struct stat st;
    snprintf(name, sizeof(name), "%s/00000000000000000000.log", partition);
    assert_int_equal(stat(in_first(name), &st), 0);
    atomic_store(&disk.held, st.st_ino);
}

/* --- Partitions --- */

#define AWAIT(condition)                                                                           \
    for (int64_t until_ms = clock_monotonic_ms() + WAIT_S * 1000; !(condition); usleep(100))       \
    assert_true(clock_monotonic_ms() < until_ms)

/* The table's reference keeps the replica. */
static inline struct replica *leader_with(struct replicas *rs, int32_t index,
                                          struct partition_config config)
{
    struct replica *r = lead_alone(rs, index, &config);
    replica_unref(r);
    return r;
}

static inline struct replica *leader(struct replicas *rs, int32_t index)
{
    return leader_with(rs, index, config_alone());
}

/* Appends a record, and waits until it is acknowledged. Returns its end offset. */
static inline int64_t acked(struct replicas *rs, struct replica *r)
{
    int64_t end = produce(rs, r);
    AWAIT(watermark_of(r) >= end);
    return end;
}

/* The same, until a record is durable only in the journal. */
static inline int64_t journaled(struct replicas *rs, struct replica *r)
{
    const struct journal_counts *counts = writer_counts(rs, replica_dir(r));
    int64_t entries = counts->of[JOURNAL_ENTRIES], end = 0;
    AWAIT((end = acked(rs, r), counts->of[JOURNAL_ENTRIES] > entries));
    return end;
}

static inline bool is_flushing(struct replica *r)
{
    mutex_lock(&r->lock);
    bool flushing = ENTRY(r)->flush != FLUSH_IDLE;
    mutex_unlock(&r->lock);
    return flushing;
}

/* Lets the next append wait in memory, as in a busy folder. */
static inline void hold_next(struct replica *r)
{
    mutex_lock(&r->lock);
    if (r->partition != nullptr)
        log_hold_appends(partition_log(r->partition), true);
    mutex_unlock(&r->lock);
}

static inline struct log_report report_of(struct replicas *rs, int32_t index)
{
    struct log_report report;
    replicas_report(rs, topic_t, index, &report);
    return report;
}

static inline void assert_whole(struct replicas *rs, int32_t index, int64_t end_offset)
{
    assert_int_equal(report_of(rs, index).condition, LOG_WHOLE);
    assert_int_equal(report_of(rs, index).end_offset, end_offset);
}
