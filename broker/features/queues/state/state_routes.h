/*
 * Brings StoreShares to a partition's leader, which may be this node. There is one connection to
 * each other broker.
 */
#pragma once

#include "broker/features/queues/state/state_host.h"

struct state_routes {
    const struct services *parts;
    struct net_thread *thread;
    struct state_host *host;
    struct peers *peers; /* of its own, because answers wait for a disk */
    struct list sent;    /* the calls to other brokers that have no answer yet */
};

void state_routes_init(struct state_routes *rs, const struct services *parts,
                       struct net_thread *thread, struct state_host *host);
/* Call it after state_routes_prune() has given up all calls. */
void state_routes_deinit(struct state_routes *rs);

/* `out` is valid during the call. If the leader did not answer, its error is
 * ERR_NETWORK_EXCEPTION. After every error the request may have been carried out. */
typedef void state_answered(void *arg, const struct store_shares_response *out);

/* `in` must stay until answered(), which comes once, and never before this function returns. */
void state_routes_send(struct state_routes *rs, const struct image_broker *leader,
                       const struct store_shares_request *in, state_answered *answered, void *arg)
    ON(NET);
/* Says what an error of an answer means for the partition, as part of a sentence. */
const char *state_error_text(enum error_code err);
/* Gives up the calls to a broker if it no longer leads one of their partitions. It may hang or be
 * out of reach. With NULL, it gives up all. */
void state_routes_prune(struct state_routes *rs, const struct image *img) ON(NET);
