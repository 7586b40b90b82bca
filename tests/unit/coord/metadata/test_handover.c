/* How a handover begins and ends in the metadata. */
#include "coord/controller/overdue.h"
#include "coord/image/demotion.h"
#include "tests/unit/coord/metadata/metadata_kit.h"

#define MOVE(k, ...) move(k, (int32_t[]){__VA_ARGS__}, COUNT(__VA_ARGS__))
#define EXPECT(k, leader_id, successor_id, ...)                                                    \
    do {                                                                                           \
        const struct image_partition *p_ = kit_partition(k, "t", 0);                               \
        assert_int_equal(p_->leader, leader_id);                                                   \
        assert_int_equal(p_->successor, successor_id);                                             \
        assert_ids(p_->replicas, p_->replicas_count, __VA_ARGS__);                                 \
    } while (0)

static void move(struct kit *k, int32_t *to, int count)
{
    struct alter_reassignment c = {SLICE("t"), 0, to, count, true};
    assert_int_equal(KIT_RUN(k, alter_reassignment, &c), ERR_NONE);
}

static void elect(struct kit *k)
{
    assert_int_equal(KIT_RUN(k, elect_leaders, &(struct elect_leaders){.partitions_count = -1}),
                     ERR_NONE);
}

/* Broker 1 leads, and broker 2 is preferred. */
static void begin(struct kit *k, int level)
{
    kit_init(k);
    kit_level(k, level);
    kit_brokers(k, 6);
    assert_int_equal(kit_topic_on(k, "t", "2", IDS(1, 2, 3), 3), ERR_NONE);
    MOVE(k, 2, 1, 3);
}

static struct alter_partition verdict_of(struct kit *k, int64_t verdict)
{
    struct image_partition p = *kit_partition(k, "t", 0);
    const struct image *img = kit_image(k);
    return (struct alter_partition){.node_id = p.leader,
                                    .broker_epoch = image_find_broker(img, p.leader)->epoch,
                                    .topic_id = img->topics[0]->id,
                                    .leader_epoch = p.leader_epoch,
                                    .partition_epoch = p.partition_epoch,
                                    .verdict = verdict};
}

static enum error_code tell(struct kit *k, int64_t verdict)
{
    struct alter_partition c = verdict_of(k, verdict);
    return KIT_RUN(k, alter_partition, &c);
}

TEST(only_the_verdict_of_this_handover_elects)
{
    struct kit k;
    begin(&k, LEVEL_NOW);
    assert_int_equal(tell(&k, HANDOVER_READY), ERR_INVALID_REQUEST);
    elect(&k);
    EXPECT(&k, 1, 2, 2, 1, 3);
    struct alter_partition late = verdict_of(&k, HANDOVER_READY);
    assert_int_equal(tell(&k, HANDOVER_STALLED), ERR_NONE);
    EXPECT(&k, 1, -1, 2, 1, 3);
    elect(&k);
    assert_int_equal(KIT_RUN(&k, alter_partition, &late), ERR_INVALID_UPDATE_VERSION);
    assert_int_equal(tell(&k, 99), ERR_INVALID_REQUEST);
    assert_int_equal(tell(&k, HANDOVER_READY), ERR_NONE);
    EXPECT(&k, 2, -1, 2, 1, 3);
    kit_deinit(&k);
}

TEST(a_sick_successor_ends_an_election)
{
    struct kit k;
    begin(&k, LEVEL_NOW);
    elect(&k);
    struct demote_broker c = {kit_broker(2),
                              {DEMOTION_UNREACHED, 1, SLICE("a cause"), SLICE_NULL, 0}};
    assert_int_equal(KIT_RUN(&k, demote_broker, &c), ERR_NONE);
    EXPECT(&k, 1, -1, 2, 1, 3);
    kit_deinit(&k);
}

TEST(a_successor_that_is_no_longer_preferred_ends_an_election)
{
    struct kit k;
    begin(&k, LEVEL_NOW);
    elect(&k);
    MOVE(&k, 1, 2, 3);
    EXPECT(&k, 1, -1, 1, 2, 3);
    kit_deinit(&k);
}

TEST(a_move_ends_however_its_handover_does)
{
    for (int way = 0; way <= HANDOVER_OVERDUE; way++) {
        struct kit k;
        begin(&k, LEVEL_NOW);
        MOVE(&k, 3, 2);
        EXPECT(&k, 1, 3, 3, 2, 1);
        assert_int_equal(KIT_FENCE(&k, 3), ERR_NONE);
        EXPECT(&k, 1, -1, 3, 2, 1);
        assert_int_equal(KIT_UNFENCE(&k, 3), ERR_NONE);
        assert_int_equal(kit_isr(&k, "t", IDS(1, 2, 3), 3), ERR_NONE);
        EXPECT(&k, 1, 3, 3, 2, 1);
        assert_int_equal(way == 0 ? KIT_FENCE(&k, 1) : tell(&k, way), ERR_NONE);
        EXPECT(&k, 3, -1, 3, 2);
        kit_deinit(&k);
    }
}

