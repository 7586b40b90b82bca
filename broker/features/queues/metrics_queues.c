/* Depth and age of queues, and the counts of this broker. */
#include "broker/core/config/config_groups.h"
#include "broker/features/queues/queue_stats.h"
#include "broker/features/queues/queues.h"
#include "broker/observe/metrics/survey.h"
#include "proto/base/clock.h"
#include "proto/base/ids.h"
#include "proto/text/queue_sums.h"

enum value { LAG, AVAILABLE, HELD, DELAYED, ARCHIVING, BLOCKED, UNREAD, AGE, PAUSED, VALUES_COUNT };

static const struct metric_family VALUES[VALUES_COUNT] = {
    [LAG] = {"millrace_queue_lag", "gauge", "Records that the share group has not finished."},
    [AVAILABLE] = {"millrace_queue_available", "gauge", "Records that wait for a member."},
    [HELD] = {"millrace_queue_held", "gauge", "Records that members hold."},
    [DELAYED] = {"millrace_queue_delayed", "gauge", "Records that wait for their due time."},
    [ARCHIVING] = {"millrace_queue_archiving", "gauge",
                   "Records that wait for their dead letters."},
    [BLOCKED] = {"millrace_queue_blocked", "gauge",
                 "Records that wait for an earlier one with their key."},
    [UNREAD] = {"millrace_queue_unread", "gauge", "Records that their leader has not read yet."},
    [AGE] = {"millrace_queue_oldest_age_seconds", "gauge",
             "Age of the oldest record that is available or held. 0 if there is none."},
    [PAUSED] = {"millrace_queue_paused", "gauge", "1 if the share group is paused."},
};

/* A group's records in one topic. */
struct topic_sums {
    const struct queue_row *first;
    int64_t of[VALUES_COUNT]; /* -1: a leader did not answer */
};

static void figures_begin(struct survey_part *p)
{
    int count;
    struct queue_stats *stats = p->found = queue_stats_new(p->arena, survey_image(p->survey));
    queue_stats_want(stats, SLICE_NULL);
    p->question = queue_stats_question(stats);
    struct queue_figures_response own =
        queue_stats_own(p->from->subsystems->queues, p->question, p->arena);
    queue_stats_take(stats, &own);
    const struct queue_row *rows = queue_stats_of(stats, SLICE_NULL, &count);
    if (p->led)
        return;
    FOR_EACH (row, rows, count)
        if (row->leader >= 0 && row->leader != p->from->self->id &&
            !ids_contain(p->asked.items, (int)p->asked.count, row->leader))
            vec_push(&p->asked, row->leader);
}

static void figures_take(void *stats, const void *response)
{
    queue_stats_take(stats, response);
}

static void sum_row(const void *arg, int family, size_t i, struct exposition *e)
{
    const struct topic_sums *s = (const struct topic_sums *)arg + i;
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

static struct metric_table sums_table(const struct survey_part *p)
{
    VEC(struct queue_row) chosen = {0};
    int count;
    const struct queue_row *rows = queue_stats_of(p->found, SLICE_NULL, &count);
    struct topic_sums *sums = arena_need(p->arena, sizeof(*sums) * (size_t)count);
    struct metric_table table = {VALUES, VALUES_COUNT, .row = sum_row, .arg = sums};
    for (int i = 0; i < count;) {
        const struct queue_row *first = &rows[i];
        vec_clear(&chosen);
        for (; i < count && uuid_equal(rows[i].topic_id, first->topic_id) &&
               slice_equal(rows[i].group, first->group);
             i++)
            if (!p->led || rows[i].leader == p->from->self->id)
                vec_push(&chosen, rows[i]);
        if (chosen.count == 0)
            continue;
        struct queue_row sum = queue_sums(chosen.items, (int32_t)chosen.count);
        struct topic_sums s = {first,
                               {sum.lag, sum.available, sum.held, sum.delayed, sum.archiving,
                                sum.blocked, sum.unread, queue_age_ms(&sum, clock_wall_ms()),
                                config_group_number(p->from->config, survey_image(p->survey),
                                                    first->group, "share.paused")}};
        sums[table.rows++] = s;
    }
    vec_deinit(&chosen);
    return table;
}

const struct survey_rule QUEUES_SURVEY = {"millrace_queue_", API_QUEUE_FIGURES, figures_begin,
                                          figures_take, sums_table};

void metrics_queues_print(const struct services *from, struct exposition *e)
{
    static const char RECORDS[] = "millrace_queue_records_total";
    struct queues_totals totals = queues_totals(from->subsystems->queues);
    const struct share_counts *c = &totals.records;
    const struct {
        const char *event;
        int64_t count;
    } counts[] = {
        {"acquired", c->acquired},   {"accepted", c->accepted},    {"released", c->released},
        {"rejected", c->rejected},   {"renewed", c->renewed},      {"expired", c->expired},
        {"exhausted", c->exhausted}, {"dead_letter", c->lettered}, {"dropped", c->dropped},
        {"discarded", c->discarded}, {"compacted", c->compacted}};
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
