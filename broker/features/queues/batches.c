/* Reads the headers of batches. Small batches are read many at a time. */
#include "broker/features/queues/batches.h"

#include <errno.h>

#include "proto/base/order.h"
#include "replication/queues/share_trim.h"

constexpr int SMALL_BATCH_BYTES = 2048;

static void aborted_add(void *arg, int64_t producer_id, int64_t first_offset)
{
    struct batches *b = arg;
    vec_push(&b->aborted, ((struct batches_aborted_txn){producer_id, first_offset}));
}

void batches_init(struct batches *b, struct replica_read *in, bool committed)
{
    memset(b, 0, offsetof(struct batches, window));
    in->aborted = committed ? aborted_add : nullptr;
    in->arg = b;
}

void batches_deinit(struct batches *b)
{
    vec_deinit(&b->aborted);
    vec_deinit(&b->aborting);
}

ORDER_BY(by_first_offset, struct batches_aborted_txn, first_offset)

void batches_begin(struct batches *b, const struct partition_read *read)
{
    b->read = read;
    b->position = b->next_position = read->log.range.position;
    vec_sort(&b->aborted, by_first_offset);
}

static int read_exactly(const struct file_range *range, void *out, int64_t size, int64_t position)
{
    struct fs_file file = {.fd = range->fd};
    int64_t got = fs_real.read(fs_real.arg, file, out, (size_t)size, position);
    return got < 0 ? (int)got : got < size ? -EBADMSG : 0;
}

/* A producer's batches are aborted from the first offset of such a transaction to its marker. */
static bool is_aborted(struct batches *b)
{
    const struct batch_header *h = &b->header;
    while (b->aborted_next < b->aborted.count &&
           b->aborted.items[b->aborted_next].first_offset <= batch_last_offset(h))
        vec_push(&b->aborting, b->aborted.items[b->aborted_next++].producer_id);
    for (size_t i = 0; batch_is_transactional(h) && i < b->aborting.count; i++) {
        if (b->aborting.items[i] != h->producer_id)
            continue;
        if (batch_is_control(h))
            vec_remove(&b->aborting, i);
        return true;
    }
    return false;
}

int batches_next(struct batches *b, struct share_batch *batch)
{
    const struct file_range *range = &b->read->log.range;
    struct batch_header *h = &b->header;
    int64_t left = range->position + range->size - b->next_position;
    int64_t size_before = b->next_position - b->position;
    int64_t lowest = size_before > 0 ? batch_next_offset(h) : 0;
    if (left <= 0)
        return 0;
    b->position = b->next_position;
    if (b->position + BATCH_HEADER_SIZE > b->window_position + b->window_size) {
        bool small = size_before > 0 && size_before < SMALL_BATCH_BYTES;
        b->window_position = b->position;
        b->window_size = MIN(left, small ? BATCHES_WINDOW_BYTES : BATCH_HEADER_SIZE);
        int err = read_exactly(range, b->window, b->window_size, b->position);
        if (err != 0)
            return err;
    }
    int64_t at = b->position - b->window_position;
    /* No checksum covers a batch's offset, and a wrong one would finish the records below it. */
    if (batch_header_decode(slice_of(b->window + at, (size_t)(b->window_size - at)), h) != 0 ||
        batch_size(h) > left || h->last_offset_delta < 0 || h->base_offset < lowest ||
        h->base_offset >= b->read->high_watermark - h->last_offset_delta)
        return -EBADMSG;
    b->next_position += batch_size(h);
    bool aborted = is_aborted(b);
    *batch =
        (struct share_batch){.first_offset = h->base_offset,
                             .end_offset = batch_next_offset(h),
                             .size = (int32_t)batch_size(h),
                             .skipped = aborted || batch_is_control(h) || h->records_count == 0,
                             .compressed = batch_codec(h) != CODEC_NONE};
    return 1;
}

int batches_load(const struct batches *b, struct buffer *bytes)
{
    size_t size = (size_t)batch_size(&b->header);
    buffer_clear(bytes);
    int err =
        read_exactly(&b->read->log.range, buffer_reserve(bytes, size), (int64_t)size, b->position);
    bytes->size = err == 0 ? size : 0;
    return err != 0 ? err : batch_crc_matches(buffer_slice(bytes)) ? 0 : -EBADMSG;
}

bool batches_trim(const struct file_range *range, const struct share_take *take, struct buffer *out)
{
    uint8_t *bytes = mem_alloc((size_t)range->size);
    bool trimmed = read_exactly(range, bytes, range->size, range->position) == 0 &&
                   share_trim(take, slice_of(bytes, (size_t)range->size), out);
    free(bytes);
    return trimmed;
}
