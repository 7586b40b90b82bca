/*
 * Stores the state of the share-partitions that this node leads, and writes their dead letters.
 *
 * Each share-partition has a state partition: a partition of the internal topic (state_topic.h).
 * Its leader claims the state there, and then sends what changes. The state partition may be led by
 * any node.
 *
 *   queue_states_claim() -> loaded() -> claim_update() -> stored() ... -> claim_close() -> closed()
 *
 * An update never fails. It is sent again until it is stored, or until the claim is fenced.
 *
 * The functions may be called on any thread and under any lock. They call nothing back. The
 * callbacks run on one NET thread, without a lock. They may still come after claim_close(), until
 * closed().
 */
#pragma once

#include "broker/features/queues/state/state_reason.h"
#include "broker/subsystem.h"

struct queue_states;
struct state_call;
struct claim;
struct share_update;

/* Call these three on the main thread. After queue_states_stop() only closed() is called back, at
 * the latest when the network threads are freed. queue_states_free() comes after that. */
struct queue_states *queue_states_start(const struct services *parts);
void queue_states_stop(struct queue_states *h);
void queue_states_free(struct queue_states *h);

/* The replicas have the roles of a new image. */
void queue_states_applied(struct queue_states *h, const struct image *img);
/* Serves another node's StoreShares (state_host.h). */
void queue_states_serve(struct queue_states *h, const struct state_call *call);

struct claim_terms {
    struct slice group; /* it is copied */
    struct uuid topic_id;
    int32_t partition;
    int64_t state_epoch; /* this and the next: from the share-partition's row in the image */
    int32_t state_partition;
};

struct claim_callbacks {
    /* The claim is committed, and earlier claims can store nothing more.
     * `state` is valid during the call, and NULL if nothing is stored. It has nothing about offsets
     * at which this log has other records than the log of the state's writer. */
    void (*loaded)(void *arg, const struct share_update *state);
    /* All updates up to this number are on the disks of the state partition's in-sync replicas. */
    void (*stored)(void *arg, int64_t number);
    /* These records, which were stored as archiving, have their dead letters now, or need none. */
    void (*archived)(void *arg, int64_t first, int64_t end, bool written);
    /* The row has changed, another claim has replaced this one, or another node leads before
     * loaded(). Nothing more is stored. Updates without stored() may or may not count. */
    void (*fenced)(void *arg);
    /* The last call, after claim_close(). */
    void (*closed)(void *arg);
};

/* `callbacks` must outlive the claim. */
struct claim *queue_states_claim(struct queue_states *h, const struct claim_terms *terms,
                                 const struct claim_callbacks *callbacks, void *arg);
/* Call it only after loaded(). The update is copied. Numbers grow, and are above 0. A record should
 * be archiving in one update only, because each gets its own letter. `leader_epoch` is the queue's:
 * none of its records has a later one. */
void claim_update(struct claim *c, int32_t leader_epoch, int64_t number,
                  const struct share_update *update);
/* Updates that are not stored yet may be lost. */
void claim_close(struct claim *c);

void claim_figures(struct claim *c, struct claim_figures *out);
