/* See queue_marks.h. */
#include "broker/features/mirror/metadata/queue_marks.h"

#include <stdio.h>

#include "broker/features/mirror/metadata/ledger.h"
#include "coord/compare/compare.h"

struct queue_mark queue_mark_next(struct queue_mark mark, int64_t there, int64_t here)
{
    if (there >= mark.reached)
        return (struct queue_mark){here >= there ? there : mark.reached, -1};
    return here <= there ? (struct queue_mark){there, -1}
                         : (struct queue_mark){mark.reached, there};
}

static struct slice thing_of(struct mirror_task *task, const struct image_share *place)
{
    char id[UUID_TEXT_SIZE];
    uuid_to_text(place->topic_id, id);
    return arena_printf(&task->arena, "%s %d " SLICE_FMT, id, place->partition,
                        SLICE_ARG(place->group));
}

struct queue_mark queue_mark_get(struct mirror_task *task, const struct image_share *place)
{
    struct slice value = ledger_get(task, LEDGER_START, thing_of(task, place));
    if (slice_is_null(value))
        return QUEUE_MARK_NONE;
    char text[48], *rest;
    snprintf(text, sizeof(text), SLICE_FMT, SLICE_ARG(value));
    int64_t reached = strtoll(text, &rest, 10);
    return (struct queue_mark){reached, strtoll(rest, nullptr, 10)};
}

void queue_mark_put(struct mirror_task *task, const struct image_share *place,
                    struct queue_mark mark)
{
    struct queue_mark old = queue_mark_get(task, place);
    if (old.reached == mark.reached && old.back == mark.back)
        return;
    ledger_put(task, LEDGER_START, thing_of(task, place),
               mark.reached < 0 ? SLICE_NULL
                                : arena_printf(&task->arena, "%lld %lld", (long long)mark.reached,
                                               (long long)mark.back));
}

static bool is_in(const struct marks_scope *scope, struct slice topic)
{
    FOR_EACH (name, scope->topics, scope->topics_count)
        if (slice_equal(*name, topic))
            return true;
    return scope->topics_count <= 0;
}

static bool row_tell(struct mirror_task *task, const struct image_share *row, struct slice topic,
                     struct slice accepted)
{
    struct queue_mark mark = queue_mark_get(task, row);
    long long jobs = MIN(mark.reached, row->start_offset) - mark.back;
    if (mark.back < 0 || jobs <= 0)
        return true;
    struct slice name = arena_printf(&task->arena, "queues:" SLICE_FMT ":" SLICE_FMT ":%d",
                                     SLICE_ARG(row->group), SLICE_ARG(topic), row->partition);
    struct slice sentence = arena_printf(
        &task->arena,
        "Share group " SLICE_FMT " has up to %lld jobs of topic " SLICE_FMT ", partition %d, from "
        "offset %lld on, that were redriven or reset at the source, and count as finished here.",
        SLICE_ARG(row->group), jobs, SLICE_ARG(topic), row->partition, (long long)mark.back);
    if (compare_is_accepted(accepted, name) ||
        compare_is_accepted(mirror_setting(task->mirror, MIRROR_ACCEPT), name)) {
        task_note(task, SLICE_FMT " [accepted " SLICE_FMT "]", SLICE_ARG(sentence),
                  SLICE_ARG(name));
        return true;
    }
    return task_problem(
        task,
        SLICE_FMT " Finish them at the source, or reset the queue here to that offset. [" SLICE_FMT
                  "]",
        SLICE_ARG(sentence), SLICE_ARG(name));
}

bool queue_marks_tell(struct mirror_task *task, struct marks_scope scope)
{
    int count;
    bool good = true;
    const struct image_share *rows = slice_is_null(scope.group)
                                         ? image_shares(task->img, &count)
                                         : image_shares_of(task->img, scope.group, &count);
    if (!task_copies(task, "groups") || !task_copies(task, "queues"))
        return good;
    FOR_EACH (row, rows, count) {
        const struct image_topic *topic = image_find_topic_by_id(task->img, row->topic_id);
        if (task_owns(task, topic) && topic_is_mirrored(topic) && is_in(&scope, topic->name))
            good &= row_tell(task, row, topic->name, scope.accepted);
    }
    return good;
}
