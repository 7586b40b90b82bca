/* Share groups: members, epochs, the assignor, and their share-partitions in the metadata. */
#include "tests/unit/coord/metadata/metadata_kit.h"

#include "coord/groups/share/group_share.h"
#include "coord/image/image_shares.h"
#include "coord/image/resource_config.h"
#include "proto/base/rng.h"
#include "tests/unit/invariants.h"

#define GROUP SLICE("g")
constexpr int SESSION_MS = 45000;
constexpr int BEAT_MS = 5000;
constexpr int MEMBERS_MAX = 24;

struct world {
    struct kit kit;
    struct group_share g;
    struct group_share_event e;
    bool changed;
    int32_t epochs[MEMBERS_MAX];
    struct partition_set has[MEMBERS_MAX]; /* as the members were told */
    int32_t interval_ms;
};

static int world_new(void **state)
{
    struct world *w = *state = mem_zalloc(sizeof(*w));
    kit_init(&w->kit);
    kit_level(&w->kit, LEVEL_NOW);
    kit_brokers(&w->kit, 1);
    group_share_init(&w->g);
    w->e = (struct group_share_event){GROUP,   nullptr, 1000000,     SESSION_MS,
                                      BEAT_MS, 0,       MEMBERS_MAX, false};
    return 0;
}

static int world_free(void **state)
{
    struct world *w = *state;
    FOR_EACH (set, w->has, MEMBERS_MAX)
        partition_set_deinit(set);
    group_share_deinit(&w->g);
    kit_deinit(&w->kit);
    free(w);
    return 0;
}

static struct uuid id_of(struct world *w, const char *topic)
{
    return image_find_topic(kit_image(&w->kit), slice_from_text(topic))->id;
}

static struct put_group slot_of(struct world *w)
{
    int slot = image_slot_of(GROUP);
    return (struct put_group){slot, kit_image(&w->kit)->slots[slot].epoch, GROUP, SLICE_NULL};
}

static enum error_code put(struct world *w, bool reset, struct command_share share)
{
    struct put_group to = slot_of(w);
    return KIT_RUN(&w->kit, put_shares,
                   &(struct put_shares){to.slot, to.slot_epoch, GROUP, reset, &share, 1});
}

static const struct image_share *row(struct world *w, const char *topic, int32_t partition)
{
    return image_find_share(kit_image(&w->kit), GROUP, id_of(w, topic), partition);
}

/* Sends a heartbeat, and creates what the group asks for. `topics` is "a,b" or NULL. */
static enum error_code beat_as(struct world *w, int member, int32_t epoch, const char *topics)
{
    char id[16];
    struct slice names[8], rest = slice_from_text(topics);
    struct group_effects fx;
    struct partition_set wanted = {0};
    snprintf(id, sizeof(id), "m%d", member);
    struct group_share_heartbeat in = {w,          slice_from_text(id), epoch, SLICE_NULL,
                                       SLICE("c"), SLICE("/h"),         names, topics ? 0 : -1};
    while (slice_next(&rest, ',', &names[MAX(in.topics_count, 0)]))
        in.topics_count++;
    group_effects_init(&fx);
    w->e.img = kit_image(&w->kit);
    group_share_heartbeat(&w->g, &in, &w->e, &fx, &wanted);
    assert_int_equal(fx.replies.count, 1);
    struct group_reply reply = fx.replies.items[0];
    w->changed = fx.changed;
    w->interval_ms = reply.beat.interval_ms;
    if (reply.err == ERR_NONE)
        w->epochs[member] = reply.beat.epoch;
    if (reply.beat.has_assignment || reply.beat.epoch < 0)
        vec_clear(&w->has[member]);
    FOR_EACH (p, reply.beat.partitions, reply.beat.partitions_count)
        vec_push(&w->has[member], *p);
    FOR_EACH (p, wanted.items, wanted.count)
        assert_int_equal(put(w, false, (struct command_share){p->topic, p->index, 0, p->epoch}), 0);
    partition_set_deinit(&wanted);
    group_effects_deinit(&fx);
    return reply.err;
}

static void beat(struct world *w, int member)
{
    assert_int_equal(beat_as(w, member, w->epochs[member], nullptr), ERR_NONE);
}

