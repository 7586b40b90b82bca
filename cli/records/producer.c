/* Batches, sends and sends again. */
#include "cli/records/producer.h"

#include <errno.h>

#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "proto/partitioner.h"

constexpr int BATCH_BYTES = 1000000; /* Kafka's default limit is 1,048,588 */
constexpr int STICKY_BYTES = 100000; /* then records without a key go to another partition */
constexpr int REQUEST_BYTES = 16 << 20;
constexpr int PRODUCE_VERSION = 12; /* later ones name topics by their ids */
constexpr int ACKS_MS = 30000;
constexpr int DELIVERY_MS = 120000;
constexpr int LOOK_EVERY_MS = 100;
constexpr int SILENT_MS = 2000;  /* without an answer for this long, leaders are looked up again */
constexpr int CREATED_MS = 2000; /* a topic that the broker creates for us is there by then */

/* --- start --- */

static int32_t any_partition(int32_t partitions)
{
    uint32_t number;
    rng_system_bytes(&number, sizeof(number));
    return (int32_t)(number % (uint32_t)partitions);
}

static int leaders_take(struct records_producer *p, const struct metadata_topic_result *topic)
{
    p->leaders_unknown = false;
    FOR_EACH (it, topic->partitions, topic->partitions_count)
        if (it->partition_index < p->parts_count)
            p->parts[it->partition_index].leader = it->leader_id;
    for (int32_t i = 0; i < p->parts_count; i++)
        p->leaders_unknown = p->leaders_unknown || p->parts[i].leader < 0;
    return STATUS_DONE;
}

static int topic_find(struct records_producer *p)
{
    struct cluster *c = p->cluster;
    struct metadata_topic name = {.name = p->topic};
    struct metadata_request in = {
        .topics = &name, .topics_count = 1, .allow_auto_topic_creation = true};
    struct metadata_response m;
    int status = cluster_topic_await(c, &in, CREATED_MS, &m);
    if (status != STATUS_DONE)
        return status;
    p->parts_count = m.topics->partitions_count;
    p->parts = mem_zalloc(sizeof(*p->parts) * (size_t)p->parts_count);
    for (int32_t i = 0; i < p->parts_count; i++) {
        batch_builder_init(&p->parts[i].open);
        p->parts[i].leader = p->parts[i].asked = -1;
    }
    p->sticky = any_partition(p->parts_count);
    return leaders_take(p, m.topics);
}

static int id_get(struct records_producer *p)
{
    struct init_producer_id_request in;
    struct init_producer_id_response out;
    int64_t deadline_ms = clock_monotonic_ms() + p->delivery_ms;
    init_producer_id_request_init(&in);
    in.transactional_id = SLICE_NULL;
    in.transaction_timeout_ms = 60000;
    do {
        int status = cluster_ask(p->cluster, nullptr, API_INIT_PRODUCER_ID, 5, &in, &out);
        if (status != STATUS_DONE)
            return status;
    } while (cluster_again(out.error_code, deadline_ms));
    if (out.error_code == ERR_CLUSTER_AUTHORIZATION_FAILED)
        return STATUS_DONE; /* before Kafka 3.0 that needed a right of its own */
    if (out.error_code != ERR_NONE)
        return say_refused(out.error_code, SLICE_NULL, "a producer id");
    p->producer_id = out.producer_id;
    p->producer_epoch = out.producer_epoch;
    return STATUS_DONE;
}

