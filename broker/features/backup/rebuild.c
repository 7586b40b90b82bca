/* Each source has committed batches, so any that has an offset will do. They are checked, written,
 * and then cut like the log of a node's backup. */
#include "broker/features/backup/rebuild.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "broker/features/backup/cut.h"
#include "broker/features/backup/places.h"
#include "proto/base/clock.h"
#include "proto/base/crc32c.h"
#include "proto/base/mutant.h"
#include "proto/base/order.h"
#include "proto/text/progress.h"
#include "replication/log/files/partition_metadata.h"

constexpr int SEGMENT_BYTES = 256 << 20;
constexpr int WRITE_BYTES = 256 << 10;
constexpr int LEADER_EPOCH_AT = 12; /* in a batch, before what its checksum covers */

struct building {
    struct rebuild *r;
    const struct rebuild_parts *parts;
    const char *dir;
    struct backup_cut cut;
    int64_t now_ms, next_offset;
    size_t passed; /* so many sources have nothing from next_offset on */
    const struct rebuild_source *source;
    bool is_front; /* the folder exists, and has the records from newest_end on */
    int32_t epoch; /* of the last batch */
    struct fs_file segment;
    int64_t segment_offset, segment_bytes;
    struct buffer unwritten;
    int64_t newest_ms;
    struct map open; /* the producers with an open transaction -> their epoch + 1 */
};

/* --- Sources --- */

void rebuild_add(struct rebuild *r, const struct rebuild_source *source)
{
    r->newest_end = MAX(r->newest_end, source->piece.end_offset);
    if (source->piece.size > 0)
        vec_push(&r->sources, *source);
}

static struct rebuild_source source_of(struct stored *s, const struct tier_entry *e)
{
    return (struct rebuild_source){.stored = s,
                                   .object = e,
                                   .piece = {.leader_epoch = e->epoch,
                                             .base_offset = e->base_offset,
                                             .end_offset = e->end_offset,
                                             .size = e->bytes}};
}

void rebuild_add_object(struct rebuild *r, struct stored *s, const struct tier_entry *e,
                        bool is_named)
{
    struct rebuild_source source = source_of(s, e);
    source.is_named = is_named;
    rebuild_add(r, &source);
}

/* A compacted object may have lost the tombstone for a record that the backup still has. */
void rebuild_add_newer(struct rebuild *r, struct stored *s, int64_t generation)
{
    struct stored_entries found = stored_objects(s, r->log);
    FOR_EACH (e, found.list.items, found.list.count)
        if (e->level == 0 && !e->compacted && e->generation == generation &&
            e->end_offset > r->log->end_offset)
            rebuild_add_object(r, s, e, false);
}

ORDER_BY(by_base, struct rebuild_source, piece.base_offset)

/* After an unclean election, the later leader's records count. A tail is fetched anyway. */
static int64_t rank(const struct rebuild_source *s)
{
    return s->is_named ? INT64_MAX : 2 * (int64_t)s->piece.leader_epoch + (s->tail != nullptr);
}

/* Returns the best one that has next_offset and was not tried yet, or NULL. */
static struct rebuild_source *source_next(struct building *b)
{
    struct rebuild_source *all = b->r->sources.items, *best = nullptr;
    size_t count = b->next_offset < b->r->newest_end ? b->r->sources.count : 0;
    while (b->passed < count && all[b->passed].piece.end_offset <= b->next_offset)
        b->passed++;
    for (size_t i = b->passed; i < count && all[i].piece.base_offset <= b->next_offset; i++)
        if (!all[i].is_used && b->next_offset < all[i].piece.end_offset &&
            (best == nullptr || rank(&all[i]) > rank(best)))
            best = &all[i];
    if (best != nullptr)
        best->is_used = true;
    return best;
}

static struct download_range range_of(const struct rebuild *r, const struct rebuild_source *s)
{
    return (struct download_range){.stored = s->stored,
                                   .tail = s->tail,
                                   .object = s->object,
                                   .log = r->log,
                                   .position = s->piece.position,
                                   .size = s->piece.size};
}

