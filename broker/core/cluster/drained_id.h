/*
 * Lets a node with empty folders take the id of a broker that was fully drained. The drained broker
 * itself stays outside, also after a restart.
 */
#pragma once

#include "broker/core/cluster/link.h"

/* Call it when the controller has refused this node's id as drained. Returns true if the node may
 * take the id. It has then asked to end the drain, and a later hello registers it. */
bool drained_id_take(const struct link_parts *parts);
