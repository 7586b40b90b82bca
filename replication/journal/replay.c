/*
 * Reads the journal from its beginning to its end. The order of the entries does not matter: each
 * has its place in a segment, and none contradicts another. So a replay can be repeated, and the
 * blocks after a damaged one are used, too.
 *
 * The layouts are gathered on the way. If a folder lacks files that its layout names, they are
 * made, and the journal is read once more.
 */
#include "replication/journal/replay.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/map.h"
#include "proto/base/mutant.h"
#include "replication/log/files/file_names.h"
#include "replication/log/log_journal.h"
#include "replication/log/log_parts.h"
#include "replication/log/recovery/restoring.h"
#include "replication/log/segments/owed.h"

constexpr int UNCACHE_BYTES = 8 << 20; /* what was read would push records out of the page cache */
constexpr int RUNS_BYTES = 16 << 20;   /* each segment's run may reach an equal part of this */

/* Entries that follow each other in a segment. A write for each would take most of the time. */
struct run {
    struct segment *seg; /* NULL: its entries are void */
    int64_t position;
    struct buffer bytes;
};

/* The layouts of a folder's newest mark. The log has left the earlier ones, or is another. */
struct folder {
    int64_t mark, number; /* of the last block with one of them */
    struct layout layout;
    bool counts;
};

struct replay {
    const struct journal_place *place;
    journal_visit *each; /* for what the segments lack; NULL: the entries are written */
    void *arg;
    struct fs_file file;
    struct journal_header header;
    const char *damage; /* NULL: none */
    struct buffer block, compared, key;
    VEC(struct journal_numbers) numbers; /* of the blocks */
    struct map runs;                     /* mark, base offset and folder -> struct run */
    struct map folders;                  /* name -> struct folder */
    struct map marks;                    /* mark / LOG_MARKS_APART -> the last one in any folder */
    struct drain drain;                  /* has the references */
    int64_t entries, bytes;
};

/* An entry is void if its mark is gone, or retention has deleted its segment. */
static int run_of(struct replay *r, const struct journal_entry *entry, struct run **out)
{
    const struct fs *fs = r->place->fs;
    char dir[FS_PATH_MAX], path[FS_PATH_MAX];
    int64_t numbers[] = {entry->mark, entry->segment};
    r->key.size = 0;
    buffer_append(&r->key, numbers, sizeof(numbers));
    buffer_append_slice(&r->key, entry->folder); /* successors of version 2's marks can be equal */
    if ((*out = map_find(&r->runs, buffer_slice(&r->key))) != nullptr)
        return 0;
    snprintf(dir, sizeof(dir), "%s/" SLICE_FMT, r->place->dir, SLICE_ARG(entry->folder));
    struct segment *seg = segment_new(fs, dir, entry->segment);
    log_mark_path(dir, entry->mark, path);
    int err = MUTANT(MUTANT_MARKS_IGNORED) ? 0 : fs_find_file(fs, path);
    segment_path(seg, ".log", path);
    if (err == 0)
        err = fs_find_file(fs, path);
    if (err == 0)
        vec_push(&r->drain.segments, (struct drained){.seg = seg});
    else
        segment_unref(seg);
    *out = mem_zalloc(sizeof(**out));
    (*out)->seg = err == 0 ? seg : nullptr;
    (void)map_put(&r->runs, buffer_slice(&r->key), *out);
    return err == -ENOENT || err == -ENOTDIR ? 0 : err;
}

static int run_write(struct run *run)
{
    struct segment *seg = run->seg;
    int err = segment_acquire(seg);
    if (err == 0) {
        err = fs_write_at(seg->fs, seg->log.file, run->bytes.data, run->bytes.size, run->position);
        file_cache_wrote(seg->files, &seg->log);
        segment_release(seg);
    }
    if (err != 0)
        LOG_ERROR("cannot write an entry of the journal", "segment=%s reason=\"%s\"", seg->path,
                  strerror(-err));
    buffer_deinit(&run->bytes);
    return err;
}

