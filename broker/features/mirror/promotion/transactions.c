/* Takes over transactional ids with their producer ids and epochs, so that zombies stay fenced. */
#include "broker/features/mirror/metadata/offsets.h"
#include "broker/features/mirror/promotion/promote.h"

constexpr int IDS_AT_ONCE = 2000;

static bool is_over(struct slice state)
{
    return !slice_equals_text(state, "Ongoing") &&
           !(state.size > 7 && memcmp(state.data, "Prepare", 7) == 0);
}

static bool leaves_alone(struct mirror_task *task,
                         const struct describe_transactions_transaction_state *t, int64_t attempt)
{
    if (is_over(t->transaction_state))
        return true;
    FOR_EACH (it, t->topics, t->topics_count) {
        const struct image_topic *topic = image_find_topic(task->img, it->topic);
        if (topic_mirror_state(topic) == MIRROR_CLOSING && topic->mirror->attempt == attempt)
            return task_problem(
                task, "Transaction " SLICE_FMT " is open at the source, with topic " SLICE_FMT ".",
                SLICE_ARG(t->transactional_id), SLICE_ARG(it->topic));
    }
    return true;
}

static bool some_copy(struct mirror_task *task, int32_t broker,
                      const struct describe_transactions_request *in, int64_t attempt,
                      int32_t coordinator_epoch)
{
    const struct describe_transactions_response *out =
        task_ask(task, broker, API_DESCRIBE_TRANSACTIONS, in);
    if (out == nullptr)
        return false;
    struct import_txns c = {
        .time_ms = self_stamp_ms(task->parts->self),
        .coordinator_epoch = coordinator_epoch,
        .replaces = offsets_have_returned(task),
        .txns = TASK_ARRAY(task, struct command_imported_txn, out->transaction_states_count)};
    FOR_EACH (t, out->transaction_states, out->transaction_states_count) {
        if (t->error_code == ERR_TRANSACTIONAL_ID_NOT_FOUND)
            continue;
        if (t->error_code != ERR_NONE)
            return task_denied(task, t->error_code, "its transactions", "DESCRIBE on their ids");
        if (!leaves_alone(task, t, attempt))
            return false;
        if (t->producer_id >= 0 && t->producer_epoch >= 0 && t->transactional_id.size > 0)
            c.txns[c.txns_count++] = (struct command_imported_txn){
                {t->transactional_id, t->producer_id, t->producer_epoch},
                t->transaction_timeout_ms};
    }
    task_submit(task, COMMAND(import_txns, &c), "take over the transactional ids of mirror",
                task->name);
    return true;
}

bool transactions_copy(struct mirror_task *task, const struct metadata_response *m, int64_t attempt,
                       int32_t coordinator_epoch)
{
    struct list_transactions_request all = {.duration_filter = -1};
    struct import_txns epoch_only = {self_stamp_ms(task->parts->self), coordinator_epoch,
                                     .txns_count = 0};
    FOR_EACH (broker, m->brokers, m->brokers_count) {
        struct question q = {.broker = broker->node_id, .in = &all};
        task_ask_quietly(task, API_LIST_TRANSACTIONS, &q, 1);
        const struct list_transactions_response *out = q.out;
        if (q.unserved) /* before Kafka 3.0; the last stable offsets show what is open */
            continue;
        if (out == nullptr)
            return task_problem(task, "Broker %d of the source does not list its transactions.",
                                q.broker);
        if (out->error_code != ERR_NONE)
            return task_denied(task, out->error_code, "its transactions", "DESCRIBE on their ids");
        for (int32_t from = 0; from < out->transaction_states_count; from += IDS_AT_ONCE) {
            int32_t count = MIN(out->transaction_states_count - from, IDS_AT_ONCE);
            struct describe_transactions_request in = {TASK_ARRAY(task, struct slice, count),
                                                       count};
            for (int32_t i = 0; i < count; i++)
                in.transactional_ids[i] = out->transaction_states[from + i].transactional_id;
            if (!some_copy(task, q.broker, &in, attempt, coordinator_epoch))
                return false;
        }
    }
    if (coordinator_epoch >= 0) { /* also if the mirror's user may see no id */
        task_submit(task, COMMAND(import_txns, &epoch_only),
                    "take over the transactional ids of mirror", task->name);
    }
    return task_wait(task);
}
