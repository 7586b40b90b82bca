/* Members of a streams group: their tasks, epochs, commits and timeouts. */
#include "streams_kit.h"

#include "proto/base/rng.h"
#include "tests/unit/invariants.h"

constexpr int SEEDS = 60;
constexpr int STEPS = 300;

/* A word count: the second of its two subtopologies has a store. */
static struct streams_kit *counting(int32_t partitions, int threads, int32_t standbys)
{
    struct streams_kit *k = sk_new("<in >r; ~r +s", threads);
    k->config.standbys = standbys;
    sk_topic(k, "in", partitions);
    sk_topic(k, "r", partitions);
    sk_topic(k, "s", partitions);
    return k;
}

static void expect_balanced(const struct streams_kit *k, int end, int active, int standby)
{
    int standby_found = 0, active_found = 0;
    for (int i = 0; i < end; i++) {
        assert_in_range(sk_count(k, i, TASK_ACTIVE), active / end, (active + end - 1) / end);
        active_found += sk_count(k, i, TASK_ACTIVE);
        standby_found += sk_count(k, i, TASK_STANDBY);
    }
    assert_int_equal(active_found, active);
    assert_int_equal(standby_found, standby);
}

TEST(a_new_member_takes_only_its_share_from_the_others)
{
    struct streams_kit *k = counting(12, 1, 0);
    struct partition_set before[6] = {0};
    for (int count = 1; count <= 6; count++) {
        sk_settle(k, 0, count);
        expect_balanced(k, count, 24, 0);
        for (int i = 0; i < count; i++) {
            assert_true(i == count - 1 || partition_set_contains(&before[i], &k->members[i].has));
            partition_set_copy(&before[i], &k->members[i].has);
        }
    }
    FOR_EACH (set, before, 6)
        partition_set_deinit(set);
    sk_free(k);
}

TEST(a_second_process_gets_work_although_the_first_has_enough_threads)
{
    struct streams_kit *k = counting(2, 4, 0);
    sk_settle(k, 0, 4);
    sk_settle(k, 0, 8);
    int second = 0;
    for (int i = 4; i < 8; i++)
        second += sk_count(k, i, TASK_ACTIVE);
    assert_int_equal(second, 2);
    sk_free(k);
}

TEST(standby_tasks_are_for_stores_and_in_other_processes)
{
    struct streams_kit *k = counting(4, 2, 2);
    sk_settle(k, 0, 2);
    expect_balanced(k, 2, 8, 0);
    sk_settle(k, 0, 4);
    expect_balanced(k, 4, 8, 4);
    sk_settle(k, 0, 8);
    expect_balanced(k, 8, 8, 8);
    k->config.standbys = 1;
    sk_settle(k, 0, 8);
    expect_balanced(k, 8, 8, 4);
    sk_free(k);
}

TEST(a_task_of_a_lost_member_goes_to_its_standby)
{
    struct streams_kit *k = sk_new("<in +s", 1);
    k->config.standbys = 1;
    sk_topic(k, "in", 4);
    sk_settle(k, 0, 4);
    struct set_partition lost = k->members[3].has.items[0];
    int heir = 0;
    while (!partition_set_find(&k->members[heir].has, task_key(TASK_STANDBY, 0), lost.index))
        heir++;
    assert_int_equal(sk_send(k, 3, CONSUMER_EPOCH_LEAVE), ERR_NONE);
    sk_beat(k, heir); /* it does not have to close the standby task first */
    assert_non_null(partition_set_find(&k->members[heir].has, lost.topic, lost.index));
    sk_settle(k, 0, 3);
    sk_free(k);
}

TEST(after_a_restart_tasks_go_where_their_stores_are)
{
    struct streams_kit *k = sk_new("<in +s", 1);
    struct streams_group_heartbeat_task_offset stores[] = {
        {SLICE("0"), 2, 50}, {SLICE("0"), 2, 900}, {SLICE("0"), 0, 10}};
    k->config.initial_delay_ms = 3000;
    sk_topic(k, "in", 3);
    sk_topic(k, "s", 3);
    for (int i = 0; i < 3; i++) {
        k->members[i].offset = &stores[i];
        sk_beat(k, i);
        assert_string_equal(sk_statuses(k),
                            "5: Assignment delayed due to the configured initial rebalance delay.");
        assert_int_equal(k->members[i].has.count, 0);
    }
    sk_pass(k, 3000);
    sk_settle(k, 0, 3);
    assert_int_equal(k->members[1].has.items[0].index, 2);
    assert_int_equal(k->members[2].has.items[0].index, 0);
    sk_free(k);
}

static enum error_code commit(struct streams_kit *k, int i, int32_t epoch, const char *topic,
                              int32_t partition)
{
    struct command_offset row = {.topic = slice_from_text(topic), .partition = partition};
    struct commit_offsets c = {.offsets = &row, .offsets_count = 1};
    return streams_group_check_commit(&k->g, slice_from_text(k->members[i].id), epoch, true, &c);
}

