/* Fetches records. */
#include "cli/records/reader.h"

#include <errno.h>

#include "proto/base/clock.h"
#include "proto/base/map.h"
#include "proto/base/order.h"
#include "proto/records.h"

constexpr int FETCH_WAIT_MS = 500;
constexpr int FETCH_BYTES = 50 << 20;
constexpr int PARTITION_BYTES = 1 << 20;
constexpr unsigned BODY_BYTES_MAX = 1u << 30;
constexpr int LOOK_EVERY_MS = 100;
constexpr int SILENT_MS = 5000;
constexpr int SILENCE_MAX_MS = 60000; /* reading ends if no broker answers for this long */
constexpr int FETCH_BY_NAME = 12;     /* the last version with topic names */
constexpr int FETCH_BY_ID = 13;

void reader_start(struct reader *r, struct cluster *c, reader_deliver *deliver, void *arg)
{
    *r = (struct reader){.cluster = c,
                         .deliver = deliver,
                         .arg = arg,
                         .leaders_unknown = true,
                         .heard_ms = clock_monotonic_ms()};
    r->isolation = !setting_is(&c->settings, "isolation.level", "read_uncommitted");
}

void reader_stop(struct reader *r)
{
    vec_deinit(&r->parts);
    buffer_deinit(&r->scratch);
}

void reader_add(struct reader *r, struct slice topic, int32_t partition, int64_t position)
{
    struct reader_part new = {.topic = topic,
                              .partition = partition,
                              .leader = -1,
                              .position = position,
                              .asked = -1,
                              .stop = INT64_MAX,
                              .stop_ms = INT64_MAX,
                              .committed = position};
    size_t at = r->parts.count; /* the partitions of a topic stand together */
    while (at > 0 && !slice_equal(r->parts.items[at - 1].topic, topic))
        at--;
    at = at > 0 ? at : r->parts.count;
    vec_insert(&r->parts, at, new);
    r->leaders_unknown = true;
}

int reader_stop_at(struct reader *r, const struct place *places, size_t count, struct position to)
{
    if (to.kind == POSITION_TIME && to.value > clock_wall_ms()) {
        FOR_EACH (part, r->parts.items, r->parts.count)
            part->stop_ms = to.value;
        return STATUS_DONE;
    }
    struct place *ends = arena_need(&r->cluster->arena, sizeof(*ends) * (count + 1));
    memcpy(ends, places, sizeof(*ends) * count);
    int status = offsets_resolve(r->cluster, ends, count, to, r->isolation);
    if (status == STATUS_DONE)
        status = places_say_errors(ends, count);
    for (size_t i = 0; i < count && status == STATUS_DONE; i++)
        FOR_EACH (part, r->parts.items, r->parts.count)
            if (part->partition == ends[i].partition && slice_equal(part->topic, ends[i].topic)) {
                part->stop = ends[i].offset;
                part->done = part->position >= part->stop;
            }
    return status;
}

bool reader_is_done(const struct reader *r)
{
    FOR_EACH (part, r->parts.items, r->parts.count)
        if (!part->done)
            return false;
    return true;
}

/* Looks for the topic's id, or for its name if the id is zero. */
static struct reader_part *find(const struct reader *r, struct slice topic, struct uuid id,
                                int32_t partition)
{
    FOR_EACH (part, r->parts.items, r->parts.count)
        if (part->partition == partition &&
            (uuid_is_zero(id) ? slice_equal(part->topic, topic) : uuid_equal(part->topic_id, id)))
            return part;
    return nullptr;
}

/* --- leaders --- */

static int leaders_take(struct reader *r, const struct metadata_response *m)
{
    r->leaders_unknown = false;
    FOR_EACH (topic, m->topics, m->topics_count) {
        if (topic->error_code != ERR_NONE && !error_is_retriable(topic->error_code))
            return say_refused(topic->error_code, SLICE_NULL, "topic " SLICE_FMT,
                               SLICE_ARG(topic->name));
        FOR_EACH (p, topic->partitions, topic->partitions_count) {
            struct reader_part *part = find(r, topic->name, (struct uuid){0}, p->partition_index);
            if (part == nullptr)
                continue;
            part->is_former =
                !uuid_is_zero(part->topic_id) && !uuid_equal(part->topic_id, topic->topic_id);
            part->leader = part->is_former ? -1 : p->leader_id;
        }
    }
    FOR_EACH (part, r->parts.items, r->parts.count)
        r->leaders_unknown = r->leaders_unknown || (!part->done && part->leader < 0);
    return STATUS_DONE;
}

