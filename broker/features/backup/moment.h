/*
 * One moment of a cluster: a backup (manifest.h), or a restore point in the tier's store. It has
 * the metadata, and knows where the records of each log are. Failures are printed.
 *
 *   moment_find -> moment_load -> moment_gather -> rebuild_plan, rebuild_run for each log
 */
#pragma once

#include "broker/features/backup/places.h"
#include "broker/features/backup/rebuild.h"
#include "broker/features/backup/restore.h"

/* Set the first two fields; the rest is zero at first. It must not move afterwards. */
struct moment {
    struct restore_choice choice;
    bool takes_any_cluster; /* several are no error */
    struct stored stored;
    struct stored_keys clusters; /* the folders of those that the choice allows */
    bool is_backup;
    struct restore_objects all;
    const struct restore_object *point;
    int64_t newest_ms; /* of the tails that it uses */
    char scratch[SCRATCH_SIZE], path[FS_PATH_MAX];
    struct point_file file;
    struct backup_file metadata; /* the same file, for its transactions */
    struct rebuild *logs;        /* one for each of file.logs */
    struct map by_key;           /* struct piece_key -> the same */
    struct downloads downloads;
    struct rebuild_parts parts;
};

/* Opens the store, and lists the cluster's points. Call moment_deinit(), also after an error. */
[[nodiscard]] int moment_find(struct moment *m, const struct config *c, const char *url);
/* Lists the points of another one of m->clusters. */
[[nodiscard]] int moment_enter(struct moment *m, const char *folder);
struct slice moment_cluster_id(const struct moment *m);
/* Chooses the point, and reads it. Temporary files go below `parent`; NULL: TMPDIR. */
[[nodiscard]] int moment_load(struct moment *m, const char *parent);
/* Names what the point lacks. -ENODATA: it is an incomplete backup, and the choice forbids that. */
[[nodiscard]] int moment_check_whole(const struct moment *m);
/* Gives each log its sources and its start. -EBADMSG: the list of a tail is damaged, and the logs
 * have the other sources. */
[[nodiscard]] int moment_gather(struct moment *m);
void moment_deinit(struct moment *m);
