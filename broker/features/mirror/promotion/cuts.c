/* See cuts.h. */
#include "broker/features/mirror/promotion/cuts.h"

#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/task/pair.h"
#include "coord/image/image_tier.h"
#include "coord/metadata/metadata.h"

int64_t *cuts_find(struct mirror_task *task, const struct image_topic *topic,
                   const struct command_mirror_end *ends, const struct progress *progress)
{
    int32_t count = topic->partitions_count;
    int64_t *cuts = TASK_ARRAY(task, int64_t, count);
    struct mirror_progress_request in = {
        task->name, .epochs = TASK_ARRAY(task, struct mirror_progress_epoch, count)};
    for (int32_t i = 0; i < count; i++) {
        const struct mirror_progress_partition *p = progress_find(progress, topic->id, i);
        cuts[i] = p != nullptr ? MIN(p->end, ends[i].offset) : -1;
        if (p != nullptr && ends[i].epoch >= 0 && p->last_epoch > ends[i].epoch)
            in.epochs[in.epochs_count++] =
                (struct mirror_progress_epoch){topic->id, i, ends[i].epoch};
    }
    if (in.epochs_count == 0)
        return cuts;
    FOR_EACH (b, progress->brokers, progress->count) {
        struct question q = {b->broker, .in = &in};
        task_ask_peers(task, API_MIRROR_PROGRESS, &q, b->out != nullptr);
        const struct mirror_progress_response *out = q.out;
        for (int32_t k = 0; k < in.epochs_count; k++) {
            int32_t i = in.epochs[k].index;
            if (topic->partitions[i].leader == b->broker)
                cuts[i] = out != nullptr && k < out->epoch_ends_count
                              ? MIN(cuts[i], out->epoch_ends[k])
                              : -1;
        }
    }
    return cuts;
}

static const struct fetch_request *peek_request(struct mirror_task *task, struct slice topic,
                                                int32_t index, const struct command_mirror_end *at)
{
    struct fetch_request *in = TASK_ARRAY(task, struct fetch_request, 1);
    struct fetch_partition *p = fetch_partition_array(&task->arena, 1);
    fetch_request_init(in);
    in->isolation_level = 1;
    in->topics = fetch_topic_array(&task->arena, 1);
    in->topics[in->topics_count++] =
        (struct fetch_topic){.topic = topic, .partitions = p, .partitions_count = 1};
    p->partition = index;
    p->fetch_offset = at->offset;
    p->last_fetched_epoch = at->epoch;
    p->partition_max_bytes = 1;
    return in;
}

struct peek *cuts_peek(struct mirror_task *task, const struct image_topic *topic,
                       const struct command_mirror_end *ends)
{
    const struct metadata_response *m = topics_ask(task, &topic, 1, false);
    if (m == nullptr || m->topics_count != 1)
        return nullptr;
    struct peek *all = TASK_ARRAY(task, struct peek, topic->partitions_count);
    struct question *asked = TASK_ARRAY(task, struct question, m->topics->partitions_count);
    size_t count = 0;
    FOR_EACH (p, m->topics->partitions, m->topics->partitions_count) {
        int32_t i = p->partition_index;
        if (image_find_partition(topic, i) == nullptr)
            continue;
        all[i].leader_epoch = p->leader_epoch;
        asked[count++] =
            (struct question){p->leader_id, .in = peek_request(task, topic->name, i, &ends[i])};
    }
    if (!task_ask_all(task, API_FETCH, asked, count))
        return nullptr;
    FOR_EACH (q, asked, count) {
        const struct fetch_response *out = q->out;
        if (out->responses_count != 1 || out->responses->partitions_count != 1)
            return nullptr;
        const struct fetch_partition_result *p = out->responses->partitions;
        if (p->error_code != ERR_NONE && p->error_code != ERR_OFFSET_OUT_OF_RANGE) {
            task_denied(task, p->error_code, "its records", "READ on the topics");
            return nullptr;
        }
        all[((const struct fetch_request *)q->in)->topics->partitions->partition].answer = p;
    }
    return all;
}

static bool has_tier(const struct image *img, const struct image_topic *topic)
{
    FOR_EACH (p, topic->partitions, topic->partitions_count)
        if (image_tier_has_records(p->tier))
            return true;
    return image_topic_is_tiered(img, topic);
}

/* The store may have a transaction as committed whose marker is cut. Uploads go on meanwhile, so
 * any transaction that the failover has ended counts. */
static bool ended_a_transaction(const struct fetch_partition_result *p, int64_t end_offset)
{
    if (p == nullptr || p->error_code != ERR_NONE || p->diverging_epoch.epoch >= 0 ||
        p->last_stable_offset < end_offset)
        return true;
    FOR_EACH (t, p->aborted_transactions, p->aborted_transactions_count)
        if (t->first_offset < end_offset)
            return true;
    return false;
}

