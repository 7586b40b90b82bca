/*
 * Creates the topics in `create.topics`, on the active controller. It waits until the brokers are
 * there, so that the topics are spread over them. The metadata remembers which topics were made, so
 * that one that is deleted later stays deleted, and one that is added to the list is created.
 *
 * A client may be first, or create a deleted one again. It gets the list's shape, too.
 */
#pragma once

#include <stdatomic.h>

#include "broker/core/config/config.h"
#include "coord/quorum/quorum.h"
#include "proto/reason.h"

struct first_topics {
    const struct config *config;
    struct quorum *quorum;
    int64_t began_ms;
    bool told;         /* the log line that topics cannot be created yet was written */
    bool compared;     /* the topics that were created earlier were compared with the list */
    _Atomic int asked; /* commands without an answer */
};

/* The step that one topic needs. */
enum first_topic_step {
    FIRST_TOPIC_KNOWN,  /* it was created, here or earlier */
    FIRST_TOPIC_NOTE,   /* it exists, and the metadata has to remember that */
    FIRST_TOPIC_CREATE, /* the command is filled in */
    FIRST_TOPIC_WAIT    /* it cannot be created now; the reason is filled in */
};

struct create_topic;
struct first_topic;

/* Replaces each -1 in a command without assignments: by what the list says about its name, or else
 * by the node's default. A command that has nothing but the name gets the list's policy, too, which
 * is stored in `policy`. Pure. */
void first_topic_defaults(const struct config *c, int brokers_count, struct create_topic *command,
                          struct image_config *policy);

/* Returns true if the topic exists, and has not the shape that the list names. Pure. */
bool first_topic_differs(const struct image *img, const struct first_topic *topic);

/* Returns true if the list has this name, and the topic has never existed. Pure. */
bool first_topic_is_coming(const struct config *c, const struct image *img, struct slice name);

/* Decides about one topic. Pure; `command` lacks only the topic's id. `configs` has room for
 * one. */
enum first_topic_step first_topic_decide(const struct config *c, const struct image *img,
                                         const struct first_topic *topic,
                                         struct image_config *configs, struct create_topic *command,
                                         struct reason *reason);

/* Call it again and again on the active controller, on one thread. `f` must live until the quorum
 * has stopped. */
void first_topics_tick(struct first_topics *f, const struct image *img, int64_t now_ms);

/* Returns true while topics of the list do not exist, and have not existed before. Any thread. */
bool first_topics_awaited(const struct config *c, const struct image *img);
