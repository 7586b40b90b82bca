/* See requests.h. */
#include "broker/features/mirror/task/requests.h"

#include "proto/client/singly.h"
#include "proto/client/versions.h"

/* Kafka 2.8 serves all that are not optional. Two of them in an older form: see singly.h. */
static const struct source_need NEEDS[] = {
    {API_METADATA, 10, 12, "find topics", nullptr, false},
    {API_FETCH, 12, 12, "copy records", nullptr, false},
    {API_LIST_OFFSETS, 4, 8, "promote topics", nullptr, false},
    {API_DESCRIBE_CONFIGS, 1, 4, "create topics with their settings", nullptr, false},
    {API_LIST_GROUPS, 4, 5, "copy offsets", "groups", false},
    {API_OFFSET_FETCH, 8, 9, "copy offsets", "groups", false},
    {API_FIND_COORDINATOR, 4, 4, "let groups move", "groups", false},
    {API_DESCRIBE_ACLS, 1, 3, "copy ACLs", "acls", false},
    {API_DESCRIBE_CLIENT_QUOTAS, 0, 1, "copy quotas", "quotas", false},
    {API_LIST_TRANSACTIONS, 0, 0, "take over transactional ids", nullptr, true},
    {API_DESCRIBE_TRANSACTIONS, 0, 0, "go on with a transaction of an interrupted mirror back",
     nullptr, true},
    {API_INCREMENTAL_ALTER_CONFIGS, 0, 1, "promote with --fence", nullptr, true},
    {API_DESCRIBE_USER_SCRAM_CREDENTIALS, 0, 0, nullptr, "users", true},
    {API_DESCRIBE_LOG_DIRS, 1, 4, nullptr, nullptr, true},
    {API_DESCRIBE_SHARE_GROUP_OFFSETS, 0, 0, nullptr, "queues", true},
    {API_LIST_CONFIG_RESOURCES, 1, 1, nullptr, "queues", true},
};

struct source_need source_need_of(int16_t api_key)
{
    FOR_EACH (need, NEEDS, ARRAY_COUNT(NEEDS))
        if (need->api_key == api_key)
            return *need;
    return (struct source_need){.api_key = api_key};
}

static bool need_check(struct mirror_task *task, const struct api_versions_response *served,
                       const struct source_need *need)
{
    int16_t older = singly_version(need->api_key), lowest = older >= 0 ? older : need->version_min;
    if (need->step == nullptr || (need->without != nullptr && !task_copies(task, need->without)) ||
        versions_choose(served, need->api_key, need->version_max) >= lowest)
        return true;
    struct slice text = arena_printf(
        &task->arena, "The source does not serve %s in version %d, so the mirror cannot %s.",
        api_find(need->api_key)->name, lowest, need->step);
    if (need->is_optional)
        task_note(task, SLICE_FMT, SLICE_ARG(text));
    else if (need->without != nullptr)
        task_problem(task, SLICE_FMT " Add --without %s.", SLICE_ARG(text), need->without);
    else
        task_problem(task, SLICE_FMT, SLICE_ARG(text));
    return need->is_optional;
}

/* Brokers differ while the source is upgraded. */
bool requests_check(struct mirror_task *task, const struct metadata_response *m)
{
    bool all = true;
    FOR_EACH (broker, m->brokers, m->brokers_count) {
        const struct api_versions_response *served =
            task_try(task, broker->node_id, API_API_VERSIONS, &(struct api_versions_request){0},
                     "the requests that a broker serves");
        if (served == nullptr)
            continue;
        FOR_EACH (need, NEEDS, ARRAY_COUNT(NEEDS))
            all = need_check(task, served, need) && all;
    }
    return all;
}
