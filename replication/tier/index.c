/* Keys, entries, pages and the head: see index.h. */
#include "replication/tier/index.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/crc32c.h"
#include "proto/wire.h"

#define EPOCH_SIZE    12
#define HEAD_SIZE     18 /* up to its epochs */
#define KEY_FIELDS    9
#define COMPACTED_BIT 0x40
#define COMPACTED_END ".compacted.log"

/* --- Keys --- */

void tier_prefix(struct slice cluster_id, char prefix[TIER_PREFIX_SIZE])
{
    size_t size = MIN(cluster_id.size, (size_t)TIER_PREFIX_SIZE - 2);
    for (size_t i = 0; i < size; i++)
        prefix[i] = isalnum(cluster_id.data[i]) || cluster_id.data[i] == '-'
                        ? (char)cluster_id.data[i]
                        : '_';
    memcpy(prefix + size, "/", 2);
}

void tier_folder_key(const struct tier_place *place, char key[STORE_KEY_SIZE])
{
    char id[UUID_TEXT_SIZE];
    uuid_to_text(place->topic_id, id);
    snprintf(key, STORE_KEY_SIZE, "%s%s/%d/", place->prefix, id, place->partition);
}

void tier_entry_key(const struct tier_place *place, const struct tier_entry *e,
                    char key[STORE_KEY_SIZE])
{
    tier_folder_key(place, key);
    size_t at = strlen(key);
    snprintf(key + at, STORE_KEY_SIZE - at,
             "%020" PRId64 "-%" PRId64 "-%" PRIx64 "-%" PRIx32 "-%" PRIx64 "-%" PRIx64 "-%" PRIx64
             "-%" PRIx32 "-%08" PRIx32 "%s",
             e->base_offset, e->end_offset, (uint64_t)e->generation, (uint32_t)e->epoch,
             (uint64_t)e->version, (uint64_t)e->bytes, (uint64_t)e->newest_ms,
             (uint32_t)e->index_size, e->crc,
             e->level > 0   ? ".page"
             : e->compacted ? COMPACTED_END
                            : ".log");
}

bool tier_key_parse(const struct tier_place *place, const char *key, struct tier_entry *out)
{
    char again[STORE_KEY_SIZE];
    uint64_t n[KEY_FIELDS];
    const char *at = strrchr(key, '/');
    for (int i = 0; i < KEY_FIELDS; i++) {
        char *end;
        if (at == NULL || *at == '\0' || !isxdigit((uint8_t)at[1]))
            return false;
        n[i] = strtoull(at + 1, &end, i < 2 ? 10 : 16);
        at = end;
    }
    *out = (struct tier_entry){.base_offset = (int64_t)n[0],
                               .end_offset = (int64_t)n[1],
                               .generation = (int64_t)n[2],
                               .epoch = (int32_t)n[3],
                               .version = (int64_t)n[4],
                               .bytes = (int64_t)n[5],
                               .newest_ms = (int64_t)n[6],
                               .index_size = (int32_t)n[7],
                               .crc = (uint32_t)n[8],
                               .objects = 1,
                               .level = strcmp(at, ".page") == 0,
                               .compacted = strcmp(at, COMPACTED_END) == 0};
    tier_entry_key(place, out, again);
    return strcmp(key, again) == 0 && out->base_offset < out->end_offset;
}

bool tier_entry_is(const struct tier_entry *a, const struct tier_entry *b)
{
    return a->base_offset == b->base_offset && a->end_offset == b->end_offset &&
           a->generation == b->generation && a->epoch == b->epoch && a->version == b->version &&
           a->bytes == b->bytes && a->newest_ms == b->newest_ms && a->index_size == b->index_size &&
           a->crc == b->crc && (a->level > 0) == (b->level > 0) && a->compacted == b->compacted;
}

bool tier_entry_is_older(const struct tier_entry *a, const struct tier_entry *b)
{
    if (a->generation != b->generation)
        return a->generation < b->generation;
    return a->version != b->version ? a->version < b->version : a->bytes < b->bytes;
}

/* --- Entries --- */

int tier_entries_count(struct slice entries)
{
    return (int)(entries.size / TIER_ENTRY_SIZE);
}

struct slice tier_entries_part(struct slice entries, int from, int count)
{
    CHECK(from >= 0 && count >= 0 && from + count <= tier_entries_count(entries));
    return count == 0 ? SLICE("")
                      : slice_of(entries.data + (size_t)from * TIER_ENTRY_SIZE,
                                 (size_t)count * TIER_ENTRY_SIZE);
}

