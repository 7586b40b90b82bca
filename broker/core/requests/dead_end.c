/* Decides which connections a broker closes while it is left behind. */
#include "broker/core/requests/dead_end.h"

#include "broker/core/requests/server.h"
#include "proto/base/clock.h"

/* After how many sessions such a request closes its connection; 0: never. Metadata comes last,
 * because a client that loses it connects to the old leader again before it repeats it. */
static int sessions_for(int16_t key)
{
    switch (key) {
    case API_PRODUCE:
    case API_FETCH:
    case API_SHARE_FETCH:
    case API_LIST_OFFSETS:
    case API_OFFSET_FOR_LEADER_EPOCH:
    case API_FIND_COORDINATOR:
        return 1;
    case API_METADATA:
        return 2;
    default:
        return 0;
    }
}

bool dead_end_sends_away(const struct request *req)
{
    return self_is_left_behind(req->parts->self) && req->conn->proxy == NULL &&
           !conn_is_of_command(req->conn);
}

bool dead_end_closes(struct request *req)
{
    if (!dead_end_sends_away(req))
        return false;
    int64_t kept_ms = sessions_for(req->header.api_key) *
                      config_number(req->parts->config, CONFIG_SESSION_TIMEOUT_MS);
    if (kept_ms == 0 || clock_monotonic_ms() - kept_ms < req->conn->served_ms)
        return false;
    request_reply_silently(req, true);
    return true;
}

void dead_end_note_fetch(struct conn *c, bool has_records)
{
    c->served_ms = has_records ? INT64_MAX : MIN(c->served_ms, clock_monotonic_ms());
}
