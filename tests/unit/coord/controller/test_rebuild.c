/* The cluster restores its safety: the copies of a lost broker, and separate racks. */
#include "balance_kit.h"

#include "coord/image/demotion.h"
#include "coord/image/level.h"
#include "coord/metadata/placement.h"

constexpr int LOST_MS = 1800000;

struct world {
    struct kit k;
    struct controller *c;
    struct balance_sizes sizes;
    int64_t now_ms;
};

/* `racks` has a letter for each broker; "-" is no rack. Each has 100 GB of free space. */
static struct world *world_new(const char *racks, int64_t rebuild_after_ms)
{
    struct world *w = mem_zalloc(sizeof(*w));
    kit_init(&w->k);
    kit_level(&w->k, LEVEL_NOW);
    for (int32_t id = 1; racks[id - 1] != '\0'; id++) {
        char rack[] = {racks[id - 1], '\0'};
        join(&w->k, id, rack[0] != '-' ? rack : nullptr);
        set_broker(&w->k, id, BROKER_SETTLED, SLICE("true"));
        vec_push(&w->sizes.rooms, ((struct balance_room){id, 0, 100 * GB, 0}));
    }
    w->now_ms = 1000000;
    w->c = controller_new(&(struct controller_options){.session_timeout_ms = INT64_C(1) << 40,
                                                       .balance_enabled = true,
                                                       .balance_interval_ms = 1000,
                                                       .disks_check_ms = DISKS_CHECK_MS,
                                                       .balance_moves_max = MOVES_MAX,
                                                       .rebuild_after_ms = rebuild_after_ms});
    controller_activate(w->c, kit_image(&w->k), w->now_ms);
    return w;
}

/* True when a partition at rest could be in more racks. */
static bool lacks_racks(const struct image *img)
{
    struct spread_brokers brokers = {0};
    bool lacks = false;
    placement_brokers(img, &brokers);
    FOR_EACH (topic, img->topics, img->topics_count)
        FOR_EACH (p, (*topic)->partitions, (*topic)->partitions_count)
            lacks = lacks ||
                    (p->removing_count == 0 &&
                     spread_of(&brokers, p->replicas, p->replicas_count) == SPREAD_LACKS_RACKS);
    vec_deinit(&brokers.list);
    return lacks;
}

static int world_free(void **state)
{
    struct world *w = *state;
    controller_free(w->c);
    balance_sizes_deinit(&w->sizes);
    kit_deinit(&w->k);
    free(w);
    return 0;
}

static int tick(struct world *w)
{
    w->now_ms += 1000;
    return look_sized(&w->k, w->c, w->now_ms, &w->sizes);
}

/* Lets time pass, in which moves finish. Returns the number of commands. */
static int pass(struct world *w, int64_t ms)
{
    int commands = 0;
    for (; ms > 0; ms -= 1000) {
        commands += tick(w);
        finish_moves(&w->k);
    }
    return commands;
}

static int64_t held(struct world *w, int32_t id)
{
    return replicas_at(kit_image(&w->k), id, false);
}

/* There are 24 partitions, and broker 1 is down. */
static struct world *one_down(const char *racks, int64_t rebuild_after_ms)
{
    struct world *w = world_new(racks, rebuild_after_ms);
    assert_int_equal(kit_topic(&w->k, "a", 24, 3), ERR_NONE);
    assert_int_equal(KIT_FENCE(&w->k, 1), ERR_NONE);
    return w;
}

#define KIT_TEST(name) TEST_WITH(name, nullptr, world_free)

KIT_TEST(lost_broker_is_emptied_after_the_time_and_filled_on_return)
{
    struct world *w = *state = one_down("----", LOST_MS);
    assert_int_equal(pass(w, LOST_MS), 0);
    pass(w, 10000);
    assert_int_equal(held(w, 1), 0);
    assert_int_equal(held(w, 2) + held(w, 3) + held(w, 4), 72);
    assert_int_equal(KIT_UNFENCE(&w->k, 1), ERR_NONE);
    pass(w, 20000);
    assert_in_range(held(w, 1), 17, 19);
}

KIT_TEST(slow_broker_gets_the_copies_that_no_other_can_take)
{
    struct world *w = *state = one_down("----", LOST_MS);
    struct demote_broker slow = {kit_broker(4), {.kind = DEMOTION_SLOW}};
    assert_int_equal(KIT_RUN(&w->k, demote_broker, &slow), ERR_NONE);
    pass(w, LOST_MS + 20000);
    assert_int_equal(held(w, 1), 0);
    assert_int_equal(held(w, 4), 24);
}

