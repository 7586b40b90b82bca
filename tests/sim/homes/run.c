/* One seed: the leaders of share-partitions, their messages, and the faults. */
#include <stdio.h>

#include "tests/sim/homes/world.h"

constexpr int FAULTS_MS = 2000;
constexpr int END_MS = 2500;
constexpr int ANSWER_MS = 25;

static const char *const names[COUNTERS] = {
    "simulated_ms", "loads",  "stored",   "fenced",        "repeats",      "failovers",
    "cuts",         "resets", "redrives", "unclean_homes", "unclean_logs", "states_cut"};

int draw(struct world *w, int64_t bound)
{
    return (int)rng_below(&w->rng, (uint64_t)bound);
}

void note(struct world *w, const char *fmt, ...)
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

void post(struct world *w, struct message *m)
{
    bool lost = !w->healing && draw(w, w->loss) == 0;
    if (!w->healing && !m->is_answer && draw(w, w->loss) == 0) {
        struct message late = {w->now_ms + draw(w, 150), m->leader, m->call, .is_answer = false};
        buffer_append_slice(&late.bytes, buffer_slice(&m->bytes));
        vec_push(&w->messages, late);
    }
    m->due_ms = w->now_ms + draw(w, 4);
    if (lost)
        buffer_deinit(&m->bytes);
    else
        vec_push(&w->messages, *m);
}

/* --- A partition's log --- */

static struct state_epoch_end epoch_end(const struct queue *q, int32_t asked)
{
    struct state_epoch_end end = {asked, 0};
    for (int64_t o = 0; o < q->end_offset && q->epochs[o] <= asked; o++)
        end = (struct state_epoch_end){q->epochs[o], o + 1};
    return end;
}

static struct state_partition_stamp stamp_of(const struct leader *l)
{
    if (l->ended || l->claim.end_offset == 0)
        return l->claim.stamp;
    int32_t epoch = l->queue->epochs[l->claim.end_offset - 1];
    return (struct state_partition_stamp){epoch, epoch_end(l->queue, epoch - 1).end_offset};
}

/* --- Leaders --- */

static void leader_begin(struct world *w, struct queue *q)
{
    struct leader *l = mem_zalloc(sizeof(*l));
    l->id = (int)w->leaders.count;
    l->queue = q;
    state_claim_init(&l->claim, q->state_epoch);
    vec_push(&w->leaders, l);
    if (q->leader != nullptr && q->leader->claim.ticket < 0)
        q->leader->ended = true;
    q->leader = l;
    note(w, "leader %d claims queue %d", l->id, (int)(q - w->queues));
}

static struct share_range range_draw(struct world *w, int64_t first, int64_t end)
{
    struct share_range r = {.first_offset = first, .end_offset = end};
    int kind = draw(w, 5);
    r.state = kind == 0 ? SHARE_FINISHED : kind == 1 ? SHARE_ARCHIVING : SHARE_AVAILABLE;
    r.deliveries = (int16_t)(kind == 0 || kind == 4 ? 0 : 1 + draw(w, 5));
    r.cause = (int8_t)(kind == 1 ? 1 + draw(w, 2) : SHARE_CAUSE_NONE);
    r.due_ms = kind == 2 ? w->now_ms : 0;
    return r;
}

static void leader_update(struct world *w, struct leader *l)
{
    struct queue *q = l->queue;
    struct picture p = l->pictures.items[l->pictures.count - 1];
    struct share_range ranges[4];
    struct share_update u = {.start_offset = MAX(p.start_offset, 0), .ranges = ranges};
    int64_t from = u.start_offset;
    if (from > 0 && draw(w, 10) == 0) {
        u.start_offset = draw(w, from);
        ranges[u.ranges_count++] = range_draw(w, u.start_offset, from);
        w->counters[REDRIVES]++;
    } else if (from < q->end_offset && draw(w, 3) == 0) {
        from = u.start_offset += 1 + draw(w, MIN(q->end_offset - from, 4));
    }
    while (u.ranges_count < 4 && from < q->end_offset && draw(w, 3) > 0) {
        int64_t first = from + draw(w, q->end_offset - from);
        from = first + 1 + draw(w, MIN(q->end_offset - first, 5));
        ranges[u.ranges_count++] = range_draw(w, first, from);
    }
    memset(q->told, true, (size_t)from);
    picture_apply(&p, &u);
    state_claim_update(&l->claim, (int64_t)l->pictures.count, &u);
    vec_push(&l->pictures, p);
}

static void leader_step(struct world *w, struct leader *l)
{
    if (l->claim.ticket >= 0 && w->now_ms < END_MS - 200 && draw(w, 8) == 0)
        leader_update(w, l);
    if (l->call != 0 && w->now_ms >= l->gives_up_ms) {
        state_claim_failed(&l->claim);
        l->call = 0;
        w->counters[REPEATS]++;
    }
    if (l->call != 0 || !state_claim_waits(&l->claim))
        return;
    struct message m = {.leader = l, .call = l->call = ++w->calls};
    l->gives_up_ms = w->now_ms + ANSWER_MS;
    state_claim_ask(&l->claim, stamp_of(l), &m.bytes);
    post(w, &m);
}