int reader_find_leaders(struct reader *r)
{
    struct cluster *c = r->cluster;
    struct metadata_response m;
    int64_t now_ms = clock_monotonic_ms();
    int status = STATUS_DONE;
    if (!r->leaders_unknown || now_ms - r->looked_ms < LOOK_EVERY_MS || r->parts.count == 0)
        return STATUS_DONE;
    struct arena kept = cluster_scratch(c);
    struct slice *names = arena_need(&c->arena, sizeof(*names) * r->parts.count);
    int32_t count = 0;
    FOR_EACH (part, r->parts.items, r->parts.count)
        if (part == r->parts.items || !slice_equal(part->topic, part[-1].topic))
            names[count++] = part->topic;
    r->looked_ms = now_ms;
    if (cluster_metadata_again(c, names, count, &m))
        status = leaders_take(r, &m);
    cluster_scratch_end(c, kept);
    return status;
}

/* --- records --- */

/* The producers with an aborted transaction at the position that is being read. */
struct aborted {
    const struct fetch_aborted_transaction *left; /* by first offset */
    int32_t count;
    struct map producers;
};

ORDER_BY(by_first_offset, struct fetch_aborted_transaction, first_offset)

/* Apache Kafka lists the transactions in the order of their ends. */
static struct aborted aborted_of(const struct fetch_partition_result *in)
{
    if (in->aborted_transactions_count <= 0)
        return (struct aborted){0};
    qsort(in->aborted_transactions, (size_t)in->aborted_transactions_count,
          sizeof(*in->aborted_transactions), by_first_offset);
    return (struct aborted){.left = in->aborted_transactions,
                            .count = in->aborted_transactions_count};
}

/* Whether a batch has to be left out. */
static bool is_aborted(struct aborted *a, struct slice batch, const struct batch_header *h)
{
    struct control_record marker;
    for (; a->count > 0 && a->left->first_offset <= batch_last_offset(h); a->left++, a->count--)
        map_put(&a->producers, MAP_KEY(a->left->producer_id), a);
    if (!batch_is_control(h))
        return batch_is_transactional(h) &&
               map_find(&a->producers, MAP_KEY(h->producer_id)) != nullptr;
    if (batch_control_decode(batch, &marker) == 0 && marker.type == CONTROL_ABORT)
        map_remove(&a->producers, MAP_KEY(h->producer_id));
    return true;
}

struct shown reader_shown(struct slice topic, int32_t partition, int32_t broker,
                          const struct batch_header *h, const struct record *record)
{
    return (struct shown){.topic = topic,
                          .partition = partition,
                          .leader_epoch = h->leader_epoch,
                          .broker = broker,
                          .offset = h->base_offset + record->offset_delta,
                          .timestamp = record_timestamp(h, record),
                          .log_append_time = batch_is_log_append_time(h),
                          .key = record->key,
                          .value = record->value,
                          .headers = record->headers};
}

/* Delivers the records of one batch. 0 or -errno. */
static int batch_deliver(struct reader *r, struct reader_part *part, struct slice batch,
                         const struct batch_header *h)
{
    struct slice body;
    struct record record;
    int rc = batch_body(batch, h, BODY_BYTES_MAX, &r->scratch, &body);
    struct record_iter it = record_iter(body);
    while (rc == 0 && !part->done && !r->stopped && (rc = record_next(&it, &record)) > 0) {
        struct shown shown = reader_shown(part->topic, part->partition, part->leader, h, &record);
        rc = 0;
        if (shown.offset < part->position)
            continue;
        part->done = shown.offset >= part->stop || shown.timestamp >= part->stop_ms;
        if (part->done)
            break;
        part->position = shown.offset + 1;
        r->stopped = !r->deliver(r->arg, &shown);
    }
    return rc;
}

