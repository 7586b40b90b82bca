/* Copies the settings that groups were given at the source. A change here stays until the source
 * changes a setting of that group, because its members may have moved here already. */
#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/metadata/ledger.h"
#include "coord/image/image_shares.h"
#include "coord/image/resource_config.h"

constexpr int GROUPS_AT_ONCE = 200;

static bool is_chosen(const struct mirror_task *task, struct slice group)
{
    return task_copies(task, "groups") && task_copies(task, "queues") &&
           (task->groups == nullptr || regex_matches(task->groups, group));
}

static bool group_follow(struct mirror_task *task, const struct describe_configs_result *source)
{
    struct slice group = source->resource_name;
    struct image_config *wanted = TASK_ARRAY(task, struct image_config, source->configs_count);
    struct alter_resource c = {RESOURCE_GROUP, group, true,
                               TASK_ARRAY(task, struct command_config_op, source->configs_count),
                               0};
    struct reason reason;
    if (source->error_code != ERR_NONE)
        return task_denied(task, source->error_code,
                           (const char *)arena_printf(
                               &task->arena, "the settings of group " SLICE_FMT, SLICE_ARG(group))
                               .data,
                           "DESCRIBE_CONFIGS on it. Or add --without queues");
    FOR_EACH (it, source->configs, source->configs_count) {
        if (it->config_source != CONFIG_SOURCE_GROUP || slice_is_null(it->value))
            continue;
        if (resource_config_check(RESOURCE_GROUP, it->name, it->value, &reason) != ERR_NONE) {
            task_note(task, "A setting of group " SLICE_FMT " is not valid here: %s",
                      SLICE_ARG(group), reason.text);
            continue;
        }
        wanted[c.ops_count] = (struct image_config){it->name, it->value};
        c.ops[c.ops_count++] = (struct command_config_op){it->name, CONFIG_SET, it->value};
    }
    struct slice hash = ledger_hash(task, wanted, c.ops_count);
    if (task->dry || slice_equal(hash, ledger_get(task, LEDGER_GROUP, group)))
        return true;
    task_submit(task, COMMAND(alter_resource, &c), "change the settings of group", group);
    if (!task_wait(task))
        return false;
    ledger_put(task, LEDGER_GROUP, group, hash);
    return true;
}

bool group_settings_copy(struct mirror_task *task, const struct slice *groups, int32_t count)
{
    bool all = true;
    for (int32_t from = 0; from < count; from += GROUPS_AT_ONCE) {
        struct describe_configs_request in = {.resources_count = MIN(count - from, GROUPS_AT_ONCE)};
        in.resources = describe_configs_resource_array(&task->arena, in.resources_count);
        for (int32_t i = 0; i < in.resources_count; i++)
            in.resources[i] = (struct describe_configs_resource){RESOURCE_GROUP, groups[from + i],
                                                                 .configuration_keys_count = -1};
        const struct describe_configs_response *out =
            task_ask(task, SOURCE_ANY, API_DESCRIBE_CONFIGS, &in);
        if (out == nullptr)
            return false;
        FOR_EACH (r, out->results, out->results_count)
            all = group_follow(task, r) && all;
    }
    return task_wait(task) && all;
}

/* Kafka has this list since 4.1, and gives it to no tenant. The copied queues are known without. */
static bool listed_add(struct mirror_task *task, struct map *groups)
{
    int8_t type = RESOURCE_GROUP;
    struct question q = {SOURCE_ANY, .in = &(struct list_config_resources_request){&type, 1}};
    task_ask_quietly(task, API_LIST_CONFIG_RESOURCES, &q, 1);
    const struct list_config_resources_response *out = q.out;
    for (int32_t i = 0; out != nullptr && i < out->config_resources_count; i++)
        map_put(groups, out->config_resources[i].resource_name, task);
    return out != nullptr && out->error_code == ERR_NONE;
}

bool group_settings_copy_all(struct mirror_task *task)
{
    struct map groups = {0};
    int count;
    if (!task_copies(task, "groups") || !task_copies(task, "queues"))
        return true;
    bool listed = listed_add(task, &groups);
    const struct image_resource *set = image_resources_of(task->img, RESOURCE_GROUP, &count);
    FOR_EACH (r, set, count)
        if (!slice_is_null(ledger_get(task, LEDGER_GROUP, r->name)))
            map_put(&groups, r->name, task);
    const struct image_share *rows = image_shares(task->img, &count);
    if (!listed) {
        FOR_EACH (row, rows, count)
            if ((row == rows || !slice_equal(row->group, row[-1].group)) &&
                !slice_is_null(ledger_get(task, LEDGER_QUEUE, row->group)))
                map_put(&groups, row->group, task);
    }
    struct slice *names = TASK_ARRAY(task, struct slice, groups.count);
    count = 0;
    MAP_FOR_EACH (entry, &groups)
        if (is_chosen(task, entry->key))
            names[count++] = entry->key;
    bool all = group_settings_copy(task, names, count);
    map_deinit(&groups);
    return all;
}

void group_settings_hand_over(struct mirror_task *task)
{
    int count;
    const struct image_resource *set = image_resources_of(task->img, RESOURCE_GROUP, &count);
    FOR_EACH (r, set, count)
        if (is_chosen(task, r->name))
            ledger_put(task, LEDGER_GROUP, r->name,
                       ledger_hash(task, r->configs, r->configs_count));
}
