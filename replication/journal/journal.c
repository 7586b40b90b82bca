/*
 * The journal of a log folder makes the small flushes of many partitions durable with one sync.
 *
 * Without it, a thousand busy partitions need a thousand syncs of different files, and each record
 * waits for its turn. One log for all partitions would avoid that, too, but segments would no
 * longer be Kafka's files, and a read would no longer be one range of a file. So the batches are
 * written twice: to their segments, which are synced later, and to the journal, which is synced
 * now. That pays unless bytes are the limit (costs.h). A running node never reads the journal.
 *
 * The usual path. journal_add() copies the batches of a flush, with their segment and position,
 * into a block. journal_commit() writes the blocks and syncs once; those flushes count from then
 * on. The file is a ring. To free room, a drain syncs the segments of all blocks so far, and only
 * then does the header say that these blocks are void. So at any moment a flushed batch is in a
 * synced segment, or in a block that counts.
 *
 * What can go wrong:
 *
 * - The power fails. The next start writes each entry to its place in its segment, before any log
 *   is opened (replay.c). That can be repeated, because an entry is only bytes and their place. A
 *   block never shares a page with an earlier one, so a torn write can harm only the newest commit,
 *   which nobody has counted.
 * - The power fails, and takes a new segment, epoch or mark with it, which were not synced. A flush
 *   that brings one of them also gives the journal the folder's layout (../log/layout.h). The
 *   next start makes the files again. Only the name of a new folder is synced, beside the journal
 *   and once for all of them. Otherwise a folder that is missing might never have been deleted.
 * - A log is truncated or compacted, and other bytes get the place of an entry. A replay would undo
 *   that. So an entry counts only under the log's mark, and the log first syncs its files and
 *   replaces the mark (../log/log_journal.h).
 * - The journal is full, or its write or sync fails. Those flushes sync their own segments instead.
 *   A failed journal takes nothing more.
 * - The log folder's sync fails. That is the error of the new logs, as it is without the journal.
 * - A drain cannot sync a segment. The journal may then have the only good copy on this disk. So
 *   all entries stay for the next start, and that log fails.
 * - The file is lost, or older software opens the folder. Either would miss flushed records without
 *   noticing. So meta.properties names the journal for as long as it may have entries.
 */
#include "replication/journal/journal.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/base/rng.h"
#include "replication/journal/format.h"
#include "replication/journal/stale.h"
#include "replication/log/log_journal.h"
#include "replication/log/segments/segment.h"

constexpr int ENTRIES_MAX = 9; /* of a flush */
constexpr int HUGE_PAGE = 2 << 20;
constexpr int FIRST_UNITS = 256; /* the file's first size */
constexpr int FILL_UNITS = 64;   /* zeros ahead of the head */
constexpr int ERASE_UNITS = 64;  /* at a time, because the next commit waits for them */
constexpr int SMALL_UNITS = 16;  /* only such commits gain from the zeros */
/* A sync waits several times for all that the disk has queued. Beside a drain, the journal keeps
 * its share of the disk only with large commits. */
constexpr int COMMIT_UNITS = 4096;

/* What was added since the last commit. */
struct commit {
    int64_t entries;
    int64_t bytes; /* that were written */
    int error;     /* of a write */
    bool has_new_log;
    int names_error; /* of the log folder's sync, which a new log needs */
};

struct journal {
    struct journal_place place;
    struct journal_counts *counts;
    struct fs_file file;
    struct journal_header header; /* as it is on disk */
    struct ring ring;
    struct ring drained; /* the ring when the last drain began */
    struct stale stale;
    int64_t erased_number; /* not 0: the blocks before this one are erased without waiting */
    int64_t filled_size;   /* the file has disk blocks up to here */
    struct buffer block;   /* the next one; aligned, and so large that it never moves */
    bool direct; /* blocks are written past the page cache, which would cost more than the write */
    struct commit commit;
    int64_t unsynced_number; /* all blocks before this one are on disk */
    struct drain next;       /* has no threads yet */
    int64_t drains;          /* the number of the next drain */
    bool undrained;          /* a commit was made since the last drain began */
    int64_t last_mark;
    atomic_bool broken;
    int kept; /* -errno of a segment's sync: the entries must stay */
};

static void file_path(const struct journal_place *place, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/" JOURNAL_FILE, place->dir);
}

static int header_store(const struct fs *fs, struct fs_file file, const struct journal_header *h)
{
    uint8_t bytes[JOURNAL_HEADER_SIZE];
    journal_header_encode(h, bytes);
    int err = fs_write_at(fs, file, bytes, sizeof(bytes), 0);
    return err == 0 ? SYNC(JOURNAL_HEADER, fs->sync(fs->arg, file)) : err;
}

