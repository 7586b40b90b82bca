/* Each source has committed batches, so any that has an offset will do. They are checked, written,
 * and then cut like the log of a backup. */
#include "broker/features/backup/rebuild.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/mman.h>
#include <unistd.h>

#include "broker/features/backup/cut.h"
#include "broker/features/backup/places.h"
#include "proto/base/clock.h"
#include "proto/base/crc32c.h"
#include "proto/text/progress.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/log/log.h"

#define SEGMENT_BYTES (512 << 20)

struct building {
    struct rebuild *r;
    const struct rebuild_parts *parts;
    const char *dir;
    struct tier_place place;
    struct cut cut;
    int64_t next_offset;
    int64_t dir_start; /* the folder has the records from here on already; 0: it does not exist */
    int64_t listed_at; /* the offset at which objects were last looked for; -1: never */
    int32_t epoch;     /* of the last batch */
    struct fs_file segment;
    int64_t segment_bytes;
};

void rebuild_see(struct rebuild *r, const struct restore_object *point,
                 const struct restore_object *tail, const struct piece *piece)
{
    bool covers = piece_covers(tail, piece, point->index, r->log->leader_epoch);
    r->left_out = r->left_out || (covers && piece->kind == PIECE_LEFT_OUT);
    if (covers && (r->needed_end < 0 || piece->end_offset < r->needed_end))
        r->needed_end = piece->end_offset;
    r->newest_start = MAX(r->newest_start, piece->start_offset);
    r->newest_end = MAX(r->newest_end, piece->end_offset);
    if (piece->size > 0 && piece->end_offset > r->log->end_offset)
        vec_push(&r->sources, ((struct rebuild_source){.tail = tail, .piece = *piece}));
}

/* --- Writing --- */

static int segment_close(struct building *b)
{
    if (b->segment.fd < 0)
        return 0;
    int err = fs_real.sync(NULL, b->segment);
    fs_real.close(NULL, b->segment);
    b->segment = FS_FILE_NONE;
    return err;
}

static int segment_open(struct building *b, int64_t base_offset)
{
    char path[FS_PATH_MAX + 32];
    int err = segment_close(b);
    if (err == 0 && b->r->bytes == 0 && b->dir_start == 0 &&
        (err = fs_real.make_dir(NULL, b->dir)) == 0)
        err = partition_metadata_replace(&fs_real, b->dir, b->r->log->topic_id, 0);
    snprintf(path, sizeof(path), "%s/%020" PRId64 ".log", b->dir, base_offset);
    b->segment_bytes = 0;
    return err == 0 ? fs_real.open(NULL, path, FS_CREATE_NEW, &b->segment) : err;
}

/* Writes the batches that go on where the log ends. A source may begin earlier. */
static int append(struct building *b, struct slice rest)
{
    struct slice batch, taken = SLICE_NULL;
    struct batch_header h;
    int err = 0;
    while (err == 0 && batch_next(&rest, &batch, &h) > 0 && batch_crc_matches(batch)) {
        if (taken.size == 0 && batch_next_offset(&h) <= b->next_offset) {
            cut_see_earlier(&b->cut, &h);
            continue;
        }
        bool is_first = b->r->bytes == 0; /* the log's start may lie inside it */
        if ((h.base_offset < b->next_offset && !is_first) || h.leader_epoch < b->epoch ||
            (b->dir_start > 0 && h.base_offset >= b->dir_start))
            break;
        if (taken.size == 0 && (b->segment.fd < 0 || b->segment_bytes > SEGMENT_BYTES))
            err = segment_open(b, h.base_offset);
        taken = slice_of(taken.size > 0 ? taken.data : batch.data, taken.size + batch.size);
        cut_see(&b->cut, &h, clock_wall_ms());
        b->next_offset = batch_next_offset(&h);
        b->epoch = h.leader_epoch;
        b->r->bytes += (int64_t)batch.size;
    }
    if (err == 0 && taken.size > 0)
        err = fs_write_at(&fs_real, b->segment, taken.data, taken.size, b->segment_bytes);
    b->segment_bytes += (int64_t)taken.size;
    return place_report(err, "write in", b->dir);
}

