/*
 * The way of a command from quorum_submit() to its answer.
 *
 *   submissions -> own batches (several on their way, each with a sequence number)
 *                    this node leads:    -> propose_own()
 *                    another node leads: -> callbacks.forward()
 *
 * An own batch is answered when this node's state machine applies it, wherever it was proposed.
 * The results are in the change of this node's stream. After an error on the way, the batch is sent
 * again with the same sequence. The state machine applies each sequence once, and in their order.
 *
 * A command whose submitter was told REQUEST_TIMED_OUT must not take effect much later, because
 * other decisions may have been made since. So a later attempt has a command without effect in its
 * place. If an earlier attempt arrived, its commands count. If not, the later attempt uses up the
 * sequence.
 */
#include <limits.h>
#include <stdlib.h>

#include "coord/image/level.h"
#include "coord/quorum/quorum_internal.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/base/wakeup.h"

constexpr int BATCH_PARTITIONS = 1000; /* a batch ends after the command that reaches this */
constexpr int BATCHES_OUT_MAX = 8;

struct forward_answer {
    struct inbox_message message;
    struct quorum *q;
    int64_t sequence;
    enum error_code err;
    int64_t index;
    struct buffer results;
};

void submit_init(struct quorum *q)
{
    list_init(&q->queue);
    list_init(&q->proposals);
    list_init(&q->own);
    list_init(&q->entries);
    q->next_sequence = 1;
}

static void submission_free(struct submission *s)
{
    buffer_deinit(&s->command);
    free(s);
}

static void submission_answer(struct submission *s, enum error_code err, struct slice value)
{
    if (s->done != nullptr)
        s->done(s->arg, err, value);
    s->done = nullptr;
}

static void timer_needed(struct quorum *q);

/* --- The own batches --- */

static struct own_batch *own_find(struct quorum *q, int64_t sequence)
{
    LIST_FOR_EACH (own, &q->own, struct own_batch, link)
        if (own->sequence == sequence)
            return own;
    return nullptr;
}

static void own_done(struct own_batch *own, struct slice encoded)
{
    struct command_results results = {0};
    if (encoded.size > 0 && command_results_decode(encoded, &results) != 0)
        vec_clear(&results.list);
    struct list *node;
    for (size_t i = 0; (node = list_pop_front(&own->submissions)) != nullptr; i++) {
        struct submission *s = CONTAINER_OF(node, struct submission, link);
        if (i < results.list.count)
            submission_answer(s, results.list.items[i].error_code, results.list.items[i].value);
        else
            submission_answer(s, ERR_UNKNOWN_SERVER_ERROR, SLICE_NULL);
        submission_free(s);
    }
    vec_deinit(&results.list);
    list_remove(&own->link);
    buffer_deinit(&own->answered);
    free(own);
}

void submit_applied(struct quorum *q, int64_t sequence, struct slice results)
{
    wakeups_hold();
    LIST_FOR_EACH (own, &q->own, struct own_batch, link)
        if (own->sequence <= sequence)
            own_done(own, command_results_skip(results, sequence - own->sequence));
    wakeups_release();
}

/* If the state machine refuses a whole batch, no stream changes. Then the leader's answer
 * counts. */
void submit_progress(struct quorum *q)
{
    LIST_FOR_EACH (own, &q->own, struct own_batch, link) {
        if (own->answered_index < 0 || q->applied_index < own->answered_index)
            return;
        own_done(own, buffer_slice(&own->answered));
    }
}

/* Encodes one command for each submission in every attempt, so that the results of any attempt
 * fit. */
static void own_encode(struct quorum *q, struct own_batch *own, uint32_t ahead, struct buffer *out)
{
    struct buffer nothing = {0};
    VEC(struct slice) commands = {0};
    command_encode_elect_leaders(&nothing, &(struct elect_leaders){.partitions_count = 0});
    LIST_FOR_EACH (s, &own->submissions, struct submission, link)
        vec_push(&commands,
                 buffer_slice(s->done != nullptr || MUTANT(MUTANT_TIMED_OUT_HAPPENS) ? &s->command
                                                                                     : &nothing));
    struct command_batch batch = {q->options.node_id, q->options.incarnation,  own->sequence,
                                  commands.items,     (int32_t)commands.count, ahead};
    command_batch_encode(out, &batch);
    vec_deinit(&commands);
    buffer_deinit(&nothing);
}

