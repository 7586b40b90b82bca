/* Each file of a log is damaged in each way. Whatever the log answers then must be right.
 * With EVERY_BIT=1 in the environment no bit is left out, which takes minutes. */
#include "log_fixture.h"

#include "proto/base/crc32c.h"
#include "replication/log/log_doubt.h"
#include "replication/log/recovery/index_audit.h"
#include "replication/scrub/scrub.h"

constexpr int ROUNDS = 9;
constexpr int START = 2;
constexpr int OFFSETS_MAX = 128;
constexpr int NAMES_MAX = 40;

struct file {
    char name[64];
    struct buffer bytes;
};

struct folder {
    struct file files[NAMES_MAX];
    int count;
};

static struct folder older, whole;
static struct log_config config;
static struct batch_header last_plain;
static int64_t end, middle;

/* --- The log --- */

static void append_of(struct log *log, int64_t producer_id, bool txn, int round)
{
    struct batch_builder b;
    struct buffer bytes = {0};
    int64_t offset;
    batch_builder_init(&b);
    b.header.producer_id = producer_id;
    b.header.producer_epoch = 0;
    b.header.base_sequence = 2 * round;
    b.header.attributes |= txn ? BATCH_TRANSACTIONAL : 0;
    for (int i = 0; i < 2; i++)
        batch_builder_append(&b, 1000 + 3 * round + txn, SLICE_NULL, SLICE("v"), SLICE_NULL, 0);
    assert_int_equal(batch_builder_finish(&b, CODEC_NONE, CODEC_LEVEL_DEFAULT, &bytes), 0);
    batch_builder_deinit(&b);
    assert_int_equal(log_append(log, bytes.data, bytes.size, round / 2, 1000, &offset), ERR_NONE);
    if (!txn)
        assert_int_equal(batch_header_decode(buffer_slice(&bytes), &last_plain), 0);
    buffer_deinit(&bytes);
}

static void append_round(struct log *log, int round)
{
    struct buffer bytes = {0};
    struct control_record marker = {.type = round % 3 == 1 ? CONTROL_COMMIT : CONTROL_ABORT};
    int64_t offset;
    append_of(log, 7, true, round);
    append_of(log, 8, false, round);
    batch_build_control(&bytes, 7, 0, &marker, 1000 + 3 * round + 1);
    assert_int_equal(log_append(log, bytes.data, bytes.size, round / 2, 1000, &offset), ERR_NONE);
    buffer_deinit(&bytes);
}

static int take_file(void *arg, const char *name)
{
    struct folder *folder = arg;
    char path[FS_PATH_MAX];
    struct fs_file in;
    assert_true(folder->count < NAMES_MAX);
    struct file *file = &folder->files[folder->count++];
    snprintf(file->name, sizeof(file->name), "%s", name);
    snprintf(path, sizeof(path), "%s/%s", test_folder, name);
    assert_int_equal(fs_real.open(nullptr, path, FS_READ, &in), 0);
    file->bytes.size =
        (size_t)fs_real.read(nullptr, in, buffer_reserve(&file->bytes, 4096), 4096, 0);
    fs_real.close(nullptr, in);
    return 0;
}

static void stop(struct log *log, struct folder *folder)
{
    assert_int_equal(flush(log), ERR_NONE);
    assert_int_equal(log_checkpoint(log), ERR_NONE);
    assert_int_equal(fs_real.list(nullptr, test_folder, take_file, folder), 0);
}

static void put(const char *name, struct slice bytes)
{
    char path[FS_PATH_MAX];
    struct fs_file out;
    snprintf(path, sizeof(path), "%s/%s", test_folder, name);
    assert_int_equal(fs_real.open(nullptr, path, FS_CREATE_NEW, &out), 0);
    if (bytes.size > 0)
        assert_int_equal(fs_write_at(&fs_real, out, bytes.data, bytes.size, 0), 0);
    fs_real.close(nullptr, out);
}

/* --- Its answers --- */

struct answers {
    uint32_t batch[OFFSETS_MAX];   /* the checksum of what a read from an offset begins with */
    uint32_t aborted[OFFSETS_MAX]; /* of the aborted transactions at an offset */
    int32_t epoch[OFFSETS_MAX];
    int64_t by_time[3 * ROUNDS];
    int64_t start, stable, duplicate, max_timestamp;
};

static struct answers right;
static char doing[128];

static void add_aborted(void *arg, int64_t producer_id, int64_t first_offset)
{
    *(uint32_t *)arg += (uint32_t)(producer_id * 1000 + first_offset);
}

