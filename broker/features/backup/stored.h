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
[[nodiscard]] int stored_open(struct stored *s, const struct config *c);
/* The same for another URL than the settings name, or for a folder's path. */
[[nodiscard]] int stored_open_url(struct stored *s, const struct config *c, const char *url);
void stored_close(struct stored *s);
/* Prints the outcome's reason, unless `err` is 0. Returns `err`. */
int stored_report(const struct stored *s, int err);

/* Whether the error of a call is that of the whole store, and not of one object. */
bool stored_is_down(int err);

/* Prints nothing. The caller frees call->bytes. */
[[nodiscard]] int stored_get(struct stored *s, struct store_call *call);
/* What is directly below a folder. */
[[nodiscard]] int stored_list(struct stored *s, const char *folder, struct stored_keys *out);
/* Lists the objects of the tiered ones among these logs, several topics at a time. */
[[nodiscard]] int stored_list_objects(struct stored *s, const struct point_log *logs, size_t count);
/* The objects and pages that it found with their whole size, by their end offsets. */
struct stored_entries stored_objects(const struct stored *s, const struct point_log *log);
/* Decrypts a point's metadata into a file. -EBADMSG: the key is wrong, or it is damaged. */
[[nodiscard]] int stored_get_point(struct stored *s, const struct restore_object *point,
                                   const char *path);
/* Reads a point through a file in `scratch`. The caller calls point_file_deinit(). */
[[nodiscard]] int stored_read_point(struct stored *s, const struct restore_object *point,
                                    const char *scratch, struct point_file *out);
[[nodiscard]] int stored_delete(struct stored *s, const struct restore_objects *objects);
/* remote.storage.restore.key, or "". */
const char *stored_secret(const struct stored *s);
/* Raises *generation to the newest one that has marked the store. */
[[nodiscard]] int stored_generation(struct stored *s, int64_t *generation);
/* The cluster's points and tails, without those of a restore that was taken back. */
[[nodiscard]] int stored_list_points(struct stored *s, struct restore_objects *out);
/* NULL: there is none. */
const struct restore_object *stored_newest_point(const struct restore_objects *all);
