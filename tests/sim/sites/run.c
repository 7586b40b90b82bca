/* Two sites, their operator, and what must hold between them: see README.md. */
#include <stdio.h>

#include "broker/features/mirror/task/pair.h"
#include "coord/image/level.h"
#include "coord/metadata/metadata.h"
#include "proto/base/rng.h"
#include "tests/sim/cli.h"

constexpr int STEPS = 1500;
#define MIRROR SLICE("other")
#define TOPIC  SLICE("t")
constexpr int OPTIONS = 8;

#define SUBMIT(s, name, ...) submit(s, COMMAND(name, &((struct name){__VA_ARGS__})))

static const struct uuid TOPIC_ID = {{1}};

enum { REVERSALS, UNSEALS, FAILOVERS, LATE, SPLITS, SET_ASIDE, CUTS, COUNTERS };
static const char *const NAMES[COUNTERS] = {"reversals", "unseals",   "failovers", "late_requests",
                                            "splits",    "set_aside", "cuts"};

/* A reversal or a failback. */
struct turn {
    bool runs, reverses, looked, asks, answered;
    enum pair_step step;
    struct mirror_partition there;
    int64_t counted;
};

struct site {
    char name;
    struct site *other;
    struct metadata *m;
    struct image *img;
    int64_t index;
    int records[STEPS];
    int64_t end, committed;
    struct turn turn;
    bool late_request; /* of a command that has died */
    struct command_offset offset;
    struct copy_offsets copying; /* on its way, if it has an offset */
};

struct world {
    struct rng rng;
    struct site sites[2], *newest;
    bool fails_over, delays, may_split, calm;
    int now;
    int64_t *counters;
    char *failure;
};

static void expect(struct world *w, bool holds, const char *fmt, ...) PRINTF(3, 4);
static void expect(struct world *w, bool holds, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    if (!holds)
        journal_fail(w->failure, w->now, fmt, args);
    va_end(args);
}

static void trace(const struct world *w, const char *fmt, ...) PRINTF(2, 3);
static void trace(const struct world *w, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    journal_line(w->now, fmt, args);
    va_end(args);
}

static bool one_in(struct world *w, int count)
{
    return !w->calm && rng_below(&w->rng, (uint64_t)count) == 0;
}

static bool submit(struct site *s, struct buffer *command)
{
    struct buffer batch = {0}, entry = {0};
    struct slice bytes = buffer_slice(command);
    struct changes changes = {0};
    struct command_results results = {0};
    struct arena arena = {0};
    command_batch_encode(&batch, &(struct command_batch){0, TOPIC_ID, ++s->index, &bytes, 1, 0});
    bytes = buffer_slice(&batch);
    command_entry_encode(&entry, &bytes, 1);
    metadata_apply(s->m, s->index, buffer_slice(&entry), &arena, &changes, &results);
    bool done = results.list.items[0].error_code == ERR_NONE;
    FOR_EACH (c, changes.list.items, changes.list.count)
        if (c->kind == CHANGE_OFFSET ||
            (c->kind == CHANGE_OFFSETS_LOWERED && c->offset < s->committed))
            s->committed = c->offset;
    image_unref(s->img);
    s->img = metadata_image(s->m);
    vec_deinit(&changes.list);
    vec_deinit(&results.list);
    arena_deinit(&arena);
    buffer_deinit(command);
    buffer_deinit(&batch);
    buffer_deinit(&entry);
    return done;
}

static const struct image_topic *topic_of(const struct site *s)
{
    return image_find_topic_by_id(s->img, TOPIC_ID);
}

static struct pair_side side_of(const struct site *s)
{
    return pair_side_of(topic_of(s));
}

static bool takes_writes(const struct site *s)
{
    return side_of(s).state == MIRROR_NONE || side_of(s).state == MIRROR_PROMOTED;
}

static bool change(struct world *w, struct site *s, struct change_mirrored c,
                   struct command_mirror_end *end)
{
    c.mirror = MIRROR;
    c.topics = &(struct command_mirrored){TOPIC_ID, TOPIC_ID, end, end != nullptr};
    c.topics_count = 1;
    bool done = submit(s, COMMAND(change_mirrored, &c));
    trace(w, "%c becomes %s%s", s->name, mirror_state_name(c.state), done ? "" : ": refused");
    return done;
}

/* --- The copy --- */

static void promote(struct world *w, struct site *s, struct change_mirrored c)
{
    c.from = PAIR_FOLLOWS;
    c.state = MIRROR_PROMOTED;
    CHECK(change(w, s, c, &(struct command_mirror_end){s->end, .epoch = -1}));
    w->newest = s;
}

static void fail_over(struct world *w, struct site *s)
{
    promote(w, s, (struct change_mirrored){.reason = FAILOVER_REASON});
    expect(w,
           !pair_uses_source(pair_role(s->img, image_find_mirror(s->img, MIRROR))) &&
               !pair_copies_offsets(topic_of(s)),
           "%c still needs its source", s->name);
    w->may_split = true;
    w->counters[FAILOVERS]++;
}

