/* See log_repeats.h. */
#include "replication/log/log_repeats.h"

#include <errno.h>

#include "replication/log/log_internal.h"

struct repeat {
    struct slice batch;
    const struct batch_header *header;
    struct slice body; /* of `batch`, while it is compared */
};

static bool fields_equal(struct slice a, struct slice b)
{
    return slice_is_null(a) == slice_is_null(b) && slice_equal(a, b);
}

/* `shift` is added to a stored record's offset delta to get that of its repetition. Compaction may
 * have removed some of them. Returns 1 if one differs, 0, or -EBADMSG. */
static int bodies_differ(const struct repeat *r, struct slice stored_body, int64_t shift)
{
    struct record_iter stored_it = record_iter(stored_body), it = record_iter(r->body);
    struct record stored, record = {.offset_delta = -1};
    int found;
    while ((found = record_next(&stored_it, &stored)) > 0) {
        if (stored.offset_delta + shift < 0)
            continue;
        while (found > 0 && record.offset_delta < stored.offset_delta + shift)
            found = record_next(&it, &record);
        if (found <= 0)
            return found;
        if (!fields_equal(stored.key, record.key) || !fields_equal(stored.value, record.value) ||
            (batch_is_transactional(r->header) && !slice_equal(stored.headers, record.headers)))
            return 1;
    }
    return found;
}

/* Does the same for a whole stored batch. One turn covers both bodies, if either is large. */
static int unpacked_differ(struct repeat *r, struct slice stored, const struct batch_header *h,
                           int64_t shift)
{
    struct buffer inflated = {0}, stored_inflated = {0};
    struct slice stored_body;
    int err = batch_body_in_turn(r->batch, r->header, LOG_INFLATED_BYTES_MAX, &inflated, &r->body);
    bool has_turn = inflated.size > CODEC_FREE_BYTES;
    if (err == 0)
        err = (has_turn ? batch_body : batch_body_in_turn)(stored, h, LOG_INFLATED_BYTES_MAX,
                                                           &stored_inflated, &stored_body);
    int differs = err == 0 ? bodies_differ(r, stored_body, shift) : err;
    if (!has_turn)
        batch_turn_end(&stored_inflated);
    buffer_deinit(&stored_inflated);
    batch_turn_end(&inflated);
    buffer_deinit(&inflated);
    return differs;
}

/* Reads the batch into log->scratch. Returns 1, 0 if the log no longer has it, or -errno. */
static int stored_load(struct log *log, int64_t base_offset, struct log_found *at)
{
    at->segment = log->segments.items[log_segment_floor(log, base_offset)];
    if (base_offset < at->segment->base_offset)
        return 0;
    int found = segment_find(at->segment, base_offset, &at->position, &at->header);
    if (found <= 0 || at->header.base_offset != base_offset)
        return MIN(found, 0);
    int err = log_load_batch(log, at, &log->scratch);
    return err != 0 ? err : 1;
}

/* Returns 1 if they have different records under one sequence number, 0, or -errno. */
static int batches_differ(struct log *log, struct repeat *r, const struct producer_batch *known)
{
    const struct batch_header *h = r->header;
    int64_t shift = producers_distance(h->base_sequence, known->first_sequence);
    if (shift > h->last_offset_delta ||
        producers_distance(h->base_sequence, known->last_sequence) < 0 ||
        (shift == 0 && known->crc != 0 && known->crc == h->crc))
        return 0;
    struct log_found at;
    int found = stored_load(log, known->base_offset, &at);
    at.segment->suspect |= found == -EBADMSG || found == -EIO;
    log->suspicion |= at.segment->suspect;
    return found > 0 ? unpacked_differ(r, buffer_slice(&log->scratch), &at.header, shift) : found;
}

enum error_code log_check_repeat(struct log *log, struct slice batch, const struct batch_header *h)
{
    const struct producer *p = map_find(&log->producers.by_id, MAP_KEY(h->producer_id));
    struct repeat r = {.batch = batch, .header = h, .body = SLICE_NULL};
    int differs = 0;
    for (int i = 0; differs == 0 && p != nullptr && i < p->batches_count; i++)
        differs = batches_differ(log, &r, &p->batches[i]);
    if (differs <= 0)
        return differs == 0 ? ERR_NONE : ERR_KAFKA_STORAGE_ERROR;
    return batch_is_transactional(h) ? ERR_UNKNOWN_PRODUCER_ID : ERR_OUT_OF_ORDER_SEQUENCE_NUMBER;
}
