/* Sends transaction markers and collects the answers. */
#include "broker/core/coordinators/txn_markers.h"

#include <errno.h>
#include <stdlib.h>

#include "broker/core/cluster/peers.h"
#include "broker/core/requests/request.h"
#include "coord/image/topic_rules.h"
#include "coord/metadata/command.h"
#include "coord/metadata/marker_epochs.h"
#include "coord/metadata/txn.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/map.h"
#include "proto/base/mutant_world.h"

constexpr int MARKERS_VERSION = 2;
constexpr int ANSWER_MS = 15000;
constexpr int COMPLETE_MS = 30000;
constexpr int CALLS_OUT_MAX =
    3; /* requests to one leader; later markers wait, and are sent together */
constexpr int RETRY_SOON_MS = 20; /* the partition has no leader, or a new one */
constexpr int RETRY_MS = 100;

enum marker_state { MARKER_DUE, MARKER_OUT, MARKER_WRITTEN };

struct marker {
    struct txn_partition at;
    enum marker_state state;
    struct leader *leader; /* while it is MARKER_OUT */
    int64_t retry_ms;
};

struct wait {
    struct list link;
    struct txn_wait of;
};

/* A transaction that is ending. */
struct ending {
    struct txn *txn; /* as it was stored */
    int32_t slot_epoch;
    VEC(struct marker) markers;
    size_t open;     /* markers that are not written yet */
    int out;         /* how many of those are under way */
    bool completing; /* COMPLETE_TXN is under way */
    int64_t complete_retry_ms;
    struct list waits;
};

struct marker_ref {
    struct ending *e;
    size_t marker;
};

struct leader {
    struct txn_markers *ms;
    int32_t node_id;
    struct client *client;
    int calls_out;
    bool is_former; /* of a partition whose marker is out */
    VEC(struct marker_ref) queue;
};

/* A WriteTxnMarkers request without an answer yet. `refs` has the order of its partitions. */
struct call {
    struct leader *leader;
    VEC(struct marker_ref) refs;
};

struct txn_markers {
    struct services parts; /* constant */
    struct map endings;    /* transactional id -> struct ending */
    VEC(struct leader *) leaders;
    struct marker_epochs epochs;
    int64_t lost_requests;
    bool stopped;
};

/* Brings the result of COMPLETE_TXN from the QUORUM thread to this one. */
struct completion {
    struct txn_markers *ms;
    struct slice id;
    enum error_code err;
};

static void pump(struct txn_markers *ms, struct ending *e, int64_t now_ms) ON(NET);
static void send_all(struct txn_markers *ms) ON(NET);

struct txn_markers *txn_markers_new(const struct services *parts)
{
    struct txn_markers *ms = mem_zalloc(sizeof(*ms));
    ms->parts = *parts;
    return ms;
}

static void wait_over(struct wait *w)
{
    list_remove(&w->link);
    request_resume(w->of.req, w->of.next, w->of.arg);
    free(w);
}

static void ending_free(struct ending *e)
{
    txn_free(e->txn);
    vec_deinit(&e->markers);
    free(e);
}

static void waits_over(struct ending *e)
{
    LIST_FOR_EACH (w, &e->waits, struct wait, link)
        wait_over(w);
}

void txn_markers_stop(struct txn_markers *ms)
{
    ms->stopped = true;
    MAP_FOR_EACH (entry, &ms->endings)
        waits_over(entry->value);
    for (size_t i = 0; i < ms->leaders.count; i++) {
        struct client *client = ms->leaders.items[i]->client;
        ms->leaders.items[i]->client = nullptr;
        client_free(client);
    }
}

void txn_markers_free(struct txn_markers *ms)
{
    if (ms == nullptr)
        return;
    MAP_FOR_EACH (entry, &ms->endings)
        ending_free(entry->value);
    map_deinit(&ms->endings);
    for (size_t i = 0; i < ms->leaders.count; i++) {
        vec_deinit(&ms->leaders.items[i]->queue);
        free(ms->leaders.items[i]);
    }
    vec_deinit(&ms->leaders);
    free(ms);
}

/* --- Completing --- */

