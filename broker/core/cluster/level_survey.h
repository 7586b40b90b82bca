/* Asks the nodes that only vote whether they know a level. The metadata has the levels of brokers
 * only, and a node exits at a level that it does not know. The image may be old, so every member of
 * the quorum that it does not have as a broker is asked. */
#pragma once

#include "broker/core/cluster/peers.h"
#include "coord/quorum/quorum.h"
#include "proto/reason.h"

struct level_survey {
    /* The caller sets these, and keeps the struct and the image until done() is called. */
    int level;
    const struct image *img;
    void (*done)(void *arg);
    void *arg;

    struct reason reason; /* the result; "": the level may be raised */
    struct quorum_status status;
    int silent; /* voters */
};

void level_survey_begin(struct level_survey *s, struct quorum *quorum, struct peers *peers,
                        struct net_thread *thread, int32_t own_id) ON(NET);
