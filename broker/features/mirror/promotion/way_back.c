/* See way_back.h. */
#include "broker/features/mirror/promotion/way_back.h"

#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/metadata/ledger.h"
#include "broker/features/mirror/metadata/offsets.h"
#include "broker/features/mirror/promotion/promote.h"
#include "broker/features/mirror/promotion/sites.h"
#include "broker/features/mirror/task/changes.h"
#include "broker/features/mirror/task/progress.h"
#include "coord/metadata/txn.h"

#define GOING SLICE("millrace mirror back")
#define GONE  SLICE("it went back to the source")

bool way_back_is_over(const struct image_topic *topic)
{
    return slice_equal(topic->mirror->reason, GONE);
}

void way_back_tell_sealed(struct mirror_task *task, const struct image_topic *topic)
{
    task_note(
        task,
        "Topic " SLICE_FMT
        " went back, and takes no writes. It cannot follow again: delete it here to copy it anew.",
        SLICE_ARG(topic->name));
}

bool way_back_allows(struct mirror_task *task, const struct image_topic **topics, int32_t count)
{
    FOR_EACH (it, topics, count)
        if ((*it)->mirror->state == MIRROR_SEALED && !slice_equal((*it)->mirror->reason, GOING))
            return task_problem(task, "Topic " SLICE_FMT " is sealed. Nothing was changed.",
                                SLICE_ARG((*it)->name));
    return true;
}

bool way_back_begin(struct mirror_task *task, const struct image_topic **topics, int32_t count)
{
    FOR_EACH (topic, topics, count)
        if (slice_is_null(ledger_get(task, LEDGER_BACK, (*topic)->name)))
            ledger_put(task, LEDGER_BACK, (*topic)->name, SLICE("true"));
    return task_wait(task) && fence_lift(task, topics, count);
}

/* A transaction that has added a partition may write there, even if the log shows nothing yet. */
static bool transactions_count(struct mirror_task *task, int32_t *open)
{
    struct stored_txn *all;
    int count;
    *open = 0;
    if (quorum_list_txns(task->parts->quorum, TXN_ONGOING, TXN_PREPARE_ABORT, &task->arena, &all,
                         &count) < 0)
        return task_problem(task, "The transactions cannot be read.");
    FOR_EACH (it, all, count) {
        struct txn *t;
        bool writes = false;
        CHECK(txn_decode(it->id, it->value, &t) == 0);
        FOR_EACH (p, t->partitions.items, t->partitions.count) {
            const struct image_topic *topic = image_find_topic_by_id(task->img, p->topic_id);
            writes = writes || (task_owns(task, topic) && topic->mirror->state == MIRROR_SEALED);
        }
        *open += writes;
        txn_free(t);
    }
    return true;
}

bool way_back_seal(struct mirror_task *task, const struct image_topic **topics, int32_t count,
                   int32_t *transactions)
{
    states_change(
        task, topics, count,
        (struct change_mirrored){.from = PAIR_OWN, .state = MIRROR_SEALED, .reason = GOING});
    return task_wait(task) && task_refresh(task) && transactions_count(task, transactions);
}

bool way_back_undo(struct mirror_task *task, const struct image_topic **topics, int32_t count)
{
    bool failed_over = !slice_is_null(mirror_setting(task->mirror, MIRROR_FAILED_OVER));
    states_change(task, topics, count,
                  (struct change_mirrored){.from = MIRROR_BIT(MIRROR_SEALED),
                                           .state = MIRROR_PROMOTED,
                                           .reason = failed_over ? FAILOVER_REASON : SLICE("")});
    return task_wait(task);
}

static bool source_has_all(struct mirror_task *task, const struct image_topic **topics,
                           int32_t count)
{
    struct progress progress;
    const struct metadata_response *m = topics_ask(task, topics, count, false);
    bool all = true;
    if (m == nullptr)
        return false;
    const struct source_ends *ends = source_ends_read(task, m, topics, count, false);
    progress_gather(task, topics, count, false, &progress);
    for (int32_t at = 0; at < count; at++) {
        for (int32_t i = 0; all && i < topics[at]->partitions_count; i++) {
            const struct mirror_progress_partition *p = progress_find(&progress, topics[at]->id, i);
            if (p == nullptr || i >= ends[at].count || ends[at].offsets[i] < p->end)
                all = task_problem(task,
                                   "It is not certain that the source has all of topic " SLICE_FMT
                                   ", partition %d. Run this again.",
                                   SLICE_ARG(topics[at]->name), i);
        }
    }
    progress_deinit(&progress);
    return all;
}

bool way_back_follow(struct mirror_task *task, const struct image_topic **topics, int32_t count)
{
    const struct image_topic **sealed = TASK_ARRAY(task, const struct image_topic *, count);
    struct change_mirrored c = {task->name, .reason = GONE,
                                .time_ms = self_wall_ms(task->parts->self),
                                .topics = TASK_ARRAY(task, struct command_mirrored, count)};
    int32_t staying = 0;
    if (!source_has_all(task, topics, count) || !offsets_hand_over(task, topics, count, false) ||
        !mirror_set(task, MIRROR_FAILED_OVER, SLICE_NULL))
        return false;
    FOR_EACH (topic, topics, count) {
        ledger_put(task, LEDGER_BACK, (*topic)->name, SLICE_NULL);
        ledger_put(task, LEDGER_PROMOTED, (*topic)->name, SLICE_NULL);
        ledger_put(task, LEDGER_PROMOTED, MAP_KEY((*topic)->mirror->source_id), SLICE_NULL);
        if (topic_can_return(*topic)) {
            c.topics[c.topics_count++].topic_id = (*topic)->id;
            continue;
        }
        sealed[staying++] = *topic;
        watch_hold(task, *topic, nullptr, 0);
        way_back_tell_sealed(task, *topic);
    }
    if (c.topics_count > 0)
        task_submit(task, COMMAND(return_mirrored, &c), "change the topics of mirror", task->name);
    states_change(task, sealed, staying,
                  (struct change_mirrored){
                      .from = MIRROR_BIT(MIRROR_SEALED), .state = MIRROR_SEALED, .reason = GONE});
    return task_wait(task);
}
