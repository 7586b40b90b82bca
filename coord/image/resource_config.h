/*
 * The settings of groups and of client metrics subscriptions: names, types, defaults and allowed
 * values, as in Apache Kafka 4.4. image_resources.h stores the values.
 */
#pragma once

#include "coord/image/image_resources.h"
#include "coord/image/topic_config.h"
#include "proto/reason.h"

extern const struct topic_config group_configs[]; /* sorted by name */
extern const int group_configs_count;
extern const struct topic_config client_metrics_configs[]; /* sorted by name */
extern const int client_metrics_configs_count;

/* NULL when this kind of resource has no such setting. */
const struct topic_config *resource_config_find(int8_t kind, struct slice name);

/* Errors are Kafka's: ERR_INVALID_CONFIG, but for client metrics ERR_INVALID_REQUEST if the name is
 * unknown or a number is outside of its limits. A kind without a table accepts any setting.
 * broker/core/config/client_match.h checks "match". */
enum error_code resource_config_check(int8_t kind, struct slice name, struct slice value,
                                      struct reason *reason);

/* All layers that give a value, as in topic_config_layers(). The resource's own value comes
 * first. */
int resource_config_layers(const struct image *img, int8_t kind, struct slice resource,
                           const struct topic_config *config, const struct config_node *node,
                           struct topic_config_layer layers[TOPIC_CONFIG_LAYERS_MAX]);

/* The value in force for a group. The setting must exist and be a number or a boolean (0, 1). */
int64_t group_config_number(const struct image *img, struct slice group, const char *name,
                            const struct config_node *node);

/* The duration in a share.auto.offset.reset such as by_duration:PT1H. -1: it has none. */
int64_t share_reset_duration_ms(struct slice value);
