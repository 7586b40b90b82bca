/* Finds how many of the leader's batches replace the damaged ones. */
#include "replication/scrub/repair.h"

#include <errno.h>
#include <stdlib.h>

/* Whether the segment continues at `position` with a whole batch of this offset, or ends there with
 * this offset. 1, 0 or -errno. */
static int goes_on(struct segment *seg, int64_t position, int64_t offset, uint8_t *chunk)
{
    struct batch_header h;
    if (position == seg->size)
        return offset == seg->end_offset;
    int err = segment_header_at(seg, position, &h);
    if (err <= 0)
        return err == -EBADMSG ? 0 : err;
    if (h.base_offset != offset)
        return 0;
    err = segment_check_crc(seg, position, &h, chunk);
    return err == 0 ? 1 : err == -EBADMSG || err == -EIO ? 0 : err;
}

int64_t repair_fit(struct segment *seg, const struct repair *repair)
{
    struct slice batch, rest = buffer_slice(&repair->records);
    struct batch_header h;
    int64_t offset = repair->offset, size = 0;
    uint8_t *chunk = mem_alloc(SEGMENT_CRC_CHUNK);
    int found = 0;
    while (found == 0 && batch_next(&rest, &batch, &h) > 0) {
        if (!batch_crc_matches(batch)) {
            found = -EBADMSG;
            break;
        }
        size += (int64_t)batch.size;
        if (h.base_offset != offset || repair->position + size > seg->size)
            break;
        offset = batch_next_offset(&h);
        found = goes_on(seg, repair->position + size, offset, chunk);
    }
    free(chunk);
    if (found < 0)
        return found;
    return found > 0 ? size : 0;
}
