/* Finds the object and the chunk of an offset or a time, and reads ahead. */
#include "replication/tier/reader.h"

#include <errno.h>

#include "proto/base/mutant.h"
#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_tier.h"
#include "replication/tier/chunk.h"

constexpr int AHEAD_FIRST = 4; /* chunks. Each doubling costs a reader one wait for the store */
constexpr int STREAK_MAX = 2;

/* One partition's records in the store. */
struct view {
    struct tier_cache *cache;
    struct tier_place place;
    struct tier_index index;
    int64_t local_start;
};

/* A chunk's place. `footer` is NULL, or has to be released. */
struct spot {
    struct tier_entry entry;
    struct tier_piece *footer;
    int chunk;
};

static struct tier_index index_of(const struct partition *p)
{
    return tier_index_decode(p->tier.index, p->tier.start_offset);
}

static struct view view_of(const struct tier_reader *reader, const struct partition *p)
{
    return (struct view){.cache = reader != nullptr ? reader->cache : nullptr,
                         .place = {reader != nullptr ? reader->prefix : "", p->topic_id, p->index},
                         .index = index_of(p),
                         .local_start = log_start_offset(p->log)};
}

static int find(const struct view *v, const struct tier_entry *entry,
                const struct tier_chunk *chunk, int ahead, struct tier_piece **piece)
{
    *piece = nullptr;
    struct tier_ask ask = {&v->place, entry, chunk, ahead};
    return v->cache != nullptr ? tier_cache_find(v->cache, &ask, piece) : -EIO;
}

/* Finds the first object that ends above `offset`; -ENOENT if there is none. After other errors
 * *entry is the page that has it. */
static int find_object(const struct view *v, int64_t offset, int ahead, struct tier_entry *entry)
{
    struct slice entries = v->index.entries;
    struct tier_piece *page = nullptr;
    for (;;) {
        int i = tier_entries_find(entries, offset);
        int err = i < tier_entries_count(entries) ? 0 : -ENOENT;
        if (err == 0)
            *entry = tier_entry_at(entries, i);
        tier_piece_release(page, false);
        if (err != 0 || entry->level == 0 || (err = find(v, entry, nullptr, ahead, &page)) != 0)
            return err;
        entries = tier_page_entries(buffer_slice(&page->bytes));
    }
}

static struct tier_chunk chunk_of(const struct spot *spot)
{
    return footer_chunk_at(&spot->entry, buffer_slice(&spot->footer->bytes), spot->chunk);
}

static int find_spot(const struct view *v, int64_t offset, int ahead, struct spot *spot)
{
    *spot = (struct spot){0};
    int err = find_object(v, offset, ahead, &spot->entry);
    if (err == 0)
        err = find(v, &spot->entry, nullptr, ahead, &spot->footer);
    while (err == 0 && chunk_of(spot).end_offset <= offset)
        spot->chunk++;
    return err;
}

/* --- Records --- */

/* Asks for the chunks after this one: 4, 8 and 16 of them while a reader goes on in order. */
static void look_on(const struct view *v, struct tier_piece *piece)
{
    int streak = atomic_load(&piece->streak), next = MIN(streak + 1, STREAK_MAX);
    int64_t offset = piece->chunk.end_offset;
    bool all = true;
    for (int i = 0; i < AHEAD_FIRST << streak && offset < v->local_start; i++) {
        struct spot spot;
        struct tier_piece *ahead = nullptr;
        int err = find_spot(v, offset, next, &spot);
        if (err == -ENOENT)
            break;
        offset = spot.entry.end_offset;
        if (err == 0) {
            struct tier_chunk chunk = chunk_of(&spot);
            offset = chunk.end_offset;
            err = find(v, &spot.entry, &chunk, next, &ahead);
        }
        all = all && err == 0;
        tier_piece_release(ahead, false);
        tier_piece_release(spot.footer, false);
    }
    atomic_store(&piece->looked_on, all);
}

