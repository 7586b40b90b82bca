/* The leader's queue: the batches of all nodes become log entries, and get their answers. */
#include <stdlib.h>

#include "coord/quorum/gather.h"
#include "coord/quorum/quorum_internal.h"
#include "proto/base/clock.h"
#include "proto/base/crc32c.h"

/* --- Answers --- */

static void proposal_answer(struct proposal *p, enum error_code err, int64_t index,
                            const struct command_results *results)
{
    static const struct command_results none;
    if (p->own_sequence == 0)
        p->done(p->arg, err, index, results ? results : &none);
    else if (err != ERR_NONE)
        submit_not_proposed(p->q, p->own_sequence);
    buffer_deinit(&p->batch);
    free(p);
}

static void proposals_fail(struct list *list, enum error_code err)
{
    struct list *node;
    while ((node = list_pop_front(list)) != nullptr)
        proposal_answer(CONTAINER_OF(node, struct proposal, link), err, -1, nullptr);
}

/* libraft reports the batches that are in entries. */
void propose_leadership_lost(struct quorum *q)
{
    proposals_fail(&q->proposals, ERR_NOT_CONTROLLER);
}

/* `err` is for the batches that have no answer yet. */
static void entry_free(struct in_flight *f, enum error_code err)
{
    list_remove(&f->link);
    proposals_fail(&f->proposals, err);
    buffer_deinit(&f->results);
    free(f);
}

void propose_fail_all(struct quorum *q)
{
    LIST_FOR_EACH (f, &q->entries, struct in_flight, link)
        entry_free(f, ERR_UNKNOWN_SERVER_ERROR);
    propose_leadership_lost(q);
}

/* libraft passes a copy of the entry, so the address cannot tell which it is. The index alone could
 * belong to another leader's entry. */
void propose_applied(struct quorum *q, int64_t index, const struct raft_buffer *buf,
                     const struct command_results *results)
{
    LIST_FOR_EACH (f, &q->entries, struct in_flight, link) {
        if ((int64_t)f->req.index != index || f->size != buf->len ||
            f->crc != crc32c(0, buf->base, buf->len))
            continue;
        f->index = index;
        command_results_encode(&f->results, results->list.items, (int32_t)results->list.count);
    }
}

/* Gives each batch its part of the entry's results. */
static void entry_answer(struct in_flight *f)
{
    struct command_results all = {0};
    CHECK(command_results_decode(buffer_slice(&f->results), &all) == 0);
    size_t at = 0;
    struct list *node;
    while ((node = list_pop_front(&f->proposals)) != nullptr) {
        struct proposal *p = CONTAINER_OF(node, struct proposal, link);
        struct command_results part = {0};
        part.list.items = all.list.items + at;
        part.list.count = (size_t)p->commands_count;
        at += part.list.count;
        CHECK(at <= all.list.count);
        if (part.list.count > 0 && part.list.items[0].error_code == COMMAND_TOO_EARLY)
            proposal_answer(p, COMMAND_TOO_EARLY, -1, nullptr);
        else
            proposal_answer(p, ERR_NONE, f->index, &part);
    }
    vec_deinit(&all.list);
}

static void entry_done(struct raft_apply *req, int status, void *result)
{
    (void)result;
    struct in_flight *f = CONTAINER_OF(req, struct in_flight, req);
    struct quorum *q = f->q;
    thread_assert(&QUORUM);
    if (status == 0 && f->index > 0) {
        pulse_confirmed(&q->pulse, f->stalls);
        atomic_fetch_add(&q->commits, 1);
        atomic_fetch_add(&q->commit_us, clock_monotonic_us() - f->began_us);
        entry_answer(f);
    }
    /* Else it is unknown whether the entry will be applied. The senders send their batches again
     * with the same sequence. */
    entry_free(f, ERR_UNKNOWN_SERVER_ERROR);
}

/* --- Entries --- */

static void entry_propose(struct quorum *q)
{
    struct in_flight *f = mem_zalloc(sizeof(*f));
    f->q = q;
    list_init(&f->proposals);
    list_push_back(&q->entries, &f->link);
    VEC(struct slice) batches = {0};
    size_t bytes = 0;
    while (!list_is_empty(&q->proposals) && bytes < QUORUM_ENTRY_BYTES) {
        struct proposal *p = CONTAINER_OF(list_pop_front(&q->proposals), struct proposal, link);
        list_push_back(&f->proposals, &p->link);
        vec_push(&batches, buffer_slice(&p->batch));
        bytes += p->batch.size;
        f->completes |= p->completes;
    }
    struct buffer entry = {0};
    command_entry_encode(&entry, batches.items, (int32_t)batches.count);
    vec_deinit(&batches);
    struct raft_buffer buf = {.len = (entry.size + 7) & ~(size_t)7};
    buf.base = raft_malloc(buf.len);
    CHECK(buf.base != nullptr);
    memcpy(buf.base, entry.data, entry.size);
    memset((char *)buf.base + entry.size, 0, buf.len - entry.size);
    buffer_deinit(&entry);
    f->size = buf.len;
    f->crc = crc32c(0, buf.base, buf.len);
    f->index = -1;
    f->began_us = clock_monotonic_us();
    f->stalls = q->pulse.stalls;
    int rv = raft_side_apply(q, &f->req, &buf, entry_done);
    if (rv == 0)
        return;
    /* The entry was certainly not appended. */
    raft_free(buf.base);
    entry_free(f, rv == RAFT_NOTLEADER ? ERR_NOT_CONTROLLER : ERR_KAFKA_STORAGE_ERROR);
}

