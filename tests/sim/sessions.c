/* See sessions.h. This file stands for the connection and for the leader's fetch session. Each
 * answer has all partitions of the session. Unlike a real connection, it also loses single answers
 * of a stream, and repeats some later. */
#include "tests/sim/sessions.h"

#include <stdlib.h>

#include "replication/partition/fetcher.h"
#include "tests/sim/node.h"

constexpr int BACKOFF_MS = 10;
constexpr int TIMEOUT_MS = 150;
constexpr int WAIT_MS = 40;
constexpr int WINDOW = 3000;
constexpr int REPEATS = 16; /* one of so many answers of a stream comes again */

/* The bytes of MSG_SESSION_FETCH. */
struct session_request {
    int32_t id, epoch;
    bool streams;
    bool names[PARTITIONS_MAX], forgets[PARTITIONS_MAX];
    enum stream_wish wishes[PARTITIONS_MAX];
    struct follower_fetch fetches[PARTITIONS_MAX];
    int64_t broker_epoch;
};

struct session {
    int32_t id, epoch;
    bool has[PARTITIONS_MAX]; /* after an error in a stream, it is false until it is named */
    struct follower_fetch fetches[PARTITIONS_MAX];
    struct sender sender;
    struct sender_part parts[PARTITIONS_MAX];
    /* The newest request. */
    int64_t number, incarnation, broker_epoch;
    int64_t end_ms; /* 0: it has its last answer */
    int64_t answered_ms;
    /* Answers that are not lost alone, since no later one would show it: those with an error, or
     * with records outside a stream. Each answer has their number, before it and with it. */
    int64_t needed;
};

/* What a node keeps for one other node. */
struct peer {
    /* As its follower. */
    struct fetcher *fetcher;
    int32_t epochs[PARTITIONS_MAX]; /* the leader epoch + 1; 0: not followed */
    int64_t sent, answered;         /* numbers of requests */
    int64_t plain;                  /* the last one that is not for a stream */
    int64_t opened;                 /* the first one of the session */
    int64_t needed;                 /* as in the session */
    int64_t heard_ms;
    /* As its leader. */
    struct session session;
};

static struct peer *peer_get(struct sim *s, int n, int other)
{
    struct peer **p = &s->nodes[n].peers[other];
    if (*p == nullptr) {
        *p = mem_zalloc(sizeof(**p));
        (*p)->fetcher = fetcher_new(BACKOFF_MS, INT32_MAX);
        if (s->plan.fetching == FETCH_STREAMS)
            fetcher_stream((*p)->fetcher);
    }
    return *p;
}

void sessions_free(struct node *node)
{
    FOR_EACH (p, node->peers, NODES_MAX) {
        fetcher_free(*p != nullptr ? (*p)->fetcher : nullptr);
        free(*p);
        *p = nullptr;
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
        if (*p != nullptr)
            follow(*p, r->index, 0);
}

static bool position_of(void *node, const struct fetcher_key *key, struct fetcher_position *out)
{
    struct partition *p = ((struct node *)node)->replicas[key->index].partition;
    return partition_durable_position(p, out);
}

static void request_send(struct sim *s, int n, int leader, const struct fetcher_request *in)
{
    struct session_request out = {.id = in->fetch.session_id,
                                  .epoch = in->fetch.session_epoch,
                                  .streams = in->streams,
                                  .broker_epoch = s->nodes[n].broker_epoch};
    FOR_EACH (t, in->fetch.forgotten_topics_data, in->fetch.forgotten_topics_data_count)
        out.forgets[t->partitions[0]] = true;
    FOR_EACH (t, in->fetch.topics, in->fetch.topics_count)
        FOR_EACH (ask, t->partitions, t->partitions_count) {
            out.names[ask->partition] = true;
            out.wishes[ask->partition] = (enum stream_wish)ask->stream_wish;
            out.fetches[ask->partition] =
                (struct follower_fetch){.replica = n,
                                        .leader_epoch = ask->current_leader_epoch,
                                        .fetch_offset = ask->fetch_offset,
                                        .last_fetched_epoch = ask->last_fetched_epoch,
                                        .log_start_offset = ask->log_start_offset};
        }
    struct message *m = message_new(MSG_SESSION_FETCH, n, leader);
    m->id = in->number;
    m->session_id = in->fetch.session_id;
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
        if (follows) /* too often, which must do no harm */
            fetcher_flushed(p->fetcher, &(struct fetcher_key){.index = r->index});
    }
    while (p->answered < p->sent && s->now_ms - p->heard_ms > TIMEOUT_MS)
        (void)fetcher_answered(p->fetcher, ++p->answered, ERR_REQUEST_TIMED_OUT, 0, s->now_ms);
    if (p->answered == p->sent)
        p->heard_ms = s->now_ms;
    arena_init(&arena, 0);
    if (fetcher_next(p->fetcher, s->now_ms, position_of, &s->nodes[n], &arena, &request)) {
        p->sent = request.number;
        p->plain = request.streams ? p->plain : request.number;
        p->opened = request.fetch.session_id != 0 ? p->opened : request.number;
        p->needed = request.fetch.session_id != 0 ? p->needed : 0;
        request_send(s, n, leader, &request);
    }
    arena_deinit(&arena);
}