/* --- Writing --- */

static int segment_write(struct building *b)
{
    int64_t position = b->segment_bytes - (int64_t)b->unwritten.size;
    int err = b->unwritten.size == 0 ? 0
                                     : fs_write_at(&fs_real, b->segment, b->unwritten.data,
                                                   b->unwritten.size, position);
    buffer_clear(&b->unwritten);
    return err;
}

static int segment_close(struct building *b)
{
    if (b->segment.fd < 0)
        return 0;
    int err = segment_write(b);
    if (err == 0 && b->is_front)
        err = SYNC(REBUILT_SEGMENT, fs_real.sync(nullptr, b->segment));
    fs_real.close(nullptr, b->segment);
    b->segment = FS_FILE_NONE;
    return err;
}

static int segment_open(struct building *b, int64_t base_offset)
{
    char path[FS_PATH_MAX + 32];
    bool is_first = b->r->bytes == 0 && !b->is_front;
    int err = segment_close(b);
    if (err == 0 && is_first && (err = fs_real.make_dir(nullptr, b->dir)) == 0)
        err = partition_metadata_put(&fs_real, b->dir, b->r->log->topic_id, 0);
    if (err == 0 && is_first && base_offset < b->r->log->start_offset)
        err = log_copy_set_start(&fs_real, b->dir, b->r->log->start_offset);
    snprintf(path, sizeof(path), "%s/%020" PRId64 ".log", b->dir, base_offset);
    b->segment_offset = base_offset;
    b->segment_bytes = 0;
    return err == 0 ? fs_real.open(nullptr, path, FS_CREATE_NEW, &b->segment) : err;
}

/* A node takes a gap between segments for lost records. So each begins where the last one ends. */
static int batch_write(struct building *b, struct slice batch, const struct batch_header *h)
{
    int64_t base_offset = MIN(h->base_offset, b->next_offset);
    int err = 0;
    if (b->segment.fd < 0 || b->segment_bytes > SEGMENT_BYTES ||
        batch_next_offset(h) - b->segment_offset > INT32_MAX)
        err = segment_open(b, base_offset);
    buffer_append_slice(&b->unwritten, batch);
    b->segment_bytes += (int64_t)batch.size;
    if (err == 0 && b->unwritten.size >= WRITE_BYTES)
        err = segment_write(b);
    return place_report(err, "write in", b->dir);
}

static int batch_take(struct building *b, struct slice batch, const struct batch_header *h)
{
    int err = b->dir != nullptr ? batch_write(b, batch, h) : 0;
    cut_see(&b->cut, h, b->now_ms);
    if (batch_is_control(h))
        map_remove(&b->open, MAP_KEY(h->producer_id));
    else if (batch_is_transactional(h) && h->records_count > 0 && b->parts->skip_damaged)
        map_put(&b->open, MAP_KEY(h->producer_id), (void *)((intptr_t)h->producer_epoch + 1));
    b->newest_ms = h->max_timestamp;
    b->next_offset = batch_next_offset(h);
    b->epoch = h->leader_epoch;
    b->r->bytes += (int64_t)batch.size;
    return err == 0 && b->parts->each != nullptr ? b->parts->each(b->parts->arg, batch, h) : err;
}

void rebuild_filler(struct buffer *out, int64_t offset, int64_t end_offset, int32_t leader_epoch)
{
    struct batch_builder empty;
    batch_builder_init(&empty);
    empty.header.base_offset = offset;
    empty.header.leader_epoch = leader_epoch;
    empty.header.last_offset_delta = (int32_t)(end_offset - offset - 1);
    empty.header.base_timestamp = empty.header.max_timestamp = BATCH_NO_TIMESTAMP;
    CHECK(batch_builder_finish(&empty, CODEC_NONE, 0, out) == 0);
    batch_builder_deinit(&empty);
}

