/*
 * Brokers and log folders that take no new replicas: pure.
 *
 * Cordoned log folders (cordoned.log.dirs, KIP-1066) keep the replicas that they have. A broker all
 * of whose folders are cordoned gets no replicas, so placement has to know them. But only the
 * broker itself knows its folders and its file. It puts both into its settings in the metadata when
 * it starts (broker/core/cluster/cordoning.h).
 *
 * A drained broker is to leave for good: everything moves off it. This is a setting of the broker
 * in the metadata, so it stays when the controller changes. While the setting exists, the broker
 * gets no replicas, and cannot register again once it was unregistered.
 */
#pragma once

#include "coord/image/image.h"

/* A setting of a broker, made by an operator. If it is set, even to an empty list, the broker's
 * file does not count. */
#define CORDONED_LOG_DIRS SLICE("cordoned.log.dirs")
/* Settings of a broker, written by itself: its log folders, and the cordoned folders in its
 * file. */
#define BROKER_LOG_DIRS          SLICE("broker.log.dirs")
#define BROKER_CORDONED_LOG_DIRS SLICE("broker.cordoned.log.dirs")
/* Likewise: the directory.id of each log folder. By them the broker knows that one is gone. */
#define BROKER_LOG_DIR_IDS SLICE("broker.log.dir.ids")

/* A setting of a broker, "true" while it is drained. */
#define BROKER_DRAIN SLICE("broker.drain")
/* Likewise, "false" while balancing owes it replicas (coord/controller/balance.h). */
#define BROKER_SETTLED SLICE("broker.settled")

/* True when this broker is to be drained. */
bool drain_is_wanted(const struct image *img, int32_t node_id);
/* True when the list has this folder or is "*". */
bool cordon_names(struct slice cordoned, struct slice dir);
/* True when the list is "*", or has only folders in `dirs`, each once. */
bool cordon_is_valid(struct slice cordoned, struct slice dirs);
/* True when this broker gets no new replicas. */
bool cordon_is_whole(const struct image *img, int32_t node_id);
