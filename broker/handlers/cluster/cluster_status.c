/* ClusterStatus: a readable report of what this node knows about the cluster. */
#include <sys/utsname.h>

#include "broker/node.h"
#include "broker/requests/request.h"
#include "broker/why/causes.h"
#include "coord/controller/report.h"
#include "coord/controller/restart.h"

/* Who answers, and what it knows to be wrong. */
static void facts_fill(struct request *req, struct cluster_status_response *out)
{
    struct node *n = req->node;
    struct causes causes = causes_read(req->image, n->self.troubles, &req->arena);
    struct quorum_status status;
    struct utsname system;
    quorum_status(n->quorum, &status);
    out->node_id = n->self.id;
    out->controller_id = status.leader_id;
    out->applied_index = status.applied_index;
    out->causes = causes.rows;
    out->causes_count = causes.count;
    if (n->version != NULL && uname(&system) == 0)
        out->software = arena_printf(&req->arena, "millrace %s on %s %s %s", n->version,
                                     system.sysname, system.release, system.machine);
}

static void causes_append(struct arena *arena, struct cluster_status_response *out)
{
    struct buffer text = {0};
    buffer_append_slice(&text, out->text);
    FOR_EACH (row, out->causes, out->causes_count)
        buffer_printf(&text, "problem   " SLICE_FMT "\n", SLICE_ARG(row->text));
    out->text = arena_copy(arena, buffer_slice(&text));
    out->well = out->well && out->causes_count == 0;
    buffer_deinit(&text);
}

HANDLER(cluster_status)
{
    thread_assert(&NET);
    facts_fill(req, out);
    if (in->brief) {
        request_reply(req);
        return;
    }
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
    if (in->restart_of < 0)
        causes_append(&req->arena, out);
    request_reply(req);
}
