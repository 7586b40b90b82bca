/* millrace mirror back: gives the source what was written here since the promotion. */
#include "cli/admin/group.h"
#include "cli/commands.h"
#include "cli/mirror/compare.h"
#include "cli/mirror/sender.h"
#include "proto/base/clock.h"
#include "proto/base/json.h"

#define AT_ONCE  64 /* partitions; each holds one Fetch answer */
#define IDLE_MS  200
#define LEAVE_MS 60000

struct going_back {
    struct sides sides;
    struct sender sender;
    VEC(struct way) ways; /* those of a topic stand together */
    struct map topics;    /* name -> the way of partition 0 */
    int64_t offsets, groups;
};

/* --- Before anything changes --- */

/* The source may have more than the mirror end only if an earlier run has sent it. */
static int way_add(struct going_back *g, struct comparing *w)
{
    struct way way = {.cursor = {.lead = w->here, .next = w->at_source.end},
                      .source = w->source,
                      .next = w->at_source.end};
    int status = w->at_source.end > w->mirror_end ? compare_partition(w) : STATUS_DONE;
    if (w->difference == NULL && (way.next < w->mirror_end || way.next < w->at_here.start)) {
        w->offset = way.next;
        w->difference = way.next < w->mirror_end ? "the source has lost records since the promotion"
                                                 : "this cluster has deleted the record already";
    }
    if (status == STATUS_DONE && w->difference != NULL)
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
    return status;
}

