/* One turn: find out which leaders have records waiting, send to them, wait, take the answers. */
#include "cli/bench/load.h"

#include <sys/signalfd.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/rng.h"
#include "proto/records.h"
#include "proto/text/progress.h"

constexpr int BATCH_BYTES = 1000000; /* Kafka's default limit is 1,048,588 */
constexpr int REQUEST_BYTES = 4 << 20;
constexpr int NOISE_BYTES = 4 << 20;
constexpr int PRODUCE_VERSION = 12; /* later ones name topics by their ids */
constexpr int ACKS_MS = 30000;
constexpr int DELIVERY_MS = 30000;
constexpr int AGAIN_US = 100000; /* between attempts, and between looks for leaders */
constexpr int TURN_US = 100000;
constexpr int64_t NEVER = INT64_MAX;

/* Records of one partition that follow each other. They are one batch. */
struct run {
    int64_t first, count;
};

struct request {
    VEC(struct run) runs;
};

struct part {
    int32_t lane;          /* of its leader; -1: not known */
    int64_t next;          /* the first record that was never sent */
    VEC(struct run) again; /* these go first */
    int64_t again_us;      /* nothing is sent before this time */
    int16_t error;         /* in the answer that is being read */
};

/* A broker. It has the same position as in cluster.nodes. */
struct lane {
    VEC(struct request) requests; /* those under way, the oldest first */
    int64_t ready_us;             /* when it should get its next request */
    int64_t again_us;             /* the earliest time to connect */
    int32_t start;                /* the partition with which the next request begins */
};

struct load {
    struct cluster *cluster;
    const struct plan *plan;
    struct slice topic;
    int signals;
    struct part *parts;
    VEC(struct lane) lanes;
    bool leaders_unknown;
    uint8_t *noise; /* values are cut from it, so that they cannot be compressed */
    size_t noise_at;
    int64_t sent_bytes; /* in all steps */
    struct batch_builder builder;
    struct buffer batches;
    /* of the present step */
    struct step *step;
    int64_t start_us, look_us;
    int64_t waited_us; /* in this turn */
    int16_t error;
};

static int64_t now_us(const struct load *l)
{
    return clock_monotonic_us() - l->start_us;
}

static struct part *part_of(const struct load *l, struct run run)
{
    return &l->parts[run.first % l->plan->partitions];
}

/* --- leaders --- */

static void run_again(struct load *l, struct run run, int16_t error)
{
    struct part *part = part_of(l, run);
    vec_push(&part->again, run);
    part->again_us = now_us(l) + AGAIN_US;
    l->step->resent += run.count;
    l->error = error;
    l->leaders_unknown = true;
}

/* The connection is gone, and so are its answers. */
static void lane_lose(struct load *l, struct lane *lane)
{
    FOR_EACH (request, lane->requests.items, lane->requests.count) {
        FOR_EACH (run, request->runs.items, request->runs.count)
            run_again(l, *run, ERR_NETWORK_EXCEPTION);
        vec_deinit(&request->runs);
    }
    vec_clear(&lane->requests);
}

static void leaders_take(struct load *l, const struct metadata_topic_result *topic)
{
    struct cluster *c = l->cluster;
    FOR_EACH (it, topic->partitions, topic->partitions_count) {
        const struct cluster_node *node = cluster_node(c, it->leader_id);
        if (it->partition_index >= 0 && it->partition_index < l->plan->partitions)
            l->parts[it->partition_index].lane =
                node != nullptr ? (int32_t)(node - c->nodes.items) : -1;
    }
    l->leaders_unknown = false;
    FOR_EACH (part, l->parts, l->plan->partitions)
        l->leaders_unknown = l->leaders_unknown || part->lane < 0;
    if (l->leaders_unknown)
        l->error = topic->error_code != ERR_NONE ? topic->error_code : ERR_LEADER_NOT_AVAILABLE;
}

static void leaders_look(struct load *l)
{
    struct cluster *c = l->cluster;
    struct metadata_response m;
    int64_t before_us = now_us(l);
    if (!l->leaders_unknown || before_us < l->look_us)
        return;
    struct arena kept = cluster_scratch(c);
    if (cluster_metadata_again(c, &l->topic, 1, &m) && m.topics_count == 1)
        leaders_take(l, m.topics);
    cluster_scratch_end(c, kept);
    l->waited_us += now_us(l) - before_us;
    l->look_us = now_us(l) + AGAIN_US;
    while (l->lanes.count < c->nodes.count)
        vec_push(&l->lanes, (struct lane){0});
    for (size_t i = 0; i < l->lanes.count; i++)
        if (c->nodes.items[i].stream == nullptr) /* the broker may have a new address */
            lane_lose(l, &l->lanes.items[i]);
}