KIT_TEST(new_moves_of_partitions_that_were_stuck_count_and_stay)
{
    struct world *w = *state = one_down("------------", LOST_MS);
    pass(w, LOST_MS);
    assert_int_equal(tick(w), MOVES_MAX + 1); /* and the broker's mark */
    assert_int_equal(tick(w), 0);
}

KIT_TEST(a_return_begins_the_wait_again_and_an_election_only_delays_it)
{
    struct world *w = *state = one_down("----", LOST_MS);
    pass(w, LOST_MS / 2);
    assert_int_equal(KIT_UNFENCE(&w->k, 1), ERR_NONE);
    pass(w, 1000);
    assert_int_equal(KIT_FENCE(&w->k, 1), ERR_NONE);
    assert_int_equal(pass(w, LOST_MS / 2), 0);
    w->now_ms += LOST_MS; /* another node is the controller */
    controller_activate(w->c, kit_image(&w->k), w->now_ms);
    assert_int_equal(pass(w, LOST_MS / 2), 0);
    assert_true(tick(w) > 0);
}

KIT_TEST(broker_that_loads_its_logs_is_not_lost)
{
    struct world *w = *state = one_down("----", LOST_MS);
    assert_int_equal(kit_register(&w->k, 1, 2, -1, nullptr), ERR_NONE);
    assert_int_equal(pass(w, 2 * LOST_MS), 0);
}

KIT_TEST(rebuilding_can_be_switched_off)
{
    struct world *w = *state = one_down("----", 0);
    assert_int_equal(pass(w, 2 * LOST_MS), 0);
}

KIT_TEST(one_of_many_that_are_down_is_not_rebuilt)
{
    struct world *w = *state = one_down("abcabc", LOST_MS);
    assert_int_equal(KIT_FENCE(&w->k, 4), ERR_NONE);
    assert_int_equal(pass(w, 2 * LOST_MS), 0);
    assert_int_equal(KIT_UNFENCE(&w->k, 4), ERR_NONE);
    pass(w, 10000);
    assert_int_equal(held(w, 4), 24); /* the rest of its rack */
}

KIT_TEST(only_what_fits_is_rebuilt)
{
    struct world *w = *state = world_new("----", 5000);
    static const char *const NAMES[] = {"a", "b", "c"};
    FOR_EACH (name, NAMES, ARRAY_COUNT(NAMES)) {
        assert_int_equal(kit_topic_on(&w->k, *name, "2", (int32_t[]){1, 2, 3}, 3), ERR_NONE);
        size_add(&w->k, *name, 0, 40 * GB, &w->sizes);
    }
    assert_int_equal(KIT_FENCE(&w->k, 1), ERR_NONE);
    w->sizes.rooms.count--; /* broker 4 does not answer */
    assert_int_equal(pass(w, 100000), 0);
    w->sizes.rooms.count++;
    pass(w, 100000);
    assert_int_equal(held(w, 4), 2);
}

KIT_TEST(demoted_broker_gets_no_replicas)
{
    struct world *w = *state = one_down("-----", 5000);
    struct demote_broker c = {kit_broker(5), {DEMOTION_UNREACHED, 1, SLICE("cut"), SLICE_NULL, 0}};
    assert_int_equal(KIT_RUN(&w->k, demote_broker, &c), ERR_NONE);
    int64_t before = held(w, 5);
    pass(w, 20000);
    assert_int_equal(held(w, 1), 0);
    assert_int_equal(held(w, 5), before);
}

KIT_TEST(partition_without_a_leader_stays)
{
    struct world *w = *state = world_new("----", 5000);
    assert_int_equal(kit_topic_on(&w->k, "a", "1", (int32_t[]){1}, 1), ERR_NONE);
    assert_int_equal(KIT_FENCE(&w->k, 1), ERR_NONE);
    assert_int_equal(pass(w, 100000), 0);
}

KIT_TEST(copies_come_before_racks_and_racks_before_shares)
{
    struct world *w = *state = one_down("abbcc", 5000);
    pass(w, 20000);
    assert_int_equal(held(w, 1), 0);
    assert_int_equal(KIT_UNFENCE(&w->k, 1), ERR_NONE);
    pass(w, 20000);
    assert_int_equal(held(w, 1), 24);
    assert_false(lacks_racks(kit_image(&w->k)));
    assert_int_equal(pass(w, LOST_MS), 0);
}

