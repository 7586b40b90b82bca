/*
 * The checkpoint files of each log folder, and the marker of a clean stop.
 *
 * The checkpoints have Apache Kafka's format: a version, the number of lines, and a line for each
 * replica with its topic, its index and an offset.
 *
 * These files name topics, but not their ids. A topic may have been deleted and created again since
 * they were written. The new log would then begin where the old one ended: its records would be
 * hidden, or taken for flushed. So Millrace has one more file, which names the id of each line's
 * topic. It also names the log, because a replica may have been removed from this node and come
 * back, and the offset where that log began:
 *
 *   t 0 6x-Xc0SbQnG3lTzVqWq5mA
 *   t 0 log 1766404183297:500:520   made (partition.metadata), offset of the first segment; -1
 *                                   if no record was on disk: then the log may begin anywhere;
 *                                   and the log start once more, which earlier versions leave out
 *
 * Earlier versions ignore the second line, and leave it out when they write the file. So if the
 * line is there, it was true when the other checkpoints were written.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/buffer.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_owner.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/replicas/writer.h"

constexpr unsigned CHECKPOINT_BYTES_MAX = 64u << 20;
#define CLEAN_MARKER       ".kafka_cleanshutdown"
#define LINE_OF_LOG        " log"
#define MARKER_EPOCH       "\"brokerEpoch\":"
#define MARKER_INCARNATION "\"incarnation\":\"" /* Millrace's own key; Apache Kafka ignores it */
#define MARKER_JOURNAL     ",\"journal\":true"  /* another one: the folder had a journal */

static const char *const NAMES[CHECKPOINT_FILES_COUNT] = {
    [CHECKPOINT_RECOVERY_POINTS] = "recovery-point-offset-checkpoint",
    [CHECKPOINT_HIGH_WATERMARKS] = "replication-offset-checkpoint",
    [CHECKPOINT_LOG_STARTS] = "log-start-offset-checkpoint",
    [CHECKPOINT_CLEANED_OFFSETS] = "cleaner-offset-checkpoint",
    [CHECKPOINT_IDS] = ".millrace-checkpoint-ids",
};

/* Parses what comes after a line's last space. NULL: it is not valid. */
typedef void *parse_value(const char *text);

static void *parse_offset(const char *text)
{
    char *end;
    int64_t offset = strtoll(text, &end, 10);
    return end == text || offset < 0 ? nullptr : (void *)(intptr_t)(offset + 1);
}

static void *parse_id(const char *text)
{
    return mem_strdup(text);
}

/* Stops at the first bad line. Logs without a line are recovered from their start. */
static void lines_parse(char *text, parse_value *parse, struct map *out)
{
    char *line = strchr(text, '\n');
    line = line ? strchr(line + 1, '\n') : nullptr;
    while (line != nullptr && line[1] != '\0') {
        char *start = line + 1;
        line = strchr(start, '\n');
        if (line != nullptr)
            *line = '\0';
        char *space = strrchr(start, ' ');
        void *value = space != nullptr ? parse(space + 1) : nullptr;
        if (value == nullptr)
            return;
        value = map_put(out, slice_of(start, (size_t)(space - start)), value);
        if (parse == parse_id)
            free(value);
    }
}

/* Returns 0 or -errno. A missing file is no error. */
static int file_read(const struct fs *fs, const struct log_dir *dir, enum checkpoint_file file,
                     struct map *out)
{
    char path[FS_PATH_MAX];
    char *text = nullptr;
    snprintf(path, sizeof(path), "%s/%s", dir->path, NAMES[file]);
    int err = fs_read_text(fs, path, &text, CHECKPOINT_BYTES_MAX);
    if (err == 0)
        lines_parse(text, file == CHECKPOINT_IDS ? parse_id : parse_offset, out);
    free(text);
    return err == -ENOENT ? 0 : err;
}

static void marker_path(const struct log_dir *dir, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/" CLEAN_MARKER, dir->path);
}

static int64_t marker_epoch(const char *text)
{
    const char *at = strstr(text, MARKER_EPOCH);
    char *end = nullptr;
    int64_t epoch = at ? strtoll(at + strlen(MARKER_EPOCH), &end, 10) : -1;
    return at != nullptr && end != at + strlen(MARKER_EPOCH) ? epoch : -1;
}

/* Reads the id of the process that closed the folder. "": an older version wrote the marker. */
static void marker_incarnation(const char *text, char out[UUID_TEXT_SIZE])
{
    const char *at = strstr(text, MARKER_INCARNATION);
    snprintf(out, UUID_TEXT_SIZE, "%s", at != nullptr ? at + strlen(MARKER_INCARNATION) : "");
}