/* --- requests --- */

/* A request goes out when its oldest record has lingered, and there is room for it. */
static void lanes_survey(struct load *l)
{
    FOR_EACH (lane, l->lanes.items, l->lanes.count)
        lane->ready_us = NEVER;
    FOR_EACH (part, l->parts, l->plan->partitions) {
        if (part->lane < 0 || (part->again.count == 0 && part->next >= l->step->records))
            continue;
        struct lane *lane = &l->lanes.items[part->lane];
        int64_t oldest = part->again.count > 0 ? part->again.items[0].first : part->next;
        int64_t ready_us = step_due_us(l->step, oldest) + l->plan->linger_ms * 1000;
        lane->ready_us = MIN(lane->ready_us, MAX(ready_us, MAX(part->again_us, lane->again_us)));
    }
    for (size_t i = 0; i < l->lanes.count; i++) {
        const struct channel *stream = l->cluster->nodes.items[i].stream;
        if (stream != nullptr && (!channel_has_sent(stream) ||
                                  (int64_t)l->lanes.items[i].requests.count >= l->plan->in_flight))
            l->lanes.items[i].ready_us = NEVER;
    }
}

/* Takes the records of a partition's next batch. There may be none. */
static struct run run_take(struct load *l, struct part *part, int64_t at_us)
{
    struct run run = {part->next, 0};
    int64_t most = MAX(BATCH_BYTES / (l->plan->record_bytes + PLAN_RECORD_OVERHEAD), 1);
    if (part->again_us > at_us)
        return run;
    if (part->again.count > 0) {
        run = part->again.items[0];
        vec_remove(&part->again, 0);
        return run;
    }
    while (run.count < most && part->next < l->step->records &&
           step_due_us(l->step, part->next) <= at_us) {
        part->next += l->plan->partitions;
        run.count++;
    }
    return run;
}

/* Appends a batch to `batches`, and returns its size. */
static size_t batch_add(struct load *l, int64_t records, int64_t timestamp)
{
    size_t size = (size_t)l->plan->record_bytes, before = l->batches.size;
    struct buffer body = l->builder.body;
    buffer_clear(&body);
    batch_builder_init(&l->builder);
    l->builder.body = body;
    for (int64_t i = 0; i < records; i++) {
        l->noise_at = l->noise_at + size <= NOISE_BYTES ? l->noise_at : 0;
        batch_builder_append(&l->builder, timestamp, SLICE_NULL,
                             slice_of(l->noise + l->noise_at, size), SLICE_NULL, 0);
        l->noise_at += size;
    }
    CHECK(batch_builder_finish(&l->builder, CODEC_NONE, CODEC_LEVEL_DEFAULT, &l->batches) == 0);
    return l->batches.size - before;
}

/* Takes a batch from each partition of the lane, until the request is full. The next request goes
 * on from there. */
static void request_fill(struct load *l, struct lane *lane, struct request *request,
                         struct produce_topic *topic)
{
    int32_t partitions = (int32_t)l->plan->partitions;
    int64_t at_us = now_us(l), timestamp = clock_wall_ms();
    buffer_clear(&l->batches);
    for (int32_t i = 0; i < partitions && l->batches.size < REQUEST_BYTES; i++) {
        int32_t index = lane->start;
        lane->start = (index + 1) % partitions;
        if (l->parts[index].lane != lane - l->lanes.items)
            continue;
        struct run run = run_take(l, &l->parts[index], at_us);
        if (run.count == 0)
            continue;
        vec_push(&request->runs, run);
        topic->partition_data[topic->partition_data_count++] = (struct produce_partition){
            .index = index, .records.size = batch_add(l, run.count, timestamp)};
    }
    const uint8_t *at = l->batches.data; /* only now has it stopped moving */
    FOR_EACH (it, topic->partition_data, topic->partition_data_count) {
        it->records.data = at;
        at += it->records.size;
    }
}

