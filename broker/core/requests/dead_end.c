/* Decides which connections a broker closes while it is left behind. */
#include "broker/core/requests/dead_end.h"

#include "broker/core/requests/dispatch.h"
#include "broker/core/requests/server.h"

/* After how many sessions such a request closes its connection; 0: never. Metadata comes last,
 * because a client that loses it connects to the old leader again before it repeats it. */
static int sessions_for(const struct request *req)
{
    switch (req->header.api_key) {
    case API_PRODUCE:
    case API_FETCH:
    case API_SHARE_FETCH:
    case API_LIST_OFFSETS:
    case API_OFFSET_FOR_LEADER_EPOCH:
    case API_FIND_COORDINATOR:
        return 1;
    case API_METADATA:
    case API_DESCRIBE_TOPIC_PARTITIONS:
        return 2;
    default:
        return handler_administers(req->handler) ? 1 : 0;
    }
}

bool dead_end_sends_away(const struct request *req)
{
    return self_is_left_behind(req->parts->self) && req->conn->proxy == nullptr &&
           !conn_is_of_command(req->conn);
}

bool dead_end_may_close(const struct request *req)
{
    const struct conn *c = req->conn;
    return dead_end_sends_away(req) && !conn_may_be_of_kcat(c) &&
           (!c->has_read || conn_is_of_java(c));
}

bool dead_end_closes(struct request *req)
{
    if (!dead_end_may_close(req))
        return false;
    int64_t kept_ms =
        sessions_for(req) * config_number(req->parts->config, CONFIG_SESSION_TIMEOUT_MS);
    if (kept_ms == 0 || (req->start_us - req->conn->opened_us) / 1000 < kept_ms)
        return false;
    request_reply_silently(req, true);
    return true;
}