static void own_expire(struct quorum *q, struct own_batch *own, int64_t now_ms)
{
    LIST_FOR_EACH (s, &own->submissions, struct submission, link) {
        bool deposed = s->term != 0 && s->term != (int64_t)q->lead_term;
        if (now_ms >= s->deadline_ms || deposed)
            submission_answer(s, ERR_REQUEST_TIMED_OUT, SLICE_NULL);
    }
}

/* The partitions that a command creates or deletes. Their rows take time however short the command
 * is, and the node sends no Raft message while it applies an entry. */
static int32_t partitions_of(struct quorum *q, struct slice command)
{
    int kind = command.size > 0 ? command.data[0] : 0;
    if (kind != COMMAND_CREATE_TOPIC && kind != COMMAND_CREATE_PARTITIONS &&
        kind != COMMAND_DELETE_TOPIC && kind != COMMAND_DELETE_AND_KEEP)
        return 0;
    struct command c;
    struct arena arena;
    arena_init(&arena, 0);
    int err = command_decode(command, &arena, &c);
    arena_deinit(&arena); /* only numbers are read below */
    if (err != 0)
        return 0;
    if (kind == COMMAND_CREATE_TOPIC)
        return MAX(MAX(c.create_topic.partitions, c.create_topic.assignments_count), 1);
    if (kind == COMMAND_CREATE_PARTITIONS)
        return MAX(c.create_partitions.count, 1);
    struct image *img = metadata_image(q->metadata);
    const struct image_topic *topic = image_find_topic_by_id(
        img, kind == COMMAND_DELETE_TOPIC ? c.delete_topic.topic_id : c.delete_and_keep.topic_id);
    int32_t count = topic != nullptr ? topic->partitions_count : 0;
    image_unref(img);
    return count;
}

static struct own_batch *own_compose(struct quorum *q)
{
    struct own_batch *own = mem_alloc(sizeof(*own));
    *own = (struct own_batch){
        .sequence = q->next_sequence++, .forwarded_to = -1, .answered_index = -1};
    list_init(&own->submissions);
    list_push_back(&q->own, &own->link);
    for (int count = 0; !list_is_empty(&q->queue) && own->bytes < QUORUM_ENTRY_BYTES &&
                        count < QUORUM_COMMANDS_MAX && own->partitions < BATCH_PARTITIONS;
         count++) {
        struct submission *s = CONTAINER_OF(list_pop_front(&q->queue), struct submission, link);
        q->queue_count--;
        list_push_back(&own->submissions, &s->link);
        own->bytes += s->command.size;
        own->partitions += partitions_of(q, buffer_slice(&s->command));
    }
    return own;
}

static void own_retry_soon(struct quorum *q, struct own_batch *own)
{
    own->retry_at_ms = clock_monotonic_ms() + QUORUM_RETRY_MS;
    timer_needed(q);
}

void submit_not_proposed(struct quorum *q, int64_t sequence)
{
    struct own_batch *own = own_find(q, sequence);
    if (own == nullptr)
        return;
    own->proposed = false;
    own_retry_soon(q, own);
}

/* The batches behind one that is sent again may have come too early. If each waited to be told so,
 * new ones would overtake it meanwhile, and so on for ever. */
static void own_repeat_behind(struct quorum *q, int64_t sequence)
{
    struct own_batch *next = own_find(q, sequence + 1);
    if (next == nullptr)
        return;
    next->proposed = false;
    next->forwarded_to = -1;
    next->retry_at_ms = 0;
}

/* Returns whether the batch is with the leader, or on its way there. If not, later ones wait. */
static bool own_send(struct quorum *q, struct own_batch *own, uint32_t ahead)
{
    int32_t leader = q->status.leader_id;
    bool elsewhere = !q->ready && leader >= 0 && leader != q->options.node_id &&
                     q->options.callbacks.forward != nullptr;
    if (own->answered_index >= 0 || (elsewhere && own->forwarded_to == leader))
        return true;
    if (own->proposed)
        return q->ready;
    if ((!q->ready && !elsewhere) || clock_monotonic_ms() < own->retry_at_ms)
        return false;
    struct buffer bytes = {0};
    own_expire(q, own, clock_monotonic_ms());
    own_encode(q, own, ahead, &bytes);
    own_repeat_behind(q, own->sequence);
    if (q->ready) {
        own->proposed = true;
        propose_own(q, own->sequence, buffer_slice(&bytes));
    } else {
        own->forwarded_to = leader;
        own->forwards++;
        q->options.callbacks.forward(q->options.callbacks.arg, leader, own->sequence,
                                     buffer_slice(&bytes));
    }
    buffer_deinit(&bytes);
    return true;
}

