/* Makes the tails of one broker (restore_points.h). Each record goes into one tail, or none if an
 * object has it by then. A new leader begins at the head's end, so it needs no other broker's
 * tails.
 *
 * A partition whose uploads are far behind leaves its records to them. A few records that wait for
 * long are sent again, so that they do not keep all tails since. */
#pragma once

#include "replication/tier/restore_points.h"

/* All zero at first. It belongs to one thread. */
struct tails {
    struct map chains; /* struct piece_key -> how far this partition's pieces reach */
    int64_t sent_index;
    int64_t sent_bytes;                /* of all tails so far */
    VEC(struct restore_object) needed; /* the tails with records that the next one builds on */
    /* The caller sets these before each tail: */
    const struct tier_options *options;
    int64_t bytes_max; /* one more batch may follow */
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
[[nodiscard]] int tails_add(struct tails *t, const struct tier_hands *hands, struct replica *r,
                            int32_t leader_epoch);
/* Uploads the tail if it has news. After an error, the next one has its records again. */
[[nodiscard]] int tails_send(struct tails *t, const struct tier_hands *hands, const char *prefix,
                             struct tier_outcome *outcome);
/* Whether the store still has all that the next tail builds on. */
bool tails_are_listed(const struct tails *t, const struct restore_objects *all);
/* Afterwards they are as at first. */
void tails_deinit(struct tails *t);
