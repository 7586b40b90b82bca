/* What a client may see of events. Pure. */
#pragma once

#include "coord/image/acl.h"
#include "proto/text/events_row.h"

/* The rights of one client. */
struct visibility {
    bool (*allows)(const void *arg, enum acl_resource resource, struct slice name,
                   enum acl_operation operation);
    const void *arg;
};

static inline bool visibility_allows(struct visibility s, enum acl_resource resource,
                                     struct slice name, enum acl_operation operation)
{
    return s.allows(s.arg, resource, name, operation);
}

/* Returns what the ACL for a question has to be about. `name` becomes the name that it uses. */
enum acl_resource visibility_resource(struct slice resource, struct slice *name);

/* Takes out of the row what the client may not see. Returns false if that is the whole row. */
[[nodiscard]] bool visibility_reduce(struct visibility s, struct arena *arena,
                                     struct events_row *row);
