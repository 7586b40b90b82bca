/*
 * What libraft wrote. The term and the vote are durable at once. Operations on the log take a while
 * and finish in order, and a crash keeps a prefix of them. A node's own snapshot is written in
 * parallel, and survives a crash whole or not at all.
 */
#include <stdlib.h>

#include "tests/sim/quorum/world.h"

static void entry_free(struct stored_entry *e)
{
    buffer_deinit(&e->data);
}

static void snapshot_free(struct stored_snapshot *s)
{
    buffer_deinit(&s->conf);
    buffer_deinit(&s->data);
    *s = (struct stored_snapshot){0};
}

static void op_free(struct disk_op *op)
{
    FOR_EACH (e, op->entries.items, op->entries.count)
        entry_free(e);
    vec_deinit(&op->entries);
    snapshot_free(&op->snapshot);
}

void disk_init(struct raft_disk *d)
{
    *d = (struct raft_disk){.start_index = 1, .next_index = 1};
}

void disk_deinit(struct raft_disk *d)
{
    FOR_EACH (op, d->ops.items, d->ops.count)
        op_free(op);
    FOR_EACH (e, d->entries.items, d->entries.count)
        entry_free(e);
    snapshot_free(&d->snapshot);
    vec_deinit(&d->ops);
    vec_deinit(&d->entries);
    vec_deinit(&d->cuts);
}

bool disk_is_empty(const struct raft_disk *d)
{
    return d->term == 0 && d->entries.count == 0 && d->snapshot.index == 0;
}

struct stored_entry *disk_entry_at(struct raft_disk *d, raft_index index)
{
    bool there = index >= d->start_index && index < d->start_index + d->entries.count;
    return there ? &d->entries.items[index - d->start_index] : nullptr;
}

/* The same test as is_shifted() in coord/quorum/quorum_check.c. */
bool disk_is_shifted(struct raft_disk *d)
{
    bool shifted = false;
    FOR_EACH (cut, d->cuts.items, d->cuts.count) {
        const struct stored_entry *e = disk_entry_at(d, cut->last);
        shifted = shifted || (e != nullptr && e->term == cut->term &&
                              cut->last + 1 < d->start_index + d->entries.count);
    }
    return shifted;
}

struct stored_entry disk_entry(const struct raft_entry *e)
{
    struct stored_entry stored = {.term = e->term, .type = e->type};
    buffer_append_slice(&stored.data, slice_of(e->buf.base ? e->buf.base : "", e->buf.len));
    return stored;
}

uint64_t disk_begin(struct raft_disk *d, struct disk_op op)
{
    op.number = ++d->number;
    vec_push(&d->ops, op);
    return op.number;
}

static void cut_tail(struct raft_disk *d, raft_index index)
{
    while (d->entries.count > 0 && d->start_index + d->entries.count > index) {
        entry_free(&d->entries.items[--d->entries.count]);
        world->seen.truncated++;
    }
}

static void cut_head(struct raft_disk *d, raft_index index)
{
    while (d->entries.count > 0 && d->start_index < index) {
        entry_free(&d->entries.items[0]);
        vec_remove(&d->entries, 0);
        d->start_index++;
    }
}

/* Drops entries that a snapshot covers, except those that a pending write still changes. */
static void trim(struct raft_disk *d, raft_index index)
{
    FOR_EACH (op, d->ops.items, d->ops.count)
        if (op->kind != OP_SNAPSHOT)
            index = MIN(index, op->index);
    cut_head(d, index);
}

/* Applies an operation. Of an append, only the first `count` entries are applied. */
static void apply(struct raft_disk *d, struct disk_op *op, size_t count)
{
    switch (op->kind) {
    case OP_APPEND:
        CHECK(d->uncut || op->index == d->start_index + d->entries.count);
        for (size_t i = 0; i < count; i++) {
            vec_push(&d->entries, op->entries.items[i]);
            op->entries.items[i].data = (struct buffer){0};
        }
        break;
    case OP_TRUNCATE:
        d->uncut = op->fails;
        if (!op->fails)
            cut_tail(d, op->index);
        break;
    case OP_INSTALL:
        cut_tail(d, 0);
        d->uncut = false;
        d->start_index = op->index + 1;
        snapshot_free(&d->snapshot);
        d->snapshot = op->snapshot;
        op->snapshot = (struct stored_snapshot){0};
        break;
    case OP_SNAPSHOT:
        if (op->index <= d->snapshot.index)
            break;
        snapshot_free(&d->snapshot);
        d->snapshot = op->snapshot;
        op->snapshot = (struct stored_snapshot){0};
        if (op->index > op->trailing)
            trim(d, op->index - op->trailing + 1);
        break;
    }
}

void disk_finish(struct raft_disk *d, uint64_t number)
{
    for (size_t i = 0; i < d->ops.count; i++) {
        struct disk_op op = d->ops.items[i];
        if (op.number != number)
            continue;
        vec_remove(&d->ops, i);
        apply(d, &op, op.entries.count);
        op_free(&op);
        return;
    }
    CHECK(false);
}

void disk_crash(struct raft_disk *d, struct rng *r)
{
    bool log_goes_on = true;
    FOR_EACH (op, d->ops.items, d->ops.count) {
        if (op->kind == OP_SNAPSHOT) {
            if (rng_below(r, 2) == 0)
                apply(d, op, 0);
        } else if (log_goes_on) {
            log_goes_on = rng_below(r, 3) != 0;
            size_t count = op->entries.count;
            if (log_goes_on || op->kind == OP_APPEND)
                apply(d, op, log_goes_on ? count : rng_below(r, count + 1));
            if (d->uncut && op->kind == OP_APPEND)
                log_goes_on = false; /* the real process would stop here; see quorum_log.h */
        }
        op_free(op);
    }
    vec_clear(&d->ops);
    d->next_index = d->start_index + d->entries.count;
    d->busy_until_ms = 0;
    d->uncut = false;
    d->vote = d->synced_vote;
}
