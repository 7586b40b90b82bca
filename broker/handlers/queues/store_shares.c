/* StoreShares: another node sends the state of its share-partitions, or their dead letters. */
#include "broker/core/requests/request.h"
#include "broker/features/queues/queue_states.h"
#include "broker/features/queues/queues.h"
#include "broker/features/queues/state/state_host.h"
#include "broker/node.h"

static void served(void *arg)
{
    request_resume(arg, nullptr, nullptr);
}

HANDLER(store_shares)
{
    thread_assert(&NET);
    request_hold(req);
    queue_states_serve(queues_states(req->node->subsystems.queues),
                       &(struct state_call){in, out, &req->arena, served, req});
}
