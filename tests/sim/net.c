/* The network. A link has a direction. Entries of the metadata log (Raft sends them again) and
 * messages inside a node are never lost, only delayed. Entries arrive in order. */
#include <stdlib.h>

#include "tests/sim/sim.h"

constexpr int SLOW_MS =
    120; /* a slow node's maximum extra delay, for each message and each flush */

struct message *message_new(enum message_kind kind, int from, int to)
{
    struct message *m = mem_zalloc(sizeof(*m));
    m->kind = kind;
    m->from = from;
    m->to = to;
    return m;
}

void message_free(struct message *m)
{
    buffer_deinit(&m->bytes);
    image_unref(m->img);
    FOR_EACH (part, m->parts, PARTITIONS_MAX)
        if (*part != nullptr)
            message_free(*part);
    free(m);
}

bool link_cut(const struct sim *s, int from, int to)
{
    return s->cut_until[from + 2][to + 2] > s->now_ms;
}

static bool chance(struct sim *s, int percent)
{
    return !s->healing && (int)rng_below(&s->net, 100) < percent;
}

static bool is_reliable(const struct message *m)
{
    return m->kind == MSG_ENTRY || m->kind == MSG_FLUSH || m->kind == MSG_IMAGE;
}

static bool is_slow(const struct sim *s, int endpoint)
{
    return !s->healing && endpoint >= 0 && s->nodes[endpoint].slow_until_ms > s->now_ms;
}

static int64_t delay(struct sim *s, const struct message *m)
{
    int64_t ms = 1 + (int64_t)rng_below(&s->net, m->kind == MSG_FLUSH ? s->plan.flush_ms : 6);
    if (is_slow(s, m->from) || is_slow(s, m->to) || (m->repeated && s->plan.late_repeats))
        ms += (int64_t)rng_below(&s->net, SLOW_MS);
    if (m->kind != MSG_FLUSH && chance(s, s->plan.late_percent))
        ms += (int64_t)rng_below(&s->net, (uint64_t)s->plan.late_ms);
    return ms;
}

/* A producer has one connection, so its requests arrive in order or not at all. */
static struct producer *on_connection(struct sim *s, const struct message *m)
{
    return m->kind == MSG_PRODUCE && m->producer >= 0 ? &s->producers[m->producer] : nullptr;
}

/* The messages of a fetch session do not overtake each other. */
static void keep_order(const struct sim *s, struct message *m)
{
    FOR_EACH (other, s->messages.items, (ptrdiff_t)s->messages.count)
        if ((*other)->kind == m->kind && (*other)->session_id == m->session_id)
            m->at_ms = MAX(m->at_ms, (*other)->at_ms);
}

void post(struct sim *s, struct message *m)
{
    bool reliable = is_reliable(m);
    if (m->from >= 0)
        m->from_incarnation = s->nodes[m->from].incarnation;
    if (m->to >= 0 && m->incarnation == 0)
        m->incarnation = s->nodes[m->to].incarnation;
    struct producer *p = on_connection(s, m);
    if (!reliable && (link_cut(s, m->from, m->to) || chance(s, s->plan.loss_percent))) {
        if (p != nullptr)
            p->broken = true;
        message_free(m);
        return;
    }
    m->at_ms = s->now_ms + delay(s, m);
    if (p != nullptr)
        m->at_ms = p->arrival_ms = MAX(m->at_ms, p->arrival_ms);
    if (m->kind == MSG_ENTRY) { /* in order */
        struct node *node = &s->nodes[m->to];
        m->at_ms = node->entry_at_ms = MAX(m->at_ms, node->entry_at_ms);
    }
    if (m->session_id != 0)
        keep_order(s, m);
    m->order = s->order++;
    vec_push(&s->messages, m);
}

/* Returns the time until which the link holds the message back; 0: it is not held. */
static int64_t held_until(const struct sim *s, const struct message *m)
{
    int64_t until = s->stalled_until[m->from + 2][m->to + 2];
    if (is_reliable(m))
        until = MAX(until, s->cut_until[m->from + 2][m->to + 2]);
    return until > s->now_ms ? until : 0;
}

/* Later entries stay behind a held one, even if the link is repaired early. */
static void hold(struct sim *s, struct message *m, int64_t until_ms)
{
    m->at_ms = until_ms;
    if (m->kind != MSG_ENTRY)
        return;
    s->nodes[m->to].entry_at_ms = MAX(s->nodes[m->to].entry_at_ms, until_ms);
    FOR_EACH (other, s->messages.items, (ptrdiff_t)s->messages.count)
        if ((*other)->kind == MSG_ENTRY && (*other)->to == m->to)
            (*other)->at_ms = MAX((*other)->at_ms, until_ms);
}

struct message *next_message(struct sim *s)
{
    size_t best = SIZE_MAX;
    for (size_t i = 0; i < s->messages.count; i++) {
        struct message *m = s->messages.items[i];
        if (m->at_ms > s->now_ms || (m->to >= 0 && s->nodes[m->to].paused))
            continue;
        int64_t held = held_until(s, m);
        if (held > 0) {
            hold(s, m, held);
            continue;
        }
        const struct message *b = best == SIZE_MAX ? nullptr : s->messages.items[best];
        if (b == nullptr || m->at_ms < b->at_ms || (m->at_ms == b->at_ms && m->order < b->order))
            best = i;
    }
    if (best == SIZE_MAX)
        return nullptr;
    struct message *m = s->messages.items[best];
    vec_remove(&s->messages, best);
    return m;
}

void unsend(struct sim *s, int node, uint64_t order)
{
    for (size_t i = s->messages.count; i-- > 0;) {
        struct message *m = s->messages.items[i];
        if (m->from != node || m->order < order || m->kind == MSG_FLUSH)
            continue;
        message_free(m);
        vec_remove(&s->messages, i);
    }
}