static int records_deliver(struct reader *r, struct reader_part *part,
                           const struct fetch_partition_result *in)
{
    struct aborted aborted = aborted_of(in);
    struct slice rest = in->records.bytes, batch;
    struct batch_header h;
    int rc = 0;
    while (rc == 0 && !part->done && !r->stopped && (rc = batch_next(&rest, &batch, &h)) > 0) {
        rc = batch_crc_matches(batch) ? 0 : -EBADMSG;
        bool left_out = r->isolation != 0 ? is_aborted(&aborted, batch, &h) : batch_is_control(&h);
        if (rc == 0 && !left_out && batch_last_offset(&h) >= part->position)
            rc = batch_deliver(r, part, batch, &h);
        if (rc == 0 && !part->done && !r->stopped)
            part->position = MAX(part->position, batch_next_offset(&h));
    }
    map_deinit(&aborted.producers);
    return rc;
}

/* The position is out of range. Reading goes on at the nearest offset that exists. */
static int position_mend(struct reader *r, struct reader_part *part)
{
    struct arena kept = cluster_scratch(r->cluster);
    struct place place = {.topic = part->topic, .partition = part->partition};
    struct position wanted = {POSITION_OFFSET, part->position};
    int status = offsets_resolve(r->cluster, &place, 1, wanted, r->isolation);
    if (status == STATUS_DONE && place.error_code == ERR_NONE) {
        say(STATUS_DONE,
            "topic " SLICE_FMT ", partition %d: offset %lld does not exist, continuing "
            "with %lld",
            SLICE_ARG(part->topic), part->partition, (long long)part->position,
            (long long)place.offset);
        part->position = place.offset;
        part->lost = false;
    }
    cluster_scratch_end(r->cluster, kept);
    return status;
}

static int part_take(struct reader *r, struct reader_part *part,
                     const struct fetch_partition_result *in)
{
    part->lost = in->error_code == ERR_OFFSET_OUT_OF_RANGE; /* mended by the next turn */
    if (part->lost)
        return STATUS_DONE;
    if (in->error_code == ERR_KAFKA_STORAGE_ERROR && !part->unreadable) {
        part->unreadable = true;
        say(STATUS_DONE,
            "waiting for " SLICE_FMT "-%d: broker %d cannot read offset %lld from its disk or its "
            "store. See millrace doctor",
            SLICE_ARG(part->topic), part->partition, part->leader, (long long)part->position);
    }
    if (in->error_code != ERR_NONE && error_is_retriable(in->error_code)) {
        part->leader = -1; /* a refusal comes at once, so the next look sets the pace */
        r->leaders_unknown = true;
        return STATUS_DONE;
    }
    if (in->error_code != ERR_NONE)
        return say_refused(in->error_code, SLICE_NULL, "topic " SLICE_FMT ", partition %d",
                           SLICE_ARG(part->topic), part->partition);
    int rc = records_deliver(r, part, in);
    if (rc < 0)
        return say(STATUS_REFUSED,
                   "topic " SLICE_FMT ", partition %d: the batch at offset %lld "
                   "cannot be read",
                   SLICE_ARG(part->topic), part->partition, (long long)part->position);
    int64_t end = r->isolation != 0 ? in->last_stable_offset : in->high_watermark;
    part->at_end = part->position >= end;
    part->done = part->done || part->position >= part->stop || (part->at_end && r->stop_at_end);
    return STATUS_DONE;
}

static int answer_take(struct reader *r, struct channel *channel)
{
    struct fetch_response out;
    struct arena arena;
    int status = STATUS_DONE;
    arena_init(&arena, 0);
    int rc = channel_answer(channel, &arena, &out);
    if (rc == 0 && out.error_code != ERR_NONE)
        status = say_refused(out.error_code, SLICE_NULL, "Fetch");
    for (int32_t i = 0; rc == 0 && status == STATUS_DONE && i < out.responses_count; i++)
        FOR_EACH (p, out.responses[i].partitions, out.responses[i].partitions_count) {
            struct reader_part *part =
                find(r, out.responses[i].topic, out.responses[i].topic_id, p->partition_index);
            if (part != nullptr && part->asked == part->position && !part->done && !r->stopped &&
                status == STATUS_DONE)
                status = part_take(r, part, p);
        }
    arena_deinit(&arena);
    return rc == 0 ? status : say(STATUS_REFUSED, "cannot read the broker's answer");
}

/* --- asking --- */