/* Takes a batch that was built here, and frees it. */
static int own_take(struct building *b, struct buffer *batch)
{
    struct batch_header h;
    CHECK(batch_header_decode(buffer_slice(batch), &h) == 0);
    int err = batch_take(b, buffer_slice(batch), &h);
    buffer_deinit(batch);
    return err;
}

static int filler_take(struct building *b, int64_t end_offset, int32_t leader_epoch)
{
    struct buffer filler = {0};
    rebuild_filler(&filler, b->next_offset, MIN(end_offset, b->next_offset + FILLER_OFFSETS_MAX),
                   leader_epoch);
    return own_take(b, &filler);
}

/* Shortens a gap before this batch that no segment could span. */
static int bridge(struct building *b, const struct batch_header *to)
{
    int err = 0;
    while (err == 0 && to->base_offset > b->next_offset &&
           batch_next_offset(to) - b->next_offset > INT32_MAX)
        err = filler_take(b, to->base_offset, to->leader_epoch);
    return err;
}

/* Where the log goes on after damage at next_offset. That offset itself: it ends there. */
static int64_t gap_end(const struct building *b)
{
    const struct rebuild *r = b->r;
    if (!r->keeps_offsets || !b->parts->skip_damaged)
        return b->next_offset;
    for (size_t i = b->passed; i < r->sources.count; i++)
        if (r->sources.items[i].piece.base_offset > b->next_offset)
            return MAX(b->next_offset, MIN(r->sources.items[i].piece.base_offset, r->needed_end));
    return MAX(b->next_offset, r->needed_end);
}

/* The gap may have had the end of an open transaction. Its producer's next marker would decide it
 * then, so it is aborted here. */
static int gap_fill(struct building *b, int64_t end_offset)
{
    int32_t epoch = MAX(b->epoch, 0);
    int err = 0;
    progress_clear();
    fprintf(stderr,
            "millrace: %s-%d gives up the offsets %" PRId64 " to %" PRId64
            ", which are damaged%s\n",
            b->r->log->topic, b->r->log->partition, b->next_offset, end_offset - 1,
            b->open.count > 0 ? ", and the transactions that were open there" : "");
    while (err == 0 && b->open.count > 0) {
        const struct map_entry *open = map_next(&b->open, nullptr);
        struct buffer marker = {0};
        int64_t producer_id;
        memcpy(&producer_id, open->key.data, sizeof(producer_id));
        batch_build_control(&marker, producer_id, (int16_t)((intptr_t)open->value - 1),
                            &(struct control_record){CONTROL_ABORT, 0}, b->newest_ms);
        wire_store(marker.data, (uint64_t)b->next_offset, 8);
        wire_store(marker.data + LEADER_EPOCH_AT, (uint32_t)epoch, 4);
        err = own_take(b, &marker);
    }
    while (err == 0 && b->next_offset < end_offset)
        err = filler_take(b, end_offset, epoch);
    return err;
}

/* Takes the batches that go on where the log ends. A source may begin earlier. One that is damaged
 * adds nothing, and another one may have the same records. */
static int append(void *arg, struct slice rest)
{
    struct building *b = arg;
    const struct rebuild_source *s = b->source;
    struct slice batch;
    struct batch_header h;
    int err = 0;
    if (s->tail != nullptr && crc32c(0, rest.data, rest.size) != s->piece.crc)
        return 0;
    while (err == 0 && rest.size > 0) {
        if (batch_next(&rest, &batch, &h) <= 0 || !batch_crc_matches(batch) ||
            h.base_offset >= s->piece.end_offset)
            return 0;
        if (batch_next_offset(&h) <= b->next_offset) {
            cut_see_earlier(&b->cut, &h);
            continue;
        }
        bool is_first = b->r->bytes == 0; /* the log's start may lie inside it */
        if ((h.base_offset < b->next_offset && !is_first) ||
            (h.leader_epoch < b->epoch && !s->is_named) || h.base_offset >= b->r->newest_end)
            return 0;
        if ((err = bridge(b, &h)) == 0)
            err = batch_take(b, batch, &h);
    }
    if (s->is_named && s->object != nullptr) /* compaction may have removed its last batches */
        b->next_offset = MAX(b->next_offset, s->piece.end_offset);
    return err;
}

