/* Reads a node's configuration for a command. */
#include "cli/node/node_file.h"

extern char **environ;

int node_file_gather(struct config *c, const struct args *a)
{
    const char *pair;
    size_t at = 0;
    int rc = a->words.count > 0 ? config_read_file(c, a->words.items[0]) : 0;
    if (rc == 0)
        rc = config_read_environment(c, environ);
    while (rc == 0 && (pair = arg_next(a, "set", &at)) != nullptr)
        rc = config_set(c, pair);
    return rc;
}

int node_file_read(struct config *c, const struct args *a)
{
    config_init(c);
    int rc = node_file_gather(c, a);
    return rc == 0 ? config_check(c) : rc;
}