static int rules_read(struct records_producer *p, const struct settings *s)
{
    const char *codec = setting(s, "compression.type"), *acks = setting(s, "acks");
    const char *partitioner = setting(s, "partitioner");
    p->codec = codec == nullptr || strcmp(codec, "none") == 0 ? CODEC_NONE : -1;
    for (int i = CODEC_GZIP; i <= CODEC_ZSTD; i++)
        if (codec != nullptr && strcmp(codec, codec_name(i)) == 0)
            p->codec = i;
    if (p->codec < 0)
        return say(STATUS_USAGE, "\"%s\" is not a codec: use none, gzip, snappy, lz4 or zstd",
                   codec);
    if (setting(s, "transactional.id") != nullptr)
        return say(STATUS_USAGE, "millrace produce has no transactions");
    /* With acks=0 there would be no proof that the records have arrived, so it counts as 1. */
    p->acks = acks != nullptr && (strcmp(acks, "1") == 0 || strcmp(acks, "0") == 0) ? 1 : -1;
    p->by_crc = partitioner != nullptr && strncmp(partitioner, "consistent", 10) == 0;
    if (partitioner != nullptr && !p->by_crc && strncmp(partitioner, "murmur2", 7) != 0 &&
        strcmp(partitioner, "default") != 0)
        say(STATUS_DONE, "partitioner=%s is not supported, so murmur2_random is used", partitioner);
    p->delivery_ms = setting_number(s, "delivery.timeout.ms", DELIVERY_MS);
    return STATUS_DONE;
}

int producer_start(struct records_producer *p, struct cluster *c, struct slice topic)
{
    *p = (struct records_producer){.cluster = c,
                                   .topic = topic,
                                   .producer_id = BATCH_NO_PRODUCER,
                                   .producer_epoch = -1,
                                   .batch_max = BATCH_BYTES};
    int status = rules_read(p, &c->settings);
    if (status == STATUS_DONE)
        status = topic_find(p);
    if (status == STATUS_DONE && p->acks < 0 &&
        !setting_is(&c->settings, "enable.idempotence", "false"))
        status = id_get(p);
    return status;
}

static void stop(struct records_producer *p)
{
    for (int32_t i = 0; i < p->parts_count; i++) {
        batch_builder_deinit(&p->parts[i].open);
        buffer_deinit(&p->parts[i].sent);
    }
    free(p->parts);
    p->parts = nullptr;
    p->parts_count = 0;
}

/* --- records --- */

static size_t open_size(const struct producer_part *part)
{
    return part->open.header.records_count > 0 ? part->open.body.size + BATCH_HEADER_SIZE : 0;
}

static bool has_work(const struct producer_part *part)
{
    return part->sent.size > 0 || open_size(part) > 0;
}

int producer_add(struct records_producer *p, int32_t partition, int64_t timestamp, struct slice key,
                 struct slice value, struct slice headers, int32_t headers_count)
{
    size_t size = key.size + value.size + headers.size + 64;
    bool keyless = slice_is_null(key) || (p->by_crc && key.size == 0);
    int status = STATUS_DONE;
    if (partition < 0 && keyless && open_size(&p->parts[p->sticky]) > STICKY_BYTES)
        p->sticky = any_partition(p->parts_count);
    if (partition < 0)
        partition = keyless ? p->sticky : partition_of(key, p->parts_count, p->by_crc);
    if (partition >= p->parts_count)
        return say(STATUS_USAGE, "there is no partition %d", partition);
    struct producer_part *part = &p->parts[partition];
    while (status == STATUS_DONE && open_size(part) > 0 && open_size(part) + size > p->batch_max)
        status = producer_turn(p, -1, 1000);
    if (!has_work(part))
        part->since_ms = clock_monotonic_ms();
    if (status == STATUS_DONE)
        batch_builder_append(&part->open, timestamp, key, value, headers, headers_count);
    return status;
}

static bool is_idle(const struct records_producer *p)
{
    for (int32_t i = 0; i < p->parts_count; i++)
        if (has_work(&p->parts[i]))
            return false;
    return true;
}

/* --- batches --- */

/* Appends the records of `from` to `to`, as long as `to` stays below `bytes`. The remaining ones go
 * to `rest`. */