static void settle(struct world *w)
{
    for (int i = 0; i < 2 * MEMBERS_MAX; i++)
        if (w->epochs[i % MEMBERS_MAX] > 0)
            beat(w, i % MEMBERS_MAX);
}

#define KIT_TEST(name) TEST_WITH(name, world_new, world_free)

KIT_TEST(partitions_come_once_their_state_exists_and_without_a_long_wait)
{
    struct world *w = *state;
    w->e.assignment_interval_ms = 1000;
    assert_int_equal(kit_topic(&w->kit, "a", 3, 1), ERR_NONE);
    assert_int_equal(beat_as(w, 0, 0, "a,missing"), ERR_NONE);
    assert_int_equal(w->has[0].count, 0);
    assert_in_range(w->interval_ms, 1, 200);
    beat(w, 0);
    assert_int_equal(w->has[0].count, 3);
    assert_int_equal(w->interval_ms, BEAT_MS);
    beat(w, 0);
    assert_false(w->changed);
    assert_int_equal(beat_as(w, 1, 0, "a"), ERR_NONE);
    assert_in_range(w->interval_ms, 1000, 1200);
    w->e.now_ms += w->interval_ms;
    beat(w, 1);
    assert_true(w->has[1].count > 0);
}

KIT_TEST(added_partitions_begin_at_zero_and_deleted_topics_go)
{
    struct world *w = *state;
    assert_int_equal(kit_topic(&w->kit, "a", 1, 1), ERR_NONE);
    assert_int_equal(beat_as(w, 0, 0, "a"), ERR_NONE);
    settle(w);
    assert_int_equal(KIT_RUN(&w->kit, create_partitions,
                             &(struct create_partitions){SLICE("a"), 2, nullptr, -1}),
                     ERR_NONE);
    settle(w);
    assert_int_equal(w->has[0].count, 2);
    assert_int_equal(row(w, "a", 0)->start_offset, SHARE_START_UNSET);
    assert_int_equal(row(w, "a", 1)->start_offset, 0);

    int count;
    assert_int_equal(KIT_RUN(&w->kit, delete_topic, &(struct delete_topic){id_of(w, "a")}), 0);
    assert_null(image_shares_of(kit_image(&w->kit), GROUP, &count));
    settle(w);
    assert_int_equal(w->has[0].count, 0);
    assert_int_equal(kit_topic(&w->kit, "a", 1, 1), ERR_NONE);
    settle(w);
    assert_int_equal(w->has[0].count, 1);
    assert_int_equal(row(w, "a", 0)->start_offset, 0);
}

KIT_TEST(state_epochs_never_repeat)
{
    struct world *w = *state;
    assert_int_equal(kit_topic(&w->kit, "a", 1, 1), ERR_NONE);
    struct command_share share = {id_of(w, "a"), 0, 2, 7};
    assert_int_equal(put(w, false, share), ERR_NONE);
    int64_t epoch = row(w, "a", 0)->epoch;
    share.start_offset = 9;
    assert_int_equal(put(w, false, share), ERR_NONE);
    assert_int_equal(row(w, "a", 0)->epoch, epoch);
    assert_int_equal(row(w, "a", 0)->start_offset, 7);
    assert_int_equal(put(w, true, share), ERR_NONE);
    assert_true(row(w, "a", 0)->epoch > epoch);
    assert_int_equal(row(w, "a", 0)->start_offset, 9);
    epoch = row(w, "a", 0)->epoch;

    struct put_group gone = slot_of(w);
    struct delete_shares stale = {gone.slot, gone.slot_epoch - 1, GROUP, &share.topic_id, 1};
    assert_int_equal(KIT_RUN(&w->kit, delete_shares, &stale), ERR_NOT_COORDINATOR);
    assert_int_equal(KIT_RUN(&w->kit, put_group, &gone), ERR_NONE);
    assert_null(row(w, "a", 0));
    assert_int_equal(put(w, false, share), ERR_NONE);
    assert_true(row(w, "a", 0)->epoch > epoch);
    share.partition = 1;
    assert_int_equal(put(w, true, share), ERR_NONE);
    assert_null(row(w, "a", 1));
}