static void leader_answered(struct world *w, struct leader *l, const struct message *m)
{
    l->call = 0;
    if (m->err != ERR_NONE) {
        note(w, "leader %d is fenced", l->id);
        l->ended = true;
        w->counters[FENCED]++;
        if (l->queue->leader == l)
            leader_begin(w, l->queue);
    } else if (l->claim.ticket >= 0) {
        state_claim_stored(&l->claim);
        note(w, "leader %d has stored up to %ld", l->id, (long)l->claim.stored);
        w->counters[STORED]++;
    } else {
        struct state_value v;
        struct arena arena;
        arena_init(&arena, 0);
        CHECK(state_value_decode(buffer_slice(&m->bytes), &v) == 0);
        struct state_epoch_end end = epoch_end(l->queue, v.stamp.leader_epoch);
        note(w, "leader %d is loaded", l->id);
        check_loaded(w, l, &v, state_claim_loaded(&l->claim, &v, end, &arena));
        arena_deinit(&arena);
        w->counters[LOADS]++;
    }
}

/* --- The world --- */

static void leaders_end(struct world *w, const struct queue *q)
{
    FOR_EACH (l, w->leaders.items, w->leaders.count)
        (*l)->ended = (*l)->ended || (*l)->queue == q;
}

static void fault(struct world *w)
{
    struct queue *q = &w->queues[draw(w, QUEUES)];
    int kind = draw(w, 10);
    if (kind < 4) {
        state_fails_over(w, w->unclean_home && kind < 2);
        return;
    }
    if (kind == 4) {
        leaders_end(w, q);
        q->state_epoch++;
        w->counters[RESETS]++;
        if (draw(w, 2) == 0) /* else the claim is faster */
            state_forgets(w);
    } else if (kind < 7 && w->unclean_logs) {
        leaders_end(w, q);
        q->end_offset -= draw(w, MIN(q->end_offset, 12) + 1);
        memset(q->told + q->end_offset, false, (size_t)(OFFSETS - q->end_offset));
        q->truncated = true;
        w->counters[UNCLEAN_LOGS]++;
    }
    q->leader_epoch++;
    leader_begin(w, q);
}

static void step(struct world *w)
{
    w->healing = ++w->now_ms >= FAULTS_MS;
    if (!w->healing && draw(w, w->unrest) == 0)
        fault(w);
    FOR_EACH (q, w->queues, QUEUES)
        if (q->end_offset < OFFSETS && draw(w, 15) == 0)
            q->epochs[q->end_offset++] = q->leader_epoch;
    for (size_t i = 0; i < w->leaders.count; i++)
        if (!w->leaders.items[i]->ended)
            leader_step(w, w->leaders.items[i]);
    for (size_t i = w->messages.count; i-- > 0;) {
        struct message m = w->messages.items[i];
        if (m.due_ms > w->now_ms)
            continue;
        vec_remove(&w->messages, i);
        if (!m.is_answer)
            state_asked(w, &m);
        else if (m.call == m.leader->call && !m.leader->ended)
            leader_answered(w, m.leader, &m);
        buffer_deinit(&m.bytes);
    }
    if (w->healing || draw(w, 3) == 0)
        state_commits(w);
}

static void plan_draw(struct world *w, uint64_t seed)
{
    rng_init(&w->rng, seed);
    w->loss = 4 << draw(w, 4);
    w->unrest = 20 << draw(w, 4);
    w->unclean_home = draw(w, 4) == 0;
    w->unclean_logs = draw(w, 3) == 0;
}

static void print_plan(uint64_t seed)
{
    struct world w = {0};
    plan_draw(&w, seed);
    printf("loss=1/%d unrest=1/%d unclean_home=%d unclean_logs=%d\n", w.loss, w.unrest,
           w.unclean_home, w.unclean_logs);
}

static void world_free(struct world *w)
{
    FOR_EACH (l, w->leaders.items, w->leaders.count) {
        state_claim_deinit(&(*l)->claim);
        vec_deinit(&(*l)->pictures);
        free(*l);
    }
    FOR_EACH (m, w->messages.items, w->messages.count)
        buffer_deinit(&m->bytes);
    FOR_EACH (m, w->parked.items, w->parked.count)
        buffer_deinit(&m->bytes);
    FOR_EACH (batch, w->log.items, w->log.count)
        buffer_deinit(batch);
    FOR_EACH (q, w->queues, QUEUES)
        buffer_deinit(&q->key);
    vec_deinit(&w->leaders);
    vec_deinit(&w->messages);
    vec_deinit(&w->parked);
    vec_deinit(&w->log);
    state_partition_deinit(&w->state_partition);
}

static bool run(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE])
{
    struct world w = {.counters = counters, .failure = failure};
    failure[0] = '\0';
    plan_draw(&w, seed);
    state_partition_init(&w.state_partition, TAIL_BYTES);
    for (int i = 0; i < QUEUES; i++) {
        state_key_encode(&w.queues[i].key, &(struct state_key){{{1}}, i, SLICE("a:group")});
        leader_begin(&w, &w.queues[i]);
    }
    while (w.now_ms < END_MS && failure[0] == '\0')
        step(&w);
    check_history(&w);
    FOR_EACH (q, w.queues, QUEUES)
        if (state_claim_waits(&q->leader->claim))
            fail(&w, "leader %d still waits", q->leader->id);
    if (state_partition_log_bytes(&w) > 2 * TAIL_BYTES + 4 * QUEUES * OFFSETS * 29)
        fail(&w, "the home's log has grown to %ld bytes", (long)state_partition_log_bytes(&w));
    counters[SIMULATED_MS] += w.now_ms;
    world_free(&w);
    return failure[0] == '\0';
}

int main(int argc, char **argv)
{
    return cli_main(&(struct simulation){names, COUNTERS, run, print_plan}, argc, argv);
}
