/* The plan of a seed, and its steps. */
#include <stdio.h>

#include "tests/sim/shares/world.h"

constexpr int FAULTS_MS = 20000;
constexpr int END_MS = 200000;

/* Each is the mean number of steps between two such events. 0: it does not happen. */
struct plan {
    int64_t crash, close, compact, deletion, redrive, configure, crowd, handover;
    int64_t state_slowness;
    int64_t state_ms; /* the state partition stores nothing before this time */
    struct share_rules rules;
};

void say(struct world *w, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    journal_line(w->now_ms, fmt, args);
    va_end(args);
}

void fail(struct world *w, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    journal_fail(w->failure, w->now_ms, fmt, args);
    va_end(args);
}

static int64_t maybe(struct world *w, int64_t least, int64_t most)
{
    return draw(w, 2) == 0 ? 0 : least + draw(w, most - least);
}

static void schedule_draw(struct world *w, struct share_rules *rules)
{
    rules->by_key = draw(w, 3) == 0;
    rules->by_header = draw(w, 3) == 0;
    rules->delay_ms = draw(w, 2) == 0 ? 0 : maybe(w, 1, 5000);
}

static struct plan plan_draw(struct world *w, uint64_t seed)
{
    struct plan p = {.rules = {.renew = true, .retention_ms = -1}};
    rng_init(&w->rng, seed);
    p.crash = maybe(w, 20, 400);
    p.close = maybe(w, 20, 200);
    p.compact = maybe(w, 30, 300);
    p.deletion = maybe(w, 30, 300);
    p.redrive = maybe(w, 50, 300);
    p.configure = maybe(w, 100, 500);
    p.crowd = maybe(w, 50, 300);
    p.state_slowness = 1 + maybe(w, 1, 12);
    p.state_ms = maybe(w, 1, 3000);
    p.rules.lock_ms = 100 + (int32_t)draw(w, 2000);
    p.rules.delivery_limit = 2 + (int32_t)draw(w, 6);
    p.rules.locks_max = 5 + (int32_t)draw(w, 80);
    p.rules.dead_letters = draw(w, 2) == 0;
    p.rules.backoff_ms = maybe(w, 1, 500);
    p.rules.backoff_ms_max = p.rules.backoff_ms + draw(w, 2000);
    schedule_draw(w, &p.rules);
    p.handover = maybe(w, 30, 300);
    return p;
}

static void plan_print(uint64_t seed)
{
    static struct world w;
    struct plan p = plan_draw(&w, seed);
    printf("plan: crash=%ld close=%ld compact=%ld deletion=%ld redrive=%ld configure=%ld crowd=%ld "
           "handover=%ld by_key=%d by_header=%d delay_ms=%ld backoff_ms=%ld limit=%d\n",
           (long)p.crash, (long)p.close, (long)p.compact, (long)p.deletion, (long)p.redrive,
           (long)p.configure, (long)p.crowd, (long)p.handover, p.rules.by_key, p.rules.by_header,
           (long)p.rules.delay_ms, (long)p.rules.backoff_ms, p.rules.delivery_limit);
}

static bool happens(struct world *w, int64_t steps)
{
    return steps > 0 && draw(w, steps) == 0;
}

static void configure(struct world *w, bool paused)
{
    schedule_draw(w, &w->rules);
    w->rules.paused = paused;
    say(w, "by_key=%d by_header=%d delay_ms=%ld paused=%d", w->rules.by_key, w->rules.by_header,
        (long)w->rules.delay_ms, paused);
    share_configure(&w->sp, &w->rules, false, world_time(w));
    leader_settle(w);
}

static void faults(struct world *w, const struct plan *p)
{
    if (happens(w, 14)) {
        log_produce(w);
        if (w->started)
            leader_settle(w);
    }
    if (happens(w, p->crash))
        leader_crash(w);
    leader_start(w);
    if (happens(w, p->close))
        member_close(w, 1 + (int)draw(w, MEMBERS));
    if (happens(w, 10))
        line_leave(w, 1 + (int)draw(w, MEMBERS));
    if (happens(w, p->compact))
        log_compact(w);
    if (happens(w, p->deletion))
        log_delete(w);
    if (happens(w, p->redrive))
        leader_redrive(w);
    if (happens(w, p->configure))
        configure(w, happens(w, 5));
    if (happens(w, p->crowd)) /* the last one stays, so the end is reached with little room, too */
        share_set_room(&w->sp, (size_t)draw(w, 40));
}

static void step(struct world *w, const struct plan *p, bool calm)
{
    int member = 1 + (int)draw(w, MEMBERS);
    w->now_ms += draw(w, 30);
    if (!calm)
        faults(w, p);
    if (happens(w, w->yields ? 8 : calm ? 0 : p->handover))
        leader_yield(w);
    if (w->now_ms >= w->tick_ms) {
        int called = w->line.called;
        members_tick(w);
        leader_settle(w);
        w->counters[COUNT_woken_by_timer] += w->line.called > called;
    }
    if (happens(w, 2))
        line_fetch(w, member);
    if (calm || happens(w, member)) /* some members are slow */
        member_answer(w, member, calm);
    if (happens(w, 2))
        leader_look(w);
    if (happens(w, 10))
        leader_write_letter(w);
    for (int i = 0; i < 3; i++)
        if (calm || (w->now_ms >= p->state_ms && happens(w, p->state_slowness)))
            state_store(w);
}

static bool run(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE])
{
    struct world *w = mem_zalloc(sizeof(*w));
    struct plan p = plan_draw(w, seed);
    failure[0] = '\0';
    w->counters = counters;
    w->failure = failure;
    w->rules = p.rules;
    wait_list_init(&w->line);
    w->state_partition_start = w->first_start = -1;
    while (failure[0] == '\0' && w->now_ms < FAULTS_MS)
        step(w, &p, false);
    configure(w, false);
    while (failure[0] == '\0' && w->now_ms < END_MS &&
           (w->state_partition_start < w->log_end || w->sent.count))
        step(w, &p, true);
    EXPECT(w, w->state_partition_start == w->log_end, "%ld is never finished",
           (long)w->state_partition_start);
    EXPECT(w, w->sp.ranges.count == 1 && w->sp.keys.count == 0, "memory stays in use");
    counters[COUNT_simulated_ms] += w->now_ms;
    leader_crash(w);
    for (int member = 1; member <= MEMBERS; member++)
        vec_deinit(&w->held[member]);
    vec_deinit(&w->batches);
    vec_deinit(&w->sent);
    vec_deinit(&w->answers);
    vec_deinit(&w->look.notes);
    share_take_deinit(&w->take);
    ranges_deinit(&w->state_partition);
    free(w);
    return failure[0] == '\0';
}

int main(int argc, char **argv)
{
    static const char *const NAMES[] = {
#define X(name) #name,
        COUNTERS(X)
#undef X
    };
    struct simulation s = {NAMES, ARRAY_COUNT(NAMES), run, plan_print};
    return cli_main(&s, argc, argv);
}
