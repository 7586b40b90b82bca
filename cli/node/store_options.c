/* A store has the same settings here as in a node's file. */
#include "cli/node/store_options.h"

#include <stdio.h>

#include "cli/output/say.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/text/names.h"
#include "proto/text/position.h"

extern char **environ;

int store_config_read(struct config *c, const struct args *a)
{
    const char *path = arg(a, "store-config");
    log_set_level(LOG_LEVEL_ERROR);
    config_init(c);
    bool read = (path == nullptr || config_read_file(c, path) == 0) &&
                config_read_environment(c, environ) == 0 && config_apply(c) == 0;
    return read ? STATUS_DONE : STATUS_USAGE;
}

int store_time_read(const struct args *a, const char *option, int64_t *ms)
{
    const char *at = arg(a, option);
    char text[80];
    struct range range = {0};
    if (at == nullptr)
        return STATUS_DONE;
    snprintf(text, sizeof(text), "@%s", at);
    if (strcmp(at, "now") == 0)
        range.from.value = INT64_MAX; /* whatever the clocks say */
    else if (range_read(text, clock_wall_ms(), &range) != 0 || range.to.kind != POSITION_NONE ||
             range.from.kind != POSITION_TIME || range.from.value <= 0)
        return say(STATUS_USAGE, "--%s takes a time such as 2026-02-14T10:30 (UTC), -2h or now",
                   option);
    *ms = range.from.value;
    return STATUS_DONE;
}

static const struct loss {
    const char *name;
    bool of_topic; /* `millrace topic restore` has it, too */
} LOSSES[] = {{"damaged", true},           {"incomplete", true},
              {"open-transactions", true}, {"newer-records", false},
              {"lost-store", false},       {"unchecked-store", false},
              {"running-cluster", false},  {"compacted-transactions", false}};

bool restore_accepts(const struct args *a, const char *name)
{
    const char *list;
    for (size_t at = 0; (list = arg_next(a, "accept", &at)) != nullptr;)
        for (struct slice rest = slice_from_text(list), word; names_next(&rest, &word);)
            if (slice_equals_text(word, name))
                return true;
    return false;
}

static int loss_check(struct slice word, bool of_topic)
{
    struct buffer names = {0};
    bool known = false;
    FOR_EACH (loss, LOSSES, ARRAY_COUNT(LOSSES)) {
        if (of_topic && !loss->of_topic)
            continue;
        known = known || slice_equals_text(word, loss->name);
        buffer_printf(&names, "%s%s", names.size > 0 ? ", " : "", loss->name);
    }
    int status = known ? STATUS_DONE
                       : say(STATUS_USAGE, "--accept " SLICE_FMT " is not one of: " SLICE_FMT,
                             SLICE_ARG(word), SLICE_ARG(buffer_slice(&names)));
    buffer_deinit(&names);
    return status;
}

int restore_accepts_check(const struct args *a)
{
    const char *list;
    int status = STATUS_DONE;
    for (size_t at = 0; (list = arg_next(a, "accept", &at)) != nullptr;)
        for (struct slice rest = slice_from_text(list), word; names_next(&rest, &word);)
            status = status ?: loss_check(word, strcmp(a->command->noun, "topic") == 0);
    return status;
}

int restore_choice_read(struct restore_choice *choice, const struct args *a)
{
    const char *at = arg(a, "at");
    choice->skips_damaged = restore_accepts(a, "damaged");
    choice->takes_incomplete = restore_accepts(a, "incomplete");
    choice->cluster_id = arg(a, "cluster");
    int status = store_time_read(a, "at", &choice->at_ms);
    /* 02:00 includes the backup of 02:00:00.3. */
    if (status == STATUS_DONE && at != nullptr && strchr(at, ':') != nullptr &&
        strchr(at, '.') == nullptr)
        choice->at_ms += 999;
    return status ?: arg_number(a, "owner", 1, INT32_MAX, &choice->owner);
}
