/*
 * Connects the metadata with this node's replicas. One thread applies each new image: it gives the
 * replicas and the fetchers their roles. It also turns ISR proposals into metadata commands.
 *
 * It is a BACKGROUND thread, because opening and deleting logs blocks. It always takes the newest
 * image and skips those in between. A topic that two images share has not changed.
 */
#pragma once

#include "broker/core/cluster/fetchers.h"
#include "coord/quorum/quorum.h"

struct map;
struct wiring;

struct wiring_parts {
    const struct config *config;
    struct self *self;
    struct quorum *quorum;
    struct replicas *replicas;
    struct fetchers *fetchers;
    /* Called for each image whose roles are taken over. BACKGROUND thread. */
    void (*applied)(void *arg, const struct image *img);
    /* See subsystem.put_off. The same thread. */
    void (*put_off)(void *arg, const struct image *img, struct map *handovers);
    void *arg;
};

/* Returns 0 or -errno. */
[[nodiscard]] int wiring_start(const struct wiring_parts *parts, struct wiring **wiring);
void wiring_stop(struct wiring *w); /* `w` may be NULL */

/* The logs are loaded. From now on images are applied. */
void wiring_open(struct wiring *w);

/* The callback quorum_callbacks.published. QUORUM thread. */
void wiring_published(struct wiring *w, struct image *img);
/* Calls reached(arg) once this node has taken over the roles of the image with `index`, at once if
 * it has. The function is called on any thread, and must only pass the work on. Any thread. */
void wiring_await(struct wiring *w, int64_t index, void (*reached)(void *arg), void *arg);
/* Returns a reference to the image whose roles are taken over, or NULL before the first one.
 * Metadata answers use it, so that they report only what this node has applied. Any thread. */
struct image *wiring_image(struct wiring *w);
/* Returns true if the image has the registration of this process, and is not below the floor
 * (level.h). An older image, which is seen while the log is replayed, may not have all topics yet.
 * Any thread. */
bool wiring_is_complete(const struct wiring *w, const struct image *img);
/* Returns the index of the image whose roles are taken over, -1 before the first one. Any
 * thread. */
int64_t wiring_index(const struct wiring *w);
/* The same, but -1 until the metadata knows which logs this node found damaged at its start, and
 * how far the others go. A broker that is unfenced earlier could be elected without its records. */
int64_t wiring_ready_index(const struct wiring *w);

/* Returns true if this broker was fenced so recently that Metadata still lists it. Any thread. */
bool wiring_left_lately(struct wiring *w, int32_t node_id);

/* The callback replicas_callbacks.propose_isr. Any thread. */
void wiring_propose_isr(struct wiring *w, const struct isr_proposal *proposal);
/* Returns how often the ISR of a partition that this node leads has become smaller and larger. Any
 * thread. */
void wiring_isr_changes(const struct wiring *w, int64_t *shrinks, int64_t *expands);
/* The callback replicas_callbacks.roles_due. Any thread. */
void wiring_roles_due(struct wiring *w);
/* The callback replicas_callbacks.replica_failed. Any thread. */
void wiring_replica_failed(struct wiring *w, struct uuid topic_id, int32_t partition, bool serves);
