/*
 * Merges the events of several nodes by their times. Pure.
 *
 * A cursor has a position in each node's table. So pages miss nothing and repeat nothing, even if
 * the nodes' clocks are apart. "n1771063200000_1.52_2.7" asks for newer events than 52 of node 1
 * and 7 of node 2, and for those of other nodes from that time on. With "o" it asks for older ones.
 */
#pragma once

#include "proto/text/events_row.h"

struct merge_source {
    int32_t node;
    int64_t from_id;                  /* -1: the cursor does not name this node */
    struct node_facts_response facts; /* newest_id -1: the node did not answer */
    int32_t taken;                    /* how many of its events were merged */
};

struct merge {
    struct merge_source *sources;
    int count;
    bool forwards;
    int64_t began_ms; /* when the first page was asked for */
};

/* Sets the direction and the positions. An empty cursor changes nothing. 0 or -EINVAL. */
[[nodiscard]] int merge_cursor_read(struct merge *m, struct slice cursor);
/* Returns the question for one node. */
struct node_facts_request merge_question(const struct merge *m, const struct merge_source *s,
                                         struct node_facts_request question);
/* Returns the number of events, at most `limit`. */
int32_t merge_events(struct merge *m, int32_t limit, struct arena *arena, struct events_row **out);
/* The cursors after merge_events(). `limit` is the one that the nodes were asked with. */
struct slice merge_older(const struct merge *m, int32_t limit, struct arena *arena);
struct slice merge_newer(const struct merge *m, int32_t limit, struct arena *arena);
