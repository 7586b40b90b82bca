/* The changes of brokers and partitions, and their reasons. */
#include "broker/observe/events/from_images.h"

#include "broker/subsystem.h"
#include "coord/image/best_log.h"
#include "coord/image/cordon.h"
#include "coord/image/demotion.h"
#include "proto/base/ids.h"
#include "proto/base/map.h"

enum what { LEADER, UNCLEAN_LEADER, ISR_LEFT, ISR_JOINED, MOVE_BEGAN, MOVE_ENDED, MOVE_CANCELED };
enum cause { UNKNOWN, DOWN, STOPPING, FAILED, MOVED, BEHIND, BACK, PREFERRED, DRAINED, DEMOTED };

/* A key of a map, so it has no padding. */
struct shift {
    int32_t what, cause;
    int32_t from, to; /* brokers; -1: none */
};

/* The partitions that have one shift in common. They are added in order. */
struct bundle {
    struct shift shift;
    struct buffer list;
    const struct image_topic *topic; /* the last one */
    int32_t topics, count;
    int32_t first, last; /* the last range of partitions; its end is not in the list yet */
};

struct diff {
    const struct image *before, *now;
    struct arena *arena;
    struct events_rows *out;
    struct map bundles; /* struct shift -> struct bundle */
    /* the partition that is being compared */
    const struct image_topic *topic;
    int32_t index;
    const struct image_partition *was, *is;
};

/* --- Brokers --- */

static const char *state_of(const struct image_broker *b)
{
    return b == nullptr       ? "unregistered"
           : b->fenced        ? "down"
           : b->shutting_down ? "stopping"
                              : "up";
}

/* Returns NULL if nothing happened. */
static const char *broker_news(const struct image_broker *was, const struct image_broker *is)
{
    if (is == nullptr)
        return "it was unregistered";
    if (was == nullptr)
        return "it joined the cluster";
    if (!uuid_equal(was->incarnation, is->incarnation))
        return was->shutting_down ? "it registered again after a controlled shutdown"
                                  : "it registered again, without a controlled shutdown before";
    if (was->fenced && !is->fenced)
        return "it is up";
    if (!was->fenced && is->fenced)
        return is->shutting_down ? "it is down after a controlled shutdown" : "it is down";
    return is->shutting_down && !was->shutting_down ? "it is stopping" : nullptr;
}

static void demotion_compare(struct diff *d, int32_t id)
{
    const struct image_demotion *was = demotion_of_broker(d->before, id);
    const struct image_demotion *is = demotion_of_broker(d->now, id);
    bool demoted = is->kind != DEMOTION_NONE;
    if (was->kind == is->kind && slice_equal(was->cause, is->cause))
        return;
    struct events_row row = {
        .kind = SLICE("health"),
        .resource = SLICE("broker"),
        .subject = arena_printf(d->arena, "%d", id),
        .old_value = slice_from_text(demotion_name((enum demotion_kind)was->kind)),
        .new_value = slice_from_text(demotion_name((enum demotion_kind)is->kind)),
        .details = demoted ? SLICE("it is demoted") : SLICE("it is no longer demoted"),
        .reason = arena_printf(d->arena, SLICE_FMT, SLICE_ARG(is->cause))};
    vec_push(&d->out->list, row);
}

static void broker_compare(struct diff *d, int32_t id)
{
    const struct image_broker *was = image_find_broker(d->before, id);
    const struct image_broker *is = image_find_broker(d->now, id);
    const char *news = broker_news(was, is);
    demotion_compare(d, id);
    if (news == nullptr)
        return;
    struct events_row row = {.kind = SLICE("broker"),
                             .resource = SLICE("broker"),
                             .subject = arena_printf(d->arena, "%d", id),
                             .old_value = slice_from_text(state_of(was)),
                             .new_value = slice_from_text(state_of(is)),
                             .details = slice_from_text(news)};
    vec_push(&d->out->list, row);
}

/* --- Partitions --- */

static void range_end(struct bundle *b)
{
    if (b->last > b->first)
        buffer_printf(&b->list, "-%d", b->last);
}

static void note(struct diff *d, enum what what, enum cause cause, int32_t from, int32_t to)
{
    struct shift shift = {(int32_t)what, (int32_t)cause, from, to};
    struct bundle *b = map_find(&d->bundles, MAP_KEY(shift));
    if (b == nullptr) {
        b = arena_need(d->arena, sizeof(*b));
        b->shift = shift;
        map_put(&d->bundles, MAP_KEY(shift), b);
    }
    b->count++;
    if (b->topic == d->topic && b->last + 1 == d->index) {
        b->last++;
        return;
    }
    range_end(b);
    if (b->topic == d->topic)
        buffer_printf(&b->list, ",%d", d->index);
    else
        buffer_printf(&b->list, "%s" SLICE_FMT ":%d", b->topics++ > 0 ? " " : "",
                      SLICE_ARG(d->topic->name), d->index);
    b->topic = d->topic;
    b->first = b->last = d->index;
}

