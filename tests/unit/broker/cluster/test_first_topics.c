/* The topics that a new cluster starts with: how the list is parsed, and which are created. */
#include "tests/unit/coord/metadata/metadata_kit.h"

#include <errno.h>

#include "broker/core/cluster/first_topics.h"
#include "broker/core/cluster/gathering.h"
#include "broker/core/config/first_topics.h"

/* Returns the next step for one entry of create.topics, such as "a:2:1:compact". */
static enum first_topic_step decide(const struct image *img, const char *entry,
                                    struct create_topic *command)
{
    struct slice list = slice_from_text(entry);
    struct first_topic topic;
    struct image_config config;
    struct config c;
    struct reason reason = {};
    config_init(&c);
    assert_int_equal(first_topic_next(&list, &topic), 1);
    enum first_topic_step step = first_topic_decide(&c, img, &topic, &config, command, &reason);
    assert_int_equal(step == FIRST_TOPIC_WAIT, *reason.text != '\0');
    config_deinit(&c);
    return step;
}

TEST(all_but_the_name_may_be_left_out)
{
    struct slice list = SLICE("orders:6:3, events:1:1:compact ,plain,half::2");
    struct first_topic t;
    assert_int_equal(first_topic_next(&list, &t), 1);
    assert_true(slice_equals_text(t.name, "orders"));
    assert_int_equal(t.partitions, 6);
    assert_int_equal(t.replication_factor, 3);
    assert_true(slice_is_null(t.policy));
    assert_int_equal(first_topic_next(&list, &t), 1);
    assert_true(slice_equals_text(t.policy, "compact"));
    assert_int_equal(first_topic_next(&list, &t), 1);
    assert_int_equal(t.partitions, -1);
    assert_int_equal(t.replication_factor, -1);
    assert_int_equal(first_topic_next(&list, &t), 1);
    assert_int_equal(t.partitions, -1);
    assert_int_equal(t.replication_factor, 2);
    assert_int_equal(first_topic_next(&list, &t), 0);
}

TEST(both_policies_belong_to_one_topic)
{
    struct slice list = SLICE("events:1:1:delete, compact,delete:2");
    struct first_topic t;
    assert_int_equal(first_topic_next(&list, &t), 1);
    assert_true(slice_equals_text(t.policy, "compact,delete"));
    assert_int_equal(first_topic_next(&list, &t), 1);
    assert_true(slice_equals_text(t.name, "delete"));
    assert_int_equal(first_topic_next(&list, &t), 0);
}

TEST(what_is_no_topic_stops_the_start)
{
    static const char *const WRONG[] = {
        "a b:1:1",         "a:0",       "a:1:0", "a:x",        "a:1:1:gzip", "a:-1",
        "a:1:1:compact:x", "a:1:40000", ":1:1",  "a:10000000", "a;b"};
    FOR_EACH (text, WRONG, ARRAY_COUNT(WRONG)) {
        struct slice list = slice_from_text(*text);
        struct first_topic t;
        if (first_topic_next(&list, &t) != -EINVAL)
            fail_msg("%s is taken", *text);
    }
}

TEST(topic_is_created_when_there_are_enough_brokers)
{
    struct kit k;
    struct create_topic c;
    kit_init(&k);
    kit_level(&k, LEVEL_NOW);
    kit_brokers(&k, 1);
    assert_int_equal(decide(kit_image(&k), "a:2:2:compact", &c), FIRST_TOPIC_WAIT);
    kit_brokers(&k, 2);
    assert_int_equal(decide(kit_image(&k), "a:2:2:compact", &c), FIRST_TOPIC_CREATE);
    assert_int_equal(c.partitions, 2);
    assert_int_equal(c.replication_factor, 2);
    assert_int_equal(c.configs_count, 1);
    assert_int_equal(decide(kit_image(&k), "a", &c), FIRST_TOPIC_CREATE);
    assert_int_equal(c.partitions, 1);
    assert_int_equal(c.configs_count, 0);
    kit_deinit(&k);
}

