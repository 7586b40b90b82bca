/* See cursor.h. */
#include "cli/mirror/cursor.h"

#include "proto/base/clock.h"
#include "proto/base/order.h"
#include "proto/records_old.h"

constexpr int FETCH_BYTES = 1 << 20;
constexpr int FETCH_VERSION = 12; /* the last one with names */
constexpr int FETCH_WAIT_MS = 500;

void cursor_deinit(struct cursor *k)
{
    arena_deinit(&k->arena);
    arena_init(&k->arena, 0);
    map_deinit(&k->aborting);
    k->aborting = (struct map){0};
    buffer_deinit(&k->converted);
    k->rest = SLICE_NULL;
    k->has = false;
}

ORDER_BY(by_first_offset, struct fetch_aborted_transaction, first_offset)

void cursor_read_start(struct cursor *k)
{
    struct list_offsets_partition p = {k->lead.partition, -1, OFFSET_FIRST};
    struct list_offsets_topic topic = {k->lead.topic, &p, 1};
    struct list_offsets_request in = {.replica_id = -1, .topics = &topic, .topics_count = 1};
    struct list_offsets_response out;
    if (lead_ask(&k->lead, API_LIST_OFFSETS, 7, &in, &k->arena, &out) && out.topics_count == 1 &&
        out.topics->partitions_count == 1 && out.topics->partitions->error_code == ERR_NONE)
        k->start = MAX(k->start, out.topics->partitions->offset);
}

/* An answer without a batch counts as a passing error: a new leader's watermark may be low. */
static int16_t fetch_once(struct cursor *k)
{
    cursor_deinit(k);
    struct fetch_request in;
    struct fetch_response out;
    struct fetch_partition *p = fetch_partition_array(&k->arena, 1);
    struct fetch_topic topic = {.topic = k->lead.topic, .partitions = p, .partitions_count = 1};
    fetch_request_init(&in);
    in.max_wait_ms = FETCH_WAIT_MS;
    in.min_bytes = 1;
    in.isolation_level = k->committed;
    in.topics = &topic;
    in.topics_count = 1;
    p->partition = k->lead.partition;
    p->fetch_offset = k->next;
    p->partition_max_bytes = FETCH_BYTES;
    if (!lead_ask(&k->lead, API_FETCH, FETCH_VERSION, &in, &k->arena, &out))
        return ERR_NETWORK_EXCEPTION;
    if (out.error_code != ERR_NONE)
        return out.error_code;
    if (out.responses_count != 1 || out.responses->partitions_count != 1)
        return ERR_OFFSET_NOT_AVAILABLE; /* a quota */
    struct fetch_partition_result *got = out.responses->partitions;
    if (got->aborted_transactions_count > 0)
        qsort(got->aborted_transactions, (size_t)got->aborted_transactions_count,
              sizeof(*got->aborted_transactions), by_first_offset);
    k->aborted = got->aborted_transactions;
    k->aborted_count = got->aborted_transactions_count;
    k->rest = got->records.bytes;
    if (got->error_code == ERR_NONE && k->rest.size == 0 && got->high_watermark >= k->end &&
        (!k->committed || got->last_stable_offset >= k->end))
        k->next = k->end; /* compaction has left nothing up to the end */
    else if (got->error_code == ERR_NONE && k->rest.size == 0)
        return ERR_OFFSET_NOT_AVAILABLE;
    if (records_have_old(k->rest)) {
        records_convert(k->rest, false, &k->converted);
        k->rest = buffer_slice(&k->converted);
    }
    return got->error_code;
}

static int fail(struct cursor *k, int16_t err)
{
    k->error_code = err;
    const char *hint = err == ERR_OFFSET_OUT_OF_RANGE ? "the records were deleted" : nullptr;
    return say_refused(err, slice_from_text(hint), "topic " SLICE_FMT ", partition %d, offset %lld",
                       SLICE_ARG(k->lead.topic), k->lead.partition, (long long)k->next);
}

static int fetch(struct cursor *k)
{
    int64_t deadline_ms = clock_monotonic_ms() + LEAD_PATIENCE_MS;
    int16_t err;
    while (k->next < k->end && (err = fetch_once(k)) != ERR_NONE) {
        if (err == ERR_OFFSET_OUT_OF_RANGE && k->skips)
            cursor_read_start(k);
        if (k->start > k->next)
            k->next = k->start;
        else if (!lead_again(&k->lead, err, deadline_ms))
            return fail(k, err);
    }
    return STATUS_DONE;
}

static bool is_left_out(struct cursor *k)
{
    for (; k->aborted_count > 0 && k->aborted->first_offset < k->next; k->aborted_count--) {
        map_put(&k->aborting, MAP_KEY(k->aborted->producer_id), k);
        k->aborted++;
    }
    if (batch_is_control(&k->h))
        map_remove(&k->aborting, MAP_KEY(k->h.producer_id));
    return batch_is_control(&k->h) ||
           (batch_is_transactional(&k->h) &&
            map_find(&k->aborting, MAP_KEY(k->h.producer_id)) != nullptr);
}

int cursor_step(struct cursor *k)
{
    int64_t fetched_at = -1;
    for (k->has = false; !k->has && k->next < k->end;) {
        int rc = batch_next(&k->rest, &k->batch, &k->h);
        if (rc == 0 && fetched_at != k->next) {
            fetched_at = k->next;
            int status = fetch(k);
            if (status != STATUS_DONE)
                return status;
            continue;
        }
        if (rc <= 0 || !batch_crc_matches(k->batch) || k->h.last_offset_delta < 0 ||
            k->h.base_offset > INT64_MAX - INT32_MAX)
            return fail(k, ERR_CORRUPT_MESSAGE);
        if (batch_next_offset(&k->h) <= k->next)
            continue;
        k->next = batch_next_offset(&k->h);
        k->has = k->h.base_offset < k->end && !(k->committed && is_left_out(k));
    }
    return STATUS_DONE;
}
