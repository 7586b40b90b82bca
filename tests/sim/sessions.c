/* See sessions.h. This file stands for the connection and for the leader's fetch session. A leader
 * answers at once, for all partitions of the session. */
#include "tests/sim/sessions.h"

#include <stdlib.h>

#include "replication/partition/fetcher.h"
#include "tests/sim/node.h"

#define BACKOFF_MS 10
#define TIMEOUT_MS 150

struct session {
    int32_t id, epoch;
    bool has[PARTITIONS_MAX];
    struct follower_fetch fetches[PARTITIONS_MAX];
};

/* The bytes of MSG_SESSION_FETCH. */
struct session_request {
    struct session news;
    bool forgets[PARTITIONS_MAX];
    int64_t broker_epoch;
};

/* What a node keeps for one other node. */
struct peer {
    /* As its follower. */
    struct fetcher *fetcher;
    int32_t epochs[PARTITIONS_MAX]; /* the leader epoch + 1; 0: not followed */
    int64_t sent, answered;         /* numbers of requests */
    int64_t heard_ms;
    /* As its leader. */
    struct session session;
};

static struct peer *peer_get(struct sim *s, int n, int other)
{
    struct peer **p = &s->nodes[n].peers[other];
    if (*p == NULL) {
        *p = mem_zalloc(sizeof(**p));
        (*p)->fetcher = fetcher_new(BACKOFF_MS);
    }
    return *p;
}

void sessions_free(struct node *node)
{
    FOR_EACH (p, node->peers, NODES_MAX) {
        fetcher_free(*p != NULL ? (*p)->fetcher : NULL);
        free(*p);
        *p = NULL;
    }
}

/* --- The follower --- */

static void follow(struct peer *p, int index, int32_t epoch)
{
    struct fetcher_key key = {.index = index};
    if (epoch == 0)
        fetcher_leave(p->fetcher, &key);
    else if (epoch != p->epochs[index])
        fetcher_follow(p->fetcher, &key);
    p->epochs[index] = epoch;
}

void sessions_leave(struct sim *s, const struct replica *r)
{
    FOR_EACH (p, s->nodes[r->node].peers, NODES_MAX)
        if (*p != NULL)
            follow(*p, r->index, 0);
}

static bool position_of(void *node, const struct fetcher_key *key, struct fetcher_position *out)
{
    struct partition *p = ((struct node *)node)->replicas[key->index].partition;
    out->log_start_offset = log_stored_start_offset(partition_log(p));
    return partition_fetch_position(p, &out->fetch_offset, &out->last_fetched_epoch,
                                    &out->leader_epoch);
}

static void request_send(struct sim *s, int n, int leader, const struct fetcher_request *in)
{
    struct session_request out = {.news = {.id = in->session_id, .epoch = in->session_epoch},
                                  .broker_epoch = s->nodes[n].broker_epoch};
    FOR_EACH (key, in->forgotten, in->forgotten_count)
        out.forgets[key->index] = true;
    FOR_EACH (ask, in->asks, in->asks_count) {
        out.news.has[ask->key.index] = true;
        out.news.fetches[ask->key.index] =
            (struct follower_fetch){.replica = n,
                                    .leader_epoch = ask->at.leader_epoch,
                                    .fetch_offset = ask->at.fetch_offset,
                                    .last_fetched_epoch = ask->at.last_fetched_epoch,
                                    .log_start_offset = ask->at.log_start_offset};
    }
    struct message *m = message_new(MSG_SESSION_FETCH, n, leader);
    m->id = in->number;
    m->session_id = in->session_id;
    buffer_append(&m->bytes, &out, sizeof(out));
    post(s, m);
}

