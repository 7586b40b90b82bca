/* What IncrementalAlterConfigs and AlterConfigs share. */
#include "broker/core/requests/config_change.h"

#include <stdio.h>

#include "broker/core/config/client_match.h"
#include "broker/core/config/config.h"
#include "broker/core/config/config_foreign.h"
#include "broker/core/config/config_groups.h"
#include "broker/core/config/cordons.h"
#include "broker/core/config/node_settings.h"
#include "broker/core/requests/catch_up.h"
#include "broker/core/requests/config_letters.h"
#include "broker/core/requests/config_own.h"
#include "broker/core/requests/named.h"
#include "broker/core/requests/submissions.h"
#include "broker/self.h"
#include "broker/subsystem.h"
#include "coord/image/cordon.h"
#include "coord/image/image_resources.h"
#include "coord/image/topic_config.h"
#include "coord/image/topic_name.h"
#include "coord/metadata/metadata.h"
#include "coord/metadata/voters.h"
#include "proto/base/log_levels.h"
#include "proto/base/logging.h"

bool config_is_only_stored(struct slice name)
{
    for (enum config_key key = CONFIG_SR_URL; key <= CONFIG_SR_KEY_PASSWORD; key++)
        if (slice_equals_text(name, config_name(key)))
            return true;
    return slice_equals_text(name, config_name(CONFIG_KERBEROS_RULES));
}

bool config_is_dynamic(struct slice name)
{
    if (node_setting_is_dynamic(name) || config_is_only_stored(name))
        return true;
    if (config_is_own(name))
        return slice_equal(name, VOTERS_COUNT);
    int64_t unit;
    const struct topic_config *config = topic_config_find_server(name, &unit);
    if (config == nullptr)
        /* Settings that other software stores here are kept for it. */
        return !config_is_known(name) && !config_foreign_is_static(name);
    size_t size = strcspn(config->server_names, " *");
    return slice_equal(name, slice_of(config->server_names, size));
}

struct slice config_value_trim(struct slice value)
{
    while (value.size > 0 && value.data[value.size - 1] <= ' ')
        value.size--;
    while (value.size > 0 && value.data[0] <= ' ') {
        value.data++;
        value.size--;
    }
    return value;
}

static bool has_twice(const struct config_change *c)
{
    struct map named = {0};
    bool twice = false;
    FOR_EACH (op, c->ops, c->ops_count)
        named_note(&named, op->name);
    FOR_EACH (op, c->ops, c->ops_count)
        twice = twice || named_twice(&named, op->name);
    map_deinit(&named);
    return twice;
}

static enum error_code check_ops(const struct config_change *c, struct reason *reason)
{
    if (has_twice(c))
        return reason_refuse(reason, ERR_INVALID_REQUEST, "Error due to duplicate config keys");
    for (int32_t i = 0; i < c->ops_count; i++) {
        const struct command_config_op *op = &c->ops[i];
        if (op->operation < CONFIG_SET || op->operation > CONFIG_SUBTRACT)
            return reason_refuse(reason, ERR_INVALID_REQUEST, "Unknown operation type id %d",
                                 op->operation);
        if (op->operation != CONFIG_DELETE && slice_is_null(op->value))
            return reason_refuse(reason, ERR_INVALID_REQUEST, "Null value not supported for : %.*s",
                                 (int)MIN(op->name.size, 150), (const char *)op->name.data);
    }
    return ERR_NONE;
}

static enum error_code check_own_id(struct request *req, struct slice name, struct reason *reason)
{
    char own[16];
    snprintf(own, sizeof(own), "%d", req->parts->self->id);
    if (slice_equals_text(name, own))
        return ERR_NONE;
    for (size_t i = 0; i < name.size; i++)
        if (name.data[i] < '0' || name.data[i] > '9')
            return reason_refuse(reason, ERR_INVALID_REQUEST,
                                 "Node id must be an integer, but it is: %.*s",
                                 (int)MIN(name.size, 100), (const char *)name.data);
    return reason_refuse(reason, ERR_INVALID_REQUEST,
                         "Unexpected broker id, expected %d, but received %.*s",
                         req->parts->self->id, (int)MIN(name.size, 100), (const char *)name.data);
}

/* The controller elects leaders by the cluster's min.insync.replicas (KIP-966). So the cluster's
 * value must always exist, and a broker must not have its own. */
static enum error_code check_min_isr(const struct config_change *c,
                                     const struct command_config_op *op, struct reason *reason)
{
    if (!slice_equals_text(op->name, "min.insync.replicas"))
        return ERR_NONE;
    if (c->name.size > 0)
        return reason_refuse(
            reason, ERR_INVALID_CONFIG,
            "Broker-level min.insync.replicas cannot be altered while ELR is enabled.");
    if (op->operation == CONFIG_DELETE)
        return reason_refuse(
            reason, ERR_INVALID_CONFIG,
            "Cluster-level min.insync.replicas cannot be removed while ELR is enabled.");
    return ERR_NONE;
}

