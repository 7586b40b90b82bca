/* Which copying waits: for a rate, or during a pause. */
#include "tests/unit/coord/metadata/metadata_kit.h"

#include "broker/core/cluster/replica_throttle.h"

constexpr int SELF = 1;
constexpr size_t MUCH = (size_t)1 << 40; /* lasts for hours at every rate here */

struct world {
    struct kit k;
    struct config config;
    struct replica_throttle *throttle;
};

static int begin(void **state)
{
    struct world *w = *state = calloc(1, sizeof(*w));
    kit_init(&w->k);
    kit_level(&w->k, LEVEL_NOW);
    kit_brokers(&w->k, 3);
    config_init(&w->config);
    assert_int_equal(config_set(&w->config, "node.id=1"), 0);
    assert_int_equal(config_apply(&w->config), 0);
    w->throttle = replica_throttle_new(&w->config);
    return 0;
}

static int end(void **state)
{
    struct world *w = *state;
    replica_throttle_free(w->throttle);
    config_deinit(&w->config);
    kit_deinit(&w->k);
    free(w);
    return 0;
}

static void set(struct world *w, struct slice topic, const char *name, const char *value)
{
    struct command_config_op op = {.name = slice_from_text(name), .value = slice_from_text(value)};
    struct alter_configs c = {.topic = topic, .ops = &op, .ops_count = 1};
    assert_int_equal(KIT_RUN(&w->k, alter_configs, &c), ERR_NONE);
}

/* Publishes the newest image, and returns the id of its topic. */
static struct uuid published(struct world *w)
{
    struct image *img = metadata_image(w->k.m);
    struct uuid id = img->topics[0]->id;
    replica_throttle_published(w->throttle, img);
    image_unref(img);
    return id;
}

static bool follower_waits(struct world *w)
{
    bool limited;
    return replica_throttle_follower_waits(w->throttle, published(w), 0, &limited, &(int){0});
}

static bool leader_waits(struct world *w, int32_t replica)
{
    const struct image *img = kit_image(&w->k);
    const struct image_topic *topic = image_find_topic_by_id(img, published(w));
    return replica_throttle_leader_waits(w->throttle, img, topic, 0, replica);
}

static void leader_sends_much(struct world *w, int32_t replica)
{
    const struct image *img = kit_image(&w->k);
    const struct image_topic *topic = image_find_topic_by_id(img, published(w));
    replica_throttle_leader_sent(w->throttle, img, topic, 0, replica, MUCH);
}

#define KIT_TEST(name) TEST_WITH(name, begin, end)

KIT_TEST(a_pause_holds_back_only_copying_that_no_write_waits_for)
{
    struct world *w = *state;
    assert_int_equal(kit_topic_on(&w->k, "t", "2", IDS(2, 3, SELF), 3), ERR_NONE);
    replica_throttle_pause(w->throttle, true);
    assert_false(follower_waits(w));
    assert_int_equal(kit_isr(&w->k, "t", IDS(2, 3), 2), ERR_NONE);
    assert_true(follower_waits(w));
    assert_int_equal(kit_isr(&w->k, "t", IDS(2), 1), ERR_NONE);
    assert_false(follower_waits(w));
}

KIT_TEST(a_pause_also_holds_back_the_move_of_a_topic_with_few_replicas)
{
    struct world *w = *state;
    assert_int_equal(kit_topic_on(&w->k, "t", "2", IDS(2), 1), ERR_NONE);
    struct alter_reassignment c = {
        .topic = SLICE("t"), .replicas = (int32_t[]){SELF}, .replicas_count = 1};
    assert_int_equal(KIT_RUN(&w->k, alter_reassignment, &c), ERR_NONE);
    assert_false(follower_waits(w));
    replica_throttle_pause(w->throttle, true);
    assert_true(follower_waits(w));
}

KIT_TEST(a_leader_pauses_only_followers_outside_the_isr)
{
    struct world *w = *state;
    assert_int_equal(kit_topic_on(&w->k, "t", "2", IDS(SELF, 2, 3), 3), ERR_NONE);
    assert_int_equal(kit_isr(&w->k, "t", IDS(SELF, 2), 2), ERR_NONE);
    replica_throttle_pause(w->throttle, true);
    assert_true(leader_waits(w, 3));
    assert_false(leader_waits(w, 2));
    assert_false(leader_waits(w, -1));
    replica_throttle_pause(w->throttle, false);
    assert_false(leader_waits(w, 3));
}

KIT_TEST(a_leader_counts_only_what_named_replicas_send_outside_the_isr)
{
    struct world *w = *state;
    assert_int_equal(kit_topic_on(&w->k, "t", "2", IDS(SELF, 2, 3), 3), ERR_NONE);
    assert_int_equal(kit_isr(&w->k, "t", IDS(SELF, 2), 2), ERR_NONE);
    set(w, SLICE_NULL, "leader.replication.throttled.rate", "1000");
    set(w, SLICE("t"), "leader.replication.throttled.replicas", "0:3");
    leader_sends_much(w, 3);
    set(w, SLICE("t"), "leader.replication.throttled.replicas", "0:1");
    leader_sends_much(w, 2);
    leader_sends_much(w, -1);
    assert_false(leader_waits(w, 3));
    leader_sends_much(w, 3);
    assert_true(leader_waits(w, 3));
    assert_false(leader_waits(w, 2));
    assert_false(leader_waits(w, -1));
}

KIT_TEST(a_move_has_the_automatic_rate_unless_one_is_set_by_hand)
{
    struct world *w = *state;
    assert_int_equal(kit_topic_on(&w->k, "t", "2", IDS(2, 3), 2), ERR_NONE);
    struct alter_reassignment c = {
        .topic = SLICE("t"), .replicas = (int32_t[]){2, SELF}, .replicas_count = 2};
    assert_int_equal(KIT_RUN(&w->k, alter_reassignment, &c), ERR_NONE);
    assert_false(follower_waits(w));
    replica_throttle_pause(w->throttle, true); /* what is on its way still counts */
    replica_throttle_follower_got(w->throttle, published(w), 0, MUCH);
    replica_throttle_pause(w->throttle, false);
    assert_true(follower_waits(w));
    set(w, SLICE("t"), "follower.replication.throttled.replicas", "*");
    assert_true(follower_waits(w));
    set(w, SLICE_NULL, "follower.replication.throttled.rate", "1000");
    assert_false(follower_waits(w));
    replica_throttle_follower_got(w->throttle, published(w), 0, MUCH);
    assert_true(follower_waits(w));
}