static void records_move(const struct batch_builder *from, size_t bytes, struct batch_builder *to,
                         struct batch_builder *rest)
{
    struct record_iter it = record_iter(buffer_slice(&from->body));
    struct record r;
    while (from->header.records_count > 0 && record_next(&it, &r) == 1) {
        bool fits = to->header.records_count == 0 || to->body.size + r.size < bytes;
        batch_builder_append(fits ? to : rest, record_timestamp(&from->header, &r), r.key, r.value,
                             r.headers, r.headers_count);
        bytes = fits ? bytes : 0; /* the order stays */
    }
}

/* Makes a batch of the open records, or of the first ones if all are too large for the topic. */
static int batch_close(struct records_producer *p, struct producer_part *part)
{
    struct batch_builder b, rest;
    batch_builder_init(&rest);
    if (part->open.body.size <= p->batch_max) {
        b = part->open;
    } else {
        batch_builder_init(&b);
        records_move(&part->open, p->batch_max, &b, &rest);
        batch_builder_deinit(&part->open);
    }
    part->open = rest;
    b.header.producer_id = p->producer_id;
    b.header.producer_epoch = p->producer_epoch;
    b.header.base_sequence = p->producer_id >= 0 ? part->sequence : BATCH_NO_SEQUENCE;
    part->sent_records = b.header.records_count;
    part->sent_body = b.body.size;
    buffer_clear(&part->sent);
    int rc = batch_builder_finish(&b, p->codec, CODEC_LEVEL_DEFAULT, &part->sent);
    batch_builder_deinit(&b);
    if (part == &p->parts[p->sticky])
        p->sticky = any_partition(p->parts_count);
    return rc == 0 ? STATUS_DONE : say(STATUS_REFUSED, "compression failed: %s", strerror(-rc));
}

/* The batch was too large for the topic, and was not written. Its records go back in front of the
 * waiting ones, to be sent in smaller batches. */
static int batch_reopen(struct records_producer *p, struct producer_part *part)
{
    struct buffer scratch = {0};
    struct slice body = SLICE_NULL;
    struct batch_builder old = {0}, all;
    batch_builder_init(&all);
    int rc = batch_header_decode(buffer_slice(&part->sent), &old.header);
    if (rc == 0)
        rc = batch_body(buffer_slice(&part->sent), &old.header, INT32_MAX, &scratch, &body);
    if (rc == 0) {
        old.body = (struct buffer){.data = (uint8_t *)(uintptr_t)body.data, .size = body.size};
        records_move(&old, SIZE_MAX, &all, &all);
        records_move(&part->open, SIZE_MAX, &all, &all);
        batch_builder_deinit(&part->open);
        part->open = all;
        p->batch_max = MIN(p->batch_max, part->sent_body / 2);
        buffer_clear(&part->sent);
    }
    buffer_deinit(&scratch);
    return rc == 0 ? STATUS_DONE : say(STATUS_REFUSED, "cannot split a batch: %s", strerror(-rc));
}

static void batch_end(struct producer_part *part)
{
    part->sent_records = 0;
    part->since_ms = clock_monotonic_ms();
    buffer_clear(&part->sent);
}

/* --- answers --- */

/* Sequence numbers go on from 0 after the largest. */
static int32_t sequence_after(int32_t sequence, int32_t records)
{
    return (int32_t)(((uint32_t)sequence + (uint32_t)records) & INT32_MAX);
}

/* Whether the error is about these records, so that the broker would accept others. */
static bool is_about_records(int16_t error)
{
    return error == ERR_MESSAGE_TOO_LARGE || error == ERR_INVALID_RECORD ||
           error == ERR_INVALID_TIMESTAMP || error == ERR_RECORD_LIST_TOO_LARGE;
}

static int refused(struct records_producer *p, struct producer_part *part,
                   const struct produce_partition_result *in)
{
    struct slice reason = in->error_message;
    if (in->record_errors_count > 0 && in->record_errors->batch_index_error_message.size > 0)
        reason = in->record_errors->batch_index_error_message;
    int status = say_refused(in->error_code, reason, "%d records for partition %d",
                             part->sent_records, in->index);
    p->failed += part->sent_records;
    batch_end(part);
    return is_about_records(in->error_code) ? STATUS_DONE : status;
}

