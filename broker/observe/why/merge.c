/* One list of events from several, and where the next one begins. */
#include "broker/observe/why/merge.h"

#include <ctype.h>
#include <errno.h>

#include "proto/base/vec.h"

/* Takes the mark and a number off `rest`. Returns -1 if they are not there. */
static int64_t number_take(struct slice *rest, char mark)
{
    int64_t number = 0;
    size_t at = 1;
    if (rest->size < 2 || rest->data[0] != mark || !isdigit(rest->data[1]))
        return -1;
    for (; at < MIN(rest->size, 18) && isdigit(rest->data[at]); at++)
        number = number * 10 + (rest->data[at] - '0');
    *rest = slice_of(rest->data + at, rest->size - at);
    return number;
}

int merge_cursor_read(struct merge *m, struct slice cursor)
{
    if (cursor.size == 0)
        return 0;
    m->forwards = cursor.data[0] == 'n';
    m->began_ms = number_take(&cursor, m->forwards ? 'n' : 'o');
    while (cursor.size > 0) {
        int64_t node = number_take(&cursor, '_'), id = number_take(&cursor, '.');
        if (node < 0 || id < 0)
            return -EINVAL;
        FOR_EACH (s, m->sources, m->count)
            if (s->node == node)
                s->from_id = id;
    }
    return m->began_ms < 0 ? -EINVAL : 0;
}

struct node_facts_request merge_question(const struct merge *m, const struct merge_source *s,
                                         struct node_facts_request question)
{
    question.forwards = m->forwards;
    question.from_id = s->from_id >= 0 || m->forwards ? s->from_id : INT64_MAX;
    if (m->forwards && s->from_id < 0)
        question.since_ms = MAX(question.since_ms, m->began_ms);
    return question;
}

static bool comes_first(const struct merge *m, const struct merge_source *a,
                        const struct merge_source *b)
{
    int64_t a_ms = a->facts.events[a->taken].time_ms, b_ms = b->facts.events[b->taken].time_ms;
    return m->forwards ? a_ms < b_ms : a_ms >= b_ms;
}

int32_t merge_events(struct merge *m, int32_t limit, struct arena *arena, struct events_row **out)
{
    int32_t count = 0;
    FOR_EACH (s, m->sources, m->count)
        count += s->facts.events_count;
    count = MIN(count, limit);
    *out = node_facts_events_row_array(arena, count);
    FOR_EACH (row, *out, count) {
        struct merge_source *next = nullptr;
        FOR_EACH (s, m->sources, m->count)
            if (s->taken < s->facts.events_count && (next == nullptr || comes_first(m, s, next)))
                next = s;
        *row = next->facts.events[next->taken++];
    }
    return count;
}

static bool may_have_more(const struct merge_source *s, int32_t limit)
{
    return s->taken < s->facts.events_count || s->taken == limit;
}

/* Returns -1 if the position is not known. */
static int64_t position_of(const struct merge *m, const struct merge_source *s, int32_t limit,
                           bool newer)
{
    int64_t reached = s->taken > 0 ? s->facts.events[s->taken - 1].id : s->from_id;
    int64_t newest = s->facts.newest_id;
    if (!newer)
        return reached >= 0 || newest < 0 ? reached : newest + 1;
    return m->forwards && (newest < 0 || may_have_more(s, limit)) ? reached : newest;
}

static struct slice cursor_of(const struct merge *m, int32_t limit, bool newer, struct arena *arena)
{
    struct buffer b = {0};
    buffer_printf(&b, "%c%lld", newer ? 'n' : 'o', (long long)m->began_ms);
    FOR_EACH (s, m->sources, m->count) {
        int64_t id = position_of(m, s, limit, newer);
        if (id >= 0)
            buffer_printf(&b, "_%d.%lld", s->node, (long long)id);
    }
    struct slice cursor = arena_copy(arena, buffer_slice(&b));
    buffer_deinit(&b);
    return cursor;
}

struct slice merge_older(const struct merge *m, int32_t limit, struct arena *arena)
{
    FOR_EACH (s, m->sources, m->count)
        if (!m->forwards && may_have_more(s, limit))
            return cursor_of(m, limit, false, arena);
    return SLICE("");
}

struct slice merge_newer(const struct merge *m, int32_t limit, struct arena *arena)
{
    return cursor_of(m, limit, true, arena);
}
