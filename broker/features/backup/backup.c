/* The metadata is copied first, so the logs have all records that it refers to. Its file gets its
 * final name last, so an interrupted backup is never taken for a complete one. */
#include "broker/features/backup/backup.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "broker/features/backup/places.h"
#include "broker/features/backup/tally.h"
#include "broker/features/tier/store/store_open.h"
#include "coord/image/topic_name.h"
#include "coord/quorum/quorum.h"
#include "proto/base/clock.h"
#include "proto/base/mutant.h"
#include "proto/text/progress.h"
#include "replication/copy/checksums.h"
#include "replication/copy/live_dir.h"
#include "replication/copy/noted_ends.h"
#include "replication/replicas/replicas.h"

struct backup {
    const char *dir, *earlier;
    char unfinished[FS_PATH_MAX]; /* temporary name of the metadata's file */
    struct places places;
    VEC(struct live_dir *) sources; /* one for each log folder */
    struct backup_file file;
    struct tally tally;
    int failures; /* replicas and log folders that could not be read */
};

static int open_sources(struct backup *b, int32_t node_id)
{
    FOR_EACH (dir, b->places.log_dirs.items, b->places.log_dirs.count) {
        struct folder_owner owner;
        int err = replicas_folder_owner(&fs_real, *dir, &owner);
        b->failures += place_report(err, "read a node's data in", *dir) != 0;
        if (owner.node_id >= 0 && owner.node_id != node_id) {
            fprintf(stderr, "millrace: %s belongs to node %d, but node.id is %d\n", *dir,
                    owner.node_id, node_id);
            return -EINVAL;
        }
        vec_push(&b->sources, live_dir_new(*dir));
    }
    return (size_t)b->failures < b->sources.count ? 0 : -EIO;
}

static int take_metadata(struct backup *b, int32_t node_id)
{
    snprintf(b->unfinished, sizeof(b->unfinished), "%s/" BACKUP_METADATA ".unfinished", b->dir);
    struct noted_ends *ends = noted_ends_new(b->places.log_dirs.items, b->places.log_dirs.count);
    noted_ends_read(ends, QUEUES_TOPIC);
    int64_t taken_ms = clock_wall_ms();
    int err = quorum_backup(b->places.quorum, b->unfinished);
    if (err == 0)
        err = backup_file_begin(b->unfinished, node_id, taken_ms);
    if (err == 0)
        err = backup_file_read(b->unfinished, &b->file);
    FOR_EACH (log, b->file.logs.items, b->file.logs.count)
        log->end_before =
            noted_ends_get(ends, slice_from_text(log->topic), log->partition, log->topic_id);
    noted_ends_free(ends);
    return err;
}

/* This comes after the metadata, so that no log is older than it. */
static int read_journals(struct backup *b)
{
    for (size_t i = 0; i < b->sources.count; i++) {
        const char *dir = b->places.log_dirs.items[i];
        int err = access(dir, R_OK) == 0 ? live_dir_read_journal(b->sources.items[i], &fs_real) : 0;
        if (err == -EFBIG || err == -ESTALE) {
            fprintf(stderr,
                    "millrace: too many records of %s are only in its journal, as after a power "
                    "cut; start the node first\n",
                    dir);
            return -EAGAIN;
        }
        if (err == -EBADMSG) {
            fprintf(stderr, "millrace: the journal of %s is damaged; start the node first\n", dir);
            return -EAGAIN;
        }
        b->failures += place_report(err, "read the journal in", dir) != 0;
    }
    return 0;
}

static const char *reason_of(int err)
{
    switch (err) {
    case -ENOENT:
        return "this node has no folder of it; it may have been deleted or moved just now";
    case -EBADMSG:
        return "its log is damaged on this node";
    case -EAGAIN:
        return "its segments are being replaced; if the node is stopped, start it first";
    default:
        return strerror(-err);
    }
}