/* The header is too short for a direct write. */
static int header_change(struct journal *j, struct journal_header h)
{
    const struct fs *fs = j->place.fs;
    CHECK(!j->direct || fs->direct(fs->arg, j->file, false) == 0);
    int err = header_store(fs, j->file, &h);
    j->direct = fs->direct(fs->arg, j->file, true) == 0;
    if (err == 0)
        j->header = h;
    return err;
}

/* The header names the file's size before a block relies on it. So a start can tell a file that was
 * cut short. */
static int grow(struct journal *j, int64_t end)
{
    const struct fs *fs = j->place.fs;
    struct journal_header h = j->header;
    h.file_size = MIN(MAX(2 * end, FIRST_UNITS * j->ring.unit), j->ring.limit);
    int err = fs->truncate(fs->arg, j->file, h.file_size);
    if (err != 0)
        return err;
    err = SYNC(JOURNAL_SIZE, fs->sync(fs->arg, j->file));
    return fs_error_final(err == 0 ? header_change(j, h) : err);
}

/* --- Opening and closing --- */

static int64_t new_id(void)
{
    struct uuid random = rng_system_uuid();
    struct rng rng;
    rng_init(&rng, wire_load(random.bytes, 8) ^ wire_load(random.bytes + 8, 8));
    return (int64_t)(rng_next(&rng) >> 2) + 1; /* the marks count on from it */
}

int journal_open(const struct journal_place *place, int64_t bytes_max,
                 struct journal_counts *counts, struct journal **out)
{
    const struct fs *fs = place->fs;
    char path[FS_PATH_MAX];
    struct journal *j = mem_zalloc(sizeof(*j));
    j->block.capacity = JOURNAL_BLOCK_BYTES_MAX;
    j->block.data = aligned_alloc(HUGE_PAGE, j->block.capacity);
    CHECK(j->block.data != nullptr);
    /* A disk takes only so many separate pages in one write. */
    (void)madvise(j->block.data, j->block.capacity, MADV_HUGEPAGE);
    j->place = *place;
    j->counts = counts;
    j->header = (struct journal_header){.id = new_id(), .first_number = 1};
    j->filled_size = place->unit;
    j->drains = j->unsynced_number = 1;
    j->last_mark = j->header.id - j->header.id % LOG_MARKS_APART;
    ring_init(&j->ring, place->unit, bytes_max);
    stale_init(&j->stale, place->unit);
    file_path(place, path);
    (void)fs->remove(fs->arg, path); /* a sync of the earlier try's file may have failed */
    int err = fs->open(fs->arg, path, FS_CREATE_NEW, &j->file);
    if (err == 0)
        err = header_change(j, j->header);
    if (err == 0)
        err = grow(j, 0); /* or the first commit would wait for it */
    if (err == 0)
        err = SYNC(JOURNAL_NAME, fs->sync_dir(fs->arg, place->dir));
    if (err == 0)
        err = place->note(place->arg, j->header.id);
    *out = err == 0 ? j : nullptr;
    if (err != 0)
        journal_free(j);
    return err;
}

/* Without the note, older software opens the folder, and may cut logs whose marks it does not know.
 * So no entry may outlive the note, even if the removal is not durable. */
int journal_remove(const struct journal_place *place, bool noted)
{
    const struct fs *fs = place->fs;
    char path[FS_PATH_MAX];
    struct fs_file file;
    file_path(place, path);
    int err = fs->open(fs->arg, path, FS_WRITE, &file);
    if (err == 0) {
        err = header_store(fs, file, &(struct journal_header){.first_number = INT64_MAX});
        fs->close(fs->arg, file);
    }
    if (err != 0 && err != -ENOENT)
        return err;
    err = noted ? place->note(place->arg, 0) : 0;
    if (err == 0)
        (void)fs->remove(fs->arg, path);
    return fs_is_full(err) ? 0 : err; /* the note stays, and so does the empty file */
}

int journal_close(struct journal *j)
{
    int err = MUTANT(MUTANT_JOURNAL_NOT_DRAINED) ? 0 : drain_await(&j->next, j->place.threads);
    drain_drop(&j->next);
    if (j->kept == 0)
        j->kept = err;
    atomic_store(&j->broken, true);
    return j->kept != 0 ? j->kept : journal_remove(&j->place, true);
}

