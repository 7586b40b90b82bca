/* Writes and reads the footer of an object. */
#include "replication/tier/footer.h"

#include "proto/base/crc32c.h"
#include "proto/wire.h"

constexpr int HEADER_SIZE = 5;
constexpr int CHUNK_SIZE = 28;
constexpr int ABORTED_SIZE = 24;

int64_t footer_builder_end(const struct footer_builder *b)
{
    return b->chunks.count > 0 ? b->chunks.items[b->chunks.count - 1].end_offset : b->base_offset;
}

int64_t footer_builder_bytes(const struct footer_builder *b)
{
    return b->chunks.count > 0 ? b->chunks.items[b->chunks.count - 1].end_position : 0;
}

void footer_builder_add(struct footer_builder *b, struct slice batch, const struct batch_header *h)
{
    int64_t position = footer_builder_bytes(b);
    if (b->chunks.count == 0 ||
        position - b->chunks.items[b->chunks.count - 1].position >= b->chunk_bytes) {
        struct tier_chunk next = {.position = position, .max_timestamp = -1};
        vec_push(&b->chunks, next);
    }
    struct tier_chunk *chunk = &b->chunks.items[b->chunks.count - 1];
    chunk->end_offset = batch_next_offset(h);
    chunk->end_position = position + (int64_t)batch.size;
    chunk->max_timestamp = MAX(chunk->max_timestamp, h->max_timestamp);
    chunk->crc = crc32c(chunk->crc, batch.data, batch.size);
}

struct tier_entry footer_builder_finish(const struct footer_builder *b, int64_t wall_ms,
                                        struct buffer *footer)
{
    struct wire_writer w;
    int64_t newest_ms = -1;
    wire_writer_init(&w, footer);
    wire_put_i8(&w, TIER_FORMAT);
    wire_put_i32(&w, (int32_t)b->chunks.count);
    FOR_EACH (chunk, b->chunks.items, b->chunks.count) {
        wire_put_i64(&w, chunk->end_offset);
        wire_put_i64(&w, chunk->end_position);
        wire_put_i64(&w, chunk->max_timestamp);
        wire_put_u32(&w, chunk->crc);
        newest_ms = MAX(newest_ms, chunk->max_timestamp);
    }
    FOR_EACH (txn, b->aborted.items, b->aborted.count) {
        wire_put_i64(&w, txn->producer_id);
        wire_put_i64(&w, txn->first_offset);
        wire_put_i64(&w, txn->last_offset);
    }
    wire_writer_deinit(&w);
    return (struct tier_entry){.base_offset = b->base_offset,
                               .end_offset = footer_builder_end(b),
                               .bytes = footer_builder_bytes(b),
                               .objects = 1,
                               .newest_ms = newest_ms >= 0 ? newest_ms : MAX(wall_ms, (int64_t)0),
                               .crc = crc32c(0, footer->data, footer->size),
                               .index_size = (int32_t)footer->size};
}

void footer_builder_deinit(struct footer_builder *b)
{
    vec_deinit(&b->chunks);
    vec_deinit(&b->aborted);
}

int footer_chunks_count(struct slice footer)
{
    return (int32_t)wire_load(footer.data + 1, 4);
}

static size_t aborted_position(struct slice footer)
{
    return HEADER_SIZE + (size_t)footer_chunks_count(footer) * CHUNK_SIZE;
}

struct tier_chunk footer_chunk_at(const struct tier_entry *entry, struct slice footer, int i)
{
    const uint8_t *at = footer.data + HEADER_SIZE + (size_t)i * CHUNK_SIZE;
    return (struct tier_chunk){.base_offset = i > 0 ? (int64_t)wire_load(at - CHUNK_SIZE, 8)
                                                    : entry->base_offset,
                               .position = i > 0 ? (int64_t)wire_load(at - CHUNK_SIZE + 8, 8) : 0,
                               .end_offset = (int64_t)wire_load(at, 8),
                               .end_position = (int64_t)wire_load(at + 8, 8),
                               .max_timestamp = (int64_t)wire_load(at + 16, 8),
                               .crc = (uint32_t)wire_load(at + 24, 4)};
}

bool footer_is_valid(const struct tier_entry *entry, struct slice footer)
{
    if (footer.size < HEADER_SIZE || footer_chunks_count(footer) < 1 ||
        aborted_position(footer) > footer.size ||
        (footer.size - aborted_position(footer)) % ABORTED_SIZE != 0)
        return false;
    struct tier_chunk chunk = {0};
    for (int i = 0; i < footer_chunks_count(footer); i++) {
        chunk = footer_chunk_at(entry, footer, i);
        if (chunk.end_offset <= chunk.base_offset || chunk.end_position <= chunk.position ||
            chunk.end_position - chunk.position > INT32_MAX)
            return false;
    }
    return chunk.end_offset == entry->end_offset && chunk.end_position == entry->bytes;
}

int footer_aborted_count(struct slice footer)
{
    return (int)((footer.size - aborted_position(footer)) / ABORTED_SIZE);
}

struct aborted_txn footer_aborted_at(struct slice footer, int i)
{
    const uint8_t *at = footer.data + aborted_position(footer) + (size_t)i * ABORTED_SIZE;
    return (struct aborted_txn){.producer_id = (int64_t)wire_load(at, 8),
                                .first_offset = (int64_t)wire_load(at + 8, 8),
                                .last_offset = (int64_t)wire_load(at + 16, 8)};
}

void footer_each_aborted(struct slice footer, int64_t offset, int64_t end_offset,
                         void (*each)(void *arg, int64_t producer_id, int64_t first_offset),
                         void *arg)
{
    for (int i = 0; i < footer_aborted_count(footer); i++) {
        struct aborted_txn txn = footer_aborted_at(footer, i);
        if (txn.first_offset < end_offset && txn.last_offset >= offset)
            each(arg, txn.producer_id, txn.first_offset);
    }
}
