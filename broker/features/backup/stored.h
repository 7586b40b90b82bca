/* The store, for commands that run beside a node or without one. Failures are printed. */
#pragma once

#include "broker/features/tier/store/store_open.h"
#include "coord/database/point_file.h"
#include "replication/tier/restore_points.h"

#define BACKUPS_FOLDER "backups/" /* in a cluster's folder */

/* All zero at first. It must not move afterwards. */
struct stored {
    struct config config; /* borrows its texts */
    char url[FS_PATH_MAX + 8];
    struct store_host host;
    struct tier_hands hands;
    /* The cluster's folder, or that of its backups; the caller sets it. */
    char prefix[TIER_PREFIX_SIZE + sizeof(BACKUPS_FOLDER)];
    struct tier_outcome outcome;
    bool is_quiet;      /* failures to read are not printed */
    struct map listed;  /* ids of topics */
    struct map objects; /* struct piece_key -> struct stored_entries */
};

struct stored_keys {
    VEC(struct store_key) list;
};

struct stored_entries {
    VEC(struct tier_entry) list;
};

/* Call stored_close() afterwards, also after an error. */
int stored_open(struct stored *s, const struct config *c) MUST_CHECK;
/* The same for another URL than the settings name, or for a folder's path. */
int stored_open_url(struct stored *s, const struct config *c, const char *url) MUST_CHECK;
void stored_close(struct stored *s);
/* Prints the outcome's reason, unless `err` is 0. Returns `err`. */
int stored_report(const struct stored *s, int err);

/* Whether the error of a call is that of the whole store, and not of one object. */
bool stored_is_down(int err);

/* Prints nothing. The caller frees call->bytes. */
int stored_get(struct stored *s, struct store_call *call) MUST_CHECK;
/* What is directly below a folder. */
int stored_list(struct stored *s, const char *folder, struct stored_keys *out) MUST_CHECK;
/* Lists the objects of the tiered ones among these logs, several topics at a time. */
int stored_list_objects(struct stored *s, const struct point_log *logs, size_t count) MUST_CHECK;
/* The objects and pages that it found with their whole size, by their end offsets. */
struct stored_entries stored_objects(const struct stored *s, const struct point_log *log);
/* Decrypts a point's metadata into a file. -EBADMSG: the key is wrong, or it is damaged. */
int stored_get_point(struct stored *s, const struct restore_object *point,
                     const char *path) MUST_CHECK;
/* Reads a point through a file in `scratch`. The caller calls point_file_deinit(). */
int stored_read_point(struct stored *s, const struct restore_object *point, const char *scratch,
                      struct point_file *out) MUST_CHECK;
int stored_delete(struct stored *s, const struct restore_objects *objects) MUST_CHECK;
/* remote.storage.restore.key, or "". */
const char *stored_secret(const struct stored *s);
/* Raises *generation to the newest one that has marked the store. */
int stored_generation(struct stored *s, int64_t *generation) MUST_CHECK;
/* The cluster's points and tails, without those of a restore that was taken back. */
int stored_list_points(struct stored *s, struct restore_objects *out) MUST_CHECK;
/* NULL: there is none. */
const struct restore_object *stored_newest_point(const struct restore_objects *all);
