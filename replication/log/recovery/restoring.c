/* See restoring.h. */
#include "replication/log/recovery/restoring.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/mutant.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log_journal.h"
#include "replication/log/segments/segment.h"

constexpr int PATH_SIZE = FS_PATH_MAX + 64;

/* What the folder has. */
struct look {
    const struct restoring *r;
    bool has_mark, has_successor, is_same, is_torn;
    VEC(int64_t) segments; /* ascending */
};

static const char *path_of(const struct restoring *r, const char *name, char path[PATH_SIZE])
{
    snprintf(path, PATH_SIZE, "%s/%s", r->dir, name);
    return path;
}

static int note_name(void *arg, const char *name)
{
    struct look *k = arg;
    int64_t number;
    if (log_parse_name(name, LOG_MARK_SUFFIX, &number) && number == k->r->mark)
        k->has_mark = true;
    else if (log_parse_mark(name, &number) && number >= k->r->mark)
        k->has_successor |= number / LOG_MARKS_APART == k->r->mark / LOG_MARKS_APART;
    if (log_parse_name(name, ".log", &number))
        vec_push(&k->segments, number);
    return 0;
}

static bool lacks_segment(const struct look *k, int64_t base)
{
    FOR_EACH (found, k->segments.items, (ptrdiff_t)k->segments.count)
        if (*found == base)
            return false;
    return true;
}

static int metadata_compare(struct look *k)
{
    const struct layout *l = k->r->layout;
    char path[PATH_SIZE], *text = nullptr;
    path_of(k->r, LOG_METADATA_FILE, path);
    int err = fs_read_text(k->r->fs, path, &text, LAYOUT_TEXT_BYTES_MAX);
    k->is_same = err == 0 && strcmp(text, l->metadata) == 0;
    k->is_torn = (l->flags & LAYOUT_FIRST) && !k->is_same &&
                 (err == -ENOENT || (err == 0 && strncmp(text, l->metadata, strlen(text)) == 0));
    free(text);
    return err == -ENOENT || err == -EFBIG ? 0 : err;
}

static int look(struct look *k)
{
    const struct restoring *r = k->r;
    const struct layout *l = r->layout;
    int err = r->fs->list(r->fs->arg, r->dir, note_name, k);
    if (err != 0)
        return err == -ENOENT || err == -ENOTDIR ? RESTORING_VOID : err;
    if (!k->has_mark && k->has_successor && !MUTANT(MUTANT_LEFT_MARK_RETURNS))
        return RESTORING_VOID;
    if ((!k->has_mark || (l->flags & LAYOUT_FIRST)) && (err = metadata_compare(k)) != 0)
        return err;
    if (!k->has_mark && !k->is_same && (!k->is_torn || r->is_elsewhere))
        return RESTORING_VOID;
    bool lacks = !k->has_mark || k->is_torn;
    FOR_EACH (base, l->segments.items, (ptrdiff_t)l->segments.count)
        lacks = lacks || lacks_segment(k, *base);
    return lacks ? RESTORING_LACKS_FILES : RESTORING_WHOLE;
}

int restoring_look(const struct restoring *r)
{
    struct look k = {.r = r};
    int state = look(&k);
    vec_deinit(&k.segments);
    return state;
}

/* --- Names --- */

static int remove_name(void *arg, const char *name)
{
    const struct restoring *r = arg;
    char path[PATH_SIZE];
    return r->fs->remove(r->fs->arg, path_of(r, name, path));
}

/* The folder was never synced, so the journal has all that has counted. What else is in it may be
 * from another topic of this name. */
static int empty(struct look *k)
{
    const struct restoring *r = k->r;
    int content = partition_folder_has_content(r->fs, r->dir);
    if (content <= 0)
        return content;
    vec_clear(&k->segments);
    int err = r->fs->list(r->fs->arg, r->dir, remove_name, (void *)r);
    return err == 0 ? SYNC(EMPTIED_FOLDER, r->fs->sync_dir(r->fs->arg, r->dir)) : err;
}

static int make_file(const struct restoring *r, const char *path)
{
    struct fs_file file;
    int err = r->fs->open(r->fs->arg, path, FS_CREATE, &file);
    if (err == 0)
        r->fs->close(r->fs->arg, file);
    return err;
}

/* It is written even if it seems whole: after a failed sync, the page cache has bytes that the disk
 * lacks. It is not emptied first, because another power cut would leave it torn. */
static int metadata_write(const struct restoring *r)
{
    char path[PATH_SIZE];
    struct fs_file file;
    int err = r->fs->open(r->fs->arg, path_of(r, LOG_METADATA_FILE, path), FS_CREATE, &file);
    if (err != 0)
        return err;
    err = fs_write_at(r->fs, file, r->layout->metadata, strlen(r->layout->metadata), 0);
    r->fs->close(r->fs->arg, file);
    return err;
}

