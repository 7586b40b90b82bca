/*
 * Settings of a node that can change while it runs (Kafka's DynamicBrokerConfig). This broker's own
 * value wins, then the cluster-wide default, then the node's file. Settings that topics inherit are
 * in topic_settings.h.
 */
#pragma once

#include "broker/core/config/config.h"
#include "coord/image/image.h"
#include "coord/metadata/command.h"
#include "proto/errors.h"
#include "proto/reason.h"

bool node_setting_is_dynamic(struct slice name);
/* Returns ERR_INVALID_REQUEST with the reason if the value is invalid, or if it changes a number of
 * threads by more than Kafka allows in one step. */
enum error_code node_setting_check(const struct config *c, const struct image *img, bool everywhere,
                                   const struct command_config_op *op, struct reason *reason);
/* Return the current value. `img` may be NULL: then it is the one in the node's file. */
int64_t node_setting_number(const struct config *c, const struct image *img, enum config_key key);
struct slice node_setting_text(const struct config *c, const struct image *img,
                               enum config_key key);
/* Returns num.network.threads, or if that is 0 the processors that the node may use. */
int node_network_threads(const struct config *c, const struct image *img);
