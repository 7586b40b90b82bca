/*
 * libraft's interface to disk and network. Every method of struct raft_io is here. Ownership of
 * memory is the same as in libraft 0.22's implementation for libuv.
 */
#include <limits.h>
#include <stdlib.h>

#include "tests/sim/quorum/world.h"

/* --- Operations that libraft waits for --- */

struct done_event {
    struct event event;
    struct member *m;
    uint64_t op; /* number of the disk operation; 0: none */
    void *req;
    raft_io_send_cb sent;
    raft_io_append_cb appended;
    raft_io_snapshot_put_cb put;
    int status;
};

static void io_done(struct event *e, bool canceled)
{
    struct done_event d = *CONTAINER_OF(e, struct done_event, event);
    free(CONTAINER_OF(e, struct done_event, event));
    if (!canceled && d.op != 0)
        disk_finish(&d.m->disk, d.op);
    int status = canceled ? RAFT_CANCELED : d.status;
    if (d.sent != nullptr)
        d.sent(d.req, status);
    else if (d.appended != nullptr)
        d.appended(d.req, status);
    else if (d.put != nullptr)
        d.put(d.req, status);
}

static void done_post(struct done_event what, int64_t ms)
{
    struct done_event *d = mem_zalloc(sizeof(*d));
    *d = what;
    d->event.run = io_done;
    d->event.owed = OWED_IO;
    event_post_life(&d->event, d->m, ms);
}

/* Operations on the log end in order. */
static int64_t disk_time(struct raft_disk *d)
{
    int64_t ms = (int64_t)rng_below(&world->disk, (uint64_t)world->plan.sync_ms);
    d->busy_until_ms = MAX(d->busy_until_ms, world->now_ms + ms);
    return d->busy_until_ms - world->now_ms;
}

static struct member *member_of(const struct raft_io *io)
{
    return io->impl;
}

/* --- Disk --- */

static int io_init(struct raft_io *io, raft_id id, const char *address)
{
    (void)io, (void)id, (void)address;
    return 0;
}

static struct raft_buffer raft_copy(const struct buffer *from)
{
    struct raft_buffer b = {raft_malloc(from->size + 1), from->size};
    CHECK(b.base != nullptr);
    if (from->size > 0)
        memcpy(b.base, from->data, from->size);
    return b;
}

static struct raft_snapshot *snapshot_copy(const struct stored_snapshot *from)
{
    struct raft_snapshot *s = raft_calloc(1, sizeof(*s));
    struct raft_buffer conf = {from->conf.data, from->conf.size};
    s->index = from->index;
    s->term = from->term;
    s->configuration_index = from->conf_index;
    CHECK(raft_configuration_decode(&conf, &s->configuration) == 0);
    s->bufs = raft_malloc(sizeof(*s->bufs));
    s->bufs[0] = raft_copy(&from->data);
    s->n_bufs = 1;
    return s;
}

/* The data of all entries is in one allocation, as libraft expects. */
static struct raft_entry *entries_copy(const struct stored_entry *from, size_t count)
{
    size_t size = 1;
    if (count == 0)
        return nullptr;
    for (size_t i = 0; i < count; i++)
        size += (from[i].data.size + 7) & ~(size_t)7;
    struct raft_entry *entries = raft_calloc(count, sizeof(*entries));
    char *batch = raft_malloc(size);
    size_t at = 0;
    for (size_t i = 0; i < count; i++) {
        size_t bytes = from[i].data.size;
        entries[i] = (struct raft_entry){from[i].term, from[i].type, {batch + at, bytes}, batch};
        if (bytes > 0)
            memcpy(batch + at, from[i].data.data, bytes);
        else
            entries[i].buf.base = nullptr;
        at += (bytes + 7) & ~(size_t)7;
    }
    return entries;
}

