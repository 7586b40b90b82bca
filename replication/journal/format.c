/* Encodes and checks the parts of the journal's file. */
#include "replication/journal/format.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/crc32c.h"
#include "proto/base/order.h"
#include "proto/wire.h"

constexpr int VERSION = 4;
constexpr int VERSION_EMPTY =
    3; /* the same without layouts, which an emptied journal cannot have */
constexpr int VERSION_OLDEST = 2; /* the same, with blocks of at most 2 MiB */
constexpr int CHECKSUM_SIZE = 4;
constexpr int ENTRY_HEAD_SIZE = 29;

static uint32_t checksum(const uint8_t *bytes, size_t size)
{
    return crc32c(0, bytes + CHECKSUM_SIZE, size - CHECKSUM_SIZE);
}

void journal_header_encode(const struct journal_header *h, uint8_t out[JOURNAL_HEADER_SIZE])
{
    wire_store(out + 4, h->id != 0 ? VERSION : VERSION_EMPTY, 4);
    wire_store(out + 8, (uint64_t)h->id, 8);
    wire_store(out + 16, (uint64_t)h->first_number, 8);
    wire_store(out + 24, (uint64_t)h->file_size, 8);
    wire_store(out, checksum(out, JOURNAL_HEADER_SIZE), CHECKSUM_SIZE);
}

int journal_header_decode(struct slice bytes, struct journal_header *h)
{
    const uint8_t *p = bytes.data;
    *h = (struct journal_header){0};
    if (bytes.size < JOURNAL_HEADER_SIZE ||
        wire_load(p, CHECKSUM_SIZE) != checksum(p, JOURNAL_HEADER_SIZE))
        return -EBADMSG;
    if (wire_load(p + 4, 4) < VERSION_OLDEST || wire_load(p + 4, 4) > VERSION)
        return -EPROTO;
    *h = (struct journal_header){.id = (int64_t)wire_load(p + 8, 8),
                                 .first_number = (int64_t)wire_load(p + 16, 8),
                                 .file_size = (int64_t)wire_load(p + 24, 8)};
    return 0;
}

size_t journal_entry_size(const struct journal_entry *entry)
{
    return ENTRY_HEAD_SIZE + entry->folder.size + entry->batches.size;
}

uint8_t *journal_entry_add(struct buffer *block, const struct journal_entry *entry)
{
    size_t head = block->size == 0 ? JOURNAL_BLOCK_HEAD_SIZE : 0;
    uint8_t *p = buffer_reserve(block, head + journal_entry_size(entry)) + head;
    CHECK(entry->folder.size <= UINT8_MAX);
    wire_store(p, (uint64_t)entry->mark, 8);
    wire_store(p + 8, (uint64_t)entry->segment, 8);
    wire_store(p + 16, (uint64_t)entry->position, 8);
    wire_store(p + 24, entry->batches.size, 4);
    wire_store(p + 28, entry->folder.size, 1);
    memcpy(p + ENTRY_HEAD_SIZE, entry->folder.data, entry->folder.size);
    block->size += head + journal_entry_size(entry);
    return p + ENTRY_HEAD_SIZE + entry->folder.size;
}

int journal_entry_next(struct slice *rest, struct journal_entry *entry)
{
    struct wire_reader r;
    if (rest->size == 0)
        return 0;
    wire_reader_init(&r, *rest, nullptr);
    entry->mark = wire_get_i64(&r);
    entry->segment = wire_get_i64(&r);
    entry->position = wire_get_i64(&r);
    size_t size = wire_get_u32(&r), name_size = (uint8_t)wire_get_i8(&r);
    const uint8_t *name = wire_take(&r, name_size + size);
    if (name == nullptr || name_size == 0 || memchr(name, '/', name_size) != nullptr ||
        entry->position < JOURNAL_LAYOUT || entry->position > INT32_MAX)
        return -EBADMSG;
    entry->folder = slice_of(name, name_size);
    entry->batches = slice_of(name + name_size, size);
    *rest = slice_of(name + name_size + size, wire_remaining(&r));
    return 1;
}

void journal_block_seal(struct buffer *block, int64_t id, struct journal_numbers n, int32_t unit)
{
    size_t padding = ((size_t)unit - block->size % (size_t)unit) % (size_t)unit;
    wire_store(block->data + 4, block->size, 4);
    wire_store(block->data + 8, (uint64_t)id, 8);
    wire_store(block->data + 16, (uint64_t)n.own, 8);
    wire_store(block->data + 24, (uint64_t)n.commit, 8);
    wire_store(block->data, checksum(block->data, block->size), CHECKSUM_SIZE);
    memset(buffer_reserve(block, padding), 0, padding);
    block->size += padding;
}

size_t journal_block_peek(const uint8_t head[JOURNAL_BLOCK_HEAD_SIZE],
                          const struct journal_header *h, struct journal_numbers *n)
{
    size_t size = wire_load(head + 4, 4);
    n->own = (int64_t)wire_load(head + 16, 8);
    n->commit = (int64_t)wire_load(head + 24, 8);
    bool counts = (int64_t)wire_load(head + 8, 8) == h->id && n->own >= h->first_number;
    return counts && size > JOURNAL_BLOCK_HEAD_SIZE && size <= JOURNAL_BLOCK_BYTES_MAX ? size : 0;
}

struct slice journal_block_entries(struct slice block)
{
    if (wire_load(block.data, CHECKSUM_SIZE) != checksum(block.data, block.size))
        return SLICE_NULL;
    return slice_of(block.data + JOURNAL_BLOCK_HEAD_SIZE, block.size - JOURNAL_BLOCK_HEAD_SIZE);
}

ORDER_BY(number_compare, struct journal_numbers, own)

bool journal_is_whole(int64_t first_number, struct journal_numbers *found, size_t count)
{
    int64_t missing = first_number;
    if (count == 0)
        return true;
    qsort(found, count, sizeof(*found), number_compare);
    /* A number can be there twice, because a block whose write failed gives it to the next one. */
    FOR_EACH (n, found, (ptrdiff_t)count) {
        if (missing < n->commit)
            return false;
        missing += n->own == missing;
    }
    return true;
}
