/* `millrace restore FILE URL`: fills the empty folders of one node from the newest restore point in
 * the store. The other nodes start empty afterwards. */
#pragma once

#include "broker/features/backup/restore.h"

bool from_store_is_url(const char *text);
/* options->dir is the URL. Prints what it did and what comes next, or why it failed. */
int from_store_run(const struct config *c, const struct restore_options *options) MUST_CHECK;
