/* Runs the calls of a store on threads. */
#include "broker/features/tier/store/pools.h"

#include <errno.h>
#include <stdio.h>

struct task {
    struct pools *pools;
    struct store_call *call;
    enum pools_call kind;
};

static void task_run(void *arg)
{
    struct task task = *(struct task *)arg;
    struct store_call *call = task.call;
    free(arg);
    bool stopped = atomic_load(&task.pools->stopped);
    call->err = stopped ? -ECANCELED : task.pools->run(task.pools, task.kind, call);
    if (call->err == -ECANCELED)
        snprintf(call->reason, sizeof(call->reason), "the node is stopping");
    call->done(call);
}

static void begin(struct task task, enum pool pool)
{
    struct task *copy = mem_alloc(sizeof(*copy));
    *copy = task;
    work_queue_run(task.pools->threads[pool], task_run, copy);
}

static void begin_put(void *arg, struct store_call *call)
{
    begin((struct task){arg, call, POOLS_PUT}, POOL_REST);
}

static void begin_get(void *arg, struct store_call *call)
{
    begin((struct task){arg, call, POOLS_GET}, call->ahead ? POOL_AHEAD : POOL_READ);
}

static void begin_list(void *arg, struct store_call *call)
{
    begin((struct task){arg, call, POOLS_LIST}, POOL_REST);
}

static void begin_delete(void *arg, struct store_call *call)
{
    begin((struct task){arg, call, POOLS_DELETE}, POOL_REST);
}

static void pools_stop(void *arg)
{
    atomic_store(&((struct pools *)arg)->stopped, true);
}

static void pools_free(void *arg)
{
    struct pools *pools = arg;
    FOR_EACH (pool, pools->threads, POOLS)
        work_queue_stop(*pool);
    FOR_EACH (pool, pools->threads, POOLS)
        work_queue_free(*pool);
    pools->free(pools);
}

static int64_t pools_ahead_ms(void *arg)
{
    return atomic_load(&((struct pools *)arg)->ahead_ms);
}

void pools_start(struct pools *pools, struct store_host *out)
{
    for (int pool = 0; pool < POOLS; pool++)
        pools->threads[pool] =
            work_queue_new("store", pool == POOL_AHEAD ? POOL_AHEAD_CALLS : POOL_CALLS);
    *out = (struct store_host){{pools, begin_put, begin_get, begin_list, begin_delete},
                               pools_stop,
                               pools_free,
                               pools_ahead_ms};
}
