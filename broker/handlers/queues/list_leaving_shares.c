/* ListLeavingShares: a new leader asks whether this node has let go (queues/succession.h). */
#include "broker/core/requests/request.h"
#include "broker/features/queues/succession.h"
#include "broker/node.h"

HANDLER(list_leaving_shares)
{
    thread_assert(&NET);
    succession_answer(req->node->subsystems.queues, &req->arena, out);
    request_reply(req);
}