static void part_take(struct sim *s, struct replica *r, struct fetcher *f, struct message *part)
{
    struct fetcher_key key = {.index = r->index};
    bool cuts = partition_fetched_cuts(&part->fetched);
    if (cuts && !fetcher_may_cut(f, &key))
        return;
    struct fetcher_result result = {fetch_append(s, r, part), false, part->end.offset};
    if (!s->nodes[r->node].up)
        return;
    result.flushing = part->bytes.size > 0 && !s->plan.write_caching;
    if (cuts)
        fetcher_taken(f, &key, result.err == ERR_NONE ? FETCHED_MOVED : FETCHED_FAILED, s->now_ms);
    else
        fetcher_appended(f, &key, &part->fetched, result, s->now_ms);
}

/* After the loss of an answer that must come, the later ones are ignored until the timeout breaks
 * the connection. */
static bool answer_counts(const struct sim *s, struct peer *p, const struct message *m)
{
    if (m->repeated)
        return m->id <= p->sent;
    if (m->id <= p->answered || (p->answered < p->plain && m->id != p->answered + 1))
        return false;
    if (m->err == ERR_NONE && m->id >= p->opened) {
        if (m->offset != p->needed)
            return false;
        p->needed = m->end_offset;
    }
    p->heard_ms = s->now_ms;
    for (; p->answered + 1 < m->id; p->answered++)
        (void)fetcher_ended(p->fetcher);
    if (!m->goes_on)
        (void)fetcher_answered(p->fetcher, ++p->answered, m->err, m->session_id, s->now_ms);
    return true;
}

static void answer_take(struct sim *s, int n, struct message *m)
{
    struct peer *p = peer_get(s, n, m->from);
    if (!answer_counts(s, p, m))
        return;
    for (int i = 0; i < s->plan.partitions && s->nodes[n].up; i++) {
        struct replica *r = &s->nodes[n].replicas[i];
        struct message *part = m->parts[i];
        if (part != nullptr && !r->offline &&
            fetcher_takes(p->fetcher, m->id, &(struct fetcher_key){.index = i},
                          &part->fetched.leader_epoch))
            part_take(s, r, p->fetcher, part);
    }
}

/* --- The leader --- */

/* Such answers are rare, and do the most harm when they come late. So each is repeated. */
static bool any_cuts(const struct message *m)
{
    FOR_EACH (part, m->parts, PARTITIONS_MAX)
        if (*part != nullptr && partition_fetched_cuts(&(*part)->fetched))
            return true;
    return false;
}

static void repeat_later(struct sim *s, const struct message *m)
{
    struct message *copy = message_new(m->kind, m->from, m->to);
    copy->id = m->id;
    copy->incarnation = m->incarnation;
    copy->repeated = true; /* it has no session, so it does not keep the order */
    for (int i = 0; i < PARTITIONS_MAX; i++) {
        if (m->parts[i] == nullptr)
            continue;
        struct message *part = copy->parts[i] = message_new(MSG_FETCHED, m->from, m->to);
        part->fetched = m->parts[i]->fetched;
        part->end = m->parts[i]->end;
        buffer_append_slice(&part->bytes, buffer_slice(&m->parts[i]->bytes));
    }
    post(s, copy);
}