/* The batches are written even if the segment seems to have them. After a failed sync, the page
 * cache has bytes that the disk lacks. */
static int entry_write(struct replay *r, struct run *run, const struct journal_entry *entry)
{
    r->entries++;
    r->bytes += (int64_t)entry->batches.size;
    bool follows = entry->position == run->position + (int64_t)run->bytes.size;
    int err = follows || run->bytes.size == 0 ? 0 : run_write(run);
    run->position = entry->position - (int64_t)run->bytes.size;
    buffer_append_slice(&run->bytes, entry->batches);
    return err == 0 && run->bytes.size > RUNS_BYTES / r->runs.count ? run_write(run) : err;
}

/* Returns 1 if the segment lacks the batches, 0 or -errno. */
static int segment_lacks(struct replay *r, struct segment *seg, const struct journal_entry *entry)
{
    char path[FS_PATH_MAX];
    struct fs_file file;
    size_t size = entry->batches.size;
    uint8_t *bytes = buffer_reserve(&r->compared, size);
    segment_path(seg, ".log", path);
    int err = seg->fs->open(seg->fs->arg, path, FS_READ, &file);
    if (err != 0)
        return err;
    int64_t got = seg->fs->read(seg->fs->arg, file, bytes, size, entry->position);
    seg->fs->close(seg->fs->arg, file);
    return got < 0 ? (int)got : !slice_equal(slice_of(bytes, (size_t)got), entry->batches);
}

/* A running node may have cut or deleted the segment meanwhile. Then its mark or its file is
 * gone. */
static int entry_compare(struct replay *r, struct segment *seg, const struct journal_entry *entry)
{
    char dir[FS_PATH_MAX], path[FS_PATH_MAX];
    int lacks = segment_lacks(r, seg, entry);
    if (lacks <= 0)
        return lacks == -ENOENT ? 0 : lacks;
    fs_folder_of(seg->path, dir);
    log_mark_path(dir, entry->mark, path);
    return fs_find_file(seg->fs, path) != -ENOENT ? r->each(r->arg, entry) : 0;
}

static void layout_take(struct replay *r, const struct journal_entry *entry, int64_t number)
{
    struct folder *f = map_find(&r->folders, entry->folder);
    if (f == nullptr)
        (void)map_put(&r->folders, entry->folder, f = mem_zalloc(sizeof(*f)));
    if (f->mark != entry->mark && number < f->number)
        return;
    if (f->mark != entry->mark)
        layout_deinit(&f->layout);
    f->mark = entry->mark;
    f->number = MAX(f->number, number);
    if (layout_merge(&f->layout, entry->batches) != 0)
        r->damage = "an entry is not understood";
}

static int entries_use(struct replay *r, struct slice rest, int64_t number)
{
    struct journal_entry entry;
    struct run *run;
    int found, err = 0;
    while (err == 0 && (found = journal_entry_next(&rest, &entry)) > 0)
        if (entry.position == JOURNAL_LAYOUT)
            layout_take(r, &entry, number);
        else if ((err = run_of(r, &entry, &run)) == 0 && run->seg != nullptr)
            err = r->each ? entry_compare(r, run->seg, &entry) : entry_write(r, run, &entry);
    if (found < 0)
        r->damage = "an entry is not understood";
    return err;
}

/* Uses the block at `position`. *size is 0 if there is none that counts. */
static int block_use(struct replay *r, int64_t position, int64_t *size)
{
    const struct fs *fs = r->place->fs;
    uint8_t head[JOURNAL_BLOCK_HEAD_SIZE] = {0};
    struct journal_numbers number;
    int64_t got = fs->read(fs->arg, r->file, head, sizeof(head), position);
    size_t wanted = got > 0 ? journal_block_peek(head, &r->header, &number) : 0;
    *size = 0;
    if (wanted == 0)
        return (int)MIN(got, 0);
    uint8_t *bytes = buffer_reserve(&r->block, wanted);
    got = fs->read(fs->arg, r->file, bytes, wanted, position);
    struct slice entries =
        got == (int64_t)wanted ? journal_block_entries(slice_of(bytes, wanted)) : SLICE_NULL;
    if (slice_is_null(entries))
        return (int)MIN(got, 0);
    *size = got;
    vec_push(&r->numbers, number);
    return entries_use(r, entries, number.own);
}

