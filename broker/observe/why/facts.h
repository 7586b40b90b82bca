/* What this node knows about a subject. */
#pragma once

#include "broker/subsystem.h"
#include "coord/database/events_table.h"

constexpr int FACTS_LIMIT_MAX = 1000;

struct facts_question {
    const struct node_facts_request *in;
    const struct image *img; /* NULL: there is none yet */
    const int32_t *answered; /* as in events_table_find() */
    int answered_count;
};

/* Runs on the events thread, and may read from disks. The answer is in the arena. Without a table
 * it is empty. */
void facts_read(const struct services *parts, struct events_table *table,
                const struct facts_question *q, struct arena *arena,
                struct node_facts_response *out);
