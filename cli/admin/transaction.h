/* Questions to transaction coordinators (KIP-664). The functions return an exit status. */
#pragma once

#include "cli/client/cluster.h"

struct transactions {
    VEC(struct listed_transaction {
        int32_t coordinator;
        const struct list_transactions_transaction_state *state;
    })
    list;
};

/* Asks every broker, and fails if one cannot answer. The caller calls vec_deinit(). */
[[nodiscard]] int transactions_list(struct cluster *c, const struct list_transactions_request *in,
                                    struct transactions *out);
/* A list leaves out the ids that the user may not describe, and does not tell. This fails unless
 * the user may describe every id that there can be. */
[[nodiscard]] int transactions_need_all(struct cluster *c);
/* Asks the id's coordinator. */
[[nodiscard]] int transaction_describe(struct cluster *c, struct slice id,
                                       struct cluster_node **coordinator,
                                       const struct describe_transactions_transaction_state **out);
