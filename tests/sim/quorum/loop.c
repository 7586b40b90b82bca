/*
 * Replacements for libuv, the clocks and the system's random numbers, as far as coord/quorum/ uses
 * them. Each node's clock runs at its own speed, and so do its timers.
 */
#include <stdlib.h>

#include "proto/base/clock.h"
#include "tests/sim/quorum/world.h"

/* --- Clocks and randomness --- */

int64_t node_clock_ms(const struct member *m)
{
    return 1000000 + world->now_ms + world->now_ms * m->drift / 1000;
}

int64_t clock_monotonic_ms(void)
{
    return running != nullptr ? node_clock_ms(running) : 1000000 + world->now_ms;
}

int64_t clock_monotonic_us(void)
{
    return clock_monotonic_ms() * 1000;
}

int64_t clock_boot_ms(void)
{
    return clock_monotonic_ms();
}

int64_t clock_wall_ms(void)
{
    return 1700000000000 + clock_monotonic_ms();
}

/* The linker replaces the originals with these. */
void __wrap_rng_system_bytes(void *out, size_t size);
struct uuid __wrap_rng_system_uuid(void);

void __wrap_rng_system_bytes(void *out, size_t size)
{
    uint8_t *bytes = out;
    for (size_t i = 0; i < size; i++)
        bytes[i] = (uint8_t)rng_next(&world->load);
}

struct uuid __wrap_rng_system_uuid(void)
{
    struct uuid id;
    __wrap_rng_system_bytes(id.bytes, sizeof(id.bytes));
    return id;
}

/* --- The loop --- */

void loop_turn(struct member *m)
{
    if (MUTANT(MUTANT_OLD_TERM_COMMITTED))
        commit_by_counting(m);
    do {
        if (m->q->raft_opened)
            raft_requests_done(&m->q->raft);
        quorum_turn(m->q);
    } while (!m->q->closing && !list_is_empty(&m->q->inbox.messages) &&
             inbox_drain(&m->q->inbox) > 0);
}

int uv_loop_init(uv_loop_t *loop)
{
    memset(loop, 0, sizeof(*loop));
    return 0;
}

int uv_loop_close(uv_loop_t *loop)
{
    (void)loop;
    return 0;
}

int uv_run(uv_loop_t *loop, uv_run_mode mode)
{
    (void)loop, (void)mode;
    return 0;
}

void uv_close(uv_handle_t *handle, uv_close_cb done)
{
    done(handle);
}

int uv_poll_init(uv_loop_t *loop, uv_poll_t *handle, int fd)
{
    (void)loop, (void)handle, (void)fd;
    return 0;
}

int uv_poll_start(uv_poll_t *handle, int events, uv_poll_cb cb)
{
    (void)handle, (void)events, (void)cb; /* loop_turn() looks into the inbox */
    return 0;
}

int uv_prepare_init(uv_loop_t *loop, uv_prepare_t *handle)
{
    (void)loop, (void)handle;
    return 0;
}

int uv_prepare_start(uv_prepare_t *handle, uv_prepare_cb cb)
{
    (void)handle, (void)cb; /* loop_turn() calls what it would */
    return 0;
}

int uv_check_init(uv_loop_t *loop, uv_check_t *handle)
{
    (void)loop, (void)handle;
    return 0;
}

int uv_check_start(uv_check_t *handle, uv_check_cb cb)
{
    (void)handle, (void)cb;
    return 0;
}

/* --- Timers: start_id tells a later start from an earlier one --- */

struct timer_event {
    struct event event;
    uv_timer_t *timer;
    uint64_t start_id;
};

static int64_t real_ms(const struct member *m, uint64_t ms)
{
    return (int64_t)ms * 1000 / (1000 + m->drift);
}

static void timer_due(struct event *e, bool canceled);

static void timer_post(uv_timer_t *timer, uint64_t ms)
{
    struct timer_event *t = mem_zalloc(sizeof(*t));
    *t = (struct timer_event){.timer = timer, .start_id = timer->start_id};
    t->event.run = timer_due;
    event_post_life(&t->event, running, real_ms(running, ms));
}

static void timer_due(struct event *e, bool canceled)
{
    struct timer_event *t = CONTAINER_OF(e, struct timer_event, event);
    uv_timer_t *timer = t->timer;
    bool due = !canceled && timer->timer_cb != nullptr && timer->start_id == t->start_id;
    free(t);
    if (!due)
        return;
    uv_timer_cb cb = timer->timer_cb;
    if (timer->repeat > 0)
        timer_post(timer, timer->repeat);
    else
        timer->timer_cb = nullptr;
    cb(timer);
}

int uv_timer_init(uv_loop_t *loop, uv_timer_t *timer)
{
    void *data = timer->data;
    memset(timer, 0, sizeof(*timer));
    timer->loop = loop;
    timer->data = data;
    return 0;
}

int uv_timer_start(uv_timer_t *timer, uv_timer_cb cb, uint64_t timeout, uint64_t repeat)
{
    timer->timer_cb = cb;
    timer->repeat = repeat;
    timer->start_id++;
    timer_post(timer, timeout);
    return 0;
}

int uv_timer_stop(uv_timer_t *timer)
{
    timer->timer_cb = nullptr;
    return 0;
}

int uv_is_active(const uv_handle_t *handle)
{
    return ((const uv_timer_t *)handle)->timer_cb != nullptr;
}

/* --- The thread pool: work runs at the end of its delay, while the process has moved on --- */

struct work_event {
    struct event event;
    uv_work_t *work;
    uv_work_cb run;
    uv_after_work_cb done;
};

static void work_done(struct event *e, bool canceled)
{
    struct work_event *w = CONTAINER_OF(e, struct work_event, event);
    struct work_event work = *w;
    free(w);
    (void)canceled; /* a process that ends waits for its work */
    work.run(work.work);
    work.done(work.work, 0);
}

int uv_queue_work(uv_loop_t *loop, uv_work_t *work, uv_work_cb run, uv_after_work_cb done)
{
    (void)loop;
    struct work_event *w = mem_zalloc(sizeof(*w));
    *w = (struct work_event){
        .event = {.run = work_done, .owed = OWED_WORK}, .work = work, .run = run, .done = done};
    event_post_life(&w->event, running, 1 + (int64_t)rng_below(&world->disk, 60));
    return 0;
}
