/* Subscriptions by regular expression, for members that may not describe every topic. */
#include "consumer_kit.h"

static void allow(struct consumer_kit *k, const char *topic, const char *principal,
                  const char *host)
{
    struct acl acl = kit_acl(topic, principal);
    acl.host = slice_from_text(host);
    assert_int_equal(KIT_RUN(&k->kit, create_acls, &(struct change_acls){&acl, 1}), ERR_NONE);
}

static void forbid(struct consumer_kit *k, const char *topic, const char *principal)
{
    struct acl acl = kit_acl(topic, principal);
    assert_int_equal(KIT_RUN(&k->kit, delete_acls, &(struct change_acls){&acl, 1}), ERR_NONE);
}

static int has_of(struct consumer_kit *k, int i, const char *topic)
{
    struct uuid id = ck_topic_id(k, topic);
    int count = 0;
    for (size_t p = 0; p < k->members[i].has.count; p++)
        count += uuid_equal(k->members[i].has.items[p].topic, id);
    return count;
}

/* Two members with the same expression. Both may describe logs-a, and only the second may describe
 * logs-b. Nobody may describe logs-c. */
static struct consumer_kit *two_members(void)
{
    struct consumer_kit *k = ck_new(1);
    kit_level(&k->kit, LEVEL_NOW);
    ck_topic(k, "logs-a", 2);
    ck_topic(k, "logs-b", 4);
    ck_topic(k, "logs-c", 1);
    allow(k, "logs-a", "User:one", "*");
    allow(k, "logs-a", "User:two", "*");
    allow(k, "logs-b", "User:two", "*");
    k->members[0].regex = k->members[1].regex = "logs-.*";
    k->members[0].principal = "User:one";
    k->members[1].principal = "User:two";
    ck_join(k, 0, nullptr);
    assert_int_equal(k->members[0].has.count, 2);
    ck_join(k, 1, nullptr);
    ck_settle(k, 2);
    return k;
}

TEST(each_member_matches_what_it_may_describe)
{
    struct consumer_kit *k = two_members();
    assert_int_equal(has_of(k, 0, "logs-b"), 0);
    assert_int_equal(has_of(k, 1, "logs-b"), 4);
    assert_int_equal(has_of(k, 0, "logs-a") + has_of(k, 1, "logs-a"), 2);
    assert_false(group_consumer_subscribes(&k->g, SLICE("logs-c")));
    ck_join(k, 2, "logs-c"); /* topic names are checked earlier, in the request */
    ck_settle(k, 3);
    assert_int_equal(has_of(k, 2, "logs-c"), 1);
    ck_free(k);
}

TEST(members_follow_their_acls)
{
    struct consumer_kit *k = two_members();
    int32_t epoch = k->g.epoch;
    allow(k, "other", "User:one", "*");
    ck_settle(k, 2);
    assert_int_equal(k->g.epoch, epoch); /* that changed nothing for the group */
    allow(k, "logs-b", "User:one", "*");
    ck_beat(k, 1); /* any member's heartbeat will do */
    assert_int_equal(k->g.epoch, epoch + 1);
    ck_settle(k, 2);
    assert_int_equal(k->members[0].has.count, 3);
    assert_int_equal(k->members[1].has.count, 3);
    forbid(k, "logs-b", "User:one"); /* the group still subscribes to the topic */
    ck_settle(k, 2);
    assert_int_equal(has_of(k, 0, "logs-b"), 0);
    assert_int_equal(has_of(k, 1, "logs-b"), 4);
    assert_int_equal(k->g.epoch, epoch + 2);
    ck_free(k);
}

static void move_coordinator(struct consumer_kit *k)
{
    struct consumer_config config = k->g.config;
    struct buffer blob = {0};
    int64_t time_ms;
    group_consumer_encode(&k->g, 1, &blob);
    group_consumer_deinit(&k->g);
    group_consumer_init(&k->g, &config);
    assert_int_equal(group_consumer_decode(&k->g, buffer_slice(&blob), k->now_ms, &time_ms), 0);
    buffer_deinit(&blob);
}

TEST(a_new_coordinator_knows_the_members_rights)
{
    struct consumer_kit *k = two_members();
    int32_t epoch = k->g.epoch;
    move_coordinator(k);
    assert_false(ck_beat(k, 1)->told);
    assert_false(ck_beat(k, 0)->told);
    assert_int_equal(k->g.epoch, epoch);
    ck_leave(k, 1, CONSUMER_EPOCH_LEAVE);
    ck_settle(k, 2);
    assert_int_equal(k->members[0].has.count, 2);
    ck_join(k, 1, nullptr);
    allow(k, "logs-b", "User:one", "*");
    ck_settle(k, 2);
    assert_true(has_of(k, 0, "logs-b") > 0);
    forbid(k, "logs-b", "User:one"); /* no heartbeat comes before the coordinator changes */
    move_coordinator(k);
    ck_settle(k, 2);
    assert_int_equal(has_of(k, 0, "logs-b"), 0);
    assert_int_equal(has_of(k, 1, "logs-b"), 4);
    ck_free(k);
}

TEST(a_right_may_be_for_one_host)
{
    struct consumer_kit *k = two_members();
    allow(k, "logs-c", "User:two", "/10.0.0.2");
    k->members[2] = k->members[3] = (struct ck_member){.regex = "logs-c", .principal = "User:two"};
    k->members[2].host = "/10.0.0.1";
    k->members[3].host = "/10.0.0.2";
    ck_join(k, 2, nullptr);
    ck_join(k, 3, nullptr);
    ck_settle(k, 4);
    assert_int_equal(k->members[2].has.count, 0);
    assert_int_equal(k->members[3].has.count, 1);
    k->members[2].host = "/10.0.0.2"; /* the members swap their hosts */
    k->members[3].host = "/10.0.0.1";
    ck_settle(k, 4);
    assert_int_equal(k->members[2].has.count, 1);
    assert_int_equal(k->members[3].has.count, 0);
    ck_free(k);
}

TEST(a_member_can_become_a_client_with_other_rights)
{
    struct consumer_kit *k = two_members();
    k->members[0].principal = nullptr; /* it may do everything now */
    ck_settle(k, 2);
    assert_int_equal(has_of(k, 0, "logs-c"), 1);
    k->members[0].principal = "User:nobody";
    ck_settle(k, 2);
    assert_int_equal(k->members[0].has.count, 0);
    assert_int_equal(k->members[1].has.count, 6);
    ck_free(k);
}