static struct gather gather_of(struct quorum *q)
{
    struct gather g = {.writing = q->raft.last_stored < raft_last_index(&q->raft)};
    int64_t now_ms = clock_monotonic_ms();
    LIST_FOR_EACH (f, &q->entries, struct in_flight, link) {
        g.entries++;
        g.bytes += f->size;
        g.completes |= f->completes;
    }
    LIST_FOR_EACH (p, &q->proposals, struct proposal, link) {
        g.completes |= p->completes;
        g.urgent |= p->urgent;
        g.early |= p->early;
        g.waited_ms = MAX(g.waited_ms, now_ms - p->arrived_ms);
    }
    return g;
}

static void on_gathered(uv_timer_t *timer)
{
    (void)timer; /* the next turn of the loop checks again */
}

void propose_turn(struct quorum *q)
{
    while (q->ready && !list_is_empty(&q->proposals)) {
        struct gather g = gather_of(q);
        int64_t pause_ms = gather_pause_ms(&g);
        /* Add 1 ms, because the clock shows whole ms. Otherwise the time might not be over yet. */
        if (pause_ms > 0 && !uv_is_active((uv_handle_t *)&q->gather_timer))
            uv_timer_start(&q->gather_timer, on_gathered, (uint64_t)pause_ms + 1, 0);
        if (pause_ms != 0)
            return;
        entry_propose(q);
    }
}

/* --- Arrival --- */

static bool adds_early(const struct quorum *q, struct slice command, struct arena *arena)
{
    struct command c;
    if (command.data[0] != COMMAND_ADD_TO_TXN && command.data[0] != COMMAND_COMMIT_TXN_OFFSETS)
        return false;
    CHECK(command_decode(command, arena, &c) == 0);
    const struct command_txn_producer *producer =
        c.kind == COMMAND_ADD_TO_TXN ? &c.add_to_txn.producer : &c.commit_txn_offsets.producer;
    return metadata_txn_is_ending(q->metadata, producer->transactional_id);
}

static void proposal_describe(struct quorum *q, struct proposal *p)
{
    struct arena arena;
    struct command_batch batch;
    arena_init(&arena, 0);
    CHECK(command_batch_decode(buffer_slice(&p->batch), &arena, &batch) == 0);
    p->node_id = batch.node_id;
    p->commands_count = batch.commands_count;
    p->arrived_ms = clock_monotonic_ms();
    p->urgent = !submit_overlaps(q); /* then the sender's next batch waits for this one */
    FOR_EACH (command, batch.commands, batch.commands_count) {
        p->completes |= command->data[0] == COMMAND_COMPLETE_TXN;
        p->urgent |= command->data[0] != COMMAND_COMPLETE_TXN;
        p->early = p->early || adds_early(q, *command, &arena);
    }
    p->early = p->early && !gather_of(q).completes;
    arena_deinit(&arena);
}

/* A batch that completes transactions comes first, with those that its node sent before it. The
 * producers continue on other nodes, and commands from there would be refused until then. */
static void proposal_push(struct quorum *q, struct proposal *p)
{
    proposal_describe(q, p);
    list_push_back(&q->proposals, &p->link);
    if (!p->completes)
        return;
    struct list others;
    list_init(&others);
    LIST_FOR_EACH (other, &q->proposals, struct proposal, link) {
        if (other->node_id == p->node_id)
            continue;
        list_remove(&other->link);
        list_push_back(&others, &other->link);
    }
    list_splice(&q->proposals, &others);
}

void propose_own(struct quorum *q, int64_t sequence, struct slice batch)
{
    struct proposal *p = mem_zalloc(sizeof(*p));
    p->q = q;
    p->own_sequence = sequence;
    buffer_append_slice(&p->batch, batch);
    proposal_push(q, p);
}

static void batch_arrived(struct inbox_message *message)
{
    struct proposal *p = CONTAINER_OF(message, struct proposal, message);
    if (!p->q->ready || p->q->stopping)
        proposal_answer(p, ERR_NOT_CONTROLLER, -1, nullptr);
    else if (command_batch_check(buffer_slice(&p->batch)) != ERR_NONE)
        proposal_answer(p, ERR_INVALID_REQUEST, -1, nullptr);
    else
        proposal_push(p->q, p);
}

void quorum_submit_batch(struct quorum *q, struct slice batch, quorum_batch_done *done, void *arg)
{
    struct proposal *p = mem_zalloc(sizeof(*p));
    p->message.run = batch_arrived;
    p->q = q;
    p->done = done;
    p->arg = arg;
    buffer_append_slice(&p->batch, batch);
    if (!inbox_post(&q->inbox, &p->message))
        proposal_answer(p, ERR_NOT_CONTROLLER, -1, nullptr);
}
