/* Decides which brokers get which partitions. */
#include "cli/admin/move.h"
#include "proto/base/ids.h"
#include "proto/text/names.h"
#include "proto/text/text_file.h"

static void targets_new(struct cluster *c, struct move_plan *plan)
{
    plan->targets = arena_need(&c->arena, sizeof(*plan->targets) * (plan->chosen.count + 1));
}

/* --- by --to --- */

static int moves_read(struct cluster *c, struct list_partition_reassignments_response *out)
{
    struct list_partition_reassignments_request in = {.timeout_ms = 20000, .topics_count = -1};
    int status = cluster_ask(c, nullptr, API_LIST_PARTITION_REASSIGNMENTS, INT16_MAX, &in, out);
    if (status == STATUS_DONE && out->error_code != ERR_NONE)
        return say_refused(out->error_code, out->error_message, "cannot list the moves");
    return status;
}

/* A partition that moves has its old and its new replicas, so their number is not its factor. A
 * move may end or begin between two requests, so the moves are read before and after. Metadata
 * shows an end only once the broker has taken over its roles. */
static int resting_read(struct cluster *c, const struct args *a, struct chosen *chosen)
{
    struct list_partition_reassignments_response lists[2];
    int status = moves_read(c, &lists[0]);
    if (status == STATUS_DONE)
        status = move_await_brokers(c);
    if (status == STATUS_DONE)
        status = chosen_read(c, a->words.items, a->words.count, chosen);
    if (status == STATUS_DONE)
        status = moves_read(c, &lists[1]);
    if (status != STATUS_DONE)
        return status;
    FOR_EACH (list, lists, 2)
        FOR_EACH (topic, list->topics, list->topics_count)
            FOR_EACH (p, topic->partitions, topic->partitions_count)
                if (chosen_find(chosen, topic->name, p->partition_index) != nullptr)
                    return say(STATUS_REFUSED,
                               SLICE_FMT "-%d is moving already. Wait for it, cancel it, or add "
                                         "--replicas to give it a new target",
                               SLICE_ARG(topic->name), p->partition_index);
    return status;
}

/* Each partition starts one broker later in the list, so the leaders are spread. */
static int spread(struct cluster *c, const struct args *a, struct move_plan *plan)
{
    int32_t *brokers, count;
    int64_t factor = 0;
    int status = numbers_read(c, arg(a, "to"), "broker id", &brokers, &count);
    for (int32_t i = 0; status == STATUS_DONE && i < count; i++)
        if (ids_contain(brokers, i, brokers[i]))
            status = say(STATUS_USAGE, "--to names broker %d twice", brokers[i]);
    if (status == STATUS_DONE)
        status = arg_number(a, "replicas", 1, count, &factor);
    if (status == STATUS_DONE)
        status = factor == 0 ? resting_read(c, a, &plan->chosen)
                             : chosen_read(c, a->words.items, a->words.count, &plan->chosen);
    if (status != STATUS_DONE)
        return status;
    plan->keeps_factor = factor == 0;
    targets_new(c, plan);
    for (size_t i = 0; i < plan->chosen.count; i++) {
        const struct chosen_partition *it = &plan->chosen.items[i];
        struct target *t = &plan->targets[i];
        t->count = factor > 0 ? (int32_t)factor : it->p->replica_nodes_count;
        if (t->count > count)
            return say(STATUS_USAGE,
                       SLICE_FMT "-%d has %d replicas. Name more brokers, or add --replicas %d",
                       SLICE_ARG(it->topic), it->p->partition_index, t->count, count);
        t->replicas = arena_need(&c->arena, sizeof(*t->replicas) * (size_t)count);
        for (int32_t k = 0; k < t->count; k++)
            t->replicas[k] = brokers[(i + (size_t)k) % (size_t)count];
    }
    return STATUS_DONE;
}

/* --- by --plan: the file of kafka-reassign-partitions --- */

/* Returns -1 unless it is a list whose items are all of this kind. */
static int32_t count_of(const struct json *list, enum json_kind kind)
{
    int32_t count = 0;
    if (list == nullptr || list->kind != JSON_LIST)
        return -1;
    for (const struct json *it = list->first; it != nullptr; it = it->next, count++)
        if (it->kind != kind)
            return -1;
    return count;
}

static int number_of(struct cluster *c, const struct json *number, const char *what, int32_t *out)
{
    struct slice text = arena_printf(&c->arena, SLICE_FMT, SLICE_ARG(number->text));
    return word_number((const char *)text.data, INT32_MAX, what, out);
}