static int io_load(struct raft_io *io, raft_term *term, raft_id *vote,
                   struct raft_snapshot **snapshot, raft_index *start_index,
                   struct raft_entry **entries, size_t *count)
{
    struct raft_disk *d = &member_of(io)->disk;
    *term = d->term;
    *vote = d->vote;
    *snapshot = d->snapshot.index > 0 ? snapshot_copy(&d->snapshot) : nullptr;
    if (d->start_index + d->entries.count <= d->snapshot.index) {
        uint64_t op = disk_begin(d, (struct disk_op){.kind = OP_TRUNCATE}); /* drop old log */
        disk_finish(d, op);
        d->start_index = d->snapshot.index + 1;
    }
    *start_index = d->start_index;
    *count = d->entries.count;
    *entries = entries_copy(d->entries.items, d->entries.count);
    d->next_index = d->start_index + d->entries.count;
    return 0;
}

static int io_set_term(struct raft_io *io, raft_term term)
{
    struct member *m = member_of(io);
    if (takes_effect(m)) {
        m->disk.term = term;
        m->disk.vote = m->disk.synced_vote = 0;
    }
    return 0;
}

static int io_set_vote(struct raft_io *io, raft_id id)
{
    struct member *m = member_of(io);
    if (takes_effect(m)) {
        m->disk.vote = id;
        if (!MUTANT(MUTANT_VOTE_NOT_SYNCED))
            m->disk.synced_vote = id;
    }
    return 0;
}

static int io_bootstrap(struct raft_io *io, const struct raft_configuration *conf)
{
    struct raft_disk *d = &member_of(io)->disk;
    struct raft_buffer buf;
    if (d->term != 0)
        return RAFT_CANTBOOTSTRAP;
    CHECK(raft_configuration_encode(conf, &buf) == 0);
    d->term = 1;
    struct raft_entry first = {1, RAFT_CHANGE, buf, nullptr};
    vec_push(&d->entries, disk_entry(&first));
    raft_free(buf.base);
    return 0;
}

static int io_recover(struct raft_io *io, const struct raft_configuration *conf)
{
    (void)io, (void)conf;
    return RAFT_INVALID; /* never called */
}

static int io_append(struct raft_io *io, struct raft_io_append *req,
                     const struct raft_entry entries[], unsigned n, raft_io_append_cb cb)
{
    struct member *m = member_of(io);
    struct done_event done = {.m = m, .req = req, .appended = cb};
    if (takes_effect(m)) {
        struct disk_op op = {.kind = OP_APPEND, .index = m->disk.next_index};
        for (unsigned i = 0; i < n; i++)
            vec_push(&op.entries, disk_entry(&entries[i]));
        m->disk.next_index += n;
        done.op = disk_begin(&m->disk, op);
    }
    done_post(done, disk_time(&m->disk));
    return 0;
}

/* A truncation may fail for lack of space or of a descriptor. libraft does not report that. */
static bool truncation_fails(struct member *m)
{
    if (world->healing || world->plan.uncut_percent == 0 || !may_lose_log(m) ||
        (int)rng_below(&world->cuts, 100) >= world->plan.uncut_percent)
        return false;
    m->lost_life = m->life;
    world->seen.uncut++;
    return true;
}

static int io_truncate(struct raft_io *io, raft_index index)
{
    struct member *m = member_of(io);
    if (index >= m->disk.next_index || !takes_effect(m))
        return 0;
    struct disk_op op = {.kind = OP_TRUNCATE, .index = index, .fails = truncation_fails(m)};
    m->disk.next_index = index;
    done_post((struct done_event){.m = m, .op = disk_begin(&m->disk, op)}, disk_time(&m->disk));
    return 0;
}

static struct stored_snapshot snapshot_store(const struct raft_snapshot *from)
{
    struct stored_snapshot s = {
        .index = from->index, .term = from->term, .conf_index = from->configuration_index};
    struct raft_buffer conf;
    CHECK(raft_configuration_encode(&from->configuration, &conf) == 0);
    buffer_append_slice(&s.conf, slice_of(conf.base, conf.len));
    raft_free(conf.base);
    for (unsigned i = 0; i < from->n_bufs; i++)
        buffer_append_slice(&s.data, slice_of(from->bufs[i].base, from->bufs[i].len));
    return s;
}

