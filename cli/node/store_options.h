/* The options of commands that name a store by its URL. The functions return an exit status. */
#pragma once

#include "broker/features/backup/restore.h"
#include "cli/args.h"

/* Reads --store-config, and the environment. The caller calls config_deinit(), also after an
 * error. */
[[nodiscard]] int store_config_read(struct config *c, const struct args *a);
/* Reads a time. If the option was not given, *ms stays. */
[[nodiscard]] int store_time_read(const struct args *a, const char *option, int64_t *ms);
/* Whether --accept has this name, or the older option for it was given. */
bool restore_accepts(const struct args *a, const char *name);
/* Refuses names in --accept that the command does not have. */
[[nodiscard]] int restore_accepts_check(const struct args *a);
/* Reads --at, --cluster, --owner, and what --accept says of the choice. */
[[nodiscard]] int restore_choice_read(struct restore_choice *choice, const struct args *a);
