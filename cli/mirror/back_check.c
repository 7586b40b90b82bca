/* A refusal midway would leave transactions open at the source. So its limits are tried first. */
#include <stdckdint.h>

#include "cli/commands.h"
#include "cli/mirror/back.h"
#include "proto/base/clock.h"

constexpr int RESOURCE_TOPIC = 2;
constexpr int BODY_BYTES_MAX = 1 << 30;

enum { BEFORE, AFTER, DIFFERENCE, BYTES, LIMITS };
static const char *const NAMES[LIMITS] = {
    "message.timestamp.before.max.ms", "message.timestamp.after.max.ms",
    "message.timestamp.difference.max.ms", "max.message.bytes"};

static int limits_read(struct cluster *c, struct slice topic, int64_t limits[LIMITS])
{
    struct describe_configs_result all;
    bool stamps = false;
    int status = config_describe(c, RESOURCE_TOPIC, topic, nullptr, 0, &all);
    if (status != STATUS_DONE)
        return status;
    FOR_EACH (it, all.configs, all.configs_count) {
        stamps = stamps || slice_equals_text(it->value, "LogAppendTime");
        for (int i = 0; i < LIMITS; i++)
            if (slice_equals_text(it->name, NAMES[i]) && it->value.size > 0)
                limits[i] = strtoll(
                    (const char *)arena_printf(&c->arena, SLICE_FMT, SLICE_ARG(it->value)).data,
                    nullptr, 10);
    }
    if (stamps)
        limits[BEFORE] = limits[AFTER] = limits[DIFFERENCE] = INT64_MAX;
    if (limits[BYTES] == 0) /* the fence, which is lifted later */
        limits[BYTES] = INT64_MAX;
    return STATUS_DONE;
}

static int64_t oldest_ms(const struct cursor *k, struct buffer *scratch)
{
    struct slice body;
    struct record record;
    int64_t oldest = INT64_MAX, ms;
    if (batch_body(k->batch, &k->h, BODY_BYTES_MAX, scratch, &body) < 0)
        return oldest;
    for (struct record_iter it = record_iter(body); record_next(&it, &record) > 0;)
        if (!ckd_add(&ms, k->h.base_timestamp, record.timestamp_delta) && ms >= 0)
            oldest = MIN(oldest, ms);
    return oldest;
}

/* Returns the limit that the batch breaks, or LIMITS. Records age while they are sent, so a tenth
 * of their time is kept in hand. */
static int limit_broken(const struct cursor *k, const int64_t limits[LIMITS],
                        struct buffer *scratch)
{
    int past = limits[DIFFERENCE] < limits[BEFORE] ? DIFFERENCE : BEFORE;
    int future = limits[DIFFERENCE] < limits[AFTER] ? DIFFERENCE : AFTER;
    int64_t now_ms = clock_wall_ms();
    if (batch_is_control(&k->h))
        return LIMITS;
    if ((int64_t)k->batch.size > limits[BYTES])
        return BYTES;
    if (MAX(k->h.max_timestamp, 0) - now_ms > limits[future])
        return future;
    return limits[past] < now_ms && now_ms - oldest_ms(k, scratch) > limits[past] / 10 * 9 ? past
                                                                                           : LIMITS;
}

static int way_check(const struct way *way, const int64_t limits[LIMITS])
{
    struct way w = *way;
    struct buffer scratch = {0};
    int status, broken = LIMITS;
    while ((status = cursor_step(&w.cursor)) == STATUS_DONE && w.cursor.has &&
           (status = sender_check(&w)) == STATUS_DONE &&
           (broken = limit_broken(&w.cursor, limits, &scratch)) == LIMITS)
        w.next = w.cursor.next;
    cursor_deinit(&w.cursor);
    buffer_deinit(&scratch);
    if (broken == LIMITS)
        return status;
    return say(STATUS_REFUSED,
               "nothing was sent: the source would refuse offset %lld of topic " SLICE_FMT
               ", partition %d, because it has %s=%lld. Raise that there",
               (long long)w.next, SLICE_ARG(w.source.topic), w.source.partition, NAMES[broken],
               (long long)limits[broken]);
}

int back_check(struct sides *s, const struct way *ways, size_t count)
{
    int64_t limits[LIMITS] = {INT64_MAX, INT64_MAX, INT64_MAX, INT64_MAX};
    int status = limits_read(&s->source, ways->source.topic, limits);
    for (size_t i = 0; i < count && status == STATUS_DONE; i++)
        status = way_check(&ways[i], limits);
    return status;
}
