/*
 * See queue_states.h. The claims of one state partition have one sender. A sender has one call
 * under way at a time, which carries the news of all its claims. So the busier the queues are, the
 * more updates share a sync.
 */
#include "broker/features/queues/queue_states.h"

#include <stdio.h>

#include "broker/features/queues/dead_letters/letters.h"
#include "broker/features/queues/state/state_routes.h"
#include "broker/features/queues/state/state_topic.h"
#include "coord/controller/own_topics.h"
#include "coord/image/image_shares.h"
#include "coord/image/topic_name.h"
#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"
#include "replication/queues/state_claim.h"
#include "replication/replicas/reads/reads.h"

constexpr int CALL_BYTES = 1 << 20; /* a call takes no further claim after this size */
constexpr int RETRY_MS = 10;        /* it doubles with each failure */
constexpr int RETRY_MS_MAX = 250;
constexpr int PATIENCE_MS = 3000; /* a sender that fails for longer is logged */
constexpr int COMMAND_MS = 5000;
constexpr int TEND_MS = 500; /* at least, between two commands that do not change the image */

struct sender {
    struct queue_states *states;
    int32_t state_partition;
    struct list ready;             /* guarded by the lock; claims that have something to ask */
    char waits[CLAIM_REASON_SIZE]; /* guarded by the lock, like the next one */
    bool busy;

    int64_t retry_ms; /* no call before this time */
    int64_t pause_ms, failed_ms;
    bool logged;
    struct arena arena; /* of the call under way, like the next two */
    struct store_shares_request in;
    VEC(struct claim *) asked;
    VEC(struct store_shares_change) changes;
};

struct claim {
    struct queue_states *states;
    struct sender *sender;
    struct buffer key;
    struct state_key named; /* points into `key` */
    const struct claim_callbacks *callbacks;
    void *arg;
    struct inbox_message closing;

    /* guarded by the lock */
    struct list link;       /* in states->claims */
    struct list ready_link; /* in sender->ready */
    struct state_claim state;
    int32_t leader_epoch; /* of the last update */
    bool ended;           /* fenced or closed */
    bool asking;          /* in the sender's call */

    struct letters *letters;
    bool closed; /* it is freed when the sender's call has ended */
};

struct queue_states {
    struct services parts;
    struct net_thread *thread;
    struct inbox_message kick;

    struct mutex lock;
    bool kicked, applied; /* guarded by lock, like the next two */
    struct list claims;
    VEC(struct sender *) senders; /* by state partition; NULL: it had no claim yet */

    struct state_host *host;
    struct state_routes routes;
    struct letters_office *office;
    struct event *timer;
    bool stopped;
    bool untended;       /* the topic lacks a state partition or replicas */
    atomic_int commands; /* under way */
    int64_t tended_ms, tended_index;
};

static void round_run(struct queue_states *h) ON(NET);

static void kick(struct queue_states *h) HOLDS(h->lock)
{
    if (!h->kicked)
        net_post(h->thread, &h->kick);
    h->kicked = true;
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    thread_assert(&NET);
    round_run(arg);
}

static void again_at(struct queue_states *h, int64_t at_ms)
{
    int64_t left_ms = at_ms - clock_monotonic_ms(), ms = MAX(left_ms, (int64_t)1);
    if (h->timer == nullptr)
        h->timer = evtimer_new(h->thread->base, on_timer, h);
    CHECK(h->timer != nullptr);
    event_add(h->timer, &(struct timeval){.tv_sec = ms / 1000, .tv_usec = ms % 1000 * 1000});
}

/* --- The topic --- */

static void commanded(void *arg, enum error_code err, struct slice value)
{
    struct queue_states *h = arg;
    if (err != ERR_NONE) /* several nodes may have the same idea */
        LOG_DEBUG("the topic for the state of share groups was not changed",
                  "error=%s reason=\"" SLICE_FMT "\"", error_name(err), SLICE_ARG(value));
    atomic_fetch_sub(&h->commands, 1);
}

