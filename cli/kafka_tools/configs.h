/* What the files of kafka-configs share. */
#pragma once

#include "cli/kafka_tools/tool.h"

/* Kafka's numbers. Users, clients and addresses have none, because they have other requests. */
enum resource {
    RESOURCE_NONE = 0,
    RESOURCE_TOPIC = 2,
    RESOURCE_BROKER = 4,
    RESOURCE_LOGGER = 8,
    RESOURCE_CLIENT_METRICS = 16,
    RESOURCE_GROUP = 32
};

enum source {
    SOURCE_TOPIC = 1,
    SOURCE_BROKER,
    SOURCE_ALL_BROKERS,
    SOURCE_FILE,
    SOURCE_DEFAULT,
    SOURCE_LOGGER,
    SOURCE_CLIENT_METRICS,
    SOURCE_GROUP
};

struct entity_type {
    const char *plural; /* the value of --entity-type */
    const char *option; /* the option that names one */
    const char *all;    /* the option for the default of all; NULL: there is no default */
    enum resource resource;
    enum source source; /* of the values that are set for one of them */
    const char *quota;  /* its name in requests about quotas */
};

/* One entity, or a user and a client. */
struct entities {
    struct entity {
        const struct entity_type *type;
        struct slice name; /* null: the default, or all */
        bool is_default;
    } items[2];
    int count;
};

struct configs_changes {
    struct pairs added, deleted;
};

/* Quotas, and the passwords of users. */
[[nodiscard]] int clients_describe(struct tool_call *t, const struct entities *e);
[[nodiscard]] int clients_alter(struct tool_call *t, const struct entities *e,
                                const struct configs_changes *c);