bool submit_overlaps(const struct quorum *q)
{
    struct image *img = metadata_image(q->metadata);
    bool overlaps = img->cluster_id.size > 0 && !level_is_below_floor(img);
    image_unref(img);
    return overlaps;
}

/* Small batches overlap. Large ones do not, because a node may apply them all without a pause. */
static void own_send_all(struct quorum *q)
{
    uint32_t ahead = 0;
    size_t bytes = 0;
    int64_t partitions = 0;
    LIST_FOR_EACH (own, &q->own, struct own_batch, link) {
        if (!own_send(q, own, ahead++))
            return;
        bytes += own->bytes;
        partitions += own->partitions;
    }
    if (!list_is_empty(&q->queue) && bytes < QUORUM_ENTRY_BYTES && partitions < BATCH_PARTITIONS &&
        ahead < (submit_overlaps(q) ? BATCHES_OUT_MAX : 1))
        own_send(q, own_compose(q), ahead);
}

static void forward_answered(struct inbox_message *message)
{
    struct forward_answer *a = CONTAINER_OF(message, struct forward_answer, message);
    struct quorum *q = a->q;
    struct own_batch *own = own_find(q, a->sequence);
    if (own != nullptr) {
        own->forwards--;
        if (a->err == ERR_NONE) {
            own->answered_index = a->index;
            buffer_clear(&own->answered);
            buffer_append_slice(&own->answered, buffer_slice(&a->results));
            submit_progress(q);
        } else if (own->forwards == 0 && own->answered_index < 0) {
            own->forwarded_to = -1;
            own_retry_soon(q, own);
        }
    }
    buffer_deinit(&a->results);
    free(a);
}

void quorum_forwarded(struct quorum *q, int64_t sequence, enum error_code err, int64_t index,
                      const struct command_results *results)
{
    struct forward_answer *a = mem_zalloc(sizeof(*a));
    a->message.run = forward_answered;
    a->q = q;
    a->sequence = sequence;
    a->err = err;
    a->index = index;
    if (err == ERR_NONE)
        command_results_encode(&a->results, results->list.items, (int32_t)results->list.count);
    if (!inbox_post(&q->inbox, &a->message)) {
        buffer_deinit(&a->results);
        free(a);
    }
}

/* --- Arrival and timeouts --- */

/* Below the floor, a node changes only what leads there: brokers, and settings such as the level.
 * Its other commands may have fields that older nodes refuse. */
static bool leads_to_floor(enum command_kind kind)
{
    switch (kind) {
    case COMMAND_REGISTER_BROKER:
    case COMMAND_FENCE_BROKER:
    case COMMAND_FENCE_BROKERS:
    case COMMAND_UNFENCE_BROKER:
    case COMMAND_SHUTDOWN_BROKER:
    case COMMAND_UNREGISTER_BROKER:
    case COMMAND_ALTER_RESOURCE:
        return true;
    default:
        return false;
    }
}

static bool level_allows(const struct image *img, struct slice command)
{
    if (img == nullptr)
        return command_level(command) == LEVEL_FIRST;
    return command_level(command) <= level_of(img) &&
           (!level_is_below_floor(img) || leads_to_floor(command.data[0]));
}

/* Refuses a command that other nodes may not know yet. */
static bool refused_for_level(struct quorum *q, struct submission *s)
{
    struct image *img = q->metadata != nullptr ? metadata_image(q->metadata) : nullptr;
    bool known = img != nullptr && img->cluster_id.size > 0;
    bool allowed = level_allows(img, buffer_slice(&s->command));
    image_unref(img);
    if (allowed)
        return false;
    if (known)
        submission_answer(s, ERR_UNSUPPORTED_VERSION,
                          SLICE("This needs a higher " LEVEL_FEATURE
                                ": raise it when all brokers run the new version"));
    else
        submission_answer(s, ERR_REQUEST_TIMED_OUT,
                          SLICE("This node has not found its cluster yet"));
    submission_free(s);
    return true;
}

/* Refuses a command that the metadata has no room for. It must happen here, because a command in
 * the log is always applied. For commits and groups there is an error code that clients know. */