static void submit(struct queue_states *h, struct buffer *command)
{
    atomic_fetch_add(&h->commands, 1);
    quorum_submit(h->parts.quorum, command, COMMAND_MS, commanded, h);
}

/* Creates the state partition `wanted` unless that is -1, and adds replicas to the state partitions
 * that this node leads. Returns true if something is left to do. */
static bool topic_tend(struct queue_states *h, const struct image *img, int32_t wanted,
                       int64_t now_ms)
{
    const struct image_topic *t = state_topic_find(img);
    bool may = atomic_load(&h->commands) == 0 &&
               (img->index != h->tended_index || now_ms - h->tended_ms >= TEND_MS);
    bool left = wanted >= 0;
    struct buffer command = {0};
    if (may && left && state_topic_extend(img, wanted, rng_system_uuid(), &command))
        submit(h, &command);
    for (int32_t i = 0; t != nullptr && i < t->partitions_count; i++) {
        if (t->partitions[i].leader != h->parts.self->id ||
            !own_topic_replicate(img, t, i, &command))
            continue;
        left = true;
        if (may)
            submit(h, &command);
        buffer_deinit(&command);
    }
    if (may && left) {
        h->tended_ms = now_ms;
        h->tended_index = img->index;
    }
    return left;
}

/* --- One claim --- */

/* A sender with a call under way goes on when that is answered. */
static void claim_ready(struct queue_states *h, struct claim *c) HOLDS(h->lock)
{
    if (c->ended || c->asking || list_is_linked(&c->ready_link) || !state_claim_waits(&c->state))
        return;
    list_push_back(&c->sender->ready, &c->ready_link);
    if (!c->sender->busy)
        kick(h);
}

/* Returns false if it had ended before. */
static bool claim_end(struct claim *c)
{
    mutex_lock(&c->states->lock);
    bool first = !c->ended;
    c->ended = true;
    list_remove(&c->ready_link);
    mutex_unlock(&c->states->lock);
    return first;
}

static void claim_fence(struct claim *c) ON(NET)
{
    letters_halt(c->letters);
    if (claim_end(c))
        c->callbacks->fenced(c->arg);
}

static void claim_free(struct claim *c)
{
    state_claim_deinit(&c->state);
    buffer_deinit(&c->key);
    free(c);
}

struct epoch_question {
    int64_t offset;
    struct state_partition_stamp stamp;
    struct state_epoch_end end;
};

/* A deleted record has no epoch any more, so the log's first epoch stands for it. A follower's log
 * may have other records of its new leader at that offset. */
static enum error_code stamp_find(void *arg, struct partition *p)
{
    struct epoch_question *q = arg;
    const struct log *log = partition_log(p);
    int32_t epoch = log_epoch_at(log, MAX(q->offset, log_first_epoch_start(log))), before;
    if (epoch == q->stamp.leader_epoch ||
        (partition_role(p) != PARTITION_LEADER && epoch >= partition_leader_epoch(p)))
        return ERR_NONE;
    q->stamp = (struct state_partition_stamp){epoch, -1};
    if (epoch > 0)
        log_epoch_end(log, epoch - 1, &before, &q->stamp.start_offset);
    if (q->stamp.start_offset < 0)
        q->stamp.start_offset = log_first_epoch_start(log);
    return ERR_NONE;
}

static enum error_code end_find(void *arg, struct partition *p)
{
    struct epoch_question *q = arg;
    const struct log *log = partition_log(p);
    log_epoch_end(log, q->stamp.leader_epoch, &q->end.leader_epoch, &q->end.end_offset);
    if (q->end.leader_epoch < 0) /* all records of that time are gone */
        q->end = (struct state_epoch_end){q->stamp.leader_epoch, log_first_epoch_start(log)};
    return partition_check_leader(p, -1);
}

static enum error_code log_ask(const struct claim *c, replica_check *ask, struct epoch_question *q)
{
    struct replica *r =
        replicas_find(c->states->parts.replicas, c->named.topic_id, c->named.partition);
    enum error_code err = replica_ask(r, ask, q);
    replica_unref(r);
    return err;
}

