/* RestoreRecords: the batches of `millrace topic restore`. Unlike Produce, it takes batches that
 * lack some of their offsets, and keeps their times. No producer can write to the topic, and it
 * gets no markers. So a batch below the log's end is one that was sent before. */
#include "broker/core/requests/access.h"
#include "broker/node.h"
#include "coord/image/topic_rules.h"
#include "replication/replicas/reads/reads.h"

constexpr int ACKS_ALL = -1;
constexpr int TIMEOUT_MS = 20000;

static enum error_code check_place(void *arg, struct partition *p)
{
    const struct batch_header *h = arg;
    int64_t end = log_end_offset(partition_log(p));
    if (partition_role(p) != PARTITION_LEADER)
        return ERR_NOT_LEADER_OR_FOLLOWER;
    if (h->base_offset >= end)
        return h->base_offset == end ? ERR_NONE : ERR_OFFSET_OUT_OF_RANGE;
    return batch_next_offset(h) <= partition_high_watermark(p) ? ERR_DUPLICATE_SEQUENCE_NUMBER
                                                               : ERR_REQUEST_TIMED_OUT;
}

static bool is_valid(struct slice batch, const struct batch_header *h)
{
    return batch_crc_matches(batch) && !batch_has_producer(h) && !batch_is_transactional(h) &&
           !batch_is_control(h) && batch_codec(h) <= CODEC_ZSTD && h->base_offset >= 0 &&
           h->base_offset < INT64_MAX / 2 && h->last_offset_delta >= 0 &&
           h->last_offset_delta < INT32_MAX && h->records_count >= 0 &&
           h->records_count - 1 <= h->last_offset_delta;
}

static enum error_code append_all(struct replica *r, struct slice rest,
                                  struct partition_append_result *last)
{
    struct validate_rules rules;
    if (replica_view(r).role != PARTITION_LEADER)
        return ERR_NOT_LEADER_OR_FOLLOWER;
    replica_rules(r, &rules);
    if (rules.message_bytes_max != 0)
        return ERR_POLICY_VIOLATION;
    while (rest.size > 0) {
        struct slice batch;
        struct batch_header h;
        struct partition_append_result result;
        if (batch_next(&rest, &batch, &h) <= 0 || !is_valid(batch, &h))
            return ERR_INVALID_RECORD;
        enum error_code err =
            replica_append_checked(r, (uint8_t *)(uintptr_t)batch.data, batch.size, &h, ACKS_ALL,
                                   check_place, &h, &result);
        if (err == ERR_NONE)
            *last = result;
        else if (err != ERR_DUPLICATE_SEQUENCE_NUMBER)
            return err;
    }
    return ERR_NONE;
}

HANDLER(restore_records)
{
    thread_assert(&NET);
    const struct image_topic *topic =
        req->image != nullptr ? image_find_topic_by_id(req->image, in->topic_id) : nullptr;
    struct partition_append_result last = {0};
    struct replica *r = nullptr;
    enum error_code err = topic != nullptr ? access_check(req, ACL_TOPIC, topic->name, ACL_WRITE)
                                           : ERR_UNKNOWN_TOPIC_ID;
    if (err == ERR_NONE)
        err = topic_allows(topic_kind_of(topic), TOPIC_PRODUCE, nullptr);
    if (err == ERR_NONE && (err = request_partition(req, topic, in->partition, &r)) == ERR_NONE) {
        err = append_all(r, in->batches, &last);
        if (err == ERR_NONE && last.end_offset > 0)
            request_await_watermark(req, r, &last, &out->error_code);
        replica_unref(r);
    }
    if (err != ERR_NONE)
        out->error_code = (int16_t)err;
    request_drop_frame(req);
    request_when_all(req, TIMEOUT_MS, request_reply);
}
