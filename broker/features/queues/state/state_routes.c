/* See state_routes.h. */
#include "broker/features/queues/state/state_routes.h"

#include "broker/core/cluster/peers.h"

constexpr int ANSWER_MS = 15000;

struct sent {
    struct list link;
    int32_t node_id;
    const struct store_shares_request *in;
    state_answered *answered;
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
    list_remove(&s->link);
    if (err == 0)
        s->out = *(const struct store_shares_response *)response;
    sent_done(s);
}

void state_routes_send(struct state_routes *rs, const struct image_broker *leader,
                       const struct store_shares_request *in, state_answered *answered, void *arg)
{
    struct sent *s = mem_alloc(sizeof(*s));
    *s = (struct sent){.node_id = leader->node_id,
                       .in = in,
                       .answered = answered,
                       .arg = arg,
                       .out.error_code = ERR_NETWORK_EXCEPTION};
    arena_init(&s->arena, 0);
    if (leader->node_id == rs->parts->self->id) {
        state_host_serve(rs->host, &(struct state_call){in, &s->out, &s->arena, sent_done, s});
        return;
    }
    struct client *client = peers_client(rs->peers, rs->thread, leader);
    if (client == nullptr) {
        net_call(rs->thread, sent_done, s);
        return;
    }
    list_push_back(&rs->sent, &s->link);
    client_send(client, API_STORE_SHARES, 0, in, ANSWER_MS, remote_answered, s);
}

struct pruning {
    struct state_routes *routes;
    const struct image *img;
};

static bool is_needed(void *arg, int32_t node_id)
{
    const struct pruning *p = arg;
    LIST_FOR_EACH (s, &p->routes->sent, struct sent, link)
        if (s->node_id == node_id &&
            image_leader_of(p->img, s->in->topic_id, s->in->partition) != node_id)
            return false;
    return image_broker_here(p->img, node_id);
}

void state_routes_prune(struct state_routes *rs, const struct image *img)
{
    peers_prune(rs->peers, rs->thread, img != nullptr ? is_needed : nullptr,
                &(struct pruning){rs, img});
}

void state_routes_init(struct state_routes *rs, const struct services *parts,
                       struct net_thread *thread, struct state_host *host)
{
    *rs = (struct state_routes){parts, thread, host, peers_start_like(parts->peers), {0}};
    list_init(&rs->sent);
}

void state_routes_deinit(struct state_routes *rs)
{
    peers_free(rs->peers);
}

const char *state_error_text(enum error_code err)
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
