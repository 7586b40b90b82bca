/* Sends a node's commands to the metadata log in batches, and handles their results. */
#include "tests/sim/node.h"

constexpr int BATCH_COMMANDS = 8;
constexpr int BATCHES_OUT = 4;
constexpr int BATCH_REPEAT_MS = 250;
constexpr int COMMAND_LIMIT_MS = 1500;

struct queued *node_submit(struct sim *s, int n, enum command_kind kind, struct buffer *command)
{
    struct node *node = &s->nodes[n];
    vec_push(&node->queue, ((struct queued){*command, kind, .since_ms = s->now_ms}));
    return &node->queue.items[node->queue.count - 1];
}

/* Sends the batch that begins with `first`. */
static void batch_send(struct sim *s, int n, struct queued *first)
{
    struct node *node = &s->nodes[n];
    struct slice commands[BATCH_COMMANDS];
    struct message *m = message_new(MSG_BATCH, n, CONTROLLER);
    struct command_batch batch = {.node_id = n,
                                  .incarnation = {{(uint8_t)n + 1}},
                                  .sequence = first->sequence,
                                  .commands = commands,
                                  .ahead =
                                      (uint32_t)(first->sequence - node->queue.items[0].sequence)};
    memcpy(batch.incarnation.bytes + 8, &node->incarnation, sizeof(node->incarnation));
    const struct queued *end = node->queue.items + node->queue.count;
    for (struct queued *q = first; q < end && q->sequence == first->sequence; q++) {
        commands[batch.commands_count] = buffer_slice(&q->command);
        m->taken_ms[batch.commands_count++] = q->since_ms;
        q->sent_ms = s->now_ms;
    }
    command_batch_encode(&m->bytes, &batch);
    m->id = first->sequence;
    post(s, m);
}

static void command_done(struct sim *s, int n, struct queued *q, enum error_code err, int64_t value,
                         int16_t epoch)
{
    struct node *node = &s->nodes[n];
    switch (q->kind) {
    case COMMAND_ALTER_PARTITION:
        if (err == ERR_NONE)
            break;
        s->seen.refused_proposals++;
        if (node->replicas[q->proposal.partition].partition == nullptr)
            break;
        partition_proposal_failed(node->replicas[q->proposal.partition].partition, &q->proposal,
                                  err, s->now_ms);
        break;
    case COMMAND_COMMIT_OFFSETS:
        commit_answer(s, n, q->id, err);
        break;
    case COMMAND_ALLOCATE_PRODUCER_IDS:
        if (err != ERR_NONE)
            break;
        node->next_producer_id = value;
        node->producer_ids_end = value + PRODUCER_ID_BLOCK;
        producer_id_answer(s, n, q->id);
        break;
    case COMMAND_INIT_TXN_PRODUCER:
    case COMMAND_COMMIT_TXN_OFFSETS:
    case COMMAND_END_TXN:
        txn_asked(s, n, q, err, value, epoch);
        break;
    case COMMAND_ADD_TO_TXN:
        txn_added(s, n, q->held, err);
        message_free(q->held);
        q->held = nullptr;
        break;
    case COMMAND_COMPLETE_TXN:
        txn_completed(s, n, q->producer, err);
        break;
    case COMMAND_REPLICA_FAILED:
    case COMMAND_REPORT_LOGS:
    case COMMAND_TIME_OUT_TXN:
    case COMMAND_DELETE_OFFSETS:
        break; /* the node checks again later */
    default:
        CHECK(false);
    }
}

void submit_step(struct sim *s, int n)
{
    struct node *node = &s->nodes[n];
    for (size_t i = 0; i < node->queue.count; i++) {
        struct queued *q = &node->queue.items[i];
        if (q->timed_out || s->now_ms - q->since_ms < COMMAND_LIMIT_MS)
            continue;
        q->timed_out = true; /* it may still take effect */
        command_done(s, n, q, ERR_REQUEST_TIMED_OUT, -1, -1);
    }
    size_t sent = 0;
    for (; sent < node->queue.count && node->queue.items[sent].sequence > 0; sent++)
        if (s->now_ms - node->queue.items[sent].sent_ms > BATCH_REPEAT_MS)
            batch_send(s, n, &node->queue.items[sent]);
    int64_t out = sent > 0 ? node->sequence - node->queue.items[0].sequence + 1 : 0;
    if (sent == node->queue.count || out >= (s->plan.batches_overlap ? BATCHES_OUT : 1))
        return;
    node->sequence++;
    for (size_t i = sent; i < MIN(node->queue.count, sent + BATCH_COMMANDS); i++)
        node->queue.items[i].sequence = node->sequence;
    batch_send(s, n, &node->queue.items[sent]);
}

void submit_results(struct sim *s, int n, const struct batch_results *results)
{
    struct node *node = &s->nodes[n];
    FOR_EACH (q, node->queue.items, node->queue.count)
        if (q->sequence == results->sequence && results->codes[0] == COMMAND_TOO_EARLY)
            q->sent_ms = s->now_ms - BATCH_REPEAT_MS;
    if (node->queue.count == 0 || results->sequence != node->queue.items[0].sequence ||
        results->codes[0] == COMMAND_TOO_EARLY)
        return;
    /* Appending a held batch may hit a failed disk. Then the node dies, and its queue is
     * cleared. */
    for (int i = 0; i < results->count && node->up; i++) {
        struct queued q = node->queue.items[0];
        CHECK(q.sequence == results->sequence);
        vec_remove(&node->queue, 0);
        if (!q.timed_out)
            command_done(s, n, &q, results->codes[i], results->values[i], results->epochs[i]);
        buffer_deinit(&q.command);
    }
}

void submit_clear(struct node *node)
{
    FOR_EACH (q, node->queue.items, node->queue.count) {
        buffer_deinit(&q->command);
        if (q->held != nullptr)
            message_free(q->held);
    }
    vec_clear(&node->queue);
}
