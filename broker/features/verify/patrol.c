/*
 * Compares the replicas of the partitions that this broker leads, one at a time, in the background
 * (proto/comparison.h). log.scrub.interval.ms is the time between two passes, and each broker reads
 * at its log.scrub.bytes.per.second. All of it runs on one network thread.
 *
 * The first pass waits an hour at most after the start. Partitions that differed, or that could not
 * be compared fully, are tried again every ten minutes while all their replicas are in sync.
 */
#include "broker/core/cluster/peers.h"
#include "broker/observe/metrics/exposition.h"
#include "broker/subsystem.h"
#include "coord/image/level.h"
#include "proto/base/clock.h"
#include "proto/base/ids.h"
#include "proto/base/logging.h"
#include "proto/base/map.h"
#include "proto/base/rng.h"
#include "proto/comparison.h"

constexpr int FIRST_MS = 3600000;
constexpr int AGAIN_MS = 600000;
constexpr int REST_MS = 1000;  /* at least, between two passes */
constexpr int BETWEEN_MS = 10; /* two partitions */
constexpr int ANSWER_MS = 60000;

struct place {
    struct uuid topic_id;
    int32_t index;
};

/* A partition that is tried again. */
struct doubt {
    struct place place;
    bool different;
};

/* The connection to one broker. */
struct connection {
    struct patrol *patrol;
    int32_t node_id;
    struct client *client;
    struct compared *asked;
};

struct patrol {
    struct services parts;
    int64_t interval_ms;
    _Atomic int64_t compared, different;

    /* NET only */
    struct event *timer;
    bool stopped;
    int64_t pass_ms; /* when all partitions are due */
    VEC(struct place) due;
    size_t planned, equal; /* partitions of this pass */
    struct map doubts;     /* struct place -> struct doubt */
    VEC(struct connection *) connections;
    bool comparing;
    struct place place;
    struct comparison comparison;
    int awaited; /* answers */
};

static void wake_in(struct patrol *p, int64_t ms)
{
    struct timeval after = {.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000};
    evtimer_add(p->timer, &after);
}

static const struct image_partition *partition_at(const struct image *img, struct place place)
{
    const struct image_topic *topic = image_find_topic_by_id(img, place.topic_id);
    return image_find_partition(topic, place.index);
}

/* --- Results --- */

static void doubt_set(struct patrol *p, struct place place, bool doubtful, bool different)
{
    struct doubt *doubt = map_remove(&p->doubts, MAP_KEY(place));
    /* A difference counts until all replicas were found equal. */
    bool was = doubt != nullptr && doubt->different, is = doubtful && (different || was);
    p->different += is - was;
    free(doubt);
    if (!doubtful)
        return;
    doubt = mem_alloc(sizeof(*doubt));
    *doubt = (struct doubt){place, is};
    map_put(&p->doubts, MAP_KEY(place), doubt);
}

static void conclude(struct patrol *p)
{
    struct image *img = quorum_image(p->parts.quorum);
    const struct image_topic *topic = image_find_topic_by_id(img, p->place.topic_id);
    bool equal = true, doubtful = false, different = false;
    if (topic != nullptr) {
        FOR_EACH (r, p->comparison.replicas.items, p->comparison.replicas.count) {
            equal = equal && r->verdict == VERDICT_EQUAL;
            /* A broker that does not scrub refuses the next time, too. */
            doubtful = doubtful || (r->verdict != VERDICT_EQUAL && r->verdict != VERDICT_REFUSED);
            different = different || verdict_is_difference(r->verdict);
            if (verdict_is_difference(r->verdict))
                LOG_ERROR("the replicas of a partition are not equal",
                          "topic=" SLICE_FMT " partition=%d broker=%d result=%s offset=%lld "
                          "manual=docs/operations.md",
                          SLICE_ARG(topic->name), p->place.index, r->node_id,
                          verdict_name(r->verdict), (long long)r->offset);
        }
    }
    image_unref(img);
    doubt_set(p, p->place, doubtful, different);
    p->compared++;
    p->equal += equal;
    comparison_deinit(&p->comparison);
    p->comparing = false;
}

/* --- One partition --- */

static void go_on(struct patrol *p)
{
    if (comparison_next(&p->comparison, clock_monotonic_ms())) {
        wake_in(p, p->comparison.pause_ms);
        return;
    }
    conclude(p);
    if (p->due.count == 0)
        LOG_INFO("compared replicas", "partitions=%zu equal=%zu", p->planned, p->equal);
    wake_in(p, p->due.count > 0 ? BETWEEN_MS : MAX(MIN(p->interval_ms, AGAIN_MS), REST_MS));
}

static void answered(void *arg, int err, const void *response)
{
    struct connection *connection = arg;
    struct patrol *p = connection->patrol;
    if (p->stopped)
        return;
    if (err == 0)
        comparison_answer(&p->comparison, connection->asked, response);
    else
        comparison_drop(&p->comparison, connection->asked, VERDICT_DOWN);
    if (--p->awaited == 0)
        go_on(p);
}

static struct connection *connection_get(struct patrol *p, int32_t node_id)
{
    FOR_EACH (connection, p->connections.items, p->connections.count)
        if ((*connection)->node_id == node_id)
            return *connection;
    struct connection *connection = mem_alloc(sizeof(*connection));
    *connection = (struct connection){.patrol = p, .node_id = node_id};
    vec_push(&p->connections, connection);
    return connection;
}

