/* Wakes and waits for reads from the store. */
#include "replication/replicas/reads/tier_reads.h"

#include "proto/base/clock.h"
#include "replication/partition/partition_tier.h"
#include "replication/replicas/replicas_internal.h"

constexpr int WAIT_MS = 15000;
constexpr int AGAIN_MS = 250; /* a load that has failed is only begun again by a read */

void replicas_set_tier(struct replicas *rs, struct tier_reader *reader)
{
    rs->tier = reader;
}

void replicas_tier_loaded(struct replicas *rs, struct uuid topic_id, int32_t index)
{
    struct replica *r = replicas_find(rs, topic_id, index);
    if (r == nullptr)
        return;
    mutex_lock(&r->lock);
    ENTRY(r)->tier_loads++;
    waiters_wake(ENTRY(r), WAIT_TIER_LOAD, ERR_NONE);
    mutex_unlock(&r->lock);
    replica_unref(r);
}

struct sleeper {
    struct waiter waiter;
    struct rest rest;
};

static void sleeper_wake(struct waiter *w, enum error_code err)
{
    (void)err; /* the next read gets it */
    rest_cut(&CONTAINER_OF(w, struct sleeper, waiter)->rest);
}

static enum error_code await_load(struct replica *r, int64_t loads, int64_t began_ms)
{
    struct sleeper s = {.waiter = {.kind = WAIT_TIER_LOAD, .offset = loads, .wake = sleeper_wake}};
    enum error_code err;
    rest_init(&s.rest);
    if (waiter_park(r, &s.waiter, &err))
        (void)rest_for(&s.rest, AGAIN_MS);
    waiter_remove(&s.waiter);
    rest_deinit(&s.rest);
    return clock_monotonic_ms() - began_ms < WAIT_MS ? err : ERR_KAFKA_STORAGE_ERROR;
}

enum error_code replica_read_waiting(struct replica *r, const struct replica_read *in,
                                     struct partition_read *out, int32_t *better)
{
    int64_t began_ms = clock_monotonic_ms();
    enum error_code err;
    while ((err = replica_read(r, in, out, better)) == ERR_NONE && out->tier_pending &&
           (err = await_load(r, out->tier_loads, began_ms)) == ERR_NONE)
        continue;
    return err;
}

enum error_code replica_list_offset_waiting(struct replica *r, int64_t timestamp,
                                            enum partition_read_upto upto,
                                            struct replica_offset *out)
{
    int64_t began_ms = clock_monotonic_ms();
    enum error_code err;
    while ((err = replica_list_offset(r, -1, timestamp, upto, out)) == ERR_NONE &&
           out->tier_pending && (err = await_load(r, out->tier_loads, began_ms)) == ERR_NONE)
        continue;
    return err;
}

int64_t replica_tail(struct replica *r, struct buffer *producers)
{
    mutex_lock(&r->lock);
    bool leads = r->partition != nullptr && partition_role(r->partition) == PARTITION_LEADER;
    int64_t offset = leads ? partition_tail(r->partition, producers) : -1;
    mutex_unlock(&r->lock);
    return offset;
}
