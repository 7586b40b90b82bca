/* Turns the settings' texts into the structs that the log, the partition and the validation use. */
#include "broker/core/config/topic_settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "broker/core/config/node_settings.h"
#include "coord/image/image_mirrors.h"
#include "coord/image/image_resources.h"
#include "coord/image/image_tier.h"
#include "coord/image/topic_config.h"
#include "coord/image/topic_rules.h"
#include "proto/frame.h"
#include "proto/restore_marks.h"

constexpr int QUEUES_SEGMENT_BYTES = 64 << 20;

/* Returns the name of the broker setting that gives a topic setting its value. */
static struct slice broker_name(const char *name)
{
    const struct topic_config *setting = topic_config_find(slice_from_text(name));
    if (setting == nullptr || setting->server_names == nullptr)
        return slice_from_text(name);
    return slice_of(setting->server_names, strcspn(setting->server_names, " "));
}

static struct slice topic_setting(const struct config *c, const struct image *img,
                                  const struct image_topic *topic, const char *name)
{
    struct slice own = topic ? image_topic_config(topic, slice_from_text(name)) : SLICE_NULL;
    if (!slice_is_null(own) || img == nullptr)
        return own;
    struct slice wide = broker_name(name);
    int32_t node_id = (int32_t)config_number(c, CONFIG_NODE_ID);
    struct slice here = image_broker_config(img, node_id, wide);
    if (!slice_is_null(here))
        return here;
    for (int i = 0; i < img->broker_configs_count; i++)
        if (slice_equal(img->broker_configs[i].name, wide))
            return img->broker_configs[i].value;
    return SLICE_NULL;
}

static int64_t topic_setting_number(const struct config *c, const struct image *img,
                                    const struct image_topic *topic, const char *name,
                                    int64_t fallback)
{
    struct slice value = topic_setting(c, img, topic, name);
    char text[32];
    if (slice_is_null(value) || value.size >= sizeof(text))
        return fallback;
    memcpy(text, value.data, value.size);
    text[value.size] = '\0';
    return strtoll(text, nullptr, 10);
}

static bool topic_setting_true(const struct config *c, const struct image *img,
                               const struct image_topic *topic, const char *name,
                               enum config_key key)
{
    struct slice value = topic_setting(c, img, topic, name);
    return slice_is_null(value) ? config_number(c, key) != 0 : topic_config_is_true(value);
}

static bool contains(struct slice text, const char *word)
{
    size_t size = strlen(word);
    for (size_t i = 0; i + size <= text.size; i++)
        if (memcmp(text.data + i, word, size) == 0)
            return true;
    return false;
}

static struct slice text_or(const struct config *c, const struct image *img,
                            const struct image_topic *topic, const char *name, enum config_key key)
{
    struct slice value = topic_setting(c, img, topic, name);
    return slice_is_null(value) ? slice_from_text(config_text(c, key)) : value;
}

static int8_t codec_of(struct slice name)
{
    static const struct {
        const char *name;
        int8_t codec;
    } CODECS[] = {{"uncompressed", CODEC_NONE},
                  {"gzip", CODEC_GZIP},
                  {"snappy", CODEC_SNAPPY},
                  {"lz4", CODEC_LZ4},
                  {"zstd", CODEC_ZSTD}};
    for (size_t i = 0; i < ARRAY_COUNT(CODECS); i++)
        if (slice_equals_text(name, CODECS[i].name))
            return CODECS[i].codec;
    return CODEC_PRODUCER;
}