/* Broker 1 returns to a new controller, which has seen nothing of what happened. */
static void rack_returns(struct world *w)
{
    assert_true(lacks_racks(kit_image(&w->k)));
    assert_int_equal(KIT_UNFENCE(&w->k, 1), ERR_NONE);
    controller_activate(w->c, kit_image(&w->k), w->now_ms);
    pass(w, 20000);
    assert_false(lacks_racks(kit_image(&w->k)));
    assert_int_equal(pass(w, LOST_MS), 0);
}

KIT_TEST(topic_that_was_created_without_a_rack_gets_it_later)
{
    struct world *w = *state = one_down("abbcc", LOST_MS);
    assert_int_equal(kit_topic(&w->k, "b", 6, 3), ERR_NONE);
    rack_returns(w);
}

KIT_TEST(partition_that_was_added_without_a_rack_gets_it_later)
{
    struct world *w = *state = one_down("abbcc", LOST_MS);
    struct create_partitions more = {.topic = SLICE("a"), .count = 25, .assignments_count = -1};
    assert_int_equal(KIT_RUN(&w->k, create_partitions, &more), ERR_NONE);
    rack_returns(w);
}

KIT_TEST(rack_that_has_not_told_its_room_is_asked_again_within_a_minute)
{
    struct world *w = *state = world_new("aab", LOST_MS);
    assert_int_equal(KIT_FENCE(&w->k, 3), ERR_NONE);
    assert_int_equal(kit_topic(&w->k, "a", 1, 2), ERR_NONE);
    assert_int_equal(KIT_UNFENCE(&w->k, 3), ERR_NONE);
    w->sizes.rooms.count--;
    assert_int_equal(pass(w, 5000), 0);
    w->sizes.rooms.count++;
    pass(w, 60000);
    assert_int_equal(held(w, 3), 1);
}

/* The only partition is on the brokers 2 and 3. Broker 1 is in the rack of 2. */
static struct world *pair_beside_a_spare(void)
{
    struct world *w = world_new("aabb", LOST_MS);
    assert_int_equal(kit_topic_on(&w->k, "a", "1", (int32_t[]){2, 3}, 2), ERR_NONE);
    return w;
}

KIT_TEST(partition_that_was_drained_without_a_rack_gets_it_later)
{
    struct world *w = *state = pair_beside_a_spare();
    assert_int_equal(KIT_FENCE(&w->k, 1), ERR_NONE);
    set_broker(&w->k, 2, BROKER_DRAIN, SLICE("true"));
    pass(w, 20000);
    rack_returns(w);
}

KIT_TEST(partition_that_was_rebuilt_beside_a_demoted_rack_gets_it_later)
{
    struct world *w = *state = pair_beside_a_spare();
    struct demote_broker c = {kit_broker(1), {DEMOTION_UNREACHED, 1, SLICE("cut"), SLICE_NULL, 0}};
    assert_int_equal(KIT_RUN(&w->k, demote_broker, &c), ERR_NONE);
    assert_int_equal(KIT_FENCE(&w->k, 2), ERR_NONE);
    pass(w, LOST_MS + 20000);
    assert_true(lacks_racks(kit_image(&w->k)));
    c.demotion.kind = DEMOTION_NONE;
    assert_int_equal(KIT_RUN(&w->k, demote_broker, &c), ERR_NONE);
    pass(w, 20000);
    assert_int_equal(held(w, 1), 1);
}

KIT_TEST(partition_that_was_rebuilt_beside_a_full_rack_gets_it_later)
{
    struct world *w = *state = pair_beside_a_spare();
    w->sizes.rooms.items[0].free_bytes = -1;
    assert_int_equal(KIT_FENCE(&w->k, 2), ERR_NONE);
    pass(w, LOST_MS + 20000);
    assert_int_equal(held(w, 4), 1);
    w->sizes.rooms.items[0].free_bytes = GB;
    pass(w, DISKS_CHECK_MS + 20000);
    assert_int_equal(held(w, 1), 1);
}