TEST(topic_that_was_deleted_stays_deleted)
{
    struct kit k;
    struct create_topic c;
    struct command_config_op op = {FIRST_TOPICS_MADE, CONFIG_APPEND, SLICE("a,b")};
    kit_init(&k);
    kit_level(&k, LEVEL_NOW);
    kit_brokers(&k, 1);
    assert_int_equal(kit_topic(&k, "a", 1, 1), ERR_NONE);
    assert_int_equal(decide(kit_image(&k), "a", &c), FIRST_TOPIC_NOTE);
    assert_int_equal(
        KIT_RUN(&k, alter_configs, &(struct alter_configs){.ops = &op, .ops_count = 1}), ERR_NONE);
    assert_int_equal(decide(kit_image(&k), "a", &c), FIRST_TOPIC_KNOWN);
    assert_int_equal(decide(kit_image(&k), "b", &c), FIRST_TOPIC_KNOWN); /* it was deleted */
    op.value = SLICE("c");
    assert_int_equal(
        KIT_RUN(&k, alter_configs, &(struct alter_configs){.ops = &op, .ops_count = 1}), ERR_NONE);
    assert_int_equal(decide(kit_image(&k), "a", &c), FIRST_TOPIC_KNOWN);
    assert_int_equal(decide(kit_image(&k), "c", &c), FIRST_TOPIC_KNOWN);
    assert_int_equal(decide(kit_image(&k), "d", &c), FIRST_TOPIC_CREATE);
    kit_deinit(&k);
}

static bool differs(const struct image *img, const char *entry)
{
    struct slice list = slice_from_text(entry);
    struct first_topic topic;
    assert_int_equal(first_topic_next(&list, &topic), 1);
    return first_topic_differs(img, &topic);
}

TEST(only_what_the_list_names_can_differ)
{
    struct kit k;
    kit_init(&k);
    kit_level(&k, LEVEL_NOW);
    kit_brokers(&k, 2);
    assert_int_equal(kit_topic(&k, "a", 3, 2), ERR_NONE);
    assert_false(differs(kit_image(&k), "a"));
    assert_false(differs(kit_image(&k), "a:3:2:delete"));
    assert_false(differs(kit_image(&k), "missing:1:1"));
    assert_true(differs(kit_image(&k), "a:4"));
    assert_true(differs(kit_image(&k), "a::1"));
    assert_true(differs(kit_image(&k), "a:::compact,delete"));
    kit_deinit(&k);
}

/* kafka-python fails if a later answer names a controller that its first one did not list. */
TEST(a_broker_that_is_starting_is_awaited_and_a_dead_one_is_not)
{
    struct kit k;
    kit_init(&k);
    kit_level(&k, LEVEL_NOW);
    kit_brokers(&k, 3);
    assert_int_equal(kit_topic(&k, "a", 1, 3), ERR_NONE);
    assert_int_equal(KIT_FENCE(&k, 1), ERR_NONE);
    assert_int_equal(gathering_judge(kit_image(&k), 3), CLUSTER_STARTED);
    assert_int_equal(kit_register(&k, 1, 2, -1, nullptr), ERR_NONE);
    assert_int_equal(gathering_judge(kit_image(&k), 3), CLUSTER_GATHERS);
    assert_int_equal(KIT_UNFENCE(&k, 1), ERR_NONE);
    assert_int_equal(gathering_judge(kit_image(&k), 3), CLUSTER_STARTED);
    kit_deinit(&k);
}

TEST(only_a_cluster_without_topics_awaits_brokers_that_never_came)
{
    struct kit k;
    kit_init(&k);
    kit_level(&k, LEVEL_NOW);
    assert_int_equal(gathering_judge(nullptr, 3), CLUSTER_NOBODY_SERVES);
    assert_int_equal(gathering_judge(kit_image(&k), 3), CLUSTER_NOBODY_SERVES);
    kit_brokers(&k, 2);
    assert_int_equal(gathering_judge(kit_image(&k), 3), CLUSTER_GATHERS);
    assert_int_equal(gathering_judge(kit_image(&k), 2), CLUSTER_STARTED);
    assert_true(gathering_lacks(kit_image(&k), 3, 3));
    assert_false(gathering_lacks(kit_image(&k), 3, 2));
    assert_false(gathering_lacks(kit_image(&k), 3, 4));
    assert_int_equal(kit_topic(&k, "a", 1, 1), ERR_NONE);
    assert_int_equal(gathering_judge(kit_image(&k), 3), CLUSTER_STARTED);
    kit_deinit(&k);
}
