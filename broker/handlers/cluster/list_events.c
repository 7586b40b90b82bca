/* ListEvents: a page of the cluster's events. NodeFacts: this node's share of it. */
#include "broker/node.h"
#include "broker/observe/why/gather.h"
#include "proto/text/names.h"

constexpr int LIMIT_DEFAULT = 100;

static void fill(struct gathering *g)
{
    struct list_events_response *out = g->req->out;
    out->events = g->events;
    out->events_count = g->events_count;
    out->unavailable = g->unavailable;
    out->unavailable_count = g->unavailable_count;
    out->older = merge_older(&g->merge, g->question.limit, &g->req->arena);
    out->newer = merge_newer(&g->merge, g->question.limit, &g->req->arena);
}

/* Returns the kinds without blanks and repeats, or null if one of them is unknown. */
static struct slice kinds_read(struct arena *arena, struct slice given)
{
    struct slice kinds = SLICE("");
    for (struct slice kind; names_next(&given, &kind);) {
        if (kind.size == 0 || names_have(kinds, kind))
            continue;
        if (!names_have(SLICE(EVENTS_KINDS), kind))
            return SLICE_NULL;
        kinds = arena_printf(arena, SLICE_FMT "," SLICE_FMT, SLICE_ARG(kinds), SLICE_ARG(kind));
    }
    return kinds;
}

HANDLER(list_events)
{
    thread_assert(&NET);
    struct gathering g = {
        .req = req,
        .parts = &req->node->services,
        .question = {.kinds = kinds_read(&req->arena, in->kinds),
                     .resource = in->resource,
                     .subject = in->subject,
                     .partition = -1,
                     .since_ms = in->since_ms,
                     .limit = in->limit > 0 ? MIN(in->limit, FACTS_LIMIT_MAX) : LIMIT_DEFAULT},
        .fill = fill};
    bool known = !slice_is_null(g.question.kinds);
    enum error_code err = known ? gather_begin(&g, in->cursor) : ERR_INVALID_REQUEST;
    if (err == ERR_NONE)
        return;
    out->error_code = (int16_t)err;
    if (err == ERR_INVALID_REQUEST)
        out->error_message = known ? SLICE("The cursor does not come from an earlier response.")
                                   : SLICE("The kinds of events are " EVENTS_KINDS ".");
    request_reply(req);
}

HANDLER(node_facts)
{
    thread_assert(&NET);
    gather_answer(&req->node->services, req);
}