/* --- Reading --- */

static int source_take(struct building *b, struct rebuild_source *s)
{
    struct download_range range = range_of(b->r, s);
    b->source = s;
    int err = downloads_take(b->parts->downloads, &range, s->is_wanted, append, b);
    b->source = nullptr;
    return err;
}

/* Shows the cut the newest objects of the head, if it needs them. */
static int look_back(struct building *b)
{
    int64_t since_ms = INT64_MAX;
    FOR_EACH (t, b->parts->ending.items, b->parts->ending.count)
        since_ms = MIN(since_ms, cut_looks_back_to_ms(*t, b->cut.log));
    struct stored_entries found = stored_objects(b->parts->stored, b->r->log);
    int err = 0;
    if (since_ms >= INT64_MAX)
        return err;
    FOR_EACH (e, found.list.items, found.list.count) {
        struct rebuild_source source = source_of(b->parts->stored, e);
        if (err == 0 && e->level == 0 && e->generation <= b->parts->generation &&
            e->end_offset <= b->next_offset && e->newest_ms >= since_ms)
            err = source_take(b, &source);
    }
    return err;
}

static int check_end(const struct building *b)
{
    const struct rebuild *r = b->r;
    if (!r->has_records || (r->needed_end >= 0 && b->next_offset >= r->needed_end))
        return 0;
    progress_clear();
    fprintf(stderr,
            "millrace: the store lacks records of %s-%d from offset %" PRId64
            " on, or they are damaged\n",
            r->log->topic, r->log->partition, b->next_offset);
    return b->parts->skip_damaged ? 0 : -EBADMSG;
}

static int gather(struct building *b)
{
    int err = look_back(b);
    while (err == 0) {
        struct rebuild_source *s = source_next(b);
        if (s == nullptr && gap_end(b) - b->next_offset < MAX((int64_t)b->open.count, (int64_t)1))
            break;
        err = s != nullptr ? source_take(b, s) : gap_fill(b, gap_end(b));
    }
    map_deinit(&b->open);
    /* A node takes a missing folder for a lost disk. */
    if (err == 0 && b->dir != nullptr && b->r->bytes == 0 && !b->is_front)
        err = place_report(segment_open(b, b->next_offset), "write in", b->dir);
    int closed = place_report(segment_close(b), "write in", b->dir);
    buffer_deinit(&b->unwritten);
    cut_deinit(&b->cut);
    return err != 0 ? err : closed != 0 ? closed : check_end(b);
}

static struct building building_of(struct rebuild *r, const struct rebuild_parts *parts,
                                   const struct backup_log *named, const char *dir)
{
    const struct point_log *log = r->log;
    FOR_EACH (s, r->sources.items, r->sources.count)
        s->is_used = false;
    r->bytes = 0;
    return (struct building){.r = r,
                             .parts = parts,
                             .dir = dir,
                             .now_ms = clock_wall_ms(),
                             .cut = {.metadata = parts->metadata,
                                     .log = named,
                                     .end_before = log->saved.end_before,
                                     .next_leader_epoch = log->leader_epoch + 1},
                             .next_offset =
                                 MAX(log->drops_head ? 0 : log->end_offset, log->start_offset),
                             .epoch = -1,
                             .segment = FS_FILE_NONE};
}

static void sources_sort(struct rebuild *r)
{
    vec_sort(&r->sources, by_base);
}

/* Uses the sources as if all were sound. */
static struct building follow(struct rebuild *r, const struct rebuild_parts *parts)
{
    struct building b = building_of(r, parts, nullptr, nullptr);
    for (const struct rebuild_source *s;
         (s = source_next(&b)) != nullptr || gap_end(&b) > b.next_offset;) {
        b.next_offset = s != nullptr ? MIN(s->piece.end_offset, r->newest_end) : gap_end(&b);
        r->bytes += s != nullptr ? s->piece.size : 0;
    }
    return b;
}

