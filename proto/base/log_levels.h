/*
 * Log levels by name, which may change at run time. The name of a logger is one of
 *
 *   a component, as log lines show it    fetchers
 *   a folder of the source, with dots    replication, broker.cluster
 *   root
 *
 * Files and folders that have moved keep their names (log_names.def).
 * For a file, the most exact name that has a level counts. Any thread may call these functions.
 */
#pragma once

#include "proto/base/logging.h"
#include "proto/base/slice.h"

#define LOG_ROOT SLICE("root")

const char *log_level_name(enum log_level level);
/* Reads one of Kafka's names. TRACE is DEBUG here, and FATAL is ERROR. Returns -1 for others. */
int log_level_read(struct slice text);

bool log_levels_has(struct slice name);
/* With -1 the logger has no level of its own any more. The root always keeps one. An unknown name
 * changes nothing. */
void log_levels_set(struct slice name, int level);
/* Calls each() with every name, which stays valid, and its level in force. */
void log_levels_each(void (*each)(void *arg, struct slice name, enum log_level level), void *arg);