static void peer_step(struct sim *s, int n, int leader)
{
    struct peer *p = peer_get(s, n, leader);
    struct fetcher_request request;
    struct arena arena;
    FOR_EACH (r, s->nodes[n].replicas, s->plan.partitions) {
        bool follows = !r->offline && partition_leader(r->partition) == leader;
        follow(p, r->index, follows ? partition_leader_epoch(r->partition) + 1 : 0);
        if (follows && !r->flushing)
            fetcher_flushed(p->fetcher, &(struct fetcher_key){.index = r->index});
    }
    while (p->answered < p->sent && s->now_ms - p->heard_ms > TIMEOUT_MS)
        (void)fetcher_answered(p->fetcher, ++p->answered, ERR_REQUEST_TIMED_OUT, 0, s->now_ms);
    if (p->answered == p->sent)
        p->heard_ms = s->now_ms;
    arena_init(&arena, 0);
    if (fetcher_next(p->fetcher, s->now_ms, position_of, &s->nodes[n], &arena, &request)) {
        p->sent = request.number;
        request_send(s, n, leader, &request);
    }
    arena_deinit(&arena);
}

void sessions_step(struct sim *s, int n)
{
    for (int leader = 0; s->plan.sessions && leader < s->plan.nodes; leader++)
        if (leader != n)
            peer_step(s, n, leader);
}

static enum fetcher_outcome outcome_of(struct sim *s, const struct fetched *answer)
{
    if (answer->records.size > 0 && !s->plan.write_caching)
        return FETCHED_FLUSHING;
    bool moved =
        answer->records.size > 0 || answer->diverging_epoch >= 0 || answer->error_code != ERR_NONE;
    return moved ? FETCHED_MOVED : FETCHED_NEWS;
}

/* After a lost message, the later ones are ignored until the timeout breaks the connection. */
static void answer_take(struct sim *s, int n, struct message *m)
{
    struct peer *p = peer_get(s, n, m->from);
    if (m->id != p->answered + 1)
        return;
    p->heard_ms = s->now_ms;
    if (!fetcher_answered(p->fetcher, ++p->answered, m->err, m->session_id, s->now_ms))
        return;
    FOR_EACH (r, s->nodes[n].replicas, s->plan.partitions) {
        struct fetcher_key key = {.index = r->index};
        struct message *part = m->parts[r->index];
        if (part == NULL || r->offline ||
            !fetcher_takes(p->fetcher, m->id, &key, &part->fetched.leader_epoch))
            continue;
        enum error_code err = fetch_append(s, r, part);
        if (!s->nodes[n].up)
            return;
        fetcher_taken(p->fetcher, &key,
                      err == ERR_NONE ? outcome_of(s, &part->fetched) : FETCHED_FAILED, s->now_ms);
    }
}

/* --- The leader --- */

static void request_take(struct sim *s, int n, struct message *m)
{
    const struct session_request *in = (const void *)m->bytes.data;
    struct session *session = &peer_get(s, n, m->from)->session;
    struct message *answer = message_new(MSG_SESSION_FETCHED, n, m->from);
    if (in->news.id == 0)
        *session = (struct session){.id = (int32_t)++s->order, .epoch = 1};
    else if (in->news.id != session->id || in->news.epoch != session->epoch++)
        answer->err = ERR_INVALID_FETCH_SESSION_EPOCH;
    for (int i = 0; answer->err == ERR_NONE && i < s->plan.partitions; i++) {
        struct replica *r = &s->nodes[n].replicas[i];
        if (in->news.has[i])
            session->fetches[i] = in->news.fetches[i];
        session->has[i] = (session->has[i] || in->news.has[i]) && !in->forgets[i];
        m->fetch = session->fetches[i];
        m->fetch.broker_epoch = in->broker_epoch;
        if (session->has[i] && !r->offline)
            answer->parts[i] = fetch_answer(s, r, m);
    }
    answer->id = m->id;
    answer->session_id = session->id;
    answer->incarnation = m->from_incarnation;
    post(s, answer);
}

void sessions_take(struct sim *s, int n, struct message *m)
{
    if (m->kind == MSG_SESSION_FETCH)
        request_take(s, n, m);
    else
        answer_take(s, n, m);
}