TEST(an_older_epoch_commits_only_for_tasks_that_it_has_kept_since)
{
    struct streams_kit *k = counting(2, 1, 0);
    sk_settle(k, 0, 1);
    int32_t first = k->members[0].epoch;
    sk_settle(k, 0, 2); /* partition 1 goes to the second member */
    assert_int_equal(commit(k, 0, first, "r", 0), ERR_NONE);
    assert_int_equal(commit(k, 0, first, "r", 1), ERR_STALE_MEMBER_EPOCH);
    assert_int_equal(commit(k, 0, first, "other", 0), ERR_STALE_MEMBER_EPOCH);
    assert_int_equal(sk_send(k, 1, CONSUMER_EPOCH_LEAVE), ERR_NONE);
    sk_settle(k, 0, 1);
    sk_failover(k);
    assert_int_equal(commit(k, 0, first, "in", 0), ERR_NONE);
    assert_int_equal(commit(k, 0, first, "in", 1), ERR_STALE_MEMBER_EPOCH);
    assert_int_equal(commit(k, 0, k->members[0].epoch, "in", 1), ERR_NONE);
    assert_int_equal(commit(k, 0, k->members[0].epoch + 1, "in", 1), ERR_STALE_MEMBER_EPOCH);
    assert_int_equal(commit(k, 1, first, "in", 1), ERR_UNKNOWN_MEMBER_ID);
    sk_free(k);
}

TEST(a_member_that_keeps_its_tasks_is_removed_after_its_rebalance_timeout)
{
    struct streams_kit *k = counting(2, 1, 0);
    sk_settle(k, 0, 1);
    k->members[0].keeps = true;
    for (int64_t ms = 0; ms < SK_REBALANCE_MS; ms += 5000) {
        sk_beat(k, 1);
        sk_beat(k, 0);
        assert_int_equal(k->members[1].has.count, 0);
        sk_pass(k, 5000);
    }
    assert_int_equal(sk_send(k, 0, k->members[0].epoch), ERR_UNKNOWN_MEMBER_ID);
    sk_forget(&k->members[0]);
    sk_settle(k, 1, 2);
    assert_int_equal(k->members[1].has.count, 4);
    sk_free(k);
}

TEST(a_static_member_comes_back_to_its_tasks_without_a_new_epoch)
{
    struct streams_kit *k = counting(4, 1, 0);
    struct partition_set had = {0};
    k->config.size_max = 2;
    k->members[0].instance = k->members[2].instance = "i";
    strcpy(k->members[2].process, k->members[0].process);
    sk_settle(k, 0, 2);
    partition_set_copy(&had, &k->members[0].has);
    int32_t epoch = k->g.epoch;
    assert_int_equal(sk_send(k, 3, 0), ERR_GROUP_MAX_SIZE_REACHED);
    assert_int_equal(sk_send(k, 2, 0), ERR_UNRELEASED_INSTANCE_ID);
    assert_int_equal(sk_send(k, 0, CONSUMER_EPOCH_LEAVE_STATIC), ERR_NONE);
    sk_failover(k);
    sk_beat(k, 2);
    assert_true(partition_set_equal(&had, &k->members[2].has));
    assert_int_equal(k->g.epoch, epoch);
    assert_int_equal(sk_send(k, 0, epoch), ERR_FENCED_INSTANCE_ID);
    partition_set_deinit(&had);
    sk_free(k);
}

TEST(endpoints_are_sent_when_they_change_also_by_a_new_coordinator)
{
    struct streams_kit *k = counting(4, 2, 1);
    for (int i = 0; i < 4; i++)
        k->members[i].port = (uint16_t)(80 + i / 2);
    sk_settle(k, 0, 4);
    assert_int_equal(k->out.partitions_by_user_endpoint_count, -1);
    assert_int_equal(sk_send(k, 3, CONSUMER_EPOCH_LEAVE), ERR_NONE);
    sk_failover(k);
    sk_beat(k, 0);
    assert_int_equal(k->out.partitions_by_user_endpoint_count, 2);
    sk_settle(k, 0, 3);
    k->members[0].endpoints_epoch = 0;
    sk_beat(k, 0);
    int active = 0, standby = 0;
    FOR_EACH (e, k->out.partitions_by_user_endpoint, 2) {
        FOR_EACH (t, e->active_partitions, e->active_partitions_count)
            active += t->partitions_count;
        FOR_EACH (t, e->standby_partitions, e->standby_partitions_count)
            standby += t->partitions_count;
    }
    assert_int_equal(active, 8);
    assert_int_equal(standby, 4);
    sk_free(k);
}

TEST(a_request_to_shut_down_holds_until_all_have_left)
{
    struct streams_kit *k = counting(1, 1, 0);
    sk_settle(k, 0, 2);
    k->members[0].stops = true;
    assert_int_equal(sk_send(k, 0, CONSUMER_EPOCH_LEAVE), ERR_NONE);
    sk_failover(k);
    sk_beat(k, 1);
    assert_int_equal(k->out.status[0].status_code, STREAMS_SHUTDOWN);
    sk_pass(k, SK_SESSION_MS);
    sk_beat(k, 2);
    assert_string_equal(sk_statuses(k), "");
    sk_free(k);
}