KIT_TEST(wrong_epochs_are_fenced_and_a_lost_answer_is_repeated)
{
    struct world *w = *state;
    w->e.size_max = 1;
    assert_int_equal(kit_topic(&w->kit, "a", 2, 1), ERR_NONE);
    assert_int_equal(beat_as(w, 0, 0, "a"), ERR_NONE);
    int32_t before = w->epochs[0];
    beat(w, 0);
    vec_clear(&w->has[0]);
    assert_int_equal(beat_as(w, 0, before, nullptr), ERR_NONE);
    assert_int_equal(w->has[0].count, 2);
    assert_int_equal(beat_as(w, 0, w->epochs[0] + 1, nullptr), ERR_FENCED_MEMBER_EPOCH);
    assert_int_equal(beat_as(w, 1, 1, nullptr), ERR_UNKNOWN_MEMBER_ID);
    assert_int_equal(beat_as(w, 1, -1, nullptr), ERR_UNKNOWN_MEMBER_ID);
    assert_int_equal(beat_as(w, 1, 0, "a"), ERR_GROUP_MAX_SIZE_REACHED);
    assert_false(w->changed);
    assert_int_equal(beat_as(w, 0, 0, "a"), ERR_NONE);
}

KIT_TEST(silent_members_are_removed_and_the_others_get_their_partitions)
{
    struct world *w = *state;
    struct group_effects fx;
    assert_int_equal(kit_topic(&w->kit, "a", 4, 1), ERR_NONE);
    for (int i = 0; i < 2; i++)
        assert_int_equal(beat_as(w, i, 0, "a"), ERR_NONE);
    settle(w);
    w->e.now_ms += SESSION_MS - 1;
    beat(w, 0);
    assert_int_equal(group_share_deadline(&w->g), ++w->e.now_ms);
    group_effects_init(&fx);
    assert_int_equal(group_share_tick(&w->g, &w->e, &fx), 1);
    assert_true(fx.changed);
    group_effects_deinit(&fx);
    beat(w, 0);
    assert_int_equal(w->has[0].count, 4);
}

/* Returns how many of the members' partitions are new. */
static size_t spread_check(struct world *w, size_t partitions, const struct partition_set *before)
{
    size_t members = w->g.members.count, least = SIZE_MAX, most = 0, moved = 0;
    size_t holders[40] = {0};
    for (int i = 0; i < MEMBERS_MAX; i++) {
        if (w->epochs[i] <= 0)
            continue;
        least = MIN(least, w->has[i].count);
        most = MAX(most, w->has[i].count);
        FOR_EACH (p, w->has[i].items, w->has[i].count) {
            holders[p->index]++;
            moved += partition_set_find(&before[i], p->topic, p->index) == nullptr;
        }
    }
    assert_true(least >= 1 && most - least <= 1);
    FOR_EACH (count, holders, partitions)
        assert_int_equal(*count, (members + partitions - 1) / partitions);
    return moved;
}

KIT_TEST(every_partition_has_enough_members_and_few_move)
{
    for (size_t partitions = 1; partitions <= 40; partitions += 1 + partitions / 8) {
        struct world *w = *state;
        struct partition_set before[MEMBERS_MAX] = {0};
        struct rng rng;
        rng_init(&rng, partitions);
        assert_int_equal(kit_topic(&w->kit, "a", (int32_t)partitions, 1), ERR_NONE);
        for (int step = 0; step < 200; step++) {
            int i = (int)rng_below(&rng, MEMBERS_MAX);
            bool joins = w->epochs[i] <= 0;
            assert_int_equal(beat_as(w, i, joins ? 0 : -1, "a"), ERR_NONE);
            settle(w);
            size_t members = w->g.members.count;
            size_t moved = members > 0 ? spread_check(w, partitions, before) : 0;
            if (joins && members <= partitions)
                assert_int_equal(moved, w->has[i].count);
            for (int k = 0; k < MEMBERS_MAX; k++)
                partition_set_copy(&before[k], &w->has[k]);
        }
        FOR_EACH (set, before, MEMBERS_MAX)
            partition_set_deinit(set);
        world_free(state);
        world_new(state);
    }
}

