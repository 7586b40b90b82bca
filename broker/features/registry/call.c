/* Carries a route's decision out: see call.h. */
#include "broker/features/registry/call.h"

#include <unistd.h>

#include "broker/core/cluster/barrier.h"
#include "broker/core/cluster/gathering.h"
#include "broker/core/cluster/wiring.h"
#include "broker/observe/audit/audit.h"
#include "broker/observe/events/events.h"
#include "proto/base/clock.h"

constexpr int COMMAND_TIMEOUT_MS = 10000;
constexpr int CALL_TIMEOUT_MS = 30000; /* after this, no route begins */
constexpr int JOIN_WAIT_MS = 20000;    /* shorter than the clients' timeouts */
constexpr int JOIN_LOOK_US = 20000;

void registry_call_init(struct registry_call *c)
{
    c->r->calls++;
    c->deadline_ms = clock_monotonic_ms() + CALL_TIMEOUT_MS;
}

void registry_call_deinit(struct registry_call *c)
{
    decision_deinit(&c->decision);
    c->r->calls--;
}

void registry_call_end(struct registry_call *c)
{
    c->status = decision_seal(&c->decision);
    atomic_fetch_add(&c->r->answers[c->status / 100], 1);
    c->done(c);
}

static struct decision *decision_clear(struct registry_call *c)
{
    size_t steps = c->decision.steps;
    decision_deinit(&c->decision);
    c->decision = (struct decision){.r = c->r, .request = &c->request, .steps = steps};
    return &c->decision;
}

/* While a node replays its log, it may have old schemas, passwords and ACLs. */
static bool has_joined(struct registry *r)
{
    if (r->joined)
        return true;
    struct image *img = quorum_image(r->services.quorum);
    if (img != nullptr && wiring_is_complete(r->services.wiring, img))
        r->joined = true;
    image_unref(img);
    return r->joined;
}

void registry_call_await_start(struct registry_call *c)
{
    struct quorum_status status;
    if (has_joined(c->r))
        return;
    quorum_status(c->r->services.quorum, &status);
    bool holds = gathering_holds_clients(c->r->services.config, &status);
    int64_t end_ms = c->deadline_ms - CALL_TIMEOUT_MS + (holds ? JOIN_WAIT_MS : GATHERING_HOLD_MS);
    while (!has_joined(c->r) && !c->r->stopping && clock_monotonic_ms() < end_ms)
        usleep(JOIN_LOOK_US);
}

bool registry_call_look(struct registry_call *c)
{
    struct registry *r = c->r;
    struct decision *d = decision_clear(c);
    if (r->stopping)
        return decision_fail(d, REGISTRY_UNAVAILABLE, "This node is stopping.");
    if (clock_monotonic_ms() > c->deadline_ms)
        return decision_fail(d, REGISTRY_UNAVAILABLE, "The registry is busy. Try again.");
    if (!has_joined(r))
        return decision_fail(d, REGISTRY_UNAVAILABLE, "This node has not reached its cluster yet.");
    d->img = quorum_image(r->services.quorum);
    return true;
}

static void audit(struct registry_call *c, enum error_code err)
{
    struct decision *d = &c->decision;
    bool refused = err != ERR_NONE && err != ERR_REQUEST_TIMED_OUT;
    struct events_row row = {
        .kind = SLICE("schema"),
        .resource = d->subject.size > 0 ? SLICE("subject") : SLICE("cluster"),
        .subject = d->subject,
        .new_value = refused ? arena_printf(&d->arena, "error_code=%d", d->code) : d->change,
        .details = slice_from_text(d->details),
        .principal = arena_printf(&d->arena, "User:" SLICE_FMT, SLICE_ARG(c->request.user)),
        .address = c->request.address};
    audit_change(c->r->services.events, d->operation, err, &row);
}

static void decide(void *arg);

static bool only_reads(const struct registry_call *c)
{
    return strcmp(c->request.method, "GET") == 0;
}

static void decide_later(struct registry_call *c)
{
    decision_clear(c);
    work_queue_run(only_reads(c) ? c->r->readers : c->r->parsers, decide, c);
}

/* --- Changes --- */

static void spread(void *arg)
{
    registry_call_end(arg);
}

static void spread_await(void *arg)
{
    thread_assert(&NET);
    struct registry_call *c = arg;
    const struct services *s = &c->r->services;
    barrier_wait(&(struct barrier){s->self->id, s->quorum, s->wiring, s->peers}, s->thread, spread,
                 c);
}

