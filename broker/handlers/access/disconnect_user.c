/*
 * DisconnectUser, and CloseConnections, which it sends to the other brokers.
 *
 *   close everywhere -> get the newest metadata -> end the tokens -> close everywhere again
 *
 * The first step keeps the user from making more tokens. The last one closes the connections that
 * came in by a token meanwhile.
 */
#include <errno.h>

#include "broker/core/access/principal.h"
#include "broker/core/requests/catch_up.h"
#include "broker/core/requests/login.h"
#include "broker/core/requests/server.h"
#include "broker/handlers/access/user_tokens.h"
#include "broker/node.h"
#include "broker/web_port.h"

constexpr int BROKER_MS = 3000;

/* One pass over all connections. It is in the request's arena. */
struct closing {
    struct request *req;
    struct slice user;
    int32_t *closed; /* a field of the answer */
    int open;        /* threads and brokers that have not finished */
    void (*done)(struct request *req);
};

struct closing_part {
    struct closing *all;
    struct net_thread *thread; /* NULL: it is a broker */
    int32_t node_id;
    int32_t closed;
};

static struct closing_part *part_new(struct closing *all) ON(NET)
{
    struct closing_part *part = arena_need(&all->req->arena, sizeof(*part));
    part->all = all;
    all->open++;
    request_hold(all->req);
    return part;
}

static void part_done(struct request *req, void *arg)
{
    const struct closing_part *part = arg;
    *part->all->closed += part->closed;
    if (--part->all->open == 0)
        part->all->done(req);
}

/* Runs on the thread that owns the connections. The one that asks stays, for the answer. */
static void thread_close(void *arg)
{
    thread_assert(&NET);
    struct closing_part *part = arg;
    const struct closing *all = part->all;
    LIST_FOR_EACH (c, &part->thread->conns, struct conn, link) {
        login_bar(c->login, all->user);
        if (c == all->req->conn || c->principal->node >= 0 || listener_is_controller(c->listener) ||
            !slice_equals_text(all->user, c->principal->name))
            continue;
        part->closed++;
        conn_close(c, "an administrator has disconnected its user");
    }
    request_resume(all->req, part_done, part);
}

static struct closing *close_here(struct request *req, struct slice user, int32_t *closed,
                                  void (*done)(struct request *req)) ON(NET)
{
    const struct net *net = req->parts->net;
    struct closing *all = arena_need(&req->arena, sizeof(*all));
    *all = (struct closing){.req = req, .user = user, .closed = closed, .done = done};
    conns_bar(req->conn->all, user);
    web_port_disconnect(req->node->web_port, user);
    for (int i = 0; i < net->count; i++) {
        struct closing_part *part = part_new(all);
        part->thread = &net->threads[i];
        net_call(part->thread, thread_close, part);
    }
    return all;
}

HANDLER(close_connections)
{
    thread_assert(&NET);
    close_here(req, in->user, &out->connections, request_reply);
}

/* A broker whose port refuses connections does not run, and so has no clients. */
static void broker_answered(void *arg, int err, const void *response)
{
    struct closing_part *part = arg;
    struct disconnect_user_response *out = part->all->req->out;
    if (err == 0)
        part->closed = ((const struct close_connections_response *)response)->connections;
    else if (err != -ECONNREFUSED)
        out->unreached[out->unreached_count++] = part->node_id;
    request_resume(part->all->req, part_done, part);
}

/* Fenced brokers are asked, too: their connections would work again after a while. */
static void close_everywhere(struct request *req, void (*done)(struct request *req)) ON(NET)
{
    const struct disconnect_user_request *in = req->in;
    struct disconnect_user_response *out = req->out;
    const struct image *img = req->image;
    struct closing *all = close_here(req, in->user, &out->connections, done);
    out->unreached = arena_need(&req->arena, sizeof(int32_t) * (size_t)img->brokers_count);
    out->unreached_count = 0;
    for (int i = 0; i < img->brokers_count; i++) {
        const struct image_broker *b = img->brokers[i];
        if (b->node_id == req->parts->self->id)
            continue;
        struct closing_part *part = part_new(all);
        struct client *client = peers_client(req->node->peers, req->thread, b);
        part->node_id = b->node_id;
        if (client != nullptr)
            client_send(client, API_CLOSE_CONNECTIONS, 0,
                        &(struct close_connections_request){in->user}, BROKER_MS, broker_answered,
                        part);
        else
            broker_answered(part, -ECANCELED, nullptr);
    }
}

static void token_ended(struct request *req, void *arg, enum error_code err, struct slice value)
{
    (void)arg, (void)value;
    struct disconnect_user_response *out = req->out;
    if (err == ERR_NONE)
        out->tokens++;
    else if (err != ERR_DELEGATION_TOKEN_NOT_FOUND)
        out->error_code = (int16_t)err;
}

static void tokens_ended(struct request *req)
{
    thread_assert(&NET);
    const struct disconnect_user_response *out = req->out;
    if (out->tokens > 0)
        close_everywhere(req, request_reply);
    else
        request_reply(req);
}

static void tokens_end(struct request *req, struct slice user) ON(NET)
{
    int64_t timeout_ms = config_number(req->parts->config, CONFIG_REQUEST_TIMEOUT_MS);
    struct submissions *all = submissions_new(req, timeout_ms, tokens_ended);
    user_tokens_end(req, all, user, token_ended, nullptr);
    submissions_end(req, all);
}

static void closed_first(struct request *req)
{
    thread_assert(&NET);
    CHECK(request_catch_up(req)); /* the handler runs again */
}

HANDLER(disconnect_user)
{
    thread_assert(&NET);
    /* Brokers without certificates are ANONYMOUS, too. */
    if (in->user.size == 0 || in->user.size > INT16_MAX ||
        slice_equal(in->user, PRINCIPAL_ANONYMOUS))
        out->error_code = ERR_INVALID_REQUEST;
    else if (req->image == nullptr)
        out->error_code = ERR_BROKER_NOT_AVAILABLE;
    if (out->error_code != ERR_NONE)
        request_reply(req);
    else if (!req->caught_up)
        close_everywhere(req, closed_first);
    else
        tokens_end(req, in->user);
}