static int io_snapshot_put(struct raft_io *io, unsigned trailing, struct raft_io_snapshot_put *req,
                           const struct raft_snapshot *snapshot, raft_io_snapshot_put_cb cb)
{
    struct member *m = member_of(io);
    struct done_event done = {.m = m, .req = req, .put = cb};
    bool installed = trailing == 0;
    if (takes_effect(m)) {
        struct disk_op op = {.kind = installed ? OP_INSTALL : OP_SNAPSHOT,
                             .index = snapshot->index,
                             .trailing = trailing,
                             .snapshot = snapshot_store(snapshot)};
        if (installed)
            m->disk.next_index = snapshot->index + 1;
        done.op = disk_begin(&m->disk, op);
        world->seen.installs += installed;
        world->seen.snapshots += !installed;
    }
    done_post(done, installed ? disk_time(&m->disk) : 5 + (int64_t)rng_below(&world->disk, 50));
    return 0;
}

struct get_event {
    struct event event;
    struct member *m;
    struct raft_io_snapshot_get *req;
    raft_io_snapshot_get_cb cb;
};

/* libraft's own implementation does not cancel a read either. */
static void snapshot_got(struct event *e, bool canceled)
{
    struct get_event g = *CONTAINER_OF(e, struct get_event, event);
    free(CONTAINER_OF(e, struct get_event, event));
    (void)canceled;
    g.cb(g.req, snapshot_copy(&g.m->disk.snapshot), 0);
}

static int io_snapshot_get(struct raft_io *io, struct raft_io_snapshot_get *req,
                           raft_io_snapshot_get_cb cb)
{
    struct get_event *g = mem_zalloc(sizeof(*g));
    *g = (struct get_event){{.run = snapshot_got, .owed = OWED_IO}, member_of(io), req, cb};
    CHECK(g->m->disk.snapshot.index > 0);
    event_post_life(&g->event, g->m, 1 + (int64_t)rng_below(&world->disk, 20));
    return 0;
}

/* --- Network --- */

struct letter {
    struct event event;
    raft_id from, to;
    char address[32];
    struct raft_message message; /* owns what it points to, as a receiver expects */
};

static void letter_free(struct letter *l)
{
    struct raft_message *m = &l->message;
    if (m->type == RAFT_APPEND_ENTRIES && m->append_entries.n_entries > 0) {
        raft_free(m->append_entries.entries[0].batch);
        raft_free(m->append_entries.entries);
    } else if (m->type == RAFT_INSTALL_SNAPSHOT) {
        raft_configuration_close(&m->install_snapshot.conf);
        raft_free(m->install_snapshot.data.base);
    }
}

/* So a number that libraft forgets to set is a large one. */
static __attribute__((noinline)) void stack_spoil(void)
{
    volatile uint64_t words[512];
    for (size_t i = 0; i < ARRAY_COUNT(words); i++)
        words[i] = UINT32_MAX;
}

static void letter_arrived(struct event *e, bool canceled)
{
    struct letter *l = CONTAINER_OF(e, struct letter, event);
    struct member *m = running;
    if (canceled || m->recv == nullptr || !peers_admit(m, l->from, l->to)) {
        letter_free(l);
    } else {
        l->message.server_id = l->from;
        l->message.server_address = l->address;
        stack_spoil();
        m->recv(&m->q->io, &l->message);
    }
    free(l);
}

static void copy_entries(struct raft_append_entries *a)
{
    VEC(struct stored_entry) stored = {0};
    for (unsigned i = 0; i < a->n_entries; i++)
        vec_push(&stored, disk_entry(&a->entries[i]));
    a->entries = entries_copy(stored.items, stored.count);
    FOR_EACH (s, stored.items, stored.count)
        buffer_deinit(&s->data);
    vec_deinit(&stored);
}

