/* See layout.h. */
#include "replication/log/layout.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/wire.h"

constexpr int EPOCH_SIZE = 12;

static void put(struct buffer *out, int64_t number, int size)
{
    wire_store(buffer_reserve(out, (size_t)size), (uint64_t)number, size);
    out->size += (size_t)size;
}

void layout_encode(const struct layout *l, struct buffer *out)
{
    put(out, l->flags, 1);
    put(out, l->end_offset, 8);
    put(out, l->segment, 8);
    put(out, l->end_position, 8);
    put(out, (int64_t)strlen(l->metadata), 2);
    buffer_append(out, l->metadata, strlen(l->metadata));
    put(out, (int64_t)l->segments.count, 1);
    FOR_EACH (base, l->segments.items, (ptrdiff_t)l->segments.count)
        put(out, *base, 8);
    FOR_EACH (entry, l->epochs.items, (ptrdiff_t)l->epochs.count) {
        put(out, entry->epoch, 4);
        put(out, entry->start_offset, 8);
    }
}

/* Keeps them ascending, and each once. */
static void segment_add(struct layout *l, int64_t base)
{
    size_t i = l->segments.count;
    while (i > 0 && l->segments.items[i - 1] > base)
        i--;
    if (i == 0 || l->segments.items[i - 1] != base)
        vec_insert(&l->segments, i, base);
}

int layout_merge(struct layout *l, struct slice bytes)
{
    struct wire_reader r;
    wire_reader_init(&r, bytes, nullptr);
    unsigned flags = (uint8_t)wire_get_i8(&r);
    int64_t end_offset = wire_get_i64(&r), segment = wire_get_i64(&r), position = wire_get_i64(&r);
    size_t size = (uint16_t)wire_get_i16(&r);
    const uint8_t *text = wire_take(&r, size + 1); /* with the count that follows it */
    const uint8_t *bases = text != nullptr ? wire_take(&r, 8 * (size_t)text[size]) : nullptr;
    if (bases == nullptr || wire_remaining(&r) % EPOCH_SIZE != 0 || flags > LAYOUT_FLAGS ||
        end_offset <= 0 || segment < 0 || position < 0)
        return -EBADMSG;
    l->flags |= flags;
    for (size_t i = 0; i < text[size]; i++)
        segment_add(l, (int64_t)wire_load(bases + 8 * i, 8));
    if (end_offset <= l->end_offset) /* under one mark, a log only grows */
        return 0;
    l->end_offset = end_offset;
    l->segment = segment;
    l->end_position = position;
    free(l->metadata);
    l->metadata = slice_to_text(slice_of(text, size));
    vec_clear(&l->epochs);
    while (wire_remaining(&r) > 0) {
        struct epoch_entry entry = {.epoch = wire_get_i32(&r)};
        entry.start_offset = wire_get_i64(&r);
        vec_push(&l->epochs, entry);
    }
    return 0;
}

void layout_deinit(struct layout *l)
{
    free(l->metadata);
    vec_deinit(&l->segments);
    vec_deinit(&l->epochs);
    *l = (struct layout){0};
}