struct tier_entry tier_entry_at(struct slice entries, int i)
{
    struct wire_reader r;
    struct tier_entry e;
    wire_reader_init(&r, tier_entries_part(entries, i, 1), NULL);
    e.base_offset = wire_get_i64(&r);
    e.end_offset = wire_get_i64(&r);
    e.bytes = wire_get_i64(&r);
    e.objects = wire_get_i64(&r);
    e.newest_ms = wire_get_i64(&r);
    e.generation = wire_get_i64(&r);
    e.version = wire_get_i64(&r);
    e.epoch = wire_get_i32(&r);
    e.crc = wire_get_u32(&r);
    e.index_size = wire_get_i32(&r);
    e.level = wire_get_i8(&r);
    e.compacted = e.level == COMPACTED_BIT;
    e.level = e.compacted ? 0 : e.level;
    return e;
}

void tier_entry_append(struct buffer *entries, const struct tier_entry *e)
{
    struct wire_writer w;
    wire_writer_init(&w, entries);
    wire_put_i64(&w, e->base_offset);
    wire_put_i64(&w, e->end_offset);
    wire_put_i64(&w, e->bytes);
    wire_put_i64(&w, e->objects);
    wire_put_i64(&w, e->newest_ms);
    wire_put_i64(&w, e->generation);
    wire_put_i64(&w, e->version);
    wire_put_i32(&w, e->epoch);
    wire_put_u32(&w, e->crc);
    wire_put_i32(&w, e->index_size);
    wire_put_i8(&w, e->compacted ? COMPACTED_BIT : e->level);
    wire_writer_deinit(&w);
}

