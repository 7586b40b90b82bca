/*
 * The backups of one cluster.id in a store: their states, and which of them may be deleted.
 *
 * A history is a row of backups in which each one continues the one before it. Another history
 * begins when the cluster goes back to an earlier backup, or starts empty with the same id.
 */
#pragma once

#include "broker/features/backup/stored.h"

enum catalog_state {
    CATALOG_WHOLE,
    CATALOG_INCOMPLETE, /* it was made without some records (enum manifest_lack) */
    CATALOG_DAMAGED,    /* some of its tails are gone. Only `backup verify` reads them */
    CATALOG_UNREADABLE  /* its point is damaged or archived, or has another key */
};

struct catalog_entry {
    const struct restore_object *point;
    int history; /* from 1 */
    bool is_read;
    /* After catalog_read(): */
    enum catalog_state state;
    int64_t partitions, bytes; /* -1: not known */
    struct map tail_ids;
};

/* Set the first three fields; the rest is zero at first. */
struct catalog {
    struct stored *stored;
    const struct restore_objects *all;
    const char *scratch;
    VEC(struct catalog_entry) list; /* the oldest first */
};

void catalog_fill(struct catalog *c);
/* Downloads the entry's point. It fails only if the store does not answer. */
[[nodiscard]] int catalog_read(const struct catalog *c, struct catalog_entry *e);
const char *catalog_state_name(enum catalog_state state);
void catalog_deinit(struct catalog *c);
/* Prints what a backup or a restore point lacks of one topic, or of all if that is NULL. Returns
 * the number of such partitions. */
int catalog_lacks_tell(const struct point_file *file, const char *topic);

struct catalog_pruning {
    int64_t keep; /* so many of the newest stay, and the last whole one of each history; 0: all */
    int64_t delete_ms; /* the backup of this time goes in any case */
    bool dry_run;
    bool tells; /* prints what goes, and what stays beyond `keep` */
};
/* Deletes backups, and the tails that no other backup needs. Those of an unfinished run stay. */
[[nodiscard]] int catalog_prune(struct stored *s, const char *scratch,
                                const struct catalog_pruning *how);