static void completed_run(void *arg)
{
    thread_assert(&NET);
    struct completion *c = arg;
    struct ending *e = map_find(&c->ms->endings, c->id);
    bool over = c->err == ERR_NONE || c->err == ERR_INVALID_TXN_STATE ||
                c->err == ERR_INVALID_PRODUCER_ID_MAPPING;
    if (e != nullptr && over) {
        map_remove(&c->ms->endings, c->id);
        waits_over(e);
        ending_free(e);
    } else if (e != nullptr) {
        e->completing = false;
        e->complete_retry_ms = clock_monotonic_ms() + RETRY_MS;
    }
    free((void *)(uintptr_t)c->id.data);
    free(c);
}

static void completed(void *arg, enum error_code err, struct slice value)
{
    (void)value;
    struct completion *c = arg;
    c->err = err;
    net_call(c->ms->parts.thread, completed_run, c);
}

/* Returns true if the slot moved away, even if it came back. The new owner ends the transaction, or
 * has done so, and the producer may have begun the next one. */
static bool deposed(const struct image *img, const struct ending *e)
{
    return img->slots[image_slot_of(e->txn->id)].epoch != e->slot_epoch;
}

static struct completion *completion_new(struct txn_markers *ms, struct ending *e)
{
    struct completion *c = mem_zalloc(sizeof(*c));
    c->ms = ms;
    c->id = slice_of(slice_to_text(e->txn->id), e->txn->id.size);
    e->completing = true;
    return c;
}

static void complete(struct txn_markers *ms, const struct image *img, struct ending *e)
{
    if (deposed(img, e))
        return;
    struct complete_txn command = {
        .producer = {e->txn->id, e->txn->producer_id, e->txn->epoch},
        .now_ms = self_stamp_ms(ms->parts.self),
        .start_ms = e->txn->start_ms,
        .slot_epoch = e->slot_epoch,
    };
    quorum_submit(ms->parts.quorum, COMMAND(complete_txn, &command), COMPLETE_MS, completed,
                  completion_new(ms, e));
    waits_over(e);
}

/*
 * Submits COMPLETE_TXN again after a failure. The first command may have been applied in spite of
 * its error. The client may then have ended its next transaction, with the same epoch. That one
 * must not be completed without markers, so the stored transaction is compared first.
 */
static void complete_again(struct txn_markers *ms, const struct image *img, struct ending *e,
                           int64_t now_ms)
{
    struct arena arena;
    struct slice value;
    struct txn *t = nullptr;
    arena_init(&arena, 0);
    int rc = quorum_read_txn(ms->parts.quorum, e->txn->id, &arena, &value);
    if (rc == 0 && !slice_is_null(value))
        rc = txn_decode(e->txn->id, value, &t);
    bool same = t != nullptr && t->state == e->txn->state && t->start_ms == e->txn->start_ms &&
                t->updated_ms == e->txn->updated_ms;
    txn_free(t);
    arena_deinit(&arena);
    if (rc != 0)
        e->complete_retry_ms = now_ms + RETRY_MS;
    else if (same)
        complete(ms, img, e);
    else
        completed(completion_new(ms, e), ERR_INVALID_TXN_STATE, SLICE_NULL);
}

/* --- Answers --- */

static void marker_answered(struct marker_ref ref, enum error_code err, int64_t now_ms)
{
    struct marker *m = &ref.e->markers.items[ref.marker];
    ref.e->out--;
    /* INVALID_PRODUCER_EPOCH means that the partition has seen a later epoch. So this transaction
     * is not open there any more. */
    if (err == ERR_NONE || err == ERR_INVALID_PRODUCER_EPOCH) {
        m->state = MARKER_WRITTEN;
        ref.e->open--;
        return;
    }
    LOG_DEBUG("a transaction's marker could not be written",
              "id=" SLICE_FMT " partition=%d error=%s", SLICE_ARG(ref.e->txn->id), m->at.partition,
              error_name(err));
    m->state = MARKER_DUE;
    m->retry_ms = now_ms + (err == ERR_NOT_LEADER_OR_FOLLOWER ? RETRY_SOON_MS : RETRY_MS);
}

/* Reads the error codes of an answer one by one. They have the order of the request's
 * partitions. */
struct answer_cursor {
    const struct write_txn_markers_response *r;
    int marker, topic, partition;
};