static bool refused_for_room(struct quorum *q, struct submission *s)
{
    struct slice command = buffer_slice(&s->command);
    if (!database_refuses(q->database, command))
        return false;
    bool of_group = command.data[0] == COMMAND_PUT_GROUP ||
                    command.data[0] == COMMAND_COMMIT_OFFSETS ||
                    command.data[0] == COMMAND_COMMIT_TXN_OFFSETS;
    submission_answer(s, of_group ? ERR_RECORD_LIST_TOO_LARGE : ERR_POLICY_VIOLATION,
                      SLICE("The cluster's metadata is full: delete unused groups, topics or "
                            "transactional ids first"));
    submission_free(s);
    return true;
}

static void submission_arrived(struct inbox_message *message)
{
    struct submission *s = CONTAINER_OF(message, struct submission, message);
    struct quorum *q = s->q;
    if (refused_for_level(q, s))
        return;
    if (s->command.size > QUORUM_COMMAND_BYTES_MAX) {
        submission_answer(s, ERR_RECORD_LIST_TOO_LARGE,
                          SLICE("The change is too large for the metadata log"));
        submission_free(s);
        return;
    }
    if (refused_for_room(q, s))
        return;
    if (q->stopping || q->queue_count >= QUORUM_QUEUE_MAX) {
        submission_answer(s, ERR_REQUEST_TIMED_OUT, SLICE_NULL);
        submission_free(s);
        return;
    }
    list_push_back(&q->queue, &s->link);
    q->queue_count++;
    timer_needed(q);
}

static void ignore(void *arg, enum error_code err, struct slice value)
{
    (void)arg, (void)err, (void)value;
}

void quorum_submit(struct quorum *q, struct buffer *command, int64_t timeout_ms, quorum_done *done,
                   void *arg)
{
    quorum_submit_in_term(q, 0, buffer_slice(command), timeout_ms, done, arg);
    buffer_deinit(command);
}

static void wake(void *inbox)
{
    inbox_wake(inbox);
}

void quorum_submit_in_term(struct quorum *q, int64_t term, struct slice command, int64_t timeout_ms,
                           quorum_done *done, void *arg)
{
    struct submission *s = mem_zalloc(sizeof(*s));
    s->term = term;
    s->message.run = submission_arrived;
    s->q = q;
    s->deadline_ms = clock_monotonic_ms() + timeout_ms;
    s->done = done != nullptr ? done : ignore; /* NULL means that it was answered */
    s->arg = arg;
    buffer_append_slice(&s->command, command);
    if (inbox_put(&q->inbox, &s->message)) {
        wakeup(wake, &q->inbox);
    } else {
        submission_answer(s, ERR_REQUEST_TIMED_OUT, SLICE_NULL);
        submission_free(s);
    }
}

void submit_turn(struct quorum *q)
{
    if (!q->raft_running || q->closing)
        return;
    own_send_all(q);
    propose_turn(q);
}

void submit_leader_changed(struct quorum *q)
{
    /* Do not wait until the connection to a dead leader fails. own_send() checks which leader the
     * batch was sent to. */
    LIST_FOR_EACH (own, &q->own, struct own_batch, link)
        own->retry_at_ms = 0;
}

static void on_timer(uv_timer_t *timer)
{
    submit_tick(timer->data);
}

static void timer_needed(struct quorum *q)
{
    if (!q->closing && !uv_is_active((uv_handle_t *)&q->submit_timer))
        uv_timer_start(&q->submit_timer, on_timer, QUORUM_RETRY_MS, QUORUM_RETRY_MS);
}

void submit_tick(struct quorum *q)
{
    int64_t now_ms = clock_monotonic_ms();
    LIST_FOR_EACH (s, &q->queue, struct submission, link) {
        if (now_ms >= s->deadline_ms) {
            list_remove(&s->link);
            q->queue_count--;
            submission_answer(s, ERR_REQUEST_TIMED_OUT, SLICE_NULL);
            submission_free(s);
        }
    }
    LIST_FOR_EACH (own, &q->own, struct own_batch, link)
        own_expire(q, own, now_ms);
    if (list_is_empty(&q->own) && list_is_empty(&q->queue))
        uv_timer_stop(&q->submit_timer);
}

void submit_fail_all(struct quorum *q)
{
    LIST_FOR_EACH (own, &q->own, struct own_batch, link) {
        own_expire(q, own, INT64_MAX);
        own_done(own, SLICE_NULL);
    }
    propose_fail_all(q);
    LIST_FOR_EACH (s, &q->queue, struct submission, link) {
        list_remove(&s->link);
        submission_answer(s, ERR_REQUEST_TIMED_OUT, SLICE_NULL);
        submission_free(s);
    }
}
