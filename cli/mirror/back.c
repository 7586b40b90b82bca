/* millrace mirror back: gives the source what was written here since the promotion. It checks,
 * seals, sends the records and the groups, and lets the topics follow again. */
#include "cli/mirror/back.h"

#include "cli/commands.h"
#include "cli/mirror/compare.h"
#include "proto/base/clock.h"
#include "proto/base/json.h"

constexpr int AT_ONCE = 64; /* partitions; each holds one Fetch answer */
constexpr int TRIES = 5;    /* of the last step, because a leader may change just then */
constexpr int IDLE_MS = 200;
constexpr int COPY_MS = 60000; /* how long it waits for the mirror at the end */

struct going_back {
    struct sides sides;
    struct mirror_sender sender;
    VEC(struct way) ways;              /* those of a topic stand together */
    struct map topics;                 /* name -> struct back_ends */
    struct alter_mirror_request steps; /* has the topics whose records go back */
    int64_t offsets, groups;
};

/* --- Before anything changes --- */

/* The source may have more than the mirror end only if an earlier run has sent it. */
static int way_add(struct going_back *g, struct comparing *w)
{
    struct way way = {.cursor = {.lead = w->here, .next = w->at_source.end, .end = w->at_here.end},
                      .source = w->source,
                      .next = w->at_source.end};
    int status = w->at_source.end > w->mirror_end ? compare_partition(w) : STATUS_DONE;
    if (w->difference == nullptr && (way.next < w->mirror_end || way.next < w->at_here.start)) {
        w->offset = way.next;
        w->difference = way.next < w->mirror_end ? "the source has lost records since the promotion"
                                                 : "this cluster has deleted the record already";
    }
    if (status == STATUS_DONE && w->difference != nullptr)
        return say(
            STATUS_REFUSED, "nothing was sent: topic " SLICE_FMT ", partition %d, offset %lld: %s",
            SLICE_ARG(w->here.topic), w->here.partition, (long long)w->offset, w->difference);
    vec_push(&g->ways, way);
    return status;
}

static int topic_add(struct going_back *g, const struct describe_mirrors_topic *topic)
{
    struct sides *s = &g->sides;
    struct comparing rules = {0};
    struct bounds *there, *ours;
    int32_t there_count, count;
    int status = compare_rules_read(s->here, topic->name, &rules);
    if (status == STATUS_DONE)
        status = bounds_read(&s->source, topic->name, &there, &there_count);
    if (status == STATUS_DONE)
        status = bounds_read(s->here, topic->name, &ours, &count);
    if (status == STATUS_DONE && there_count != count)
        return say(STATUS_REFUSED,
                   "nothing was sent: topic " SLICE_FMT " has %d partitions here and %d at the "
                   "source. millrace topic grow adds some",
                   SLICE_ARG(topic->name), count, there_count);
    for (int32_t i = 0; status == STATUS_DONE && i < count; i++) {
        struct comparing w = rules;
        w.source = (struct lead){&s->source, topic->name, i, there[i].leader};
        w.here = (struct lead){s->here, topic->name, i, ours[i].leader};
        w.at_source = there[i];
        w.at_here = ours[i];
        w.from = w.mirror_end =
            i < topic->partitions_count ? MAX(topic->partitions[i].mirror_end, 0) : 0;
        status = way_add(g, &w);
    }
    return status == STATUS_DONE && count > 0
               ? back_check(s, g->ways.items + g->ways.count - count, (size_t)count)
               : status;
}

static bool has_records_to_send(const struct describe_mirrors_topic *topic)
{
    return slice_equals_text(topic->state, "promoted") ||
           (slice_equals_text(topic->state, "sealed") &&
            slice_equals_text(topic->reason, "millrace mirror back"));
}

static int prepare(struct going_back *g)
{
    struct sides *s = &g->sides;
    int status = STATUS_DONE;
    g->steps.mirror = s->mirror.name;
    g->steps.topics = arena_need(&s->here->arena, sizeof(struct slice) * (s->count + 1));
    for (size_t i = 0; i < s->count && status == STATUS_DONE; i++) {
        if (!has_records_to_send(s->topics[i]))
            continue;
        g->steps.topics[g->steps.topics_count++] = s->topics[i]->name;
        status = topic_add(g, s->topics[i]);
    }
    return status;
}

/* A step of broker/features/mirror/promotion/way_back.h. */
static int step(struct going_back *g, const char *action, struct alter_mirror_response *out)
{
    struct metadata_response m;
    *out = (struct alter_mirror_response){0};
    if (g->steps.topics_count == 0)
        return STATUS_DONE;
    g->steps.action = slice_from_text(action);
    for (int64_t end_ms = clock_monotonic_ms() + LEAD_PATIENCE_MS;
         !cluster_metadata_again(g->sides.here, nullptr, 0, &m);)
        if (!cluster_again(ERR_NETWORK_EXCEPTION, end_ms))
            return say(STATUS_UNREACHED, "this cluster does not answer. Run this again");
    return mirror_alter(g->sides.here, &g->steps, out);
}

