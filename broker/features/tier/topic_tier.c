/* Which settings of tiered storage go together, by the rules of Apache Kafka. */
#include <stdio.h>

#include "broker/core/config/topic_settings.h"
#include "broker/features/tier/tiers_internal.h"
#include "coord/image/image_tier.h"
#include "coord/image/topic_config.h"
#include "coord/image/topic_rules.h"

struct check {
    const struct config *config;
    const struct image *img;
    const struct image_topic *topic; /* only its name and its settings */
    const char *failure;             /* why the store fails for this broker; "": it does not */
    struct reason *reason;
};

static enum error_code refuse(const struct check *k, const char *sentence)
{
    return reason_refuse(k->reason, ERR_INVALID_CONFIG, "%s", sentence);
}

static int64_t number(const struct check *k, const char *name, const char *unit)
{
    char whole[48];
    struct config_node node = topic_config_node(k->config);
    snprintf(whole, sizeof(whole), "%s%s", name, unit);
    return topic_config_number(k->img, k->topic, whole, &node);
}

/* `unit` is "ms" or "bytes". */
static enum error_code check_limits(const struct check *k, const char *unit)
{
    long long whole = number(k, "retention.", unit), local = number(k, "local.retention.", unit);
    long long lag = number(k, "remote.copy.lag.", unit);
    local = local == -2 ? whole : local;
    if (whole >= 0 && (local < 0 || local > whole))
        reason_set(k->reason, "local.retention.%s (%lld) keeps more than retention.%s (%lld)", unit,
                   local, unit, whole);
    else if (local != whole && number(k, "remote.log.copy.disable", "") != 0)
        reason_set(k->reason,
                   "With remote.log.copy.disable=true, local.retention.%s has to be -2 or the same "
                   "as retention.%s",
                   unit, unit);
    else if (local >= 0 && lag > local)
        reason_set(k->reason, "remote.copy.lag.%s (%lld) is larger than local.retention.%s (%lld)",
                   unit, lag, unit, local);
    else
        return ERR_NONE;
    return ERR_INVALID_CONFIG;
}

static enum error_code check_switching_on(const struct check *k)
{
    if (config_number(k->config, CONFIG_TIER) == 0 ||
        config_text(k->config, CONFIG_STORE_URL) == nullptr)
        return refuse(k, "Tiered storage is switched off: the brokers need "
                         "remote.log.storage.system.enable=true and remote.storage.url");
    if (slice_is_null(image_tier_store(k->img)) && k->failure[0] != '\0')
        return reason_refuse(k->reason, ERR_INVALID_CONFIG, "The store fails: %.180s", k->failure);
    if (slice_is_null(image_tier_store(k->img)))
        return refuse(k, "No broker has reached the store yet: `millrace events` names the cause");
    struct slice rule = SLICE("");
    enum error_code err =
        topic_allows(topic_kind_of_name(k->topic->name), TOPIC_ENABLE_TIER, &rule);
    reason_set(k->reason, SLICE_FMT, SLICE_ARG(rule));
    return err;
}

static enum error_code check_switching_off(const struct check *k)
{
    struct config_node node = topic_config_node(k->config);
    if (topic_config_list_has(k->img, k->topic, "cleanup.policy", "compact", &node))
        return refuse(k, "A compacted topic would lose the keys that only the store has. To switch "
                         "tiered storage off all the same, set cleanup.policy=delete");
    if (number(k, "remote.log.delete.on.disable", "") == 0)
        return refuse(k, "Switching tiered storage off deletes what the store has: add "
                         "remote.log.delete.on.disable=true. To keep it, set "
                         "remote.log.copy.disable=true instead");
    return ERR_NONE;
}

/* `before` is NULL for a new topic. */
static enum error_code check(const struct check *k, const struct image_topic *before)
{
    bool was_asked =
        before != nullptr && topic_config_is_true(image_topic_config(before, TIER_ENABLE));
    bool was_on = was_asked && image_topic_is_tiered(k->img, before);
    if (number(k, "remote.storage.enable", "") == 0)
        return was_on ? check_switching_off(k) : ERR_NONE;
    if (was_asked && !was_on)
        return ERR_NONE; /* an earlier version has stored it, and it has no effect */
    enum error_code err = was_on ? ERR_NONE : check_switching_on(k);
    if (err == ERR_NONE)
        err = check_limits(k, "ms");
    return err != ERR_NONE ? err : check_limits(k, "bytes");
}

enum error_code topic_tier_check(const struct services *s, const struct image *img,
                                 const struct image_topic *before, const struct image_topic *topic,
                                 struct reason *reason)
{
    struct tiers_status store;
    tiers_status(s->subsystems->tier, &store);
    return check(&(struct check){s->config, img, topic, store.reason, reason}, before);
}