/* Returns the question, in the arena. A stamp that is too old would void what was acknowledged. So
 * it is looked up again if updates came meanwhile. If the log cannot be asked, as after a failure
 * of its disk, the stamp has the queue's leader epoch, which cannot be too old. */
static struct slice claim_ask(struct claim *c, struct arena *arena, struct buffer *scratch)
{
    struct queue_states *h = c->states;
    struct epoch_question q = {.offset = -1, .stamp = c->state.stamp};
    buffer_clear(scratch);
    mutex_lock(&h->lock);
    while (q.offset != c->state.end_offset - 1) {
        q.offset = c->state.end_offset - 1;
        mutex_unlock(&h->lock);
        enum error_code err = log_ask(c, stamp_find, &q);
        mutex_lock(&h->lock);
        if (err != ERR_NONE && q.stamp.leader_epoch != c->leader_epoch)
            q.stamp = (struct state_partition_stamp){c->leader_epoch, INT64_MAX};
    }
    state_claim_ask(&c->state, q.stamp, scratch);
    mutex_unlock(&h->lock);
    return arena_copy(arena, buffer_slice(scratch));
}

/* Nothing updates a claim before it is loaded, so its state needs no lock here. */
static enum error_code claim_load(struct claim *c, struct slice snapshot)
{
    struct state_value value;
    if (state_value_decode(snapshot, &value) != 0 || value.ticket < 0)
        return ERR_CORRUPT_MESSAGE;
    struct epoch_question q = {.stamp = value.stamp};
    enum error_code err = log_ask(c, end_find, &q);
    if (err != ERR_NONE)
        return err;
    struct arena arena;
    arena_init(&arena, 0);
    c->callbacks->loaded(c->arg, state_claim_loaded(&c->state, &value, q.end, &arena));
    arena_deinit(&arena);
    return ERR_NONE;
}

/* Returns an error if the question has to be repeated. */
static enum error_code claim_answered(struct claim *c, enum error_code err, struct slice state)
    ON(NET)
{
    struct queue_states *h = c->states;
    bool loads = c->state.ticket < 0;
    mutex_lock(&h->lock);
    bool ended = c->ended || h->stopped;
    if (err != ERR_NONE)
        state_claim_failed(&c->state);
    else if (!loads)
        state_claim_stored(&c->state);
    mutex_unlock(&h->lock);
    if (ended)
        return ERR_NONE;
    if (err == ERR_FENCED_STATE_EPOCH || err == ERR_INVALID_REQUEST) {
        claim_fence(c);
        return ERR_NONE;
    }
    if (err == ERR_NONE && loads)
        err = claim_load(c, state);
    else if (err == ERR_NONE)
        c->callbacks->stored(c->arg, c->state.stored);
    if (err == ERR_NONE && c->state.letters.count > 0)
        letters_take(c->letters, &c->state.letters);
    return err;
}

/* The image of a round may be older than the claim, so this takes the newest. */
static bool claim_is_outdated(const struct claim *c)
{
    struct image *img = quorum_image(c->states->parts.quorum);
    const struct state_key *k = &c->named;
    const struct image_share *row = image_find_share(img, k->group, k->topic_id, k->partition);
    const struct image_topic *t = image_find_topic_by_id(img, k->topic_id);
    const struct image_partition *p = image_find_partition(t, k->partition);
    bool outdated = row == nullptr || row->epoch != c->state.state_epoch || p == nullptr ||
                    (c->state.ticket < 0 && p->leader != c->states->parts.self->id);
    image_unref(img);
    return outdated;
}

/* --- One sender --- */

