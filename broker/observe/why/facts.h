/* What this node knows about a subject. */
#pragma once

#include "coord/database/events_table.h"
#include "coord/quorum/quorum.h"

struct facts_parts {
    int32_t node_id;
    struct events *events;
    struct peers *peers; /* connections of its own, not the node's shared ones */
    struct quorum *quorum;
    struct replicas *replicas;
    struct groups *groups;
    struct tiers *tiers; /* NULL: this node has no store */
};

#define FACTS_LIMIT_MAX 1000

struct facts_question {
    const struct node_facts_request *in;
    const struct image *img; /* NULL: there is none yet */
    const int32_t *answered; /* as in events_table_find() */
    int answered_count;
};

/* Runs on the events thread, and may read from disks. The answer is in the arena. Without a table
 * it is empty. */
void facts_read(const struct facts_parts *parts, struct events_table *table,
                const struct facts_question *q, struct arena *arena,
                struct node_facts_response *out);
