/* Asks the other brokers, round after round, while queues wait. What a broker has let go, it does
 * not take again. So its answer outlasts the round, and nobody is awaited twice. */
#include "broker/features/queues/succession.h"

#include "broker/core/cluster/peers.h"
#include "broker/features/queues/queue_internal.h"
#include "broker/features/queues/sessions.h"

constexpr int ANSWER_MS = 1500;
constexpr int AGAIN_MS = 3;
constexpr int AGAIN_MS_MAX = 100;

/* The last that is known of a broker. */
struct report {
    int64_t heard; /* it has the image with this index */
    VEC(struct session_partition) leaving;
};

struct succession {
    struct queues *queues;
    struct event *timer; /* NULL: stopped */
    int64_t rounds;      /* the number of the newest one */
    int64_t again_ms;
    struct map reports; /* by node id */
};

struct round {
    struct succession *succession;
    int64_t number;
    struct image *image;
};

static struct report *report_get(struct succession *su, int32_t node_id)
{
    struct report *h = map_find(&su->reports, MAP_KEY(node_id));
    if (h == nullptr) {
        h = mem_alloc(sizeof(*h));
        *h = (struct report){.heard = -1};
        map_put(&su->reports, MAP_KEY(node_id), h);
    }
    return h;
}

static bool is_free(const struct round *r, const struct queue *q)
{
    struct session_partition p = {q->row.topic_id, q->row.partition};
    FOR_EACH (b, r->image->brokers, r->image->brokers_count) {
        if ((*b)->fenced || (*b)->node_id == q->queues->parts.self->id)
            continue;
        const struct report *h = report_get(r->succession, (*b)->node_id);
        if (h->heard < q->image_index ||
            vec_search(&h->leaving, &p, session_partition_compare) != nullptr)
            return false;
    }
    return q->image_index <= r->image->index;
}

/* Returns true if a queue still waits. */
static bool claim_free_queues(const struct round *r)
{
    struct queue_list awaiting = queues_list(r->succession->queues, 1 << QUEUE_AWAITING);
    bool open = false;
    FOR_EACH (each, awaiting.queues.items, awaiting.queues.count) {
        struct queue *q = *each;
        mutex_lock(&q->lock);
        if (is_free(r, q))
            queue_claim(q);
        open = open || q->phase == QUEUE_AWAITING;
        mutex_unlock(&q->lock);
    }
    queue_list_deinit(&awaiting);
    return open;
}

static void answered(void *arg, int32_t node_id, int err, const void *response)
{
    struct round *r = arg;
    const struct list_leaving_shares_response *in = response;
    struct report *h = report_get(r->succession, node_id);
    struct report before = *h;
    vec_clear(&h->leaving);
    if (err == 0) {
        h->heard = in->image_index;
        FOR_EACH (p, in->partitions, in->partitions_count)
            vec_push(&h->leaving, ((struct session_partition){p->topic_id, p->partition}));
        vec_sort(&h->leaving, session_partition_compare);
    } else if (image_find_broker(r->image, node_id)->shutting_down) {
        h->heard = r->image->index; /* it has drained its queues before it asked to leave */
    } else {
        h->heard = atomic_load(&r->succession->queues->parts.self->common_index);
    }
    if (h->heard > before.heard || h->leaving.count < before.leaving.count)
        (void)claim_free_queues(r);
}

static void round_done(void *arg)
{
    struct round *r = arg;
    struct succession *su = r->succession;
    if (claim_free_queues(r) && su->timer != nullptr && r->number == su->rounds) {
        event_add(su->timer, &(struct timeval){.tv_usec = su->again_ms * 1000});
        su->again_ms = MIN(su->again_ms + 1, (int64_t)AGAIN_MS_MAX);
    }
    image_unref(r->image);
    free(r);
}

/* A round counts only for queues that its image knows of: a broker that is fenced there, or that
 * joins later, cannot have led them since. An earlier round may still wait for a dead broker. */
static void round_begin(struct succession *su) ON(NET)
{
    const struct services *parts = &su->queues->parts;
    struct list_leaving_shares_request in;
    struct round *r = mem_alloc(sizeof(*r));
    *r = (struct round){su, ++su->rounds, .image = quorum_image(parts->quorum)};
    list_leaving_shares_request_init(&in);
    peers_ask(parts->peers, su->queues->thread, r->image,
              &(struct peers_question){.api_key = API_LIST_LEAVING_SHARES,
                                       .message = &in,
                                       .timeout_ms = ANSWER_MS,
                                       .except = parts->self->id,
                                       .answered = answered,
                                       .done = round_done,
                                       .arg = r});
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    thread_assert(&NET);
    round_begin(arg);
}

void succession_ask(struct succession *su)
{
    if (su->timer == nullptr)
        return;
    event_del(su->timer);
    su->again_ms = AGAIN_MS;
    round_begin(su);
}

struct succession *succession_new(struct queues *s)
{
    struct succession *su = mem_zalloc(sizeof(*su));
    su->queues = s;
    su->timer = evtimer_new(s->thread->base, on_timer, su);
    CHECK(su->timer != nullptr);
    return su;
}

void succession_stop(struct succession *su)
{
    event_free(su->timer);
    su->timer = nullptr;
}

void succession_free(struct succession *su)
{
    MAP_FOR_EACH (e, &su->reports) {
        struct report *h = e->value;
        vec_deinit(&h->leaving);
        free(h);
    }
    map_deinit(&su->reports);
    free(su);
}

void succession_answer(struct queues *s, struct arena *arena,
                       struct list_leaving_shares_response *out)
{
    out->image_index = atomic_load(&s->image_index); /* first: its queues are leaving by then */
    struct queue_list leaving = queues_list(s, 1 << QUEUE_LEAVING);
    out->partitions = arena_need(arena, sizeof(*out->partitions) * leaving.queues.count);
    FOR_EACH (q, leaving.queues.items, leaving.queues.count)
        out->partitions[out->partitions_count++] = (struct list_leaving_shares_partition){
            .topic_id = (*q)->row.topic_id, .partition = (*q)->row.partition};
    queue_list_deinit(&leaving);
}