/* --- Reading --- */

/* After an unclean election, the later leader's records count. */
static struct rebuild_source *source_at(const struct building *b)
{
    struct rebuild_source *best = NULL;
    FOR_EACH (s, b->r->sources.items, b->r->sources.count) {
        const struct piece *p = &s->piece;
        if (p->size > 0 && p->base_offset <= b->next_offset && b->next_offset < p->end_offset &&
            (best == NULL || p->leader_epoch > best->piece.leader_epoch))
            best = s;
    }
    return best;
}

/* A source that is gone or damaged adds nothing. An object may have the same records. */
static int source_take(struct building *b, struct rebuild_source *s)
{
    char path[FS_PATH_MAX + 16];
    struct stored *stored = b->parts->stored;
    struct store_call call = {.position = s->piece.position, .size = s->piece.size, .path = path};
    snprintf(path, sizeof(path), "%s.download", b->dir);
    s->piece.size = 0;
    if (s->tail != NULL)
        restore_object_key(stored->prefix, s->tail, call.key);
    else
        tier_entry_key(&b->place, &s->object, call.key);
    int err = stored_get(stored, &call);
    int fd = err == 0 ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    void *bytes = mmap(NULL, (size_t)call.size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (err != 0)
        err = err == -ENOENT || err == -ERANGE ? 0 : stored_report(stored, err);
    else if (bytes == MAP_FAILED)
        err = place_report(-errno, "read", path);
    else if (s->tail == NULL || crc32c(0, bytes, (size_t)call.size) == s->piece.crc)
        err = append(b, slice_of(bytes, (size_t)call.size));
    if (bytes != MAP_FAILED)
        munmap(bytes, (size_t)call.size);
    if (fd >= 0)
        close(fd);
    unlink(path);
    store_call_deinit(&call);
    return err;
}

static struct rebuild_source source_of(const struct tier_entry *e)
{
    return (struct rebuild_source){.object = *e,
                                   .piece = {.leader_epoch = e->epoch,
                                             .base_offset = e->base_offset,
                                             .end_offset = e->end_offset,
                                             .size = e->bytes}};
}

/* Shows the cut the newest objects of the head, if it needs them. */
static int look_back(struct building *b)
{
    struct stored_entries found = {0};
    int64_t since_ms = INT64_MAX;
    FOR_EACH (t, b->parts->ending.items, b->parts->ending.count)
        since_ms = MIN(since_ms, cut_looks_back_to_ms(*t, b->cut.log));
    if (since_ms == INT64_MAX || !b->r->log->tiered)
        return 0;
    int err = stored_list_entries(b->parts->stored, &b->place, -1, &found);
    FOR_EACH (e, found.list.items, found.list.count) {
        struct rebuild_source source = source_of(e);
        if (err == 0 && e->level == 0 && e->generation <= b->parts->point->generation &&
            e->end_offset <= b->next_offset && e->newest_ms >= since_ms)
            err = source_take(b, &source);
    }
    vec_deinit(&found.list);
    return err;
}

static int objects_add(struct building *b)
{
    struct stored_entries found = {0};
    int err = stored_list_entries(b->parts->stored, &b->place, b->next_offset, &found);
    b->listed_at = b->next_offset;
    FOR_EACH (e, found.list.items, found.list.count)
        if (e->level == 0 && !e->compacted && e->generation == b->parts->point->generation)
            vec_push(&b->r->sources, source_of(e));
    vec_deinit(&found.list);
    return err;
}

/* Records that were deleted before any upload are nowhere. The log then starts after them. */
static int start_later(struct building *b)
{
    int err = segment_close(b);
    if (err == 0 && b->r->bytes > 0)
        err = log_remove_folder(&fs_real, b->dir);
    cut_deinit(&b->cut);
    b->cut = (struct cut){.metadata = b->cut.metadata, .log = b->cut.log};
    b->r->bytes = 0;
    b->next_offset = b->r->log->start_offset = b->r->newest_start;
    return place_report(err, "remove", b->dir);
}

static int gather(struct building *b)
{
    const struct rebuild *r = b->r;
    int err = look_back(b);
    while (err == 0 && b->next_offset < r->newest_end) {
        struct rebuild_source *s = source_at(b);
        if (s != NULL)
            err = source_take(b, s);
        else if (b->listed_at != b->next_offset)
            err = objects_add(b);
        else if (b->next_offset < MIN(r->newest_start, r->needed_end))
            err = start_later(b);
        else
            break;
    }
    return err;
}

static int check_end(const struct building *b)
{
    const struct rebuild *r = b->r;
    if (!r->log->tiered || r->left_out || (r->needed_end >= 0 && b->next_offset >= r->needed_end))
        return 0;
    progress_clear();
    fprintf(stderr,
            "millrace: the store lacks records of %s-%d from offset %" PRId64
            " on, or they are damaged\n",
            r->log->topic, r->log->partition, b->next_offset);
    return b->parts->skip_damaged ? 0 : -EBADMSG;
}

static struct building building_of(struct rebuild *r, const struct rebuild_parts *parts,
                                   const struct backup_log *named, const char *dir)
{
    return (struct building){.r = r,
                             .parts = parts,
                             .dir = dir,
                             .place = {parts->stored->prefix, r->log->topic_id, r->log->partition},
                             .cut = {.metadata = parts->metadata, .log = named},
                             .next_offset = MAX(r->log->end_offset, r->log->start_offset),
                             .listed_at = -1,
                             .epoch = -1,
                             .segment = FS_FILE_NONE};
}

int rebuild_run(struct rebuild *r, const struct rebuild_parts *parts, const char *dir)
{
    struct point_log *log = r->log;
    struct backup_log named = {
        .topic_id = log->topic_id,
        .partition = log->partition,
        .own_epoch = backup_file_own_epoch(parts->metadata, log->topic_id, log->partition)};
    struct building b = building_of(r, parts, &named, dir);
    int64_t from = b.next_offset;
    int err = gather(&b);
    if (err == 0 && r->bytes == 0) /* a node takes a missing folder for a lost disk */
        err = place_report(segment_open(&b, b.next_offset), "write in", dir);
    int closed = place_report(segment_close(&b), "write in", dir);
    err = err != 0 ? err : closed != 0 ? closed : check_end(&b);
    cut_deinit(&b.cut);
    from = MAX(from, log->start_offset);
    log->log_end_offset = MAX(from, b.cut.end_offset);
    if (err != 0)
        return err;
    if (b.cut.bytes < r->bytes)
        err = log_copy_shorten(&fs_real, dir, b.cut.bytes);
    r->bytes = b.cut.bytes;
    return place_report(err == 0 ? fs_real.sync_dir(NULL, dir) : err, "write in", dir);
}

int rebuild_front(struct rebuild *r, const struct rebuild_parts *parts, const char *dir)
{
    struct building b = building_of(r, parts, &(struct backup_log){0}, dir);
    int err = place_report(log_copy_first_offset(&fs_real, dir, &b.dir_start), "read", dir);
    /* Compaction in the store may have raised the log's start since. The head has the real one. */
    if (err == 0 && b.dir_start <= b.next_offset && r->log->start_offset < r->log->end_offset)
        return place_report(log_copy_begin_at(&fs_real, dir, 0), "write in", dir);
    if (err != 0 || b.dir_start <= b.next_offset || (err = objects_add(&b)) != 0)
        return err;
    /* Records before the store's first ones were deleted, before or after their upload. */
    int64_t first = b.dir_start;
    FOR_EACH (s, r->sources.items, r->sources.count)
        first = MIN(first, s->piece.base_offset);
    b.next_offset = MAX(b.next_offset, first);
    r->needed_end = r->newest_end = b.dir_start;
    err = gather(&b);
    int closed = place_report(segment_close(&b), "write in", dir);
    cut_deinit(&b.cut);
    err = err != 0 ? err : closed != 0 ? closed : check_end(&b);
    if (err != 0 || r->bytes == 0)
        return err;
    if (b.next_offset != b.dir_start) /* a node would take the gap for the log's end */
        r->bytes = 0;
    return place_report(log_copy_begin_at(&fs_real, dir, r->bytes > 0 ? 0 : b.dir_start),
                        "write in", dir);
}
