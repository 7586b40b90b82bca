/* The transactions that one pass of the cleaner finds. */
#include "replication/log/cleanup/compact_txns.h"

#include <stdlib.h>

#include "proto/base/order.h"

struct compact_aborted {
    struct aborted_txn txn;
    bool met; /* this pass has found a batch of it */
};

ORDER_BY(by_first_offset, struct aborted_txn, first_offset)

void compact_txns_init(struct compact_txns *t, const struct aborted_txn *aborted, size_t count,
                       int64_t from)
{
    *t = (struct compact_txns){0};
    FOR_EACH (txn, aborted, (ptrdiff_t)count)
        if (txn->last_offset >= from)
            vec_push(&t->aborted, *txn);
    vec_sort(&t->aborted, by_first_offset);
}

void compact_txns_deinit(struct compact_txns *t)
{
    MAP_FOR_EACH (entry, &t->ongoing_aborted)
        free(entry->value);
    map_deinit(&t->ongoing_aborted);
    map_deinit(&t->ongoing_committed);
    vec_deinit(&t->aborted);
}

static void meet_up_to(struct compact_txns *t, int64_t offset)
{
    for (; t->next < t->aborted.count && t->aborted.items[t->next].first_offset <= offset;
         t->next++) {
        struct aborted_txn txn = t->aborted.items[t->next];
        if (map_find(&t->ongoing_aborted, MAP_KEY(txn.producer_id)) != nullptr)
            continue;
        struct compact_aborted *ongoing = mem_zalloc(sizeof(*ongoing));
        ongoing->txn = txn;
        map_put(&t->ongoing_aborted, MAP_KEY(txn.producer_id), ongoing);
    }
}

bool compact_txns_data(struct compact_txns *t, const struct batch_header *h)
{
    int64_t id = h->producer_id;
    meet_up_to(t, batch_last_offset(h));
    if (!batch_is_transactional(h))
        return false;
    struct compact_aborted *ongoing = map_find(&t->ongoing_aborted, MAP_KEY(id));
    if (ongoing != nullptr)
        ongoing->met = true;
    else
        map_put(&t->ongoing_committed, MAP_KEY(id), t);
    return ongoing != nullptr;
}

bool compact_txns_control(struct compact_txns *t, const struct batch_header *h, struct slice batch,
                          struct aborted_txn *retained)
{
    int64_t id = h->producer_id;
    struct control_record marker;
    *retained = (struct aborted_txn){.producer_id = -1};
    meet_up_to(t, batch_last_offset(h));
    if (h->records_count == 0)
        return true; /* it was cleaned before */
    if (batch_control_decode(batch, &marker) != 0)
        return false;
    if (marker.type == CONTROL_COMMIT)
        return map_remove(&t->ongoing_committed, MAP_KEY(id)) == nullptr;
    if (marker.type != CONTROL_ABORT)
        return false;
    struct compact_aborted *ongoing = map_remove(&t->ongoing_aborted, MAP_KEY(id));
    bool met = ongoing != nullptr && ongoing->met;
    if (met)
        *retained = ongoing->txn;
    free(ongoing);
    return !met;
}