void journal_free(struct journal *j)
{
    if (j == nullptr)
        return;
    drain_drop(&j->next);
    if (j->file.fd >= 0)
        j->place.fs->close(j->place.fs->arg, j->file);
    buffer_deinit(&j->block);
    stale_deinit(&j->stale);
    free(j);
}

int64_t journal_new_mark(struct journal *j)
{
    return j->last_mark += LOG_MARKS_APART;
}

bool journal_is_broken(const struct journal *j)
{
    return atomic_load(&j->broken);
}

static void give_up(struct journal *j, const char *doing, int err)
{
    atomic_store(&j->counts->of[JOURNAL_FAILED], 1);
    if (!atomic_exchange(&j->broken, true))
        LOG_ERROR("the journal of a log folder failed",
                  "dir=%s doing=\"%s\" reason=\"%s\" next=\"each log is synced by itself\"",
                  j->place.dir, doing, strerror(-err));
}

/* --- Blocks --- */

static struct journal_entry entry_of(const struct log_flush *flush)
{
    const struct segment *seg = flush->segments[0];
    const char *end = strrchr(seg->path, '/');
    const char *slash = memrchr(seg->path, '/', (size_t)(end - seg->path));
    const char *name = slash != nullptr ? slash + 1 : seg->path;
    return (struct journal_entry){.folder = slice_of(name, (size_t)(end - name)),
                                  .mark = flush->mark,
                                  .segment = seg->base_offset,
                                  .position = flush->position,
                                  .batches.size = (size_t)(flush->end_position - flush->position)};
}

/* Returns the entries of a flush with changes: one for each segment, and then the layout. */
static int entries_of(const struct log_flush *flush, struct journal_entry out[ENTRIES_MAX])
{
    int count = flush->segments_count;
    out[count] = entry_of(flush);
    for (int i = 0; i < count; i++) {
        const struct log_change *change = &flush->changes->of[i];
        out[i] = out[count];
        out[i].segment = ((const struct segment *)flush->segments[i])->base_offset;
        out[i].position = change->position;
        out[i].batches.size = (size_t)(change->end_position - change->position);
    }
    out[count].position = JOURNAL_LAYOUT;
    out[count].batches = buffer_slice(&flush->changes->layout);
    return count + 1;
}

/* Batches that are not held come from the page cache. If the kernel has failed to write a page and
 * dropped it, they are wrong, and only a sync of the segment tells the error. */
static bool batches_add(struct journal *j, struct segment *seg, const struct journal_entry *entry)
{
    uint8_t *to = journal_entry_add(&j->block, entry);
    size_t size = held_copy(seg, entry->position, entry->batches.size, to);
    struct slice rest = slice_of(to, size), batch;
    struct batch_header h;
    if (size > 0 &&
        seg->fs->read(seg->fs->arg, seg->log.file, to, size, entry->position) != (int64_t)size)
        return false;
    while (batch_next(&rest, &batch, &h) > 0)
        if (!batch_crc_matches(batch))
            return false;
    atomic_fetch_add(&seg->piled_bytes, (int64_t)entry->batches.size);
    return rest.size == 0;
}

/* A sync takes twice as long if the file system must also store new disk blocks. So they are
 * allocated many at a time: zeros follow the block at `position`. */
static void fill(struct journal *j, int64_t position)
{
    int64_t size = (int64_t)j->block.size, end = position + size;
    if (end <= j->filled_size || j->commit.bytes + size > SMALL_UNITS * j->ring.unit)
        return;
    size_t zeros = (size_t)MIN(FILL_UNITS * j->ring.unit, j->header.file_size - end);
    memset(buffer_reserve(&j->block, zeros), 0, zeros);
    j->block.size += zeros;
}

static int block_put(struct journal *j, int64_t position)
{
    const struct fs *fs = j->place.fs;
    int err = fs_write_at(fs, j->file, j->block.data, j->block.size, position);
    if (err != -EINVAL || !j->direct)
        return err;
    CHECK(fs->direct(fs->arg, j->file, false) == 0);
    j->direct = false;
    return fs_write_at(fs, j->file, j->block.data, j->block.size, position);
}

