/* The sessions of brokers. */
#include "coord/image/demotion.h"
#include "tests/unit/coord/controller/controller_kit.h"

static void lose(struct bench *b, uint64_t connection)
{
    struct controller_effects fx = {0};
    controller_connection_lost(b->c, connection, &fx);
    carry_out(b, &fx);
}

static void refuse_connect(struct bench *b, int32_t node_id)
{
    struct controller_effects fx = {0};
    controller_connect_refused(b->c, kit_image(&b->k), b->now_ms, node_id, &fx);
    carry_out(b, &fx);
}

TEST(a_broker_registers_catches_up_and_is_unfenced)
{
    struct bench b;
    bench_init(&b);
    assert_int_equal(hello(&b, 1, 1, 11), ERR_NONE);
    assert_int_equal(b.answer.broker_epoch, -1);
    struct image_endpoint endpoint;
    struct controller_hello h = hello_of(1, 1, 11, &endpoint);
    h.applied_index = 0;
    assert_int_equal(say(&b, &h), ERR_NONE);
    assert_int_equal(b.answer.broker_epoch, 1);
    assert_true(fenced(&b, 1)); /* not caught up */
    assert_int_equal(hello(&b, 1, 1, 11), ERR_NONE);
    assert_false(fenced(&b, 1));
    assert_int_equal(hello(&b, 1, 1, 11), ERR_NONE);
    assert_false(b.answer.fenced);
    h.cluster_id = SLICE("other");
    struct form_cluster form = {SLICE("ours"), 1, nullptr, 0, LEVEL_NOW};
    KIT_RUN(&b.k, form_cluster, &form);
    assert_int_equal(say(&b, &h), ERR_INCONSISTENT_CLUSTER_ID);
    bench_deinit(&b);
}

static void join(struct bench *b, int32_t node_id, int32_t life, uint64_t connection)
{
    for (int i = 0; i < 3; i++)
        assert_int_equal(hello(b, node_id, life, connection), ERR_NONE);
    assert_false(fenced(b, node_id));
}

TEST(the_common_index_is_that_of_the_last_unfenced_broker)
{
    struct bench b;
    struct image_endpoint endpoint;
    struct controller_hello behind = hello_of(2, 1, 12, &endpoint);
    bench_init(&b);
    join(&b, 1, 1, 11);
    join(&b, 2, 1, 12);
    behind.applied_index = 3;
    assert_int_equal(say(&b, &behind), ERR_NONE);
    assert_int_equal(hello(&b, 1, 1, 11), ERR_NONE);
    assert_int_equal(b.answer.common_index, 3);
    controller_activate(b.c, kit_image(&b.k), b.now_ms);
    assert_int_equal(hello(&b, 1, 1, 11), ERR_NONE);
    assert_int_equal(b.answer.common_index, -1); /* a new controller has not heard broker 2 */
    tick(&b, TIMEOUT / 2);
    assert_int_equal(hello(&b, 1, 1, 11), ERR_NONE);
    tick(&b, TIMEOUT / 2);
    assert_true(fenced(&b, 2));
    assert_int_equal(hello(&b, 1, 1, 11), ERR_NONE);
    assert_int_equal(b.answer.common_index, kit_image(&b.k)->index);
    bench_deinit(&b);
}

TEST(silence_fences_after_the_session_timeout)
{
    struct bench b;
    bench_init(&b);
    join(&b, 1, 1, 11);
    tick(&b, TIMEOUT - 100);
    assert_false(fenced(&b, 1));
    tick(&b, 100);
    assert_true(fenced(&b, 1));
    assert_int_equal(hello(&b, 1, 1, 11), ERR_NONE); /* the broker was only paused */
    assert_false(fenced(&b, 1));
    bench_deinit(&b);
}

TEST(a_broker_gets_no_lease_once_its_fence_is_proposed)
{
    struct bench b;
    bench_init(&b);
    for (int i = 0; i < 3; i++)
        assert_int_equal(hello(&b, 1, 1, 1), ERR_NONE);
    assert_false(b.answer.fenced);
    tick(&b, TIMEOUT - 100);
    struct controller_effects fx = {0};
    controller_tick(b.c, kit_image(&b.k), b.now_ms += 100, &fx);
    assert_int_equal(fx.commands.count, 1);
    controller_effects_deinit(&fx); /* the command is on its way, or lost */
    assert_int_equal(hello(&b, 1, 1, 1), ERR_NONE);
    assert_true(b.answer.fenced);
    tick(&b, 1000);
    assert_true(fenced(&b, 1));
    for (int i = 0; i < 2; i++)
        assert_int_equal(hello(&b, 1, 1, 1), ERR_NONE);
    assert_false(b.answer.fenced);
    bench_deinit(&b);
}