/* --- Records --- */

/* *open is set if a transaction is open here. */
static int ends_read(struct going_back *g, bool *open)
{
    struct cluster *c = g->sides.here;
    struct arena kept = cluster_scratch(c);
    size_t count = g->ways.count;
    struct place *places = arena_need(&c->arena, sizeof(*places) * (count + 1));
    int status = STATUS_DONE;
    for (size_t i = 0; i < count; i++)
        places[i] = (struct place){g->ways.items[i].source.topic, g->ways.items[i].source.partition,
                                   .timestamp = OFFSET_END};
    for (int8_t isolation = 0; isolation < 2 && status == STATUS_DONE; isolation++) {
        status = offsets_await(c, places, count, isolation);
        for (size_t i = 0; i < count; i++) {
            struct cursor *k = &g->ways.items[i].cursor;
            k->end = isolation == 0 ? places[i].offset : k->end;
            *open = *open || places[i].offset < k->end;
        }
    }
    cluster_scratch_end(c, kept);
    return status;
}

static int some_send(struct going_back *g, struct way **ways, size_t count)
{
    int status = STATUS_DONE;
    for (bool any = true; any && status == STATUS_DONE && interrupts_seen() == 0;) {
        any = false;
        for (size_t i = 0; i < count && status == STATUS_DONE; i++) {
            struct cursor *k = &ways[i]->cursor;
            status = cursor_step(k);
            any = any || k->has;
            g->offsets += k->has ? k->next - k->h.base_offset : 0;
        }
        if (status == STATUS_DONE)
            status = sender_send(&g->sender, ways, count);
    }
    for (size_t i = 0; i < count; i++) {
        cursor_deinit(&ways[i]->cursor);
        ways[i]->cursor.next = ways[i]->next;
    }
    return status;
}

static int records_send(struct going_back *g, bool follow)
{
    for (bool told = false; interrupts_seen() == 0;) {
        struct way *due[AT_ONCE];
        size_t count = 0;
        bool open = false, any = false;
        int status = ends_read(g, &open);
        for (size_t i = 0; i < g->ways.count && status == STATUS_DONE; i++) {
            if (g->ways.items[i].next < g->ways.items[i].cursor.end)
                due[count++] = &g->ways.items[i];
            if (count == AT_ONCE || (count > 0 && i + 1 == g->ways.count)) {
                status = some_send(g, due, count);
                count = 0;
                any = true;
            }
        }
        if (status != STATUS_DONE || (!any && !open && !follow))
            return status;
        if (!any && open && !follow && !told)
            told = say(STATUS_DONE, "waiting for open transactions to end") == STATUS_DONE;
        if (!any)
            pause_ms(IDLE_MS);
    }
    return interrupts_seen();
}

/* --- The end --- */

/* Topics that still follow have only offsets to return, of consumers that have moved here. They
 * stay out of a run that returns records, unless they are named. */
static int groups_send(struct going_back *g, bool named)
{
    struct sides *s = &g->sides;
    FOR_EACH (topic, s->topics, s->count) {
        struct bounds *there;
        struct back_ends *ends = arena_need(&s->here->arena, sizeof(*ends));
        if (slice_equals_text((*topic)->state, "stopped") ||
            (g->ways.count > 0 && !named && !has_records_to_send(*topic)))
            continue;
        int status = bounds_read(&s->source, (*topic)->name, &there, &ends->count);
        if (status != STATUS_DONE)
            return status;
        ends->offsets = arena_need(&s->here->arena, sizeof(int64_t) * ((size_t)ends->count + 1));
        for (int32_t i = 0; i < ends->count; i++)
            ends->offsets[i] = there[i].end;
        map_put(&g->topics, (*topic)->name, ends);
    }
    return back_groups_send(s, &g->topics, &g->groups);
}

static int nothing_is_left(struct going_back *g)
{
    bool open = false;
    int status = ends_read(g, &open);
    if (status != STATUS_DONE)
        return status;
    FOR_EACH (w, g->ways.items, g->ways.count)
        if (w->next < w->cursor.end)
            return say(STATUS_REFUSED,
                       "a producer still writes to topic " SLICE_FMT
                       " here. Stop it, and run this again",
                       SLICE_ARG(w->source.topic));
    return status;
}

static int seal(struct going_back *g)
{
    struct alter_mirror_response out;
    for (bool told = false; interrupts_seen() == 0; told = true) {
        int status = step(g, "back-seal", &out);
        if (status != STATUS_DONE || out.transactions == 0)
            return status;
        if (!told)
            say(STATUS_DONE, "waiting for open transactions to end");
        pause_ms(5 * IDLE_MS);
    }
    return interrupts_seen();
}