/* Returns an error only if the backup cannot be written. */
static int take_log(struct backup *b, struct backup_log *log)
{
    char from[FS_PATH_MAX], to[FS_PATH_MAX], earlier[FS_PATH_MAX];
    struct log_copy copy = {.fs = &fs_real,
                            .from = from,
                            .to = to,
                            .topic_id = log->topic_id,
                            .to_backup = true,
                            .each = tally_batch,
                            .arg = &b->tally};
    struct log_copied copied = {0};
    int err = -ENOENT;
    tally_begin(&b->tally, log);
    place_of_log(b->dir, log, to);
    if (b->earlier != NULL) {
        place_of_log(b->earlier, log, earlier);
        copy.earlier = earlier;
    }
    /* Each log folder is tried twice, because the replica may move to one that was tried before. */
    for (size_t i = 0; err == -ENOENT && i < 2 * b->sources.count; i++) {
        log->disk = (int)(i % b->sources.count);
        place_of_log(b->places.log_dirs.items[log->disk], log, from);
        if (access(from, F_OK) != 0)
            continue;
        err = live_dir_copy(b->sources.items[log->disk], slice_from_text(log->topic),
                            log->partition, &copy, &copied, &log->cleaned_offset);
        if (copied.write_failed)
            return place_report(err, "write", to);
    }
    if (copied.earlier_is_damaged || err != 0)
        progress_clear();
    if (copied.earlier_is_damaged)
        fprintf(stderr, "millrace: %s is damaged, so parts of it were copied instead of linked\n",
                earlier);
    log->copied = err == 0;
    log->bytes = copied.bytes;
    b->failures += err != 0;
    if (err != 0)
        fprintf(stderr, "millrace: %s-%d is not in the backup: %s\n", log->topic, log->partition,
                reason_of(err));
    return 0;
}

static int write_checksum(const struct backup *b)
{
    struct checksums sums = {0};
    uint32_t crc;
    int err = checksum_of_file(&fs_real, b->unfinished, &crc);
    checksums_add(&sums, BACKUP_METADATA, crc);
    if (err == 0)
        err = checksums_write(&fs_real, b->dir, &sums);
    checksums_deinit(&sums);
    return err;
}

static int finish(const struct backup *b)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/" BACKUP_METADATA, b->dir);
    int err = backup_file_finish(b->unfinished, &b->file);
    if (err != 0)
        return err;
    err = write_checksum(b);
    if (err == 0)
        err = SYNC(BACKUP_NAMES, fs_real.sync_dir(NULL, b->dir));
    if (err == 0)
        err = fs_real.rename(NULL, b->unfinished, path);
    if (err == 0)
        err = SYNC(BACKUP_FINISHED, fs_real.sync_dir(NULL, b->dir));
    return place_report(err, "write", path);
}

static void print_summary(const struct backup *b)
{
    int64_t bytes = 0, in_sync = 0;
    FOR_EACH (log, b->file.logs.items, b->file.logs.count) {
        bytes += log->copied ? log->bytes : 0;
        in_sync += log->copied && log->in_sync;
    }
    printf("The backup of node %d is in %s: %.1f MB, with %" PRId64 " of the cluster's %" PRId64
           " partitions in sync.\n",
           b->file.node_id, b->dir, (double)bytes / 1e6, in_sync, b->file.partitions_count);
    if (in_sync == b->file.partitions_count)
        printf("It is enough to restore the whole cluster.\n");
    else if (b->file.brokers_count > 1)
        printf("The other partitions need backups of the other brokers.\n");
}

int backup_run(const struct config *c, const char *dir, const char *earlier)
{
    struct backup b = {.dir = dir, .earlier = earlier};
    int32_t node_id = (int32_t)config_number(c, CONFIG_NODE_ID);
    int err = places_init(&b.places, c);
    if (err == 0)
        err = open_sources(&b, node_id);
    if (err == 0)
        err = place_take(dir);
    if (err == 0 && earlier != NULL && access(earlier, F_OK) != 0)
        printf("There is no backup in %s, so everything is copied.\n", earlier);
    if (err == 0)
        err = take_metadata(&b, node_id);
    if (err == 0)
        err = read_journals(&b);
    b.tally.file = &b.file;
    for (size_t i = 0; err == 0 && i < b.file.logs.count; i++)
        err = take_log(&b, &b.file.logs.items[i]);
    progress_clear();
    if (err == 0)
        err = finish(&b);
    if (err == 0)
        print_summary(&b);
    if (err == 0 && store_is_wanted(c))
        printf("Older records of tiered topics are only in the store, which a restore needs.\n");
    FOR_EACH (source, b.sources.items, b.sources.count)
        live_dir_free(*source);
    vec_deinit(&b.sources);
    backup_file_deinit(&b.file);
    places_deinit(&b.places);
    return err == 0 && b.failures > 0 ? -EIO : err;
}