static int read_spot(const struct view *v, const struct spot *spot, const struct tier_wish *wish,
                     const struct log_read_limits *limits, struct log_read *out)
{
    struct tier_piece *piece;
    struct tier_chunk chunk = chunk_of(spot);
    int err = find(v, &spot->entry, &chunk, 0, &piece);
    if (err != 0)
        return err;
    err = chunk_read(piece, wish->offset, limits, out);
    bool used_up = out->tiered_end == chunk.end_offset;
    bool goes_on = atomic_fetch_add(&piece->reads, 1) > 0 || atomic_load(&piece->streak) > 0;
    if ((goes_on || used_up) && !atomic_load(&piece->looked_on))
        look_on(v, piece);
    tier_piece_release(piece, used_up);
    if (out->range.size > 0 && wish->aborted != nullptr)
        footer_each_aborted(buffer_slice(&spot->footer->bytes), wish->offset, out->tiered_end,
                            wish->aborted, wish->arg);
    return err;
}

static enum error_code outcome(int err, bool *pending)
{
    *pending = fs_is_short(err);
    if (err == 0 || *pending)
        return ERR_NONE;
    return MUTANT(MUTANT_TIER_FAILURE_SKIPS) ? ERR_OFFSET_OUT_OF_RANGE : ERR_KAFKA_STORAGE_ERROR;
}

/* Reads on from the disk, after a hole that the leader has committed. */
static enum error_code read_after_hole(struct partition *p, const struct tier_wish *wish,
                                       const struct log_read_limits *limits, struct log_read *out)
{
    enum error_code err = log_read(p->log, p->tier.end_offset, limits, out);
    if (out->range.size > 0 && wish->aborted != nullptr)
        log_each_aborted(p->log, p->tier.end_offset, log_read_end_offset(out), wish->aborted,
                         wish->arg);
    return err;
}

enum error_code tier_read(const struct tier_reader *reader, struct partition *p,
                          const struct tier_wish *wish, struct partition_read *out)
{
    struct log_read_limits limits = {.end_offset = wish->upto == READ_TO_LAST_STABLE
                                                       ? out->last_stable_offset
                                                       : out->high_watermark,
                                     .bytes_max = wish->bytes_max,
                                     .at_least_one = wish->at_least_one};
    if (wish->offset >= limits.end_offset || wish->bytes_max < 0 ||
        (wish->bytes_max == 0 && !wish->at_least_one))
        return ERR_NONE;
    struct view v = view_of(reader, p);
    struct spot spot;
    int err = find_spot(&v, wish->offset, 0, &spot);
    if (err == -ENOENT && p->tier.end_offset >= v.local_start)
        return read_after_hole(p, wish, &limits, &out->log);
    if (err == -ENOENT) /* a newer head will have it */
        err = -EAGAIN;
    if (err == 0)
        err = read_spot(&v, &spot, wish, &limits, &out->log);
    tier_piece_release(spot.footer, false);
    return outcome(err, &out->tier_pending);
}

/* --- Times --- */

/* Whether the range has to be read. For the largest time, only one that is partly deleted has. */
static bool may_have(struct chunk_search *search, int64_t base_offset, int64_t end_offset,
                     int64_t newest_ms)
{
    bool may = search->offset < 0 && newest_ms >= search->timestamp && end_offset > search->from &&
               base_offset < search->end_offset;
    if (!may || !search->raises || base_offset < search->from)
        return may;
    search->timestamp = newest_ms;
    return false;
}

static int search_object(const struct view *v, const struct tier_entry *entry, struct slice footer,
                         struct chunk_search *search)
{
    int err = 0;
    for (int i = 0; err == 0 && i < footer_chunks_count(footer); i++) {
        struct tier_piece *piece;
        struct tier_chunk chunk = footer_chunk_at(entry, footer, i);
        if (!may_have(search, chunk.base_offset, chunk.end_offset, chunk.max_timestamp))
            continue;
        err = find(v, entry, &chunk, 0, &piece);
        if (err == 0)
            err = chunk_find_time(piece, search);
        tier_piece_release(piece, false);
    }
    return err;
}

static int search_entries(const struct view *v, struct slice entries, struct chunk_search *search)
{
    int err = 0;
    for (int i = 0; err == 0 && i < tier_entries_count(entries); i++) {
        struct tier_piece *piece;
        struct tier_entry e = tier_entry_at(entries, i);
        if (!may_have(search, e.base_offset, e.end_offset, e.newest_ms))
            continue;
        err = find(v, &e, nullptr, 0, &piece);
        if (err == 0 && e.level > 0)
            err = search_entries(v, tier_page_entries(buffer_slice(&piece->bytes)), search);
        else if (err == 0)
            err = search_object(v, &e, buffer_slice(&piece->bytes), search);
        tier_piece_release(piece, false);
    }
    return err;
}