TEST(who_is_heard_but_granted_nothing_is_not_fenced)
{
    struct bench b;
    bench_init(&b);
    join(&b, 1, 1, 11);
    join(&b, 2, 1, 12);
    struct image_endpoint endpoint;
    struct controller_hello first = hello_of(1, 1, 11, &endpoint);
    struct controller_hello another = hello_of(2, 2, 13, &endpoint); /* another incarnation */
    for (int i = 0; i < 10; i++) {
        tick(&b, TIMEOUT / 2);
        controller_hello_refused(b.c, &first, b.now_ms);
        controller_hello_refused(b.c, &another, b.now_ms);
    }
    assert_false(fenced(&b, 1));
    assert_true(fenced(&b, 2));
    tick(&b, TIMEOUT);
    assert_true(fenced(&b, 1));
    bench_deinit(&b);
}

TEST(a_refused_connection_fences_at_once)
{
    struct bench b;
    bench_init(&b);
    join(&b, 1, 1, 11);
    lose(&b, 11);
    assert_int_equal(b.probes.count, 1);
    assert_int_equal(b.probes.items[0], 1);
    assert_false(fenced(&b, 1)); /* a broken connection does not prove that the broker is dead */
    refuse_connect(&b, 1);
    assert_true(fenced(&b, 1));
    bench_deinit(&b);
}

TEST(a_broker_that_connected_again_is_not_fenced_by_an_old_probe)
{
    struct bench b;
    bench_init(&b);
    join(&b, 1, 1, 11);
    lose(&b, 11);
    assert_int_equal(hello(&b, 1, 1, 12), ERR_NONE);
    refuse_connect(&b, 1);
    assert_false(fenced(&b, 1));
    bench_deinit(&b);
}

/* Two processes use the same broker id. */
TEST(a_second_process_is_refused_while_the_first_lives)
{
    struct bench b;
    bench_init(&b);
    join(&b, 1, 1, 11);
    assert_int_equal(hello(&b, 1, 2, 12), ERR_DUPLICATE_BROKER_REGISTRATION);
    assert_int_equal(hello(&b, 1, 1, 11), ERR_NONE);
    assert_false(b.answer.fenced);
    bench_deinit(&b);
}

TEST(a_restarted_process_takes_over_at_once)
{
    struct bench b;
    bench_init(&b);
    join(&b, 1, 1, 11);
    lose(&b, 11);
    join(&b, 1, 2, 12);
    assert_true(
        uuid_equal(image_find_broker(kit_image(&b.k), 1)->incarnation, kit_uuid('b', 2001)));
    assert_int_equal(hello(&b, 1, 1, 13), ERR_DUPLICATE_BROKER_REGISTRATION); /* the zombie */
    bench_deinit(&b);
}

TEST(a_hello_that_knows_no_later_registration_changes_nothing)
{
    struct bench b;
    struct image_endpoint endpoint;
    bench_init(&b);
    struct form_cluster form = {.cluster_id = SLICE("c"), .level = LEVEL_FIRST};
    assert_int_equal(KIT_RUN(&b.k, form_cluster, &form), ERR_NONE);
    join(&b, 1, 1, 11);
    lose(&b, 11);
    int proposed = b.proposed;
    struct controller_hello h = hello_of(1, 2, 12, &endpoint);
    assert_int_equal(say(&b, &h), ERR_NONE);
    assert_int_equal(b.answer.broker_epoch, -1); /* the broker must repeat the hello */
    assert_int_equal(b.proposed, proposed);
    h.broker.former_epoch = image_find_broker(kit_image(&b.k), 1)->epoch;
    assert_int_equal(say(&b, &h), ERR_NONE);
    assert_true(
        uuid_equal(image_find_broker(kit_image(&b.k), 1)->incarnation, kit_uuid('b', 2001)));
    bench_deinit(&b);
}

TEST(all_brokers_restarted_together_need_no_timeout)
{
    struct bench b;
    bench_init(&b);
    for (int32_t id = 1; id <= 3; id++)
        join(&b, id, 1, 10 + (uint64_t)id);
    /* A new controller, which has received no hello yet. */
    controller_activate(b.c, kit_image(&b.k), b.now_ms);
    for (int32_t id = 1; id <= 3; id++)
        join(&b, id, 2, 20 + (uint64_t)id);
    bench_deinit(&b);
}

/* The timeout counts from when the previous controller fell silent. Any lease that it granted has
 * expired by then. */
