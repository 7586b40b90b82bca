/* Only headers change, so nothing is decompressed. */
#include "cli/node/topic_batches.h"

#include "broker/features/backup/rebuild.h"
#include "proto/base/crc32c.h"

/* Positions in a batch (proto/records.h). */
constexpr int CRC_AT = 17;
constexpr int ATTRIBUTES_AT = 21;
constexpr int PRODUCER_AT = 43;
constexpr int COUNT_AT = 57;

/* Returns the batch's place in `outcomes`, from 1; 0: it has none. */
static size_t place_of(struct topic_batches *t, const struct batch_header *h)
{
    if (batch_is_control(h))
        return (size_t)map_remove(&t->open, MAP_KEY(h->producer_id));
    if (!batch_is_transactional(h) || h->records_count == 0)
        return 0;
    if (map_find(&t->open, MAP_KEY(h->producer_id)) == nullptr)
        map_put(&t->open, MAP_KEY(h->producer_id), (void *)++t->begun);
    if (t->begun > t->outcomes.count)
        vec_push(&t->outcomes, ((struct txn_outcome){.marker_offset = INT64_MAX}));
    return (size_t)map_find(&t->open, MAP_KEY(h->producer_id));
}

void topic_batches_learn(struct topic_batches *t, struct slice batch, const struct batch_header *h)
{
    struct control_record marker;
    size_t place = place_of(t, h);
    if (place > 0 && batch_is_control(h) && batch_control_decode(batch, &marker) == 0)
        t->outcomes.items[place - 1] =
            (struct txn_outcome){h->base_offset, marker.type == CONTROL_COMMIT};
}

void topic_batches_rewind(struct topic_batches *t, int64_t end_offset)
{
    map_deinit(&t->open);
    t->open = (struct map){0};
    t->begun = 0;
    t->end_offset = end_offset;
}

void topic_batches_fill(struct topic_batches *t, int64_t offset)
{
    for (int64_t to; t->next_offset < offset; t->next_offset = to) {
        to = MIN(offset, t->next_offset + FILLER_OFFSETS_MAX);
        rebuild_filler(&t->out, t->next_offset, to, -1);
    }
}

void topic_batches_add(struct topic_batches *t, const struct backup_file *metadata,
                       struct slice batch, const struct batch_header *h)
{
    size_t place = place_of(t, h);
    if (batch_is_control(h) || h->records_count == 0 || h->base_offset >= t->end_offset)
        return;
    const struct txn_outcome *outcome = place > 0 ? &t->outcomes.items[place - 1] : nullptr;
    const struct txn *txn = map_find(&metadata->txns, MAP_KEY(h->producer_id));
    if (outcome != nullptr && !(outcome->marker_offset < t->end_offset
                                    ? outcome->commits
                                    : txn != nullptr && txn->state == TXN_PREPARE_COMMIT))
        return;
    topic_batches_fill(t, h->base_offset);
    buffer_append_slice(&t->out, batch);
    uint8_t *copy = t->out.data + t->out.size - batch.size;
    wire_store(copy + ATTRIBUTES_AT, (uint16_t)(h->attributes & ~BATCH_TRANSACTIONAL), 2);
    memset(copy + PRODUCER_AT, 0xff, COUNT_AT - PRODUCER_AT);
    wire_store(copy + CRC_AT, crc32c(0, copy + ATTRIBUTES_AT, batch.size - ATTRIBUTES_AT), 4);
    t->next_offset = batch_next_offset(h);
}

void topic_batches_deinit(struct topic_batches *t)
{
    vec_deinit(&t->outcomes);
    map_deinit(&t->open);
    buffer_deinit(&t->out);
}
