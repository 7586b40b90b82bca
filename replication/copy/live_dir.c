/* Tells a log that is changing from one that is damaged: damage is still there a moment later. */
#include "replication/copy/live_dir.h"

#include <errno.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "replication/copy/journal_ends.h"
#include "replication/log/files/file_names.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_start.h"
#include "replication/replicas/replicas_internal.h"

constexpr int CHECKPOINTS_AGE_MS_MAX = 1000;
constexpr int CHANGES_MAX = 100;
constexpr int DAMAGES_MAX = 3;
constexpr int PAUSE_US = 100000;

struct live_dir {
    struct log_dir dir; /* only its path and its checkpoints */
    struct journal_ends *ends;
    int64_t expires_ms; /* when the checkpoints are read again */
    int64_t cleaned_ms; /* when the cleaned offsets were written; a change also ends the wait */
};

struct live_dir *live_dir_new(const char *path)
{
    struct live_dir *d = mem_zalloc(sizeof(*d));
    d->dir.path = (char *)path;
    return d;
}

void live_dir_free(struct live_dir *d)
{
    checkpoints_forget(&d->dir);
    journal_ends_free(d->ends);
    free(d);
}

int live_dir_read_journal(struct live_dir *d, const struct fs *fs)
{
    journal_ends_free(d->ends);
    return journal_ends_read(fs, d->dir.path, &d->ends);
}

static int refresh(struct live_dir *d, const struct fs *fs)
{
    int64_t cleaned_ms = checkpoint_written_ms(fs, &d->dir, CHECKPOINT_CLEANED_OFFSETS);
    if (clock_monotonic_ms() < d->expires_ms && cleaned_ms == d->cleaned_ms)
        return 0;
    d->cleaned_ms = cleaned_ms;
    checkpoints_forget(&d->dir);
    int err = checkpoints_peek(fs, &d->dir);
    d->expires_ms = err == 0 ? clock_monotonic_ms() + CHECKPOINTS_AGE_MS_MAX : 0;
    return err;
}

/* Damage in the last segment looks like the end of the log, and a lost segment like a gap that
 * Apache Kafka's compaction left. Millrace's own folders have no such gaps. Checkpoints of an
 * earlier log of the replica are forgotten, as the node does. */
static bool lacks_records(const struct log_copy *c, struct checkpointed *said,
                          const struct log_copied *copied)
{
    struct uuid id;
    int64_t made_ms, cut_to;
    if (partition_metadata_read(c->fs, c->to, &id, &made_ms) != 0 ||
        log_read_number(c->fs, c->from, LOG_TRUNCATION_FILE, INT64_MAX, &cut_to) != 0)
        return true;
    if (copied->gaps_end > (made_ms == 0 ? said->cleaned_offset : 0))
        return true;
    if (said->first_offset != INT64_MAX && said->made_ms != made_ms)
        *said = (struct checkpointed){.first_offset = INT64_MAX};
    return cut_to == INT64_MAX && copied->end_offset < said->recovery_point;
}

/* The node may cut the log at any time, and removes this note once its checkpoint is right. So the
 * note is read before the checkpoint, and again after the copy. */
static int lower_cleaned(const struct log_copy *c, int64_t *cleaned_offset)
{
    int64_t noted;
    int err = log_read_number(c->fs, c->from, LOG_CLEANED_FILE, INT64_MAX, &noted);
    *cleaned_offset = MIN(*cleaned_offset, noted);
    return err;
}

static int copy_checked(const struct log_copy *c, struct checkpointed *said, struct log_copied *out)
{
    int err = log_copy(c, out);
    if (err != 0 || (!lacks_records(c, said, out) && lower_cleaned(c, &said->cleaned_offset) == 0))
        return err;
    err = partition_folder_remove(c->fs, c->to);
    out->write_failed = err != 0;
    return err != 0 ? err : -EBADMSG;
}

static int copy_whole(struct live_dir *d, struct slice topic, int32_t index,
                      const struct log_copy *c, struct log_copied *out, int64_t *cleaned_offset)
{
    struct log_copy with_ends = *c;
    with_ends.ends = d->ends;
    *out = (struct log_copied){0};
    for (int changes = 0, damages = 0;;) {
        *cleaned_offset = INT64_MAX;
        int err = lower_cleaned(c, cleaned_offset);
        if (err == 0)
            err = refresh(d, c->fs);
        if (err != 0)
            return err;
        struct checkpointed said = checkpoints_of(&d->dir, topic, index, c->topic_id);
        err = copy_checked(&with_ends, &said, out);
        *cleaned_offset = MIN(*cleaned_offset, said.cleaned_offset);
        bool again = (err == -EAGAIN && ++changes < CHANGES_MAX) ||
                     (err == -EBADMSG && ++damages < DAMAGES_MAX);
        if (!again)
            return err;
        d->expires_ms = 0;
        usleep(PAUSE_US);
    }
}

/* This process cannot take turns with the node, but it keeps its own pieces as small. */
int live_dir_copy(struct live_dir *d, struct slice topic, int32_t index, const struct log_copy *c,
                  struct log_copied *out, int64_t *cleaned_offset)
{
    struct disk *disk = &d->dir.disk;
    struct log_copy in_pieces = *c;
    disk_init(disk, c->fs, d->dir.path);
    atomic_store(&disk->pieces.on, true);
    in_pieces.fs = &disk->fs;
    disk_background_begin();
    int err = copy_whole(d, topic, index, &in_pieces, out, cleaned_offset);
    disk_background_end();
    disk_deinit(disk);
    return err;
}