/* Returns true if the answer must be sent now. */
static bool part_read(struct sim *s, struct replica *r, struct session *session,
                      struct message *answer, bool proves)
{
    struct sender_part *sent = &session->parts[r->index];
    bool streams = session->sender.window_bytes > 0;
    struct message m = {.from = answer->to, .fetch = session->fetches[r->index]};
    m.fetch.broker_epoch = session->broker_epoch;
    m.fetch.sent_offset = sent->streams ? sent->offset : 0;
    m.window_is_full = streams && !sender_may_send(&session->sender, sent);
    struct message *part = answer->parts[r->index] =
        fetch_answer(s, r, &m, sent->streams ? sent : nullptr, proves);
    bool fails = part->fetched.error_code != ERR_NONE || partition_fetched_cuts(&part->fetched);
    if (!fails && part->bytes.size > 0)
        sender_sent(&session->sender, sent, (int64_t)part->bytes.size, part->end);
    session->needed += fails || (part->bytes.size > 0 && !sent->streams);
    session->has[r->index] = !fails || !streams;
    return fails || part->bytes.size > 0;
}

static void answer_send(struct sim *s, int n, int follower, bool proves)
{
    struct session *session = &peer_get(s, n, follower)->session;
    struct message *answer = message_new(MSG_SESSION_FETCHED, n, follower);
    answer->goes_on = s->now_ms < session->end_ms;
    answer->offset = session->needed;
    bool due = !answer->goes_on || s->now_ms >= session->answered_ms + WAIT_MS;
    FOR_EACH (r, s->nodes[n].replicas, s->plan.partitions)
        if (session->has[r->index] && !r->offline)
            due = part_read(s, r, session, answer, proves) || due;
    if (!due) {
        message_free(answer);
        return;
    }
    answer->end_offset = session->needed;
    answer->id = session->number;
    answer->session_id = session->id;
    answer->incarnation = session->incarnation;
    session->answered_ms = s->now_ms;
    session->end_ms = answer->goes_on ? session->end_ms : 0;
    bool surely = s->plan.late_repeats && any_cuts(answer);
    if (!s->healing && (surely || (answer->goes_on && rng_below(&s->net, REPEATS) == 0)))
        repeat_later(s, answer);
    post(s, answer);
}

static void request_refuse(struct sim *s, int n, const struct message *m)
{
    struct message *answer = message_new(MSG_SESSION_FETCHED, n, m->from);
    answer->err = ERR_INVALID_FETCH_SESSION_EPOCH;
    answer->id = m->id;
    answer->session_id = m->session_id;
    answer->incarnation = m->from_incarnation;
    post(s, answer);
}

static void request_take(struct sim *s, int n, struct message *m)
{
    const struct session_request *in = (const void *)m->bytes.data;
    struct session *session = &peer_get(s, n, m->from)->session;
    if (in->id == 0) {
        *session = (struct session){.id = (int32_t)++s->order, .epoch = 1};
    } else if (in->id != session->id || in->epoch != session->epoch++) {
        request_refuse(s, n, m);
        return;
    }
    for (int i = 0; i < s->plan.partitions; i++) {
        const struct follower_fetch *at = &in->fetches[i];
        if (in->names[i]) {
            session->fetches[i] = *at;
            sender_told(&session->sender, &session->parts[i], in->wishes[i], at->fetch_offset,
                        at->last_fetched_epoch);
        }
        if (in->forgets[i]) {
            sender_forget(&session->sender, &session->parts[i]);
            session->parts[i] = (struct sender_part){0};
        }
        session->has[i] = (session->has[i] || in->names[i]) && !in->forgets[i];
    }
    session->sender.window_bytes = in->streams ? WINDOW : 0;
    session->number = m->id;
    session->incarnation = m->from_incarnation;
    session->broker_epoch = in->broker_epoch;
    session->end_ms = in->streams ? s->now_ms + WAIT_MS : 0;
    answer_send(s, n, m->from, true);
}

void sessions_step(struct sim *s, int n)
{
    for (int other = 0; s->plan.fetching != FETCH_SINGLY && other < s->plan.nodes; other++) {
        if (other != n)
            peer_step(s, n, other);
        if (other != n && peer_get(s, n, other)->session.end_ms != 0)
            answer_send(s, n, other, false);
    }
}

void sessions_take(struct sim *s, int n, struct message *m)
{
    if (m->kind == MSG_SESSION_FETCH)
        request_take(s, n, m);
    else
        answer_take(s, n, m);
}