static enum error_code cursor_next(struct answer_cursor *at)
{
    while (at->r != nullptr && at->marker < at->r->markers_count) {
        const struct write_txn_markers_marker_result *m = &at->r->markers[at->marker];
        if (at->topic >= m->topics_count) {
            at->marker++;
            at->topic = at->partition = 0;
        } else if (at->partition >= m->topics[at->topic].partitions_count) {
            at->topic++;
            at->partition = 0;
        } else {
            return (enum error_code)m->topics[at->topic].partitions[at->partition++].error_code;
        }
    }
    return ERR_NOT_LEADER_OR_FOLLOWER; /* there is no answer, so the marker is sent again */
}

/* Notes a request that may still arrive late. It must not end a later transaction then. */
static void request_lost(struct txn_markers *ms, const struct call *call)
{
    ms->lost_requests++;
    FOR_EACH (ref, call->refs.items, (ptrdiff_t)call->refs.count) {
        int slot = image_slot_of(ref->e->txn->id);
        if (marker_epochs_lost(&ms->epochs, slot, ref->e->slot_epoch, ms->lost_requests))
            LOG_WARN(
                "too many requests with markers of transactions were lost: one that comes late "
                "may end a later transaction, until the slot moves",
                "slot=%d leader=%d", slot, call->leader->node_id);
    }
}

static void answered(void *arg, int err, const void *response)
{
    thread_assert(&NET);
    struct call *call = arg;
    struct txn_markers *ms = call->leader->ms;
    struct answer_cursor at = {.r = err == 0 ? response : nullptr};
    int64_t now_ms = clock_monotonic_ms();
    call->leader->calls_out--;
    if (err != 0 && err != -ECONNREFUSED) /* a refused connection means that it was never sent */
        request_lost(ms, call);
    FOR_EACH (ref, call->refs.items, (ptrdiff_t)call->refs.count)
        marker_answered(*ref, cursor_next(&at), now_ms);
    if (!ms->stopped) {
        struct image *img = quorum_image(ms->parts.quorum);
        FOR_EACH (ref, call->refs.items, (ptrdiff_t)call->refs.count)
            if (ref->e->open == 0 && !ref->e->completing)
                complete(ms, img, ref->e);
        image_unref(img);
        send_all(ms);
    }
    vec_deinit(&call->refs);
    free(call);
}

/* --- Requests --- */

static struct leader *leader_get(struct txn_markers *ms, int32_t node_id)
{
    for (size_t i = 0; i < ms->leaders.count; i++)
        if (ms->leaders.items[i]->node_id == node_id)
            return ms->leaders.items[i];
    struct leader *l = mem_zalloc(sizeof(*l));
    l->ms = ms;
    l->node_id = node_id;
    vec_push(&ms->leaders, l);
    return l;
}

static void marker_fill(const struct txn_markers *ms, const struct ending *e, struct arena *arena,
                        struct write_txn_markers_marker *out)
{
    const struct txn *t = e->txn;
    struct txn_marker marker = txn_marker(t);
    out->producer_id = t->producer_id;
    out->producer_epoch = marker.epoch;
    out->transaction_result = t->state == TXN_PREPARE_COMMIT || MUTANT(MUTANT_MARKERS_ALL_COMMIT);
    out->coordinator_epoch = marker_epoch(&ms->epochs, image_slot_of(t->id), e->slot_epoch);
    out->transaction_version = marker.version;
    /* In version 1, nothing else tells a restore to which transaction a marker belongs. */
    out->txn_start_ms = marker.version < 2 ? t->start_ms : -1;
    out->topics = arena_need(arena, sizeof(*out->topics));
}

/* Each partition gets its own topic entry. Neighbours of the same transaction share a marker
 * entry. */
static void request_fill(const struct call *call, const struct image *img, struct arena *arena,
                         struct write_txn_markers_request *in)
{
    size_t count = call->refs.count;
    in->markers = write_txn_markers_marker_array(arena, (int32_t)count);
    struct write_txn_markers_topic *topics = write_txn_markers_topic_array(arena, (int32_t)count);
    for (size_t i = 0; i < count; i++) {
        const struct marker_ref *ref = &call->refs.items[i];
        const struct txn_partition *at = &ref->e->markers.items[ref->marker].at;
        if (i == 0 || ref[-1].e != ref->e) {
            marker_fill(call->leader->ms, ref->e, arena, &in->markers[in->markers_count]);
            in->markers[in->markers_count++].topics = &topics[i];
        }
        const struct image_topic *topic = image_find_topic_by_id(img, at->topic_id);
        topics[i].name = topic ? topic->name : SLICE("");
        topics[i].partition_indexes = arena_need(arena, sizeof(int32_t));
        topics[i].partition_indexes[0] = at->partition;
        topics[i].partition_indexes_count = 1;
        in->markers[in->markers_count - 1].topics_count++;
    }
}

