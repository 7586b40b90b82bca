/* DescribeMirrors: the states from the metadata, the lag from the leaders, and what holds it up. */
#include "broker/features/mirror/actions.h"
#include "broker/features/mirror/promotion/failover_points.h"
#include "broker/features/mirror/promotion/way_back.h"
#include "broker/features/mirror/task/pair.h"
#include "broker/features/mirror/task/progress.h"
#include "coord/compare/compare.h"

static void lost_tell(struct mirror_task *task, const struct image_topic *topic)
{
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        struct mirror_partition p = topic_mirror_partition(topic, i);
        if (p.lost_end_offset <= 0)
            continue;
        struct slice name = compare_lost_name(&task->arena, topic->name, i, p.lost_end_offset);
        struct slice range = arena_printf(
            &task->arena,
            "Offsets %lld to %lld of topic " SLICE_FMT ", partition %d, were not copied",
            (long long)p.lost_offset, (long long)p.lost_end_offset - 1, SLICE_ARG(topic->name), i);
        if (compare_is_accepted(mirror_setting(task->mirror, MIRROR_ACCEPT), name))
            task_note(task, SLICE_FMT ". That is accepted.", SLICE_ARG(range));
        else
            task_problem(task,
                         SLICE_FMT ": the source had deleted them, or they were skipped. "
                                   "To accept that, add " SLICE_FMT
                                   " to millrace mirror set --accept.",
                         SLICE_ARG(range), SLICE_ARG(name));
    }
}

static void topic_tell(struct mirror_task *task, const struct image_topic *topic)
{
    const struct topic_mirror *m = topic->mirror;
    if (m->state == MIRROR_STOPPED)
        task_problem(task, "Topic " SLICE_FMT " is stopped: " SLICE_FMT ". Its records stay here.",
                     SLICE_ARG(topic->name), SLICE_ARG(m->reason));
    else if (m->state == MIRROR_PAUSED)
        task_note(task, "Topic " SLICE_FMT " is paused.", SLICE_ARG(topic->name));
    else if (m->state == MIRROR_FOLLOWING && m->attempt != 0 && m->reason.size > 0)
        task_note(task, "The last promotion was undone. " SLICE_FMT, SLICE_ARG(m->reason));
    else if (m->state == MIRROR_SEALED && way_back_is_over(topic))
        way_back_tell_sealed(task, topic);
    else if (m->state == MIRROR_SEALED)
        task_problem(task,
                     "Topic " SLICE_FMT " takes no writes until " SLICE_FMT " has "
                     "ended. If that was cut short, repeat it.",
                     SLICE_ARG(topic->name),
                     SLICE_ARG(m->reason.size > 0 ? m->reason : SLICE("millrace mirror reverse")));
    else if (m->state == MIRROR_CLOSING)
        task_note(task, "A promotion is under way. Producers wait for it.");
    if (m->state == MIRROR_PROMOTED && topic_mirror_partition(topic, 0).held_offset >= 0)
        task_note(task,
                  "The way back is open: retention and compaction stop at what the source lacks, "
                  "until the mirror is deleted.");
    lost_tell(task, topic);
}

static void partitions_describe(struct mirror_task *task, const struct image_topic *topic,
                                const struct progress *progress, struct describe_mirrors_topic *out)
{
    bool follows = topic_is_mirrored(topic), known = true;
    bool copies = (MIRROR_BIT(topic->mirror->state) & MIRROR_COPYING) != 0 && !task_is_paused(task);
    int64_t lag = 0;
    for (int32_t i = 0; i < topic->partitions_count; i++) {
        const struct mirror_progress_partition *p = progress_find(progress, topic->id, i);
        struct mirror_partition m = topic_mirror_partition(topic, i);
        if (p == nullptr && copies)
            task_problem(task,
                         "Topic " SLICE_FMT ", partition %d, has no leader here that answers.",
                         SLICE_ARG(topic->name), i);
        else if (p != nullptr && copies && p->why.size > 0)
            task_problem(task, "Broker %d does not copy records: " SLICE_FMT ".",
                         topic->partitions[i].leader, SLICE_ARG(p->why));
        known = known && p != nullptr && p->lag >= 0;
        lag += known ? MIN(p->lag, INT64_MAX / 2 - lag) : 0;
        out->lag_ms = p != nullptr && follows ? MAX(out->lag_ms, p->lag_ms) : out->lag_ms;
        if (out->partitions != nullptr)
            out->partitions[out->partitions_count++] = (struct describe_mirrors_partition){
                .index = i,
                .end = p != nullptr ? p->high_watermark : -1,
                .source_end = p != nullptr && follows ? p->source_end : -1,
                .lag_ms = p != nullptr && follows ? p->lag_ms : -1,
                .mirror_end = follows ? -1 : m.end_offset,
                .lost_from = m.lost_end_offset > 0 ? m.lost_offset : -1,
                .lost_to = m.lost_end_offset > 0 ? m.lost_end_offset : -1};
    }
    out->lag = known && follows ? lag : -1;
}

