/* The two threads of one mirror on this node, and what they found last. */
#pragma once

#include "broker/features/mirror/metadata/gate.h"
#include "broker/features/mirror/task.h"

struct worker {
    struct crew *crew;
    pthread_t thread;
    struct rest rest;
    struct errand errand;
    /* guarded by the crew's lock */
    struct arena arena;
    struct mirror_finding *findings;
    int32_t findings_count;
};

struct crew {
    const struct moving_parts *parts;
    char *name, *cluster_id;
    struct worker offsets, topics;
    _Atomic int running; /* threads */
    _Atomic bool ended;  /* they end soon */
    struct mutex lock;
    /* guarded by lock */
    struct gate gate;
    struct topic_regex *groups; /* NULL: all */
    char *groups_text;          /* of that expression; NULL: none */
    bool returned;              /* see offsets_are_ours() */
    int64_t offsets_ms;         /* when the last whole copy began; -1: there was none */
    struct map forgotten;       /* topic id -> records */
};

struct crew *crew_start(const struct moving_parts *parts, const struct image_resource *mirror);
/* Lets the threads end after their present step. Any thread. */
void crew_end(struct crew *c);
/* Cancels their questions, and waits for them. Not on a network thread. */
void crew_free(struct crew *c);

bool crew_holds_group(struct crew *c, const struct image_resource *mirror, struct slice group);
/* Fills in all but the partitions. */
void crew_report(struct crew *c, struct arena *arena, struct mirror_progress_response *out);
