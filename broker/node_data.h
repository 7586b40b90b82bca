/*
 * Opens the data of a node: its log folders (replication/) and its part of the metadata quorum
 * (coord/).
 */
#pragma once

#include "broker/node.h"

/* Starts the quorum and opens the log folders, but does not load the logs. Returns 0, or -errno
 * after logging the reason. The callbacks' disk_full and recovery_threads are set here. */
[[nodiscard]] int node_data_open(struct node *n, const struct quorum_callbacks *quorum,
                                 const struct replicas_callbacks *replicas);
/* Logs where the cluster's elections use another setting than the node's file asks for. */
void node_data_warn_overruled(const struct node *n);

/* Creates a folder and its parents. Returns 0, or -errno after logging the reason. */
int node_data_make_dirs(const char *path);
