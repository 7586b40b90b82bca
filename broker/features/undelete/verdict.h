/* Whether a deleted topic may come back. Pure. */
#pragma once

#include "broker/core/access/acl/authorizer.h"
#include "coord/image/image_deleted.h"

/* Returns why it cannot be whole, or an empty text.
 * The partitions have the reports of the brokers that answered. A replica that is gone is
 * LOG_DOUBTFUL and empty, as it would be in the election. */
struct slice verdict_on_replicas(const struct image *img, const struct image_topic *topic,
                                 struct arena *arena);
/* Lists the principals that could read it only `now`, or returns an empty text. The rules have only
 * the ACLs of one topic. Any user may be in any group. */
struct slice verdict_on_readers(const struct access_rules *before, const struct access_rules *now,
                                struct arena *arena);
