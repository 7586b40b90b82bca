/*
 * Walks all states of leader, ISR, ELR and demotions that a partition with three replicas can
 * reach. Each step is a real command. Safety is checked after each step, and progress from each
 * state. Crashes, after which logs are compared, are in test_elect_by_logs.c.
 */
#include "coord/image/demotion.h"
#include "proto/handover.h"
#include "tests/unit/coord/metadata/metadata_kit.h"

constexpr int BROKERS = 3;
constexpr int STEPS_MAX = 12; /* more steps without a new fault are a loop */

enum health { WELL, SLOW, REACHED_AGAIN, UNREACHED, FULL, HUNG, DOWN, HEALTHS };

static const struct {
    const char *name;
    struct image_demotion demotion;
    bool serves, writes; /* followers can fetch from it; it can store records */
} OF[HEALTHS] = {
    {"well", {0}, true, true},
    {"slow", {.kind = DEMOTION_SLOW}, true, true},
    {"reached again", {.kind = DEMOTION_UNREACHED}, true, true},
    {"unreached", {.kind = DEMOTION_UNREACHED, .fails_over = true}, false, true},
    {"full", {.kind = DEMOTION_STUCK}, true, false},
    {"hung", {.kind = DEMOTION_STUCK, .fails_over = true}, false, false},
    {"down", {0}, false, false},
};

/* Sets have the bit 1 << node id. */
struct state {
    enum health of[1 + BROKERS];
    int32_t leader, successor;
    unsigned isr, elr;
    unsigned whole; /* the replicas that have all committed records */
};

struct walk {
    struct kit k;
    int min_isr;
    struct state from, now;
    VEC(struct state) found;
    bool *seen;
};

#define FOR_EACH_BROKER(id) for (int32_t id = 1; id <= BROKERS; id++)
#define KEYS                (HEALTHS * HEALTHS * HEALTHS * 4 * 4 * 8 * 8 * 8)

static int key_of(const struct state *s)
{
    unsigned key = (s->of[1] * HEALTHS + s->of[2]) * HEALTHS + s->of[3];
    key = (key * 4 + (unsigned)MAX(s->leader, 0)) * 4 + (unsigned)MAX(s->successor, 0);
    return (int)(((key * 8 + s->isr / 2) * 8 + s->elr / 2) * 8 + s->whole / 2);
}

static void state_print(const char *title, const struct state *s)
{
    print_error("%s: leader %d, successor %d\n", title, s->leader, s->successor);
    FOR_EACH_BROKER(id)
    print_error("  %d is %s%s%s\n", id, OF[s->of[id]].name, s->isr >> id & 1 ? ", in sync" : "",
                s->elr >> id & 1 ? ", eligible" : "");
}

static void expect(const struct walk *w, bool holds, const char *claim)
{
    if (holds)
        return;
    state_print("from", &w->from);
    state_print("to", &w->now);
    fail_msg("with min.insync.replicas=%d it is not true that %s", w->min_isr, claim);
}

/* --- Between a state and the metadata --- */

static struct image_topic *topic(struct walk *w)
{
    return kit_image(&w->k)->topics[0];
}

static unsigned set_of(const int32_t *ids, int count)
{
    unsigned set = 0;
    FOR_EACH (id, ids, count)
        set |= 1u << *id;
    return set;
}

static int ids_of(unsigned set, int32_t *ids)
{
    int count = 0;
    FOR_EACH_BROKER(id)
    if (set >> id & 1)
        ids[count++] = id;
    return count;
}

/* Nobody else reads the image, so it is changed in place. */
static void go_back(struct walk *w)
{
    struct image_partition *p = topic(w)->partitions;
    w->now = w->from;
    FOR_EACH_BROKER(id)
    {
        struct image_broker *b = kit_image(&w->k)->brokers[id - 1];
        b->fenced = w->now.of[id] == DOWN;
        b->demotion = OF[w->now.of[id]].demotion;
    }
    if (p->replicas_count < BROKERS || p->removing_count > 0)
        image_partition_assign(p, IDS(1, 2, 3), BROKERS);
    p->leader = w->now.leader;
    p->successor = w->now.successor;
    p->isr_count = ids_of(w->now.isr, p->isr);
    p->elr_count = ids_of(w->now.elr, p->elr);
}

