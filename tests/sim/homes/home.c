/* The state partition's leader, as broker/features/queues/state/state_host.c runs it, on a log in
 * memory. */
#include "proto/base/mutant.h"
#include "tests/sim/homes/world.h"

static struct batch_header header_of(const struct buffer *batch)
{
    struct batch_header h;
    CHECK(batch_header_decode(buffer_slice(batch), &h) == 0);
    return h;
}

static int64_t end_of(const struct buffer *batch)
{
    struct batch_header h = header_of(batch);
    return batch_next_offset(&h);
}

static bool has_row(void *arg, const struct state_key *key, int64_t epoch)
{
    const struct world *w = arg;
    return w->queues[key->partition].state_epoch == epoch;
}

void state_forgets(struct world *w)
{
    state_partition_sweep(&w->state_partition, has_row, w);
}

/* Returns the record's offset. */
static int64_t append(struct world *w, struct slice key, struct slice value)
{
    struct batch_builder builder;
    struct buffer batch = {0};
    batch_builder_init(&builder);
    state_partition_snapshots(&w->state_partition, w->now_ms, &builder);
    batch_builder_append(&builder, w->now_ms, key, value, SLICE(""), 0);
    CHECK(batch_builder_finish(&builder, CODEC_NONE, 0, &batch) == 0);
    batch_builder_deinit(&builder);
    batch_set_offset_and_epoch(batch.data, w->end_offset, w->state_epoch);
    struct batch_header h = header_of(&batch);
    if (state_partition_see(&w->state_partition, buffer_slice(&batch), &h, true) != 0)
        fail(w, "the home does not understand its own batch");
    vec_push(&w->log, batch);
    w->end_offset = batch_next_offset(&h);
    return w->end_offset - 1;
}

void state_asked(struct world *w, const struct message *question)
{
    const struct queue *q = question->leader->queue;
    struct slice key = buffer_slice(&q->key);
    struct message answer = {.leader = question->leader, .call = question->call, .is_answer = true};
    struct state_value value;
    CHECK(state_value_decode(buffer_slice(&question->bytes), &value) == 0);
    if (value.kind == STATE_CLAIM && value.state_epoch != q->state_epoch)
        return;
    int64_t offset = append(w, key, buffer_slice(&question->bytes));
    answer.err = state_answer(&w->state_partition, key, &value, offset, &answer.bytes);
    answer.end_offset = offset + 1;
    answer.cut_offset = state_partition_cut(&w->state_partition);
    note(w, "home: offset %ld has kind %d of leader %d up to %ld: %s", (long)offset, value.kind,
         question->leader->id, (long)value.number, error_name(answer.err));
    if (MUTANT(MUTANT_HOME_ANSWERS_EARLY))
        post(w, &answer);
    else
        vec_push(&w->parked, answer);
}

void state_commits(struct world *w)
{
    FOR_EACH (batch, w->log.items, w->log.count)
        if (end_of(batch) > w->committed) {
            w->committed = end_of(batch);
            if (draw(w, 2) == 0)
                break;
        }
    while (w->parked.count > 0 && w->parked.items[0].end_offset <= w->committed) {
        struct message answer = w->parked.items[0];
        vec_remove(&w->parked, 0);
        if (answer.cut_offset > w->cut_offset) {
            note(w, "home: the log begins at %ld", (long)answer.cut_offset);
            w->counters[CUTS]++;
            w->cut_offset = answer.cut_offset;
            w->cut_needs = answer.end_offset;
        }
        post(w, &answer);
    }
}

/* A replica learns of a cut only together with the batches before it. */
void state_fails_over(struct world *w, bool unclean)
{
    int64_t kept =
        w->committed + (unclean ? -draw(w, 8) : draw(w, w->end_offset - w->committed + 1));
    int64_t start = w->cut_offset - draw(w, 20);
    kept = MAX(kept, w->cut_needs);
    for (; w->log.count > 0 && end_of(&w->log.items[w->log.count - 1]) > kept; w->log.count--)
        buffer_deinit(&w->log.items[w->log.count - 1]);
    while (w->log.count > 0 && end_of(&w->log.items[0]) <= start) {
        buffer_deinit(&w->log.items[0]);
        vec_remove(&w->log, 0);
    }
    FOR_EACH (answer, w->parked.items, w->parked.count)
        buffer_deinit(&answer->bytes);
    vec_clear(&w->parked);
    state_partition_deinit(&w->state_partition);
    state_partition_init(&w->state_partition, TAIL_BYTES);
    FOR_EACH (batch, w->log.items, w->log.count) {
        struct batch_header h = header_of(batch);
        if (state_partition_see(&w->state_partition, buffer_slice(batch), &h, false) != 0)
            fail(w, "the home cannot read its log");
    }
    state_forgets(w);
    w->state_epoch++;
    w->end_offset = w->state_partition.end_offset;
    w->committed = MIN(w->committed, w->end_offset);
    w->counters[unclean ? UNCLEAN_HOMES : FAILOVERS]++;
    note(w, "home: a new leader has read from %ld to %ld", (long)start, (long)w->end_offset);
}

int64_t state_partition_log_bytes(const struct world *w)
{
    int64_t bytes = 0;
    FOR_EACH (batch, w->log.items, w->log.count)
        bytes += end_of(batch) > w->cut_offset ? (int64_t)batch->size : 0;
    return bytes;
}
