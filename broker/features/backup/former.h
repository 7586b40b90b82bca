/*
 * The cluster that a backup or a restore point was taken from. A restored cluster deletes in the
 * store by its own, older metadata. So it must not take the store from a cluster that still runs.
 */
#pragma once

#include "broker/features/backup/restore.h"

constexpr int FORMER_ADDRESS_SIZE = 280;

/* Asks the brokers that the metadata in `path` names, unless the options say what becomes of the
 * store. `address` gets one that answers, or "". Failures are printed. */
[[nodiscard]] int former_find(const struct restore_options *options, const char *path,
                              const char *cluster_id, char address[FORMER_ADDRESS_SIZE]);
/* The same, but a broker that answers is a failure: -EBUSY. */
[[nodiscard]] int former_check_gone(const struct restore_options *options, const char *path,
                                    const char *cluster_id);
