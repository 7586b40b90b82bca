/*
 * Messages between nodes other than Raft's: the quorum's questions (transport.h), and batches of
 * commands that the broker forwards to the leader. Also the marker file.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

#include "coord/quorum/quorum_segments.h"
#include "tests/sim/quorum/world.h"

constexpr int ANSWER_MS = 400; /* after this time a connection counts as broken */

/* --- The marker: written atomically --- */

int marker_read(const char *dir, struct quorum_marker *out)
{
    (void)dir;
    *out = running->marker;
    return 0;
}

void marker_write(const char *dir, const struct quorum_marker *marker)
{
    (void)dir;
    if (takes_effect(running))
        running->marker = *marker;
}

int marker_lock(const char *dir)
{
    (void)dir;
    return open("/dev/null", O_RDONLY | O_CLOEXEC); /* for quorum_free() to close */
}

bool marker_folder_empty(const char *dir)
{
    (void)dir;
    return disk_is_empty(&running->disk);
}

/* --- libraft's log: the only damage is a truncation that failed --- */

int file_replace(const char *temporary, const char *path)
{
    (void)temporary, (void)path;
    return -ENOTSUP;
}

int folder_replace(const char *dir, const char *aside)
{
    (void)dir, (void)aside;
    trace("node %d puts its log aside", running->id);
    disk_deinit(&running->disk);
    disk_init(&running->disk);
    return 0;
}

const char *check_log(const struct quorum *q)
{
    const struct raft_disk *d = &running->disk;
    raft_index last = MAX(d->start_index + d->entries.count - 1, d->snapshot.index);
    const char *broken = promises_broken(
        &d->promises, &(struct promises){q->marker.raft_id, d->term, d->vote, last});
    /* These disks lose nothing that was synced, so the note must not promise more. */
    if (broken != nullptr)
        fail("node %d breaks a promise: %s", running->id, broken);
    if (!disk_is_shifted(&running->disk))
        return nullptr;
    world->seen.shifted++;
    return "entries that others replaced are still in it";
}

FILE *check_cuts_open(const char *dir)
{
    (void)dir;
    vec_clear(&running->disk.cuts);
    return fopen("/dev/null", "re");
}

int check_cuts_write(const struct quorum_log *log, bool sync)
{
    if (!sync || running->dying) /* assume the worst: unsynced data is lost */
        return 0;
    vec_clear(&running->disk.cuts);
    FOR_EACH (cut, log->cuts.items, log->cuts.count)
        vec_push(&running->disk.cuts, *cut);
    return 0;
}

/* Assumes the worst: a write that promises more survives a crash, also without a sync. */
void check_promises_write(struct quorum *q, bool sync)
{
    struct promises *kept = &running->disk.promises;
    if (!running->dying && (sync || q->log.promises.index >= kept->index))
        *kept = q->log.promises;
}

int segments_check_cut(const char *dir, uint64_t index)
{
    (void)dir, (void)index;
    if (running->disk.uncut)
        running->dying = true; /* instead of abort(), which would end all nodes */
    return 0;
}

/* The simulated disk has entries, not files. */
uint64_t segments_mend(const char *dir, uint64_t first, uint64_t last)
{
    (void)dir, (void)first, (void)last;
    return UINT64_MAX;
}

int segments_remove_open(const char *dir)
{
    (void)dir;
    return 0;
}

void check_note(struct quorum *q)
{
    (void)q;
}

raft_id check_noted_id(const struct quorum *q)
{
    (void)q;
    return 0;
}

const char *check_database(const char *dir, sqlite3 *db)
{
    (void)dir, (void)db;
    return nullptr;
}

/* --- Questions --- */

struct transport {
    struct transport_callbacks callbacks;
};

struct question {
    struct event event;
    int from, to;
    int64_t life; /* of the node that asks */
    struct transport_hello hello;
    struct transport_answer answer;
    bool answered;
    transport_ask_done *done;
    void *arg;
};

int transport_open(uv_loop_t *loop, const char *bind_address, int connect_timeout_ms,
                   const struct transport_callbacks *callbacks, struct transport **out)
{
    (void)loop, (void)bind_address, (void)connect_timeout_ms;
    *out = mem_zalloc(sizeof(**out));
    (*out)->callbacks = *callbacks;
    running->transport = *out;
    return 0;
}

struct raft_uv_transport *transport_raft(struct transport *t)
{
    (void)t;
    return nullptr;
}

void transport_close(struct transport *t, void (*closed)(void *arg), void *arg)
{
    (void)t;
    closed(arg);
}

void transport_free(struct transport *t)
{
    free(t);
}

static void answered(struct event *e, bool canceled)
{
    struct question *q = CONTAINER_OF(e, struct question, event);
    if (!canceled)
        q->done(q->arg, q->answered ? &q->answer : nullptr);
    free(q);
}

static void answer_post(struct question *q, int64_t ms)
{
    q->event.run = answered;
    q->event.life = q->life;
    event_post(&q->event, q->from, ms >= 0 ? ms : ANSWER_MS);
}

