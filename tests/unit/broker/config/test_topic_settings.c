/* A topic's effective settings: which layer wins, and the resulting values. */
#include "broker/core/config/topic_settings.h"
#include "coord/image/image_internal.h"
#include "coord/image/image_resources.h"
#include "tests/unit/unit.h"

struct kit {
    struct config config;
    struct image *img;
    struct image_topic *topic; /* belongs to img */
};

static int kit_init(void **state)
{
    static struct kit kit;
    config_init(&kit.config);
    assert_int_equal(config_set(&kit.config, "node.id=7"), 0);
    assert_int_equal(config_apply(&kit.config), 0);
    kit.img = image_new();
    kit.topic = image_topic_new(SLICE("t"), (struct uuid){{1}}, 1);
    image_put_topic(kit.img, kit.topic);
    *state = &kit;
    return 0;
}

static int kit_deinit(void **state)
{
    struct kit *k = *state;
    image_unref(k->img);
    config_deinit(&k->config);
    return 0;
}

static void set_own(struct kit *k, const char *name, const char *value)
{
    configs_put(&k->topic->configs, &k->topic->configs_count, slice_from_text(name),
                slice_from_text(value));
}

static void set_cluster(struct kit *k, const char *name, const char *value)
{
    configs_put(&k->img->broker_configs, &k->img->broker_configs_count, slice_from_text(name),
                slice_from_text(value));
}

static void set_broker(struct kit *k, const char *node_id, const char *name, const char *value)
{
    struct image_config *configs = nullptr;
    int count = 0;
    configs_put(&configs, &count, slice_from_text(name), slice_from_text(value));
    image_put_resource(k->img, RESOURCE_BROKER, slice_from_text(node_id), configs, count);
}

static struct partition_config in_force(const struct kit *k)
{
    struct partition_config config;
    topic_partition_config(&k->config, k->img, k->topic, &config);
    return config;
}

#define KIT_TEST(name) TEST_WITH(name, kit_init, kit_deinit)

KIT_TEST(the_topic_counts_before_the_broker_the_cluster_and_the_file)
{
    struct kit *k = *state;
    assert_int_equal(in_force(k).rules.message_bytes_max, 1048588);
    assert_int_equal(config_set(&k->config, "message.max.bytes=1001"), 0);
    assert_int_equal(config_apply(&k->config), 0);
    assert_int_equal(in_force(k).rules.message_bytes_max, 1001);
    set_cluster(k, "message.max.bytes", "1002");
    assert_int_equal(in_force(k).rules.message_bytes_max, 1002);
    set_broker(k, "8", "message.max.bytes", "1003");
    assert_int_equal(in_force(k).rules.message_bytes_max, 1002);
    set_broker(k, "7", "message.max.bytes", "1004");
    assert_int_equal(in_force(k).rules.message_bytes_max, 1004);
    set_own(k, "max.message.bytes", "1005");
    assert_int_equal(in_force(k).rules.message_bytes_max, 1005);
}

/* Every default that topics inherit can be changed at run time, even one that Kafka lacks. */
KIT_TEST(write_caching_for_all_topics_can_be_changed_at_run_time)
{
    struct kit *k = *state;
    assert_int_equal(config_set(&k->config, "write.caching.default=true"), 0);
    assert_int_equal(config_apply(&k->config), 0);
    assert_true(in_force(k).write_caching);
    set_cluster(k, "write.caching.default", "false");
    assert_false(in_force(k).write_caching);
}

KIT_TEST(words_become_what_the_validation_and_the_log_take)
{
    struct kit *k = *state;
    struct partition_config config = in_force(k);
    assert_int_equal(config.rules.codec, CODEC_PRODUCER);
    assert_false(config.rules.compacted || config.rules.log_append_time);
    assert_true(config.log.delete_enabled && !config.log.compact_enabled);

    set_own(k, "cleanup.policy", "compact");
    set_own(k, "message.timestamp.type", "LogAppendTime");
    set_own(k, "compression.type", "zstd");
    set_own(k, "compression.zstd.level", "5");
    set_own(k, "compression.gzip.level", "9");
    config = in_force(k);
    assert_int_equal(config.rules.codec, CODEC_ZSTD);
    assert_int_equal(config.rules.level, 5);
    assert_true(config.rules.compacted && config.rules.log_append_time);
    assert_true(config.log.compact_enabled && !config.log.delete_enabled);
}

KIT_TEST(a_topic_without_settings_has_those_of_no_topic)
{
    struct kit *k = *state;
    set_cluster(k, "log.retention.ms", "5000");
    set_cluster(k, "compression.type", "lz4");
    struct partition_config config = in_force(k), none;
    topic_partition_config(&k->config, k->img, nullptr, &none);
    assert_int_equal(none.log.retention_ms, 5000);
    assert_int_equal(none.rules.codec, CODEC_LZ4);
    assert_int_equal(config.log.retention_ms, none.log.retention_ms);
    assert_int_equal(config.rules.codec, none.rules.codec);
    assert_int_equal(config.min_insync_replicas, none.min_insync_replicas);
}