/* Sets *why if the cut may reach objects. Returns false after a problem. */
static bool tier_check(struct mirror_task *task, const struct image_topic *topic,
                       const struct cut_plan *plan, const char **why)
{
    const struct peek *there = cuts_peek(task, topic, plan->ends.ends);
    for (int32_t i = 0; there != nullptr && i < topic->partitions_count; i++) {
        const struct image_tier *tier = topic->partitions[i].tier;
        int64_t end = plan->ends.ends[i].offset;
        if ((tier != nullptr && tier->end_offset > end) || plan->kept.ends[i].offset < end ||
            ended_a_transaction(there[i].answer, end))
            *why = "the store may have records that must be cut";
    }
    return there != nullptr;
}

bool cuts_can_set_aside(const struct mirror_task *task, const struct image_topic *topic)
{
    struct reason reason;
    return config_number(task->parts->config, CONFIG_DELETE_TOPICS) &&
           metadata_check_delete_topic(task->img, topic, &reason) == ERR_NONE;
}

static bool anew_tell(struct mirror_task *task, const struct image_topic *topic, int64_t removed,
                      const char *why)
{
    if (!cuts_can_set_aside(task, topic))
        return task_problem(
            task,
            "Topic " SLICE_FMT
            " cannot follow, because %s. Delete it here, and the mirror copies it anew.",
            SLICE_ARG(topic->name), why);
    task_note(task,
              "Topic " SLICE_FMT
              " is copied anew, because %s. It has at least %lld offsets that the other cluster "
              "never got. For %d days, millrace topic undelete --as brings them back.",
              SLICE_ARG(topic->name), why, (long long)removed, ANEW_KEPT_DAYS);
    return true;
}

/* Returns why the logs cannot find out where they differ, or NULL. */
static const char *ends_take(const struct image_topic *topic,
                             const struct mirror_facts_topic *theirs, bool restored,
                             struct command_mirror_end *ends)
{
    const char *why = nullptr;
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct mirror_facts_partition *p =
            i < theirs->partitions_count ? &theirs->partitions[i] : nullptr;
        int32_t epoch = topic->partitions[i].leader_epoch;
        if (p == nullptr || p->own_epoch == 0) {
            why = "it has got partitions that were never copied";
            continue;
        }
        ends[i] =
            (struct command_mirror_end){p->end_offset, p->end_epoch, p->own_epoch, SLICE_NULL};
        bool forgotten = p->end_epoch < 0 && p->end_offset > 0; /* that record has left the disks */
        if (p->own_epoch <= epoch ||
            (restored && (forgotten || pair_epochs_may_repeat(epoch, p->end_epoch))))
            why = "both clusters may have used the same leader epochs";
    }
    return why;
}

bool cuts_plan(struct mirror_task *task, const struct image_topic *topic,
               const struct mirror_facts_topic *theirs, const struct progress *progress,
               bool restored, struct cut_plan *out)
{
    int32_t count = topic->partitions_count, uncounted = 0;
    const char *earlier = out->anew;
    *out = (struct cut_plan){.ends = {topic->id, theirs->topic_id,
                                      TASK_ARRAY(task, struct command_mirror_end, count), count}};
    out->kept = out->ends;
    out->kept.ends = TASK_ARRAY(task, struct command_mirror_end, count);
    const char *why = ends_take(topic, theirs, restored, out->ends.ends) ?: earlier;
    const int64_t *cuts = cuts_find(task, topic, out->ends.ends, progress);
    bool tiered = has_tier(task->img, topic);
    for (int32_t i = 0; i < count; i++) {
        const struct mirror_progress_partition *p = progress_find(progress, topic->id, i);
        const struct image_tier *tier = topic->partitions[i].tier;
        uncounted += cuts[i] < 0;
        out->removed += cuts[i] >= 0 ? p->end - cuts[i] : 0;
        out->kept.ends[i].offset = cuts[i] >= 0 ? cuts[i] : out->ends.ends[i].offset;
        if (image_tier_has_records(tier) && tier->last_epoch > out->ends.ends[i].epoch &&
            out->ends.ends[i].epoch >= 0 && restored)
            why = "the store has records from after a restore";
    }
    if (uncounted > 0 && tiered)
        return task_problem(task,
                            "Topic " SLICE_FMT " has partitions without a working leader here.",
                            SLICE_ARG(topic->name));
    if (why == nullptr && tiered && out->removed > 0 && !tier_check(task, topic, out, &why))
        return false;
    out->uncounted = uncounted;
    out->anew = why;
    if (out->removed > 0 && why == nullptr)
        task_note(task,
                  "Topic " SLICE_FMT
                  " has %lld offsets that the other cluster never got. Each replica sets "
                  "them aside, in a folder that ends with -stray.",
                  SLICE_ARG(topic->name), (long long)out->removed);
    return why == nullptr || anew_tell(task, topic, out->removed, why);
}