/* The cluster lifts its fence, and no longer takes new records at the source for an alarm. */
static int prepare(struct going_back *g, const struct args *a)
{
    struct sides *s = &g->sides;
    struct alter_mirror_request in = {.action = SLICE("back"), .mirror = s->mirror.name};
    struct alter_mirror_response out;
    int status = STATUS_DONE;
    in.topics = arena_need(&s->here->arena, sizeof(*in.topics) * (s->count + 1));
    for (size_t i = 0; i < s->count && status == STATUS_DONE; i++) {
        const struct describe_mirrors_topic *topic = s->topics[i];
        if (slice_equals_text(topic->state, "promoted")) {
            in.topics[in.topics_count++] = topic->name;
            status = topic_add(g, topic);
        } else if (a->words.count > 1) {
            status =
                say(STATUS_REFUSED, "topic " SLICE_FMT " is not promoted", SLICE_ARG(topic->name));
        }
    }
    FOR_EACH (w, g->ways.items, g->ways.count)
        if (w->source.partition == 0)
            map_put(&g->topics, w->source.topic, w);
    if (status == STATUS_DONE && in.topics_count == 0)
        return say(STATUS_REFUSED, "no topic of mirror %s is promoted", a->words.items[0]);
    if (status == STATUS_DONE)
        status = confirm(a, "Write to %d topics at " SLICE_FMT "?", in.topics_count,
                         SLICE_ARG(s->mirror.source));
    if (status == STATUS_DONE)
        status = sender_start(&g->sender, &s->source);
    return status == STATUS_DONE ? mirror_alter(s->here, &in, &out) : status;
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

/* --- Groups --- */

static bool reads_any(const struct going_back *g, const struct group *group)
{
    FOR_EACH (p, group->parts.items, group->parts.count)
        if (map_find(&g->topics, p->topic) != NULL)
            return true;
    return false;
}

/* Members of Kafka Streams do not leave when they stop. Their sessions have to run out. */
static int group_await(struct going_back *g, struct slice id, struct group *out,
                       int64_t deadline_ms)
{
    for (bool told = false;; told = true) {
        int status = group_look(g->sides.here, id, out);
        if (status == STATUS_DONE && out->error_code != ERR_NONE &&
            out->error_code != ERR_GROUP_ID_NOT_FOUND)
            return say_refused(out->error_code, SLICE_NULL, "group " SLICE_FMT, SLICE_ARG(id));
        if (status != STATUS_DONE || out->members_count == 0 || !reads_any(g, out) ||
            clock_monotonic_ms() >= deadline_ms || interrupts_seen() != 0)
            return status;
        if (!told)
            say(STATUS_DONE, "waiting for the members of group " SLICE_FMT " to leave",
                SLICE_ARG(id));
        vec_deinit(&out->parts);
        pause_ms(IDLE_MS);
    }
}

/* An offset above the source's end would make a consumer start anew. */
static int group_send(struct going_back *g, struct slice id, int64_t deadline_ms)
{
    struct cluster *c = g->sides.here;
    struct group ours, theirs = {0};
    size_t count = 0;
    int status = group_await(g, id, &ours, deadline_ms);
    struct place *places = arena_need(&c->arena, sizeof(*places) * (ours.parts.count + 1));
    FOR_EACH (p, ours.parts.items, ours.parts.count) {
        const struct way *first = map_find(&g->topics, p->topic);
        if (p->committed >= 0 && first != NULL &&
            p->partition < g->ways.items + g->ways.count - first &&
            slice_equal(first[p->partition].source.topic, p->topic))
            places[count++] = (struct place){p->topic, p->partition,
                                             .offset = MIN(p->committed, first[p->partition].next)};
    }
    if (status == STATUS_DONE && count > 0)
        status = group_look(&g->sides.source, id, &theirs);
    if (status == STATUS_DONE && count > 0 && theirs.members_count > 0) {
        say(STATUS_DONE,
            "group " SLICE_FMT " has members at the source, and keeps its offsets there",
            SLICE_ARG(id));
    } else if (status == STATUS_DONE && count > 0) {
        status = group_commit(&g->sides.source, id, places, count);
        g->groups += status == STATUS_DONE;
        if (status == STATUS_DONE && ours.members_count > 0)
            status =
                say(STATUS_REFUSED,
                    "group " SLICE_FMT " still has members here. Stop them, and run this again",
                    SLICE_ARG(id));
    }
    vec_deinit(&ours.parts);
    vec_deinit(&theirs.parts);
    return status;
}

/* Returns false if a live broker has not given its list. */
static bool groups_list(struct cluster *c, struct map *ids)
{
    struct metadata_response m;
    struct describe_cluster_response live;
    if (!cluster_metadata_again(c, NULL, 0, &m) ||
        cluster_ask(c, NULL, API_DESCRIBE_CLUSTER, 0, &(struct describe_cluster_request){0},
                    &live) != STATUS_DONE)
        return false;
    FOR_EACH (broker, live.brokers, live.brokers_count) {
        struct list_groups_response out;
        if (!lead_ask(&(struct lead){c, .leader = broker->broker_id}, API_LIST_GROUPS, 4,
                      &(struct list_groups_request){0}, &c->arena, &out) ||
            out.error_code != ERR_NONE)
            return false;
        FOR_EACH (it, out.groups, out.groups_count)
            if (!slice_equals_text(it->protocol_type, "share"))
                map_put(ids, it->group_id, c);
    }
    return true;
}

static int groups_send(struct going_back *g)
{
    int64_t deadline_ms = clock_monotonic_ms() + LEAVE_MS;
    struct map ids = {0};
    int status = STATUS_DONE;
    while (status == STATUS_DONE && !groups_list(g->sides.here, &ids))
        if (!cluster_again(ERR_COORDINATOR_NOT_AVAILABLE, deadline_ms))
            status = say(STATUS_UNREACHED,
                         "the records were sent, but a broker does not list its groups");
    MAP_FOR_EACH (entry, &ids) {
        int one = group_send(g, entry->key, deadline_ms);
        status = MAX(status, one);
    }
    map_deinit(&ids);
    return status;
}

static int nothing_is_left(struct going_back *g)
{
    bool open = false;
    int status = ends_read(g, &open);
    FOR_EACH (w, g->ways.items, status == STATUS_DONE ? g->ways.count : 0)
        if (w->next < w->cursor.end)
            return say(STATUS_REFUSED,
                       "a producer still writes to topic " SLICE_FMT
                       " here. Stop it, and run this again",
                       SLICE_ARG(w->source.topic));
    return status;
}

static void summary_print(const struct going_back *g)
{
    struct buffer b = {0};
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
        status = prepare(&g, a);
    interrupts_catch();
    if (status == STATUS_DONE)
        status = records_send(&g, arg(a, "follow") != NULL);
    if (status == STATUS_DONE)
        status = groups_send(&g);
    if (status == STATUS_DONE)
        status = nothing_is_left(&g);
    if (status == STATUS_DONE)
        summary_print(&g);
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
