/* Makes the tails of one broker (restore_points.h). Each record goes into one tail, or none if an
 * object has it by then. A new leader begins at the head's end, so it needs no other broker's
 * tails. */
#pragma once

#include "replication/tier/restore_points.h"

/* All zero at first. It belongs to one thread. */
struct tails {
    struct map chains; /* struct piece_key -> how far this partition's pieces reach */
    int64_t sent_index;
    /* The tail that is being made: */
    struct restore_object object;
    struct fs_file file; /* its bytes */
    struct buffer list;
    bool has_news; /* it tells more than the last one */
    bool has_more; /* another should follow at once */
};

/* `object` has generation, index, time and node. Read the index after the image that names the
 * leaders. `file` is an empty file, which the caller closes. */
void tails_begin(struct tails *t, const struct restore_object *object, struct fs_file file);
/* Adds a piece if the replica leads in this epoch, and can be read. 0, or -errno of the file. */
int tails_add(struct tails *t, const struct tier_hands *hands, struct replica *r,
              int32_t leader_epoch) MUST_CHECK;
/* Uploads the tail if it has news. After an error, the next one has its records again. */
int tails_send(struct tails *t, const struct tier_hands *hands, const char *prefix,
               struct tier_outcome *outcome) MUST_CHECK;
void tails_deinit(struct tails *t);
