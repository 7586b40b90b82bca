/* The point's encryption proves these bytes, so they have no checksum of their own. */
#include "broker/features/backup/manifest.h"

#include "proto/wire.h"

constexpr int HEAD_SIZE = 16;
constexpr int ENTRY_SIZE = 8 + PIECE_SIZE;

enum manifest_lack manifest_lack_of(struct slice bytes)
{
    return bytes.size > HEAD_SIZE && (bytes.size - HEAD_SIZE) % ENTRY_SIZE != 0
               ? bytes.data[bytes.size - 1]
               : LACK_NONE;
}

int64_t manifest_end_of(const struct point_log *log)
{
    return log->saved.end_offset -
           (manifest_lack_of(buffer_slice(&log->saved.pieces)) != LACK_NONE);
}

struct manifest manifest_decode(struct slice bytes)
{
    struct manifest m = {0};
    if (bytes.size < HEAD_SIZE)
        return m;
    m.last_crc = (uint32_t)wire_load(bytes.data, 4);
    m.last_epoch = (int32_t)wire_load(bytes.data + 4, 4);
    m.whole_bytes = (int64_t)wire_load(bytes.data + 8, 8);
    for (size_t at = HEAD_SIZE; at + ENTRY_SIZE <= bytes.size; at += ENTRY_SIZE)
        vec_push(&m.pieces, ((struct manifest_piece){(int64_t)wire_load(bytes.data + at, 8),
                                                     restore_piece_at(bytes.data + at + 8)}));
    m.lack = manifest_lack_of(bytes);
    return m;
}

static void put(struct buffer *out, int64_t number, int size)
{
    wire_store(buffer_reserve(out, (size_t)size), (uint64_t)number, size);
    out->size += (size_t)size;
}

void manifest_encode(const struct manifest *m, struct buffer *out)
{
    put(out, m->last_crc, 4);
    put(out, m->last_epoch, 4);
    put(out, m->whole_bytes, 8);
    FOR_EACH (p, m->pieces.items, m->pieces.count) {
        put(out, p->tail_id, 8);
        restore_piece_append(out, &p->piece);
    }
    if (m->lack != LACK_NONE)
        put(out, m->lack, 1);
}

int64_t manifest_bytes(const struct manifest *m)
{
    int64_t bytes = 0;
    FOR_EACH (p, m->pieces.items, m->pieces.count)
        bytes += p->piece.size;
    return bytes;
}

const char *manifest_lack_text(enum manifest_lack lack)
{
    static const char *const TEXTS[] = {
        [LACK_OFFLINE] = "had no leader, or none that could tell its end",
        [LACK_UNREADABLE] = "could not be read",
        [LACK_HIDDEN] = "was being deleted, or this user may not describe it",
        [LACK_OVERTAKEN] = "deleted records faster than they were read",
        [LACK_COMPACTED] = "was compacted faster than it was read",
        [LACK_UNFINISHED] = "was only half restored"};
    return lack != LACK_NONE && lack < ARRAY_COUNT(TEXTS) ? TEXTS[lack] : "lacked records";
}

int64_t manifest_link(const struct manifest_piece *p)
{
    return (p->tail_id ^ p->piece.position) | INT64_C(1) << 62;
}

int64_t manifest_last_link(const struct manifest *m)
{
    return m->pieces.count > 0 ? manifest_link(&m->pieces.items[m->pieces.count - 1])
                               : MANIFEST_NO_LINK;
}

bool manifest_has_tails(const struct manifest *m, const struct map *tails)
{
    FOR_EACH (p, m->pieces.items, m->pieces.count)
        if (map_find(tails, MAP_KEY(p->tail_id)) == nullptr)
            return false;
    return true;
}

struct map manifest_tails(const struct restore_objects *all)
{
    struct map tails = {0};
    FOR_EACH (o, all->list.items, all->list.count)
        if (o->is_tail && !o->is_cut)
            map_put(&tails, MAP_KEY(o->needs_index), o);
    return tails;
}