/* Returns true if this node may be refused on its own inter-broker listener, where it has no
 * certificate and no password. The settings of a node that is alone need not provide for that. */
static bool is_stranger_at_home(const struct config *c)
{
    int protocol = config_inter_broker(c)->security_protocol;
    return protocol == SECURITY_SASL_PLAINTEXT ||
           (c->controller.security_protocol != SECURITY_SSL &&
            (protocol == SECURITY_SASL_SSL || config_text(c, CONFIG_AUTHORIZER) != nullptr));
}

static bool leader_connect(struct leader *l, const struct image_broker *b)
{
    thread_assert(&NET);
    const struct services *parts = &l->ms->parts;
    const char *client_id = "millrace-transactions";
    if (l->node_id == parts->self->id && is_stranger_at_home(parts->config))
        return peers_connect_controller(parts->peers, parts->thread, b, client_id, &l->client);
    return peers_connect(parts->peers, parts->thread, b, client_id, &l->client);
}

static void send_queue(struct leader *l, const struct image *img)
{
    thread_assert(&NET);
    if (!leader_connect(l, image_find_broker(img, l->node_id)) || l->queue.count == 0)
        return;
    struct call *call = mem_zalloc(sizeof(*call));
    call->leader = l;
    vec_reserve(&call->refs, l->queue.count);
    FOR_EACH (ref, l->queue.items, (ptrdiff_t)l->queue.count)
        vec_push(&call->refs, *ref);
    vec_clear(&l->queue);
    struct arena arena;
    struct write_txn_markers_request in;
    arena_init(&arena, 0);
    write_txn_markers_request_init(&in);
    request_fill(call, img, &arena, &in);
    l->calls_out++;
    client_send(l->client, API_WRITE_TXN_MARKERS, MARKERS_VERSION, &in, ANSWER_MS, answered, call);
    arena_deinit(&arena);
}

static void send_all(struct txn_markers *ms)
{
    struct image *img = quorum_image(ms->parts.quorum);
    for (size_t i = 0; img != nullptr && i < ms->leaders.count; i++) {
        struct leader *l = ms->leaders.items[i];
        if (l->queue.count > 0 && l->calls_out < CALLS_OUT_MAX)
            send_queue(l, img);
    }
    image_unref(img);
}

static void marker_pump(struct txn_markers *ms, struct ending *e, size_t i, const struct image *img,
                        int64_t now_ms)
{
    struct marker *m = &e->markers.items[i];
    const struct image_topic *topic = image_find_topic_by_id(img, m->at.topic_id);
    const struct image_partition *p = image_find_partition(topic, m->at.partition);
    if (p == nullptr ||
        topic_allows(topic_kind_of(topic), TOPIC_WRITE_MARKER, nullptr) != ERR_NONE) {
        m->state = MARKER_WRITTEN;
        e->open--;
        return;
    }
    if (p->leader < 0) {
        m->retry_ms = now_ms + RETRY_SOON_MS;
        return;
    }
    struct marker_ref ref = {e, i};
    m->state = MARKER_OUT;
    e->out++;
    m->leader = leader_get(ms, p->leader);
    vec_push(&m->leader->queue, ref);
}

/* Queues the markers that are due, and completes the transaction if all are written. */
static void pump(struct txn_markers *ms, struct ending *e, int64_t now_ms)
{
    struct image *img = quorum_image(ms->parts.quorum);
    for (size_t i = 0; !deposed(img, e) && i < e->markers.count; i++) {
        struct marker *m = &e->markers.items[i];
        if (m->state == MARKER_DUE && m->retry_ms <= now_ms)
            marker_pump(ms, e, i, img, now_ms);
    }
    bool due = e->open == 0 && !e->completing && e->complete_retry_ms <= now_ms;
    if (due && e->complete_retry_ms > 0)
        complete_again(ms, img, e, now_ms);
    else if (due)
        complete(ms, img, e);
    image_unref(img);
}