/* Kafka accepts the value, and uses it while that broker is the active controller. */
static void warn_of_unclean(const struct config_change *c, const struct command_config_op *op)
{
    if (c->name.size > 0 && op->operation == CONFIG_SET &&
        slice_equals_text(op->name, TOPIC_UNCLEAN_ELECTION))
        LOG_WARN("a stored setting has no effect",
                 "key=%s right=\"set it for all brokers, or for a topic\"", TOPIC_UNCLEAN_ELECTION);
}

/* Refuses a rate that is not a number, because replica_throttle.c would read it as "no limit". */
static enum error_code check_rate(const struct command_config_op *op, struct reason *reason)
{
    static const char *const RATES[] = {"leader.replication.throttled.rate",
                                        "follower.replication.throttled.rate"};
    bool digits = op->value.size > 0 && op->value.size <= 19;
    for (size_t i = 0; digits && i < op->value.size; i++)
        digits = op->value.data[i] >= '0' && op->value.data[i] <= '9';
    if (op->operation != CONFIG_SET || digits)
        return ERR_NONE;
    for (size_t i = 0; i < ARRAY_COUNT(RATES); i++)
        if (slice_equals_text(op->name, RATES[i]))
            return reason_refuse(
                reason, ERR_INVALID_REQUEST,
                "Invalid value %.*s for configuration %s: it has to be a number of bytes",
                (int)MIN(op->value.size, 40), (const char *)op->value.data, RATES[i]);
    return ERR_NONE;
}

static bool begins_with(struct slice name, const char *prefix)
{
    size_t size = strlen(prefix);
    return name.size > size && memcmp(name.data, prefix, size) == 0;
}

/* Refuses some of Kafka's settings that have no effect here: classes for Java, and SASL settings
 * that are not for one broker. */
static enum error_code check_foreign(const struct config_change *c, struct slice name,
                                     struct reason *reason)
{
    if (slice_equals_text(name, "metric.reporters") ||
        slice_equals_text(name, "principal.builder.class"))
        return reason_refuse(reason, ERR_INVALID_REQUEST,
                             "%.*s names a Java class, which Millrace cannot load", (int)name.size,
                             (const char *)name.data);
    if (c->name.size == 0 &&
        (begins_with(name, "sasl.kerberos.") || begins_with(name, "sasl.login.refresh.")))
        return reason_refuse(reason, ERR_INVALID_REQUEST,
                             "%.*s can only be set for a single broker", (int)MIN(name.size, 100),
                             (const char *)name.data);
    if (config_is_only_stored(name))
        LOG_WARN("a stored setting has no effect",
                 "key=" SLICE_FMT " right=\"set it in the node's file, and restart the node\"",
                 SLICE_ARG(name));
    return ERR_NONE;
}

static enum error_code check_broker(struct request *req, const struct config_change *c,
                                    struct reason *reason)
{
    enum error_code err = c->name.size > 0 ? check_own_id(req, c->name, reason) : ERR_NONE;
    for (int32_t i = 0; err == ERR_NONE && i < c->ops_count; i++) {
        if (!config_is_dynamic(c->ops[i].name))
            return reason_refuse(
                reason, ERR_INVALID_REQUEST, "Cannot update these configs dynamically: [%.*s]",
                (int)MIN(c->ops[i].name.size, 120), (const char *)c->ops[i].name.data);
        if (c->ops[i].operation == CONFIG_SET &&
            server_config_check_named(c->ops[i].name, c->ops[i].value, reason) != ERR_NONE)
            return ERR_INVALID_REQUEST;
        err = node_setting_check(req->parts->config, req->image, c->name.size == 0, &c->ops[i],
                                 reason);
        if (err == ERR_NONE && slice_equal(c->ops[i].name, CORDONED_LOG_DIRS))
            err = cordons_check_change(req->parts->replicas, c->name.size == 0, c->ops[i].value,
                                       reason);
        if (err == ERR_NONE)
            err = check_min_isr(c, &c->ops[i], reason);
        if (err == ERR_NONE)
            err = check_rate(&c->ops[i], reason);
        if (err == ERR_NONE && c->ops[i].operation == CONFIG_SET)
            err = check_foreign(c, c->ops[i].name, reason);
        if (err == ERR_NONE)
            err = config_check_voters(c, &c->ops[i], reason);
        if (err == ERR_NONE)
            warn_of_unclean(c, &c->ops[i]);
    }
    return err;
}