static void copy_snapshot(struct raft_install_snapshot *s)
{
    struct raft_buffer conf, data = s->data;
    CHECK(raft_configuration_encode(&s->conf, &conf) == 0);
    CHECK(raft_configuration_decode(&conf, &s->conf) == 0);
    raft_free(conf.base);
    s->data.base = raft_malloc(data.len + 1);
    memcpy(s->data.base, data.base, data.len);
}

static void letter_send(struct member *m, int to, const struct raft_message *message, int64_t ms)
{
    struct letter *l = mem_zalloc(sizeof(*l));
    *l = (struct letter){.event = {.run = letter_arrived},
                         .from = m->q->raft.id,
                         .to = message->server_id,
                         .message = *message};
    snprintf(l->address, sizeof(l->address), "n%d:1", m->id);
    if (message->type == RAFT_APPEND_ENTRIES)
        copy_entries(&l->message.append_entries);
    else if (message->type == RAFT_INSTALL_SNAPSHOT)
        copy_snapshot(&l->message.install_snapshot);
    event_post(&l->event, to, ms);
}

static int io_send(struct raft_io *io, struct raft_io_send *req, const struct raft_message *message,
                   raft_io_send_cb cb)
{
    struct member *m = member_of(io);
    int to = member_at(message->server_address);
    int64_t ms = to >= 0 && takes_effect(m) ? travel(m->id, to) : -1;
    struct raft_message sent = *message;
    const struct raft_append_entries_result *answer = &message->append_entries_result;
    if (message->type == RAFT_APPEND_ENTRIES_RESULT && answer->rejected == 0 &&
        answer->last_log_index > raft_last_index(&m->q->raft))
        fail("node %d confirms entry %llu, which it does not have", m->id, answer->last_log_index);
    if (message->type == RAFT_APPEND_ENTRIES)
        figure_8_keeps(m, &sent.append_entries);
    if (message->type == RAFT_APPEND_ENTRIES && !change_is_told(m, to, &sent.append_entries))
        ms = -1;
    if (ms >= 0)
        letter_send(m, to, &sent, ms);
    if (ms >= 0 && !world->healing && (int)rng_below(&world->net, 100) < world->plan.twice_percent)
        letter_send(m, to, &sent, ms + (int64_t)rng_below(&world->net, 300));
    if (ms >= 0 && message->type == RAFT_INSTALL_SNAPSHOT && world->seed % 5 == 0)
        letter_send(m, to, &sent, ms + 3000); /* a large one may arrive in a later term */
    done_post(
        (struct done_event){
            .m = m, .req = req, .sent = cb, .status = ms >= 0 ? 0 : RAFT_NOCONNECTION},
        (int64_t)rng_below(&world->net, 2));
    return 0;
}

/* --- A mutant of libraft itself --- */

/* Commits and applies every entry that a majority has, even one of an earlier term. */
void commit_by_counting(struct member *m)
{
    struct raft *raft = &m->q->raft;
    void *result;
    if (raft->state != RAFT_LEADER || !m->q->raft_running)
        return;
    for (raft_index i = raft->last_applied + 1;; i++) {
        struct stored_entry *e = disk_entry_at(&m->disk, i);
        int count = 0;
        FOR_EACH (other, world->members, VOTERS) {
            const struct stored_entry *same = disk_entry_at(&other->disk, i);
            count += e != nullptr && same != nullptr && same->term == e->term;
        }
        if (count <= VOTERS / 2 || e->term == raft->current_term || e->type == RAFT_CHANGE)
            return;
        struct raft_buffer buf = {e->data.data, e->data.size};
        if (e->type == RAFT_COMMAND)
            CHECK(m->q->fsm.apply(&m->q->fsm, &buf, &result) == 0);
        raft->last_applied = i;
        raft->commit_index = MAX(raft->commit_index, i);
    }
}