static int header_load(struct replay *r, int64_t noted_id)
{
    const struct fs *fs = r->place->fs;
    uint8_t bytes[JOURNAL_HEADER_SIZE];
    int64_t got = fs->read(fs->arg, r->file, bytes, sizeof(bytes), 0);
    int err = got < 0 ? (int)got : journal_header_decode(slice_of(bytes, (size_t)got), &r->header);
    if (err == -EBADMSG) { /* blocks that do not count any more do no harm */
        r->header = (struct journal_header){.id = noted_id, .first_number = 1};
        r->damage = "its header is damaged";
        return 0;
    }
    if (err == -EPROTO)
        LOG_ERROR("a journal is from a later version", "dir=%s", r->place->dir);
    if (r->header.id != 0 && r->header.id != noted_id && noted_id != 0)
        r->damage = "it is another one than the folder relied on";
    return err;
}

static int blocks_use(struct replay *r, int64_t noted_id)
{
    int64_t unit = r->place->unit, end = r->place->fs->size(r->place->fs->arg, r->file);
    int err = end < 0 ? (int)end : header_load(r, noted_id);
    if (r->each != nullptr && r->damage != nullptr && end > unit)
        return -EBADMSG; /* only a start knows the id by which the blocks are found */
    if (end < r->header.file_size)
        r->damage = "it is cut short";
    for (int64_t at = unit, cached = 0, size; err == 0 && at < end && r->header.id != 0;) {
        err = block_use(r, at, &size);
        at += MAX((size + unit - 1) / unit, 1) * unit;
        for (; cached + UNCACHE_BYTES <= at; cached += UNCACHE_BYTES)
            r->place->fs->uncache(r->place->fs->arg, r->file, cached, UNCACHE_BYTES);
    }
    if (r->damage == nullptr &&
        !journal_is_whole(r->header.first_number, r->numbers.items, r->numbers.count))
        r->damage = "a block is damaged";
    return err;
}

/* 0, -ENOENT if there is no journal, or what r->each() or the disk returned. */
static int file_use(struct replay *r, int64_t noted_id)
{
    const struct fs *fs = r->place->fs;
    char path[FS_PATH_MAX];
    snprintf(path, sizeof(path), "%s/" JOURNAL_FILE, r->place->dir);
    int err = fs->open(fs->arg, path, FS_READ, &r->file);
    if (err != 0)
        return err;
    err = blocks_use(r, noted_id);
    MAP_FOR_EACH (each, &r->runs) {
        struct run *run = each->value;
        if (err == 0 && run->bytes.size > 0)
            err = run_write(run);
        buffer_deinit(&run->bytes);
        free(run);
    }
    fs->close(fs->arg, r->file);
    buffer_deinit(&r->block);
    buffer_deinit(&r->compared);
    buffer_deinit(&r->key);
    vec_deinit(&r->numbers);
    map_deinit(&r->runs);
    return err == -ENOENT ? -EIO : err;
}

/* --- Layouts --- */

static bool is_partition(const char *name)
{
    const char *dash = strrchr(name, '-');
    return dash != nullptr && dash[1] != '\0' && dash[1 + strspn(dash + 1, "0123456789")] == '\0';
}

