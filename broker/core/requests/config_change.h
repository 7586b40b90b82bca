/*
 * New settings of one resource, as IncrementalAlterConfigs and AlterConfigs ask for them. This
 * module makes the checks that only a broker can make, and encodes the metadata command.
 */
#pragma once

#include "broker/core/requests/request.h"
#include "coord/metadata/command.h"

/* The numbers are Kafka's. More of them are in coord/image/image_resources.h. */
constexpr int CONFIG_RESOURCE_TOPIC = 2;
constexpr int CONFIG_RESOURCE_BROKER = 4;
constexpr int CONFIG_RESOURCE_BROKER_LOGGER = 8;

struct config_change {
    int8_t type;
    struct slice name;
    bool replace_all;
    struct command_config_op *ops;
    int32_t ops_count;
    /* The outcome is written here. Both must not move. */
    int16_t *error_code;
    struct slice *message;
};

/* Makes a change without settings, with room for `ops_count` of them in the request's arena. */
struct config_change config_change_new(struct request *req, int8_t type, struct slice name,
                                       int32_t ops_count);
/* Checks the changes, submits their commands, and answers the request when all have an outcome.
 * Some changes need no command: a refused one, one with validate_only, and a log level of this
 * process. A resource that is named twice is refused. */
void config_changes_submit(struct request *req, const struct config_change *changes, int32_t count,
                           bool validate_only) ON(NET);

/* Returns true if a broker's setting may be changed while the broker runs. */
bool config_is_dynamic(struct slice name);
/* Scripts set it, as they can in Kafka. So it is stored, but only the file's value counts. */
bool config_is_only_stored(struct slice name);

/* Returns a setting's value without the blanks around it, which Apache Kafka ignores. */
struct slice config_value_trim(struct slice value);
