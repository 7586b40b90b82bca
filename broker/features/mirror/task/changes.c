/* See changes.h. */
#include "broker/features/mirror/task/changes.h"

#include "proto/base/order.h"

ORDER_BY(by_name, struct image_config, name)

void mirror_setting_put(struct image_resource *r, struct slice name, struct slice value)
{
    int count = 0;
    FOR_EACH (it, r->configs, r->configs_count)
        if (!slice_equal(it->name, name))
            r->configs[count++] = *it;
    if (!slice_is_null(value))
        r->configs[count++] = (struct image_config){name, value};
    r->configs_count = count;
    qsort(r->configs, (size_t)count, sizeof(*r->configs), by_name);
}

bool mirror_settings_submit(struct mirror_task *task, struct command_config_op *ops, int32_t count)
{
    struct buffer command = {0};
    command_encode_alter_resource(
        &command,
        &(struct alter_resource){RESOURCE_MIRROR, task->name, .ops = ops, .ops_count = count});
    task_submit(task, &command, "change mirror", task->name);
    return task_wait(task);
}

bool mirror_set(struct mirror_task *task, const char *name, struct slice value)
{
    struct command_config_op op = {slice_from_text(name),
                                   slice_is_null(value) ? CONFIG_DELETE : CONFIG_SET, value};
    return slice_equal(mirror_setting(task->mirror, name), value) ||
           mirror_settings_submit(task, &op, 1);
}

/* So that the client's next request finds the change on any broker. */
void brokers_await(struct mirror_task *task)
{
    struct question *all = TASK_ARRAY(task, struct question, task->img->brokers_count);
    struct await_image_request in = {task->img->index};
    size_t count = 0;
    FOR_EACH (b, task->img->brokers, task->img->brokers_count)
        if (!(*b)->fenced)
            all[count++] = (struct question){.broker = (*b)->node_id, .in = &in};
    task_ask_peers(task, API_AWAIT_IMAGE, all, count);
}
