/* The three threads of one mirror on this node, and what they found last. */
#pragma once

#include "broker/features/mirror/metadata/gate.h"
#include "broker/features/mirror/task/task.h"

struct worker {
    struct mirror_workers *workers;
    pthread_t thread;
    struct rest rest;
    struct mirror_task task;
    /* guarded by the lock of mirror_workers */
    struct arena arena;
    struct mirror_finding *findings;
    int32_t findings_count;
};

struct mirror_workers {
    const struct services *parts;
    char *name, *cluster_id;
    struct worker offsets, topics, schemas;
    _Atomic int running; /* threads */
    _Atomic bool ended;  /* they end soon */
    struct mutex lock;
    /* guarded by lock */
    struct gate gate;
    struct regex *groups; /* NULL: all */
    char *groups_text;    /* of that expression; NULL: none */
    int64_t offsets_ms;   /* when the last whole copy began; -1: there was none */
    struct map forgotten; /* topic id -> records */
};

struct mirror_workers *workers_start(const struct services *parts,
                                     const struct image_resource *mirror);
/* Lets the threads end after their present step. Any thread. */
void workers_end(struct mirror_workers *c);
/* Cancels their questions, and waits for them. Not on a network thread. */
void workers_free(struct mirror_workers *c);

bool workers_holds_group(struct mirror_workers *c, const struct image *img,
                         const struct image_resource *mirror, struct slice group);
/* Fills in all but the partitions. */
void workers_report(struct mirror_workers *c, struct arena *arena,
                    struct mirror_progress_response *out);
