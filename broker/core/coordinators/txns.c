/* Finds transactions that have to end. */
#include "broker/core/coordinators/txns.h"

#include <stdlib.h>

#include "broker/core/coordinators/txn_markers.h"
#include "coord/metadata/command.h"
#include "coord/metadata/txn.h"
#include "coord/metadata/txn_ages.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/work_queue.h"

constexpr int TICK_BUSY_MS = 20;
constexpr int LEASE_RETRY_MS = 200;
constexpr int SCAN_MS = 1000;
constexpr int FORGET_SCAN_MS = 600000;
constexpr int COMMAND_MS = 10000;
constexpr int END_WAIT_MS = 400; /* the longest time that an answer waits for the markers */
constexpr int BEGIN_ATTEMPTS_MAX =
    30; /* each attempt takes one round of the metadata log, 1 ms or more */

struct txns {
    struct services parts; /* constant */
    struct txn_late *late; /* constant */
    /* for `parts.thread` only */
    struct event *timer;
    struct txn_markers *markers;
    struct image_slot slots[COORDINATOR_SLOTS]; /* as of the last scan */
    struct txn_ages ages;
    int64_t scan_ms;
    int64_t scanned_index; /* applied index of the last scan; -1: transactions were open */
    int64_t forget_ms;
    /* for the QUORUM thread only */
    struct image_slot published[COORDINATOR_SLOTS];
};

/* A command that this node submits by itself. After it, the transaction is looked at again. */
struct order {
    struct txns *ts;
    struct slice id; /* owned */
};

/* A request that will wait for its transaction, on its way to `parts.thread`. */
struct awaiting {
    struct txns *ts;
    struct slice id; /* owned */
    struct txn_wait wait;
};

static struct slice copy_of(struct slice s)
{
    return slice_of(slice_to_text(s), s.size);
}

static void drop(struct slice s)
{
    free((void *)(uintptr_t)s.data);
}

enum error_code txns_check(const struct txns *ts, const struct request *req, struct slice id)
{
    if (id.size == 0)
        return ERR_INVALID_REQUEST;
    if (req->image == nullptr || !self_has_lease(ts->parts.self))
        return ERR_COORDINATOR_NOT_AVAILABLE;
    return req->image->slots[image_slot_of(id)].node_id == ts->parts.self->id ? ERR_NONE
                                                                              : ERR_NOT_COORDINATOR;
}

static bool is_late(struct txns *ts, const struct request *req,
                    const struct command_txn_producer *producer, struct slice group, bool adds)
{
    thread_assert(&NET);
    bool to_group = !slice_is_null(group);
    int slot = image_slot_of(to_group ? group : producer->transactional_id);
    if (req->image == nullptr || req->image->slots[slot].node_id != ts->parts.self->id)
        return false; /* it is refused anyway */
    struct txn_arrival arrival = {.channel = to_group ? TXN_TO_GROUP : TXN_TO_COORDINATOR,
                                  .transactional_id = producer->transactional_id,
                                  .producer_id = producer->producer_id,
                                  .epoch = producer->epoch,
                                  .slot = slot,
                                  .slot_epoch = req->image->slots[slot].epoch,
                                  .connected_us = req->conn->opened_us,
                                  .adds = adds};
    return txn_late_note(ts->late, &arrival, clock_monotonic_us());
}

void txns_note(struct txns *ts, const struct request *req,
               const struct command_txn_producer *producer)
{
    is_late(ts, req, producer, SLICE_NULL, true);
}

enum error_code txns_check_late(struct txns *ts, struct request *req,
                                const struct command_txn_producer *producer, struct slice group)
{
    if (!is_late(ts, req, producer, group, false))
        return ERR_NONE;
    LOG_INFO("a transaction's request came on an old connection, closing the connection",
             "api=%s id=" SLICE_FMT " peer=%s", req->api->name,
             SLICE_ARG(producer->transactional_id), req->conn->peer);
    req->close_after = true;
    return ERR_COORDINATOR_NOT_AVAILABLE;
}

