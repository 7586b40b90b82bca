/* AwaitImage: another node asks this one to answer once it has applied an image. Answers to changes
 * of the metadata wait for this (barrier.h). */
#include "broker/core/requests/request.h"
#include "broker/node.h"

static void caught_up(struct request *req)
{
    thread_assert(&NET);
    struct await_image_response *out = req->out;
    struct quorum_status status;
    quorum_status(req->node->quorum, &status);
    out->applied_index = status.applied_index;
    out->is_voter = quorum_status_votes(&status, req->node->self.id);
    request_reply(req);
}

HANDLER(await_image)
{
    thread_assert(&NET);
    request_when_applied(req, in->index, caught_up);
}