static int request_send(struct load *l, struct lane *lane, struct cluster_node *node)
{
    struct request request = {0};
    struct produce_topic topic = {.name = l->topic};
    struct produce_request in = {
        .acks = l->plan->acks, .timeout_ms = ACKS_MS, .topic_data = &topic, .topic_data_count = 1};
    int16_t version = cluster_version(node->stream, API_PRODUCE, PRODUCE_VERSION);
    if (version < 0)
        return STATUS_REFUSED;
    topic.partition_data = mem_alloc(sizeof(*topic.partition_data) * (size_t)l->plan->partitions);
    request_fill(l, lane, &request, &topic);
    vec_push(&lane->requests, request);
    l->sent_bytes += (int64_t)l->batches.size;
    bool fits = l->sent_bytes <= l->plan->disk_bytes / l->plan->replicas;
    if (fits)
        channel_send_behind(node->stream, API_PRODUCE, version, &in);
    free(topic.partition_data);
    return fits ? STATUS_DONE
                : say_refused(l->error, SLICE_NULL,
                              "so many records were sent again that --disk is used up");
}

static int lane_send(struct load *l, struct lane *lane, struct cluster_node *node)
{
    int64_t before_us = now_us(l);
    if (lane->ready_us > before_us)
        return STATUS_DONE;
    bool connected = cluster_stream(l->cluster, node);
    l->waited_us += now_us(l) - before_us;
    if (connected)
        return request_send(l, lane, node);
    lane->again_us = now_us(l) + AGAIN_US;
    l->error = ERR_NETWORK_EXCEPTION;
    l->leaders_unknown = true;
    return STATUS_DONE;
}

/* --- answers --- */

static void run_count(struct load *l, struct run run, int64_t at_us)
{
    struct step *s = l->step;
    s->acknowledged += run.count;
    if (at_us >= step_due_us(s, s->first) && at_us < step_due_us(s, s->records))
        s->in_time += run.count;
    for (int64_t i = 0, record = run.first; i < run.count; i++, record += l->plan->partitions)
        if (record >= s->first)
            latencies_add(&s->latencies, at_us - step_due_us(s, record));
}

/* Notes each partition's error. One that does not pass ends the run. */
static int errors_take(struct load *l, const struct produce_response *out)
{
    FOR_EACH (topic, out->responses, out->responses_count)
        FOR_EACH (it, topic->partition_responses, topic->partition_responses_count) {
            if (it->error_code != ERR_NONE && !error_is_retriable(it->error_code))
                return say_refused(it->error_code, it->error_message, "records for partition %d",
                                   it->index);
            if (it->index >= 0 && it->index < l->plan->partitions)
                l->parts[it->index].error = it->error_code;
        }
    return STATUS_DONE;
}

static int answer_take(struct load *l, struct lane *lane, struct channel *stream)
{
    struct request request = lane->requests.items[0];
    struct produce_response out = {0};
    struct arena arena;
    int64_t at_us = now_us(l);
    vec_remove(&lane->requests, 0);
    FOR_EACH (run, request.runs.items, request.runs.count)
        part_of(l, *run)->error = ERR_REQUEST_TIMED_OUT; /* if the answer leaves it out */
    arena_init(&arena, 0);
    int status = channel_answer(stream, &arena, &out) == 0
                     ? errors_take(l, &out)
                     : say(STATUS_REFUSED, "cannot read the broker's answer");
    l->step->throttled = l->step->throttled || out.throttle_time_ms > 0;
    if (status == STATUS_DONE) {
        FOR_EACH (run, request.runs.items, request.runs.count)
            if (part_of(l, *run)->error == ERR_NONE)
                run_count(l, *run, at_us);
            else
                run_again(l, *run, part_of(l, *run)->error);
    }
    arena_deinit(&arena);
    vec_deinit(&request.runs);
    return status;
}

/* Writes what waits, and takes all answers that have come. */
static int lane_turn(struct load *l, struct lane *lane, struct cluster_node *node)
{
    int status = STATUS_DONE, rc = 0;
    while (status == STATUS_DONE && lane->requests.count > 0 &&
           (rc = channel_turn(node->stream)) > 0)
        status = answer_take(l, lane, node->stream);
    if (rc < 0) {
        cluster_stream_close(node);
        lane_lose(l, lane);
    }
    return status;
}

/* --- turns --- */

