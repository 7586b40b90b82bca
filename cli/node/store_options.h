/* The options of commands that name a store by its URL. The functions return an exit status. */
#pragma once

#include "broker/features/backup/restore.h"
#include "cli/args.h"

/* Reads --store-config, and the environment. The caller calls config_deinit(), also after an
 * error. */
int store_config_read(struct config *c, const struct args *a) MUST_CHECK;
/* Reads --at, --owner and --skip-damaged. */
int restore_choice_read(struct restore_choice *choice, const struct args *a) MUST_CHECK;
