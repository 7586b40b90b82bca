/* See home_routes.h. */
#include "broker/shares/home_routes.h"

#include "broker/cluster/peers.h"

#define ANSWER_MS 15000

struct home_route {
    int32_t node_id;
    struct client *client;
};

struct sent {
    home_answered *answered;
    void *arg;
    struct arena arena;
    struct store_shares_response out;
};

static void sent_done(void *arg)
{
    struct sent *s = arg;
    s->answered(s->arg, &s->out);
    arena_deinit(&s->arena);
    free(s);
}

static void remote_answered(void *arg, int err, const void *response)
{
    struct sent *s = arg;
    if (err == 0)
        s->out = *(const struct store_shares_response *)response;
    sent_done(s);
}

static struct home_route *route_get(struct home_routes *rs, int32_t node_id)
{
    FOR_EACH (route, rs->routes.items, rs->routes.count)
        if ((*route)->node_id == node_id)
            return *route;
    struct home_route *route = mem_zalloc(sizeof(*route));
    route->node_id = node_id;
    vec_push(&rs->routes, route);
    return route;
}

void home_routes_send(struct home_routes *rs, const struct image_broker *leader,
                      const struct store_shares_request *in, home_answered *answered, void *arg)
{
    struct sent *s = mem_alloc(sizeof(*s));
    *s = (struct sent){.answered = answered, .arg = arg, .out.error_code = ERR_NETWORK_EXCEPTION};
    arena_init(&s->arena, 0);
    if (leader->node_id == rs->parts->self->id) {
        home_host_serve(rs->host, &(struct home_call){in, &s->out, &s->arena, sent_done, s});
        return;
    }
    struct home_route *route = route_get(rs, leader->node_id);
    if (peers_connect_as_node(rs->parts->peers, rs->thread, leader, "millrace-shares",
                              &route->client))
        client_send(route->client, API_STORE_SHARES, 0, in, ANSWER_MS, remote_answered, s);
    else
        net_call(rs->thread, sent_done, s);
}

void home_routes_prune(struct home_routes *rs, const struct image *img)
{
    for (size_t i = rs->routes.count; i-- > 0;) {
        struct home_route *route = rs->routes.items[i];
        if (img != NULL && image_broker_here(img, route->node_id))
            continue;
        vec_remove(&rs->routes, i);
        client_free(route->client);
        free(route);
    }
    if (img == NULL)
        vec_deinit(&rs->routes);
}

const char *home_error_text(enum error_code err)
{
    switch (err) {
    case ERR_NETWORK_EXCEPTION:
        return "its leader does not answer";
    case ERR_LEADER_NOT_AVAILABLE:
        return "it has no leader";
    case ERR_NOT_LEADER_OR_FOLLOWER:
    case ERR_UNKNOWN_LEADER_EPOCH:
        return "a leader is changing";
    case ERR_COORDINATOR_LOAD_IN_PROGRESS:
        return "its leader is reading it";
    case ERR_NOT_ENOUGH_REPLICAS:
    case ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND:
        return "too few of its replicas are in sync";
    case ERR_KAFKA_STORAGE_ERROR:
        return "its disk is full or has failed, or its log is damaged";
    case ERR_CORRUPT_MESSAGE:
        return "its log is damaged";
    default:
        return error_name(err);
    }
}
