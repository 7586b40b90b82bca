/* Creates a mirror: on request, or for a site that begins to follow. */
#include "broker/features/mirror/metadata/ledger.h"
#include "broker/features/mirror/promotion/sites.h"
#include "broker/features/mirror/task/changes.h"

bool mirror_create(struct mirror_task *task, struct image_resource *mirror, struct slice cluster_id)
{
    struct buffer command = {0};
    struct slice generation;
    if (!generation_ask(task, &generation))
        return false;
    mirror_setting_put(mirror, SLICE(MIRROR_GENERATION), generation);
    mirror_setting_put(mirror, SLICE(MIRROR_CLUSTER_ID), cluster_id);
    ledger_clear(task);
    command_encode_create_mirror(
        &command, &(struct create_mirror){task->name, mirror->configs, mirror->configs_count});
    task_submit(task, &command, "create mirror", task->name);
    return task_wait(task) && task_refresh(task);
}
