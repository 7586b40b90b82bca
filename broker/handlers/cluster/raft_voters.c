/* AddRaftVoter, RemoveRaftVoter, UnregisterController. The quorum manages its voters by itself. So
 * these requests are refused, as Apache Kafka does with kraft.version 0. */
#include "broker/core/requests/request.h"
#include "broker/node.h"

static bool other_cluster(const struct request *req, struct slice cluster_id)
{
    return !slice_is_null(cluster_id) && req->image != nullptr &&
           !slice_equal(cluster_id, req->image->cluster_id);
}

static bool names_controller_listener(const struct request *req,
                                      const struct add_raft_voter_request *in)
{
    struct slice name = slice_from_text(req->node->config.controller.name);
    for (int i = 0; i < in->listeners_count; i++)
        if (name.size == 0 || slice_equal(in->listeners[i].name, name))
            return true;
    return false;
}

HANDLER(add_raft_voter)
{
    thread_assert(&NET);
    if (other_cluster(req, in->cluster_id)) {
        out->error_code = ERR_INCONSISTENT_CLUSTER_ID;
        out->error_message = SLICE("The given id does not match the cluster id");
    } else if (in->voter_id < 0 || uuid_is_zero(in->voter_directory_id)) {
        out->error_code = ERR_INVALID_REQUEST;
        out->error_message = SLICE("The request did not include a valid voter");
    } else if (!names_controller_listener(req, in)) {
        out->error_code = ERR_INVALID_REQUEST;
        out->error_message = SLICE("There is no endpoint for the controller listener");
    } else {
        out->error_code = ERR_UNSUPPORTED_VERSION;
        out->error_message = SLICE("Voters are added by the cluster itself");
    }
    request_reply(req);
}

HANDLER(remove_raft_voter)
{
    thread_assert(&NET);
    if (other_cluster(req, in->cluster_id)) {
        out->error_code = ERR_INCONSISTENT_CLUSTER_ID;
        out->error_message = SLICE("The given id does not match the cluster id");
    } else if (in->voter_id < 0 || uuid_is_zero(in->voter_directory_id)) {
        out->error_code = ERR_INVALID_REQUEST;
        out->error_message = SLICE("The request did not include a valid voter");
    } else {
        out->error_code = ERR_UNSUPPORTED_VERSION;
        out->error_message = SLICE("Voters are removed by the cluster itself");
    }
    request_reply(req);
}

HANDLER(unregister_controller)
{
    thread_assert(&NET);
    struct quorum_status status;
    quorum_status(req->node->quorum, &status);
    bool known = false;
    for (int i = 0; i < status.voters_count; i++)
        known = known || status.voters[i] == in->controller_id;
    out->error_code = known ? ERR_INVALID_REQUEST : ERR_CONTROLLER_ID_NOT_REGISTERED;
    out->error_message =
        known ? SLICE("A voter of the quorum cannot be unregistered")
              : arena_printf(&req->arena, "Controller ID %d is not currently registered",
                             in->controller_id);
    request_reply(req);
}