/* Replaces *out, the answer of the local log, if the store has an earlier one. */
static enum error_code search_store(const struct view *v, struct partition *p, int64_t timestamp,
                                    struct tier_offset *out)
{
    struct chunk_search search = {.timestamp = timestamp,
                                  .from = p->tier.start_offset,
                                  .end_offset = v->local_start,
                                  .offset = -1};
    int err = search_entries(v, v->index.entries, &search);
    if (err == 0 && search.offset >= 0)
        *out = (struct tier_offset){search.offset, search.record_time, search.leader_epoch, false};
    return outcome(err, &out->pending);
}

static enum error_code search_newest(const struct view *v, struct partition *p,
                                     struct tier_offset *out)
{
    struct chunk_search search = {.timestamp = MAX(out->timestamp, (int64_t)0),
                                  .raises = true,
                                  .from = p->tier.start_offset,
                                  .end_offset = v->local_start,
                                  .offset = -1};
    int err = search_entries(v, v->index.entries, &search);
    return err != 0 ? outcome(err, &out->pending) : search_store(v, p, search.timestamp, out);
}

static int32_t epoch_at(const struct partition *p, int64_t offset)
{
    struct tier_index index = index_of(p);
    return offset < log_start_offset(p->log) ? tier_epoch_at(&index, offset)
                                             : log_epoch_at(p->log, offset);
}

enum error_code tier_list_offset(const struct tier_reader *reader, struct partition *p,
                                 int64_t timestamp, enum partition_read_upto upto,
                                 struct tier_offset *out)
{
    *out = (struct tier_offset){-1, -1, -1, false};
    if (timestamp == -5 && partition_tier_has_records(p))
        out->offset = p->tier.end_offset - 1;
    if (timestamp == -6 && p->config.log.tier.enabled)
        out->offset = MAX(p->tier.end_offset, partition_start_offset(p));
    if (timestamp == -2)
        out->offset = partition_start_offset(p);
    if (timestamp == -2 || timestamp < -4) {
        out->leader_epoch = out->offset >= 0 ? epoch_at(p, out->offset) : -1;
        return ERR_NONE;
    }
    enum error_code err = partition_list_offset(p, timestamp, upto, &out->offset, &out->timestamp,
                                                &out->leader_epoch);
    if (err != ERR_NONE || timestamp == -1 || timestamp == -4 ||
        partition_start_offset(p) >= log_start_offset(p->log))
        return err;
    if (p->tier.restored && p->tier.end_offset < log_start_offset(p->log))
        return ERR_OFFSET_NOT_AVAILABLE; /* the record may be in an object that is adopted soon */
    struct view v = view_of(reader, p);
    return timestamp == -3 ? search_newest(&v, p, out) : search_store(&v, p, timestamp, out);
}

enum error_code tier_end_of_epoch(struct partition *p, int32_t asked, int32_t *epoch,
                                  int64_t *end_offset)
{
    int32_t local_epoch;
    int64_t local_end;
    enum error_code err = partition_epoch_end(p, asked, epoch, end_offset);
    if (err != ERR_NONE || *epoch < 0 || !partition_tier_has_records(p))
        return err;
    log_epoch_end(p->log, asked, &local_epoch, &local_end);
    struct tier_index index = index_of(p);
    if (local_epoch < 0)
        tier_epoch_end(&index, asked, epoch, end_offset);
    *end_offset = MAX(*end_offset, p->tier.start_offset);
    return ERR_NONE;
}

int64_t tier_time_at(const struct tier_reader *reader, struct partition *p, int64_t offset)
{
    int64_t local_ms = log_time_at(p->log, offset);
    offset = MAX(offset, partition_start_offset(p));
    if (offset >= log_start_offset(p->log))
        return local_ms;
    struct view v = view_of(reader, p);
    struct tier_entry entry;
    if (find_object(&v, offset, 1, &entry) == -ENOENT)
        return local_ms;
    return local_ms >= 0 ? MIN(local_ms, entry.newest_ms) : entry.newest_ms;
}