/* `cause` is NULL after a success. */
static void sender_note(struct sender *l, const char *cause)
{
    int64_t now_ms = clock_monotonic_ms();
    if (cause == nullptr && l->failed_ms == 0)
        return;
    l->failed_ms = cause == nullptr ? 0 : l->failed_ms != 0 ? l->failed_ms : now_ms;
    l->pause_ms = cause == nullptr ? 0 : backoff_next_ms(RETRY_MS, RETRY_MS_MAX, l->pause_ms);
    l->retry_ms = now_ms + l->pause_ms;
    mutex_lock(&l->states->lock);
    l->waits[0] = '\0';
    if (cause != nullptr)
        snprintf(l->waits, sizeof(l->waits),
                 "Its state cannot be stored in partition %d of " SLICE_FMT ": %s.",
                 l->state_partition, SLICE_ARG(QUEUES_TOPIC), cause);
    mutex_unlock(&l->states->lock);
    bool lasts = cause != nullptr && now_ms - l->failed_ms >= PATIENCE_MS;
    if (lasts && !l->logged)
        LOG_WARN("could not store the state of share groups, trying again",
                 "topic=" SLICE_FMT " partition=%d reason=\"%s\"", SLICE_ARG(QUEUES_TOPIC),
                 l->state_partition, cause);
    l->logged = lasts;
}

static void sender_answered(void *arg, const struct store_shares_response *out)
{
    thread_assert(&NET);
    struct sender *l = arg;
    struct queue_states *h = l->states;
    enum error_code whole = (enum error_code)out->error_code, failure = ERR_NONE;
    bool progress = false;
    if (whole == ERR_NONE && out->results_count != l->in.changes_count)
        whole = ERR_CORRUPT_MESSAGE;
    for (size_t i = 0; i < l->asked.count; i++) {
        struct store_shares_result result = {.error_code = (int16_t)whole};
        if (whole == ERR_NONE)
            result = out->results[i];
        enum error_code err =
            claim_answered(l->asked.items[i], (enum error_code)result.error_code, result.state);
        failure = err != ERR_NONE ? err : failure;
        progress = progress || err == ERR_NONE;
    }
    sender_note(l, progress ? nullptr : state_error_text(failure));
    mutex_lock(&h->lock);
    FOR_EACH (c, l->asked.items, l->asked.count) {
        (*c)->asking = false;
        claim_ready(h, *c);
        if ((*c)->closed)
            claim_free(*c);
    }
    l->busy = false;
    if (!list_is_empty(&l->ready))
        kick(h);
    mutex_unlock(&h->lock);
    arena_deinit(&l->arena);
}

static struct claim *sender_next(struct sender *l)
{
    mutex_lock(&l->states->lock);
    struct list *link = list_pop_front(&l->ready);
    struct claim *c = link != nullptr ? CONTAINER_OF(link, struct claim, ready_link) : nullptr;
    if (c != nullptr)
        c->asking = true;
    mutex_unlock(&l->states->lock);
    return c;
}

static void sender_send(struct sender *l, struct uuid topic_id, const struct image_broker *leader)
    ON(NET)
{
    struct queue_states *h = l->states;
    struct buffer scratch = {0};
    struct claim *c;
    size_t bytes = 0;
    arena_init(&l->arena, 0);
    vec_clear(&l->asked);
    vec_clear(&l->changes);
    while (bytes < CALL_BYTES && (c = sender_next(l)) != nullptr) {
        if (c->state.ticket < 0 && claim_is_outdated(c)) {
            claim_fence(c);
            c->asking = false; /* other threads look no further than `ended` */
            continue;
        }
        vec_push(&l->asked, c);
        vec_push(&l->changes, ((struct store_shares_change){buffer_slice(&c->key),
                                                            claim_ask(c, &l->arena, &scratch)}));
        bytes += c->key.size + scratch.size;
    }
    buffer_deinit(&scratch);
    l->in = (struct store_shares_request){.node_id = h->parts.self->id,
                                          .topic_id = topic_id,
                                          .partition = l->state_partition,
                                          .changes = l->changes.items,
                                          .changes_count = (int32_t)l->changes.count};
    mutex_lock(&h->lock);
    l->busy = l->asked.count > 0;
    mutex_unlock(&h->lock);
    if (l->busy)
        state_routes_send(&h->routes, leader, &l->in, sender_answered, l);
}

