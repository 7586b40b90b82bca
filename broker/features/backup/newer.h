/* What the tier's store has beyond a backup. The restored cluster gives up what it does not get. */
#pragma once

#include "broker/features/backup/forks.h"

struct newer {
    /* The caller sets these, and zeroes the others. */
    struct stored *stored;         /* the tier's */
    const struct point_file *file; /* the backup's metadata */
    const char *path;              /* the names of downloaded files begin with it */
    /* Sees the pieces that go on with the backup's logs. May be NULL. */
    void (*each)(void *arg, const struct restore_object *tail, const struct piece *piece);
    void *arg;

    struct restore_objects all;
    struct map ends; /* struct piece_key -> the highest end offset in objects and later tails */
    struct forks forks;
    int64_t marked; /* the newest generation that has marked the store, and was not taken back */
};

/* Lists the objects, and reads the lists of the tails. Prints why it fails. */
[[nodiscard]] int newer_find(struct newer *n);
/* Prints what lies beyond the log_end_offset of each log, and what a later generation has written
 * at lower offsets. Counts those lines. */
int newer_tell(struct newer *n);
void newer_deinit(struct newer *n);
