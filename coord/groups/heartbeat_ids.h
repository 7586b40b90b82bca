/* The ids in a heartbeat of a consumer group, a share group or a streams group. Pure. */
#pragma once

#include "proto/base/slice.h"

/* Returns Apache Kafka's sentence for the first one that is blank, or NULL. A null one is fine. */
static inline const char *heartbeat_ids_check(struct slice member, struct slice group,
                                              struct slice instance, struct slice rack)
{
    if (slice_is_blank(member))
        return "MemberId can't be empty.";
    if (slice_is_blank(group))
        return "GroupId can't be empty.";
    if (slice_is_blank(instance))
        return "InstanceId can't be empty.";
    return slice_is_blank(rack) ? "RackId can't be empty." : nullptr;
}
