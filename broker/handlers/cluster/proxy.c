/* Proxy: the console of another node sends a request of one of its users. */
#include "broker/core/requests/proxy.h"
#include "broker/node.h"

/* Runs on the thread of the user's request. */
static void done(void *arg, const struct proxy_response *answer)
{
    struct request *req = arg;
    struct proxy_response *out = req->out;
    *out = *answer;
    out->frame = arena_copy(&req->arena, answer->frame);
    request_resume(req, nullptr, nullptr);
}

HANDLER(proxy)
{
    thread_assert(&NET);
    request_hold(req);
    proxy_start(req->node->server, in, done, req);
}
