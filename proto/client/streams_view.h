/* Shows a streams group as a consumer group, for programs that list members with partitions. */
#pragma once

#include "proto/messages.h"

/* A member gets the partitions that its active tasks read. Some of them do not exist if the topics
 * of a subtopology are not equally wide. The result is in the arena, and borrows from `group`. */
struct consumer_group_describe_group *streams_as_consumers(
    const struct streams_group_describe_group *group, struct arena *arena);
