/* `millrace restore FILE URL`: fills the empty folders of a node from a backup of the cluster, or
 * from a restore point in the tier's store. The other nodes start empty afterwards. */
#pragma once

#include "broker/features/backup/restore.h"

/* Whether it names a store, and not the backup of one node. */
bool from_store_is_url(const char *text);
/* options->dir is the URL. Prints what it did and what comes next, or why it failed. A dry run
 * needs no take_over(), and `c` need not be that of a node then. */
[[nodiscard]] int from_store_run(const struct config *c, const struct restore_options *options);
