/* A store has the same settings here as in a node's file. */
#include "cli/node/store_options.h"

#include <stdio.h>

#include "cli/output/say.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/text/position.h"

extern char **environ;

int store_config_read(struct config *c, const struct args *a)
{
    const char *path = arg(a, "store-config");
    log_set_level(LOG_LEVEL_ERROR);
    config_init(c);
    bool read = (path == NULL || config_read_file(c, path) == 0) &&
                config_read_environment(c, environ) == 0 && config_apply(c) == 0;
    return read ? STATUS_DONE : STATUS_USAGE;
}

int restore_choice_read(struct restore_choice *choice, const struct args *a)
{
    const char *at = arg(a, "at");
    char text[80];
    struct range range = {0};
    choice->skips_damaged = arg(a, "skip-damaged") != NULL;
    if (at != NULL && strcmp(at, "now") == 0) {
        choice->at_ms = INT64_MAX; /* whatever the clocks say */
    } else if (at != NULL) {
        snprintf(text, sizeof(text), "@%s", at);
        if (range_read(text, clock_wall_ms(), &range) != 0 || range.to.kind != POSITION_NONE ||
            range.from.kind != POSITION_TIME || range.from.value <= 0)
            return say(STATUS_USAGE,
                       "--at takes a time such as 2026-02-14T10:30 (UTC), -2h or now");
        choice->at_ms = range.from.value;
    }
    return arg_number(a, "owner", 1, INT32_MAX, &choice->owner);
}