/* --- Time, start and end --- */

static raft_time io_time(struct raft_io *io)
{
    return (raft_time)node_clock_ms(member_of(io));
}

static int io_random(struct raft_io *io, int min, int max)
{
    (void)io;
    return min + (int)rng_below(&world->net, (uint64_t)max - (uint64_t)min);
}

struct tick_event {
    struct event event;
};

static void tick(struct event *e, bool canceled)
{
    struct member *m = running;
    free(CONTAINER_OF(e, struct tick_event, event));
    if (canceled || m->tick == nullptr)
        return;
    m->tick(&m->q->io);
    struct tick_event *next = mem_zalloc(sizeof(*next));
    next->event.run = tick;
    event_post_life(&next->event, m, (int64_t)m->tick_ms * 1000 / (1000 + m->drift));
}

static int io_start(struct raft_io *io, unsigned msecs, raft_io_tick_cb on_tick,
                    raft_io_recv_cb on_recv)
{
    struct member *m = member_of(io);
    struct tick_event *first = mem_zalloc(sizeof(*first));
    m->tick = on_tick;
    m->recv = on_recv;
    m->tick_ms = msecs;
    first->event.run = tick;
    event_post_life(&first->event, m, msecs);
    return 0;
}

static void io_close(struct raft_io *io, raft_io_close_cb cb)
{
    struct member *m = member_of(io);
    m->tick = nullptr;
    m->recv = nullptr;
    while (events_cancel(m, OWED_IO) > 0)
        continue; /* a callback may start a new operation */
    cb(io);
}

/* libraft expects its I/O implementation to run the callbacks of finished requests, before and
 * after every poll. The requests are linked by their `queue` field. */
void raft_requests_done(struct raft *raft)
{
    void **list = raft->legacy.requests;
    while (list[0] != nullptr && list[0] != list) {
        void **link = list[0];
        struct raft_apply *req = CONTAINER_OF(link, struct raft_apply, queue);
        list[0] = link[0];
        ((void **)link[0])[1] = list;
        if (req->type == RAFT_COMMAND)
            req->cb(req, req->status, req->result);
        else if (req->type == RAFT_BARRIER)
            ((struct raft_barrier *)req)->cb((struct raft_barrier *)req, req->status);
        else if (req->type == RAFT_CHANGE)
            ((struct raft_change *)req)->cb((struct raft_change *)req, req->status);
        else
            ((struct raft_transfer *)req)->cb((struct raft_transfer *)req);
    }
}

int raft_uv_init(struct raft_io *io, struct uv_loop_s *loop, const char *dir,
                 struct raft_uv_transport *transport)
{
    (void)loop, (void)dir, (void)transport;
    *io = (struct raft_io){.version = 2,
                           .capacity = USHRT_MAX,
                           .impl = running,
                           .init = io_init,
                           .close = io_close,
                           .load = io_load,
                           .start = io_start,
                           .bootstrap = io_bootstrap,
                           .recover = io_recover,
                           .set_term = io_set_term,
                           .set_vote = io_set_vote,
                           .send = io_send,
                           .append = io_append,
                           .truncate = io_truncate,
                           .snapshot_put = io_snapshot_put,
                           .snapshot_get = io_snapshot_get,
                           .time = io_time,
                           .random = io_random};
    return 0;
}

void raft_uv_close(struct raft_io *io)
{
    (void)io;
}

void raft_uv_set_connect_retry_delay(struct raft_io *io, unsigned msecs)
{
    (void)io, (void)msecs;
}

void raft_uv_set_disk_retry(struct raft_io *io, unsigned msecs)
{
    (void)io, (void)msecs;
}

void raft_uv_set_tracer(struct raft_io *io, struct raft_tracer *tracer)
{
    (void)io, (void)tracer;
}

void raft_uv_set_auto_recovery(struct raft_io *io, bool flag)
{
    (void)io, (void)flag;
}
