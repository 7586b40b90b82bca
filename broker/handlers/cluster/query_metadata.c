/* QueryMetadata: `millrace cluster sql` from another machine. The tables show all topics, groups
 * and settings, whatever their ACLs. A user who may ALTER the cluster could create those ACLs
 * anyway. */
#include "broker/node.h"
#include "broker/observe/inspect/inspector.h"
#include "coord/database/query.h"

static void fill(struct request *req)
{
    const struct query_metadata_request *in = req->in;
    struct query_metadata_response *out = req->out;
    struct slice path = arena_printf(&req->arena, "%s/metadata.db", req->node->quorum_dir);
    struct slice query = arena_printf(&req->arena, SLICE_FMT, SLICE_ARG(in->query));
    struct buffer result = {0}, why = {0};
    out->error_code =
        (int16_t)query_run((const char *)path.data, (const char *)query.data, &result, &why);
    if (out->error_code == ERR_NONE)
        out->result = arena_copy(&req->arena, buffer_slice(&result));
    else
        out->error_message = arena_copy(&req->arena, buffer_slice(&why));
    buffer_deinit(&result);
    buffer_deinit(&why);
}

HANDLER(query_metadata)
{
    thread_assert(&NET);
    if (req->image == nullptr)
        out->error_code = ERR_NOT_CONTROLLER;
    else if (in->query.size > 0 && memchr(in->query.data, '\0', in->query.size) != nullptr)
        out->error_code = ERR_INVALID_REQUEST;
    if (out->error_code == ERR_NONE)
        inspector_query(req->node->inspector, req, fill);
    else
        request_reply(req);
}