void replicas_set_broker_epoch(struct replicas *rs, int64_t broker_epoch)
{
    atomic_store(&rs->broker_epoch, broker_epoch);
}

int64_t replicas_clean_epoch(const struct replicas *rs)
{
    int64_t epoch = rs->dirs[0].clean_epoch;
    for (int i = 1; i < rs->dirs_count; i++)
        if (rs->dirs[i].clean_epoch != epoch)
            return -1;
    return epoch;
}

bool replicas_closed_by(const struct replicas *rs, struct uuid incarnation)
{
    char text[UUID_TEXT_SIZE];
    uuid_to_text(incarnation, text);
    for (int i = 0; i < rs->dirs_count; i++)
        if (!rs->dirs[i].clean || strcmp(rs->dirs[i].closed_by, text) != 0)
            return false;
    return true;
}

int checkpoints_peek(const struct fs *fs, struct log_dir *dir)
{
    for (int i = 0; i < CHECKPOINT_FILES_COUNT; i++) {
        int err = file_read(fs, dir, i, &dir->lines[i]);
        if (err != 0)
            return err;
    }
    return 0;
}

int64_t checkpoint_written_ms(const struct fs *fs, const struct log_dir *dir,
                              enum checkpoint_file file)
{
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/%s", dir->path, NAMES[file]);
    return fs->written_ms(fs->arg, path);
}

int checkpoints_read(struct replicas *rs, struct log_dir *dir)
{
    char path[FS_PATH_MAX];
    char *text = nullptr;
    int err = checkpoints_peek(rs->fs, dir);
    if (err != 0)
        return err;
    marker_path(dir, path);
    err = fs_read_text(rs->fs, path, &text, 4096);
    dir->clean = err == 0;
    dir->clean_epoch = dir->clean ? marker_epoch(text) : -1;
    marker_incarnation(dir->clean ? text : "", dir->closed_by);
    dir->had_journal = dir->clean && strstr(text, MARKER_JOURNAL) != nullptr;
    free(text);
    if (!dir->clean)
        return err == -ENOENT ? 0 : err;
    /* The marker is removed now, so that it is missing after a crash. If it stays, the folder is
     * not used, because the next start would trust it. */
    err = rs->fs->remove(rs->fs->arg, path);
    if (err == 0)
        err = SYNC(CLEAN_MARKER_GONE, rs->fs->sync_dir(rs->fs->arg, dir->path));
    if (err != 0) {
        dir->clean = false;
        dir->clean_epoch = -1;
    }
    return err;
}

static void *line_find(const struct map *lines, struct slice topic, int32_t index,
                       const char *ending)
{
    char key[300];
    int size =
        snprintf(key, sizeof(key), SLICE_FMT " %" PRId32 "%s", SLICE_ARG(topic), index, ending);
    return map_find(lines, slice_of(key, (size_t)size));
}

int64_t checkpoint_find(const struct map *offsets, struct slice topic, int32_t index)
{
    void *value = line_find(offsets, topic, index, "");
    return value ? checkpoint_value(value) : 0;
}

const char *checkpoint_id(const struct log_dir *dir, struct slice topic, int32_t index)
{
    return line_find(&dir->lines[CHECKPOINT_IDS], topic, index, "");
}

struct checkpointed checkpoints_of(const struct log_dir *dir, struct slice topic, int32_t index,
                                   struct uuid topic_id)
{
    char id[UUID_TEXT_SIZE];
    const char *known = checkpoint_id(dir, topic, index);
    const char *log = line_find(&dir->lines[CHECKPOINT_IDS], topic, index, LINE_OF_LOG);
    int64_t made_ms = 0, first_offset = INT64_MAX, repeated = INT64_MAX;
    uuid_to_text(topic_id, id);
    if (log != nullptr &&
        sscanf(log, "%" SCNd64 ":%" SCNd64 ":%" SCNd64, &made_ms, &first_offset, &repeated) < 2)
        first_offset = INT64_MAX;
    if (known != nullptr && strcmp(known, id) != 0)
        return (struct checkpointed){.first_offset = INT64_MAX};
    /* After a clean stop this overrules the log's own file, and it has no checksum. So one wrong
     * bit must not delete records. */
    int64_t log_start = checkpoint_find(&dir->lines[CHECKPOINT_LOG_STARTS], topic, index);
    if (dir->closed_by[0] != '\0' && repeated >= 0)
        log_start = MIN(log_start, repeated);
    return (struct checkpointed){
        .first_offset = first_offset,
        .made_ms = made_ms,
        .recovery_point = checkpoint_find(&dir->lines[CHECKPOINT_RECOVERY_POINTS], topic, index),
        .high_watermark = checkpoint_find(&dir->lines[CHECKPOINT_HIGH_WATERMARKS], topic, index),
        .log_start = log_start,
        .cleaned_offset = checkpoint_find(&dir->lines[CHECKPOINT_CLEANED_OFFSETS], topic, index)};
}