static int make_files(struct look *k)
{
    const struct restoring *r = k->r;
    const struct layout *l = r->layout;
    char path[PATH_SIZE];
    int err = k->is_torn && !k->has_mark ? empty(k) : 0;
    if (err == 0 && (l->flags & LAYOUT_FIRST) && (k->is_same || k->is_torn))
        err = metadata_write(r);
    if (err == 0 && (l->flags & LAYOUT_GAPS))
        err = make_file(r, path_of(r, LOG_GAPS_FILE, path));
    if (err == 0 && (l->flags & LAYOUT_MIXED_EPOCHS))
        err = make_file(r, path_of(r, LOG_MIXED_EPOCHS_FILE, path));
    FOR_EACH (base, l->segments.items, (ptrdiff_t)l->segments.count) {
        snprintf(path, sizeof(path), "%s/%020" PRId64 ".log", r->dir, *base);
        if (err == 0 && lacks_segment(k, *base))
            err = make_file(r, path);
    }
    log_mark_path(r->dir, r->mark, path);
    return err == 0 && !k->has_mark ? make_file(r, path) : err;
}

int restoring_make_files(const struct restoring *r)
{
    struct look k = {.r = r};
    int state = look(&k);
    int err = state > RESTORING_VOID ? make_files(&k) : 0;
    vec_deinit(&k.segments);
    return err != 0 ? err : state;
}

/* --- Epochs --- */

/* The file was written at the layout's end or later. It may then know of more records. An older one
 * can name the last epoch, too, but let it begin in a gap that another leader has filled since. */
static bool is_current(const struct epochs *e, const struct layout *l)
{
    struct epoch_entry last = {.epoch = -1};
    if (l->epochs.count > 0)
        last = l->epochs.items[l->epochs.count - 1];
    if (l->epochs.count > 1 && epochs_at(e, last.start_offset - 1) == last.epoch)
        return false;
    return epochs_begin(e) >= l->end_offset || epochs_at(e, l->end_offset - 1) == last.epoch;
}

/* Notes the epochs of the batches from `position` on. Returns -EBADMSG where they end too early. */
static int note_batches(struct epochs *e, struct segment *seg, int64_t position, int64_t *end)
{
    struct batch_header h;
    int found = segment_acquire(seg);
    if (found != 0)
        return found;
    seg->size = seg->fs->size(seg->fs->arg, seg->log.file);
    segment_release(seg);
    if (seg->size < 0)
        return (int)seg->size;
    for (; (found = segment_header_at(seg, position, &h)) > 0; position += batch_size(&h)) {
        bool is_new = h.leader_epoch > epochs_latest(e, nullptr);
        int err = h.base_offset < *end ? -EBADMSG : 0;
        if (err == 0 && is_new)
            err = segment_check_batch(seg, position, &h);
        if (err != 0)
            return err;
        if (is_new)
            (void)epochs_note(e, h.leader_epoch, *end);
        *end = batch_next_offset(&h);
    }
    return found;
}

/* A flush that went past the journal may have begun another epoch since the layout. */
static int rebuild(const struct restoring *r, struct epochs *e)
{
    const struct layout *l = r->layout;
    struct look k = {.r = r};
    int64_t end = l->end_offset;
    vec_clear(&e->entries);
    FOR_EACH (entry, l->epochs.items, (ptrdiff_t)l->epochs.count)
        vec_push(&e->entries, *entry);
    int err = r->fs->list(r->fs->arg, r->dir, note_name, &k);
    FOR_EACH (base, k.segments.items, (ptrdiff_t)k.segments.count) {
        if (err != 0 || *base < l->segment)
            continue;
        end = MAX(end, *base); /* the segment before may have lost its last batches */
        struct segment *seg = segment_new(r->fs, r->dir, *base);
        err = note_batches(e, seg, *base == l->segment ? l->end_position : 0, &end);
        segment_unref(seg);
    }
    vec_deinit(&k.segments);
    return err == -EBADMSG ? 0 : err;
}

int restoring_make_epochs(const struct restoring *r)
{
    char path[PATH_SIZE];
    struct epochs e;
    epochs_init(&e, r->fs, path_of(r, LOG_EPOCHS_FILE, path));
    int err = epochs_load(&e);
    bool is_lost = err == -ENOENT || err == -EBADMSG || (err == 0 && !is_current(&e, r->layout));
    if (is_lost)
        err = rebuild(r, &e);
    if (err == 0 && (is_lost || (r->layout->flags & LAYOUT_EPOCHS)))
        err = epochs_settle(&e);
    epochs_deinit(&e);
    if (err != 0) /* opening the log rebuilds it, and an error there harms no other log */
        err = r->fs->remove(r->fs->arg, path);
    return err == -ENOENT ? 0 : err;
}