TEST(a_canceled_move_hands_back)
{
    struct kit k;
    begin(&k, LEVEL_NOW);
    MOVE(&k, 4, 5, 1);
    assert_int_equal(kit_isr(&k, "t", IDS(1, 2, 3, 4), 4), ERR_NONE);
    elect(&k);
    assert_int_equal(tell(&k, HANDOVER_READY), ERR_NONE);
    move(&k, nullptr, -1);
    EXPECT(&k, 4, 1, 1, 2, 3, 4, 5);
    assert_int_equal(tell(&k, HANDOVER_READY), ERR_NONE);
    EXPECT(&k, 1, -1, 1, 2, 3);
    kit_deinit(&k);
}

TEST(a_second_cancel_lets_the_move_back_go_on)
{
    for (int level = LEVEL_REPEATED_CANCELS - 1; level <= LEVEL_REPEATED_CANCELS; level++) {
        struct kit k;
        begin(&k, level);
        MOVE(&k, 4, 5, 1);
        assert_int_equal(kit_isr(&k, "t", IDS(1, 2, 3, 4), 4), ERR_NONE);
        elect(&k);
        assert_int_equal(tell(&k, HANDOVER_READY), ERR_NONE);
        for (int times = 0; times < 2; times++)
            move(&k, nullptr, -1);
        if (level == LEVEL_REPEATED_CANCELS) {
            assert_int_equal(kit_partition(&k, "t", 0)->removing_count, 2);
            assert_int_equal(tell(&k, HANDOVER_READY), ERR_NONE);
            EXPECT(&k, 1, -1, 1, 2, 3);
            MOVE(&k, 2, 3); /* this looks like a move back, but it can be canceled */
            move(&k, nullptr, -1);
            EXPECT(&k, 1, 2, 2, 3, 1);
        } else { /* all nodes must decide as the older ones do */
            assert_int_equal(kit_partition(&k, "t", 0)->replicas_count, 5);
        }
        assert_int_equal(kit_partition(&k, "t", 0)->removing_count, 0);
        kit_deinit(&k);
    }
}

TEST(a_canceled_move_also_hands_back_beside_slow_old_replicas)
{
    for (int32_t slow = 1; slow <= 3; slow += 2) {
        struct kit k;
        begin(&k, LEVEL_NOW);
        MOVE(&k, 4, 5, 6);
        assert_int_equal(kit_isr(&k, "t", IDS(1, 2, 3, 4, 5), 5), ERR_NONE);
        for (int32_t id = 1; id <= slow; id++) {
            struct demote_broker c = {kit_broker(id), {.kind = DEMOTION_SLOW}};
            assert_int_equal(KIT_RUN(&k, demote_broker, &c), ERR_NONE);
        }
        assert_int_equal(tell(&k, HANDOVER_READY), ERR_NONE);
        move(&k, nullptr, -1);
        EXPECT(&k, 4, -1, 2, 1, 3, 4, 5, 6);
        assert_int_equal(kit_isr(&k, "t", IDS(1, 2, 3, 4, 5), 5), ERR_NONE);
        assert_int_equal(tell(&k, HANDOVER_READY), ERR_NONE);
        EXPECT(&k, 2, -1, 2, 1, 3);
        kit_deinit(&k);
    }
}

enum successor { FOLLOWS, IS_SILENT, HANGS };

struct watch {
    struct overdue o;
    struct demotions d;
    int64_t now_ms;
};

/* Broker 2 is the successor. Returns after how long the controller has elected it, or -1. */
static int64_t watch_for(struct watch *w, struct kit *k, enum successor successor, int64_t ms)
{
    struct controller_effects fx = {0};
    int64_t began_ms = w->now_ms;
    w->d.session_timeout_ms = 90000;
    while (fx.commands.count == 0 && w->now_ms < began_ms + ms) {
        const struct image *img = kit_image(k);
        w->now_ms += 50;
        int64_t hung_ms = successor == HANGS ? w->now_ms - began_ms : 0;
        struct health_folder f = {.stalled_ms = hung_ms, .sync_age_ms = hung_ms};
        struct health_report r = {.folders = &f, .folders_count = 1};
        if (successor != IS_SILENT)
            (void)demotions_hear(&w->d, img, image_find_broker(img, 2), &r, w->now_ms);
        overdue_tick(&w->o, img, &w->d, w->now_ms, &fx);
    }
    FOR_EACH (command, fx.commands.items, fx.commands.count)
        assert_int_equal(kit_run(k, command), ERR_NONE);
    controller_effects_deinit(&fx);
    return kit_partition(k, "t", 0)->leader == 2 ? w->now_ms - began_ms : -1;
}

