/* Where a broker's setting gets its value from, under any of its names. It is what DescribeConfigs
 * reports. Pure. */
#pragma once

#include "broker/core/config/config.h"

/* Finds all layers that give this setting a value, the one in force first: this broker's, that of
 * all brokers, the file's, the default. Each has the name and the unit under which it was set, so
 * log.retention.ms may begin with log.retention.hours=72. `initial` is the default under the
 * setting's first name. `img` may be NULL. Returns their number. For TOPIC_UNCLEAN_ELECTION, this
 * broker's value and the file's come last. */
int broker_layers(const struct config *c, const struct image *img, struct slice name,
                  struct slice initial, struct topic_config_layer layers[TOPIC_CONFIG_LAYERS_MAX]);
/* Converts a value from the unit of one name to that of another name of the same setting. Returns a
 * null slice if it is no whole number there. */
struct slice broker_value_convert(struct slice value, struct slice from, struct slice to,
                                  struct arena *arena);

/* A further name of a setting, such as log.retention.hours. */
struct broker_synonym {
    struct slice name;
    enum config_key key;
    enum config_type type;
};

/* Finds the next of them; *at begins with 0. Returns false at the end. */
bool broker_synonym_next(int *at, struct broker_synonym *out);