/* The mirror replaces what was written here by the source's copy of it. */
static void copy_await(struct going_back *g)
{
    struct cluster *c = g->sides.here;
    struct describe_mirrors_request in = {.mirror = g->steps.mirror};
    struct describe_mirrors_response out;
    int64_t end_ms = clock_monotonic_ms() + COPY_MS;
    for (bool lags = g->ways.count > 0;
         lags && clock_monotonic_ms() < end_ms && interrupts_seen() == 0;) {
        struct arena kept = cluster_scratch(c);
        pause_ms(IDLE_MS);
        lags = false;
        if (mirrors_describe(c, &in, &out) == STATUS_DONE && !out.mirrors->paused)
            FOR_EACH (t, out.mirrors->topics, out.mirrors->topics_count)
                lags = lags || (t->lag != 0 && slice_equals_text(t->state, "following") &&
                                map_find(&g->topics, t->name) != nullptr);
        cluster_scratch_end(c, kept);
    }
}

static int hand_over(struct going_back *g, bool named)
{
    struct alter_mirror_response out;
    int status = seal(g);
    if (status == STATUS_DONE && g->ways.count > 0)
        status = records_send(g, false);
    if (status == STATUS_DONE)
        status = groups_send(g, named);
    if (status == STATUS_DONE && g->ways.count > 0)
        status = nothing_is_left(g);
    if (status != STATUS_DONE && g->ways.count > 0 && step(g, "back-undo", &out) == STATUS_DONE)
        say(status, "the topics still take writes here");
    if (status != STATUS_DONE)
        return status;
    for (int left = TRIES; (status = step(g, "back-follow", &out)) != STATUS_DONE && --left > 0;)
        connections_renew(g->sides.here);
    if (status != STATUS_DONE)
        return status;
    FOR_EACH (it, out.findings, out.findings_count)
        say(STATUS_DONE, SLICE_FMT, SLICE_ARG(it->sentence));
    copy_await(g);
    return STATUS_DONE;
}

static int go(struct going_back *g, const struct args *a)
{
    struct alter_mirror_response out;
    bool follow = arg(a, "follow") != nullptr;
    if (follow && g->ways.count == 0)
        return say(STATUS_REFUSED, "no topic of mirror %s is promoted", a->words.items[0]);
    int status =
        args_confirm(a, "Write to %d topics at " SLICE_FMT "%s?", g->steps.topics_count,
                     SLICE_ARG(g->sides.mirror.source),
                     follow ? "" : ", return the groups' offsets, and take no more writes here");
    if (status == STATUS_DONE && g->ways.count > 0)
        status = sender_start(&g->sender, &g->sides.source);
    if (status == STATUS_DONE)
        status = step(g, "back", &out);
    interrupts_catch();
    if (status != STATUS_DONE)
        return status;
    return follow ? records_send(g, true) : hand_over(g, a->words.count > 1);
}

static void summary_print(struct going_back *g, bool dry)
{
    struct buffer b = {0};
    if (dry) {
        FOR_EACH (w, g->ways.items, g->ways.count)
            g->offsets += w->cursor.end - w->next;
    }
    if (dry && !g->sides.here->json) {
        printf("The source would get %lld offsets in %zu partitions. Nothing was changed.\n",
               (long long)g->offsets, g->ways.count);
        return;
    }
    if (!g->sides.here->json) {
        printf("The source has all records of %zu partitions (%lld offsets were sent), and the "
               "offsets of %lld groups.\n",
               g->ways.count, (long long)g->offsets, (long long)g->groups);
        return;
    }
    json_open(&b, '{');
    json_key_number(&b, "partitions", (int64_t)g->ways.count);
    json_key_number(&b, "offsets", g->offsets);
    json_key_number(&b, "groups", g->groups);
    json_end(&b);
}

int run_mirror_back(struct cluster *c, const struct args *a)
{
    static struct going_back g; /* static, because settings are kept until the end */
    int64_t open = 0;
    int status = sides_open(&g.sides, c, a);
    if (status == STATUS_DONE)
        status = prepare(&g);
    if (status == STATUS_DONE && arg(a, "dry-run") == nullptr)
        status = go(&g, a);
    if (status == STATUS_DONE)
        summary_print(&g, arg(a, "dry-run") != nullptr);
    FOR_EACH (w, g.ways.items, g.ways.count) {
        open += w->open;
        way_deinit(w);
    }
    if (open > 0)
        say(STATUS_DONE,
            "%lld transactions are open at the source. Run this again before they time out there, "
            "usually after 15 minutes",
            (long long)open);
    vec_deinit(&g.ways);
    map_deinit(&g.topics);
    sides_close(&g.sides);
    return status;
}
