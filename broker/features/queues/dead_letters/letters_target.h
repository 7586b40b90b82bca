/* Where the dead letters of a share-partition go, by the metadata. Pure. */
#pragma once

#include "broker/features/queues/state/state_reason.h"
#include "broker/subsystem.h"
#include "replication/queues/state_record.h"

enum letters_way {
    LETTERS_SEND,
    LETTERS_NONE,   /* the group wants no letters */
    LETTERS_CREATE, /* their topic has to be created first */
    LETTERS_WAIT
};

struct letters_target {
    enum letters_way way;
    struct slice topic;             /* in the image */
    char reason[CLAIM_REASON_SIZE]; /* for LETTERS_CREATE and LETTERS_WAIT: why they wait */

    /* for LETTERS_SEND */
    struct uuid topic_id;
    int32_t partition;
    const struct image_broker *leader;
    int32_t bytes_max; /* max.message.bytes */
    int8_t codec;      /* compression.type */
    bool copy;
};

void letters_target_find(const struct config *c, const struct image *img,
                         const struct state_key *source, struct letters_target *out);
/* Encodes the command for LETTERS_CREATE. `id` is random. */
void letters_topic_create(const struct config *c, const struct image *img, struct slice topic,
                          struct uuid id, struct buffer *command);
