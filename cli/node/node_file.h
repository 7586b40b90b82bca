/* A node's configuration, as a command names it. The functions return 0, or -errno after logging
 * the reason. */
#pragma once

#include "broker/core/config/config.h"
#include "cli/args.h"

/* Reads the file that is the command's first word, if it has words. Then it reads the environment,
 * and then the --set options. */
[[nodiscard]] int node_file_gather(struct config *c, const struct args *a);
/* Initializes `c`, gathers, and checks. The caller calls config_deinit(), also after an error. */
[[nodiscard]] int node_file_read(struct config *c, const struct args *a);
