/* Checks of settings of one topic that do not go together. */
#pragma once

#include "coord/image/image.h"
#include "proto/base/check.h"
#include "proto/errors.h"
#include "proto/reason.h"

/* Returns true if topic_config_check_set() depends on this setting. */
bool topic_config_in_set(struct slice name);

/* Checks a topic's own settings, whose values are allowed one by one. ERR_INVALID_CONFIG with a
 * sentence in `reason`. The submitter of a change checks this, not the nodes that apply it. */
enum error_code topic_config_check_set(const struct image_config *configs, int count,
                                       struct reason *reason);

/* Returns a copy of settings as a topic has them: sorted, and each name once. *count is updated. */
struct image_config *topic_config_set_new(const struct image_config *configs, int *count);
/* Also for those of metadata_altered_configs(). */
void topic_config_set_free(struct image_config *configs, int count);
