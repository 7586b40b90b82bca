/* Requests to a group's coordinator wait while it has no lease. */
#include "broker/core/requests/lease_wait.h"

#include "broker/core/config/config.h"
#include "broker/core/requests/dispatch.h"
#include "broker/self.h"

#define WAIT_MS_MAX 10000 /* shorter than the clients' timeouts */
#define LOOK_MS     20

/* Offset commits do not wait, because they could overtake each other. */
static bool waits(int16_t key)
{
    static const int16_t KEYS[] = {API_JOIN_GROUP,
                                   API_SYNC_GROUP,
                                   API_HEARTBEAT,
                                   API_LEAVE_GROUP,
                                   API_DESCRIBE_GROUPS,
                                   API_DELETE_GROUPS,
                                   API_OFFSET_DELETE,
                                   API_STREAMS_GROUP_HEARTBEAT,
                                   API_STREAMS_GROUP_DESCRIBE,
                                   API_CONSUMER_GROUP_HEARTBEAT,
                                   API_CONSUMER_GROUP_DESCRIBE};
    FOR_EACH (known, KEYS, ARRAY_COUNT(KEYS))
        if (*known == key)
            return true;
    return false;
}

void lease_wait_handle(struct request *req)
{
    thread_assert(&NET);
    int64_t session_ms = config_number(req->parts->config, CONFIG_SESSION_TIMEOUT_MS);
    if (waits(req->header.api_key) &&
        self_lease_may_return(req->parts->self, MIN(session_ms, (int64_t)WAIT_MS_MAX)))
        request_when_any(req, LOOK_MS, lease_wait_handle);
    else
        handler_run(req);
}