/* Reads partition.metadata again, because the log was moved to another log folder. The copy there
 * has its own creation time. */
static void note_made(struct replica_entry *e)
{
    char path[FS_PATH_MAX];
    struct uuid id;
    int64_t made_ms;
    replica_folder(e, path);
    if (partition_metadata_read(e->owner->fs, path, &id, &made_ms) == 0) {
        e->checkpointed.made_ms = made_ms;
        e->checkpointed.made_in = e->log_dir;
    }
}

struct checkpointed checkpoint_of_log(struct partition *p)
{
    struct log *log = partition_log(p);
    int64_t start = log_start_offset(log), first = log_first_base_offset(log);
    int64_t recovery_point = log_tell_recovery_point(log);
    return (struct checkpointed){.first_offset = recovery_point > first ? first : -1,
                                 .recovery_point = recovery_point,
                                 .high_watermark = partition_high_watermark(p),
                                 .log_start = start > first ? start : 0,
                                 .cleaned_offset = log_cleaned_offset(log)};
}

void checkpoint_note(struct replica_entry *e)
{
    if (e->checkpointed.made_in != e->log_dir)
        note_made(e);
    struct checkpointed now = checkpoint_of_log(e->base.partition);
    now.made_ms = e->checkpointed.made_ms;
    now.made_in = e->checkpointed.made_in;
    e->checkpointed = now;
    e->start_unnoted = false;
}

void checkpoints_forget(struct log_dir *dir)
{
    MAP_FOR_EACH (entry, &dir->lines[CHECKPOINT_IDS])
        free(entry->value);
    FOR_EACH (lines, dir->lines, CHECKPOINT_FILES_COUNT)
        map_deinit(lines);
}

struct lines {
    struct buffer text;
    int count;
};

struct collected {
    int log_dir;
    struct lines lines[CHECKPOINT_FILES_COUNT];
    VEC(struct replica_entry *) truncated; /* with references; each has a truncation note */
};

static void line_add(struct lines *lines, const struct replica_entry *e, int64_t offset)
{
    buffer_printf(&lines->text, "%s %" PRId32 " %" PRId64 "\n", e->topic, e->base.index, offset);
    lines->count++;
}

static void collect(void *arg, struct replica_entry *e)
{
    struct collected *c = arg;
    struct lines *ids = &c->lines[CHECKPOINT_IDS];
    char id[UUID_TEXT_SIZE];
    uuid_to_text(e->base.topic_id, id);
    if (e->base.partition != nullptr)
        checkpoint_note(e);
    struct checkpointed said = e->checkpointed;
    if (e->base.partition != nullptr && log_has_truncation_note(partition_log(e->base.partition))) {
        atomic_fetch_add(&e->refs, 1);
        vec_push(&c->truncated, e);
    }
    /* After a crash, a log that had not reached the shelf is loaded as any other. */
    if ((state_is_removed(e->state) && e->shelved != SHELF_GOING) ||
        (e->base.partition == nullptr && MUTANT(MUTANT_OFFLINE_FORGOTTEN)))
        return;
    line_add(&c->lines[CHECKPOINT_RECOVERY_POINTS], e, said.recovery_point);
    line_add(&c->lines[CHECKPOINT_HIGH_WATERMARKS], e, said.high_watermark);
    if (said.log_start > 0)
        line_add(&c->lines[CHECKPOINT_LOG_STARTS], e, said.log_start);
    if (said.cleaned_offset > 0)
        line_add(&c->lines[CHECKPOINT_CLEANED_OFFSETS], e, said.cleaned_offset);
    buffer_printf(&ids->text, "%s %" PRId32 " %s\n", e->topic, e->base.index, id);
    ids->count++;
    if (said.first_offset == INT64_MAX)
        return; /* the replica is offline, and its log was never identified */
    buffer_printf(&ids->text, "%s %" PRId32 LINE_OF_LOG " %" PRId64 ":%" PRId64 ":%" PRId64 "\n",
                  e->topic, e->base.index, said.made_ms, said.first_offset, said.log_start);
    ids->count++;
}