KIT_TEST(wide_assignments_are_bounded_and_leave_no_partition_to_one_member)
{
    struct world *w = *state;
    int holders[200] = {0};
    w->e.wide = true;
    assert_int_equal(kit_topic(&w->kit, "a", 200, 1), ERR_NONE);
    assert_int_equal(kit_topic(&w->kit, "b", 1, 1), ERR_NONE);
    assert_int_equal(beat_as(w, 0, 0, "b"), ERR_NONE);
    for (int i = 1; i < MEMBERS_MAX; i++) {
        assert_int_equal(beat_as(w, i, 0, "a"), ERR_NONE);
        settle(w);
        assert_int_equal(w->has[0].count, 1);
        assert_int_equal(w->has[1].count, MIN(200, SHARE_WIDE_MAX / (i + 1)));
    }
    FOR_EACH (set, w->has + 1, MEMBERS_MAX - 1)
        FOR_EACH (p, set->items, set->count)
            holders[p->index]++;
    FOR_EACH (count, holders, 200)
        assert_in_range(*count, 8, 12);
}

KIT_TEST(members_get_only_their_own_topics)
{
    struct world *w = *state;
    assert_int_equal(kit_topic(&w->kit, "a", 1, 1), ERR_NONE);
    assert_int_equal(kit_topic(&w->kit, "b", 3, 1), ERR_NONE);
    assert_int_equal(beat_as(w, 0, 0, "a"), ERR_NONE);
    assert_int_equal(beat_as(w, 1, 0, "b,a,b"), ERR_NONE);
    settle(w);
    assert_int_equal(w->has[0].count, 1);
    assert_int_equal(w->has[1].count, 4);
    assert_int_equal(beat_as(w, 1, w->epochs[1], "b"), ERR_NONE);
    assert_int_equal(w->has[1].count, 3);
}

KIT_TEST(another_coordinator_goes_on_without_a_new_epoch)
{
    struct world *w = *state;
    struct buffer blob = {0};
    int64_t time_ms;
    assert_int_equal(kit_topic(&w->kit, "a", 3, 1), ERR_NONE);
    for (int i = 0; i < 12; i++)
        assert_int_equal(beat_as(w, i, 0, "a"), ERR_NONE);
    settle(w);
    group_share_encode(&w->g, 5, &blob);
    for (size_t size = 0; size <= blob.size; size++) {
        group_share_deinit(&w->g);
        group_share_init(&w->g);
        int rc = group_share_decode(&w->g, slice_of(blob.data, size), w->e.now_ms, &time_ms);
        assert_int_equal(rc == 0, size == blob.size);
    }
    for (int i = 0; i < 12; i++) {
        beat(w, i);
        assert_false(w->changed);
    }
    buffer_deinit(&blob);
}

KIT_TEST(durations_are_read_as_in_iso_8601)
{
    static const char *const WRONG[] = {"P",    "PT",    "P1H", "PT1D",  "PT1S1M",  "PT1.5H",
                                        "P1DT", "PT-1S", "1H",  "PT1H ", "PT1HT1M", "PTS"};
    assert_int_equal(share_reset_duration_ms(SLICE("by_duration:P1DT2H3M4.5S")), 93784500);
    assert_int_equal(share_reset_duration_ms(SLICE("by_duration:pt0s")), 0);
    assert_int_equal(share_reset_duration_ms(SLICE("by_duration:P7D")), 604800000);
    FOR_EACH (wrong, WRONG, ARRAY_COUNT(WRONG)) {
        char text[64];
        snprintf(text, sizeof(text), "by_duration:%s", *wrong);
        assert_int_equal(share_reset_duration_ms(slice_from_text(text)), -1);
    }
}

KIT_TEST(the_invariant_notices_a_member_without_its_target)
{
    struct world *w = *state;
    struct group_share *g = &w->g;
    assert_int_equal(kit_topic(&w->kit, "a", 2, 1), ERR_NONE);
    assert_int_equal(beat_as(w, 0, 0, "a"), ERR_NONE);
    assert_int_equal(beat_as(w, 1, 0, "a"), ERR_NONE);
    settle(w);
    struct group_share_member *m = g->members.items;
    ASSERT_BREAKS(group_share_invariant(g, GROUP_FIELDS), g->assignment_epoch, 0);
    ASSERT_BREAKS(group_share_invariant(g, GROUP_WITH_MEMBERS), m[0].assigned.count, 0);
    ASSERT_BREAKS(group_share_invariant(g, GROUP_WITH_MEMBERS), m[0].id, m[1].id);
}