static void unknown_warn(const struct json *map, const char *known)
{
    for (const struct json *it = map->first; it != nullptr; it = it->next)
        if (!names_have(slice_from_text(known), it->key))
            say(STATUS_DONE, "\"" SLICE_FMT "\" has no effect in a plan", SLICE_ARG(it->key));
}

struct entry {
    struct slice topic;
    int32_t partition;
    struct target target;
};

static int entry_read(struct cluster *c, const struct json *map, struct entry *out)
{
    const struct json *topic = json_get(map, "topic"), *partition = json_get(map, "partition");
    const struct json *replicas = json_get(map, "replicas"), *dirs = json_get(map, "log_dirs");
    struct target *t = &out->target;
    t->count = count_of(replicas, JSON_NUMBER);
    if (topic == nullptr || topic->kind != JSON_STRING || partition == nullptr ||
        partition->kind != JSON_NUMBER || t->count < 1 ||
        (dirs != nullptr && count_of(dirs, JSON_STRING) != t->count))
        return say(STATUS_USAGE, "each partition of a plan needs \"topic\", \"partition\" and "
                                 "\"replicas\". \"log_dirs\" needs a folder for each replica");
    unknown_warn(map, "topic,partition,replicas,log_dirs");
    out->topic = topic->text;
    t->replicas = arena_need(&c->arena, sizeof(*t->replicas) * (size_t)t->count);
    int status = number_of(c, partition, "partition", &out->partition), i = 0;
    for (const struct json *it = replicas->first; it != nullptr && status == STATUS_DONE;
         it = it->next)
        status = number_of(c, it, "broker id", &t->replicas[i++]);
    if (dirs == nullptr)
        return status;
    t->log_dirs = arena_need(&c->arena, sizeof(*t->log_dirs) * (size_t)t->count);
    i = 0;
    for (const struct json *it = dirs->first; it != nullptr; it = it->next)
        t->log_dirs[i++] = it->text;
    return status;
}

static int entries_take(struct cluster *c, const struct entry *entries, int32_t count,
                        struct move_plan *plan)
{
    char **words = arena_need(&c->arena, sizeof(*words) * (size_t)count);
    for (int32_t i = 0; i < count; i++)
        words[i] =
            (char *)(uintptr_t)arena_printf(&c->arena, SLICE_FMT ":%d", SLICE_ARG(entries[i].topic),
                                            entries[i].partition)
                .data;
    int status = chosen_read(c, words, (size_t)count, &plan->chosen);
    if (status != STATUS_DONE)
        return status;
    targets_new(c, plan);
    FOR_EACH (it, entries, count) {
        const struct chosen_partition *found = chosen_find(&plan->chosen, it->topic, it->partition);
        if (found == nullptr || plan->targets[found - plan->chosen.items].count > 0)
            return say(STATUS_USAGE, "the plan has " SLICE_FMT "-%d twice, or its name is invalid",
                       SLICE_ARG(it->topic), it->partition);
        plan->targets[found - plan->chosen.items] = it->target;
    }
    return STATUS_DONE;
}

static int from_file(struct cluster *c, const char *path, struct move_plan *plan)
{
    struct buffer text;
    const struct json *all = nullptr;
    const char *error = text_file_read(path, &text);
    if (error == nullptr)
        error = text_json(&c->arena, arena_copy(&c->arena, buffer_slice(&text)), &all);
    buffer_deinit(&text);
    if (error != nullptr)
        return say_unread(path, error);
    const struct json *list = json_get(all, "partitions");
    int status = STATUS_DONE;
    int32_t count = count_of(list, JSON_MAP), i = 0;
    if (count < 1)
        return say(STATUS_USAGE,
                   "%s is not a plan. Example: "
                   "{\"partitions\":[{\"topic\":\"orders\",\"partition\":0,\"replicas\":[1,2]}]}",
                   path);
    unknown_warn(all, "version,partitions");
    struct entry *entries = arena_need(&c->arena, sizeof(*entries) * (size_t)count);
    for (const struct json *it = list->first; it != nullptr && status == STATUS_DONE; it = it->next)
        status = entry_read(c, it, &entries[i++]);
    return status == STATUS_DONE ? entries_take(c, entries, count, plan) : status;
}

int plan_read(struct cluster *c, const struct args *a, struct move_plan *out)
{
    const char *path = arg(a, "plan");
    bool to = arg(a, "to") != nullptr, words = a->words.count > 0;
    if (path != nullptr && !to && !words && arg(a, "replicas") == nullptr)
        return from_file(c, path, out);
    if (path == nullptr && to && words)
        return spread(c, a, out);
    return say(STATUS_USAGE, "give either TOPIC and --to BROKER,..., or --plan FILE");
}
