/* Asks the other brokers, round after round, while queues wait. */
#include "broker/features/queues/succession.h"

#include "broker/core/cluster/peers.h"
#include "broker/features/queues/queue_internal.h"
#include "broker/features/queues/sessions.h"

#define ANSWER_MS    1500
#define AGAIN_MS     3
#define AGAIN_MS_MAX 100

struct succession {
    struct queues *queues;
    struct event *timer; /* NULL: stopped */
    int64_t rounds;      /* the number of the newest one */
    int64_t again_ms;
};

struct round {
    struct succession *succession;
    int64_t number;
    struct image *image;
    int64_t heard; /* all have the image with this index */
    VEC(struct session_partition) leaving;
};

static void answered(void *arg, int32_t node_id, int err, const void *response)
{
    struct round *r = arg;
    const struct list_leaving_shares_response *in = response;
    int64_t common_index = atomic_load(&r->succession->queues->parts.self->common_index);
    /* A broker that shuts down has drained its queues before it asked to leave. */
    if (err != 0 && !image_find_broker(r->image, node_id)->shutting_down)
        r->heard = MIN(r->heard, common_index);
    if (err != 0)
        return;
    r->heard = MIN(r->heard, in->image_index);
    FOR_EACH (p, in->partitions, in->partitions_count)
        vec_push(&r->leaving, ((struct session_partition){p->topic_id, p->partition}));
}

static bool is_free(const struct round *r, const struct queue *q)
{
    struct session_partition p = {q->row.topic_id, q->row.partition};
    return q->image_index <= r->heard &&
           (r->leaving.count == 0 || bsearch(&p, r->leaving.items, r->leaving.count, sizeof(p),
                                             session_partition_compare) == NULL);
}

static void round_done(void *arg)
{
    struct round *r = arg;
    struct succession *su = r->succession;
    struct queue_list awaiting = queues_list(su->queues, 1 << QUEUE_AWAITING);
    bool open = false;
    vec_sort(&r->leaving, session_partition_compare);
    FOR_EACH (each, awaiting.queues.items, awaiting.queues.count) {
        struct queue *q = *each;
        mutex_lock(&q->lock);
        if (is_free(r, q))
            queue_claim(q);
        open = open || q->phase == QUEUE_AWAITING;
        mutex_unlock(&q->lock);
    }
    if (open && su->timer != NULL && r->number == su->rounds) {
        event_add(su->timer, &(struct timeval){.tv_usec = su->again_ms * 1000});
        su->again_ms = MIN(su->again_ms + 1, (int64_t)AGAIN_MS_MAX);
    }
    queue_list_deinit(&awaiting);
    vec_deinit(&r->leaving);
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
    r->heard = r->image->index;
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
    if (su->timer == NULL)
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
    CHECK(su->timer != NULL);
    return su;
}

void succession_stop(struct succession *su)
{
    event_free(su->timer);
    su->timer = NULL;
}

void succession_free(struct succession *su)
{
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