static enum error_code check_loggers(struct request *req, const struct config_change *c,
                                     struct reason *reason)
{
    if (c->replace_all)
        return reason_refuse(reason, ERR_INVALID_REQUEST, "AlterConfigs does not set log levels");
    enum error_code err = check_own_id(req, c->name, reason);
    for (int32_t i = 0; err == ERR_NONE && i < c->ops_count; i++) {
        const struct command_config_op *op = &c->ops[i];
        if (!log_levels_has(op->name))
            return reason_refuse(reason, ERR_INVALID_CONFIG, "Logger %.*s does not exist!",
                                 (int)MIN(op->name.size, 100), (const char *)op->name.data);
        if (op->operation == CONFIG_DELETE && !slice_equal(op->name, LOG_ROOT))
            continue;
        if (op->operation == CONFIG_DELETE)
            return reason_refuse(reason, ERR_INVALID_REQUEST,
                                 "Removing the log level of the root logger is not allowed");
        if (op->operation != CONFIG_SET)
            return reason_refuse(reason, ERR_INVALID_REQUEST,
                                 "APPEND and SUBTRACT are not allowed for log levels");
        if (log_level_read(op->value) < 0)
            return reason_refuse(reason, ERR_INVALID_CONFIG,
                                 "Cannot set the log level of %.*s to a value that is none of "
                                 "TRACE, DEBUG, INFO, WARN, ERROR, FATAL, OFF",
                                 SLICE_ARG(op->name));
    }
    return err;
}

static void set_loggers(const struct config_change *c)
{
    FOR_EACH (op, c->ops, c->ops_count)
        log_levels_set(op->name, op->operation == CONFIG_SET ? log_level_read(op->value) : -1);
}

static enum error_code check_topic(struct request *req, const struct config_change *c,
                                   struct reason *reason)
{
    if (c->name.size == 0)
        return reason_refuse(reason, ERR_INVALID_REQUEST,
                             "Default topic resources are not allowed.");
    if (!topic_name_valid(c->name))
        return reason_refuse(reason, ERR_INVALID_TOPIC_EXCEPTION, "The topic's name is not legal");
    if (image_find_topic(req->image, c->name) != nullptr)
        return ERR_NONE;
    return reason_refuse(reason, ERR_UNKNOWN_TOPIC_OR_PARTITION, "The topic '%.*s' does not exist.",
                         (int)MIN(c->name.size, 150), (const char *)c->name.data);
}

static struct alter_resource narrow(const struct config_change *c)
{
    return (struct alter_resource){.kind = c->type,
                                   .name = c->name,
                                   .replace_all = c->replace_all,
                                   .ops = c->ops,
                                   .ops_count = c->ops_count};
}

static enum error_code check_group(struct request *req, const struct config_change *c,
                                   struct reason *reason)
{
    struct alter_resource change = narrow(c);
    enum error_code err = config_check_group(req->parts->config, req->image, &change, reason);
    return err == ERR_NONE ? config_check_letters(req, c, reason) : err;
}

static enum error_code check_client_metrics(const struct config_change *c, struct reason *reason)
{
    enum error_code err = ERR_NONE;
    for (int32_t i = 0; err == ERR_NONE && i < c->ops_count; i++)
        if (slice_equals_text(c->ops[i].name, "match") && !slice_is_null(c->ops[i].value))
            err = client_match_check(c->ops[i].value, reason);
    return err;
}

static enum error_code check(struct request *req, const struct config_change *c,
                             struct reason *reason)
{
    enum error_code err = check_ops(c, reason);
    if (err != ERR_NONE)
        return err;
    if (req->image == nullptr)
        return reason_refuse(reason, ERR_NOT_CONTROLLER, "The cluster is not formed yet");
    switch (c->type) {
    case CONFIG_RESOURCE_TOPIC:
        return check_topic(req, c, reason);
    case CONFIG_RESOURCE_BROKER:
        return check_broker(req, c, reason);
    case CONFIG_RESOURCE_BROKER_LOGGER:
        return check_loggers(req, c, reason);
    case RESOURCE_CLIENT_METRICS:
    case RESOURCE_GROUP:
        if (c->name.size > 0)
            return c->type == RESOURCE_GROUP ? check_group(req, c, reason)
                                             : check_client_metrics(c, reason);
        return reason_refuse(reason, ERR_INVALID_REQUEST, "Default %s resources are not allowed.",
                             c->type == RESOURCE_GROUP ? "group" : "client metrics");
    default:
        return reason_refuse(reason, ERR_INVALID_REQUEST, "Unknown resource type %d", c->type);
    }
}

static struct alter_configs wide(const struct config_change *c)
{
    return (struct alter_configs){
        .topic = c->type == CONFIG_RESOURCE_TOPIC ? c->name : SLICE_NULL,
        .replace_all = c->replace_all,
        .ops = c->ops,
        .ops_count = c->ops_count,
    };
}