TEST(a_new_controller_waits_a_session_timeout)
{
    struct bench b;
    bench_init(&b);
    join(&b, 1, 1, 11);
    b.now_ms += 100000;
    controller_activate(b.c, kit_image(&b.k), b.now_ms);
    tick(&b, TIMEOUT - ELECTION - 100);
    assert_false(fenced(&b, 1));
    tick(&b, 100);
    assert_true(fenced(&b, 1));
    assert_int_equal(controller_lease_ms(TIMEOUT, ELECTION), TIMEOUT - 3 * ELECTION);
    assert_int_equal(controller_lease_ms(300, ELECTION), 150);
    bench_deinit(&b);
}

TEST(a_new_controller_asks_all_and_fences_at_once_who_refuses)
{
    struct bench b;
    bench_init(&b);
    join(&b, 1, 1, 11);
    join(&b, 2, 1, 12);
    controller_activate(b.c, kit_image(&b.k), b.now_ms);
    assert_int_equal(hello(&b, 2, 1, 22), ERR_NONE);
    tick(&b, 100);
    assert_int_equal(b.probes.count, 1); /* broker 2 sent a hello and needs no probe */
    assert_int_equal(b.probes.items[0], 1);
    tick(&b, 200);
    assert_int_equal(b.probes.count, 2); /* an unanswered probe is repeated */
    refuse_connect(&b, 1);
    refuse_connect(&b, 2);
    assert_true(fenced(&b, 1));
    assert_false(fenced(&b, 2));
    bench_deinit(&b);
}

TEST(its_own_pause_is_not_held_against_brokers)
{
    struct bench b;
    bench_init(&b);
    join(&b, 1, 1, 11);
    tick(&b, 200);
    b.now_ms += 60000;
    tick(&b, 100);
    assert_false(fenced(&b, 1));
    bench_deinit(&b);
}

TEST(its_pause_is_forgiven_if_a_hello_comes_before_the_next_tick)
{
    struct bench b;
    struct image_endpoint endpoint;
    bench_init(&b);
    join(&b, 1, 1, 11);
    join(&b, 2, 1, 12);
    tick(&b, 200);
    b.now_ms += 60000;
    struct controller_hello h = hello_of(2, 1, 13, &endpoint);
    lose(&b, 12);
    assert_int_equal(say(&b, &h), ERR_NONE);
    assert_false(fenced(&b, 1));
    bench_deinit(&b);
}

TEST(a_broker_that_wants_to_leave_may_go_when_its_work_is_elsewhere)
{
    struct bench b;
    bench_init(&b);
    join(&b, 1, 1, 11);
    join(&b, 2, 1, 12);
    assert_int_equal(kit_topic_on(&b.k, "t", "1", IDS(1, 2), 2), ERR_NONE);
    struct image_endpoint endpoint;
    struct controller_hello h = hello_of(1, 1, 11, &endpoint);
    h.want_shutdown = true;
    assert_int_equal(say(&b, &h), ERR_NONE);
    assert_false(b.answer.should_shutdown);
    assert_int_equal(say(&b, &h), ERR_NONE);
    assert_true(b.answer.should_shutdown);
    assert_int_equal(kit_partition(&b.k, "t", 0)->leader, 2);
    bench_deinit(&b);
}

TEST(commands_under_way_are_not_proposed_again)
{
    struct bench b;
    bench_init(&b);
    struct image_endpoint endpoint;
    struct controller_hello h = hello_of(1, 1, 11, &endpoint);
    struct controller_effects fx = {0};
    struct image *old = metadata_image(b.k.m); /* nothing gets applied */
    for (int i = 0; i < 10; i++)
        controller_hello(b.c, old, b.now_ms + i * 50, &h, &b.answer, &fx);
    assert_int_equal(fx.commands.count, 1);
    controller_hello(b.c, old, b.now_ms + 1000, &h, &b.answer, &fx);
    assert_int_equal(fx.commands.count, 2);
    controller_effects_deinit(&fx);
    image_unref(old);
    bench_deinit(&b);
}

TEST(leaderships_return_to_the_preferred_replicas)
{
    struct bench b;
    bench_init(&b);
    join(&b, 1, 1, 11);
    join(&b, 2, 1, 12);
    assert_int_equal(kit_topic_on(&b.k, "t", "1", IDS(1, 2), 2), ERR_NONE);
    KIT_FENCE(&b.k, 1);
    join(&b, 1, 1, 11);
    assert_int_equal(kit_isr(&b.k, "t", IDS(2, 1), 2), ERR_NONE);
    for (int i = 0; i < 3100 && kit_partition(&b.k, "t", 0)->leader == 2; i++) {
        assert_int_equal(hello(&b, 1, 1, 11), ERR_NONE);
        assert_int_equal(hello(&b, 2, 1, 12), ERR_NONE);
        tick(&b, 100);
    }
    assert_int_equal(kit_partition(&b.k, "t", 0)->leader, 1);
    bench_deinit(&b);
}