/* Reads as a broker does. Returns 0 if the read is refused. */
static uint32_t read_one(struct log *log, int64_t offset)
{
    struct log_read_limits limits = {
        .end_offset = log_end_offset(log), .bytes_max = 100, .at_least_one = true};
    struct log_read read;
    uint8_t bytes[256];
    if (log_read(log, offset, &limits, &read) != ERR_NONE)
        return 0;
    assert_true(read.range.size > 0 && read.unchecked_size == read.range.size);
    struct scrub_reading reading = {.position = read.range.position,
                                    .expected_offset = read.first_offset};
    scrub_begin(&reading, log, read.range.owner);
    int rc = scrub_step(read.range.owner, &reading, read.range.position + read.range.size);
    scrub_reading_deinit(&reading);
    ((struct segment *)read.range.owner)->suspect |= rc < 0;
    size_t size = MIN(sizeof(bytes), (size_t)read.range.size);
    assert_int_equal(
        fs_real.read(nullptr, (struct fs_file){read.range.fd}, bytes, size, read.range.position),
        size);
    read.range.release(read.range.owner);
    return rc < 0 ? 0 : crc32c(0, bytes, size);
}

/* What is refused is 0, or -2. */
static void ask(struct log *log, struct answers *a)
{
    enum error_code err;
    int64_t time;
    int32_t epoch;
    *a = (struct answers){.start = log_start_offset(log)};
    for (int64_t offset = START; offset < MIN(end, log_end_offset(log)); offset++) {
        a->batch[offset] = read_one(log, offset);
        a->epoch[offset] = log_epoch_at(log, offset);
        log_each_aborted(log, offset, offset + 1, add_aborted, &a->aborted[offset]);
    }
    for (int i = 0; i < 3 * ROUNDS; i++)
        if (log_find_timestamp(log, 1000 + i, end, &a->by_time[i], &time, &epoch) != ERR_NONE)
            a->by_time[i] = -2;
    a->stable = log_last_stable_offset(log, end);
    a->max_timestamp = log_max_timestamp(log, &time);
    (void)log_check_producer(log, &last_plain, 0, &err, &a->duplicate, &time);
}

