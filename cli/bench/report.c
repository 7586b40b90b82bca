/* Each part is flushed at once, because a run takes minutes. */
#include "cli/bench/report.h"

#include <stdio.h>

#include "cli/output/say.h"
#include "cli/output/table.h"
#include "proto/base/json.h"

static const struct {
    int permille;
    const char *head, *key;
} PERCENTILES[] = {{500, "P50 MS", "p50_us"},
                   {990, "P99 MS", "p99_us"},
                   {999, "P99.9 MS", "p999_us"},
                   {1000, "MAX MS", "max_us"}};

static const struct {
    const char *word, *sentence;
} VERDICTS[] = {
    [VERDICT_KEPT_UP] = {nullptr, nullptr},
    [VERDICT_CLUSTER] = {"cluster", "the cluster, or the network to it, did not keep up"},
    [VERDICT_QUOTA] = {"quota", "a quota of the cluster held the command back"},
    [VERDICT_COMMAND] = {"command", "this command did not keep up. The cluster may take more"},
};

static double mb_of(int64_t bytes)
{
    return (double)bytes / PLAN_MB;
}

static void line_begin(struct buffer *b, const char *kind)
{
    json_open(b, '{');
    json_key_text(b, "kind", slice_from_text(kind));
}

static void plan_json(const struct plan *p, struct slice topic)
{
    struct buffer b = {0};
    line_begin(&b, "plan");
    json_key_text(&b, "topic", topic);
    json_key_number(&b, "partitions", p->partitions);
    json_key_number(&b, "replicas", p->replicas);
    json_key_number(&b, "record_bytes", p->record_bytes);
    json_key_number(&b, "acks", p->acks);
    json_key_number(&b, "linger_ms", p->linger_ms);
    json_key_number(&b, "in_flight", p->in_flight);
    json_key_number(&b, "seconds", p->seconds);
    json_key(&b, "bytes_per_second");
    json_open(&b, '[');
    for (int i = 0; i < p->rates_count; i++)
        json_number(&b, p->rates[i]);
    json_close(&b, ']');
    json_key_number(&b, "disk_bytes_max", (int64_t)plan_bytes(p, p->rates_count));
    json_end(&b);
}

static void plan_text(const struct plan *p, struct slice topic)
{
    char bytes[24];
    bytes_text((int64_t)plan_bytes(p, p->rates_count), bytes);
    printf("Topic:   " SLICE_FMT ", with %lld partition%s and %lld replica%s\n", SLICE_ARG(topic),
           (long long)p->partitions, p->partitions == 1 ? "" : "s", (long long)p->replicas,
           p->replicas == 1 ? "" : "s");
    printf("Records: %lld bytes, acks=%s, linger %lld ms, up to %lld in flight to each leader\n",
           (long long)p->record_bytes, p->acks < 0 ? "all" : "1", (long long)p->linger_ms,
           (long long)p->in_flight);
    printf("Rates:   ");
    for (int i = 0; i < p->rates_count; i++)
        printf("%s%g", i > 0 ? ", " : "", mb_of(p->rates[i]));
    printf(" MB/s, each for %lld s after %d s to warm up\n", (long long)p->seconds, PLAN_WARM_UP_S);
    printf("Disk:    at most %s in all replicas together. The topic is removed at the end\n",
           bytes);
}

void report_plan(const struct plan *p, struct slice topic, bool json)
{
    (json ? plan_json : plan_text)(p, topic);
    fflush(stdout);
}

void report_heads(void)
{
    printf("\n%9s %9s", "MB/S", "REACHED");
    FOR_EACH (it, PERCENTILES, ARRAY_COUNT(PERCENTILES))
        printf(" %9s", it->head);
    printf(" %9s %9s\n", "RESENT", "BUSY");
    fflush(stdout);
}

static void step_json(const struct step *s)
{
    struct buffer b = {0};
    line_begin(&b, "step");
    json_key_number(&b, "bytes_per_second", s->rate);
    json_key_number(&b, "reached_bytes_per_second", step_reached(s));
    json_key_number(&b, "records", s->records);
    json_key_number(&b, "measured", s->records - s->first);
    json_key_number(&b, "acknowledged", s->acknowledged);
    json_key_number(&b, "resent", s->resent);
    FOR_EACH (it, PERCENTILES, ARRAY_COUNT(PERCENTILES))
        json_key_known(&b, it->key,
                       latencies_at(&s->latencies, s->records - s->first, it->permille));
    json_key_number(&b, "busy_percent", step_busy_percent(s));
    json_key_text(&b, "limit", slice_from_text(VERDICTS[step_judge(s)].word));
    json_end(&b);
}

static void step_text(const struct step *s)
{
    printf("%9g %9.*f", mb_of(s->rate), s->rate < PLAN_MB ? 3 : 1, mb_of(step_reached(s)));
    FOR_EACH (it, PERCENTILES, ARRAY_COUNT(PERCENTILES)) {
        int64_t us = latencies_at(&s->latencies, s->records - s->first, it->permille);
        if (us < 0)
            printf(" %9s", "-");
        else
            printf(" %9.1f", (double)us / 1000);
    }
    printf(" %9lld %8d%%\n", (long long)s->resent, step_busy_percent(s));
}

void report_step(const struct step *s, bool json)
{
    (json ? step_json : step_text)(s);
    fflush(stdout);
}

void report_end(const struct outcome *o, struct slice topic, bool json)
{
    struct buffer b = {0};
    if (json) {
        line_begin(&b, "end");
        json_key_known(&b, "kept_bytes_per_second", o->kept_rate > 0 ? o->kept_rate : -1);
        json_key_text(&b, "limit", slice_from_text(VERDICTS[o->verdict].word));
        json_key_bool(&b, "ok", !o->failed && o->removed);
        json_key_bool(&b, "removed", o->removed);
        json_end(&b);
        return;
    }
    putchar('\n');
    if (o->kept_rate > 0)
        printf("The cluster kept up with %g MB/s.%s\n", mb_of(o->kept_rate),
               o->failed || o->verdict != VERDICT_KEPT_UP ? "" : " No higher rate was tried.");
    if (o->verdict != VERDICT_KEPT_UP)
        printf("At %g MB/s, %s.\n", mb_of(o->last_rate), VERDICTS[o->verdict].sentence);
    if (o->removed)
        printf("The topic " SLICE_FMT " is removed.\n", SLICE_ARG(topic));
}
