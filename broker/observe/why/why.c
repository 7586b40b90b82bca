/* What all rules use: sentences, the events behind them, and replicas. */
#include "broker/observe/why/why.h"

#include <stdarg.h>
#include <stdio.h>

#include "proto/text/names.h"

constexpr int CITED_MAX = 10;

struct replica_key {
    struct uuid topic_id;
    int32_t partition, node;
};

void why_learn(struct why *w, const struct node_facts_response *facts)
{
    FOR_EACH (r, facts->replicas, facts->replicas_count) {
        struct replica_key key = {r->topic_id, r->partition, r->node};
        map_put(&w->replicas, MAP_KEY(key), r);
    }
    if (facts->group_state.size > 0) {
        w->group_state = facts->group_state;
        w->group_members = facts->group_members;
        w->coordinator = facts;
    }
}

void why_deinit(struct why *w)
{
    map_deinit(&w->replicas);
    vec_deinit(&w->reasons);
}

const struct node_facts_replica *why_replica(const struct why *w, const struct image_topic *topic,
                                             int32_t partition, int32_t node)
{
    struct replica_key key = {topic->id, partition, node};
    return map_find(&w->replicas, MAP_KEY(key));
}

/* --- Sentences --- */

static void append(struct why *w, const char *fmt, va_list args) PRINTF(2, 0);

static void append(struct why *w, const char *fmt, va_list args)
{
    struct slice *sentence = &w->reasons.items[w->reasons.count - 1].sentence;
    char text[1024];
    vsnprintf(text, sizeof(text), fmt, args);
    *sentence = arena_printf(w->arena, SLICE_FMT "%s", SLICE_ARG(*sentence), text);
}

void why_say(struct why *w, enum why_weight weight, const char *fmt, ...)
{
    struct explain_reason reason = {.problem = weight == WHY_PROBLEM,
                                    .events = explain_events_row_array(w->arena, CITED_MAX)};
    va_list args;
    vec_push(&w->reasons, reason);
    va_start(args, fmt);
    append(w, fmt, args);
    va_end(args);
}

void why_more(struct why *w, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    append(w, fmt, args);
    va_end(args);
}

static const char *kept(struct why *w, struct buffer *b)
{
    char *text = memcpy(arena_need(w->arena, b->size + 1), b->data, b->size);
    buffer_deinit(b);
    return text;
}

const char *why_number(struct why *w, int64_t number)
{
    struct buffer b = {0};
    buffer_printf(&b, "%lld", (long long)number);
    return kept(w, &b);
}

const char *why_counted(struct why *w, int64_t count, const char *noun)
{
    struct buffer b = {0};
    buffer_printf(&b, "%lld %s%s", (long long)count, noun, count == 1 ? "" : "s");
    return kept(w, &b);
}

const char *why_duration(struct why *w, int64_t ms)
{
    struct buffer b = {0};
    events_duration(&b, ms);
    return kept(w, &b);
}

/* --- Events --- */

static bool fits(const struct why *w, const struct events_row *row, struct why_filter f)
{
    bool named = f.kinds == nullptr || names_have(slice_from_text(f.kinds), row->kind);
    return named && (f.old_value == nullptr || slice_equals_text(row->old_value, f.old_value)) &&
           (f.new_value == nullptr || slice_equals_text(row->new_value, f.new_value)) &&
           (!f.recent || row->time_ms >= w->now_ms - WHY_RECENT_MS);
}

int why_count(const struct why *w, struct why_filter filter)
{
    int count = 0;
    FOR_EACH (row, w->events, w->events_count)
        count += fits(w, row, filter);
    return count;
}

static bool is_cited(const struct why *w, const struct events_row *row)
{
    FOR_EACH (reason, w->reasons.items, w->reasons.count)
        FOR_EACH (cited, reason->events, reason->events_count)
            if (cited->node == row->node && cited->id == row->id)
                return true;
    return false;
}

void why_cite(struct why *w, struct why_filter filter, int most)
{
    struct explain_reason *reason = &w->reasons.items[w->reasons.count - 1];
    FOR_EACH (row, w->events, w->events_count)
        if (fits(w, row, filter) && most-- > 0 && reason->events_count < CITED_MAX &&
            !is_cited(w, row))
            reason->events[reason->events_count++] = *row;
}

void why_history(struct why *w, const char *sentence, struct why_filter filter, int most)
{
    why_say(w, WHY_FACT, "%s", sentence);
    why_cite(w, filter, most);
    if (w->reasons.items[w->reasons.count - 1].events_count == 0)
        w->reasons.count--;
}