static bool is_wide(const struct config_change *c)
{
    return c->type == CONFIG_RESOURCE_TOPIC ||
           (c->type == CONFIG_RESOURCE_BROKER && c->name.size == 0);
}

/* Checks the change against the metadata. Kafka answers a broker's invalid value with
 * INVALID_REQUEST (KAFKA-13609). */
static enum error_code try_now(struct request *req, const struct config_change *c,
                               struct reason *reason)
{
    enum error_code err;
    struct alter_configs all = wide(c);
    struct alter_resource one = narrow(c);
    if (is_wide(c))
        err = metadata_check_alter_configs(req->image, &all, reason);
    else
        err = metadata_check_alter_resource(req->image, &one, reason);
    if (err == ERR_NONE && is_wide(c))
        err = subsystems_check_alter(req->parts->services, req->image, &all, reason);
    return err == ERR_INVALID_CONFIG && c->type == CONFIG_RESOURCE_BROKER ? ERR_INVALID_REQUEST
                                                                          : err;
}

/* Answers a change that needs no command: a refused one, one with validate_only, or a log level,
 * which is set in this process. Returns false if the change has to be submitted. */
static bool settle(struct request *req, const struct config_change *c, bool validate_only)
{
    struct reason reason = {};
    bool loggers = c->type == CONFIG_RESOURCE_BROKER_LOGGER;
    enum error_code err = check(req, c, &reason);
    if (err == ERR_NONE && !loggers)
        err = try_now(req, c, &reason);
    *c->error_code = (int16_t)err;
    *c->message = reason.text[0] != '\0' ? arena_text(&req->arena, reason.text) : SLICE_NULL;
    if (err == ERR_NONE && loggers && !validate_only)
        set_loggers(c);
    return err != ERR_NONE || loggers || validate_only;
}

static void encode(const struct config_change *c, struct buffer *out)
{
    struct alter_configs all = wide(c);
    struct alter_resource one = narrow(c);
    if (is_wide(c))
        command_encode_alter_configs(out, &all);
    else
        command_encode_alter_resource(out, &one);
}

static void submit(struct request *req, struct submissions *all, const struct map *named,
                   const struct config_change *asked, bool validate_only)
{
    thread_assert(&NET);
    struct buffer command = {0};
    FOR_EACH (op, asked->ops, asked->ops_count)
        op->value = config_value_trim(op->value);
    struct config_change c = config_change_spare_own(req, asked);
    if (named_twice(named, named_key(&req->arena, c.type, c.name))) {
        *c.error_code = ERR_INVALID_REQUEST;
        *c.message = SLICE("Each resource must appear at most once.");
    } else if (!settle(req, &c, validate_only)) {
        config_change_note_choice(req, &c);
        if (c.type == RESOURCE_GROUP)
            config_letters_note_owner(req, &c, &command);
        if (command.size > 0)
            submissions_add(req, all, &command, nullptr, nullptr);
        encode(&c, &command);
        submissions_add(req, all, &command, c.error_code, c.message);
    }
}

struct config_change config_change_new(struct request *req, int8_t type, struct slice name,
                                       int32_t ops_count)
{
    int32_t count = MAX(ops_count, 0);
    struct config_change c = {.type = type, .name = name, .ops_count = count};
    c.ops = arena_need(&req->arena, sizeof(*c.ops) * (size_t)count);
    return c;
}

/* A missing topic may be new. A change that replaces all settings of a broker removes them by name
 * (config_own.h), so this node has to know them. */
static bool needs_newest(const struct request *req, const struct config_change *changes,
                         int32_t count, bool validate_only)
{
    FOR_EACH (c, changes, count)
        if ((c->type == CONFIG_RESOURCE_BROKER && c->replace_all && !validate_only) ||
            (c->type == CONFIG_RESOURCE_TOPIC && image_find_topic(req->image, c->name) == nullptr))
            return true;
    return false;
}

void config_changes_submit(struct request *req, const struct config_change *changes, int32_t count,
                           bool validate_only)
{
    int64_t timeout_ms = config_number(req->parts->config, CONFIG_REQUEST_TIMEOUT_MS);
    if (req->image != nullptr && needs_newest(req, changes, count, validate_only) &&
        request_catch_up(req))
        return;
    struct submissions *all = submissions_new(req, timeout_ms, request_reply);
    struct map named = {0};
    FOR_EACH (c, changes, count)
        named_note(&named, named_key(&req->arena, c->type, c->name));
    FOR_EACH (c, changes, count)
        submit(req, all, &named, c, validate_only);
    map_deinit(&named);
    submissions_end(req, all);
}