int rebuild_plan(struct rebuild *r, const struct rebuild_parts *parts, bool will_run)
{
    sources_sort(r);
    struct building b = follow(r, parts);
    /* Records that were deleted before any upload are nowhere. The log then starts after them. */
    if (b.next_offset < MIN(r->newest_start, r->needed_end)) {
        r->log->start_offset = r->newest_start;
        b = follow(r, parts);
    }
    FOR_EACH (s, r->sources.items, r->sources.count) {
        struct download_range range = range_of(r, s);
        if ((s->is_wanted = will_run && s->is_used))
            downloads_want(parts->downloads, &range);
    }
    r->log->log_end_offset = r->read_end = b.next_offset;
    return will_run && parts->skip_damaged ? 0 : check_end(&b);
}

int rebuild_run(struct rebuild *r, const struct rebuild_parts *parts, const char *dir)
{
    struct point_log *log = r->log;
    struct backup_log named = {
        .topic = log->topic,
        .topic_id = log->topic_id,
        .partition = log->partition,
        .own_epoch = backup_file_own_epoch(parts->metadata, log->topic_id, log->partition)};
    struct building b = building_of(r, parts, &named, dir);
    int64_t from = b.next_offset;
    int err = gather(&b);
    log->log_end_offset = r->read_end = b.next_offset;
    if (err != 0 || b.cut.bytes == r->bytes || parts->uncut)
        return err;
    log->log_end_offset = MAX(from, b.cut.end_offset);
    if (log->log_end_offset < log->saved.end_before &&
        r->read_end >= MAX(r->needed_end, log->saved.end_before)) {
        progress_clear();
        fprintf(stderr,
                "millrace: %s-%d has a hanging transaction at offset %" PRId64
                ". Add --accept open-transactions, and abort it with `millrace transaction hanging "
                "--abort`\n",
                log->topic, log->partition, log->log_end_offset);
        return -EINVAL;
    }
    r->bytes = b.cut.bytes;
    return dir == nullptr
               ? 0
               : place_report(log_copy_shorten(&fs_real, dir, r->bytes), "write in", dir);
}

int rebuild_front(struct rebuild *r, const struct rebuild_parts *parts, const char *dir)
{
    struct downloads downloads = {.path = dir};
    struct rebuild_parts own = *parts;
    struct building b = building_of(r, &own, &(struct backup_log){.topic = r->log->topic}, dir);
    int64_t dir_start;
    own.downloads = &downloads;
    int err = place_report(log_copy_first_offset(&fs_real, dir, &dir_start), "read", dir);
    /* Compaction in the store may have raised the log's start since. The head has the real one. */
    if (err == 0 && dir_start <= b.next_offset && r->log->start_offset < r->log->end_offset)
        return place_report(log_copy_begin_at(&fs_real, dir, 0), "write in", dir);
    if (err != 0 || dir_start <= b.next_offset ||
        (err = stored_list_objects(parts->stored, r->log, 1)) != 0)
        return err;
    rebuild_add_newer(r, parts->stored, parts->generation);
    sources_sort(r);
    /* Records before the store's first ones were deleted, before or after their upload. */
    int64_t first = r->sources.count > 0 ? r->sources.items[0].piece.base_offset : dir_start;
    b.next_offset = MAX(b.next_offset, MIN(first, dir_start));
    r->needed_end = r->newest_end = dir_start;
    r->has_records = b.is_front = true;
    err = gather(&b);
    if (err != 0 || r->bytes == 0)
        return err;
    if (b.next_offset != dir_start) /* a node would take the gap for the log's end */
        r->bytes = 0;
    return place_report(log_copy_begin_at(&fs_real, dir, r->bytes > 0 ? 0 : dir_start), "write in",
                        dir);
}