static void asked(struct event *e, bool canceled)
{
    struct question *q = CONTAINER_OF(e, struct question, event);
    if (!canceled) {
        const struct transport_callbacks *cb = &running->transport->callbacks;
        cb->asked(cb->arg, &q->hello, &q->answer);
    }
    int64_t ms = travel(q->to, q->from);
    q->answered = !canceled && ms >= 0 && !running->dying;
    answer_post(q, ms);
}

const char *transport_ask_error(const struct transport *t)
{
    (void)t;
    return "it does not answer";
}

void transport_ask(struct transport *t, const char *address, const struct transport_hello *hello,
                   transport_ask_done *done, void *arg)
{
    (void)t;
    struct question *q = mem_zalloc(sizeof(*q));
    *q = (struct question){.from = running->id,
                           .to = member_at(address),
                           .life = running->life,
                           .hello = *hello,
                           .done = done,
                           .arg = arg};
    int64_t ms = q->to >= 0 && takes_effect(running) ? travel(q->from, q->to) : -1;
    if (ms < 0) {
        answer_post(q, ms);
        return;
    }
    q->event.run = asked;
    event_post(&q->event, q->to, ms);
}

bool peers_admit(struct member *m, raft_id from, raft_id to)
{
    const struct transport_callbacks *cb = &m->transport->callbacks;
    struct transport_hello hello = {
        .kind = TRANSPORT_RAFT, .node_id = raft_id_node(from), .from = from, .to = to};
    return cb->admit(cb->arg, &hello);
}

/* --- Commands for the leader --- */

struct parcel {
    struct event event;
    int from, to;
    int64_t life; /* of the sender */
    int64_t sequence, index;
    struct buffer bytes; /* the batch, then its results */
    enum error_code err;
};

static void parcel_free(struct parcel *p)
{
    buffer_deinit(&p->bytes);
    free(p);
}

static void returned(struct event *e, bool canceled)
{
    struct parcel *p = CONTAINER_OF(e, struct parcel, event);
    struct command_results results = {0};
    if (!canceled) {
        if (p->err == ERR_NONE)
            CHECK(command_results_decode(buffer_slice(&p->bytes), &results) == 0);
        quorum_forwarded(running->q, p->sequence, p->err, p->index, &results);
    }
    vec_deinit(&results.list);
    parcel_free(p);
}

static void send_back(struct parcel *p, enum error_code err, int64_t ms)
{
    p->err = err;
    p->event.run = returned;
    p->event.life = p->life;
    event_post(&p->event, p->from, ms >= 0 ? ms : ANSWER_MS);
}

static void batch_done(void *arg, enum error_code err, int64_t index,
                       const struct command_results *results)
{
    struct parcel *p = arg;
    struct member *leader = &world->members[p->to];
    int64_t ms = leader->dying ? -1 : travel(p->to, p->from);
    buffer_clear(&p->bytes);
    if (err == ERR_NONE)
        command_results_encode(&p->bytes, results->list.items, (int32_t)results->list.count);
    p->index = index;
    send_back(p, ms >= 0 ? err : ERR_NETWORK_EXCEPTION, ms);
}

static void delivered(struct event *e, bool canceled)
{
    struct parcel *p = CONTAINER_OF(e, struct parcel, event);
    if (canceled) {
        send_back(p, ERR_NETWORK_EXCEPTION, 1);
        return;
    }
    world->seen.forwarded++;
    quorum_submit_batch(running->q, buffer_slice(&p->bytes), batch_done, p);
}

/* A batch that arrives although its sender was told that the connection broke. */
static void stray_done(void *arg, enum error_code err, int64_t index,
                       const struct command_results *results)
{
    (void)err, (void)index, (void)results;
    parcel_free(arg);
}

static void stray(struct event *e, bool canceled)
{
    struct parcel *p = CONTAINER_OF(e, struct parcel, event);
    if (canceled)
        parcel_free(p);
    else
        quorum_submit_batch(running->q, buffer_slice(&p->bytes), stray_done, p);
}

static struct parcel *parcel_new(int to, int64_t sequence, struct slice batch)
{
    struct parcel *p = mem_zalloc(sizeof(*p));
    *p =
        (struct parcel){.from = running->id, .to = to, .life = running->life, .sequence = sequence};
    buffer_append_slice(&p->bytes, batch);
    return p;
}

void peers_forward(void *arg, int32_t leader_id, int64_t sequence, struct slice batch)
{
    (void)arg;
    struct parcel *p = parcel_new(leader_id, sequence, batch);
    int64_t ms = takes_effect(running) ? travel(p->from, p->to) : -1;
    if (ms < 0) {
        send_back(p, ERR_NETWORK_EXCEPTION, ms);
        return;
    }
    if (!world->healing && rng_below(&world->net, 12) == 0) {
        struct parcel *late = parcel_new(leader_id, sequence, batch);
        late->event.run = stray;
        event_post(&late->event, leader_id, (int64_t)rng_below(&world->net, 3000));
    }
    p->event.run = delivered;
    event_post(&p->event, p->to, ms);
}
