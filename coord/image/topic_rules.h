/* What each kind of topic allows. Settings and ACLs are checked elsewhere. */
#pragma once

#include "coord/image/topic_name.h"

enum topic_kind {
    TOPIC_ORDINARY,
    TOPIC_RESERVED, /* it has the name of an internal topic, but the brokers did not create it */
    TOPIC_OFFSETS,  /* the brokers' __consumer_offsets */
    TOPIC_QUEUES,   /* the brokers' __millrace_queues */
    TOPIC_MIRRORED, /* a mirror's copy: following, paused or stopped */
    TOPIC_CLOSING,  /* a mirror's copy that is about to be promoted */
    TOPIC_SEALED,   /* it is about to become a mirror's copy */
    TOPIC_KINDS
};

enum topic_operation {
    TOPIC_CREATE,
    TOPIC_AUTO_CREATE,
    TOPIC_DELETE,
    TOPIC_ADD_PARTITIONS,
    TOPIC_PRODUCE,
    TOPIC_ADD_TO_TXN,
    TOPIC_WRITE_MARKER,
    TOPIC_DELETE_RECORDS,
    TOPIC_READ_AS_QUEUE,
    TOPIC_TAKE_DEAD_LETTERS,
    TOPIC_USE_IN_STREAMS,
    TOPIC_ENABLE_TIER,
    TOPIC_UPLOAD,
    TOPIC_COPY_BY_MIRROR,
    TOPIC_OPERATIONS
};

enum topic_kind topic_kind_of(const struct image_topic *topic); /* NULL is ordinary */
/* The kind that the name is meant for. Use it where the topic need not exist. */
enum topic_kind topic_kind_of_name(struct slice name);

/* Returns ERR_NONE, or the error for the client. If the refusal has a sentence, *message gets it.
 * `message` may be NULL. */
enum error_code topic_allows(enum topic_kind kind, enum topic_operation operation,
                             struct slice *message);
