/* Decides which requests wait, and runs them afterwards. */
#include "broker/core/requests/request_gate.h"

#include "broker/core/cluster/gathering.h"
#include "broker/core/requests/dispatch.h"
#include "broker/core/requests/server.h"
#include "coord/quorum/quorum.h"
#include "proto/base/clock.h"

constexpr int WAIT_MS_MAX = 10000; /* shorter than the clients' timeouts */
constexpr int LOOK_MS = 20;

static bool is_among(int16_t key, const int16_t *keys, size_t count)
{
    FOR_EACH (known, keys, count)
        if (*known == key)
            return true;
    return false;
}

/* --- The lease --- */

/* Offset commits do not wait, because they could overtake each other. */
static bool needs_lease(int16_t key)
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
    return is_among(key, KEYS, ARRAY_COUNT(KEYS));
}

static void lease_await(struct request *req)
{
    thread_assert(&NET);
    int64_t session_ms = config_number(req->parts->config, CONFIG_SESSION_TIMEOUT_MS);
    if (needs_lease(req->header.api_key) &&
        self_lease_may_return(req->parts->self, MIN(session_ms, (int64_t)WAIT_MS_MAX)))
        request_when_any(req, LOOK_MS, lease_await);
    else
        handler_run(req);
}

/* --- The start --- */

/* Brokers send some of these to each other. The CONTROLLER port and the console are for nodes and
 * operators. */
static bool never_waits(const struct request *req) ON(NET)
{
    static const int16_t KEYS[] = {API_PRODUCE,           API_FETCH,
                                   API_LIST_OFFSETS,      API_OFFSET_FOR_LEADER_EPOCH,
                                   API_DESCRIBE_LOG_DIRS, API_ALTER_REPLICA_LOG_DIRS,
                                   API_SASL_HANDSHAKE,    API_SASL_AUTHENTICATE};
    return is_among(req->header.api_key, KEYS, ARRAY_COUNT(KEYS)) ||
           req->handler->flags != HANDLER_PUBLIC || req->conn->proxy != nullptr ||
           listener_is_controller(req->conn->listener);
}

/* Loading the logs can take minutes, and `doctor` has to be able to say so. The commands that
 * report on the cluster call themselves version 1, as all commands of earlier releases do. */
static bool awaits_start(const struct request *req) ON(NET)
{
    const struct self *self = req->parts->self;
    if (atomic_load(&self->cluster_start) == CLUSTER_STARTED)
        return false;
    return !atomic_load(&self->fenced) || !conn_is_of_command(req->conn) ||
           strcmp(req->conn->software_version, "1") != 0 || handler_administers(req->handler);
}

static void start_look(struct request *req);

static bool earlier_awaits_start(const struct request *req) ON(NET)
{
    for (struct list *l = req->link.prev; l != &req->conn->requests; l = l->prev)
        if (CONTAINER_OF(l, struct request, link)->ready == start_look)
            return true;
    return false;
}

static void start_look(struct request *req)
{
    thread_assert(&NET);
    image_unref(req->image);
    req->image = quorum_image(req->parts->quorum);
    request_gate_pass(req);
}

/* While a controller answers this broker, its metadata tells that nobody serves yet. */
static bool holds_in_vain(const struct request *req)
{
    return clock_monotonic_us() - req->start_us >= GATHERING_HOLD_MS * 1000 &&
           deadline_late_ms(&req->parts->self->lease) >= GATHERING_HOLD_MS;
}

void request_gate_pass(struct request *req)
{
    if (never_waits(req) || !(awaits_start(req) || earlier_awaits_start(req)))
        lease_await(req);
    else if (holds_in_vain(req))
        request_refuse(req, nullptr);
    else
        request_when_any(req, LOOK_MS, start_look);
}

int request_gate_brokers_expected(const struct request *req)
{
    struct quorum_status status;
    quorum_status(req->parts->quorum, &status);
    return gathering_expected(req->parts->config, status.voters_count);
}

bool request_gate_awaits_brokers(const struct request *req, int replicas)
{
    int64_t started_ms = atomic_load(&req->parts->self->started_ms);
    if (req->image == nullptr ||
        (started_ms != 0 && clock_monotonic_ms() - started_ms >= GATHERING_LATE_MS))
        return false;
    return gathering_lacks(req->image, request_gate_brokers_expected(req), replicas);
}