static int part_take(struct records_producer *p, struct producer_part *part,
                     const struct produce_partition_result *in)
{
    part->asked = -1;
    if (in->error_code == ERR_NONE || in->error_code == ERR_DUPLICATE_SEQUENCE_NUMBER) {
        p->acknowledged += part->sent_records;
        part->sequence = sequence_after(part->sequence, part->sent_records);
        batch_end(part);
        return STATUS_DONE;
    }
    if (error_is_retriable(in->error_code) && in->error_code != ERR_CORRUPT_MESSAGE) {
        part->again_ms = clock_monotonic_ms() + LOOK_EVERY_MS;
        p->leaders_unknown = true;
        return STATUS_DONE;
    }
    if (in->error_code == ERR_MESSAGE_TOO_LARGE && part->sent_records > 1)
        return batch_reopen(p, part);
    return refused(p, part, in);
}

static int answer_take(struct records_producer *p, const struct cluster_node *node)
{
    struct produce_response out;
    struct arena arena;
    int status = STATUS_DONE;
    arena_init(&arena, 0);
    int rc = channel_answer(node->stream, &arena, &out);
    for (int32_t i = 0; rc == 0 && status == STATUS_DONE && i < out.responses_count; i++)
        FOR_EACH (it, out.responses[i].partition_responses,
                  out.responses[i].partition_responses_count)
            if (status == STATUS_DONE && it->index >= 0 && it->index < p->parts_count &&
                p->parts[it->index].asked == node->id)
                status = part_take(p, &p->parts[it->index], it);
    arena_deinit(&arena);
    return rc == 0 ? status : say(STATUS_REFUSED, "cannot read the broker's answer");
}

/* --- requests --- */

/* Whether a broker should get something for this partition now. */
static bool is_due(const struct producer_part *part, int32_t node_id)
{
    return part->leader == node_id && part->asked < 0 && has_work(part) &&
           part->again_ms <= clock_monotonic_ms();
}

static int request_send(struct records_producer *p, struct cluster_node *node)
{
    struct arena arena;
    struct produce_topic topic = {.name = p->topic};
    struct produce_request in = {
        .acks = p->acks, .timeout_ms = ACKS_MS, .topic_data = &topic, .topic_data_count = 1};
    size_t bytes = 0;
    int status = STATUS_DONE;
    int16_t version = channel_version(node->stream, API_PRODUCE, PRODUCE_VERSION);
    if (version < 0)
        return say(STATUS_REFUSED, "broker %d is too old", node->id);
    arena_init(&arena, 0);
    topic.partition_data = produce_partition_array(&arena, p->parts_count);
    for (int32_t i = 0; i < p->parts_count && bytes < REQUEST_BYTES && status == STATUS_DONE; i++) {
        struct producer_part *part = &p->parts[i];
        if (!is_due(part, node->id))
            continue;
        if (part->sent.size == 0)
            status = batch_close(p, part);
        part->asked = node->id;
        bytes += part->sent.size;
        topic.partition_data[topic.partition_data_count++] =
            (struct produce_partition){.index = i, .records = buffer_slice(&part->sent)};
    }
    if (status == STATUS_DONE && bytes > 0)
        channel_send(node->stream, API_PRODUCE, version, &in);
    arena_deinit(&arena);
    return status;
}

static bool is_wanted(const struct records_producer *p, int32_t node_id)
{
    for (int32_t i = 0; i < p->parts_count; i++)
        if (is_due(&p->parts[i], node_id))
            return true;
    return false;
}

