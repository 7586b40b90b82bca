/* Asks all brokers what they still have of deleted topics. */
#pragma once

#include "broker/core/requests/request.h"
#include "coord/image/image_deleted.h"

struct counted_topic {
    const struct deleted_topic *row; /* of req->image */
    /* The census fills the rest. */
    struct image_topic *topic;
    int64_t *bytes;       /* of each partition's largest replica */
    struct slice problem; /* empty: it can come back whole */
};

typedef void census_done(struct request *req, struct counted_topic *topics, int count);

void census_take(struct request *req, struct counted_topic *topics, int count, census_done *done)
    ON(NET);
/* This broker's answer. It reads the disk, so it runs in purger_queue(). */
void census_answer(struct request *req, const struct deleted_replicas_request *in,
                   struct deleted_replicas_response *out);
