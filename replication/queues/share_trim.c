/* See share_trim.h. */
#include "replication/queues/share_trim.h"

#include "proto/records.h"

constexpr int BYTES_MIN = 512;

/* The acquired ranges that lie at or after the record in hand. */
struct wanted {
    const struct share_range *next, *end;
};

bool share_trim_pays(const struct share_take *t)
{
    return t->bytes >= BYTES_MIN && !t->first.compressed && !t->last.compressed &&
           t->records <= (t->last.end_offset - t->first.first_offset) / 2;
}

/* Offsets only grow. Returns true if a wanted one lies from `first` up to `end`. */
static bool wants(struct wanted *w, int64_t first, int64_t end)
{
    while (w->next < w->end && w->next->end_offset <= first)
        w->next++;
    return w->next < w->end && w->next->first_offset < end;
}

static bool batch_trim(struct wanted *w, struct slice batch, const struct batch_header *h,
                       struct buffer *out)
{
    struct record_iter it =
        record_iter(slice_of(batch.data + BATCH_HEADER_SIZE, batch.size - BATCH_HEADER_SIZE));
    struct batch_builder kept = {.header = *h};
    struct record r;
    int more = 0;
    kept.header.records_count = 0;
    for (const uint8_t *at = it.at; w->next < w->end && (more = record_next(&it, &r)) > 0;
         at = it.at) {
        int64_t offset = h->base_offset + r.offset_delta;
        if (!wants(w, offset, offset + 1))
            continue;
        buffer_append_slice(&kept.body, slice_of(at, (size_t)(it.at - at)));
        kept.header.records_count++;
    }
    bool fine = more >= 0 && (kept.header.records_count == 0 ||
                              batch_builder_finish(&kept, CODEC_NONE, 0, out) == 0);
    batch_builder_deinit(&kept);
    return fine;
}

bool share_trim(const struct share_take *t, struct slice batches, struct buffer *out)
{
    struct wanted w = {t->acquired.items, t->acquired.items + t->acquired.count};
    struct batch_header h;
    struct slice batch;
    size_t before = out->size;
    bool fine = true;
    while (fine && batch_next(&batches, &batch, &h) == 1) {
        if (!wants(&w, h.base_offset, batch_next_offset(&h)))
            continue;
        if (batch_codec(&h) != CODEC_NONE)
            buffer_append_slice(out, batch);
        else
            fine = batch_crc_matches(batch) && batch_trim(&w, batch, &h, out);
    }
    if (!fine || batches.size > 0)
        out->size = before;
    return out->size > before;
}
