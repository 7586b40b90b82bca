/*
 * What a mirror remembers in the metadata about its own work, such as the ACLs that it made.
 *
 * An entry is a setting of a resource. Its key is the kind and a hash of the thing. The entries of
 * a mirror are spread over 256 resources, because one holds few.
 */
#pragma once

#include "broker/features/mirror/task/task.h"

enum ledger_kind {
    LEDGER_ACL = 'a',      /* "begun" until the ACL is there, then "made" */
    LEDGER_QUOTA = 'q',    /* the value that was copied last */
    LEDGER_PROMOTED = 'p', /* of a topic's id there, or else its name: it is not copied again */
    LEDGER_FENCE = 'f',    /* of a topic's name: its max.message.bytes there; "": the default */
    LEDGER_BACK = 'b',     /* of a topic's name: `mirror back` writes to the source */
    LEDGER_QUEUE = 'Q',    /* of a share group: its epoch here, as long as no member has come */
    LEDGER_MEMBERS = 'M',  /* of a group: its members here are from before a failback */
    LEDGER_DELETED = 'D',  /* of a group: a failback has deleted offsets of it with a topic */
    LEDGER_START = 'S',    /* of a share-partition: see queue_marks.h */
    LEDGER_GROUP = 'G',    /* of a group: a hash of the settings that were copied last */
    LEDGER_TIER = 'T',     /* of a topic's name: likewise, for the settings of its tier */
};

/* Reads the task's image. Null: there is no entry. */
struct slice ledger_get(struct mirror_task *task, enum ledger_kind kind, struct slice thing);
struct slice ledger_find(const struct image *img, struct slice mirror, enum ledger_kind kind,
                         struct slice thing);
/* Submits the change. A null value removes the entry. */
void ledger_put(struct mirror_task *task, enum ledger_kind kind, struct slice thing,
                struct slice value);
void ledger_clear(struct mirror_task *task);
/* A value that stands for these settings, in any order. Null if there are none. */
struct slice ledger_hash(struct mirror_task *task, const struct image_config *configs,
                         int32_t count);