static void fetch_send(struct reader *r, struct cluster_node *node)
{
    struct arena arena;
    struct fetch_request in;
    struct fetch_topic *topic = nullptr;
    bool has_ids = true;
    arena_init(&arena, 0);
    fetch_request_init(&in);
    in.max_wait_ms = r->stop_at_end ? 0 : FETCH_WAIT_MS;
    in.min_bytes = 1;
    in.max_bytes = (int32_t)setting_number(&r->cluster->settings, "fetch.max.bytes", FETCH_BYTES);
    in.isolation_level = r->isolation;
    in.topics = fetch_topic_array(&arena, (int32_t)r->parts.count);
    FOR_EACH (part, r->parts.items, r->parts.count) {
        if (part->leader != node->id || part->done || part->lost)
            continue;
        if (topic == nullptr || !slice_equal(topic->topic, part->topic)) {
            topic = &in.topics[in.topics_count++];
            topic->topic = part->topic;
            topic->topic_id = part->topic_id;
            has_ids = has_ids && !uuid_is_zero(part->topic_id);
            topic->partitions = fetch_partition_array(&arena, (int32_t)r->parts.count);
        }
        struct fetch_partition *p = &topic->partitions[topic->partitions_count++];
        p->partition = part->partition;
        p->fetch_offset = part->asked = part->position;
        p->partition_max_bytes = (int32_t)setting_number(
            &r->cluster->settings, "max.partition.fetch.bytes", PARTITION_BYTES);
    }
    int16_t version =
        channel_version(node->stream, API_FETCH, has_ids ? FETCH_BY_ID : FETCH_BY_NAME);
    if (in.topics_count > 0 && version >= 0)
        channel_send(node->stream, API_FETCH, version, &in);
    arena_deinit(&arena);
}

static bool is_wanted(const struct reader *r, const struct cluster_node *node)
{
    FOR_EACH (part, r->parts.items, r->parts.count)
        if (part->leader == node->id && !part->done && !part->lost)
            return true;
    return false;
}

/* Connects to each leader, and sends a Fetch to those that have none under way. */
static void ask_all(struct reader *r)
{
    FOR_EACH (node, r->cluster->nodes.items, r->cluster->nodes.count) {
        if (!is_wanted(r, node))
            continue;
        if (!cluster_stream(r->cluster, node))
            r->leaders_unknown = true;
        else if (node->stream->api == nullptr)
            fetch_send(r, node);
    }
}

/* A broker answers a Fetch within FETCH_WAIT_MS, unless it has stopped. */
static bool is_silent(const struct channel *stream)
{
    return stream != nullptr && stream->api != nullptr &&
           clock_monotonic_ms() - stream->moved_ms > FETCH_WAIT_MS + SILENT_MS;
}

int reader_turn(struct reader *r, int wait_ms)
{
    struct cluster *c = r->cluster;
    int status = reader_find_leaders(r);
    FOR_EACH (part, r->parts.items, r->parts.count)
        if (part->lost && status == STATUS_DONE)
            status = position_mend(r, part);
    if (status != STATUS_DONE)
        return status;
    ask_all(r);
    if (reader_is_done(r)) /* a member without partitions sends no Fetch, and must not time out */
        r->heard_ms = clock_monotonic_ms();
    struct pollfd *waits =
        cluster_wait(c, -1, r->leaders_unknown ? MIN(wait_ms, LOOK_EVERY_MS) : wait_ms);
    for (size_t i = 0; i < c->nodes.count && status == STATUS_DONE && !r->stopped; i++) {
        struct cluster_node *node = &c->nodes.items[i];
        int rc = waits[i].revents != 0 ? channel_turn(node->stream) : 0;
        if (rc > 0 || (rc == 0 && (waits[i].revents & POLLIN) != 0)) /* bytes have arrived */
            r->heard_ms = clock_monotonic_ms();
        if (rc > 0) {
            status = answer_take(r, node->stream);
        } else if (rc < 0 || is_silent(node->stream)) {
            cluster_stream_close(node);
            r->leaders_unknown = true;
        }
    }
    free(waits);
    if (status == STATUS_DONE && clock_monotonic_ms() - r->heard_ms > SILENCE_MAX_MS)
        status = say(STATUS_UNREACHED, "no broker has answered for %d s", SILENCE_MAX_MS / 1000);
    return status;
}
