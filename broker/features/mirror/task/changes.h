/* Changes a mirror's own settings, and waits until a change has reached all brokers. */
#pragma once

#include "broker/features/mirror/task/task.h"

/* The resource must have room for one more. A null value removes the setting. */
void mirror_setting_put(struct image_resource *r, struct slice name, struct slice value);
/* Submits the changes, and waits. */
bool mirror_settings_submit(struct mirror_task *task, struct command_config_op *ops, int32_t count);
/* Changes one setting, and waits. A null value removes it. */
bool mirror_set(struct mirror_task *task, const char *name, struct slice value);
/* Waits until the other brokers have the task's image. */
void brokers_await(struct mirror_task *task);