/* --- From outside --- */

bool txn_markers_has(const struct txn_markers *ms, struct slice id)
{
    return map_find(&ms->endings, id) != nullptr;
}

bool txn_markers_add(struct txn_markers *ms, struct slice id, struct slice value,
                     int32_t slot_epoch)
{
    struct txn *t;
    if (txn_markers_has(ms, id))
        return true;
    if (ms->stopped || txn_decode(id, value, &t) != 0)
        return false;
    if (!txn_is_ending(t->state)) {
        txn_free(t);
        return false;
    }
    struct ending *e = mem_zalloc(sizeof(*e));
    e->txn = t;
    e->slot_epoch = slot_epoch;
    list_init(&e->waits);
    FOR_EACH (p, t->partitions.items, (ptrdiff_t)t->partitions.count) {
        struct marker m = {.at = *p};
        vec_push(&e->markers, m);
    }
    e->open = e->markers.count;
    map_put(&ms->endings, t->id, e);
    pump(ms, e, clock_monotonic_ms());
    send_all(ms);
    return true;
}

void txn_markers_await(struct txn_markers *ms, struct slice id, const struct txn_wait *wait)
{
    struct ending *e = map_find(&ms->endings, id);
    struct wait *w = mem_zalloc(sizeof(*w));
    CHECK(e != nullptr);
    w->of = *wait;
    list_push_back(&e->waits, &w->link);
    if (e->completing)
        waits_over(e);
}

static void former_leaders_mark(struct txn_markers *ms, const struct image *img)
{
    MAP_FOR_EACH (entry, &ms->endings) {
        const struct ending *e = entry->value;
        FOR_EACH (m, e->markers.items, e->markers.count)
            if (m->state == MARKER_OUT &&
                image_leader_of(img, m->at.topic_id, m->at.partition) != m->leader->node_id)
                m->leader->is_former = true;
    }
}

/* Gives up the requests to a broker if it no longer leads one of their partitions. It may hang or
 * be out of reach, and waiting for the timeout would take too long. */
static void leave_former_leaders(struct txn_markers *ms)
{
    thread_assert(&NET);
    struct image *img = quorum_image(ms->parts.quorum);
    former_leaders_mark(ms, img);
    for (size_t i = 0; i < ms->leaders.count; i++) {
        struct leader *l = ms->leaders.items[i];
        if (!l->is_former)
            continue;
        l->is_former = false;
        FOR_EACH (ref, l->queue.items, (ptrdiff_t)l->queue.count)
            marker_answered(*ref, ERR_NOT_LEADER_OR_FOLLOWER, clock_monotonic_ms());
        vec_clear(&l->queue);
        struct client *client = l->client;
        l->client = nullptr;
        client_free(client); /* this ends the requests that are under way */
    }
    image_unref(img);
}

static void waits_tick(struct ending *e, int64_t now_ms)
{
    LIST_FOR_EACH (w, &e->waits, struct wait, link)
        if (w->of.deadline_ms <= now_ms)
            wait_over(w);
}

static struct ending *find_deposed(struct txn_markers *ms, const struct image *img)
{
    MAP_FOR_EACH (entry, &ms->endings) {
        struct ending *e = entry->value;
        if (deposed(img, e) && e->out == 0 && !e->completing)
            return e;
    }
    return nullptr;
}

static void drop_deposed(struct txn_markers *ms)
{
    struct image *img = quorum_image(ms->parts.quorum);
    struct ending *e;
    while ((e = find_deposed(ms, img)) != nullptr) {
        map_remove(&ms->endings, e->txn->id);
        waits_over(e);
        ending_free(e);
    }
    image_unref(img);
}

bool txn_markers_tick(struct txn_markers *ms, int64_t now_ms)
{
    if (ms->stopped)
        return false;
    leave_former_leaders(ms);
    drop_deposed(ms);
    MAP_FOR_EACH (entry, &ms->endings) {
        waits_tick(entry->value, now_ms);
        pump(ms, entry->value, now_ms);
    }
    send_all(ms);
    return ms->endings.count > 0;
}