int64_t txns_slot_epoch(const struct request *req, struct slice id)
{
    return req->image->slots[image_slot_of(id)].epoch;
}

int16_t txns_error(enum error_code err, bool fencing_known)
{
    if (err == ERR_PRODUCER_FENCED && !fencing_known)
        return ERR_INVALID_PRODUCER_EPOCH;
    /* The metadata log is not available now. */
    if (err == ERR_REQUEST_TIMED_OUT || err == ERR_NOT_CONTROLLER)
        return ERR_COORDINATOR_NOT_AVAILABLE;
    return (int16_t)err;
}

/* --- Ending --- */

/* Reads the stored transaction, and starts to end it if it is ending. */
static bool take_up(struct txns *ts, struct slice id)
{
    thread_assert(&NET);
    struct arena arena;
    struct slice value;
    if (txn_markers_has(ts->markers, id))
        return true;
    struct image *img = quorum_image(ts->parts.quorum);
    struct image_slot slot = img->slots[image_slot_of(id)];
    image_unref(img);
    if (slot.node_id != ts->parts.self->id)
        return false;
    arena_init(&arena, 0);
    bool ends = quorum_read_txn(ts->parts.quorum, id, &arena, &value) == 0 &&
                !slice_is_null(value) && txn_markers_add(ts->markers, id, value, slot.epoch);
    arena_deinit(&arena);
    return ends;
}

static void tick_soon(struct txns *ts, int64_t after_ms)
{
    struct timeval after = {.tv_sec = after_ms / 1000, .tv_usec = after_ms % 1000 * 1000};
    if (ts->timer != nullptr)
        event_add(ts->timer, &after);
}

static void await_run(void *arg)
{
    thread_assert(&NET);
    struct awaiting *a = arg;
    if (take_up(a->ts, a->id)) {
        a->wait.deadline_ms = clock_monotonic_ms() + END_WAIT_MS;
        txn_markers_await(a->ts->markers, a->id, &a->wait);
        tick_soon(a->ts, TICK_BUSY_MS);
    } else {
        request_resume(a->wait.req, a->wait.next, a->wait.arg);
    }
    drop(a->id);
    free(a);
}

void txns_await_end(struct txns *ts, struct request *req, struct slice id,
                    void (*next)(struct request *req, void *arg), void *arg)
{
    struct awaiting *a = mem_zalloc(sizeof(*a));
    *a = (struct awaiting){
        .ts = ts, .id = copy_of(id), .wait = {.req = req, .next = next, .arg = arg}};
    request_hold(req);
    net_call(ts->parts.thread, await_run, a);
}

/* --- Beginning --- */

/* In the request's arena. */
struct beginning {
    struct slice command;
    int64_t timeout_ms;
    int attempts;
    request_submitted *done;
    void *arg;
};

static void begin(struct request *req, struct beginning *b) ON(NET);

bool txns_try_again(enum error_code err, int *attempts)
{
    return err == ERR_CONCURRENT_TRANSACTIONS && ++*attempts < BEGIN_ATTEMPTS_MAX;
}

static void begun(struct request *req, void *arg, enum error_code err, struct slice value)
{
    thread_assert(&NET);
    struct beginning *b = arg;
    if (txns_try_again(err, &b->attempts))
        begin(req, b);
    else
        b->done(req, b->arg, err, value);
}

static void begin(struct request *req, struct beginning *b)
{
    struct buffer copy = {0};
    buffer_append_slice(&copy, b->command);
    request_submit(req, &copy, b->timeout_ms, begun, b);
}

void txns_submit(struct request *req, struct buffer *command, int64_t timeout_ms,
                 request_submitted *done, void *arg)
{
    struct beginning *b = arena_need(&req->arena, sizeof(*b));
    *b = (struct beginning){.command = arena_copy(&req->arena, buffer_slice(command)),
                            .timeout_ms = timeout_ms,
                            .done = done,
                            .arg = arg};
    buffer_deinit(command);
    begin(req, b);
}

