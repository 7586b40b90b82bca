/* What the events and `why` say about mirrors. Topics with the same change share one row. */
#include <ctype.h>

#include "broker/features/mirror/control.h"
#include "broker/observe/events/from_images.h"
#include "broker/observe/why/why.h"

const struct log_rule MIRROR_LOG_EVENTS[] = {
    {"a mirror has a problem", "mirror", "mirror", "{mirror}",
     .details = "it cannot copy {copies} ({reason})"},
    {"a mirror's problem is over", "mirror", "mirror", "{mirror}",
     .details = "it copies {copies} again"},
    {"a producer still writes to the source of a promoted topic", "mirror", "mirror", "{mirror}",
     "the source has taken {records} records of topic {topic} since the promotion",
     .reason = "a producer was forgotten"},
    {0},
};

struct bundle {
    const struct image_topic *first;
    const char *news;
    int32_t count;
};

static bool has_lost(const struct image_topic *was, const struct image_topic *is)
{
    for (int32_t i = 0; i < is->partitions_count; i++)
        if (topic_mirror_partition(is, i).lost_end_offset >
            topic_mirror_partition(was, i).lost_end_offset)
            return true;
    return false;
}

/* `was` may be NULL. */
static bool is_same_state(const struct image_topic *was, const struct image_topic *is)
{
    return topic_mirror_state(was) == topic_mirror_state(is) &&
           (is->mirror == nullptr || was->mirror->attempt == is->mirror->attempt);
}

bool mirror_states_differ(const struct image *before, const struct image *now)
{
    int count;
    if (image_mirrors(now, &count) == nullptr)
        return false;
    for (int32_t a = 0, b = 0; a < before->topics_count && b < now->topics_count;) {
        const struct image_topic *was = before->topics[a], *is = now->topics[b];
        int order = was == is ? 0 : slice_compare(was->name, is->name);
        if (order == 0 && was != is && !is_same_state(was, is))
            return true;
        a += order <= 0;
        b += order >= 0;
    }
    return false;
}

/* Returns NULL if nothing happened. */
static const char *news_of(const struct image_topic *was, const struct image_topic *is)
{
    static const char *const NEWS[MIRROR_STATES] = {[MIRROR_FOLLOWING] =
                                                        "began to follow the source",
                                                    [MIRROR_PAUSED] = "paused",
                                                    [MIRROR_STOPPED] = "stopped",
                                                    [MIRROR_CLOSING] = "began a promotion",
                                                    [MIRROR_PROMOTED] = "got promoted",
                                                    [MIRROR_SEALED] = "stopped taking writes"};
    enum mirror_state before = topic_mirror_state(was), now = topic_mirror_state(is);
    /* Only an undone promotion leaves its number. No image may have shown its beginning. */
    if (now == MIRROR_FOLLOWING && is->mirror->attempt != 0 && !is_same_state(was, is))
        return "went back to following, without a promotion";
    if (before != now)
        return NEWS[now];
    if (is->partitions_count > was->partitions_count && topic_is_mirrored(is))
        return "got more partitions";
    return has_lost(was, is) ? "left out records that the source has deleted" : nullptr;
}

void events_of_mirrors(const struct image *before, const struct image *now, struct arena *arena,
                       struct events_rows *out)
{
    struct map bundles = {0};
    FOR_EACH (it, now->topics, now->topics_count) {
        const struct topic_mirror *m = (*it)->mirror;
        const struct image_topic *was =
            m != nullptr ? image_find_topic_by_id(before, (*it)->id) : nullptr;
        const char *news = m != nullptr && was != *it ? news_of(was, *it) : nullptr;
        if (news == nullptr)
            continue;
        struct slice key = arena_printf(arena, SLICE_FMT " %s " SLICE_FMT, SLICE_ARG(m->name), news,
                                        SLICE_ARG(m->reason));
        struct bundle *b = map_find(&bundles, key);
        if (b == nullptr) {
            b = arena_need(arena, sizeof(*b));
            *b = (struct bundle){*it, news, 0};
            map_put(&bundles, key, b);
        }
        b->count++;
    }
    MAP_FOR_EACH (entry, &bundles) {
        const struct bundle *b = entry->value;
        struct slice more =
            b->count > 1 ? arena_printf(arena, " and %d more", b->count - 1) : SLICE("");
        struct slice reason = arena_copy(arena, b->first->mirror->reason);
        reason.size -= reason.size > 0 && reason.data[reason.size - 1] == '.';
        if (reason.size > 1 && !isupper(reason.data[1]))
            ((uint8_t *)reason.data)[0] = (uint8_t)tolower(reason.data[0]); /* it was a sentence */
        struct events_row row = {.kind = SLICE("mirror"),
                                 .resource = SLICE("mirror"),
                                 .subject = arena_copy(arena, b->first->mirror->name),
                                 .broker = -1,
                                 .details = arena_printf(arena, "topic " SLICE_FMT SLICE_FMT " %s",
                                                         SLICE_ARG(b->first->name), SLICE_ARG(more),
                                                         b->news),
                                 .reason = reason};
        vec_push(&out->list, row);
    }
    map_deinit(&bundles);
}

void why_mirrored(struct why *w, const struct why_span *s)
{
    if (topic_is_mirrored(s->topic))
        why_say(w, WHY_FACT, "It is a mirror's copy (%s), and refuses writes until it is promoted.",
                mirror_state_name(s->topic->mirror->state));
    for (int32_t i = s->first, told = 0; i < s->end; i++) {
        long long held = topic_mirror_partition(s->topic, i).held_offset;
        if (held >= 0 && told++ < WHY_SHOWN)
            why_say(w, WHY_FACT,
                    "Retention and compaction of partition %d stop at offset %lld, for %s.", i,
                    held,
                    topic_is_mirrored(s->topic) ? "its mirror's consistent point"
                                                : "the way back to its mirror's source");
    }
}