/* Why this broker's replica cannot lead or be in sync. */
static enum cause absence(const struct diff *d, int32_t id)
{
    const struct image_broker *b = image_find_broker(d->now, id);
    if (!ids_contain(d->is->replicas, d->is->replicas_count, id))
        return MOVED;
    if (b == nullptr || b->fenced)
        return DOWN;
    if (b->shutting_down)
        return STOPPING;
    return ids_contain(d->is->offline, d->is->offline_count, id) ? FAILED : UNKNOWN;
}

/* Why this broker's replica lost a role. */
static enum cause loss(const struct diff *d, int32_t id)
{
    enum cause cause = absence(d, id);
    bool demoted = demotion_of(d->now, d->topic->id, d->index, id) != DEMOTION_NONE;
    return cause == UNKNOWN && demoted ? DEMOTED : cause;
}

/* True if no member of ISR or ELR could vouch for the new leader's log. */
static bool is_unclean(const struct diff *d)
{
    FOR_EACH (id, d->was->replicas, d->was->replicas_count) {
        const struct log_report *said = partition_find_report(d->was, *id);
        bool there = ids_contain(d->is->isr, d->is->isr_count, *id) ||
                     (d->was->reports_count > 0 && absence(d, *id) == UNKNOWN);
        if (partition_has_member(d->was, *id) && there &&
            (said == nullptr || log_report_is_usable(said)))
            return false;
    }
    return d->is->leader >= 0;
}

static void leader_compare(struct diff *d)
{
    int32_t from = d->was->leader, to = d->is->leader;
    if (from == to)
        return;
    enum cause cause = from >= 0                          ? loss(d, from)
                       : image_broker_here(d->before, to) ? UNKNOWN
                                                          : BACK;
    if (cause == UNKNOWN && from >= 0 && to == d->is->replicas[0])
        cause = PREFERRED;
    note(d, cause != MOVED && is_unclean(d) ? UNCLEAN_LEADER : LEADER, cause, from, to);
}

static void isr_compare(struct diff *d)
{
    FOR_EACH (id, d->was->isr, d->was->isr_count) {
        if (ids_contain(d->is->isr, d->is->isr_count, *id))
            continue;
        enum cause cause = loss(d, *id);
        if (cause == UNKNOWN && d->was->leader == d->is->leader)
            cause = BEHIND;
        if (cause != MOVED)
            note(d, ISR_LEFT, cause, *id, -1);
    }
    FOR_EACH (id, d->is->isr, d->is->isr_count)
        if (!ids_contain(d->was->isr, d->was->isr_count, *id))
            note(d, ISR_JOINED, UNKNOWN, -1, *id);
}

/* True if the broker has a replica, and no unfinished move has given it one. */
static bool holds(const struct image_partition *p, int32_t id)
{
    return ids_contain(p->replicas, p->replicas_count, id) &&
           !ids_contain(p->adding, p->adding_count, id);
}

static int32_t first_only_in(const struct image_partition *p, const struct image_partition *other)
{
    FOR_EACH (id, p->replicas, p->replicas_count)
        if (holds(p, *id) && !holds(other, *id))
            return *id;
    return -1;
}

static int32_t first_of(const int32_t *ids, int count)
{
    return count > 0 ? ids[0] : -1;
}

/* A move is named by the first broker that loses a replica, and the first that gets one. */
static void move_compare(struct diff *d)
{
    int32_t lost = first_only_in(d->was, d->is), got = first_only_in(d->is, d->was);
    if (ids_contain(d->is->removing, d->is->removing_count, got)) /* a new target has dropped it */
        got = -1;
    int32_t was_from = first_of(d->was->removing, d->was->removing_count);
    int32_t was_to = first_of(d->was->adding, d->was->adding_count);
    int32_t from = first_of(d->is->removing, d->is->removing_count);
    int32_t to = first_of(d->is->adding, d->is->adding_count);
    bool other = from != was_from || to != was_to;
    if (lost >= 0 || got >= 0)
        note(d, MOVE_ENDED, drain_is_wanted(d->now, lost) ? DRAINED : UNKNOWN, lost, got);
    else if (other && (was_from >= 0 || was_to >= 0))
        note(d, MOVE_CANCELED, UNKNOWN, was_from, was_to);
    if (other && (from >= 0 || to >= 0))
        note(d, MOVE_BEGAN, drain_is_wanted(d->now, from) ? DRAINED : UNKNOWN, from, to);
}

