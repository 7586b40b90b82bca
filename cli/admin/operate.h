/*
 * The commands that ask one Millrace node to report on its cluster, or to change it. They work
 * alike with -b and with a node's file; only the way to connect differs. The functions return the
 * exit status.
 */
#pragma once

#include "cli/args.h"
#include "cli/client/cluster.h"

struct operating {
    struct cluster *cluster; /* its first channel is the connection; NULL: there is none now */
    int (*connect)(struct operating *o);
    const void *arg; /* for connect() */
};

/* Sends a request in its newest version. It connects first if necessary. */
[[nodiscard]] int operate_ask(struct operating *o, int16_t api_key, const void *in, void *out);
/* Prints a result. `ok` is false while something is wrong or unfinished. */
void operate_tell(const struct cluster *c, bool ok, const char *format, ...) PRINTF(3, 4);

int operate_status(struct operating *o);
/* With `waits` it keeps asking, also while the node that it asks restarts. */
int operate_restart_check(struct operating *o, int32_t node_id, bool waits);
/* If this process ends early, the controller continues. A second call shows the progress again. */
int operate_drain(struct operating *o, const char *broker, bool cancel);
int operate_voters(struct operating *o, const char *count);
/* Asks the user first. It refuses a broker that is up. */
int operate_unregister(struct operating *o, const struct args *a, const char *broker);