static void promotion_drive(struct world *w, struct site *s)
{
    if (s->end == s->other->end && pair_may_take_over(side_of(s->other))) {
        expect(w, !takes_writes(s->other), "%c is promoted beside an open source", s->name);
        promote(w, s, (struct change_mirrored){.attempt = PROMOTE_REVERSES});
        w->counters[REVERSALS]++;
    } else if (one_in(w, 2)) {
        change(w, s, (struct change_mirrored){.from = PAIR_FOLLOWS, .state = MIRROR_FOLLOWING},
               nullptr);
    }
}

static void offset_copy(struct site *s)
{
    int slot = image_slot_of(SLICE("g"));
    if (s->copying.commit.offsets_count > 0) {
        CHECK(submit(s, COMMAND(copy_offsets, &s->copying)));
        s->copying.commit.offsets_count = 0;
    } else if (topic_is_mirrored(topic_of(s))) {
        s->offset = (struct command_offset){TOPIC, 0, s->end, -1, SLICE(""), 0, -1};
        s->copying.commit =
            (struct commit_offsets){slot, s->img->slots[slot].epoch, SLICE("g"), &s->offset, 1};
        s->copying.epochs = metadata_offsets_epochs(s->img, &s->copying.commit);
    }
}

static void copy_step(struct world *w, struct site *s)
{
    if (w->fails_over && one_in(w, 30)) {
        fail_over(w, s);
    } else if (s->end > 0 && one_in(w, 20)) {
        struct mirror_note cut = {MIRROR_NOTE_CUT, TOPIC_ID, 0, -1, .offset = --s->end};
        w->counters[CUTS] += SUBMIT(s, note_mirrored, &cut, 1);
    } else if (one_in(w, 2) || w->calm) {
        for (; s->end < s->other->end; s->end++)
            s->records[s->end] = s->other->records[s->end];
    }
    if (side_of(s).state == MIRROR_CLOSING)
        promotion_drive(w, s);
}

/* --- The command --- */

static void mirror_create(struct world *w, struct site *s)
{
    const struct image_resource *former = image_find_mirror(s->other->img, MIRROR);
    struct image_config options[OPTIONS] = {
        {SLICE(MIRROR_CLUSTER_ID), slice_of(&s->other->name, 1)}};
    struct arena arena = {0};
    int32_t count = 1;
    FOR_EACH (it, former->configs, former->configs_count) {
        options[count] = (struct image_config){pair_option_name(it->name, &arena), it->value};
        count += !slice_is_null(options[count].name);
    }
    CHECK(SUBMIT(s, create_mirror, MIRROR, options, count));
    arena_deinit(&arena);
    const struct image_resource *made = image_find_mirror(s->img, MIRROR);
    expect(w,
           slice_equals_text(mirror_setting(made, "any"), "x") &&
               slice_equals_text(mirror_setting(made, "source.any"), s->name == 'w' ? "e" : ""),
           "%c has other options", s->name);
}

static void look(struct world *w, struct site *s)
{
    struct turn *t = &s->turn;
    enum pair_state state = pair_state(side_of(s), side_of(s->other));
    t->step = pair_step(state, t->reverses, t->answered);
    t->there = topic_mirror_partition(topic_of(s->other), 0);
    t->counted = s->end - t->there.end_offset;
    trace(w, "%c sees state %d, and plans step %d", s->name, state, t->step);
    expect(w, pair_step_is_safe(t->step, side_of(s), side_of(s->other)),
           "%c plans a step that is not safe", s->name);
    expect(w, w->newest != s || topic_is_mirrored(topic_of(s->other)) || t->step == STEP_REFUSE,
           "%c gives way to an older site", s->name);
}

static void follow(struct world *w, struct site *s)
{
    const struct turn *t = &s->turn;
    struct command_mirror_end end = {t->there.end_offset, -1, t->there.own_epoch, SLICE_NULL};
    if (!change(w, s, (struct change_mirrored){.from = PAIR_OWN, .state = MIRROR_FOLLOWING}, &end))
        return;
    expect(w, s->end - end.offset == t->counted, "%c sets more aside than it said", s->name);
    expect(w, t->counted == 0 || w->may_split, "%c loses records in a reversal", s->name);
    w->counters[SET_ASIDE] += t->counted;
    s->end = end.offset;
    if (!one_in(w, 5))
        (void)SUBMIT(s->other, delete_mirror, MIRROR, false, 0);
}

static void act(struct world *w, struct site *s)
{
    struct turn *t = &s->turn;
    t->runs = t->step == STEP_SEAL || t->step == STEP_WAIT || t->step == STEP_ASK;
    t->asks = t->step == STEP_ASK;
    if ((t->step == STEP_SEAL || t->step == STEP_FOLLOW) &&
        image_find_mirror(s->img, MIRROR) == nullptr)
        mirror_create(w, s);
    if (t->step == STEP_SEAL)
        change(w, s, (struct change_mirrored){.from = PAIR_OWN, .state = MIRROR_SEALED}, nullptr);
    else if (t->step == STEP_UNSEAL)
        w->counters[UNSEALS] += change(
            w, s,
            (struct change_mirrored){.from = MIRROR_BIT(MIRROR_SEALED), .state = MIRROR_PROMOTED},
            nullptr);
    else if (t->step == STEP_FOLLOW)
        follow(w, s);
}