/* Without a sync. An error is kept for the commit. */
static void block_write(struct journal *j)
{
    struct journal_numbers n = {.own = j->ring.next_number, .commit = j->unsynced_number};
    journal_block_seal(&j->block, j->header.id, n, j->place.unit);
    int64_t size = (int64_t)j->block.size, position = ring_place(&j->ring, size);
    struct ring_run run = {position, position + size};
    int err = position + size > j->header.file_size ? grow(j, position + size) : 0;
    if (err == 0) {
        fill(j, position);
        err = block_put(j, position);
        if (err != 0) /* a part of it may be there */
            stale_add(&j->stale, run);
    }
    if (err == 0) {
        stale_remove(&j->stale, run);
        j->filled_size = MAX(j->filled_size, position + (int64_t)j->block.size);
        ring_wrote(&j->ring, size);
        j->commit.bytes += size;
    }
    j->commit.error = err;
    buffer_clear(&j->block);
}

static void drain_later(struct journal *j, struct segment *seg)
{
    if (seg->drain == j->drains)
        return;
    seg->drain = j->drains;
    segment_ref(seg);
    vec_push(&j->next.segments, (struct drained){.seg = seg});
}

/* The limit keeps unsynced files from piling up. A flush that closes a segment is spared: that file
 * will cost one sync, and the flush without the journal would need five. */
static bool has_too_many(const struct journal *j, const struct log_flush *flush)
{
    const struct segment *seg = flush->segments[0];
    return j->place.segments_max > 0 && j->next.segments.count >= j->place.segments_max &&
           flush->segments_count == 1 && seg->drain != j->drains;
}

/* Whether the block can grow by `size` bytes that come from this flush. */
static bool has_room(struct journal *j, const struct log_flush *flush, size_t size)
{
    size += MAX(j->block.size, (size_t)JOURNAL_BLOCK_HEAD_SIZE);
    if (j->commit.error != 0 || size > JOURNAL_BLOCK_BYTES_MAX)
        return false;
    if (!has_too_many(j, flush) && ring_place(&j->ring, (int64_t)size) >= 0)
        return true;
    atomic_fetch_add(&j->counts->of[JOURNAL_REFUSALS], 1);
    return false;
}

/* All entries of a flush are in one block, so a torn write keeps all or none of them. */
static bool changes_add(struct journal *j, const struct log_flush *flush)
{
    struct journal_entry entries[ENTRIES_MAX];
    int count = entries_of(flush, entries), last = count - 1;
    size_t size = 0;
    FOR_EACH (entry, entries, count)
        size += journal_entry_size(entry);
    if (!has_room(j, flush, size))
        return false;
    for (int i = 0; i < last; i++)
        if (entries[i].batches.size > 0 && !batches_add(j, flush->segments[i], &entries[i]))
            return false;
    memcpy(journal_entry_add(&j->block, &entries[last]), entries[last].batches.data,
           entries[last].batches.size);
    for (int i = 0; i < last; i++)
        drain_later(j, flush->segments[i]);
    j->commit.has_new_log |= flush->first;
    return true;
}

static bool end_add(struct journal *j, const struct log_flush *flush)
{
    struct segment *seg = flush->segments[0];
    struct journal_entry entry = entry_of(flush);
    if (!has_room(j, flush, journal_entry_size(&entry)) || !batches_add(j, seg, &entry))
        return false;
    drain_later(j, seg);
    return true;
}

bool journal_add(struct journal *j, const struct log_flush *flush)
{
    if (flush->mark == 0 || journal_is_broken(j))
        return false;
    if ((int64_t)j->block.size >= ring_block_bytes(&j->ring))
        block_write(j);
    size_t size = j->block.size;
    bool added = flush->changes != nullptr ? changes_add(j, flush) : end_add(j, flush);
    if (added)
        j->commit.entries++;
    else
        j->block.size = size;
    return added;
}

bool journal_commit_is_due(const struct journal *j)
{
    return j->commit.bytes >= COMMIT_UNITS * j->ring.unit;
}

/* Only a start reads the journal. Under a heavy load, its pages would push records out. */
static void uncache(const struct journal *j)
{
    int64_t from = MAX(j->ring.head - j->commit.bytes, j->ring.unit);
    if (!j->direct && j->commit.bytes > SMALL_UNITS * j->ring.unit)
        j->place.fs->uncache(j->place.fs->arg, j->file, from, j->ring.head - from);
}

static void names_sync(void *arg)
{
    struct journal *j = arg;
    j->commit.names_error =
        SYNC(JOURNAL_NEW_LOGS, j->place.fs->sync_dir(j->place.fs->arg, j->place.dir));
}

static int commit_sync(struct journal *j)
{
    const struct fs *fs = j->place.fs;
    pthread_t thread;
    bool beside = j->commit.has_new_log && j->place.threads > 0 &&
                  thread_start(&thread, &FLUSH, "journal-names", names_sync, j) == 0;
    int err = fs_error_final(SYNC(JOURNAL_COMMIT, fs->sync(fs->arg, j->file)));
    if (beside)
        pthread_join(thread, nullptr);
    else if (j->commit.has_new_log)
        names_sync(j);
    return err;
}