/* Returns false if the file could not be written, and is unchanged. */
static bool file_write(struct replicas *rs, struct log_dir *dir, enum checkpoint_file file,
                       const struct lines *lines)
{
    struct buffer *written = &dir->written[file];
    char path[FS_PATH_MAX];
    struct buffer text = {0};
    snprintf(path, sizeof(path), "%s/%s", dir->path, NAMES[file]);
    buffer_printf(&text, "0\n%d\n", lines->count);
    buffer_append_slice(&text, buffer_slice(&lines->text));
    buffer_append(&text, "", 1);
    bool changed = text.size != written->size || memcmp(text.data, written->data, text.size) != 0;
    int rc = changed ? fs_write_text(dir->fs, path, (const char *)text.data) : 0;
    if (rc < 0 && reserve_help(rs, (int)(dir - rs->dirs)))
        rc = fs_write_text(dir->fs, path, (const char *)text.data);
    if (rc < 0)
        LOG_WARN("could not write a checkpoint, recovery will take longer", "file=%s error=\"%s\"",
                 path, strerror(-rc));
    if (rc < 0 && !fs_is_full(dir->checkpoints_error))
        dir->checkpoints_error = rc;
    if (rc < 0)
        dirs_suspect(rs, (int)(dir - rs->dirs), rc);
    if (rc < 0) /* either text may be on disk now, so the next one is written in any case */
        buffer_deinit(written);
    if (rc == 0 && changed) {
        buffer_deinit(written);
        *written = text;
        text = (struct buffer){0};
    }
    buffer_deinit(&text);
    return rc == 0;
}

/* Ends the notes about truncations, once the new checkpoints are on disk. */
static void notes_end(struct collected *c, bool stored)
{
    FOR_EACH (entry, c->truncated.items, (ptrdiff_t)c->truncated.count) {
        struct replica_entry *e = *entry;
        mutex_lock(&e->base.lock);
        if (stored && e->base.partition != nullptr && e->log_dir == c->log_dir)
            log_recovery_point_stored(partition_log(e->base.partition));
        mutex_unlock(&e->base.lock);
        replica_unref(&e->base);
    }
    vec_deinit(&c->truncated);
}

bool checkpoints_write_in(struct log_dir *dir)
{
    struct replicas *rs = dir->owner;
    struct collected c = {.log_dir = (int)(dir - rs->dirs)};
    if (dir->failed)
        return true; /* its checkpoints are still right for its replicas */
    replicas_each_in(dir, collect, &c);
    bool current = c.truncated.count == 0; /* a note may need another try */
    FOR_EACH (e, dir->left_alone.items, (ptrdiff_t)dir->left_alone.count)
        collect(&c, *e); /* no other thread knows it */
    dir->checkpoints_error = 0;
    bool all = true;
    for (int file = 0; file < CHECKPOINT_CLEANED_OFFSETS; file++)
        all = file_write(rs, dir, file, &c.lines[file]) && all;
    /* The last two are never newer than those before them. So a lower cleaned offset comes with its
     * recovery point, and a new id only if the other files were written for its log. */
    for (int file = CHECKPOINT_CLEANED_OFFSETS; file < CHECKPOINT_FILES_COUNT; file++)
        all = all && file_write(rs, dir, file, &c.lines[file]);
    FOR_EACH (lines, c.lines, CHECKPOINT_FILES_COUNT)
        buffer_deinit(&lines->text);
    notes_end(&c, all);
    return current && all;
}

bool checkpoints_write(struct replicas *rs)
{
    bool current = true;
    FOR_EACH (dir, rs->dirs, rs->dirs_count)
        current = checkpoints_write_in(dir) && current;
    return current;
}

void checkpoints_deinit(struct log_dir *dir)
{
    for (int i = 0; i < CHECKPOINT_FILES_COUNT; i++)
        buffer_deinit(&dir->written[i]);
    FOR_EACH (e, dir->left_alone.items, (ptrdiff_t)dir->left_alone.count)
        replica_unref(&(*e)->base);
    vec_deinit(&dir->left_alone);
}

void checkpoints_mark_clean(struct replicas *rs)
{
    char text[128], incarnation[UUID_TEXT_SIZE];
    uuid_to_text(rs->options.incarnation, incarnation);
    for (int i = 0; i < rs->dirs_count; i++) {
        char path[FS_PATH_MAX];
        marker_path(&rs->dirs[i], path);
        /* The marker lets the next start trust the checkpoints. */
        if (rs->dirs[i].failed || rs->dirs[i].checkpoints_error != 0)
            continue;
        snprintf(text, sizeof(text),
                 "{\"version\":0," MARKER_EPOCH "%" PRId64 "," MARKER_INCARNATION "%s\"%s}\n",
                 atomic_load(&rs->broker_epoch), incarnation,
                 writer_had_journal(rs->dirs[i].writer) ? MARKER_JOURNAL : "");
        int rc = fs_write_text(rs->fs, path, text);
        if (rc < 0)
            LOG_WARN("could not write the clean-shutdown marker", "file=%s error=\"%s\"", path,
                     strerror(-rc));
    }
}