static void brokers_hear(struct mirror_task *task, const struct progress *progress,
                         struct describe_mirrors_mirror *out)
{
    FOR_EACH (q, progress->brokers, progress->count) {
        const struct mirror_progress_response *said = q->out;
        if (said == nullptr) {
            task_problem(task, "Broker %d does not answer.", q->broker);
            continue;
        }
        FOR_EACH (it, said->findings, said->findings_count) {
            if (it->problem)
                task_problem(task, SLICE_FMT, SLICE_ARG(it->sentence));
            else
                task_note(task, SLICE_FMT, SLICE_ARG(it->sentence));
        }
        FOR_EACH (it, said->forgotten, said->forgotten_count) {
            const struct image_topic *topic = image_find_topic_by_id(task->img, it->topic_id);
            if (topic == nullptr)
                continue;
            FOR_EACH (t, out->topics, out->topics_count)
                t->forgotten = slice_equal(t->name, topic->name) ? it->records : t->forgotten;
        }
    }
    FOR_EACH (t, out->topics, out->topics_count)
        if (t->forgotten > 0)
            task_problem(
                task,
                "A producer was forgotten: the source has taken %lld records of topic " SLICE_FMT
                " since the promotion. They are not here.",
                (long long)t->forgotten, SLICE_ARG(t->name));
}

static void progress_describe(struct mirror_task *task, const struct image_topic **topics,
                              struct describe_mirrors_mirror *out)
{
    struct progress progress;
    progress_gather(task, topics, out->topics_count, false, &progress);
    if (out->paused)
        task_note(task, "The mirror is paused. Nothing is copied.");
    brokers_hear(task, &progress, out);
    for (int32_t i = 0; i < out->topics_count; i++) {
        topic_tell(task, topics[i]);
        partitions_describe(task, topics[i], &progress, &out->topics[i]);
    }
    enum pair_role role = pair_role(task->img, task->mirror);
    out->offsets_age_ms =
        task_copies(task, "groups") && pair_uses_source(role) ? progress.offsets_age_ms : -1;
    if (role == ROLE_FOLLOWING)
        failover_point_tell(task, &progress);
    if (role == ROLE_FAILED_OVER)
        task_note(task, "This cluster has taken over. Keep the mirror until millrace mirror "
                        "failback, so that its options pass on.");
    else if (task_is_over(task))
        task_note(task,
                  "The move is over. When the source is no longer needed, delete the mirror.");
    progress_deinit(&progress);
}

static void mirror_describe(struct mirror_task *task, const struct describe_mirrors_request *in,
                            struct arena *arena, struct describe_mirrors_mirror *out)
{
    const char *folder = config_text(task->parts->config, CONFIG_MIRROR_DIR);
    const struct image_topic **topics = task_topics(task, MIRROR_ALL_STATES, &out->topics_count);
    out->name = arena_copy(arena, task->name);
    out->source = arena_copy(arena, mirror_setting(task->mirror, MIRROR_SOURCE));
    out->cluster_id = arena_copy(arena, mirror_setting(task->mirror, MIRROR_CLUSTER_ID));
    out->file = folder != nullptr ? arena_printf(arena, "%s/" SLICE_FMT ".properties", folder,
                                                 SLICE_ARG(task->name))
                                  : SLICE("");
    out->state = slice_from_text(pair_role_name(pair_role(task->img, task->mirror)));
    out->paused = task_is_paused(task);
    out->settings = describe_mirrors_setting_array(arena, task->mirror->configs_count);
    FOR_EACH (it, task->mirror->configs, task->mirror->configs_count)
        out->settings[out->settings_count++] = (struct describe_mirrors_setting){
            arena_copy(arena, it->name), arena_copy(arena, it->value)};
    out->topics = describe_mirrors_topic_array(arena, out->topics_count);
    for (int32_t i = 0; i < out->topics_count; i++) {
        struct describe_mirrors_topic *t = &out->topics[i];
        t->name = arena_copy(arena, topics[i]->name);
        t->state = slice_from_text(mirror_state_name(topics[i]->mirror->state));
        t->reason = arena_copy(arena, topics[i]->mirror->reason);
        t->attempt = topics[i]->mirror->attempt;
        t->count = topics[i]->partitions_count;
        t->partitions =
            in->partitions ? describe_mirrors_partition_array(arena, t->count) : nullptr;
    }
    if (!in->states)
        progress_describe(task, topics, out);
    out->findings = task_findings(task, arena, &out->findings_count);
}

void status_run(struct mirror_task *task, const struct describe_mirrors_request *in,
                struct arena *arena, struct describe_mirrors_response *out)
{
    struct image *img = quorum_image(task->parts->quorum);
    int count;
    const struct image_resource *mirrors = image_mirrors(img, &count);
    out->mirrors = describe_mirrors_mirror_array(arena, count);
    FOR_EACH (mirror, mirrors, count)
        if ((slice_is_null(in->mirror) || slice_equal(in->mirror, mirror->name)) &&
            task_begin(task, mirror->name))
            mirror_describe(task, in, arena, &out->mirrors[out->mirrors_count++]);
    if (!slice_is_null(in->mirror) && out->mirrors_count == 0) {
        out->error_code = ERR_RESOURCE_NOT_FOUND;
        out->error_message =
            arena_printf(arena, "There is no mirror %.*s. See millrace mirror status.",
                         (int)MIN(in->mirror.size, MIRROR_NAME_MAX), (const char *)in->mirror.data);
    }
    image_unref(img);
}