#define EXPECT(what)                                                                               \
    do {                                                                                           \
        if (!(what))                                                                               \
            fail_msg("%s: %s", doing, #what);                                                      \
    } while (0)

/* Reads a segment as the scrubber does. Returns where the damage is, or -1. */
static int64_t scrub(struct log *log, struct segment *seg, bool *wrong)
{
    struct index_audit audit;
    struct scrub_reading reading = {.expected_offset = seg->base_offset, .audit = &audit};
    int rc;
    scrub_begin(&reading, log, seg);
    index_audit_init(&audit, seg);
    assert_int_equal(index_audit_load(&audit), 0);
    assert_int_equal(segment_acquire(seg), 0);
    while ((rc = scrub_step(seg, &reading, seg->size)) > 0)
        continue;
    segment_release(seg);
    index_audit_end(&audit);
    *wrong = audit.wrong;
    EXPECT(rc != 0 || !audit.txns_wrong);
    index_audit_deinit(&audit);
    scrub_reading_deinit(&reading);
    return rc == 0 ? -1 : reading.position;
}

static void rebuild(struct log *log, struct segment *seg)
{
    struct segment *made;
    assert_int_equal(segment_acquire(seg), 0);
    assert_int_equal(index_rebuild(seg, seg->size, config.index_interval_bytes, &made), 0);
    assert_int_equal(index_rebuild_swap(log, seg, made), 0);
    segment_release(seg);
    segment_unref(made);
}

/* The scrubber must blame the batch that has the damage, and leave no wrong index. */
static void expect_found(struct log *log, const struct file *file, int64_t at)
{
    int64_t base = -1, begin = -1;
    struct slice batch, rest = buffer_slice(&file->bytes);
    struct batch_header h = {0};
    if (log_parse_name(file->name, ".log", &base))
        while (batch_next(&rest, &batch, &h) > 0 &&
               (begin = batch.data - file->bytes.data) + batch_size(&h) <= at)
            continue;
    FOR_EACH (seg, log->segments.items, (ptrdiff_t)log->segments.count) {
        bool wrong, own = (*seg)->base_offset == base;
        int64_t found = scrub(log, *seg, &wrong);
        EXPECT(found == (own ? begin : -1) || (own && batch_last_offset(&h) < START));
        if (found >= 0 || !wrong)
            continue;
        rebuild(log, *seg);
        EXPECT(scrub(log, *seg, &wrong) == -1 && !wrong);
    }
}

static void expect_right(struct log *log, bool refuses)
{
    struct answers got;
    ask(log, &got);
    int64_t has = log_end_offset(log);
    EXPECT(got.start == START && has <= end);
    for (int64_t offset = START; offset < has; offset++) {
        EXPECT(got.batch[offset] == right.batch[offset] || (refuses && got.batch[offset] == 0));
        EXPECT(got.epoch[offset] == right.epoch[offset]);
        EXPECT(got.aborted[offset] == right.aborted[offset] || has < end || log_is_doubted(log));
    }
    if (has < end || log_is_doubted(log))
        return;
    for (int i = 0; i < 3 * ROUNDS; i++)
        EXPECT(got.by_time[i] == right.by_time[i] || (refuses && got.by_time[i] == -2));
    EXPECT(got.stable == right.stable && got.duplicate == right.duplicate);
    EXPECT(got.max_timestamp == right.max_timestamp);
}

/* `bytes` is SLICE_NULL for a removed file. */
static void try_damage(const struct file *file, struct slice bytes, int64_t at, int bit, int how)
{
    struct log *log;
    int64_t base, recovery_point = how == 2 ? middle : end;
    bool records = log_parse_name(file->name, ".log", &base);
    snprintf(doing, sizeof(doing), "%s size=%zu at=%d bit=%d stop=%d", file->name, bytes.size,
             (int)at, bit, how);
    assert_int_equal(partition_folder_remove(&fs_real, test_folder), 0);
    assert_int_equal(fs_real.make_dir(nullptr, test_folder), 0);
    FOR_EACH (other, whole.files, whole.count)
        if (other != file || bytes.data != nullptr)
            put(other->name, other == file ? bytes : buffer_slice(&other->bytes));
    (void)strays_of(true);
    faults.synced_count = 0;
    enum error_code err =
        log_open(test_folder, &faults.fs, &config, UUID_ZERO, how == 0, recovery_point, 0, &log);
    /* Without a summary, nothing may tell whether a single batch or the epochs' file is right. */
    bool unsure = strcmp(file->name, LOG_EPOCHS_FILE) == 0;
    EXPECT(err == ERR_NONE || ((records || unsure) && err == ERR_CORRUPT_MESSAGE));
    if (log == nullptr)
        return;
    assert_int_equal(log_restore(log, START, 0), ERR_NONE);
    /* After a crash, an older log start stays until the leader tells its own. */
    if (how != 0 && at < 0 && log_start_offset(log) == START - 1)
        assert_int_equal(log_raise_start(log, START), ERR_NONE);
    bool cut = log_end_offset(log) < end;
    EXPECT(!cut || ((records || unsure) && log_end_offset(log) >= recovery_point));
    EXPECT(!cut || strays_of(false).count == 1 || at < 0);
    if (log_first_base_offset(log) == 0) /* otherwise log_start_is_whole() refuses it */
        expect_right(log, records);
    if (!cut && at >= 0)
        expect_found(log, file, at);
    log_close(log);
}

static void damage_in_each_way(struct file *file, int how, int step)
{
    struct slice bytes = buffer_slice(&file->bytes);
    try_damage(file, SLICE_NULL, -1, -1, how);
    for (size_t size = 0; size < bytes.size; size += bytes.size < 100 ? 1 : 39)
        try_damage(file, slice_of(bytes.data, size), -1, -1, how);
    FOR_EACH (old, older.files, older.count)
        if (strcmp(strchr(old->name, '.') ?: old->name, strchr(file->name, '.') ?: file->name) ==
                0 &&
            (strcmp(old->name, file->name) == 0 || (how == 0 && strstr(old->name, ".snapshot"))))
            try_damage(file, buffer_slice(&old->bytes), -1, -1, how);
    for (size_t bit = (size_t)how; bit < 8 * bytes.size; bit += (size_t)step) {
        file->bytes.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
        struct buffer damaged = {0};
        buffer_append_slice(&damaged, bytes);
        file->bytes.data[bit / 8] ^= (uint8_t)(1 << bit % 8);
        try_damage(file, buffer_slice(&damaged), (int64_t)bit / 8, (int)(bit % 8), how);
        buffer_deinit(&damaged);
    }
}

LOG_TEST(no_damage_to_one_file_gives_a_wrong_answer)
{
    char in_memory[] = "/dev/shm/millrace-log-XXXXXX"; /* it makes many thousands of files */
    if (mkdtemp(in_memory) != nullptr && rmdir(test_folder) == 0)
        snprintf(test_folder, sizeof(test_folder), "%s", in_memory);
    config = small_segments();
    config.segment_bytes = 800;
    config.index_interval_bytes = 100;
    struct log *log = open_new(&config);
    for (int round = 0; round < ROUNDS; round++) {
        append_round(log, round);
        if (round != ROUNDS - 2)
            continue;
        assert_int_equal(log_raise_start(log, START - 1), ERR_NONE);
        stop(log, &older);
        middle = log_end_offset(log);
    }
    assert_int_equal(log_raise_start(log, START), ERR_NONE);
    stop(log, &whole);
    end = log_end_offset(log);
    log_close(log);
    log = reopen(&config, true, end);
    assert_true(log->segments.count >= 3 && !log->recovery.reindexed);
    ask(log, &right);
    log_close(log);
    int step = getenv("EVERY_BIT") != nullptr ? 1 : 67;
    FOR_EACH (file, whole.files, whole.count)
        for (int how = 0; how < 3 && strcmp(file->name, LOG_METADATA_FILE) != 0; how++)
            damage_in_each_way(file, how, strcmp(file->name, LOG_EPOCHS_FILE) == 0 ? 1 : step);
    for (int i = 0; i < NAMES_MAX; i++) {
        buffer_deinit(&whole.files[i].bytes);
        buffer_deinit(&older.files[i].bytes);
    }
}
