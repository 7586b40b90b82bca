/* ClusterStatus: a readable report of what this node knows about the cluster. */
#include "broker/node.h"
#include "broker/requests/request.h"
#include "coord/controller/report.h"
#include "coord/controller/restart.h"

HANDLER(cluster_status)
{
    thread_assert(&NET);
    out->text = SLICE("This node does not know its cluster yet.\n");
    if (req->image != NULL && !slice_is_null(req->image->cluster_id)) {
        struct quorum_member *members =
            arena_need(&req->arena, sizeof(*members) * QUORUM_MEMBERS_MAX);
        int count = quorum_members(req->node->quorum, members, QUORUM_MEMBERS_MAX);
        struct quorum_status status;
        struct buffer text = {0};
        quorum_status(req->node->quorum, &status);
        out->well = in->restart_of < 0
                        ? report_write(req->image, &status, members, count, &text)
                        : restart_check(req->image, &status, members, count, in->restart_of, &text);
        out->text = arena_copy(&req->arena, buffer_slice(&text));
        buffer_deinit(&text);
    }
    request_reply(req);
}
