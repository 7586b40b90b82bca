/* Asks the voters whether they run, while the controller is silent. */
#include "broker/core/cluster/read_lease.h"

#include <errno.h>
#include <stdlib.h>

#include "coord/controller/controller.h"
#include "proto/base/clock.h"
#include "proto/messages.h"

#define ASK_MS 100 /* several rounds have to fit into one lease */

struct voter {
    struct read_lease *all;
    struct client *client;
    bool under_way;
    int64_t sent_ms;
    int64_t refused_ms; /* when the last request was sent, if it was refused; else 0 */
};

struct read_lease {
    const struct link_parts *parts;
    int64_t session_ms, lease_ms, heartbeat_ms;
    int64_t silent_ms; /* since when this process has run without an answer of a controller */
    int64_t turned_ms, asked_ms;
    struct voter voters[QUORUM_VOTERS_MAX]; /* in the order of quorum_status.voters */
    int voters_count;
};

/* Returns the latest time since which half of the voters or more have refused, or 0. */
static int64_t no_majority_ms(const struct read_lease *r)
{
    int64_t latest_ms = 0;
    FOR_EACH (v, r->voters, r->voters_count) {
        int since = 0;
        FOR_EACH (other, r->voters, r->voters_count)
            since += other->refused_ms >= v->refused_ms;
        if (2 * since >= r->voters_count)
            latest_ms = MAX(latest_ms, v->refused_ms);
    }
    return latest_ms;
}

static void answered(void *arg, int err, const void *response)
{
    (void)response;
    struct voter *v = arg;
    struct self *self = v->all->parts->self;
    v->under_way = false;
    v->refused_ms = err == -ECONNREFUSED ? v->sent_ms : 0;
    int64_t sign_ms = v->refused_ms != 0 ? no_majority_ms(v->all) : 0;
    if (sign_ms != 0 && self_reading(self) == READING_ALL)
        atomic_store(&self->read_lease_end_ms, sign_ms + v->all->lease_ms);
}

static void ask(struct voter *v, int32_t node_id, int64_t now_ms) ON(NET)
{
    const struct link_parts *parts = v->all->parts;
    char host[QUORUM_ADDRESS_SIZE];
    int32_t port;
    if (v->under_way || node_id == parts->self->id ||
        !quorum_address(parts->quorum, node_id, host, &port))
        return;
    if (v->client == NULL)
        v->client = client_new(parts->thread, host, port, parts->tls, "millrace-voter");
    struct api_versions_request in;
    api_versions_request_init(&in);
    v->under_way = true;
    v->sent_ms = now_ms;
    client_log_nothing(v->client);
    client_send(v->client, API_API_VERSIONS, 0, &in, v->all->session_ms, answered, v);
}

static void voters_forget(struct read_lease *r) ON(NET)
{
    FOR_EACH (v, r->voters, r->voters_count) {
        client_free(v->client);
        *v = (struct voter){.all = r};
    }
    r->voters_count = 0;
}

static void voters_ask(struct read_lease *r, int64_t now_ms) ON(NET)
{
    struct quorum_status status;
    quorum_status(r->parts->quorum, &status);
    if (status.voters_count != r->voters_count)
        voters_forget(r);
    r->voters_count = status.voters_count;
    r->asked_ms = now_ms;
    for (int i = 0; i < r->voters_count; i++)
        ask(&r->voters[i], status.voters[i], now_ms);
}

void read_lease_turn(struct read_lease *r)
{
    struct self *self = r->parts->self;
    int64_t now_ms = clock_monotonic_ms();
    /* A process that stood still gets the time to learn what has happened. It may have records that
     * were deleted meanwhile, or ACLs that were changed. */
    if (now_ms - r->turned_ms >= r->session_ms)
        r->silent_ms = now_ms;
    r->turned_ms = now_ms;
    if (now_ms - r->silent_ms >= r->session_ms)
        atomic_store(&self->alone_end_ms, now_ms + r->session_ms);
    if (now_ms - r->silent_ms > r->heartbeat_ms + ASK_MS && now_ms - r->asked_ms >= ASK_MS &&
        self_reading(self) == READING_ALL)
        voters_ask(r, now_ms);
}

void read_lease_heard(struct read_lease *r)
{
    r->silent_ms = clock_monotonic_ms();
    atomic_store(&r->parts->self->read_lease_end_ms, 0);
    atomic_store(&r->parts->self->alone_end_ms, 0);
    voters_forget(r);
}

struct read_lease *read_lease_start(const struct link_parts *parts)
{
    struct read_lease *r = mem_zalloc(sizeof(*r));
    r->parts = parts;
    r->session_ms = config_number(parts->config, CONFIG_SESSION_TIMEOUT_MS);
    r->lease_ms =
        controller_lease_ms(r->session_ms, config_number(parts->config, CONFIG_QUORUM_ELECTION_MS));
    r->heartbeat_ms = MIN(config_number(parts->config, CONFIG_HEARTBEAT_MS), r->lease_ms / 2);
    FOR_EACH (v, r->voters, QUORUM_VOTERS_MAX)
        v->all = r;
    return r;
}

void read_lease_stop(struct read_lease *r)
{
    voters_forget(r);
    free(r);
}
