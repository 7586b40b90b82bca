/* Compares which topics and partitions there are, and names the records that were never copied. */
#include "coord/compare/look.h"
#include "coord/image/topic_name.h"

void topics_look(struct look *l)
{
    struct metadata_request in = {.topics_count = -1};
    const struct metadata_response *m =
        look_ask(l, (struct compare_question){AT_SOURCE, COMPARE_ANY_BROKER, API_METADATA, 12, &in},
                 "the topics");
    int left_out = 0;
    if (m == nullptr)
        return;
    FOR_EACH (t, m->topics, m->topics_count) {
        const struct describe_mirrors_topic *copy = map_find(&l->scope->topics, t->name);
        if (copy != nullptr && !is_promoted(copy) && copy->count != t->partitions_count)
            look_differs(l, MAY_PASS, t->name,
                         "Topic " SLICE_FMT " has %d partitions at the source, and %d here.",
                         SLICE_ARG(t->name), t->partitions_count, copy->count);
        if (copy != nullptr || l->order->topics_count > 0 || t->is_internal ||
            topic_name_is_internal(t->name))
            continue;
        if (scope_has_topic(l->scope, t->name))
            look_differs(l, l->scope->is_over ? IS_LASTING : MAY_PASS, t->name,
                         "The source's topic " SLICE_FMT " is not copied.", SLICE_ARG(t->name));
        else
            left_out++;
    }
    if (left_out > 0)
        look_note(l, "Topics of the source that the mirror leaves out: %d.", left_out);
}

struct slice compare_lost_name(struct arena *arena, struct slice topic, int32_t partition,
                               int64_t end_offset)
{
    return arena_printf(arena, "lost:" SLICE_FMT ":%d:%lld", SLICE_ARG(topic), partition,
                        (long long)end_offset - 1);
}

/* Neither side has these records now, so only the mirror can tell. */
void lost_look(struct look *l)
{
    MAP_FOR_EACH (entry, &l->scope->topics) {
        const struct describe_mirrors_topic *t = entry->value;
        FOR_EACH (p, t->partitions, t->partitions_count) {
            if (p->lost_to <= 0)
                continue;
            struct slice name = compare_lost_name(&l->answers, t->name, p->index, p->lost_to), kind;
            (void)slice_next(&name, ':', &kind);
            look_differs(l, IS_LASTING, name,
                         "Offsets %lld to %lld of topic " SLICE_FMT ", partition %d, were not "
                         "copied: the source had deleted them, or they were skipped.",
                         (long long)p->lost_from, (long long)p->lost_to - 1, SLICE_ARG(t->name),
                         p->index);
        }
    }
}