#define NUMBER(name, key)                                                                          \
    topic_setting_number(c, img, topic, name, config_unbounded(c, CONFIG_##key))

int64_t topic_retention_from_ms(const struct image *img, const struct image_topic *topic)
{
    struct slice name = SLICE(RETENTION_FROM_MS);
    struct slice text = topic != nullptr ? image_topic_config(topic, name) : SLICE_NULL;
    int64_t ms;
    if (slice_is_null(text) && img != nullptr)
        text = image_resource_config(img, RESOURCE_TIER, TIER_RESOURCE, name);
    return slice_to_number(text, 0, INT64_MAX, &ms) ? ms : 0;
}

static void log_settings(const struct config *c, const struct image *img,
                         const struct image_topic *topic, struct log_config *out)
{
    struct slice policy = text_or(c, img, topic, "cleanup.policy", CONFIG_CLEANUP_POLICY);
    *out = log_config_default();
    out->segment_bytes = (int32_t)NUMBER("segment.bytes", SEGMENT_BYTES);
    out->segment_ms = NUMBER("segment.ms", ROLL_MS);
    out->segment_jitter_ms = NUMBER("segment.jitter.ms", ROLL_JITTER_MS);
    out->preallocate = topic_setting_true(c, img, topic, "preallocate", CONFIG_PREALLOCATE);
    out->flush_messages = NUMBER("flush.messages", FLUSH_MESSAGES);
    out->flush_ms = NUMBER("flush.ms", FLUSH_MS);
    out->index_interval_bytes = (int32_t)NUMBER("index.interval.bytes", INDEX_INTERVAL);
    out->index_bytes_max = (int32_t)NUMBER("segment.index.bytes", INDEX_BYTES);
    out->retention_ms = NUMBER("retention.ms", RETENTION_MS);
    out->retention_from_ms = topic_retention_from_ms(img, topic);
    out->retention_bytes = NUMBER("retention.bytes", RETENTION_BYTES);
    out->file_delete_delay_ms = NUMBER("file.delete.delay.ms", DELETE_DELAY_MS);
    out->producer_id_expiration_ms = node_setting_number(c, img, CONFIG_PRODUCER_EXPIRATION_MS);
    out->delete_retention_ms = NUMBER("delete.retention.ms", CLEANER_DELETE_MS);
    out->min_compaction_lag_ms = NUMBER("min.compaction.lag.ms", CLEANER_LAG_MIN_MS);
    out->max_compaction_lag_ms = NUMBER("max.compaction.lag.ms", CLEANER_LAG_MAX_MS);
    char *ratio =
        slice_to_text(text_or(c, img, topic, "min.cleanable.dirty.ratio", CONFIG_CLEANER_RATIO));
    out->min_cleanable_dirty_ratio = strtod(ratio, nullptr);
    free(ratio);
    out->delete_enabled = contains(policy, "delete");
    out->compact_enabled = contains(policy, "compact");
}

static bool has_objects(const struct image_topic *topic)
{
    FOR_EACH (p, topic->partitions, topic->partitions_count)
        if (p->tier != nullptr && p->tier->objects > 0)
            return true;
    return false;
}

/* partition_mirror_lasting() says how far a mirror's copy uploads. */
static bool uploads(const struct image_topic *topic)
{
    return topic_is_mirrored(topic) ||
           topic_allows(topic_kind_of(topic), TOPIC_UPLOAD, nullptr) == ERR_NONE;
}

/* A topic that may not upload still reads the objects that it has. One that leaves the tier still
 * needs local.retention.*. */
static void tier_settings(const struct config *c, const struct image *img,
                          const struct image_topic *topic, struct log_config *out)
{
    struct log_tier_config *tier = &out->tier;
    int64_t local_ms = NUMBER("local.retention.ms", LOCAL_RETENTION_MS);
    int64_t local_bytes = NUMBER("local.retention.bytes", LOCAL_RETENTION_BYTES);
    int64_t lag_ms = NUMBER("remote.copy.lag.ms", TIER_LAG_MS);
    int64_t lag_bytes = NUMBER("remote.copy.lag.bytes", TIER_LAG_BYTES);
    bool asked = img != nullptr && topic != nullptr && image_topic_is_tiered(img, topic);
    bool may_upload = asked && uploads(topic);
    tier->enabled = may_upload || (asked && has_objects(topic));
    tier->copy_disabled =
        !may_upload ||
        topic_config_is_true(image_topic_config(topic, SLICE("remote.log.copy.disable")));
    tier->local_ms = local_ms == -2 ? out->retention_ms : local_ms;
    tier->local_bytes = local_bytes == -2 ? out->retention_bytes : local_bytes;
    tier->lag_ms = lag_ms == -1 ? tier->local_ms : lag_ms;
    tier->lag_bytes = lag_bytes == -1 ? tier->local_bytes : lag_bytes;
}

static void rules_settings(const struct config *c, const struct image *img,
                           const struct image_topic *topic, struct validate_rules *out)
{
    validate_rules_init(out);
    out->message_bytes_max =
        (int32_t)MIN(NUMBER("max.message.bytes", MESSAGE_MAX), (int64_t)RECORDS_SIZE_MAX);
    out->timestamp_before_max_ms = NUMBER("message.timestamp.before.max.ms", TIMESTAMP_BEFORE_MS);
    out->timestamp_after_max_ms = NUMBER("message.timestamp.after.max.ms", TIMESTAMP_AFTER_MS);
    out->decompressed_message_bytes_max =
        (int32_t)NUMBER("max.decompressed.message.bytes", DECOMPRESSED_MAX);
    out->compacted =
        contains(text_or(c, img, topic, "cleanup.policy", CONFIG_CLEANUP_POLICY), "compact");
    out->log_append_time = slice_equals_text(
        text_or(c, img, topic, "message.timestamp.type", CONFIG_TIMESTAMP_TYPE), "LogAppendTime");
    out->codec = codec_of(text_or(c, img, topic, "compression.type", CONFIG_COMPRESSION_TYPE));
    char level[48];
    snprintf(level, sizeof(level), "compression.%s.level",
             out->codec > CODEC_NONE ? codec_name(out->codec) : "no");
    out->level = (int)topic_setting_number(c, img, topic, level, CODEC_LEVEL_DEFAULT);
}

/* No setting may lose the state of share groups. Its leaders delete what is outdated. */
static void queues_settings(struct partition_config *out)
{
    out->write_caching = false;
    out->log.segment_bytes = QUEUES_SEGMENT_BYTES;
    out->log.retention_ms = out->log.retention_bytes = -1;
    out->log.delete_enabled = true;
    out->log.compact_enabled = false;
}

void topic_partition_config(const struct config *c, const struct image *img,
                            const struct image_topic *topic, struct partition_config *out)
{
    *out = (struct partition_config){
        .min_insync_replicas = (int32_t)NUMBER("min.insync.replicas", MIN_INSYNC),
        .write_caching = topic_setting_true(c, img, topic, "write.caching", CONFIG_WRITE_CACHING),
        .unclean_elections =
            img != nullptr && topic_config_number(img, topic, TOPIC_UNCLEAN_ELECTION, nullptr) != 0,
        .replica_lag_time_max_ms = config_number(c, CONFIG_REPLICA_LAG_MS),
    };
    log_settings(c, img, topic, &out->log);
    tier_settings(c, img, topic, &out->log);
    rules_settings(c, img, topic, &out->rules);
    if (topic_holds_queues(topic))
        queues_settings(out);
}

#undef NUMBER

static struct slice static_value(void *arg, const char *server_name)
{
    return config_set_text(arg, server_name);
}

struct config_node topic_config_node(const struct config *c)
{
    return (struct config_node){.node_id = (int32_t)config_number(c, CONFIG_NODE_ID),
                                .static_value = static_value,
                                .arg = (void *)c};
}