static void watch_end(struct watch *w, struct kit *k)
{
    overdue_deinit(&w->o);
    demotions_deinit(&w->d);
    kit_deinit(k);
}

static void expect_replaced(struct watch *w, struct kit *k, int64_t wait_ms)
{
    assert_in_range(watch_for(w, k, FOLLOWS, 2 * wait_ms), wait_ms, wait_ms + OVERDUE_LOOK_MS);
    EXPECT(k, 2, -1, 2, 1, 3);
    watch_end(w, k);
}

static void expect_replaced_after(int64_t wait_ms, bool has_queue)
{
    struct kit k;
    begin(&k, LEVEL_NOW);
    if (has_queue) {
        struct command_share share = {.topic_id = image_find_topic(kit_image(&k), SLICE("t"))->id};
        int slot = image_slot_of(SLICE("g"));
        struct put_shares c = {slot, kit_image(&k)->slots[slot].epoch, SLICE("g"), true, &share, 1};
        assert_int_equal(KIT_RUN(&k, put_shares, &c), ERR_NONE);
    }
    elect(&k);
    expect_replaced(&(struct watch){0}, &k, wait_ms);
}

static void begin_demoted(struct kit *k)
{
    begin(k, LEVEL_NOW);
    struct demote_broker c = {kit_broker(1), {.kind = DEMOTION_SLOW}};
    assert_int_equal(KIT_RUN(k, demote_broker, &c), ERR_NONE);
}

TEST(a_demoted_leader_has_only_a_short_time)
{
    struct kit k;
    begin_demoted(&k);
    expect_replaced(&(struct watch){0}, &k, OVERDUE_DEMOTED_MS);
}

TEST(the_time_of_a_leader_begins_anew_when_its_successor_returns)
{
    for (enum successor failed = IS_SILENT; failed <= HANGS; failed++) {
        struct kit k;
        struct watch w = {0};
        begin_demoted(&k);
        assert_int_equal(watch_for(&w, &k, FOLLOWS, 1000), -1);
        assert_int_equal(watch_for(&w, &k, failed, 20000), -1);
        expect_replaced(&w, &k, OVERDUE_DEMOTED_MS);
    }
}

TEST(a_leader_that_never_tells_is_replaced_whatever_its_successor_does)
{
    for (int way = 0; way < 4; way++) {
        struct kit k;
        struct watch w = {0};
        if (way < 2) {
            begin_demoted(&k);
        } else {
            begin(&k, LEVEL_NOW);
            elect(&k);
        }
        assert_in_range(watch_for(&w, &k, way % 2 ? IS_SILENT : HANGS, 2 * OVERDUE_MS), OVERDUE_MS,
                        OVERDUE_MS + OVERDUE_LOOK_MS);
        watch_end(&w, &k);
    }
}

TEST(a_demoted_leader_tries_again_if_its_successor_fetches_nothing)
{
    struct kit k;
    begin_demoted(&k);
    struct alter_partition late = verdict_of(&k, HANDOVER_OVERDUE);
    assert_int_equal(tell(&k, HANDOVER_STALLED), ERR_NONE);
    EXPECT(&k, 1, 2, 2, 1, 3);
    assert_int_equal(KIT_RUN(&k, alter_partition, &late), ERR_INVALID_UPDATE_VERSION);
    assert_int_equal(KIT_FENCE(&k, 2), ERR_NONE);
    EXPECT(&k, 1, 3, 2, 1, 3);
    kit_deinit(&k);
}

TEST(the_controller_replaces_a_leader_that_never_tells)
{
    expect_replaced_after(OVERDUE_MS, false);
    expect_replaced_after(OVERDUE_MS + HANDOVER_MEMBERS_MS_MAX + HANDOVER_STORE_MS, true);
}

TEST(a_lower_level_changes_the_leader_at_once)
{
    struct kit k;
    begin(&k, LEVEL_HANDOVERS - 1);
    elect(&k);
    EXPECT(&k, 2, -1, 2, 1, 3);
    MOVE(&k, 3, 1);
    EXPECT(&k, 3, -1, 3, 1);
    kit_deinit(&k);
}