int tier_entries_find(struct slice entries, int64_t offset)
{
    int low = 0, high = tier_entries_count(entries);
    while (low < high) {
        int middle = (low + high) / 2;
        if (tier_entry_at(entries, middle).end_offset <= offset)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* --- Pages --- */

struct tier_entry tier_page_encode(struct slice entries, struct buffer *page)
{
    struct tier_entry first = tier_entry_at(entries, 0);
    struct tier_entry all = {.base_offset = first.base_offset};
    for (int i = 0; i < tier_entries_count(entries); i++) {
        struct tier_entry e = tier_entry_at(entries, i);
        all.end_offset = e.end_offset;
        all.level = (int8_t)MAX((int)all.level, e.level + 1);
        all.bytes += e.bytes;
        all.objects += e.objects;
        all.newest_ms = MAX(all.newest_ms, e.newest_ms);
    }
    buffer_append(page, &(uint8_t){TIER_FORMAT}, 1);
    buffer_append_slice(page, entries);
    all.index_size = (int32_t)page->size;
    all.crc = crc32c(0, page->data, page->size);
    return all;
}

/* Readers go down level by level, and keep one page for each. */
static bool levels_are_below(struct slice entries, int level)
{
    for (int i = 0; i < tier_entries_count(entries); i++)
        if ((uint8_t)tier_entry_at(entries, i).level >= level)
            return false;
    return true;
}

bool tier_entry_matches(const struct tier_entry *entry, struct slice bytes)
{
    return bytes.size > 0 && bytes.size == (size_t)entry->index_size &&
           bytes.data[0] == TIER_FORMAT && crc32c(0, bytes.data, bytes.size) == entry->crc &&
           (entry->level == 0 || levels_are_below(tier_page_entries(bytes), entry->level));
}

struct slice tier_page_entries(struct slice page)
{
    return slice_of(page.data + 1, page.size - 1);
}

void tier_entry_ask(const struct tier_place *place, const struct tier_entry *entry,
                    struct store_call *call)
{
    tier_entry_key(place, entry, call->key);
    call->position = entry->level > 0 ? 0 : entry->bytes;
    call->size = entry->index_size;
}

/* --- The head --- */

static int32_t epoch_of(struct slice epochs, size_t i)
{
    return (int32_t)wire_load(epochs.data + i * EPOCH_SIZE, 4);
}

static int64_t start_of(struct slice epochs, size_t i)
{
    return (int64_t)wire_load(epochs.data + i * EPOCH_SIZE + 4, 8);
}

bool tier_index_is_valid(struct slice bytes)
{
    (void)tier_compaction_decode(&bytes);
    if (bytes.size < HEAD_SIZE || bytes.data[0] != TIER_FORMAT)
        return false;
    size_t at = HEAD_SIZE + (size_t)bytes.data[HEAD_SIZE - 1] * EPOCH_SIZE;
    return at <= bytes.size &&
           levels_are_below(slice_of(bytes.data + at, bytes.size - at), TIER_LEVELS);
}

struct tier_index tier_index_decode(struct slice bytes, int64_t start_offset)
{
    struct tier_index index = {.entries = SLICE(""), .epochs = SLICE("")};
    struct wire_reader r;
    if (bytes.size == 0)
        return index;
    index.compaction = tier_compaction_decode(&bytes);
    wire_reader_init(&r, bytes, NULL);
    CHECK(wire_get_i8(&r) == TIER_FORMAT); /* another one needs a new metadata level */
    int64_t dropped_bytes = wire_get_i64(&r), dropped_objects = wire_get_i64(&r);
    size_t size = (size_t)(uint8_t)wire_get_i8(&r) * EPOCH_SIZE;
    index.epochs = slice_of(wire_take(&r, size), size);
    CHECK(r.err == 0);
    while (index.epochs.size > EPOCH_SIZE && start_of(index.epochs, 1) <= start_offset)
        index.epochs = slice_of(index.epochs.data + EPOCH_SIZE, index.epochs.size - EPOCH_SIZE);
    struct slice all = slice_of(r.at, wire_remaining(&r));
    int first = tier_entries_find(all, start_offset);
    index.entries = tier_entries_part(all, first, tier_entries_count(all) - first);
    index.dropped_bytes = first == 0 ? dropped_bytes : 0;
    index.dropped_objects = first == 0 ? dropped_objects : 0;
    return index;
}

void tier_index_encode(const struct tier_index *index, struct buffer *out)
{
    struct wire_writer w;
    size_t size = MIN(index->epochs.size, (size_t)TIER_EPOCHS_MAX * EPOCH_SIZE);
    tier_compaction_encode(&index->compaction, out);
    wire_writer_init(&w, out);
    wire_put_i8(&w, TIER_FORMAT);
    wire_put_i64(&w, index->dropped_bytes);
    wire_put_i64(&w, index->dropped_objects);
    wire_put_i8(&w, (int8_t)(size / EPOCH_SIZE));
    wire_writer_deinit(&w);
    buffer_append(out, index->epochs.data + index->epochs.size - size, size);
    buffer_append_slice(out, index->entries);
}

void tier_index_size(const struct tier_index *index, int64_t *bytes, int64_t *objects)
{
    *bytes = -index->dropped_bytes;
    *objects = -index->dropped_objects;
    for (int i = 0; i < tier_entries_count(index->entries); i++) {
        struct tier_entry e = tier_entry_at(index->entries, i);
        *bytes += e.bytes;
        *objects += e.objects;
    }
}

int tier_index_full_run(const struct tier_index *index, int fanout)
{
    int first = 0, level = -1;
    for (int i = 0; i < tier_entries_count(index->entries); i++) {
        struct tier_entry e = tier_entry_at(index->entries, i);
        first = e.level == level ? first : i;
        level = e.level;
        if (i - first + 1 == fanout && level + 1 < TIER_LEVELS)
            return first;
    }
    return -1;
}

void tier_epochs_add(struct buffer *epochs, int32_t epoch, int64_t start_offset)
{
    size_t count = epochs->size / EPOCH_SIZE;
    if (count > 0 && epoch_of(buffer_slice(epochs), count - 1) >= epoch)
        return;
    uint8_t *at = buffer_reserve(epochs, EPOCH_SIZE);
    wire_store(at, (uint64_t)epoch, 4);
    wire_store(at + 4, (uint64_t)start_offset, 8);
    epochs->size += EPOCH_SIZE;
}

int32_t tier_epoch_at(const struct tier_index *index, int64_t offset)
{
    for (size_t i = index->epochs.size / EPOCH_SIZE; i-- > 0;)
        if (start_of(index->epochs, i) <= offset)
            return epoch_of(index->epochs, i);
    return -1;
}

void tier_epoch_end(const struct tier_index *index, int32_t asked, int32_t *epoch,
                    int64_t *end_offset)
{
    *epoch = asked;
    for (size_t i = index->epochs.size / EPOCH_SIZE; i-- > 0;) {
        if (epoch_of(index->epochs, i) <= asked) {
            *epoch = epoch_of(index->epochs, i);
            return;
        }
        *end_offset = start_of(index->epochs, i);
    }
}
