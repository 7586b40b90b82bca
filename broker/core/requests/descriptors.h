/*
 * Shares the process's file descriptors between logs and clients' connections. Connections get what
 * the logs do not need. Some descriptors are always kept free, because the metadata and the logs
 * cannot work without one.
 */
#pragma once

#include "broker/core/config/config.h"

/* Raises the limit of open files to the hard limit. Call it before anything else is opened. */
void descriptors_raise(void);
/* Logs a warning if there are fewer descriptors than max.connections needs. */
void descriptors_tell(const struct config *c);
/* Returns the number of clients' connections for which there are descriptors. */
int64_t descriptors_connections_max(const struct config *c);
/* Returns true if `fd` is one of the last descriptors, which are not for connections. The system
 * always gives out the lowest free number, so a high number means that few are left. */
bool descriptors_is_spare(int fd);
/* How many connections schema.registry.listener may have. */
int descriptors_registry_max(const struct config *c);
