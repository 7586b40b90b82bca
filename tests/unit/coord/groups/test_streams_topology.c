/* What follows from a topology and the cluster's topics: internal topics, tasks and statuses. */
#include "streams_kit.h"

#include "proto/base/rng.h"

/* The topics are a(4), b(4) and c(6). */
static struct streams_kit *joined(const char *topology)
{
    struct streams_kit *k = sk_new(topology, 1);
    sk_topic(k, "a", 4);
    sk_topic(k, "b", 4);
    sk_topic(k, "c", 6);
    sk_beat(k, 0);
    return k;
}

static void expect_missing(const char *topology, const char *wanted)
{
    struct streams_kit *k = joined(topology);
    struct buffer found = {0};
    FOR_EACH (info, k->beat.missing, k->beat.missing_count)
        buffer_printf(&found, SLICE_FMT "=%d ", SLICE_ARG(info->name), info->partitions);
    buffer_append(&found, "", 1);
    assert_string_equal((const char *)found.data, wanted);
    buffer_deinit(&found);
    sk_settle(k, 0, 1);
    sk_free(k);
}

static void expect_status(const char *topology, const char *wanted)
{
    struct streams_kit *k = joined(topology);
    assert_string_equal(sk_statuses(k), wanted);
    assert_string_equal(streams_group_state_name(&k->g), "NotReady");
    assert_int_equal(k->members[0].has.count, 0);
    sk_free(k);
}

TEST(internal_topics_are_as_wide_as_their_inputs)
{
    expect_missing("<a <c >r +s; ~r +t", "r=6 s=6 t=6 ");
    expect_missing("~q +t; ~r >q; <a >r", "q=4 t=4 r=4 ");
    expect_missing("<a >r; ~r/9 +t", "r=9 t=9 ");
    expect_missing("<a ~loop >loop", "loop=4 ");
    expect_missing("<a +a", "");
}

TEST(repartition_topics_follow_what_they_are_joined_with)
{
    expect_missing("<c >r; <a ~r +t =", "r=4 t=4 ");
    expect_missing("<c >r; <a >q; ~r ~q +t =", "r=6 q=6 t=6 ");
    expect_missing("<c >r; <a >q; ~r ~q/2 =", "r=2 q=2 ");
}

TEST(trouble_with_topics_is_a_status)
{
    expect_status("<a <z <y", "1: Source topics y, z are missing.");
    expect_status("<c <a =",
                  "2: Following topics do not have the same number of partitions: [{a=4, c=6}]");
    expect_status("<a >r >q; ~r/2 ~q/3 =",
                  "2: Following topics do not have the same number of partitions: [{q=3, r=2}]");
    expect_status("<a >r; <b ~r/3 =",
                  "2: Number of partitions [3] of repartition topic [r] doesn't "
                  "match number of partitions [4] of the source topic.");
    expect_status("<a +c",
                  "2: Existing topic c has different number of partitions: expected 4, found 6");
    expect_status("<a +s +t +u +v +w",
                  "3: Internal topics are missing: s, t, u and 2 additional topics");
    expect_status("<a >r; ~r/2000000000",
                  "2: The topology reads 2000000004 partitions. At most 100000 are allowed.");
}

static void expect_invalid(struct streams_kit *k)
{
    assert_int_equal(sk_send(k, 0, 0), ERR_STREAMS_INVALID_TOPOLOGY);
    assert_true(k->out.error_message.size > 0);
    assert_null(k->g.topology);
    sk_free(k);
}

TEST(a_topology_that_cannot_work_is_refused)
{
    expect_invalid(sk_new("~r >q; ~q >r", 1));
    expect_invalid(sk_new("<a; ~r", 1));
    expect_invalid(sk_new("+s", 1));
    expect_invalid(sk_new("<a >r; ~r/-1", 1));
    struct streams_kit *k = sk_new("<a; <b", 1);
    k->topology.subtopologies[1].subtopology_id = SLICE("0");
    expect_invalid(k);
    k = sk_new("<a <b =", 1);
    k->topology.subtopologies->copartition_groups->source_topics[1] = 2;
    expect_invalid(k);
    k = sk_new("<a", 1);
    k->topology.epoch = -1;
    expect_invalid(k);
}