static void result_take(void *arg)
{
    struct registry_call *c = arg;
    struct decision *d = &c->decision;
    c->caught_up = true; /* this node has applied the command */
    if (c->result == SCHEMAS_CHANGED) {
        decide_later(c);
        return;
    }
    if (c->result == ERR_REQUEST_TIMED_OUT) {
        decision_fail(
            d, REGISTRY_TIMED_OUT,
            "The metadata quorum did not answer in time. The change may still take effect.");
    } else if (c->result != ERR_NONE) {
        struct slice reason = c->value.size > 0 ? c->value : slice_from_text(error_name(c->result));
        decision_fail(d,
                      error_is_retriable(c->result) ? REGISTRY_UNAVAILABLE : REGISTRY_NOT_PERMITTED,
                      SLICE_FMT ".", SLICE_ARG(reason));
    } else if (d->new_version != 0) {
        long long id = command_value_int64(c->value);
        d->img = quorum_image(c->r->services.quorum);
        decision_put_registered(d, id);
        d->change = arena_printf(&d->arena, SLICE_FMT " id=%lld", SLICE_ARG(d->change), id);
    }
    audit(c, c->result);
    if (c->result == ERR_NONE && d->goes_on)
        decide_later(c);
    else if (c->result == ERR_NONE)
        net_call(c->r->services.thread, spread_await, c);
    else
        registry_call_end(c);
}

static void submitted(void *arg, enum error_code err, struct slice value)
{
    struct registry_call *c = arg;
    c->result = err;
    c->value = arena_copy(&c->decision.arena, value);
    work_queue_run(c->r->readers, result_take, c);
}

static void submit(struct registry_call *c)
{
    struct decision *d = &c->decision;
    struct buffer command = d->command; /* the call may end before quorum_submit() returns */
    d->command = (struct buffer){0};
    image_unref(d->img);
    d->img = nullptr;
    quorum_submit(c->r->services.quorum, &command, COMMAND_TIMEOUT_MS, submitted, c);
}

/* --- Deciding --- */

static void caught_up(void *arg, bool current)
{
    struct registry_call *c = arg;
    c->caught_up = true;
    if (current) {
        decide_later(c);
        return;
    }
    decision_fail(&c->decision, REGISTRY_UNAVAILABLE,
                  "This node cannot reach the metadata quorum, so it cannot be sure of the answer. "
                  "Try another node.");
    registry_call_end(c);
}

static void compare(void *arg);

static void route_run(struct registry_call *c, bool may_compare)
{
    struct decision *d = &c->decision;
    if (registry_call_look(c)) {
        d->must_not_compare = !may_compare;
        decision_make(d);
        decision_charge(d);
    }
    if (d->needs_newest && !c->caught_up) {
        decision_clear(c);
        registry_catch_up(c->r, caught_up, c);
    } else if (d->wants_to_compare) {
        bool registers =
            d->operation != nullptr; /* producers wait for it; a test only needs READ */
        decision_clear(c);
        (registers ? work_queue_run_urgent : work_queue_run)(c->r->comparers, compare, c);
    } else if (d->code == 0 && d->command.size > 0) {
        submit(c);
    } else {
        if (d->operation != nullptr && d->code != 0)
            audit(c, ERR_INVALID_REQUEST);
        registry_call_end(c);
    }
}

static void decide(void *arg)
{
    route_run(arg, false);
}

static void compare(void *arg)
{
    route_run(arg, true);
}

void registry_call_run(struct registry_call *c)
{
    if (only_reads(c))
        decide(c);
    else
        decide_later(c);
}

/* --- Within this process --- */

struct awaited_call {
    struct registry_call call;
    sem_t ended;
};

static void wake(struct registry_call *c)
{
    sem_post(&CONTAINER_OF(c, struct awaited_call, call)->ended);
}

int registry_serve(struct registry *r, const struct registry_request *request, struct buffer *out)
{
    struct awaited_call a = {.call = {.r = r, .request = *request, .done = wake}};
    CHECK(sem_init(&a.ended, 0, 0) == 0);
    registry_call_init(&a.call);
    registry_call_run(&a.call);
    semaphore_wait(&a.ended, 1);
    sem_destroy(&a.ended);
    buffer_append_slice(out, buffer_slice(&a.call.decision.out));
    registry_call_deinit(&a.call);
    return a.call.status;
}
