/* Connects to many addresses at the same time, and asks who is there. So silent brokers cost one
 * timeout together. */
#pragma once

#include "cli/client/cluster.h"

struct visit {
    char *host;
    int32_t port;
    int32_t broker; /* the one that is advertised there; -1: it is a bootstrap address */
    bool done;
    int rc; /* 0, or -errno with the reason in `why` */
    struct buffer why;
    int64_t took_us;
    struct channel *channel;                /* NULL: it failed, or somebody took it */
    struct describe_cluster_response about; /* with the fenced brokers, if it can tell them */
    struct cluster_status_response status;  /* node_id -1: it cannot or may not tell */
    /* private */
    struct arena arena;
    struct login_rules rules;
};

struct visits {
    VEC(struct visit *) all;
};

/* Plans a visit, unless there is one, and returns it. An address that failed is not tried again. */
struct visit *visits_add(struct visits *v, int32_t broker, struct slice host, int32_t port);
/* Makes the visits that are not done. Each step may take timeout_ms. */
void visits_run(struct visits *v, const struct login_rules *rules, int64_t timeout_ms);
void visits_deinit(struct visits *v);