TEST(a_group_with_members_keeps_its_topology)
{
    struct streams_kit *k = sk_new("<a; <b", 1);
    sk_topic(k, "a", 1);
    sk_topic(k, "b", 1);
    k->topology.epoch = 3;
    sk_settle(k, 0, 1);
    struct streams_group_heartbeat_subtopology *subs = k->topology.subtopologies, first = subs[0];
    subs[0] = subs[1];
    subs[1] = first;
    assert_int_equal(sk_send(k, 1, 0), ERR_NONE);
    sk_topology(k, "<a");
    for (k->topology.epoch = 3; k->topology.epoch <= 4; k->topology.epoch++)
        assert_int_equal(sk_send(k, 2, 0), ERR_INVALID_REQUEST);
    k->topology.epoch = 2;
    sk_beat(k, 2);
    assert_string_equal(sk_statuses(k),
                        "0: The member's topology epoch 2 is behind the group's topology epoch 3.");
    sk_free(k);
}

TEST(tasks_follow_the_topics)
{
    struct streams_kit *k = joined("<a");
    struct create_partitions more = {SLICE("a"), 7, nullptr, -1};
    assert_int_equal(KIT_RUN(&k->kit, create_partitions, &more), ERR_NONE);
    sk_settle(k, 0, 1);
    assert_int_equal(sk_count(k, 0, TASK_ACTIVE), 7);
    struct delete_topic gone = {image_find_topic(kit_image(&k->kit), SLICE("a"))->id};
    assert_int_equal(KIT_RUN(&k->kit, delete_topic, &gone), ERR_NONE);
    sk_topic(k, "a", 2);
    sk_settle(k, 0, 1); /* the member still names its seven tasks */
    assert_int_equal(sk_count(k, 0, TASK_ACTIVE), 2);
    partition_set_push(&k->members[0].has, task_key(TASK_ACTIVE, 0), 5, 0);
    assert_int_equal(sk_send(k, 0, k->members[0].epoch), ERR_INVALID_REQUEST);
    sk_free(k);
}

/* Topics have several roles at once here, which no client does. */
TEST(any_topology_is_refused_or_has_a_status_or_runs)
{
    struct rng rng;
    int ran = 0;
    rng_init(&rng, 1);
    for (int n = 0; n < 1500; n++) {
        struct buffer text = {0};
        for (uint64_t subs = 1 + rng_below(&rng, 3); subs > 0; subs--) {
            for (uint64_t words = 1 + rng_below(&rng, 4); words > 0; words--) {
                char role = "<<~>>+="[rng_below(&rng, 7)];
                buffer_printf(&text, "%c%c%s ", role, "acrs"[rng_below(&rng, 4)],
                              role == '~' && rng_below(&rng, 3) == 0 ? "/6" : "");
            }
            text.data[text.size - 1] = subs > 1 ? ';' : '\0';
        }
        struct streams_kit *k = sk_new((const char *)text.data, 1);
        k->config.standbys = 1;
        k->members[0].port = 80;
        sk_topic(k, "a", 4);
        sk_topic(k, "c", 6);
        enum error_code err = sk_send(k, 0, 0);
        if (err == ERR_NONE && k->g.topology->laid_out) {
            sk_create_missing(k);
            sk_failover(k);
            sk_settle(k, 0, 2);
            ran++;
        } else if (err != ERR_STREAMS_INVALID_TOPOLOGY && k->out.status_count != 1) {
            fail_msg("%s", text.data);
        }
        sk_free(k);
        buffer_deinit(&text);
    }
    assert_true(ran > 50);
}
