/* Runs the calls of a store on threads. */
#include "broker/features/tier/store/lanes.h"

#include <errno.h>
#include <stdio.h>

struct task {
    struct lanes *lanes;
    struct store_call *call;
    enum lanes_call kind;
};

static void task_run(void *arg)
{
    struct task task = *(struct task *)arg;
    struct store_call *call = task.call;
    free(arg);
    bool stopped = atomic_load(&task.lanes->stopped);
    call->err = stopped ? -ECANCELED : task.lanes->run(task.lanes, task.kind, call);
    if (call->err == -ECANCELED)
        snprintf(call->reason, sizeof(call->reason), "the node is stopping");
    call->done(call);
}

static void begin(struct task task, enum lane lane)
{
    struct task *copy = mem_alloc(sizeof(*copy));
    *copy = task;
    work_queue_run(task.lanes->threads[lane], task_run, copy);
}

static void begin_put(void *arg, struct store_call *call)
{
    begin((struct task){arg, call, LANES_PUT}, LANE_REST);
}

static void begin_get(void *arg, struct store_call *call)
{
    begin((struct task){arg, call, LANES_GET}, call->ahead ? LANE_AHEAD : LANE_READ);
}

static void begin_list(void *arg, struct store_call *call)
{
    begin((struct task){arg, call, LANES_LIST}, LANE_REST);
}

static void begin_delete(void *arg, struct store_call *call)
{
    begin((struct task){arg, call, LANES_DELETE}, LANE_REST);
}

static void lanes_stop(void *arg)
{
    atomic_store(&((struct lanes *)arg)->stopped, true);
}

static void lanes_free(void *arg)
{
    struct lanes *lanes = arg;
    FOR_EACH (lane, lanes->threads, LANES)
        work_queue_stop(*lane);
    FOR_EACH (lane, lanes->threads, LANES)
        work_queue_free(*lane);
    lanes->free(lanes);
}

static int64_t lanes_ahead_ms(void *arg)
{
    return atomic_load(&((struct lanes *)arg)->ahead_ms);
}

void lanes_start(struct lanes *lanes, struct store_host *out)
{
    for (int lane = 0; lane < LANES; lane++)
        lanes->threads[lane] =
            work_queue_new("store", lane == LANE_AHEAD ? LANE_AHEAD_CALLS : LANE_CALLS);
    *out = (struct store_host){{lanes, begin_put, begin_get, begin_list, begin_delete},
                               lanes_stop,
                               lanes_free,
                               lanes_ahead_ms};
}