/* Returns false if the state partition does not exist. */
static bool sender_run(struct sender *l, const struct image *img, int64_t now_ms) ON(NET)
{
    const struct image_topic *t = state_topic_find(img);
    const struct image_partition *p = image_find_partition(t, l->state_partition);
    const struct image_broker *leader = p != nullptr ? image_find_broker(img, p->leader) : nullptr;
    if (now_ms < l->retry_ms)
        return p != nullptr;
    if (leader != nullptr)
        sender_send(l, t->id, leader);
    else if (p != nullptr)
        sender_note(l, state_error_text(ERR_LEADER_NOT_AVAILABLE));
    else if (t == nullptr && image_find_topic(img, QUEUES_TOPIC) != nullptr)
        sender_note(l, "a client has created a topic of that name, which has to be deleted");
    else
        sender_note(l, "it is being created");
    return p != nullptr;
}

/* --- A round --- */

static void image_take(struct queue_states *h, struct image *img) ON(NET)
{
    VEC(struct claim *) outdated = {0};
    state_host_applied(h->host, img);
    state_routes_prune(&h->routes, img);
    mutex_lock(&h->lock);
    LIST_FOR_EACH (c, &h->claims, struct claim, link)
        if (!c->ended && claim_is_outdated(c))
            vec_push(&outdated, c);
    FOR_EACH (l, h->senders.items, h->senders.count)
        if (*l != nullptr)
            (*l)->retry_ms = (*l)->pause_ms = 0;
    mutex_unlock(&h->lock);
    FOR_EACH (c, outdated.items, outdated.count)
        claim_fence(*c);
    vec_deinit(&outdated);
    letters_office_applied(h->office, img);
}

/* Returns the first sender from *state partition on that has something to send, or NULL. */
static struct sender *sender_find(struct queue_states *h, int32_t *state_partition)
{
    struct sender *found = nullptr;
    mutex_lock(&h->lock);
    while (found == nullptr && (size_t)*state_partition < h->senders.count) {
        struct sender *l = h->senders.items[(*state_partition)++];
        found = l != nullptr && !l->busy && !list_is_empty(&l->ready) ? l : nullptr;
    }
    mutex_unlock(&h->lock);
    return found;
}

static void round_run(struct queue_states *h)
{
    mutex_lock(&h->lock);
    bool applied = h->applied;
    h->applied = false;
    mutex_unlock(&h->lock);
    if (h->stopped)
        return;
    struct image *img = quorum_image(h->parts.quorum);
    int64_t now_ms = clock_monotonic_ms(), next_ms = INT64_MAX;
    int32_t wanted = -1;
    struct sender *l;
    if (applied)
        image_take(h, img);
    for (int32_t state_partition = 0; (l = sender_find(h, &state_partition)) != nullptr;) {
        if (!sender_run(l, img, now_ms))
            wanted = l->state_partition;
        if (!l->busy)
            next_ms = MIN(next_ms, l->retry_ms);
    }
    if (applied || wanted >= 0 || h->untended)
        h->untended = topic_tend(h, img, wanted, now_ms);
    if (h->untended)
        next_ms = MIN(next_ms, now_ms + TEND_MS);
    if (next_ms != INT64_MAX)
        again_at(h, next_ms);
    image_unref(img);
}

static void on_kick(struct inbox_message *message)
{
    thread_assert(&NET);
    struct queue_states *h = CONTAINER_OF(message, struct queue_states, kick);
    mutex_lock(&h->lock);
    h->kicked = false;
    mutex_unlock(&h->lock);
    round_run(h);
}

/* --- Any thread --- */

void queue_states_applied(struct queue_states *h, const struct image *img)
{
    mutex_lock(&h->lock);
    if (h->senders.count > 0 || state_topic_find(img) != nullptr) {
        h->applied = true;
        kick(h);
    }
    mutex_unlock(&h->lock);
}

void queue_states_serve(struct queue_states *h, const struct state_call *call)
{
    state_host_serve(h->host, call);
}