static int note_mark(void *arg, const char *name)
{
    struct replay *r = arg;
    int64_t mark;
    if (!log_parse_mark(name, &mark))
        return 0;
    int64_t owner = mark / LOG_MARKS_APART, *last = map_find(&r->marks, MAP_KEY(owner));
    if (last == nullptr)
        (void)map_put(&r->marks, MAP_KEY(owner), last = mem_zalloc(sizeof(*last)));
    *last = MAX(*last, mark);
    return 0;
}

static int note_marks(void *arg, const char *name)
{
    struct replay *r = arg;
    char dir[FS_PATH_MAX];
    snprintf(dir, sizeof(dir), "%s/%s", r->place->dir, name);
    int err = r->place->fs->list(r->place->fs->arg, dir, note_mark, r);
    return fs_is_short(err) ? err : 0; /* some of these are no folders */
}

/* A log that is on the shelf, or came back as another topic, has taken its mark along. A new folder
 * of its old name must not be taken for it. */
static int marks_find(struct replay *r)
{
    const struct fs *fs = r->place->fs;
    int err = r->folders.count > 0 ? fs->list(fs->arg, r->place->dir, note_marks, r) : 0;
    return err == -ENOENT ? -EIO : err;
}

static bool is_found(const struct replay *r, int64_t mark)
{
    int64_t owner = mark / LOG_MARKS_APART;
    const int64_t *last = map_find(&r->marks, MAP_KEY(owner));
    return last != nullptr && *last >= mark;
}

typedef int folder_step(struct replay *r, struct folder *f, const struct restoring *restoring);

/* Returns the first -errno of a step, or else the highest result. */
static int folders_each(struct replay *r, folder_step *step)
{
    char dir[FS_PATH_MAX];
    int most = 0;
    MAP_FOR_EACH (each, &r->folders) {
        struct folder *f = each->value;
        if (f->layout.metadata == nullptr || MUTANT(MUTANT_LAYOUTS_IGNORED))
            continue;
        snprintf(dir, sizeof(dir), "%s/" SLICE_FMT, r->place->dir, SLICE_ARG(each->key));
        struct restoring restoring = {r->place->fs, dir, f->mark, &f->layout, is_found(r, f->mark)};
        int result = step(r, f, &restoring);
        if (result < 0 && r->each == nullptr)
            LOG_ERROR("cannot write an entry of the journal", "dir=%s reason=\"%s\"", dir,
                      strerror(-result));
        if (result < 0)
            return result == -ENOENT ? -EIO : result; /* it is not the journal that is missing */
        most = MAX(most, result);
    }
    return most;
}

static int look(struct replay *r, struct folder *f, const struct restoring *restoring)
{
    (void)r, (void)f;
    return restoring_look(restoring);
}

static int make_files(struct replay *r, struct folder *f, const struct restoring *restoring)
{
    int state = restoring_make_files(restoring);
    (void)r;
    f->counts = state > RESTORING_VOID;
    return state;
}

static int finish(struct replay *r, struct folder *f, const struct restoring *restoring)
{
    if (!f->counts)
        return 0;
    struct segment *seg = segment_new(restoring->fs, restoring->dir, f->layout.segment);
    owed_add(seg, OWED_FOLDER | OWED_EPOCHS | (f->layout.flags & LAYOUT_FIRST ? OWED_METADATA : 0));
    vec_push(&r->drain.segments, (struct drained){.seg = seg});
    return restoring_make_epochs(restoring);
}

static void replay_deinit(struct replay *r)
{
    MAP_FOR_EACH (each, &r->folders) {
        layout_deinit(&((struct folder *)each->value)->layout);
        free(each->value);
    }
    map_deinit(&r->folders);
    MAP_FOR_EACH (each, &r->marks)
        free(each->value);
    map_deinit(&r->marks);
    drain_drop(&r->drain);
}

/* Writes all that the journal has, without a sync. *segments is the number of those with
 * entries. */