static void ask_all(struct patrol *p, const struct image *img) ON(NET)
{
    struct comparison *c = &p->comparison;
    FOR_EACH (r, c->replicas.items, c->replicas.count) {
        const struct image_broker *b = image_find_broker(img, r->node_id);
        struct connection *connection = connection_get(p, r->node_id);
        if (!r->asked)
            continue;
        if (b == nullptr || b->fenced ||
            !peers_connect_as_node(p->parts.peers, p->parts.thread, b, "millrace-verify",
                                   &connection->client)) {
            comparison_drop(c, r, VERDICT_DOWN);
            continue;
        }
        connection->asked = r;
        p->awaited++;
        client_send(connection->client, API_CHECKSUM_REPLICA, 0, &c->question, ANSWER_MS, answered,
                    connection);
    }
    if (p->awaited == 0)
        go_on(p);
}

/* --- Passes --- */

static void begin_next(struct patrol *p, const struct image *img)
{
    p->place = p->due.items[--p->due.count];
    const struct image_partition *part = partition_at(img, p->place);
    comparison_init(&p->comparison, rng_system_uuid(), p->place.topic_id, p->place.index, true);
    if (part != nullptr && part->leader >= 0)
        comparison_add(&p->comparison, part->leader, true);
    if (part != nullptr) {
        FOR_EACH (id, part->replicas, part->replicas_count)
            if (*id != part->leader)
                comparison_add(&p->comparison, *id, ids_contain(part->isr, part->isr_count, *id));
    }
    p->comparing = true;
    go_on(p);
}

static void plan(struct patrol *p, const struct image *img)
{
    bool all = clock_monotonic_ms() >= p->pass_ms;
    MAP_FOR_EACH (entry, &p->doubts) {
        const struct doubt *doubt = entry->value;
        const struct image_partition *part = partition_at(img, doubt->place);
        if (all || part == nullptr || part->isr_count == part->replicas_count)
            vec_push(&p->due, doubt->place);
    }
    if (!all)
        return;
    p->pass_ms = clock_monotonic_ms() + p->interval_ms;
    FOR_EACH (topic, img->topics, img->topics_count) {
        for (int32_t i = 0; i < (*topic)->partitions_count; i++) {
            const struct image_partition *part = &(*topic)->partitions[i];
            struct place place = {(*topic)->id, i};
            if (part->leader == p->parts.self->id && part->replicas_count > 1 &&
                map_find(&p->doubts, MAP_KEY(place)) == nullptr)
                vec_push(&p->due, place);
        }
    }
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    struct patrol *p = arg;
    (void)fd, (void)what;
    thread_assert(&NET);
    struct image *img = quorum_image(p->parts.quorum);
    if (!p->comparing && p->due.count == 0 && img != nullptr && !level_is_below_floor(img)) {
        plan(p, img);
        p->planned = p->due.count;
        p->equal = 0;
    }
    if (p->comparing)
        ask_all(p, img);
    else if (p->due.count > 0)
        begin_next(p, img);
    else
        wake_in(p, MAX(MIN(p->interval_ms, AGAIN_MS), REST_MS));
    image_unref(img);
}

static void begin(void *arg)
{
    struct patrol *p = arg;
    p->timer = evtimer_new(p->parts.thread->base, on_timer, p);
    CHECK(p->timer != nullptr);
    wake_in(p, MIN(p->interval_ms, FIRST_MS));
}

static int patrol_start(const struct services *parts, void **state)
{
    if (!parts->config->is_broker || config_number(parts->config, CONFIG_SCRUB_RATE) == 0)
        return 0;
    struct patrol *p = *state = mem_zalloc(sizeof(*p));
    p->parts = *parts;
    p->interval_ms = config_number(parts->config, CONFIG_SCRUB_INTERVAL_MS);
    net_call(p->parts.thread, begin, p);
    return 0;
}

static void end(void *arg)
{
    struct patrol *p = arg;
    thread_assert(&NET);
    p->stopped = true;
    event_free(p->timer);
    FOR_EACH (connection, p->connections.items, p->connections.count) {
        client_free((*connection)->client);
        free(*connection);
    }
}

static void patrol_stop(void *state)
{
    struct patrol *p = state;
    net_call_wait(p->parts.thread, end, p);
    MAP_FOR_EACH (entry, &p->doubts)
        free(entry->value);
    map_deinit(&p->doubts);
    vec_deinit(&p->connections);
    vec_deinit(&p->due);
    comparison_deinit(&p->comparison);
    free(p);
}

static void comparisons_print(const struct services *from, struct exposition *e)
{
    const struct patrol *p = from->subsystems->patrol;
    metric_one(e, "millrace_partitions_compared_total", "counter",
               "How often this broker compared the replicas of a partition.",
               p != nullptr ? (double)p->compared : 0);
    metric_one(e, "millrace_partitions_with_unequal_replicas", "gauge",
               "Partitions in which this broker found a replica that differs or is damaged.",
               p != nullptr ? (double)p->different : 0);
}

const struct subsystem PATROL_SUBSYSTEM = {
    .start = patrol_start,
    .stop = {[STOP_WORK] = patrol_stop},
    .metrics = comparisons_print,
};