/* --- Looking for more to end --- */

static void order_run(void *arg)
{
    thread_assert(&NET);
    struct order *o = arg;
    if (take_up(o->ts, o->id))
        tick_soon(o->ts, TICK_BUSY_MS);
    drop(o->id);
    free(o);
}

static void ordered(void *arg, enum error_code err, struct slice value)
{
    (void)err, (void)value; /* the result is read from the database */
    struct order *o = arg;
    net_call(o->ts->parts.thread, order_run, o);
}

/* Takes over the command's buffer. */
static void submit(struct txns *ts, struct slice id, struct buffer *command)
{
    struct order *o = mem_zalloc(sizeof(*o));
    *o = (struct order){.ts = ts, .id = copy_of(id)};
    quorum_submit(ts->parts.quorum, command, COMMAND_MS, ordered, o);
}

static void time_out(struct txns *ts, const struct txn *t, int64_t age_ms)
{
    thread_assert(&NET);
    struct buffer command = {0};
    LOG_INFO("aborting a transaction that took too long",
             "id=" SLICE_FMT " producer_id=%lld timeout_ms=%d", SLICE_ARG(t->id),
             (long long)t->producer_id, t->timeout_ms);
    command_encode_time_out_txn(&command,
                                &(struct time_out_txn){t->id, t->start_ms, t->start_ms + age_ms});
    submit(ts, t->id, &command);
}

static void forget(struct txns *ts, const struct txn *t, struct age age)
{
    struct buffer command = {0};
    if (!age.expires ||
        age.ms - t->updated_ms < config_number(ts->parts.config, CONFIG_TXN_ID_EXPIRATION_MS))
        return;
    command_encode_forget_txn(&command, &(struct forget_txn){t->id, t->updated_ms});
    submit(ts, t->id, &command);
}

static void look_at(struct txns *ts, const struct stored_txn *stored)
{
    thread_assert(&NET);
    struct txn *t;
    const struct image_slot *slot = &ts->slots[image_slot_of(stored->id)];
    if (txn_decode(stored->id, stored->value, &t) != 0)
        return;
    bool ours = slot->node_id == ts->parts.self->id;
    if (t->state == TXN_ONGOING) {
        int64_t age_ms = txn_ages_of(&ts->ages, t->id, t->start_ms, clock_monotonic_ms());
        if (ours && age_ms >= t->timeout_ms)
            time_out(ts, t, age_ms);
    } else if (ours) {
        txn_markers_add(ts->markers, stored->id, stored->value, slot->epoch);
    }
    txn_free(t);
}

/* Returns the number of transactions in these states on all nodes, or -1 if the database cannot be
 * read. */
static int scan(struct txns *ts, enum txn_state first, enum txn_state last)
{
    struct arena arena;
    struct stored_txn *list;
    int count = -1;
    arena_init(&arena, 0);
    if (quorum_list_txns(ts->parts.quorum, first, last, &arena, &list, &count) == 0)
        FOR_EACH (stored, list, count)
            look_at(ts, stored);
    arena_deinit(&arena);
    return count;
}

/* Deletes ids that were not used for long. BACKGROUND thread, because it reads the ids of all
 * nodes, and most of them have no open transaction. */
static void forget_idle(void *arg)
{
    struct txns *ts = arg;
    struct image *img = quorum_image(ts->parts.quorum);
    struct arena arena;
    arena_init(&arena, 0);
    static const enum txn_state STATES[][2] = {{TXN_EMPTY, TXN_EMPTY},
                                               {TXN_COMPLETE_COMMIT, TXN_COMPLETE_ABORT}};
    for (size_t i = 0; img != nullptr && i < ARRAY_COUNT(STATES); i++) {
        struct stored_txn *list;
        int count = 0;
        if (quorum_list_txns(ts->parts.quorum, STATES[i][0], STATES[i][1], &arena, &list, &count) <
            0)
            continue;
        FOR_EACH (stored, list, count) {
            struct txn *t;
            if (img->slots[image_slot_of(stored->id)].node_id != ts->parts.self->id ||
                txn_decode(stored->id, stored->value, &t) != 0)
                continue;
            forget(ts, t, self_age(ts->parts.self));
            txn_free(t);
        }
    }
    arena_deinit(&arena);
    image_unref(img);
}

