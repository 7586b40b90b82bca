/* Heads of tiered partitions: who may change them, and that the database gives them back. */
#include "coord/image/image_resources.h"
#include "coord/image/image_tier.h"
#include "stored_kit.h"

static const struct uuid TOPIC = {{9}};

static enum error_code commit(struct node *n, int32_t epoch, int64_t version, int64_t start,
                              int64_t end)
{
    return RUN(n, tier_commit, TOPIC, 0, epoch, version, start, end, 0, 1000, 1, SLICE("index"));
}

static void enable(struct node *n, const char *value)
{
    struct command_config_op op = {TIER_ENABLE, CONFIG_SET, slice_from_text(value)};
    assert_int_equal(RUN(n, alter_configs, SLICE("t"), false, &op, 1), ERR_NONE);
}

static const struct image_tier *head(struct node *n)
{
    return kit_partition(&n->k, "t", 0)->tier;
}

static int set_up(void **state)
{
    struct node *n = *state = node_new();
    struct command_config_op op = {SLICE(TIER_STORES), CONFIG_APPEND, SLICE("id")};
    assert_int_equal(RUN(n, alter_resource, RESOURCE_TIER, TIER_RESOURCE, false, &op, 1), ERR_NONE);
    assert_int_equal(RUN(n, create_topic, .name = SLICE("t"), .topic_id = TOPIC, .partitions = 1,
                         .replication_factor = 1),
                     ERR_NONE);
    return 0;
}

TEST_WITH(a_commit_needs_the_leaders_epoch_and_the_heads_version, set_up, tear_down)
{
    struct node *n = *state;
    assert_int_equal(commit(n, 0, 0, 0, 10), ERR_INVALID_CONFIG);
    enable(n, "true");
    assert_int_equal(commit(n, 0, 0, 0, 10), ERR_NONE);
    assert_int_equal(commit(n, 0, 0, 0, 20), ERR_INVALID_UPDATE_VERSION);
    assert_int_equal(commit(n, 0, 1, 0, 9), ERR_INVALID_REQUEST);
    assert_int_equal(stored(n, KIT_FENCE(&n->k, 1)), ERR_NONE);
    assert_int_equal(commit(n, 0, 1, 0, 20), ERR_FENCED_LEADER_EPOCH);
    assert_int_equal(head(n)->end_offset, 10);
    assert_int_equal(RUN(n, delete_topic, TOPIC), ERR_NONE);
    assert_int_equal(commit(n, 1, 1, 0, 20), ERR_UNKNOWN_TOPIC_ID);
}

TEST_WITH(the_start_never_goes_back_also_when_the_tier_is_switched_off, set_up, tear_down)
{
    struct node *n = *state;
    enable(n, "true");
    assert_int_equal(commit(n, 0, 0, 0, 10), ERR_NONE);
    assert_int_equal(commit(n, 0, TIER_RAISE_START, 4, 0), ERR_NONE);
    assert_int_equal(commit(n, 0, 2, 0, 20), ERR_NONE);
    assert_int_equal(head(n)->start_offset, 4);
    enable(n, "false");
    assert_int_equal(head(n)->end_offset, 20); /* until its leader gives it up, in a new epoch */
    assert_int_equal(commit(n, 0, 3, 0, 30), ERR_FENCED_LEADER_EPOCH);
    assert_int_equal(commit(n, 1, 3, 0, -1), ERR_NONE);
    assert_int_equal(commit(n, 1, 4, 0, 30), ERR_INVALID_CONFIG);
    assert_int_equal(head(n)->life, 4);
    assert_int_equal(head(n)->start_offset, 4);
    assert_int_equal(head(n)->end_offset, 4);
    assert_int_equal(head(n)->index.size, 0);
}

TEST_WITH(the_leaders_epoch_passes_that_of_the_heads_records, set_up, tear_down)
{
    struct node *n = *state;
    enable(n, "true");
    assert_int_equal(commit(n, 0, 0, 0, 10), ERR_NONE);
    assert_int_equal(kit_partition(&n->k, "t", 0)->leader_epoch, 0);
    assert_int_equal(RUN(n, tier_commit, TOPIC, 0, 0, 1, 0, 20, 7, 1000, 1, SLICE("index")),
                     ERR_NONE);
    assert_int_equal(kit_partition(&n->k, "t", 0)->leader_epoch, 8);
    assert_int_equal(commit(n, 8, 2, 0, 30), ERR_NONE);
}

static int64_t generation_after_restore(struct node *n)
{
    database_take_over(n->database, 1, false);
    struct metadata *m = database_load(n->database);
    struct image *img = metadata_image(m);
    int64_t generation = image_tier_generation(img);
    image_unref(img);
    metadata_free(m);
    return generation;
}

TEST_WITH(each_restore_begins_a_later_generation, set_up, tear_down)
{
    int64_t first = generation_after_restore(*state);
    assert_true(first > 0);
    assert_true(generation_after_restore(*state) > first);
}