static void request_deliver(struct world *w, struct site *to)
{
    change(w, to,
           (struct change_mirrored){.from = MIRROR_BIT(MIRROR_FOLLOWING),
                                    .state = MIRROR_CLOSING,
                                    .attempt = PROMOTE_REVERSES},
           nullptr);
}

static void turn_step(struct world *w, struct site *s)
{
    struct turn *t = &s->turn;
    if (!t->runs || one_in(w, t->asks ? 3 : 15)) {
        s->late_request = s->late_request || (t->asks && w->delays);
        *t = (struct turn){.runs = true, .reverses = !one_in(w, 4)};
    } else if (t->asks) {
        request_deliver(w, s->other);
        t->asks = false;
        t->answered = true;
    } else {
        (t->looked ? act : look)(w, s);
        t->looked = !t->looked;
    }
}

/* --- A seed --- */

static void step(struct world *w, struct site *s)
{
    if (takes_writes(s) && one_in(w, 3))
        s->records[s->end++] = w->now;
    if (topic_is_mirrored(topic_of(s)) && !one_in(w, 2))
        copy_step(w, s);
    if (one_in(w, 4))
        offset_copy(s);
    if (s->late_request && one_in(w, 15)) {
        s->late_request = false;
        w->may_split = true;
        w->counters[LATE]++;
        request_deliver(w, s->other);
    }
    if (w->calm || one_in(w, s->turn.looked && s->turn.step == STEP_UNSEAL ? 20 : 2))
        turn_step(w, s);
    expect(w, s->committed <= s->end, "%c has an offset above its end", s->name);
    if (!takes_writes(s) || !takes_writes(s->other))
        return;
    w->counters[SPLITS]++;
    expect(w, w->may_split, "both sites take writes after a reversal");
    expect(w, pair_is_split(topic_of(w->newest), side_of(w->newest->other)),
           "both sites take writes in silence");
}

static void sites_begin(struct world *w)
{
    struct site *east = &w->sites[0], *west = &w->sites[1];
    struct image_endpoint endpoint = {SLICE("L"), SLICE("host"), 1, 0};
    struct create_topic topic = {TOPIC, TOPIC_ID, 1, .replication_factor = 1};
    struct image_config options[] = {{SLICE(MIRROR_CLUSTER_ID), SLICE("e")},
                                     {SLICE("any"), SLICE("x")},
                                     {SLICE("source.any"), SLICE("e")}};
    FOR_EACH (s, w->sites, 2) {
        *s = (struct site){s == east ? 'e' : 'w', s == east ? west : east, .m = metadata_new()};
        CHECK(SUBMIT(s, form_cluster, slice_of(&s->name, 1), .level = LEVEL_NOW));
        CHECK(SUBMIT(s, register_broker, .incarnation = TOPIC_ID, .clean_epoch = -1,
                     .endpoints = &endpoint, .endpoints_count = 1, .level = LEVEL_NOW));
        CHECK(submit(s, COMMAND(unfence_broker, &((struct broker_change){0, -1}))));
    }
    CHECK(submit(east, COMMAND(create_topic, &topic)));
    CHECK(SUBMIT(west, create_mirror, MIRROR, options, (int32_t)ARRAY_COUNT(options)));
    CHECK(SUBMIT(west, mirror_topic, MIRROR, TOPIC_ID, .create = topic));
    w->newest = east;
}

static bool is_settled(const struct site *s)
{
    return takes_writes(s) && side_of(s->other).state == MIRROR_FOLLOWING &&
           s->end == s->other->end &&
           memcmp(s->records, s->other->records, sizeof(int) * (size_t)s->end) == 0;
}

static bool run(uint64_t seed, int64_t counters[COUNTERS_MAX], char failure[FAILURE_SIZE])
{
    struct world w = {.fails_over = seed % 3 == 1,
                      .delays = seed % 3 > 0,
                      .counters = counters,
                      .failure = failure};
    failure[0] = '\0';
    rng_init(&w.rng, seed);
    sites_begin(&w);
    for (; w.now < STEPS && failure[0] == '\0'; w.now++)
        step(&w, &w.sites[rng_below(&w.rng, 2)]);
    for (w.calm = true; w.now < 2 * STEPS && failure[0] == '\0' && !is_settled(w.newest); w.now++)
        step(&w, &w.sites[w.now % 2]);
    expect(&w, is_settled(w.newest), "the sites do not settle");
    FOR_EACH (s, w.sites, 2) {
        image_unref(s->img);
        metadata_free(s->m);
    }
    return failure[0] == '\0';
}

static void print_plan(uint64_t seed)
{
    printf("failovers=%d late_requests=%d\n", seed % 3 == 1, seed % 3 > 0);
}

int main(int argc, char **argv)
{
    return cli_main(&(struct simulation){NAMES, COUNTERS, run, print_plan}, argc, argv);
}