/* Waits for an answer, a signal, or the next request's time. Returns an exit status. */
static int turn_wait(struct load *l)
{
    struct signalfd_siginfo signal;
    int64_t before_us = now_us(l), wait_us = TURN_US;
    FOR_EACH (lane, l->lanes.items, l->lanes.count)
        wait_us = MAX(MIN(wait_us, lane->ready_us - before_us), 0);
    struct pollfd *waits = cluster_wait_us(l->cluster, l->signals, wait_us);
    bool signalled = waits[l->cluster->nodes.count].revents != 0;
    free(waits);
    /* If it wakes up late, its own machine is the cause. */
    l->waited_us += MIN(now_us(l) - before_us, wait_us);
    if (signalled && read(l->signals, &signal, sizeof(signal)) == sizeof(signal))
        return 128 + (int)signal.ssi_signo;
    return STATUS_DONE;
}

static int turn(struct load *l)
{
    struct cluster *c = l->cluster;
    leaders_look(l);
    lanes_survey(l);
    int status = turn_wait(l);
    for (size_t i = 0; i < l->lanes.count && status == STATUS_DONE; i++) {
        status = lane_send(l, &l->lanes.items[i], &c->nodes.items[i]);
        if (status == STATUS_DONE)
            status = lane_turn(l, &l->lanes.items[i], &c->nodes.items[i]);
    }
    return status;
}

static void step_begin(struct load *l, struct step *s)
{
    l->step = s;
    l->start_us = clock_monotonic_us();
    l->look_us = 0;
    l->error = ERR_NONE;
    for (int64_t i = 0; i < l->plan->partitions; i++) {
        l->parts[i].next = i;
        l->parts[i].again_us = 0;
    }
    FOR_EACH (lane, l->lanes.items, l->lanes.count)
        lane->again_us = 0;
}

int load_run(struct load *l, struct step *s)
{
    int64_t delivery_ms = setting_number(&l->cluster->settings, "delivery.timeout.ms", DELIVERY_MS);
    int64_t deadline_us = step_due_us(s, s->records) + delivery_ms * 1000;
    int status = STATUS_DONE;
    step_begin(l, s);
    while (status == STATUS_DONE && s->acknowledged < s->records && s->elapsed_us < deadline_us) {
        l->waited_us = 0;
        status = turn(l);
        if (s->rate > 0)
            progress_show(s->acknowledged, s->records, "%g MB/s", (double)s->rate / PLAN_MB);
        else
            progress_show(s->acknowledged, s->records, "a first record for each partition");
        int64_t turn_us = now_us(l) - s->elapsed_us;
        s->elapsed_us += turn_us;
        s->busy_us += turn_us - l->waited_us;
        s->stall_us = MAX(s->stall_us, turn_us - l->waited_us);
    }
    progress_clear();
    return status;
}

int16_t load_error(const struct load *l)
{
    return l->error;
}

struct load *load_new(struct cluster *c, const struct plan *p, struct slice topic, int signals)
{
    struct load *l = mem_alloc(sizeof(*l));
    struct rng rng;
    *l = (struct load){.cluster = c,
                       .plan = p,
                       .topic = topic,
                       .signals = signals,
                       .parts = mem_zalloc(sizeof(*l->parts) * (size_t)p->partitions),
                       .leaders_unknown = true,
                       .noise = mem_alloc(NOISE_BYTES)};
    FOR_EACH (part, l->parts, p->partitions)
        part->lane = -1;
    rng_init(&rng, 1);
    for (size_t at = 0; at < NOISE_BYTES; at += sizeof(uint64_t))
        memcpy(l->noise + at, &(uint64_t){rng_next(&rng)}, sizeof(uint64_t));
    return l;
}

void load_free(struct load *l)
{
    FOR_EACH (node, l->cluster->nodes.items, l->cluster->nodes.count)
        cluster_stream_close(node);
    FOR_EACH (lane, l->lanes.items, l->lanes.count) {
        FOR_EACH (request, lane->requests.items, lane->requests.count)
            vec_deinit(&request->runs);
        vec_deinit(&lane->requests);
    }
    FOR_EACH (part, l->parts, l->plan->partitions)
        vec_deinit(&part->again);
    vec_deinit(&l->lanes);
    batch_builder_deinit(&l->builder);
    buffer_deinit(&l->batches);
    free(l->parts);
    free(l->noise);
    free(l);
}
