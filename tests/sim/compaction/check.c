/* The records, and whether a replica gives a consumer the right value of each key. */
#include "replication/log/log_internal.h"
#include "tests/sim/compaction/world.h"

/* The first offset of the producer's transaction that is open at `end`; -1: none. */
static int64_t open_since(const struct world *w, int producer, int64_t end)
{
    int64_t since = -1;
    for (int64_t offset = end - 1; offset >= 0; offset--) {
        const struct entry *e = &w->entries.items[offset];
        if (e->producer == producer && e->kind >= COMMIT)
            break;
        since = e->producer == producer ? offset : since;
    }
    return since;
}

static void batch_make(const struct world *w, const struct entry *e, struct buffer *out)
{
    struct batch_builder b;
    uint8_t key = (uint8_t)e->key;
    if (e->kind >= COMMIT) {
        struct control_record marker = {.type = e->kind == COMMIT ? CONTROL_COMMIT : CONTROL_ABORT};
        batch_build_control(out, e->producer, 0, &marker, w->now_ms);
        return;
    }
    batch_builder_init(&b);
    if (e->producer >= 0) {
        b.header.attributes |= BATCH_TRANSACTIONAL;
        b.header.producer_id = e->producer;
        b.header.producer_epoch = 0;
        b.header.base_sequence = (int32_t)w->entries.count;
    }
    batch_builder_append(&b, w->now_ms, slice_of(&key, 1),
                         e->kind == VALUE ? SLICE("v") : SLICE_NULL, SLICE(""), 0);
    CHECK(batch_builder_finish(&b, CODEC_NONE, CODEC_LEVEL_DEFAULT, out) == 0);
    batch_builder_deinit(&b);
}

void write_one(struct world *w)
{
    struct partition *leader = w->nodes[w->state.leader].partition;
    struct partition_effects fx = {0};
    struct buffer batch = {0};
    int64_t offset;
    /* Some keys are rare, so that an old value of theirs is not replaced soon. */
    struct entry e = {.kind = rng_below(&w->rng, 3) == 0 ? TOMBSTONE : VALUE,
                      .key = (int)rng_below(&w->rng, rng_below(&w->rng, 4) == 0 ? KEYS : 3),
                      .producer = (int)rng_below(&w->rng, PRODUCERS + 1) - 1};
    if (e.producer >= 0 && open_since(w, e.producer, (int64_t)w->entries.count) >= 0 &&
        rng_below(&w->rng, 2) == 0)
        e.kind = rng_below(&w->rng, 2) == 0 ? COMMIT : ABORT;
    batch_make(w, &e, &batch);
    if (log_append(partition_log(leader), batch.data, batch.size, w->state.leader_epoch, w->now_ms,
                   &offset) == ERR_NONE) {
        CHECK(offset == (int64_t)w->entries.count);
        vec_push(&w->entries, e);
        w->counters[WRITES]++;
        node_flush(w, w->state.leader);
        partition_flushed(leader, w->now_ms, &fx);
        leader_react(w, &fx);
    }
    buffer_deinit(&batch);
}

/* The offset of each key's value, or -1. */
struct view {
    int64_t offsets[KEYS];
};

static struct view view_wanted(const struct world *w, int64_t end)
{
    struct view view;
    bool aborted[PRODUCERS] = {false}, seen[KEYS] = {false};
    memset(&view, -1, sizeof(view));
    for (int64_t offset = w->committed - 1; offset >= 0; offset--) {
        const struct entry *e = &w->entries.items[offset];
        if (e->kind >= COMMIT)
            aborted[e->producer] = e->kind == ABORT;
        if (e->kind >= COMMIT || offset >= end || seen[e->key] ||
            (e->producer >= 0 && aborted[e->producer]))
            continue;
        seen[e->key] = true;
        view.offsets[e->key] = e->kind == VALUE ? offset : -1;
    }
    return view;
}

/* A consumer with read_committed. */
struct consumer {
    struct log *log;
    int64_t end;
    VEC(struct aborted_txn) coming;
    bool aborted[PRODUCERS];
    struct buffer batch;
    struct view view;
};

static void note_aborted(void *arg, int64_t producer_id, int64_t first_offset)
{
    struct consumer *c = arg;
    vec_push(&c->coming,
             ((struct aborted_txn){.producer_id = producer_id, .first_offset = first_offset}));
}

static int consume(void *arg, const struct log_found *found)
{
    struct consumer *c = arg;
    const struct batch_header *h = &found->header;
    struct control_record marker;
    struct record r;
    FOR_EACH (txn, c->coming.items, (ptrdiff_t)c->coming.count) {
        if (txn->first_offset <= h->base_offset) {
            c->aborted[txn->producer_id] = true;
            txn->first_offset = INT64_MAX;
        }
    }
    if (h->base_offset >= c->end || h->records_count == 0)
        return 0;
    int err = log_load_batch(c->log, found, &c->batch);
    if (err != 0)
        return err;
    if (batch_is_control(h)) {
        err = batch_control_decode(buffer_slice(&c->batch), &marker);
        c->aborted[h->producer_id] &= err != 0 || marker.type != CONTROL_ABORT;
        return err;
    }
    struct record_iter it =
        record_iter(slice_of(c->batch.data + BATCH_HEADER_SIZE, c->batch.size - BATCH_HEADER_SIZE));
    if (record_next(&it, &r) > 0 && !(batch_is_transactional(h) && c->aborted[h->producer_id]))
        c->view.offsets[r.key.data[0]] = slice_is_null(r.value) ? -1 : h->base_offset;
    return 0;
}

void check_replica(struct world *w, int n)
{
    struct consumer c = {.log = partition_log(w->nodes[n].partition), .end = w->committed};
    for (int producer = 0; producer < PRODUCERS; producer++) {
        int64_t since = open_since(w, producer, w->committed);
        c.end = since >= 0 ? MIN(c.end, since) : c.end;
    }
    struct view wanted = view_wanted(w, c.end);
    memset(&c.view, -1, sizeof(c.view));
    log_each_aborted(c.log, 0, c.end, note_aborted, &c);
    int err = log_each_header(c.log, 0, consume, &c);
    if (err != 0)
        fail(w, "node %d cannot be read: error %d", n, err);
    if (log_last_stable_offset(c.log, w->committed) < c.end)
        fail(w, "node %d has an open transaction that has ended", n);
    for (int key = 0; key < KEYS; key++)
        if (c.view.offsets[key] != wanted.offsets[key])
            fail(w, "node %d has key %d from offset %lld, not %lld (-1: deleted)", n, key,
                 (long long)c.view.offsets[key], (long long)wanted.offsets[key]);
    w->counters[CHECKS]++;
    vec_deinit(&c.coming);
    buffer_deinit(&c.batch);
}
