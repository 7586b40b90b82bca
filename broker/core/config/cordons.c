/* Checks cordoned.log.dirs. */
#include "broker/core/config/cordons.h"

#include <stdio.h>

#include "coord/image/cordon.h"
#include "proto/base/buffer.h"
#include "replication/replicas/replicas.h"

int cordons_check(const struct config *c)
{
    const char *cordoned = config_text(c, CONFIG_CORDONED_LOG_DIRS);
    if (cordon_is_valid(slice_from_text(cordoned),
                        slice_from_text(config_text(c, CONFIG_LOG_DIRS))))
        return 0;
    return config_refuse(c, CONFIG_CORDONED_LOG_DIRS, "entries of log.dirs, or *");
}

enum error_code cordons_check_change(const struct replicas *replicas, bool everywhere,
                                     struct slice value, struct reason *reason)
{
    struct buffer folders = {0};
    for (int i = 0; i < replicas_dirs_count(replicas); i++)
        buffer_printf(&folders, "%s%s", i > 0 ? "," : "", replicas_dir_path(replicas, i));
    bool valid = cordon_is_valid(value, buffer_slice(&folders));
    buffer_deinit(&folders);
    if (everywhere)
        reason_set(reason, "Cannot update these configs at default cluster level: "
                           "[cordoned.log.dirs]");
    else if (!valid)
        reason_set(reason, "All cordoned log dirs must be entries of log.dirs, once each, or *");
    return everywhere || !valid ? ERR_INVALID_REQUEST : ERR_NONE;
}