/* Gives up requests whose connection is closed, or whose broker is no longer the leader. */
static void questions_check(struct records_producer *p)
{
    int64_t now_ms = clock_monotonic_ms();
    for (int32_t i = 0; i < p->parts_count; i++) {
        struct producer_part *part = &p->parts[i];
        struct cluster_node *node =
            part->asked >= 0 ? cluster_node(p->cluster, part->asked) : nullptr;
        bool waits = node != nullptr && node->stream != nullptr && node->stream->api != nullptr;
        if (waits && part->leader != part->asked) {
            cluster_stream_close(node);
            waits = false;
        }
        if (!waits)
            part->asked = -1;
        else if (now_ms - node->stream->moved_ms > SILENT_MS)
            p->leaders_unknown = true;
    }
}

static void leaders_look(struct records_producer *p)
{
    struct metadata_response m;
    int64_t now_ms = clock_monotonic_ms();
    if (!p->leaders_unknown || now_ms - p->looked_ms < LOOK_EVERY_MS)
        return;
    struct arena kept = cluster_scratch(p->cluster);
    p->looked_ms = now_ms;
    if (cluster_metadata_again(p->cluster, &p->topic, 1, &m) && m.topics_count == 1)
        leaders_take(p, m.topics);
    cluster_scratch_end(p->cluster, kept);
}

/* Fails if a record has waited for too long. */
static int deadline_check(const struct records_producer *p)
{
    int64_t now_ms = clock_monotonic_ms();
    for (int32_t i = 0; i < p->parts_count; i++)
        if (has_work(&p->parts[i]) && now_ms - p->parts[i].since_ms > p->delivery_ms)
            return say(STATUS_REFUSED, "partition %d has accepted no records for %lld s", i,
                       (long long)p->delivery_ms / 1000);
    return STATUS_DONE;
}

/* Sends what is due. Returns an exit status; *waiting: something has to be tried again soon. */
static int send_all(struct records_producer *p, bool *waiting)
{
    int status = STATUS_DONE;
    FOR_EACH (node, p->cluster->nodes.items, p->cluster->nodes.count) {
        if (status != STATUS_DONE || !is_wanted(p, node->id))
            continue;
        if (!cluster_stream(p->cluster, node))
            p->leaders_unknown = true;
        else if (node->stream->api == nullptr)
            status = request_send(p, node);
    }
    *waiting = false;
    for (int32_t i = 0; i < p->parts_count; i++) {
        const struct producer_part *part = &p->parts[i];
        const struct cluster_node *node = cluster_node(p->cluster, part->leader);
        bool busy = node != nullptr && node->stream != nullptr && node->stream->api != nullptr;
        *waiting = *waiting || (has_work(part) && part->asked < 0 && !busy);
    }
    return status;
}

int producer_turn(struct records_producer *p, int input_fd, int wait_ms)
{
    struct cluster *c = p->cluster;
    bool waiting;
    leaders_look(p);
    questions_check(p);
    int status = send_all(p, &waiting);
    if (status != STATUS_DONE)
        return status;
    struct pollfd *waits =
        cluster_wait(c, input_fd, waiting ? MIN(wait_ms, LOOK_EVERY_MS) : wait_ms);
    p->input_ready = waits[c->nodes.count].revents != 0;
    for (size_t i = 0; i < c->nodes.count && status == STATUS_DONE; i++) {
        struct cluster_node *node = &c->nodes.items[i];
        int rc = waits[i].revents != 0 ? channel_turn(node->stream) : 0;
        if (rc > 0)
            status = answer_take(p, node);
        if (rc >= 0)
            continue;
        cluster_stream_close(node); /* its batches are sent again */
        p->leaders_unknown = true;
    }
    free(waits);
    return status == STATUS_DONE ? deadline_check(p) : status;
}

int producer_finish(struct records_producer *p, int64_t added)
{
    int status = STATUS_DONE;
    while (status == STATUS_DONE && !is_idle(p))
        status = producer_turn(p, -1, 1000);
    int64_t missing = added - p->acknowledged;
    stop(p);
    return missing == 0 ? STATUS_DONE
                        : say(STATUS_REFUSED, "%lld of %lld records were not acknowledged",
                              (long long)missing, (long long)added);
}