int journal_commit(struct journal *j, int64_t now_ms, int *names_error)
{
    *names_error = 0;
    if (j->commit.entries == 0)
        return 0;
    if (j->block.size > 0)
        block_write(j);
    int err = j->commit.error;
    if (err == 0 && !MUTANT(MUTANT_JOURNAL_UNSYNCED))
        err = commit_sync(j);
    if (err == 0) {
        j->unsynced_number = j->ring.next_number;
        uncache(j);
        if (!j->undrained)
            j->ring.since_ms = now_ms;
        j->undrained = true;
        atomic_fetch_add(&j->counts->of[JOURNAL_SYNCS], 1);
        atomic_fetch_add(&j->counts->of[JOURNAL_ENTRIES], j->commit.entries);
        atomic_fetch_add(&j->counts->of[JOURNAL_WRITTEN_BYTES], j->commit.bytes);
        atomic_store(&j->counts->of[JOURNAL_USED_BYTES], ring_used_bytes(&j->ring));
    } else if (!fs_error_passes(err)) {
        give_up(j, "write a block", err);
    }
    *names_error = j->commit.names_error;
    j->commit = (struct commit){0};
    return err;
}

/* --- Void blocks --- */

void journal_erase_soon(struct journal *j)
{
    j->erased_number = j->ring.next_number;
}

/* The zeros need no sync, because a start removes the file. */
int64_t journal_erase(struct journal *j, int64_t now_ms)
{
    CHECK(j->block.size == 0);
    if (j->erased_number != 0 && j->ring.first_number >= j->erased_number) {
        j->erased_number = 0;
        stale_hurry(&j->stale);
    }
    if (journal_is_broken(j))
        return INT64_MAX;
    struct ring_run run = stale_ripe(&j->stale, ERASE_UNITS * j->ring.unit, now_ms);
    if (run.end == run.begin)
        return j->stale.round_ms;
    j->block.size = (size_t)(run.end - run.begin);
    memset(j->block.data, 0, j->block.size);
    int err = block_put(j, run.begin);
    buffer_clear(&j->block);
    if (err == 0)
        stale_remove(&j->stale, run);
    else
        stale_add(&j->stale, run); /* it is tried again when it is ripe again */
    return now_ms;
}

/* --- Drains --- */

int64_t journal_drain_due_ms(const struct journal *j)
{
    if (j->next.segments.count == 0)
        return INT64_MAX;
    /* Without a commit, the segments are those of a write that failed. */
    return journal_is_broken(j) || !j->undrained ? INT64_MIN : ring_drain_due_ms(&j->ring);
}

void journal_drain_begin(struct journal *j, struct drain *drain)
{
    CHECK(j->commit.entries == 0);
    *drain = j->next;
    drain->segment_bytes = &j->counts->segment_bytes;
    j->next = (struct drain){0};
    j->drained = j->ring;
    j->drains++;
    j->undrained = false;
}

int journal_drainers(const struct journal *j)
{
    return ring_drainers(&j->ring);
}

int journal_drain_end(struct journal *j, struct drain *drain)
{
    atomic_fetch_add(&j->counts->of[JOURNAL_SEGMENT_SYNCS], (int64_t)drain->segments.count);
    int sync_error = drain_await(drain, 0);
    if (fs_error_passes(sync_error)) {
        FOR_EACH (s, drain->segments.items, drain->segments.count)
            if (s->err != 0) /* another one may be deleted, and has to free its room */
                drain_later(j, s->seg);
    }
    drain_drop(drain);
    if (fs_error_passes(sync_error))
        return sync_error;
    struct journal_header h = j->header;
    h.first_number = j->drained.next_number;
    if (sync_error != 0 && !MUTANT(MUTANT_FAILED_DRAIN_COUNTS)) {
        j->kept = sync_error;
        give_up(j, "sync a segment", sync_error);
    }
    if (j->kept != 0)
        return sync_error;
    int err = header_change(j, h);
    if (err != 0) {
        give_up(j, "free room", err);
        return 0;
    }
    ring_release(&j->ring, &j->drained);
    FOR_EACH (run, j->drained.runs, j->drained.runs_count)
        stale_add(&j->stale, *run);
    atomic_store(&j->counts->of[JOURNAL_USED_BYTES], ring_used_bytes(&j->ring));
    return 0;
}