static int write_all(struct replay *r, int64_t noted_id, size_t *segments)
{
    int err = file_use(r, noted_id);
    if (err == 0)
        err = marks_find(r);
    int state = err == 0 ? folders_each(r, make_files) : err;
    if (state == RESTORING_LACKS_FILES) {
        drain_drop(&r->drain);
        r->entries = r->bytes = 0;
        state = file_use(r, noted_id);
    }
    *segments = r->drain.segments.count;
    return state < 0 ? state : folders_each(r, finish);
}

/* --- A damaged journal --- */

/* Each log gets the note, because a power cut may have taken its mark. */
static int note_loss(void *arg, const char *name)
{
    const struct journal_place *place = arg;
    char dir[FS_PATH_MAX], path[FS_PATH_MAX + 32];
    if (!is_partition(name))
        return 0;
    snprintf(dir, sizeof(dir), "%s/%s", place->dir, name);
    snprintf(path, sizeof(path), "%s/" LOG_LOSS_FILE, dir);
    int err = fs_put_text(place->fs, path, ""); /* without bytes, it fits on a full disk */
    if (err == 0)
        err = SYNC(LOSS_NOTE, place->fs->sync_dir(place->fs->arg, dir));
    return err == -ENOTDIR || err == -ENOENT || err == -EACCES ? 0 : err;
}

static int doubt(const struct journal_place *place, const char *damage)
{
    LOG_ERROR("the journal of a log folder is damaged",
              "dir=%s reason=\"%s\" next=\"its logs may lack records, and report that\"",
              place->dir, damage);
    if (MUTANT(MUTANT_JOURNAL_DAMAGE_IGNORED))
        return 0;
    return place->fs->list(place->fs->arg, place->dir, note_loss, (void *)place);
}

int journal_replay(const struct journal_place *place, int64_t noted_id)
{
    struct replay r = {.place = place};
    int64_t started_ms = clock_monotonic_ms();
    size_t segments;
    int err = write_all(&r, noted_id, &segments);
    if (err == -ENOENT && noted_id == 0)
        return 0;
    if (err == -ENOENT) {
        r.damage = "it is missing";
        err = 0;
    }
    if (err == 0 && !MUTANT(MUTANT_REPLAY_UNSYNCED))
        err = drain_await(&r.drain, place->threads);
    replay_deinit(&r);
    /* Without the note, a crash has cut the journal's creation short. */
    if (err == 0 && r.damage != nullptr && (noted_id != 0 || r.header.id != 0))
        err = doubt(place, r.damage);
    if (err == 0)
        err = journal_remove(place, noted_id != 0);
    if (err == 0)
        LOG_INFO("journal replayed",
                 "dir=%s entries=%" PRId64 " bytes=%" PRId64 " segments=%zu ms=%" PRId64,
                 place->dir, r.entries, r.bytes, segments, clock_monotonic_ms() - started_ms);
    return err;
}

/* *state is the worst one of a folder. */
static int compare(const struct fs *fs, const char *dir, journal_visit *each, void *arg, int *state)
{
    struct journal_place place = {.fs = fs, .dir = dir, .unit = JOURNAL_UNIT};
    struct replay r = {.place = &place, .each = each, .arg = arg};
    int found = file_use(&r, 0);
    if (found == 0)
        found = marks_find(&r);
    *state = found == 0 ? folders_each(&r, look) : 0;
    replay_deinit(&r);
    return found == -ENOENT ? 0 : found != 0 ? found : MIN(*state, 0);
}

static int visit_none(void *arg, const struct journal_entry *entry)
{
    (void)arg, (void)entry;
    return 0;
}

/* A node that stops or starts removes the marks, but the journal before them. So files that are
 * missing must still be missed after another look. */
int journal_each_lacking(const struct fs *fs, const char *dir, journal_visit *each, void *arg)
{
    int state, found = compare(fs, dir, each, arg, &state);
    if (found == 0 && state == RESTORING_LACKS_FILES)
        found = compare(fs, dir, visit_none, nullptr, &state);
    return found == 0 && state == RESTORING_LACKS_FILES ? -ESTALE : found;
}
