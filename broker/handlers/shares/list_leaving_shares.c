/* ListLeavingShares: a new leader asks whether this node has let go (shares/succession.h). */
#include "broker/node.h"
#include "broker/requests/request.h"
#include "broker/shares/succession.h"

HANDLER(list_leaving_shares)
{
    thread_assert(&NET);
    succession_answer(req->node->shares, &req->arena, out);
    request_reply(req);
}