static bool slots_changed(struct txns *ts)
{
    struct image *img = quorum_image(ts->parts.quorum);
    bool changed = img != nullptr && memcmp(img->slots, ts->slots, sizeof(ts->slots)) != 0;
    if (changed)
        memcpy(ts->slots, img->slots, sizeof(ts->slots));
    image_unref(img);
    return changed;
}

/* Looks for open transactions. It is skipped if there were none and the metadata has not changed
 * since. */
static void scan_open(struct txns *ts, bool slots_changed)
{
    struct quorum_status status;
    quorum_status(ts->parts.quorum, &status);
    if (!slots_changed && status.applied_index == ts->scanned_index)
        return;
    txn_ages_round(&ts->ages);
    bool none = scan(ts, TXN_ONGOING, TXN_PREPARE_ABORT) == 0;
    ts->scanned_index = none ? status.applied_index : -1;
}

static void on_timer(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    thread_assert(&NET);
    struct txns *ts = arg;
    int64_t now_ms = clock_monotonic_ms();
    int64_t next_ms = LEASE_RETRY_MS;
    if (self_has_lease(ts->parts.self)) {
        next_ms = SCAN_MS;
        bool changed = slots_changed(ts);
        if (changed || ts->scan_ms <= now_ms) {
            scan_open(ts, changed);
            ts->scan_ms = now_ms + SCAN_MS;
        }
    }
    if (self_has_lease(ts->parts.self) && ts->forget_ms <= now_ms) {
        work_queue_run_urgent(ts->parts.scans, forget_idle, ts);
        ts->forget_ms = now_ms + FORGET_SCAN_MS;
    }
    tick_soon(ts, txn_markers_tick(ts->markers, now_ms) ? TICK_BUSY_MS : next_ms);
}

static void look(void *arg)
{
    thread_assert(&NET);
    struct txns *ts = arg;
    if (ts->timer != nullptr)
        event_active(ts->timer, EV_TIMEOUT, 0);
}

void txns_published(struct txns *ts, const struct image *img)
{
    if (memcmp(img->slots, ts->published, sizeof(ts->published)) == 0)
        return;
    memcpy(ts->published, img->slots, sizeof(ts->published));
    net_call(ts->parts.thread, look, ts);
}

/* --- Starting, stopping --- */

static void start_run(void *arg)
{
    thread_assert(&NET);
    struct txns *ts = arg;
    ts->markers = txn_markers_new(&ts->parts);
    ts->timer = evtimer_new(ts->parts.thread->base, on_timer, ts);
    CHECK(ts->timer != nullptr);
    ts->forget_ms = clock_monotonic_ms() + FORGET_SCAN_MS;
    tick_soon(ts, LEASE_RETRY_MS);
}

struct txns *txns_start(const struct services *parts)
{
    struct txns *ts = mem_zalloc(sizeof(*ts));
    ts->parts = *parts;
    ts->late = txn_late_new();
    net_call_wait(ts->parts.thread, start_run, ts);
    return ts;
}

static void stop_run(void *arg)
{
    thread_assert(&NET);
    struct txns *ts = arg;
    event_free(ts->timer);
    ts->timer = nullptr;
    txn_markers_stop(ts->markers);
}

void txns_stop(struct txns *ts)
{
    if (ts != nullptr)
        net_call_wait(ts->parts.thread, stop_run, ts);
}

void txns_free(struct txns *ts)
{
    if (ts == nullptr)
        return;
    txn_markers_free(ts->markers);
    txn_late_free(ts->late);
    txn_ages_deinit(&ts->ages);
    free(ts);
}
