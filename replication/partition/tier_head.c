/* See tier_head.h. */
#include "replication/partition/tier_head.h"

#include "proto/base/search.h"
#include "proto/wire.h"

constexpr int EPOCH_SIZE = 12;
constexpr int HEAD_SIZE = 18; /* up to its epochs */
constexpr int COMPACTED_BIT = 0x40;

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
    wire_reader_init(&r, tier_entries_part(entries, i, 1), nullptr);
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
    return SEARCH(i, tier_entries_count(entries), tier_entry_at(entries, i).end_offset <= offset);
}

/* Readers go down level by level, and keep one page for each. */
bool tier_entries_are_below(struct slice entries, int level)
{
    for (int i = 0; i < tier_entries_count(entries); i++)
        if ((uint8_t)tier_entry_at(entries, i).level >= level)
            return false;
    return true;
}

/* --- Compaction --- */

struct tier_compaction tier_compaction_decode(struct slice *index)
{
    struct tier_compaction c = {0};
    struct wire_reader r;
    if (index->size == 0 || index->data[0] != TIER_COMPACTION_FORMAT)
        return c;
    wire_reader_init(&r, slice_of(index->data + 1, index->size - 1), nullptr);
    c.cleaned_offset = wire_get_i64(&r);
    c.cleaned_ms = wire_get_i64(&r);
    c.replaced_version = wire_get_i64(&r);
    c.first_end_offset = wire_get_i64(&r);
    c.first_epoch = wire_get_i32(&r);
    c.generation = wire_get_i64(&r);
    *index = slice_of(r.at, wire_remaining(&r));
    return c;
}

void tier_compaction_encode(const struct tier_compaction *c, struct buffer *out)
{
    struct wire_writer w;
    if (c->cleaned_offset == 0 && c->replaced_version == 0 && c->first_end_offset == 0 &&
        c->generation == 0)
        return;
    wire_writer_init(&w, out);
    wire_put_i8(&w, TIER_COMPACTION_FORMAT);
    wire_put_i64(&w, c->cleaned_offset);
    wire_put_i64(&w, c->cleaned_ms);
    wire_put_i64(&w, c->replaced_version);
    wire_put_i64(&w, c->first_end_offset);
    wire_put_i32(&w, c->first_epoch);
    wire_put_i64(&w, c->generation);
    wire_writer_deinit(&w);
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
           tier_entries_are_below(slice_of(bytes.data + at, bytes.size - at), TIER_LEVELS);
}

struct tier_index tier_index_decode(struct slice bytes, int64_t start_offset)
{
    struct tier_index index = {.entries = SLICE(""), .epochs = SLICE("")};
    struct wire_reader r;
    if (bytes.size == 0)
        return index;
    index.compaction = tier_compaction_decode(&bytes);
    wire_reader_init(&r, bytes, nullptr);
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
