/* The registry as a user of the console sees it: schema.registry.url, or else the cluster's own. */
#pragma once

#include "broker/features/schema_client/client.h"
#include "broker/subsystem.h"

enum schema_home { SCHEMAS_NOWHERE, SCHEMAS_OWN, SCHEMAS_EXTERNAL };

struct schema_view {
    const struct services *services;
    struct slice user, groups, address; /* for the ACLs of the own registry */
    bool remembers;                     /* an external registry's answers may be a minute old */
    int64_t deadline_ms;                /* no request begins later */
};

enum schema_home schema_home_of(const struct services *services);
/* The topic's name for sr_decode(). It has the context that the topic's settings name. */
struct slice schema_view_topic(const struct schema_view *view, struct uuid topic_id,
                               struct arena *arena);
/* It borrows the view, and only reads. */
struct sr_client schema_view_client(struct schema_view *view);