static void topic_compare(struct diff *d, const struct image_topic *topic)
{
    const struct image_topic *before = image_find_topic_by_id(d->before, topic->id);
    if (before == nullptr || before == topic)
        return;
    d->topic = topic;
    for (d->index = 0; d->index < MIN(before->partitions_count, topic->partitions_count);
         d->index++) {
        d->was = &before->partitions[d->index];
        d->is = &topic->partitions[d->index];
        leader_compare(d);
        isr_compare(d);
        move_compare(d);
    }
}

/* --- Words --- */

static struct slice named(struct arena *arena, const char *before, int32_t id)
{
    return id >= 0 ? arena_printf(arena, "%s%d", before, id) : SLICE("");
}

static struct slice details_of(struct arena *arena, const struct shift *s)
{
    if (s->what == ISR_LEFT)
        return arena_printf(arena, "broker %d left the ISR", s->from);
    if (s->what == ISR_JOINED)
        return arena_printf(arena, "broker %d joined the ISR", s->to);
    if (s->what == LEADER && s->to < 0)
        return SLICE("no leader is left");
    struct slice from = named(arena, " from broker ", s->from);
    struct slice to = named(arena, " to broker ", s->to);
    static const char *const WORDS[][2] = {
        [LEADER] = {"the leadership went", ""},
        [UNCLEAN_LEADER] = {"the leadership went", " (unclean: records may be lost)"},
        [MOVE_BEGAN] = {"a move", " began"},
        [MOVE_ENDED] = {"a move", " was completed"},
        [MOVE_CANCELED] = {"a move", " was canceled"}};
    return arena_printf(arena, "%s" SLICE_FMT SLICE_FMT "%s", WORDS[s->what][0], SLICE_ARG(from),
                        SLICE_ARG(to), WORDS[s->what][1]);
}

static struct events_row row_of(struct arena *arena, const struct bundle *b)
{
    static const char *const CAUSES[] = {[DOWN] = "went down",
                                         [STOPPING] = "was being stopped",
                                         [FAILED] = "reported that its replica failed",
                                         [MOVED] = "handed over its replica",
                                         [BEHIND] = "did not keep up with the leader",
                                         [BACK] = "came back",
                                         [PREFERRED] = "is the preferred leader",
                                         [DRAINED] = "was being drained",
                                         [DEMOTED] = "was demoted"};
    const struct shift *s = &b->shift;
    int32_t broker = s->from < 0 || s->cause == PREFERRED ? s->to : s->from;
    return (struct events_row){
        .kind = slice_from_text(s->what < ISR_LEFT     ? "leader"
                                : s->what < MOVE_BEGAN ? "isr"
                                                       : "move"),
        .resource = SLICE("topic"),
        .subject = b->topics == 1 ? arena_copy(arena, b->topic->name) : SLICE(""),
        .broker = broker,
        .count = b->count,
        .partitions = arena_copy(arena, buffer_slice(&b->list)),
        .old_value = named(arena, "", s->from),
        .new_value = named(arena, "", s->to),
        .details = details_of(arena, s),
        .reason = s->cause == UNKNOWN
                      ? SLICE("")
                      : arena_printf(arena, "broker %d %s", broker, CAUSES[s->cause])};
}

void events_of_images(const struct image *before, const struct image *now, struct arena *arena,
                      struct events_rows *out)
{
    struct diff d = {.before = before, .now = now, .arena = arena, .out = out};
    FOR_EACH (b, now->brokers, now->brokers_count)
        broker_compare(&d, (*b)->node_id);
    FOR_EACH (b, before->brokers, before->brokers_count)
        if (image_find_broker(now, (*b)->node_id) == nullptr)
            broker_compare(&d, (*b)->node_id);
    FOR_EACH (topic, now->topics, now->topics_count)
        topic_compare(&d, *topic);
    MAP_FOR_EACH (entry, &d.bundles) {
        struct bundle *b = entry->value;
        range_end(b);
        vec_push(&out->list, row_of(arena, b));
        buffer_deinit(&b->list);
    }
    map_deinit(&d.bundles);
    FOR_EACH_HOOK (i, events)
        SUBSYSTEMS[i]->events(before, now, arena, out);
}
