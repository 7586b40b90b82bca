/*
 * Brings StoreShares to a partition's leader, which may be this node. There is one connection to
 * each other broker.
 */
#pragma once

#include "broker/features/queues/state/state_host.h"

struct home_routes {
    const struct homes_parts *parts;
    struct net_thread *thread;
    struct home_host *host;
    struct peers *peers; /* of its own, because answers wait for a disk */
};

void home_routes_init(struct home_routes *rs, const struct homes_parts *parts,
                      struct net_thread *thread, struct home_host *host);
/* Call it after home_routes_prune() has given up all calls. */
void home_routes_deinit(struct home_routes *rs);

/* `out` is valid during the call. If the leader did not answer, its error is
 * ERR_NETWORK_EXCEPTION. After every error the request may have been carried out. */
typedef void home_answered(void *arg, const struct store_shares_response *out);

/* `in` must stay until answered(), which comes once, and never before this function returns. */
void home_routes_send(struct home_routes *rs, const struct image_broker *leader,
                      const struct store_shares_request *in, home_answered *answered, void *arg)
    ON(NET);
/* Says what an error of an answer means for the partition, as part of a sentence. */
const char *home_error_text(enum error_code err);
/* Gives up the calls to fenced brokers, because others lead now. With NULL, it gives up all. */
void home_routes_prune(struct home_routes *rs, const struct image *img) ON(NET);