TEST(epochs_begin_again_before_they_overflow)
{
    struct streams_kit *k = counting(2, 1, 0);
    sk_settle(k, 0, 1);
    k->g.epoch = INT32_MAX - 1;
    sk_settle(k, 0, 1);
    sk_beat(k, 1);
    assert_int_equal(k->members[1].has.count, 0);
    assert_int_equal(sk_send(k, 0, k->members[0].epoch), ERR_FENCED_MEMBER_EPOCH);
    sk_forget(&k->members[0]);
    sk_settle(k, 0, 2);
    expect_balanced(k, 2, 4, 0);
    sk_free(k);
}

TEST(a_damaged_state_is_refused_or_is_a_group)
{
    struct streams_kit *k = counting(2, 1, 1);
    k->members[0].port = 80;
    sk_settle(k, 0, 2);
    struct consumer_event event = sk_event(k);
    for (size_t i = 0; i < 2 * k->stored.size; i++) {
        struct streams_group g;
        struct streams_group_describe_group out = {0};
        int64_t time_ms;
        bool cut = i >= k->stored.size;
        size_t at = i % k->stored.size;
        streams_group_init(&g);
        k->stored.data[at] ^= 0x15;
        int rc = streams_group_decode(&g, slice_of(k->stored.data, cut ? at : k->stored.size),
                                      &event, &time_ms);
        k->stored.data[at] ^= 0x15;
        assert_true(rc == -EBADMSG || (rc == 0 && !cut));
        streams_group_describe(&g, event.img, &k->arena, &out);
        streams_group_deinit(&g);
    }
    sk_free(k);
}

/* A client stops its tasks when it is refused, and before its session can have ended. */
static void step(struct streams_kit *k, struct rng *rng, int members)
{
    int i = (int)rng_below(rng, (uint64_t)members);
    struct sk_member *m = &k->members[i];
    uint64_t what = rng_below(rng, 100);
    m->deaf = rng_below(rng, 5) == 0;
    m->keeps = rng_below(rng, 3) == 0;
    if (what < 80) {
        if (sk_send(k, i, m->epoch) != ERR_NONE)
            sk_forget(m);
    } else if (what < 85) {
        bool is_member = map_find(&k->g.members, slice_from_text(m->id)) != nullptr;
        int32_t epoch = m->instance != nullptr ? CONSUMER_EPOCH_LEAVE_STATIC : CONSUMER_EPOCH_LEAVE;
        assert_int_equal(sk_send(k, i, epoch), is_member ? ERR_NONE : ERR_UNKNOWN_MEMBER_ID);
    } else if (what < 89) {
        sk_failover(k);
    } else if (what < 91) {
        k->config.standbys = (int32_t)rng_below(rng, 3);
    } else {
        sk_pass(k, (int64_t)rng_below(rng, SK_SESSION_MS / 3));
        FOR_EACH (other, k->members, members)
            if (map_find(&k->g.members, slice_from_text(other->id)) == nullptr)
                sk_forget(other);
    }
    m->deaf = m->keeps = false;
}

TEST(no_task_runs_twice_whatever_is_lost_and_the_group_settles)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct rng rng;
        rng_init(&rng, seed);
        int threads = 1 + (int)rng_below(&rng, 3), members = 2 + (int)rng_below(&rng, 8);
        int32_t partitions = 1 + (int32_t)rng_below(&rng, 9);
        struct streams_kit *k = counting(partitions, threads, 1);
        k->config.assignment_interval_ms = (int32_t)rng_below(&rng, 2) * 1000;
        k->members[0].instance = "i";
        k->members[1].port = 80;
        print_message("seed %d\n", (int)seed);
        for (int n = 0; n < STEPS; n++) {
            step(k, &rng, members);
            sk_check(k);
        }
        k->config.assignment_interval_ms = 0;
        k->now_ms += 1000;
        for (int i = 0; i < members; i++)
            if (sk_send(k, i, k->members[i].epoch) != ERR_NONE)
                sk_forget(&k->members[i]);
        k->now_ms += 1000;
        sk_settle(k, 0, members);
        int32_t copies = MIN(k->config.standbys, (members + threads - 1) / threads - 1);
        expect_balanced(k, members, 2 * partitions, copies * partitions);
        sk_free(k);
    }
}

TEST(the_invariant_notices_an_active_task_with_two_owners)
{
    struct streams_kit *k = counting(2, 1, 0);
    struct streams_group *g = &k->g;
    ASSERT_BREAKS(streams_group_invariant(g, GROUP_FIELDS), g->stopper, SLICE("gone"));
    sk_settle(k, 0, 2);
    struct streams_member *m[2];
    int count = 0;
    MAP_FOR_EACH (entry, &g->members)
        m[count++] = entry->value;
    ASSERT_BREAKS(streams_group_invariant(g, GROUP_FIELDS), g->assignment_epoch, g->epoch + 1);
    ASSERT_BREAKS(streams_group_invariant(g, GROUP_WITH_MEMBERS), m[0]->revoking, m[1]->assigned);
    sk_free(k);
}
