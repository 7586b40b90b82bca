/*
 * The settings of topics: names, types, defaults, allowed values, and the layers that a value can
 * come from.
 *
 *   topic's own  >  cluster-wide (dynamic)  >  this node's file (static)  >  built-in default
 *
 * Names, types and defaults are those of Apache Kafka 4.4. Only those with `ours` are not.
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/check.h"
#include "proto/reason.h"

/* Numbers as in DescribeConfigs. */
enum config_type {
    CONFIG_BOOLEAN = 1,
    CONFIG_STRING = 2,
    CONFIG_INT = 3,
    CONFIG_LONG = 5,
    CONFIG_DOUBLE = 6,
    CONFIG_LIST = 7,
    CONFIG_PASSWORD = 9
};

enum config_source {
    CONFIG_SOURCE_TOPIC = 1,
    CONFIG_SOURCE_DYNAMIC_BROKER = 2,
    CONFIG_SOURCE_DYNAMIC_DEFAULT_BROKER = 3,
    CONFIG_SOURCE_STATIC_BROKER = 4,
    CONFIG_SOURCE_DEFAULT = 5,
    CONFIG_SOURCE_BROKER_LOGGER = 6,
    CONFIG_SOURCE_CLIENT_METRICS = 7,
    CONFIG_SOURCE_GROUP = 8
};

struct topic_config {
    const char *name;
    enum config_type type;
    const char *default_value;
    /* The broker settings that give this setting's value where the topic does not set it, separated
     * by spaces, the strongest first. Each is "name", or "name*milliseconds per unit". NULL:
     * none. */
    const char *server_names;
    int64_t min;
    int64_t max;
    const char *values; /* allowed words, separated by spaces; NULL: any */
    const char *documentation;
    bool ours; /* Kafka does not have this setting */
};

extern const struct topic_config topic_configs[]; /* sorted by name */
extern const int topic_configs_count;

#define TOPIC_MIN_ISR       "min.insync.replicas"
#define TOPIC_DELETE_ENABLE "delete.topic.enable"
/* Every node runs the elections by itself, and all must get the same result. So a value in a node's
 * file or for one broker does not count for this setting. */
#define TOPIC_UNCLEAN_ELECTION "unclean.leader.election.enable"

/* Whether clients are shown this setting. One that Kafka does not have, and that no broker setting
 * gives a value, is shown only where it is set. */
bool topic_config_is_shown(const struct topic_config *config, const struct image_topic *topic);
/* NULL when there is no such topic setting. */
const struct topic_config *topic_config_find(struct slice name);
/* Finds a topic setting by the name of a broker setting. log.retention.hours gives retention.ms,
 * and *unit is the number of milliseconds in an hour. *unit is 1 when no conversion is needed. */
const struct topic_config *topic_config_find_server(struct slice server_name, int64_t *unit);

/* Checks type, bounds and allowed words. Every node has to find the same for the same topic, so
 * what is allowed must not change without a new level (level.h). */
bool topic_config_allows(const struct topic_config *config, struct slice value);
/* Reads a boolean setting, which may have any letter case. */
bool topic_config_is_true(struct slice value);
/* ERR_INVALID_CONFIG with a sentence in reason. A null value is refused. */
enum error_code topic_config_check(const struct topic_config *config, struct slice value,
                                   struct reason *reason);
/* The same, by the setting's name. */
enum error_code topic_config_check_named(struct slice name, struct slice value,
                                         struct reason *reason);
/* Checks a cluster-wide broker setting. Only settings that topics inherit are checked; any other is
 * accepted. */
enum error_code server_config_check_named(struct slice name, struct slice value,
                                          struct reason *reason);

/* The node whose own settings count, too. */
struct config_node {
    int32_t node_id;
    /* The value of a broker setting in this node's file; a null slice when it is not set. */
    struct slice (*static_value)(void *arg, const char *server_name);
    void *arg;
};

constexpr int TOPIC_CONFIG_LAYERS_MAX = 16;

struct topic_config_layer {
    const char *name; /* of the setting on this layer, not NUL-terminated */
    size_t name_size;
    struct slice value; /* points into the image, the static value or `text` */
    enum config_source source;
    char text[24]; /* room for a converted value */
};

/* Finds all layers that give a value, the one in force first, and returns their number. There is
 * always at least the built-in default. topic may be NULL. node may be NULL, too: then only what
 * the whole cluster agrees on counts. `layers` must not move while values are used. */
int topic_config_layers(const struct image *img, const struct image_topic *topic,
                        const struct topic_config *config, const struct config_node *node,
                        struct topic_config_layer layers[TOPIC_CONFIG_LAYERS_MAX]);

/* The value in force, as a number or a boolean (0, 1). The setting must exist. */
int64_t topic_config_number(const struct image *img, const struct image_topic *topic,
                            const char *name, const struct config_node *node);
/* True when the topic or the cluster gives the setting a value. */
bool topic_config_is_set(const struct image *img, const struct image_topic *topic,
                         const char *name);
/* True when a list setting such as cleanup.policy has this word. */
bool topic_config_list_has(const struct image *img, const struct image_topic *topic,
                           const char *name, const char *word, const struct config_node *node);
