/* Depth and age of queues, and the counts of this broker. */
#include "broker/observe/metrics/metrics_queues.h"

#include "broker/core/config/config_groups.h"
#include "broker/features/queues/queues.h"
#include "broker/self.h"
#include "proto/base/clock.h"
#include "proto/text/queue_sums.h"

enum value { LAG, AVAILABLE, HELD, DELAYED, ARCHIVING, AGE, PAUSED, VALUES_COUNT };

static const struct metric_family VALUES[VALUES_COUNT] = {
    [LAG] = {"millrace_queue_lag", "gauge", "Records that the share group has not finished."},
    [AVAILABLE] = {"millrace_queue_available", "gauge", "Records that wait for a member."},
    [HELD] = {"millrace_queue_held", "gauge", "Records that members hold."},
    [DELAYED] = {"millrace_queue_delayed", "gauge", "Records that wait for their due time."},
    [ARCHIVING] = {"millrace_queue_archiving", "gauge",
                   "Records that wait for their dead letters."},
    [AGE] = {"millrace_queue_oldest_age_seconds", "gauge",
             "Age of the oldest record that is available or held. 0 if there is none."},
    [PAUSED] = {"millrace_queue_paused", "gauge", "1 if the share group is paused."},
};

/* A group's records in one topic. */
struct topic_sums {
    const struct queue_row *first;
    int64_t of[VALUES_COUNT]; /* -1: a leader did not answer */
};

struct metrics_queues {
    VEC(struct topic_sums) sums;
};

struct metrics_queues *metrics_queues_read(const struct metrics_parts *from,
                                           const struct survey *survey, bool led)
{
    struct metrics_queues *q = mem_zalloc(sizeof(*q));
    VEC(struct queue_row) chosen = {0};
    size_t count;
    const struct queue_row *rows = survey_queues(survey, &count);
    for (size_t i = 0; i < count;) {
        const struct queue_row *first = &rows[i];
        vec_clear(&chosen);
        for (; i < count && uuid_equal(rows[i].topic_id, first->topic_id) &&
               slice_equal(rows[i].group, first->group);
             i++)
            if (!led || rows[i].leader == from->self->id)
                vec_push(&chosen, rows[i]);
        if (chosen.count == 0)
            continue;
        struct queue_row sum = queue_sums(chosen.items, (int32_t)chosen.count);
        struct topic_sums s = {first,
                               {sum.lag, sum.available, sum.held, sum.delayed, sum.archiving,
                                queue_age_ms(&sum, clock_wall_ms()),
                                config_group_number(from->config, survey_image(survey),
                                                    first->group, "share.paused")}};
        vec_push(&q->sums, s);
    }
    vec_deinit(&chosen);
    return q;
}

void metrics_queues_free(struct metrics_queues *q)
{
    if (q != NULL)
        vec_deinit(&q->sums);
    free(q);
}

static void sum_row(const void *arg, int family, size_t i, struct exposition *e)
{
    const struct metrics_queues *q = arg;
    const struct topic_sums *s = &q->sums.items[i];
    if (s->of[family] < 0)
        return;
    metric_row(e, VALUES[family].name);
    metric_label(e, "group", s->first->group);
    metric_label(e, "topic", s->first->topic);
    if (family == AGE)
        metric_real(e, (double)s->of[family] / 1000);
    else
        metric_value(e, s->of[family]);
}

struct metric_table metrics_queues_table(const struct metrics_queues *q)
{
    return (struct metric_table){VALUES, VALUES_COUNT, q->sums.count, sum_row, q, false};
}

void metrics_queues_print(const struct metrics_parts *from, struct exposition *e)
{
    static const char RECORDS[] = "millrace_queue_records_total";
    struct queues_totals totals = queues_totals(from->queues);
    const struct share_counts *c = &totals.records;
    const struct {
        const char *event;
        int64_t count;
    } counts[] = {
        {"acquired", c->acquired},   {"accepted", c->accepted},    {"released", c->released},
        {"rejected", c->rejected},   {"renewed", c->renewed},      {"expired", c->expired},
        {"exhausted", c->exhausted}, {"dead_letter", c->lettered}, {"dropped", c->dropped}};
    metric_one(e, "millrace_queue_sessions", "gauge", "Share sessions on this broker.",
               (double)totals.sessions);
    if (!metric_begin(e, RECORDS, "counter", "What happened to records of share groups here."))
        return;
    FOR_EACH (one, counts, ARRAY_COUNT(counts)) {
        metric_row(e, RECORDS);
        metric_label(e, "event", slice_from_text(one->event));
        metric_value(e, one->count);
    }
}
