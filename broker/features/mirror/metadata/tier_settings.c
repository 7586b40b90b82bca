/* Copies the settings of a topic's tier, if this cluster has a store. Disks differ from site to
 * site. So a change here stays until the source changes one of these settings. */
#include "broker/features/mirror/metadata/copy.h"
#include "broker/features/mirror/metadata/ledger.h"
#include "coord/image/image_tier.h"
#include "coord/image/topic_config.h"

static const char *const NAMES[TIER_SETTINGS] = {
    "remote.storage.enable", "remote.log.delete.on.disable", "local.retention.ms",
    "local.retention.bytes", "remote.copy.lag.ms",           "remote.copy.lag.bytes"};
constexpr int WHILE_OFF =
    2; /* only these count then, so that a copy leaves its tier with all records */

struct tier_wish {
    bool on;
    struct image_config configs[TIER_SETTINGS];
    int32_t count;
};

static struct tier_wish wish_of(const struct describe_configs_result *source)
{
    struct tier_wish w = {0};
    for (int i = 0; i < (w.on ? TIER_SETTINGS : WHILE_OFF); i++) {
        FOR_EACH (it, source->configs, source->configs_count) {
            if (!slice_equals_text(it->name, NAMES[i]) || slice_is_null(it->value) ||
                it->config_source == CONFIG_SOURCE_DEFAULT ||
                !topic_config_allows(topic_config_find(it->name), it->value))
                continue;
            w.on = w.on || (i == 0 && topic_config_is_true(it->value));
            w.configs[w.count++] = (struct image_config){it->name, it->value};
            break;
        }
    }
    return w;
}

static void refusal_tell(struct mirror_task *task, struct slice topic, const char *reason)
{
    task_note(task, "Topic " SLICE_FMT " does not get the source's settings of tiered storage. %s.",
              SLICE_ARG(topic), reason);
}

void tier_settings_add(struct mirror_task *task, const struct describe_configs_result *source,
                       struct image_config *configs, int32_t *count)
{
    struct tier_wish w = wish_of(source);
    struct create_topic c = {source->resource_name, .configs = configs,
                             .configs_count = *count + w.count};
    struct reason reason;
    memcpy(configs + *count, w.configs, sizeof(*configs) * (size_t)w.count);
    if (w.count > 0 && subsystems_check_create(task->parts, task->img, &c, &reason) != ERR_NONE) {
        refusal_tell(task, c.name, reason.text);
        w.count = 0;
    }
    *count += w.count;
    struct slice hash = ledger_hash(task, w.configs, w.count);
    if (!task->dry && !slice_equal(hash, ledger_get(task, LEDGER_TIER, c.name)))
        ledger_put(task, LEDGER_TIER, c.name, hash);
}

void tier_settings_follow(struct mirror_task *task, const struct image_topic *topic,
                          const struct describe_configs_result *source)
{
    struct tier_wish w = wish_of(source);
    struct slice hash = ledger_hash(task, w.configs, w.count),
                 noted = ledger_get(task, LEDGER_TIER, topic->name);
    struct command_config_op ops[TIER_SETTINGS];
    struct alter_configs c = {topic->name, .ops = ops, .ops_count = TIER_SETTINGS};
    struct reason reason;
    if (task->dry || w.count == 0 || slice_equal(hash, noted))
        return;
    for (int i = 0; i < TIER_SETTINGS; i++) {
        ops[i] = (struct command_config_op){slice_from_text(NAMES[i]), CONFIG_DELETE, SLICE_NULL};
        FOR_EACH (it, w.configs, w.count)
            if (slice_equal(it->name, ops[i].name))
                ops[i] = (struct command_config_op){it->name, CONFIG_SET, it->value};
        if (!w.on && i >= WHILE_OFF &&
            strncmp(NAMES[i], "local.", 6) == 0) /* not a broker's default */
            ops[i] = (struct command_config_op){ops[i].name, CONFIG_SET, SLICE("-2")};
    }
    bool is_own = slice_is_null(noted) && !topic_mirror_partition(topic, 0).cuts &&
                  !slice_is_null(image_topic_config(topic, TIER_ENABLE));
    if (!is_own && subsystems_check_alter(task->parts, task->img, &c, &reason) != ERR_NONE) {
        refusal_tell(task, topic->name, reason.text);
        return;
    }
    if (!is_own)
        task_submit(task, COMMAND(alter_configs, &c), "change the tier of topic", topic->name);
    ledger_put(task, LEDGER_TIER, topic->name, hash);
}
