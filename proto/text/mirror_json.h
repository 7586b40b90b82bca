/* A mirror as JSON, for the command line and the console. */
#pragma once

#include "proto/base/buffer.h"
#include "proto/messages.h"

/* The subject of the trouble by which a site that has no mirror knows of two writers. */
#define MIRROR_OTHER_SITE "the other site"

/* A topic that would follow is "paused" while its whole mirror is. */
struct slice mirror_topic_state(const struct describe_mirrors_mirror *m,
                                const struct describe_mirrors_topic *topic);
/* Appends an object. Numbers that are not known are null. */
void mirror_json(struct buffer *b, const struct describe_mirrors_mirror *m);
