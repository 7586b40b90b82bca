/* Decides what to do about damage, and checks a segment chunk by chunk. */
#include "replication/scrub/scrub.h"

#include <errno.h>

#include "proto/base/buffer.h"
#include "proto/base/crc32c.h"
#include "proto/base/ids.h"
#include "replication/log/recovery/index_audit.h"

constexpr int CHUNK_SIZE = 256 * 1024;
constexpr int RETRY_SOON_MS = 1000; /* a new leader may not be ready yet */
constexpr int RETRY_MS = 10000;

bool scrub_may_leave(const struct scrub_view *view)
{
    int min_isr = MIN(view->min_insync_replicas, view->replicas_count);
    bool complete = view->isr_count >= view->replicas_count;
    bool returns = view->leader == view->node_id && !view->hopeless;
    return view->leader >= 0 && ids_contain(view->isr, view->isr_count, view->node_id) &&
           view->isr_count > 1 && (complete || returns || view->isr_count > min_isr) &&
           view->since_report_ms >= RETRY_MS;
}

enum scrub_next scrub_decide(const struct scrub_view *view)
{
    if (view->leader == view->node_id || view->hopeless)
        return scrub_may_leave(view) ? SCRUB_LEAVE : SCRUB_WAIT;
    int64_t pause_ms = view->recent ? RETRY_SOON_MS : RETRY_MS;
    return view->leader >= 0 && view->since_asked_ms >= pause_ms ? SCRUB_ASK : SCRUB_WAIT;
}

int64_t scrub_pause_us(int64_t bytes, int64_t elapsed_us, int64_t bytes_per_second)
{
    int64_t due_us = (int64_t)((double)bytes / (double)bytes_per_second * 1e6);
    return MAX(due_us - elapsed_us, 0);
}

/* Checks a batch that is longer than the chunk, which has its beginning. */
static int check_long(struct segment *seg, const struct scrub_reading *reading,
                      const struct batch_header *h, size_t size)
{
    uint8_t *chunk = reading->chunk.data;
    uint32_t crc = crc32c(0, chunk + SEGMENT_CRC_FROM, size - SEGMENT_CRC_FROM);
    for (int64_t at = (int64_t)size, got; at < batch_size(h); at += got) {
        got = seg->fs->read(seg->fs->arg, seg->log.file, chunk,
                            (size_t)MIN(batch_size(h) - at, (int64_t)size), reading->position + at);
        if (got <= 0)
            return got < 0 ? (int)got : -EBADMSG;
        crc = crc32c(crc, chunk, (size_t)got);
    }
    return crc == h->crc ? 0 : -EBADMSG;
}

void scrub_begin(struct scrub_reading *reading, const struct log *log, const struct segment *seg)
{
    reading->size = seg->size;
    reading->end_offset = seg->end_offset;
    vec_clear(&reading->epochs.entries);
    if (log == nullptr)
        return;
    reading->truncations = log_truncations(log);
    reading->start_offset = log_start_offset(log);
    const struct epochs *sure = log_sure_epochs(log);
    for (size_t i = 0; sure != nullptr && i < sure->entries.count; i++)
        vec_push(&reading->epochs.entries, sure->entries.items[i]);
}

void scrub_reading_deinit(struct scrub_reading *reading)
{
    buffer_deinit(&reading->chunk);
    epochs_deinit(&reading->epochs);
}

bool scrub_is_current(const struct log *log, const struct segment *seg,
                      const struct scrub_reading *reading)
{
    return log != nullptr && !log_is_failed(log) && log_truncations(log) == reading->truncations &&
           log_segment_at(log, seg->base_offset) == seg;
}

static int check_header(struct segment *seg, const struct scrub_reading *reading,
                        const struct batch_header *h, int64_t end)
{
    struct segment_bounds bounds = {reading->expected_offset, reading->end_offset, reading->size};
    if (batch_size(h) > end - reading->position)
        return -EBADMSG;
    int err = segment_check_offsets(seg, reading->position, h, &bounds);
    bool noted = err == 0 && epochs_at(&reading->epochs, batch_last_offset(h)) >= 0;
    return noted && epochs_contradict(&reading->epochs, reading->start_offset, h) ? -EBADMSG : err;
}

static void passed(struct scrub_reading *reading, const struct batch_header *h, struct slice batch)
{
    if (reading->audit != nullptr)
        index_audit_batch(reading->audit, reading->position, h, batch);
    reading->position += batch_size(h);
    reading->expected_offset = batch_next_offset(h);
}

int scrub_step(struct segment *seg, struct scrub_reading *reading, int64_t end)
{
    size_t size = (size_t)MIN(end - reading->position, (int64_t)CHUNK_SIZE);
    if (size == 0)
        return 0;
    buffer_clear(&reading->chunk);
    uint8_t *to = buffer_reserve(&reading->chunk, size);
    int64_t got = seg->fs->read(seg->fs->arg, seg->log.file, to, size, reading->position);
    if (got != (int64_t)size)
        return got < 0 ? (int)got : -EBADMSG;
    struct slice rest = slice_of(to, size);
    struct batch_header h;
    for (bool first = true; rest.size > 0; first = false) {
        if (rest.size < BATCH_HEADER_SIZE && !first)
            return 1; /* the next chunk begins here */
        int err = batch_header_decode(rest, &h);
        if (err == 0)
            err = check_header(seg, reading, &h, end);
        if (err != 0)
            return err;
        size_t batch = (size_t)batch_size(&h);
        if (batch > rest.size && !first)
            return 1;
        if (batch > rest.size)
            err = check_long(seg, reading, &h, size);
        else
            err = batch_crc_matches(slice_of(rest.data, batch)) ? 0 : -EBADMSG;
        if (err != 0)
            return err;
        passed(reading, &h, slice_of(rest.data, batch > rest.size ? 0 : batch));
        if (batch >= rest.size)
            return 1;
        rest = slice_of(rest.data + batch, rest.size - batch);
    }
    return 1;
}
