/* The store, for commands that run beside a node or without one. Failures are printed. */
#pragma once

#include "broker/features/tier/store/store_open.h"
#include "replication/tier/restore_points.h"

/* All zero at first. */
struct stored {
    struct store_host host;
    struct tier_hands hands;
    char prefix[TIER_PREFIX_SIZE]; /* the cluster's folder; the caller sets it */
    struct tier_outcome outcome;
};

struct stored_keys {
    VEC(struct store_key) list;
};

struct stored_entries {
    VEC(struct tier_entry) list;
};

/* Call stored_close() afterwards, also after an error. */
int stored_open(struct stored *s, const struct config *c) MUST_CHECK;
void stored_close(struct stored *s);
/* Prints the outcome's reason, unless `err` is 0. Returns `err`. */
int stored_report(const struct stored *s, int err);

/* Prints nothing. The caller frees call->bytes. */
int stored_get(struct stored *s, struct store_call *call) MUST_CHECK;
/* What is directly below a folder. */
int stored_list(struct stored *s, const char *folder, struct stored_keys *out) MUST_CHECK;
/* A partition's objects and pages that have their whole size, and end above an offset. */
int stored_list_entries(struct stored *s, const struct tier_place *place, int64_t above,
                        struct stored_entries *out) MUST_CHECK;
/* Decrypts a point's metadata into a new file. */
int stored_get_point(struct stored *s, const struct config *c, const struct restore_object *point,
                     const char *path) MUST_CHECK;
/* The cluster's points and tails, without those of a restore that was taken back. */
int stored_list_points(struct stored *s, struct restore_objects *out) MUST_CHECK;
/* NULL: there is none. */
const struct restore_object *stored_newest_point(const struct restore_objects *all);
