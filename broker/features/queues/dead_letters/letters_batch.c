/* See letters_batch.h. */
#include "broker/features/queues/dead_letters/letters_batch.h"

#include <errno.h>

#include "replication/replicas/reads/whole_reads.h"

constexpr int BATCH_BYTES = 1 << 20; /* no further letter is added after this size */

/* Finds records at growing offsets. It keeps one batch in memory. */
struct reader {
    struct replica *source;
    struct buffer batch, inflated;
    struct batch_header header;
    int64_t end_offset; /* of that batch */
    struct record_iter rest;
    struct record record;
    bool has_record;
};

static void reader_deinit(struct reader *r)
{
    batch_turn_end(&r->inflated);
    buffer_deinit(&r->inflated);
    buffer_deinit(&r->batch);
}

/* No batch that was produced is above the limit for decompressing. */
static enum error_code reader_load(struct reader *r, int64_t offset)
{
    struct replica_read want = {.current_leader_epoch = -1,
                                .offset = offset,
                                .last_fetched_epoch = -1,
                                .upto = READ_TO_LOG_END,
                                .bytes_max = 1,
                                .at_least_one = true};
    struct validate_rules rules;
    struct slice rest, batch, body;
    r->rest = record_iter(SLICE(""));
    r->has_record = false;
    batch_turn_end(&r->inflated);
    r->end_offset = offset + 1;
    enum error_code err = replica_read_whole(r->source, &want, &r->batch);
    rest = buffer_slice(&r->batch);
    if (err != ERR_NONE || batch_next(&rest, &batch, &r->header) != 1)
        return err == ERR_OFFSET_OUT_OF_RANGE ? ERR_NONE : err;
    r->end_offset = batch_next_offset(&r->header);
    if (batch_is_control(&r->header))
        return ERR_NONE;
    replica_rules(r->source, &rules);
    int rc = batch_body_in_turn(batch, &r->header, rules.decompressed_batch_bytes_max, &r->inflated,
                                &body);
    if (rc != 0)
        return rc == -E2BIG ? ERR_MESSAGE_TOO_LARGE : ERR_CORRUPT_MESSAGE;
    r->rest = record_iter(body);
    return ERR_NONE;
}

/* *found is NULL if retention or compaction has deleted the record. */
static enum error_code reader_find(struct reader *r, int64_t offset, const struct record **found)
{
    enum error_code err = offset >= r->end_offset ? reader_load(r, offset) : ERR_NONE;
    *found = nullptr;
    while (err == ERR_NONE &&
           (!r->has_record || r->header.base_offset + r->record.offset_delta < offset)) {
        int more = record_next(&r->rest, &r->record);
        r->has_record = more == 1;
        if (!r->has_record)
            return more == 0 ? ERR_NONE : ERR_CORRUPT_MESSAGE;
    }
    if (err == ERR_NONE && r->header.base_offset + r->record.offset_delta == offset)
        *found = &r->record;
    return err;
}

/* Returns false, and shortens the range, if not all of its letters were added. */
static bool range_add(struct letters_batch *b, struct batch_builder *builder, struct reader *r,
                      struct share_range *range, enum error_code *err)
{
    for (int64_t offset = range->first_offset; offset < range->end_offset; offset++) {
        const struct record *record = nullptr;
        if (b->terms.copy)
            *err = reader_find(r, offset, &record);
        if (*err != ERR_NONE || builder->body.size >= BATCH_BYTES ||
            !letter_add(builder, &b->terms, range, offset, record)) {
            range->end_offset = offset;
            return false;
        }
    }
    return true;
}

enum error_code letters_batch_build(struct letters_batch *b, struct replica *source)
{
    struct reader reader = {.source = source};
    struct batch_builder builder;
    enum error_code err = ERR_NONE;
    size_t taken = 0;
    batch_builder_init(&builder);
    builder.header.producer_id = b->producer_id;
    builder.header.producer_epoch = 0;
    builder.header.base_sequence = b->sequence;
    for (bool whole = true; whole && taken < b->ranges.count;) {
        struct share_range *range = &b->ranges.items[taken];
        whole = range_add(b, &builder, &reader, range, &err);
        taken += range->end_offset > range->first_offset;
    }
    reader_deinit(&reader);
    b->ranges.count = taken;
    b->count = builder.header.records_count;
    b->too_large = b->count > 0 && !letters_finish(&builder, &b->terms, &b->bytes);
    batch_builder_deinit(&builder);
    return b->count > 0 ? ERR_NONE : err;
}

static int by_offset(const void *one, const void *other)
{
    const int64_t *a = one, *b = other;
    return (*a > *b) - (*a < *b);
}

enum error_code letters_seek(struct replica *source, int64_t *offsets, int32_t count)
{
    struct reader reader = {.source = source};
    enum error_code err = ERR_NONE;
    if (count > 1)
        qsort(offsets, (size_t)count, sizeof(*offsets), by_offset);
    for (int32_t i = 0; i < count && err == ERR_NONE; i++) {
        const struct record *record;
        err = reader_find(&reader, offsets[i], &record);
        if (err == ERR_NONE && record == nullptr)
            err = ERR_OFFSET_OUT_OF_RANGE;
    }
    reader_deinit(&reader);
    return err;
}