static struct sender *sender_get(struct queue_states *h, int32_t state_partition) HOLDS(h->lock)
{
    while (h->senders.count <= (size_t)state_partition)
        vec_push(&h->senders, nullptr);
    if (h->senders.items[state_partition] == nullptr) {
        struct sender *l = h->senders.items[state_partition] = mem_alloc(sizeof(*l));
        *l = (struct sender){.states = h, .state_partition = state_partition};
        list_init(&l->ready);
    }
    return h->senders.items[state_partition];
}

struct claim *queue_states_claim(struct queue_states *h, const struct claim_terms *terms,
                                 const struct claim_callbacks *callbacks, void *arg)
{
    struct claim *c = mem_alloc(sizeof(*c));
    *c = (struct claim){.states = h, .callbacks = callbacks, .arg = arg};
    state_key_encode(&c->key, &(struct state_key){terms->topic_id, terms->partition, terms->group});
    CHECK(state_key_decode(buffer_slice(&c->key), &c->named) == 0 && terms->state_partition >= 0);
    state_claim_init(&c->state, terms->state_epoch);
    c->letters = letters_new(h->office, &c->named, callbacks->archived, arg);
    mutex_lock(&h->lock);
    c->sender = sender_get(h, terms->state_partition);
    list_push_back(&h->claims, &c->link);
    claim_ready(h, c);
    mutex_unlock(&h->lock);
    return c;
}

void claim_update(struct claim *c, int32_t leader_epoch, int64_t number,
                  const struct share_update *update)
{
    mutex_lock(&c->states->lock);
    if (!c->ended) {
        c->leader_epoch = leader_epoch;
        state_claim_update(&c->state, number, update);
        claim_ready(c->states, c);
    }
    mutex_unlock(&c->states->lock);
}

static void on_close(struct inbox_message *message)
{
    thread_assert(&NET);
    struct claim *c = CONTAINER_OF(message, struct claim, closing);
    letters_free(c->letters);
    c->callbacks->closed(c->arg);
    mutex_lock(&c->states->lock);
    list_remove(&c->link);
    mutex_unlock(&c->states->lock);
    c->closed = true;
    if (!c->asking)
        claim_free(c);
}

void claim_close(struct claim *c)
{
    claim_end(c);
    c->closing.run = on_close;
    net_post(c->states->thread, &c->closing);
}

void claim_figures(struct claim *c, struct claim_figures *out)
{
    mutex_lock(&c->states->lock);
    memcpy(out->state_waits, c->sender->waits, sizeof(out->state_waits));
    mutex_unlock(&c->states->lock);
    letters_figures(c->letters, out);
}

/* --- Start and stop --- */

struct queue_states *queue_states_start(const struct services *parts)
{
    struct queue_states *h = mem_alloc(sizeof(*h));
    *h = (struct queue_states){.parts = *parts, .thread = parts->thread, .kick.run = on_kick};
    mutex_init(&h->lock);
    list_init(&h->claims);
    h->host = state_host_new(&h->parts, h->thread);
    state_routes_init(&h->routes, &h->parts, h->thread, h->host);
    h->office = letters_office_new(&h->routes);
    return h;
}

static void on_stop(void *arg)
{
    thread_assert(&NET);
    struct queue_states *h = arg;
    h->stopped = true;
    if (h->timer != nullptr)
        event_free(h->timer);
    letters_office_stop(h->office);
    state_routes_prune(&h->routes, nullptr);
    state_host_stop(h->host);
}

void queue_states_stop(struct queue_states *h)
{
    net_call_wait(h->thread, on_stop, h);
}

void queue_states_free(struct queue_states *h)
{
    FOR_EACH (l, h->senders.items, h->senders.count) {
        if (*l == nullptr)
            continue;
        vec_deinit(&(*l)->asked);
        vec_deinit(&(*l)->changes);
        free(*l);
    }
    vec_deinit(&h->senders);
    letters_office_free(h->office);
    state_routes_deinit(&h->routes);
    state_host_free(h->host);
    mutex_deinit(&h->lock);
    free(h);
}
