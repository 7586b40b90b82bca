/* See verify.h. */
#include "broker/features/backup/verify.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "broker/features/backup/places.h"
#include "broker/features/backup/tally.h"
#include "proto/text/progress.h"
#include "replication/copy/checksums.h"

int verify_metadata(const char *dir)
{
    char path[FS_PATH_MAX];
    struct checksums sums;
    uint32_t crc = 0;
    snprintf(path, sizeof(path), "%s/" CHECKSUMS_FILE, dir);
    int err = checksums_read(&fs_real, dir, &sums);
    const struct file_checksum *wanted = checksums_find(&sums, BACKUP_METADATA);
    if (wanted != nullptr) {
        snprintf(path, sizeof(path), "%s/" BACKUP_METADATA, dir);
        err = checksum_of_file(&fs_real, path, &crc);
        err = err == 0 && crc != wanted->crc ? -EBADMSG : err;
    }
    checksums_deinit(&sums);
    if (err != -EBADMSG)
        return place_report(err, "read", path);
    fprintf(stderr, "millrace: %s is damaged: it does not match its checksum\n", path);
    return err;
}

int verify_copy(const struct log_copy *copy, const struct backup_log *log, struct log_copied *out)
{
    int err = log_copy(copy, out);
    if (out->write_failed)
        return place_report(err, "write", copy->to);
    if (err == 0 && out->bytes == log->bytes)
        return 0;
    if (err != 0 && err != -EBADMSG && err != -ENOENT && err != -EIO)
        return place_report(err, "read", copy->from);
    progress_clear();
    if (out->damaged_file[0] != '\0')
        fprintf(stderr, "millrace: %s is damaged: %s is changed, missing or unreadable\n",
                copy->from, out->damaged_file);
    else
        fprintf(stderr,
                "millrace: %s is damaged: %" PRId64 " of its %" PRId64 " bytes could be read\n",
                copy->from, out->bytes, log->bytes);
    return -EBADMSG;
}

static int verify_log(const char *dir, const struct backup_log *log, struct tally *tally)
{
    char from[FS_PATH_MAX];
    struct log_copy copy = {.fs = &fs_real,
                            .from = from,
                            .topic_id = log->topic_id,
                            .from_backup = true,
                            .each = tally_batch,
                            .arg = tally};
    struct log_copied copied;
    tally_begin(tally, log);
    place_of_log(dir, log, from);
    return verify_copy(&copy, log, &copied);
}

int verify_run(const char *dir)
{
    char path[FS_PATH_MAX];
    struct backup_file file;
    int64_t bytes = 0, whole = 0, damaged = 0, in_sync = 0;
    snprintf(path, sizeof(path), "%s/" BACKUP_METADATA, dir);
    int err = backup_file_read(path, &file);
    if (err != 0) {
        backup_file_deinit(&file);
        return err;
    }
    struct tally tally = tally_of(&file);
    err = verify_metadata(dir);
    FOR_EACH (log, file.logs.items, file.logs.count) {
        if (!log->copied) {
            progress_clear();
            printf("%s-%d was not copied when the backup was made.\n", log->topic, log->partition);
        } else if (verify_log(dir, log, &tally) == 0) {
            whole++;
            in_sync += log->in_sync;
            bytes += log->bytes;
        } else {
            damaged++;
        }
    }
    progress_clear();
    if (err == 0 && damaged == 0)
        printf("No damage found in the backup of node %d: %.1f MB, with %" PRId64
               " of the cluster's %" PRId64 " partitions in sync.\n",
               file.node_id, (double)bytes / 1e6, in_sync, file.partitions_count);
    else
        printf("The backup of node %d is damaged. %" PRId64 " of its %" PRId64
               " partitions are intact.\n",
               file.node_id, whole, whole + damaged);
    backup_file_deinit(&file);
    return damaged > 0 ? -EBADMSG : err;
}