/* Broker 1 has six partitions of this size. Broker 2 is to get its share. */
static struct world *uneven_pair(int64_t bytes, int64_t free_bytes)
{
    static const char *const NAMES[] = {"a", "b", "c", "d", "e", "f"};
    struct world *w = world_new("--", LOST_MS);
    FOR_EACH (name, NAMES, ARRAY_COUNT(NAMES)) {
        assert_int_equal(kit_topic_on(&w->k, *name, "1", (int32_t[]){1}, 1), ERR_NONE);
        size_add(&w->k, *name, 0, bytes, &w->sizes);
    }
    w->sizes.rooms.items[1] = (struct balance_room){2, 0, free_bytes, free_bytes + 10 * GB};
    set_broker(&w->k, 2, BROKER_SETTLED, SLICE("false"));
    return w;
}

KIT_TEST(balancing_moves_only_what_fits_and_goes_on_when_there_is_room)
{
    struct world *w = *state = uneven_pair(20 * GB, 30 * GB);
    pass(w, LOST_MS);
    assert_int_equal(held(w, 2), 1);
    w->sizes.rooms.items[1].free_bytes = 100 * GB;
    pass(w, DISKS_CHECK_MS + 20000);
    assert_int_equal(held(w, 2), 3);
}

KIT_TEST(balancing_exchanges_only_what_fits)
{
    struct world *w = *state = uneven_pair(20 * GB, 10 * GB);
    for (char name[] = "g"; name[0] < 'm'; name[0]++)
        assert_int_equal(kit_topic_on(&w->k, name, "1", (int32_t[]){2}, 1), ERR_NONE);
    assert_int_equal(pass(w, LOST_MS), 1); /* the broker's mark */
}

KIT_TEST(little_data_is_balanced_on_a_disk_that_others_have_filled)
{
    struct world *w = *state = uneven_pair(GB, -2 * GB);
    pass(w, 20000);
    assert_int_equal(held(w, 2), 3);
}

KIT_TEST(two_replicas_that_are_drained_together_go_to_two_racks)
{
    struct world *w = *state = world_new("aabbcd", LOST_MS);
    assert_int_equal(kit_topic_on(&w->k, "a", "1", (int32_t[]){5, 6}, 2), ERR_NONE);
    set_broker(&w->k, 5, BROKER_DRAIN, SLICE("true"));
    set_broker(&w->k, 6, BROKER_DRAIN, SLICE("true"));
    pass(w, 1000);
    assert_int_equal(held(w, 1) + held(w, 2), 1);
    assert_int_equal(held(w, 3) + held(w, 4), 1);
}

KIT_TEST(replicas_that_an_operator_placed_while_a_rack_was_down_stay)
{
    struct world *w = *state = world_new("abbb", LOST_MS);
    assert_int_equal(KIT_FENCE(&w->k, 1), ERR_NONE);
    assert_int_equal(kit_topic_on(&w->k, "a", "1", (int32_t[]){2, 3}, 2), ERR_NONE);
    struct alter_reassignment move = {
        .topic = SLICE("a"), .replicas = (int32_t[]){2, 4}, .replicas_count = 2};
    assert_int_equal(KIT_RUN(&w->k, alter_reassignment, &move), ERR_NONE);
    pass(w, 5000);
    assert_int_equal(KIT_UNFENCE(&w->k, 1), ERR_NONE);
    assert_int_equal(pass(w, 20000), 0);
}

KIT_TEST(rack_that_nothing_has_missed_starts_no_balancing)
{
    struct world *w = *state = world_new("abbcc", LOST_MS);
    assert_int_equal(kit_topic_on(&w->k, "a", "1", (int32_t[]){2, 3}, 2), ERR_NONE);
    assert_int_equal(KIT_FENCE(&w->k, 1), ERR_NONE);
    tick(w);
    assert_int_equal(kit_topic(&w->k, "b", 6, 2), ERR_NONE);
    assert_int_equal(kit_topic_on(&w->k, "c", "1", (int32_t[]){2, 3}, 2), ERR_NONE);
    tick(w);
    assert_int_equal(KIT_UNFENCE(&w->k, 1), ERR_NONE);
    assert_int_equal(pass(w, 20000), 0);
}

KIT_TEST(replicas_that_an_operator_put_into_one_rack_stay)
{
    struct world *w = *state = world_new("aabb", LOST_MS);
    tick(w);
    assert_int_equal(kit_topic_on(&w->k, "a", "1", (int32_t[]){1, 2}, 2), ERR_NONE);
    assert_true(lacks_racks(kit_image(&w->k)));
    assert_int_equal(pass(w, LOST_MS), 0);
}