/* Reads what a command has done. A leader commits whenever it may, which is the worst case. */
static void observe(struct walk *w, enum error_code err, bool handed_over)
{
    const struct image_partition *p = topic(w)->partitions;
    struct state *s = &w->now;
    int32_t before = s->leader;
    s->leader = p->leader;
    s->successor = p->successor;
    s->isr = set_of(p->isr, p->isr_count);
    s->elr = set_of(p->elr, p->elr_count);
    expect(w, err == ERR_NONE, "the command is accepted");
    expect(w, ((s->isr | s->elr) & ~s->whole) == 0, "ISR and ELR have all committed records");
    expect(w, s->leader < 0 || (s->isr >> s->leader & 1), "the leader is in the ISR");
    expect(w, s->leader == before || handed_over || before < 0 || !OF[s->of[before]].serves,
           "a leader that answers is replaced only by a handover");
    if (s->leader >= 0 && p->isr_count >= MIN(w->min_isr, p->replicas_count))
        s->whole = s->isr;
}

/* --- Steps --- */

static void health_set(struct walk *w, int32_t id, enum health health)
{
    struct demote_broker c = {kit_broker(id), OF[health].demotion};
    bool was_down = w->now.of[id] == DOWN;
    w->now.of[id] = health;
    if (health == DOWN)
        observe(w, KIT_FENCE(&w->k, id), false);
    else
        observe(w, KIT_RUN(&w->k, demote_broker, &c), false);
    if (was_down)
        observe(w, KIT_UNFENCE(&w->k, id), false);
}

static void isr_set(struct walk *w, unsigned isr)
{
    int32_t ids[BROKERS];
    int count = ids_of(isr, ids);
    w->now.whole |= isr & ~w->now.isr; /* it has caught up */
    observe(w, kit_isr(&w->k, "t", ids, count), false);
}

static void hand_over(struct walk *w, enum handover_verdict verdict)
{
    const struct image_partition *p = topic(w)->partitions;
    struct alter_partition c = {.node_id = p->leader,
                                .broker_epoch = kit_image(&w->k)->brokers[p->leader - 1]->epoch,
                                .topic_id = topic(w)->id,
                                .leader_epoch = p->leader_epoch,
                                .partition_epoch = p->partition_epoch,
                                .verdict = verdict};
    observe(w, KIT_RUN(&w->k, alter_partition, &c), true);
}

/* --- Progress --- */

/* A follower that can catch up, and that its leader would propose; -1: none. */
static int32_t joiner(struct walk *w)
{
    const struct state *s = &w->now;
    const struct image_partition *p = topic(w)->partitions;
    uint32_t absent = partition_absent(kit_image(&w->k), topic(w), 0);
    for (int i = 0; s->leader >= 0 && OF[s->of[s->leader]].serves && i < p->replicas_count; i++)
        if (!(absent >> i & 1) && !(s->isr >> p->replicas[i] & 1) &&
            OF[s->of[p->replicas[i]]].writes)
            return p->replicas[i];
    return -1;
}

/* Nobody recovers, and no replica leaves the ISR for its lag, which would take 30 s. */
static void come_to_rest(struct walk *w)
{
    for (int steps = 0; w->now.successor >= 0 || joiner(w) >= 0; steps++) {
        expect(w, steps < STEPS_MAX, "the partition comes to rest");
        if (w->now.successor >= 0)
            hand_over(w, HANDOVER_READY);
        else
            isr_set(w, w->now.isr | 1u << joiner(w));
    }
}

