/*
 * Finds batches in a segment, and trusts neither its offset index nor its headers. An index entry
 * counts only if the batch that it points to agrees. Otherwise the search begins earlier. Whatever
 * is wrong makes the segment a suspect, which the scrubber reads at once.
 */
#include <errno.h>

#include "replication/log/segments/segment.h"

constexpr int ENTRIES_TRIED_MAX = 8; /* then the search begins at the segment's start */

static int noted(struct segment *seg, int result)
{
    seg->suspect |= result == -EBADMSG || result == -EIO;
    return result;
}

/* Whether the batches from the entry's position on lead to its offset, without a gap. Apache Kafka
 * gives several batches one entry, with the offset of the last. Returns 1, 0 or -errno. */
static int entry_is_true(struct segment *seg, struct index_entry entry, struct batch_header *first)
{
    int64_t last_offset = seg->base_offset + entry.key, position = entry.value;
    int found = segment_header_at(seg, position, first);
    struct batch_header h = *first;
    while (found > 0 && batch_last_offset(&h) < last_offset) {
        int64_t expected = batch_next_offset(&h);
        position += batch_size(&h);
        found = segment_header_at(seg, position, &h);
        if (found > 0 && h.base_offset != expected)
            return 0;
    }
    return found == -EBADMSG ? 0 : found <= 0 ? found : batch_last_offset(&h) == last_offset;
}

static int read_checked(struct segment *seg, struct segment_cursor *at, int64_t expected)
{
    struct segment_bounds bounds = {expected, seg->end_offset, seg->size};
    int found = segment_header_at(seg, at->position, &at->header);
    if (found == 0 && expected < seg->end_offset)
        return -EBADMSG;
    int err = found > 0 ? segment_check_offsets(seg, at->position, &at->header, &bounds) : 0;
    return err != 0 ? err : found;
}

/* `wanted` is a position, or an offset minus the base offset. */
static int seek(struct segment *seg, bool by_position, int64_t wanted, struct segment_cursor *at)
{
    struct index_entry entry;
    for (int i = 0; i < ENTRIES_TRIED_MAX; i++) {
        int found = by_position ? index_floor_value(&seg->offsets, wanted, &entry)
                                : index_floor(&seg->offsets, wanted, &entry);
        int right = found > 0 ? entry_is_true(seg, entry, &at->header) : found;
        if (right > 0) {
            at->position = entry.value;
            return 1;
        }
        if (fs_is_short(right))
            return right;
        seg->suspect |= found != 0;
        if (found <= 0)
            break;
        wanted = (by_position ? entry.value : entry.key) - 1;
    }
    at->position = 0;
    return noted(seg, read_checked(seg, at, seg->base_offset));
}

int segment_seek(struct segment *seg, int64_t offset, struct segment_cursor *at)
{
    /* An entry has its batch's last offset. So it is never after the wanted batch. */
    return seek(seg, false, offset - seg->base_offset, at);
}

int segment_step(struct segment *seg, struct segment_cursor *at)
{
    struct segment_cursor before = *at;
    int64_t expected = batch_next_offset(&at->header);
    at->position += batch_size(&at->header);
    int found = read_checked(seg, at, expected);
    /* A damaged length or number of offsets looks like a gap after the batch. */
    int err = found > 0 && at->header.base_offset > expected
                  ? segment_check_batch(seg, before.position, &before.header)
                  : 0;
    if (err != 0)
        *at = before;
    return noted(seg, err != 0 ? err : found);
}

int segment_find(struct segment *seg, int64_t offset, int64_t *position, struct batch_header *h)
{
    struct segment_cursor at = {.position = seg->size};
    int found = offset < seg->end_offset ? segment_seek(seg, offset, &at) : 0;
    while (found > 0 && batch_last_offset(&at.header) < offset)
        found = segment_step(seg, &at);
    *position = at.position;
    *h = at.header;
    return found;
}

int segment_boundary(struct segment *seg, int64_t from, int64_t upto, int64_t *boundary)
{
    struct segment_cursor at = {0};
    struct batch_header h;
    *boundary = from;
    int found = seek(seg, true, upto, &at);
    if (found < 0 && found != -EBADMSG)
        return found;
    *boundary = MAX(from, at.position);
    while ((found = segment_header_at(seg, *boundary, &h)) > 0 &&
           *boundary + batch_size(&h) <= upto)
        *boundary += batch_size(&h);
    /* The batches before damage can be read. */
    return noted(seg, found) == -EBADMSG && *boundary > from ? 0 : MIN(found, 0);
}