TEST(leaderships_return_to_the_good_folder_of_a_demoted_broker)
{
    struct bench b;
    bench_init(&b);
    kit_level(&b.k, LEVEL_NOW);
    join(&b, 1, 1, 11);
    join(&b, 2, 1, 12);
    assert_int_equal(kit_topic_on(&b.k, "t", "1", IDS(1, 2), 2), ERR_NONE);
    KIT_FENCE(&b.k, 1);
    join(&b, 1, 1, 11);
    assert_int_equal(kit_isr(&b.k, "t", IDS(2, 1), 2), ERR_NONE);
    struct demote_broker c = {kit_broker(1), {.kind = DEMOTION_STUCK, .partitions = SLICE("")}};
    assert_int_equal(KIT_RUN(&b.k, demote_broker, &c), ERR_NONE);
    for (int i = 0; i < 3100 && kit_partition(&b.k, "t", 0)->successor < 0; i++) {
        assert_int_equal(hello(&b, 1, 1, 11), ERR_NONE);
        assert_int_equal(hello(&b, 2, 1, 12), ERR_NONE);
        tick(&b, 100);
    }
    assert_int_equal(kit_partition(&b.k, "t", 0)->successor, 1);
    bench_deinit(&b);
}

/* Registers and unfences a new process of the broker. */
static void restart(struct bench *b, int32_t node_id, int32_t life)
{
    for (int i = 0; i < 2; i++) {
        struct image_endpoint endpoint;
        struct controller_hello h =
            hello_of(node_id, life, (uint64_t)(life * 10 + node_id), &endpoint);
        const struct image_broker *former = image_find_broker(kit_image(&b->k), node_id);
        h.broker.former_epoch = former != nullptr ? former->epoch : 0;
        assert_int_equal(say(b, &h), ERR_NONE);
    }
}

static void three_and_a_new_controller(struct bench *b)
{
    bench_init(b);
    kit_level(&b->k, LEVEL_LOGS_COMPARED);
    for (int32_t id = 1; id <= 3; id++)
        restart(b, id, 1);
    assert_int_equal(kit_topic_on(&b->k, "t", "1", IDS(1, 2, 3), 3), ERR_NONE);
    controller_activate(b->c, kit_image(&b->k), b->now_ms);
}

TEST(brokers_that_died_together_all_stay_in_sync)
{
    for (int silent = 0; silent <= 1; silent++) {
        struct bench b;
        three_and_a_new_controller(&b);
        restart(&b, 1, 2);
        restart(&b, 2, 2);
        assert_false(fenced(&b, 1)); /* broker 3 may still live */
        if (silent)
            for (int i = 0; i < TIMEOUT / 100; i++, tick(&b, 100))
                restart(&b, 1, 2);
        else
            refuse_connect(&b, 3);
        const struct image_partition *p = kit_partition(&b.k, "t", 0);
        assert_int_equal(p->leader, -1);
        assert_ids(p->isr, p->isr_count, 1, 2, 3);
        bench_deinit(&b);
    }
}

TEST(they_also_stay_in_sync_beside_a_broker_that_lives)
{
    struct bench b;
    three_and_a_new_controller(&b);
    join(&b, 4, 1, 14);
    restart(&b, 1, 2);
    restart(&b, 2, 2);
    assert_false(fenced(&b, 1));
    refuse_connect(&b, 3);
    const struct image_partition *p = kit_partition(&b.k, "t", 0);
    assert_ids(p->isr, p->isr_count, 1, 2, 3);
    bench_deinit(&b);
}

TEST(a_fence_waits_only_until_one_broker_is_known_to_live)
{
    struct bench b;
    three_and_a_new_controller(&b);
    refuse_connect(&b, 1);
    assert_false(fenced(&b, 1));
    assert_int_equal(hello(&b, 2, 1, 12), ERR_NONE);
    assert_int_equal(kit_partition(&b.k, "t", 0)->leader, 2);
    bench_deinit(&b);
}

TEST(a_broker_that_dies_while_it_starts_is_not_waited_for)
{
    struct bench b;
    bench_init(&b);
    kit_level(&b.k, LEVEL_LOGS_COMPARED);
    assert_int_equal(hello(&b, 1, 1, 11), ERR_NONE);
    assert_true(image_find_broker(kit_image(&b.k), 1)->starting);
    tick(&b, TIMEOUT);
    assert_false(image_find_broker(kit_image(&b.k), 1)->starting);
    bench_deinit(&b);
}
