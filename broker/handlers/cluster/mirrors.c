/* AlterMirror, DescribeMirrors, and MirrorProgress between brokers. broker/features/mirror does the
 * work. */
#include "broker/features/mirror/control.h"
#include "broker/node.h"

HANDLER(alter_mirror)
{
    thread_assert(&NET);
    if (req->image != NULL) {
        moving_alter(req->node->moving, req);
        return;
    }
    out->error_code = ERR_BROKER_NOT_AVAILABLE;
    request_reply(req);
}

HANDLER(describe_mirrors)
{
    thread_assert(&NET);
    if (req->image != NULL) {
        moving_describe(req->node->moving, req);
        return;
    }
    out->error_code = ERR_BROKER_NOT_AVAILABLE;
    request_reply(req);
}

HANDLER(mirror_progress)
{
    thread_assert(&NET);
    moving_progress(req->node->moving, in, &req->arena, out);
    request_reply(req);
}
