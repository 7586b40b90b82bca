/* Walks over the batches of a folder: see survey.h. */
#include "replication/log/recovery/survey.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_internal.h"
#include "replication/log/log_start.h"

/* A follower leaves a gap between segments if the offsets do not fit into one index. */
constexpr int32_t GAP_OF_A_FOLLOWER = INT32_MAX - (1 << 24);

struct walk {
    const struct survey *survey;
    VEC(int64_t) bases;
    struct epochs epochs;
    int64_t start_offset;
    int64_t last_end_max; /* a last batch that follows a gap ends here at the latest */
    struct log_place at;
    struct log_place doubt; /* before the first batch that contradicts the epochs' file */
    int64_t doubts;
    bool unlisted; /* the file has no epoch for a batch, or two */
    bool mixed;    /* the folder has LOG_MIXED_EPOCHS_FILE */
    bool disorder; /* an epoch is lower than the one before */
    uint8_t *chunk;
};

int survey_gap_is_whole(const struct survey *s, int64_t end_offset, int64_t next)
{
    if (next < end_offset || next > s->config->cleaned_offset)
        return 0;
    if (next - end_offset >= GAP_OF_A_FOLLOWER)
        return 1;
    return partition_folder_is_foreign(s->fs, s->dir);
}

static int note_base(void *arg, const char *name)
{
    struct walk *w = arg;
    int64_t base;
    if (log_parse_name(name, ".log", &base) && base >= w->survey->from)
        vec_push(&w->bases, base);
    w->mixed |= strcmp(name, LOG_MIXED_EPOCHS_FILE) == 0;
    if (strcmp(name, LOG_GAPS_FILE) == 0)
        w->last_end_max = INT64_MAX;
    return 0;
}

static void compare_epoch(struct walk *w, const struct batch_header *h)
{
    if (batch_last_offset(h) >= w->start_offset && h->leader_epoch != -1)
        w->disorder |= h->leader_epoch < w->at.last_epoch;
    if (w->mixed || !epochs_contradict(&w->epochs, w->start_offset, h))
        return;
    w->unlisted |= epochs_at(&w->epochs, batch_last_offset(h)) < 0 ||
                   epochs_split(&w->epochs, w->start_offset, h);
    if (w->doubts++ == 0)
        w->doubt = w->at;
}

static int walk_batches(struct walk *w, struct segment *seg, int64_t end_offset_max)
{
    const atomic_bool *canceled = w->survey->config->canceled;
    struct batch_header h;
    int found;
    while ((found = segment_header_at(seg, w->at.position, &h)) > 0) {
        struct segment_bounds bounds = {w->at.end_offset, end_offset_max, seg->size};
        int err = segment_check_offsets(seg, w->at.position, &h, &bounds);
        if (err == 0 &&
            (w->survey->checksums || epochs_contradict(&w->epochs, w->start_offset, &h)))
            err = segment_check_crc(seg, w->at.position, &h, w->chunk);
        if (err == 0 && canceled != nullptr && atomic_load(canceled))
            err = -ECANCELED;
        if (err != 0)
            return err;
        compare_epoch(w, &h);
        w->at.position += batch_size(&h);
        w->at.end_offset = batch_next_offset(&h);
        w->at.last_epoch = h.leader_epoch;
    }
    return found;
}

static int walk_segment(struct walk *w, size_t i)
{
    const struct survey *s = w->survey;
    int64_t base = w->bases.items[i];
    int whole =
        i == 0 || base == w->at.end_offset ? 1 : survey_gap_is_whole(s, w->at.end_offset, base);
    if (whole <= 0)
        return whole < 0 ? whole : -EBADMSG;
    w->at = (struct log_place){base, 0, base, w->at.last_epoch};
    struct segment *seg = segment_new(s->fs, s->dir, base);
    int err = segment_acquire(seg);
    if (err == 0) {
        seg->size = s->fs->size(s->fs->arg, seg->log.file);
        err = seg->size < 0
                  ? (int)seg->size
                  : walk_batches(w, seg,
                                 i + 1 < w->bases.count ? w->bases.items[i + 1] : w->last_end_max);
        segment_release(seg);
    }
    segment_unref(seg);
    return err;
}

static int walk_folder(struct walk *w)
{
    const struct survey *s = w->survey;
    int err = s->fs->list(s->fs->arg, s->dir, note_base, w);
    if (err == 0)
        err = log_read_number(s->fs, s->dir, LOG_START_FILE, 0, &w->start_offset);
    if (err == 0)
        err = epochs_load(&w->epochs);
    if (err == -ENOENT || err == -EBADMSG) {
        w->last_end_max = INT64_MAX; /* it may be from a backup, which has only batches */
        err = 0;
    }
    w->at = (struct log_place){-1, 0, w->start_offset, -1};
    for (size_t i = 0; err == 0 && i < w->bases.count; i++)
        err = walk_segment(w, i);
    return err;
}

int survey_run(const struct survey *s, struct surveyed *out)
{
    char path[FS_PATH_MAX];
    struct walk w = {.survey = s,
                     .last_end_max = s->config->cleaned_offset,
                     .chunk = mem_alloc(SEGMENT_CRC_CHUNK)};
    snprintf(path, sizeof(path), "%s/" LOG_EPOCHS_FILE, s->dir);
    epochs_init(&w.epochs, s->fs, path);
    int err = walk_folder(&w);
    *out = (struct surveyed){.end = w.at, .damaged = err == -EBADMSG, .epochs_from = INT64_MAX};
    if (w.doubts > 1 && w.disorder) {
        out->epochs = SURVEY_EPOCHS_UNSURE;
    } else if (w.unlisted || w.doubts > 1) {
        out->epochs = SURVEY_EPOCHS_FILE_WRONG;
        out->epochs_from = w.doubt.end_offset;
    } else if (w.doubts == 1) {
        out->epochs = w.disorder ? SURVEY_EPOCHS_BATCH_WRONG : SURVEY_EPOCHS_ONE_WRONG;
        out->end = w.doubt;
        out->damaged = true;
    }
    epochs_deinit(&w.epochs);
    vec_deinit(&w.bases);
    free(w.chunk);
    return err == -EBADMSG ? 0 : err;
}

int log_peek(const char *dir, const struct fs *fs, const struct log_config *config,
             struct log_peek *out)
{
    struct survey survey = {.fs = fs, .dir = dir, .config = config, .checksums = true};
    struct surveyed found;
    struct uuid id;
    int64_t made_ms;
    *out = (struct log_peek){0, -1};
    int err = partition_metadata_read(fs, dir, &id, &made_ms);
    if (err == -ENOENT || err == -EBADMSG)
        return 0; /* log_open() sets such a folder aside */
    if (err == 0)
        err = survey_run(&survey, &found);
    if (err == 0)
        *out = (struct log_peek){found.end.end_offset, found.end.last_epoch};
    return err;
}