static void progress_check(struct walk *w)
{
    unsigned writers = 0, leaders = 0, unsuspected = 0;
    FOR_EACH_BROKER(id)
    {
        writers |= (unsigned)OF[w->from.of[id]].writes << id;
        leaders |= (unsigned)(OF[w->from.of[id]].writes && OF[w->from.of[id]].serves) << id;
        unsuspected |= (unsigned)(w->from.of[id] == WELL) << id;
    }
    go_back(w);
    come_to_rest(w);
    int possible = __builtin_popcount(writers);
    if ((leaders & (w->from.isr | w->from.elr)) == 0 || possible < w->min_isr)
        return;
    const struct state *s = &w->now;
    expect(w, s->leader >= 0 && (leaders >> s->leader & 1), "the leader can lead");
    expect(w, (s->isr & ~writers) == 0, "no write waits for a stuck replica");
    expect(w, __builtin_popcount(s->isr) >= MAX(w->min_isr, MIN(possible, 2)),
           "the ISR is large enough, and has a follower if there is one");
    expect(w, __builtin_popcount(s->isr & leaders) >= MIN(__builtin_popcount(leaders), 2),
           "a follower in the ISR could lead, if any could");
    expect(w, (unsuspected & ~s->isr) == 0, "all replicas that are well are in sync");
    expect(w, unsuspected == 0 || s->of[s->leader] == WELL, "a replica that is well leads");

    w->from = w->now;
    FOR_EACH_BROKER(leaving)
    {
        int32_t target[BROKERS];
        unsigned staying = 0xe & ~(1u << leaving);
        struct alter_reassignment c = {.topic = SLICE("t"),
                                       .replicas = target,
                                       .replicas_count = ids_of(staying, target),
                                       .allow_factor_change = true};
        if ((staying & ~writers) != 0)
            continue;
        go_back(w);
        observe(w, KIT_RUN(&w->k, alter_reassignment, &c), false);
        come_to_rest(w);
        expect(w, topic(w)->partitions->replicas_count == 2, "a move ends");
    }
}

/* --- The walk --- */

/* Notes the state after a step, and undoes the step. */
static void arrive(struct walk *w)
{
    if (!w->seen[key_of(&w->now)])
        vec_push(&w->found, w->now);
    w->seen[key_of(&w->now)] = true;
    go_back(w);
}

static void steps_try(struct walk *w)
{
    const struct state *s = &w->from;
    go_back(w);
    FOR_EACH_BROKER(id)
    {
        for (enum health health = WELL; health < HEALTHS; health++) {
            if (health == s->of[id])
                continue;
            health_set(w, id, health);
            arrive(w);
        }
        /* A follower lags, or joins. A proposal may be older than a demotion. */
        if (s->leader >= 0 && id != s->leader && s->of[id] != DOWN) {
            isr_set(w, s->isr ^ 1u << id);
            arrive(w);
        }
    }
    if (s->successor >= 0) {
        hand_over(w, HANDOVER_STALLED);
        expect(w, w->now.leader == s->leader, "a successor that fetches nothing does not lead");
        expect(w, w->now.successor >= 0 || s->of[s->leader] == WELL,
               "a demoted leader tries again");
        arrive(w);
        hand_over(w, HANDOVER_OVERDUE);
        expect(w, w->now.leader == s->successor, "a leader that does not tell is replaced");
        arrive(w);
    }
}

static void walk_all(const char *min_isr)
{
    struct walk w = {.min_isr = min_isr[0] - '0', .seen = calloc(KEYS, sizeof(bool))};
    kit_init(&w.k);
    kit_level(&w.k, LEVEL_NOW);
    kit_brokers(&w.k, BROKERS);
    assert_int_equal(kit_topic_on(&w.k, "t", min_isr, IDS(1, 2, 3), BROKERS), ERR_NONE);
    w.from = w.now = (struct state){.leader = 1, .successor = -1, .isr = 0xe, .whole = 0xe};
    arrive(&w);
    for (size_t i = 0; i < w.found.count; i++) {
        w.from = w.found.items[i];
        steps_try(&w);
        progress_check(&w);
    }
    print_message("min.insync.replicas=%s: %zu states\n", min_isr, w.found.count);
    assert_true(w.found.count > HEALTHS * HEALTHS * HEALTHS);
    vec_deinit(&w.found);
    free(w.seen);
    kit_deinit(&w.k);
}

TEST(every_state_is_safe_and_goes_on_if_it_can)
{
    walk_all("1");
    walk_all("2");
    walk_all("3");
}
