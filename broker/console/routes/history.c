/* The last hour, as the sum of the brokers' shares. */
#include "broker/observe/inspect/history.h"
#include "broker/console/routes/routes.h"
#include "broker/console/routes/sizes.h"
#include "coord/image/image_shares.h"
#include "proto/base/clock.h"

#define VALUES (MEASURES * SERIES_STEPS)

/* The answer begins with the first step of which anything is known. */
static void history_put(struct buffer *b, const double *sums, const char *const names[MEASURES])
{
    int64_t step_ms = SERIES_STEP_S * 1000, last_ms = clock_wall_ms() / step_ms * step_ms;
    int first = SERIES_STEPS;
    for (int i = 0; i < VALUES; i++)
        if (sums[i] >= 0)
            first = MIN(first, i % SERIES_STEPS);
    json_open(b, '{');
    json_key_number(b, "step_seconds", SERIES_STEP_S);
    put_open(b, "times", '[');
    for (int i = first; i < SERIES_STEPS; i++)
        put_time(b, nullptr, last_ms - (SERIES_STEPS - 1 - i) * step_ms);
    json_close(b, ']');
    for (int m = 0; m < MEASURES && names[m] != nullptr; m++) {
        put_open(b, names[m], '[');
        FOR_EACH (sum, sums + m * SERIES_STEPS + first, SERIES_STEPS - first)
            put_real(b, nullptr, *sum);
        json_close(b, ']');
    }
    json_close(b, '}');
}

/* A group's lag is the sum over all its topics. */
static bool sees_all_topics(struct call *c, struct slice group)
{
    struct committed_offset *offsets;
    int count;
    if (quorum_read_offsets(c->parts->quorum, group, &c->arena, &offsets, &count) < 0)
        return false;
    FOR_EACH (o, offsets, count)
        if (!call_may(c, ACL_TOPIC, o->topic, ACL_DESCRIBE))
            return false;
    return true;
}

static void measure_hide(double *sums, int measure)
{
    FOR_EACH (sum, sums + measure * SERIES_STEPS, SERIES_STEPS)
        *sum = SERIES_UNKNOWN;
}

/* `broker` -1 means all. */
static double *sums_of(struct call *c, const struct inspect_broker_request *in, int32_t broker)
{
    const struct ask *asks = ask_brokers(c, in);
    double *sums = CALL_ARRAY(c, double, VALUES);
    FOR_EACH (sum, sums, VALUES)
        *sum = SERIES_UNKNOWN;
    FOR_EACH (ask, asks, c->img->brokers_count) {
        const struct inspect_broker_response *out = ask->out;
        if (out != nullptr && out->history_count >= VALUES && (broker < 0 || broker == ask->node))
            for (int i = 0; i < VALUES; i++)
                share_add(&sums[i], out->history[i]);
    }
    return sums;
}

void route_history(struct call *c)
{
    static const char *const NAMES[MEASURES] = {"bytes_in", "bytes_out", "records_in", "size_bytes",
                                                "lag"};
    const struct image_topic *topic = argument_topic(c);
    struct slice group = argument_scalar(c, json_get(c->query, "group"));
    struct inspect_broker_request in = {.history_of = HISTORY_BROKER};
    int32_t broker = argument_broker(c);
    if (topic != nullptr && !slice_is_null(group))
        call_invalid(c, "Ask for a topic or for a group, not for both.");
    else if (topic != nullptr)
        in = (struct inspect_broker_request){.history_of = HISTORY_TOPIC,
                                             .history_name = topic->name};
    else if (slice_is_null(group))
        call_needs_cluster(c, ACL_DESCRIBE);
    else if (call_needs(c, ACL_GROUP, group, ACL_DESCRIBE))
        in = (struct inspect_broker_request){.history_of = HISTORY_GROUP, .history_name = group};
    double *sums = sums_of(c, &in, broker);
    if (!call_sees_cluster(c))
        measure_hide(sums, MEASURE_SIZE);
    if (in.history_of == HISTORY_GROUP && !sees_all_topics(c, group))
        measure_hide(sums, MEASURE_LAG);
    history_put(&c->out, sums, NAMES);
}

/* The sums cover all topics of the group, so the caller has to see all. */
void route_queue_history(struct call *c)
{
    static const char *const NAMES[MEASURES] = {"available", "held", "delayed", "archiving"};
    struct inspect_broker_request in = {.history_of = HISTORY_QUEUE,
                                        .history_name = argument_text(c, "group")};
    int count;
    bool sees = true;
    if (!call_needs(c, ACL_GROUP, in.history_name, ACL_DESCRIBE))
        return;
    const struct image_share *shares = image_shares_of(c->img, in.history_name, &count);
    FOR_EACH (share, shares, count)
        sees = sees && call_may(c, ACL_TOPIC, image_find_topic_by_id(c->img, share->topic_id)->name,
                                ACL_DESCRIBE);
    double *sums = sums_of(c, &in, -1);
    for (int m = 0; !sees && m < MEASURES; m++)
        measure_hide(sums, m);
    history_put(&c->out, sums, NAMES);
}
