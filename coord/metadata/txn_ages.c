/* One entry for each open transaction that was seen. */
#include "coord/metadata/txn_ages.h"

#include <stdlib.h>

#include "proto/base/check.h"
#include "proto/base/vec.h"

struct seen_txn {
    int64_t start_ms; /* tells this transaction from the next one of the same id */
    int64_t since_ms;
    uint32_t round;
};

void txn_ages_deinit(struct txn_ages *ages)
{
    MAP_FOR_EACH (entry, &ages->seen)
        free(entry->value);
    map_deinit(&ages->seen);
}

void txn_ages_round(struct txn_ages *ages)
{
    VEC(struct slice) over = {0};
    MAP_FOR_EACH (entry, &ages->seen) {
        const struct seen_txn *t = entry->value;
        if (t->round != ages->round)
            vec_push(&over, entry->key);
    }
    FOR_EACH (id, over.items, (ptrdiff_t)over.count)
        free(map_remove(&ages->seen, *id));
    vec_deinit(&over);
    ages->round++;
}

int64_t txn_ages_of(struct txn_ages *ages, struct slice id, int64_t start_ms, int64_t now_ms)
{
    struct seen_txn *t = map_find(&ages->seen, id);
    if (t == nullptr) {
        t = mem_zalloc(sizeof(*t));
        *t = (struct seen_txn){start_ms, now_ms, 0};
        map_put(&ages->seen, id, t);
    } else if (t->start_ms != start_ms) {
        *t = (struct seen_txn){start_ms, now_ms, 0};
    }
    t->round = ages->round;
    return now_ms - t->since_ms;
}
