/* AlterMirror, DescribeMirrors, and MirrorProgress between brokers. broker/features/mirror does the
 * work. */
#include "broker/features/mirror/control.h"
#include "broker/node.h"

HANDLER(alter_mirror)
{
    thread_assert(&NET);
    if (req->image != nullptr) {
        mirror_control_alter(req->node->subsystems.mirror, req);
        return;
    }
    out->error_code = ERR_BROKER_NOT_AVAILABLE;
    request_reply(req);
}

HANDLER(describe_mirrors)
{
    thread_assert(&NET);
    if (req->image != nullptr) {
        mirror_control_describe(req->node->subsystems.mirror, req);
        return;
    }
    out->error_code = ERR_BROKER_NOT_AVAILABLE;
    request_reply(req);
}

HANDLER(mirror_progress)
{
    thread_assert(&NET);
    mirror_control_progress(req->node->subsystems.mirror, in, &req->arena, out);
    request_reply(req);
}
