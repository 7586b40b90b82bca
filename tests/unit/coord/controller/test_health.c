/* Who is demoted for its disks or its metadata, when, and for how long. */
#include "proto/base/rng.h"
#include "tests/unit/coord/controller/health_kit.h"

KIT_TEST(a_broker_waits_longer_each_time_also_with_a_new_controller)
{
    struct world *w = *state;
    for (int64_t wait_ms = 5000; wait_ms <= 20000; wait_ms *= 2) {
        w->of[2].full = true;
        assert_string_equal(after(w, 1000), ",stuck,");
        assert_true(slice_equals_text(broker(w, 2)->demotion.cause,
                                      "the disk of the log folder /a is full"));
        w->of[2].full = false;
        demotions_begin(&w->d, w->now_ms);
        assert_string_equal(after(w, DEMOTION_WAIT_MS), ",stuck,");
        /* As a slow one, it joins each ISR that has no other follower. */
        if (wait_ms > DEMOTION_WAIT_MS)
            assert_string_equal(after(w, wait_ms - DEMOTION_WAIT_MS), ",slow,");
        assert_string_equal(after(w, STEP_MS), ",,");
    }
    pass(w, DEMOTION_FORGET_MS);
    assert_false(w->of[1].advice.measure);
    w->of[2].full = true;
    pass(w, STEP_MS);
    assert_int_equal(broker(w, 2)->demotion.count, 1);
}

KIT_TEST(a_demotion_lasts_until_a_new_controller_can_have_found_its_cause)
{
    struct world *w = *state;
    w->d.session_timeout_ms = 9000;
    for (int slow = 0; slow < 2; slow++) { /* a slow folder is found sooner */
        w->of[1].cut_ms[2] = w->now_ms;
        w->of[2] = (struct harm){.two_folders = true, .sync_us = slow * 500000};
        assert_string_equal(after(w, 13000), ",unreached,");
        demotions_begin(&w->d, w->now_ms);
        for (int i = 0; i < 30; i++) {
            assert_string_equal(after(w, 1000), ",unreached,");
            assert_true(slice_is_null(broker(w, 2)->demotion.partitions));
        }
        w->of[1].cut_ms[2] = w->of[2].sync_us = 0;
        assert_string_equal(after(w, 15000), ",,");
    }
}

KIT_TEST(a_long_session_keeps_no_recovered_broker_out_of_an_isr_without_a_follower)
{
    struct world *w = *state;
    w->d.session_timeout_ms = 9000;
    w->of[1].hung_ms = w->now_ms;
    assert_string_equal(after(w, 13000), "stuck,,");
    w->of[1].hung_ms = 0;
    assert_string_equal(after(w, DEMOTION_WAIT_MS - STEP_MS), "stuck,,");
    assert_string_equal(after(w, STEP_MS), "slow,,");
    assert_string_equal(after(w, 10000 - STEP_MS), "slow,,");
    assert_string_equal(after(w, STEP_MS), ",,");
}

KIT_TEST(a_recovered_broker_that_fails_again_is_demoted_as_before)
{
    struct world *w = *state;
    const char *const recovered[] = {",,", ",slow,", ",slow,"};
    FOR_EACH (then, recovered, 3) {
        w->of[1].cut_ms[2] = w->now_ms;
        assert_string_equal(after(w, 3000), ",unreached,");
        assert_true(broker(w, 2)->demotion.fails_over);
        assert_true(slice_equals_text(broker(w, 2)->demotion.cause, "broker 1 cannot reach it"));
        w->of[1].cut_ms[2] = 0;
        assert_string_equal(after(w, STEP_MS), ",unreached,");
        assert_false(broker(w, 2)->demotion.fails_over);
        assert_string_equal(after(w, DEMOTION_WAIT_MS - STEP_MS), *then);
    }
}

KIT_TEST(a_disk_that_is_slow_between_its_hangs_stays_stuck)
{
    struct world *w = *state;
    for (int i = 0; i < 5; i++) {
        w->of[1] = (struct harm){.hung_ms = w->now_ms};
        assert_string_equal(after(w, 2000), "stuck,,");
        w->of[1] = (struct harm){.sync_us = 400000};
        assert_string_equal(after(w, 2500), "stuck,,");
    }
    assert_string_equal(after(w, 2500), "slow,,");
    assert_int_equal(broker(w, 1)->demotion.count, 1);
}

KIT_TEST(only_a_leader_that_cannot_hand_over_is_failed_over)
{
    struct world *w = *state;
    w->of[1].cut_ms[2] = w->of[1].cut_ms[3] = w->now_ms;
    assert_string_equal(after(w, 3000), "stuck,,");
    assert_false(broker(w, 1)->demotion.fails_over);
    w->of[1] = (struct harm){.full = true};
    assert_string_equal(after(w, 3000), "stuck,,");
    assert_false(broker(w, 1)->demotion.fails_over);
    w->of[1] = (struct harm){.hung_ms = w->now_ms};
    assert_string_equal(after(w, 2000), "stuck,,");
    assert_true(broker(w, 1)->demotion.fails_over);
}

KIT_TEST(a_disk_that_is_slow_only_while_replicas_are_copied_demotes_nobody)
{
    struct world *w = *state;
    int copied = 0;
    for (int i = 0; i < 100; i++) {
        copied += !w->of[1].advice.pauses;
        w->of[1].sync_us = w->of[1].advice.pauses ? 0 : 400000;
        assert_string_equal(after(w, 1000), ",,");
        assert_false(w->of[2].advice.pauses);
    }
    assert_true(copied >= 33);
    w->of[1].sync_us = 400000;
    assert_string_equal(after(w, 4000), "slow,,");
    assert_false(w->of[1].advice.pauses); /* it did not help, and moves have to end */
}

KIT_TEST(a_hung_folder_counts_but_not_one_large_sync)
{
    struct world *w = *state;
    w->of[1].large_ms = w->now_ms - 7000;
    w->of[3].hung_ms = w->now_ms;
    assert_string_equal(after(w, 1750), ",,");
    assert_string_equal(after(w, STEP_MS), ",,stuck");
    assert_string_equal(after(w, 10000), ",,stuck");
    w->of[1].large_ms = 0;
    assert_string_equal(after(w, 60000), ",,stuck");
    assert_false(broker(w, 3)->fenced);
}

KIT_TEST(one_call_that_never_ends_counts_unless_the_peers_have_one_too)
{
    struct world *w = *state;
    w->of[1].large_ms = w->of[2].large_ms = w->of[3].large_ms = w->now_ms;
    assert_string_equal(after(w, 60000), ",,");
    w->of[1].large_ms = w->of[2].large_ms = w->of[3].large_ms = 0;
    assert_string_equal(after(w, 5000), ",,");
    w->of[2].large_ms = w->now_ms;
    assert_string_equal(after(w, 20000 - STEP_MS), ",,");
    assert_string_equal(after(w, STEP_MS), ",stuck,");
}

KIT_TEST(the_long_calls_of_peers_put_no_demotion_of_a_hung_disk_off)
{
    struct world *w = *state;
    w->of[1].large_ms = w->of[2].large_ms = w->now_ms;
    assert_string_equal(after(w, 600000), ",,");
    w->of[3].hung_ms = w->now_ms;
    assert_string_equal(after(w, 2000), ",,stuck");
}

KIT_TEST(a_peer_that_is_stuck_for_another_reason_can_share_a_hang)
{
    struct world *w = *state;
    w->of[1].full = w->of[2].full = true;
    assert_string_equal(after(w, 1000), "stuck,stuck,");
    w->of[1] = w->of[2] = w->of[3] = (struct harm){.hung_ms = w->now_ms};
    pass(w, 3000);
    w->of[1].hung_ms = w->of[2].hung_ms = 0;
    assert_string_equal(after(w, 1000), "stuck,stuck,");
}

KIT_TEST(a_broker_with_a_full_folder_is_failed_over_only_for_a_hang_of_its_own)
{
    struct world *w = *state;
    w->of[1] = (struct harm){.two_folders = true, .second_full = true};
    assert_string_equal(after(w, 3000), "stuck,,");
    w->of[1].hung_ms = w->of[2].hung_ms = w->of[3].hung_ms = w->now_ms;
    for (int controller = 0; controller < 2; controller++) {
        assert_string_equal(after(w, 5000), "stuck,,");
        assert_false(broker(w, 1)->demotion.fails_over);
        assert_int_equal(demotion_of(kit_image(&w->k), kit_uuid('T', 1), 1, 1), DEMOTION_NONE);
        demotions_begin(&w->d, w->now_ms);
    }
    w->of[2].hung_ms = w->of[3].hung_ms = 0;
    pass(w, 2000 + STEP_MS);
    assert_true(broker(w, 1)->demotion.fails_over);
    assert_int_equal(demotion_of(kit_image(&w->k), kit_uuid('T', 1), 1, 1), DEMOTION_STUCK);
}

KIT_TEST(a_disk_that_hung_alone_stays_stuck_when_the_others_follow)
{
    struct world *w = *state;
    w->of[1].hung_ms = w->now_ms;
    assert_string_equal(after(w, 2000), "stuck,,");
    w->of[2].hung_ms = w->of[3].hung_ms = w->now_ms;
    for (int controller = 0; controller < 2; controller++) {
        assert_string_equal(after(w, 20000), "stuck,,");
        assert_true(broker(w, 1)->demotion.fails_over);
        w->of[1].hung_ms = w->now_ms; /* one sync has ended */
        demotions_begin(&w->d, w->now_ms);
    }
}

KIT_TEST(a_full_broker_that_applies_no_metadata_is_fenced_whatever_its_peers_do)
{
    struct world *w = *state;
    w->of[1].full = w->of[2].full = w->of[3].full = true;
    pass(w, 1000);
    w->of[1].stale = true;
    pass(w, 2500 + w->d.lease_ms);
    assert_true(broker(w, 1)->fenced);
}

KIT_TEST(a_harm_of_all_or_most_demotes_nobody)
{
    struct world *w = *state;
    w->of[1].sync_us = w->of[2].sync_us = 500000;
    assert_string_equal(after(w, 20000), ",,");
    for (int32_t id = 1; id <= BROKERS; id++) {
        w->of[id].hung_ms = w->now_ms;
        for (int32_t to = 1; to <= BROKERS; to++)
            w->of[id].losses[to] = to != id ? 8 : 0;
        pass(w, STEP_MS);
    }
    w->of[1].stale = true;
    assert_string_equal(after(w, 60000), ",,");
}

KIT_TEST(the_last_disk_to_end_a_shared_hang_gets_some_time)
{
    struct world *w = *state;
    const int64_t hangs_ms[] = {1750, 5000, 600000};
    FOR_EACH (hang_ms, hangs_ms, 3) {
        w->of[1].hung_ms = w->of[2].hung_ms = w->of[3].hung_ms = w->now_ms;
        assert_string_equal(after(w, *hang_ms), ",,");
        w->of[1].hung_ms = w->of[2].hung_ms = 0;
        demotions_begin(&w->d, w->now_ms); /* it holds for a new controller, too */
        assert_string_equal(after(w, 1500), ",,");
        assert_string_equal(after(w, 500), ",,stuck");
        w->of[3].hung_ms = 0;
        assert_string_equal(after(w, 30000), ",,");
    }
}

KIT_TEST(a_shared_hang_also_counts_just_after_a_longer_one)
{
    struct world *w = *state;
    w->of[1].hung_ms = w->of[2].hung_ms = w->of[3].hung_ms = w->now_ms;
    assert_string_equal(after(w, 4000), ",,");
    w->of[1].hung_ms = w->of[2].hung_ms = w->of[3].hung_ms = w->now_ms;
    assert_string_equal(after(w, 1500), ",,");
    w->of[1].hung_ms = w->of[2].hung_ms = 0;
    assert_string_equal(after(w, 1250), ",,");
    assert_string_equal(after(w, 500), ",,stuck");
}

static int64_t steps_ms(struct rng *rng, int64_t up_to_ms)
{
    return STEP_MS * (int64_t)rng_below(rng, (uint64_t)(up_to_ms / STEP_MS) + 1);
}

/* All disks hang, or have one long call. Each goes on a little later, but none takes twice as
 * long as another. */
static void share_a_standstill(struct world *w, struct rng *rng)
{
    bool hangs = rng_below(rng, 4) != 0;
    int64_t began_ms = w->now_ms, shared_ms = STEP_MS + steps_ms(rng, hangs ? 5000 : 50000);
    int64_t late_ms_max = MIN(shared_ms - STEP_MS, (int64_t)1500), lasts_ms[BROKERS + 1];
    for (int32_t id = 1; id <= BROKERS; id++)
        lasts_ms[id] = shared_ms + steps_ms(rng, late_ms_max);
    for (int64_t ms = 0; ms <= shared_ms + late_ms_max; ms += STEP_MS) {
        for (int32_t id = 1; id <= BROKERS; id++)
            *(hangs ? &w->of[id].hung_ms : &w->of[id].large_ms) = ms < lasts_ms[id] ? began_ms : 0;
        assert_null(strstr(after(w, STEP_MS), "stuck"));
    }
}

KIT_TEST(no_row_of_shared_standstills_fails_a_broker_over_or_hides_a_hung_disk)
{
    struct world *w = *state;
    struct rng rng;
    rng_init(&rng, 1);
    for (int row = 0; row < 300; row++) {
        for (int i = 0; i < 4; i++) {
            share_a_standstill(w, &rng);
            pass(w, steps_ms(&rng, 1000));
        }
        int32_t id = 1 + (int32_t)rng_below(&rng, BROKERS);
        w->of[id].hung_ms = w->now_ms;
        pass(w, 2750); /* it may count as slow first, and commands are a second apart */
        assert_int_equal(broker(w, id)->demotion.kind, DEMOTION_STUCK);
        w->of[id].hung_ms = 0;
        assert_null(strstr(after(w, DEMOTION_WAIT_MS + STEP_MS), "stuck"));
    }
}

KIT_TEST(an_earlier_or_short_standstill_of_a_peer_puts_no_demotion_off)
{
    struct world *w = *state;
    w->of[1].hung_ms = w->now_ms;
    assert_string_equal(after(w, 600000), "stuck,,");
    w->of[1].hung_ms = 0;
    w->of[3].hung_ms = w->now_ms;
    assert_string_equal(after(w, 750), "stuck,,");
    w->of[2].hung_ms = w->now_ms;
    assert_string_equal(after(w, 750), "stuck,,");
    w->of[2].hung_ms = 0;
    assert_string_equal(after(w, 500), "stuck,,stuck");
}

KIT_TEST(a_peer_that_stands_still_again_and_again_hides_no_hang_for_long)
{
    struct world *w = *state;
    for (int ms = 0; ms < 15000; ms += STEP_MS) {
        if (ms % 2250 == 0)
            w->of[2].hung_ms = w->now_ms;
        if (ms % 2250 == 1750)
            w->of[2].hung_ms = 0;
        if (ms == 10000)
            w->of[1].hung_ms = w->now_ms;
        pass(w, STEP_MS);
    }
    assert_int_equal(broker(w, 1)->demotion.kind, DEMOTION_STUCK);
}

KIT_TEST(a_full_disk_is_not_quicker_than_any_other)
{
    struct world *w = *state;
    w->of[1].sync_us = w->of[2].sync_us = w->of[3].sync_us = 30000;
    w->of[1].full = w->of[2].full = true;
    assert_string_equal(after(w, 20000), "stuck,stuck,");
    w->of[2] = (struct harm){0};
    assert_string_equal(after(w, 20000), "stuck,,slow");
}

KIT_TEST(old_measurements_of_peers_only_raise_a_suspicion)
{
    struct world *w = *state;
    w->of[1].sync_us = 50000;
    w->of[2].sync_age_ms = 60000;
    assert_string_equal(after(w, 20000), ",,");
    assert_true(w->of[2].advice.measure);
    w->of[2].sync_age_ms = 0;
    assert_string_equal(after(w, 2750), ",,");
    assert_string_equal(after(w, STEP_MS), "slow,,");
}

KIT_TEST(single_measurements_neither_hide_slowness_nor_prolong_it)
{
    struct world *w = *state;
    for (int i = 0; i < 24; i++) {
        w->of[1].sync_us = i % 8 == 7 ? 0 : 500000;
        pass(w, STEP_MS);
    }
    assert_string_equal(after(w, 0), "slow,,");
    for (int i = 0; i < 24; i++) {
        w->of[1].sync_us = i % 8 == 7 ? 500000 : 0;
        pass(w, STEP_MS);
    }
    assert_string_equal(after(w, 0), ",,");
}

KIT_TEST(syncs_that_are_under_way_on_busy_peers_hide_no_slow_disk)
{
    struct world *w = *state;
    w->of[1].sync_us = 50000;
    for (int i = 0; i < 240; i++) {
        w->of[2].hung_ms = w->of[3].hung_ms = 0;
        w->of[2 + i % 2].hung_ms = w->now_ms + STEP_MS - i % 25; /* 0 to 24 ms at its report */
        assert_string_equal(after(w, STEP_MS), i < 11 ? ",," : "slow,,");
    }
}

KIT_TEST(a_disk_that_is_slow_most_of_the_time_stays_demoted)
{
    struct world *w = *state;
    int paused = 0;
    for (int i = 0; i < 240; i++) {
        w->of[1].sync_us = i % 20 < 14 ? 500000 : 0;
        assert_string_equal(after(w, STEP_MS), i < 11 ? ",," : "slow,,");
    }
    for (int i = 0; i < 240; i++) {
        w->of[1].sync_us = i % 20 < 14 ? 500000 : 0;
        assert_string_equal(after(w, STEP_MS), "slow,,");
        paused += w->of[1].advice.pauses;
    }
    assert_int_equal(paused, 0); /* its drain goes on */
}

KIT_TEST(a_disk_that_was_good_enough_before_its_demotion_is_so_afterwards)
{
    struct world *w = *state;
    const struct harm usual = {.sync_us = 20000};
    w->of[1] = usual;
    assert_string_equal(after(w, 60000), ",,");
    w->of[1].sync_us = 500000;
    assert_string_equal(after(w, 4000), "slow,,");
    w->of[1] = usual;
    assert_string_equal(after(w, DEMOTION_WAIT_MS + STEP_MS), ",,");
    w->of[1].full = true;
    assert_string_equal(after(w, 1000), "stuck,,");
    w->of[1] = usual;
    assert_string_equal(after(w, 2 * DEMOTION_WAIT_MS + STEP_MS), ",,");
}

KIT_TEST(slow_moments_that_demote_nobody_keep_nobody_demoted)
{
    struct world *w = *state;
    for (int demotions = 0; demotions < 4; demotions++) {
        for (int i = 0; i < 400; i++) {
            w->of[1].sync_us = i % 20 < 12 ? 0 : 500000;
            pass(w, STEP_MS);
        }
        assert_string_equal(after(w, 0), ",,");
        assert_int_equal(w->ends, demotions);
        assert_string_equal(after(w, 4000), "slow,,");
    }
}

KIT_TEST(a_disk_that_is_slow_only_while_it_leads_is_tried_ever_more_seldom)
{
    struct world *w = *state;
    for (int ms = 0; ms < 3600000; ms += STEP_MS) {
        w->of[1].sync_us = broker(w, 1)->demotion.kind == DEMOTION_NONE ? 26000 : 24000;
        pass(w, STEP_MS);
    }
    assert_in_range(w->ends, 7, 12);
}

KIT_TEST(the_judging_of_slowness_can_be_off)
{
    struct world *w = *state;
    w->d.judges_slowness = false;
    w->of[1].sync_us = 500000;
    w->of[2].losses[1] = w->of[2].losses[3] = 10;
    assert_string_equal(after(w, 20000), ",,");
    assert_false(w->of[1].advice.measure);
}

KIT_TEST(one_of_two_folders_is_demoted_alone_until_the_metadata_stands_still)
{
    struct world *w = *state;
    w->of[1] = (struct harm){.two_folders = true, .hung_ms = w->now_ms};
    assert_string_equal(after(w, 2500), "stuck,,");
    assert_int_equal(demotion_of(kit_image(&w->k), kit_uuid('T', 1), 0, 1), DEMOTION_STUCK);
    assert_int_equal(demotion_of(kit_image(&w->k), kit_uuid('T', 1), 1, 1), DEMOTION_NONE);
    w->of[1].stale = true;
    pass(w, 1000);
    assert_true(broker(w, 1)->fenced);
    assert_int_equal(demotion_of(kit_image(&w->k), kit_uuid('T', 1), 1, 1), DEMOTION_STUCK);
}

/* A report lists only partition 0. */
static enum demotion_kind of_other_folder(struct world *w)
{
    return demotion_of(kit_image(&w->k), kit_uuid('T', 1), 1, 1);
}

KIT_TEST(slowness_has_to_last_also_beside_a_folder_that_hangs)
{
    struct world *w = *state;
    w->of[1] = (struct harm){.two_folders = true, .hung_ms = w->now_ms};
    assert_string_equal(after(w, 2500), "stuck,,");
    for (int i = 0; i < 48; i++) {
        w->of[1].second_sync_us = i % 12 == 0 ? 30000 : 0;
        pass(w, STEP_MS);
        assert_int_equal(of_other_folder(w), DEMOTION_NONE);
    }
    assert_int_equal(w->commands, 1);
    w->of[1].second_sync_us = 500000;
    pass(w, 3000 + STEP_MS);
    assert_int_equal(of_other_folder(w), DEMOTION_STUCK);
}

KIT_TEST(a_folder_is_neither_listed_nor_avoided_before_its_slowness_has_lasted)
{
    struct world *w = *state;
    w->of[1] = (struct harm){.two_folders = true, .sync_us = 500000};
    assert_string_equal(after(w, 2000), ",,");
    assert_int_equal(w->of[1].advice.folders, 0);
    assert_string_equal(after(w, 1500), "slow,,");
    assert_int_equal(w->of[1].advice.folders, health_folder_bit(0));
}

KIT_TEST(the_wait_of_one_folder_puts_off_no_demotion_of_the_others)
{
    struct world *w = *state;
    w->of[1] = (struct harm){.two_folders = true, .full = true};
    assert_string_equal(after(w, 3000), "stuck,,");
    w->of[1].full = false;
    w->of[2].cut_ms[1] = w->of[3].cut_ms[1] = w->now_ms;
    pass(w, 2000 + STEP_MS);
    assert_true(demotion_fails_over(kit_image(&w->k), kit_uuid('T', 1), 1, 1));
    assert_string_equal(after(w, DEMOTION_WAIT_MS - 2000 - STEP_MS), "unreached,,");
}

KIT_TEST(each_folder_waits_before_it_returns_also_with_a_new_controller)
{
    struct world *w = *state;
    w->of[1] = (struct harm){.two_folders = true, .full = true};
    for (int i = 0; i < 10; i++) {
        w->of[1].second_full = true;
        pass(w, 1000);
        w->of[1].second_full = false;
        if (i == 5)
            demotions_begin(&w->d, w->now_ms);
        pass(w, DEMOTION_WAIT_MS - STEP_MS);
    }
    assert_int_equal(w->commands, 1);
    pass(w, 1000);
    assert_int_equal(of_other_folder(w), DEMOTION_NONE);
    assert_string_equal(after(w, 0), "stuck,,");
}

KIT_TEST(a_new_controller_releases_none_of_several_demoted_folders)
{
    struct world *w = *state;
    w->of[1] = (struct harm){
        .two_folders = true, .third_folder = true, .full = true, .second_sync_us = 500000};
    assert_string_equal(after(w, 5000), "stuck,,");
    demotions_begin(&w->d, w->now_ms);
    pass(w, STEP_MS);
    for (int i = 0; i < 40; i++) {
        pass(w, STEP_MS);
        assert_int_equal(w->of[1].advice.folders, health_folder_bit(0) | health_folder_bit(1));
    }
}

KIT_TEST(a_silence_releases_no_folder_of_a_broker_that_is_still_unreached)
{
    struct world *w = *state;
    w->of[1] = (struct harm){.two_folders = true, .full = true};
    w->of[2].cut_ms[1] = w->of[3].cut_ms[1] = w->now_ms;
    pass(w, 3000);
    w->of[1].silent = true;
    pass(w, 2 * DEMOTION_WAIT_MS);
    w->of[1].silent = false;
    for (int i = 0; i < 40; i++) {
        pass(w, STEP_MS);
        assert_int_equal(of_other_folder(w), DEMOTION_STUCK);
    }
}

KIT_TEST(a_cause_that_was_repaired_gives_way_to_one_that_lasts)
{
    struct world *w = *state;
    w->of[1].full = true;
    w->of[1].cut_ms[2] = w->of[1].cut_ms[3] = w->now_ms;
    assert_string_equal(after(w, 5000), "stuck,,");
    w->of[1].full = false;
    assert_string_equal(after(w, 1000), "stuck,,");
    assert_true(slice_equals_text(broker(w, 1)->demotion.cause, "it cannot reach broker 2"));
}

KIT_TEST(a_short_silence_makes_no_shared_hang_the_brokers_own)
{
    struct world *w = *state;
    w->of[1] = (struct harm){.two_folders = true, .second_full = true};
    w->of[1].hung_ms = w->of[2].hung_ms = w->of[3].hung_ms = w->now_ms;
    pass(w, 3000);
    w->of[2].cut_ms[1] = w->now_ms;
    pass(w, 500);
    w->of[2].cut_ms[1] = 0;
    assert_string_equal(after(w, 3000), "stuck,,");
    assert_int_equal(of_other_folder(w), DEMOTION_NONE);
}

KIT_TEST(a_folder_that_was_full_makes_no_shared_hang_the_brokers_own)
{
    struct world *w = *state;
    w->of[1] = (struct harm){.two_folders = true, .second_full = true};
    assert_string_equal(after(w, 3000), "stuck,,");
    w->of[1].second_full = false;
    w->of[1].hung_ms = w->of[2].hung_ms = w->of[3].hung_ms = w->now_ms;
    assert_string_equal(after(w, 3000), "stuck,,");
    assert_false(broker(w, 1)->demotion.fails_over);
    assert_string_equal(after(w, 3000), ",,");
}

KIT_TEST(a_full_folder_hides_no_hang_that_the_others_only_follow)
{
    struct world *w = *state;
    w->of[1] = (struct harm){.two_folders = true, .second_full = true, .hung_ms = w->now_ms};
    assert_string_equal(after(w, 3000), "stuck,,");
    w->of[2].hung_ms = w->of[3].hung_ms = w->now_ms;
    assert_string_equal(after(w, 20000), "stuck,,");
    assert_true(broker(w, 1)->demotion.fails_over);
    assert_int_equal(of_other_folder(w), DEMOTION_STUCK);
}

KIT_TEST(a_broker_that_applies_no_metadata_is_fenced_when_its_last_lease_has_ended)
{
    struct world *w = *state;
    w->of[3].stale = true;
    assert_string_equal(after(w, 2250), ",,stuck");
    for (int64_t ms = STEP_MS; ms < w->d.lease_ms; ms += STEP_MS) {
        assert_false(broker(w, 3)->fenced);
        pass(w, STEP_MS);
        assert_true(w->of[3].advice.stale && w->of[3].advice.lease_age_ms >= w->d.lease_ms);
    }
    assert_true(broker(w, 3)->fenced);
}

KIT_TEST(a_broker_that_is_always_behind_but_goes_on_is_not_stale)
{
    struct world *w = *state;
    w->of[3].lacked = 1;
    for (int i = 0; i < 20; i++) {
        assert_int_equal(KIT_UNFENCE(&w->k, 1), ERR_NONE); /* any entry */
        assert_string_equal(after(w, 1000), ",,");
    }
}

KIT_TEST(lost_commands_are_repeated_each_second_until_they_are_applied)
{
    struct world *w = *state;
    w->loses_commands = w->of[3].stale = true;
    assert_string_equal(after(w, 2000 + 3000), ",,");
    assert_int_equal(w->commands, 3 * 2); /* a demotion and a fence */
    w->loses_commands = false;
    assert_string_equal(after(w, 10000), ",,stuck");
    assert_int_equal(w->commands, 4 * 2);
}

KIT_TEST(the_last_report_of_a_silent_broker_counts_neither_then_nor_later)
{
    struct world *w = *state;
    w->of[3] = (struct harm){.sync_us = 500000, .stale = true};
    pass(w, STEP_MS);
    w->of[3].silent = true;
    assert_string_equal(after(w, 10000), ",,");
    w->of[3] = (struct harm){.stale = true};
    assert_string_equal(after(w, 1000), ",,");
}

KIT_TEST(a_broker_is_not_judged_while_it_stops_or_starts)
{
    struct world *w = *state;
    w->of[2].full = w->of[3].full = true;
    assert_int_equal(KIT_SHUTDOWN(&w->k, 2), ERR_NONE);
    report(w, 3); /* of its former process */
    assert_int_equal(KIT_FENCE(&w->k, 3), ERR_NONE);
    assert_int_equal(kit_register(&w->k, 3, 2, -1, nullptr), ERR_NONE);
    assert_string_equal(after(w, 10000), ",,");
    assert_int_equal(KIT_UNFENCE(&w->k, 3), ERR_NONE);
    assert_string_equal(after(w, STEP_MS), ",,stuck");
}

KIT_TEST(a_slow_broker_that_has_recovered_says_so_while_it_waits)
{
    struct world *w = *state;
    for (int times = 1; times <= 2; times++) {
        w->of[1].sync_us = 500000;
        assert_string_equal(after(w, 4000), "slow,,");
        assert_int_equal(w->ends, times - 1);
        w->of[1].sync_us = 0;
        assert_string_equal(after(w, DEMOTION_WAIT_MS), times == 1 ? ",," : "slow,,");
    }
    assert_true(
        slice_equals_text(broker(w, 1)->demotion.cause,
                          "it has failed before, and must stay well for longer to lead again"));
}

KIT_TEST(a_slow_disk_costs_one_command_however_its_times_scatter)
{
    struct world *w = *state;
    for (int i = 0; i < 60; i++) {
        w->of[1].sync_us = 500000 + i * 1000;
        pass(w, STEP_MS);
    }
    assert_string_equal(after(w, 0), "slow,,");
    assert_int_equal(w->commands, 1);
}

KIT_TEST(a_folder_is_demoted_only_when_its_partitions_are_listed)
{
    struct world *w = *state;
    w->of[1] = (struct harm){.two_folders = true, .full = true};
    assert_string_equal(after(w, 2 * STEP_MS), ",,"); /* the second answer asks for the list */
    assert_string_equal(after(w, STEP_MS), "stuck,,");
}

KIT_TEST(a_broker_is_silent_while_a_folder_hangs_that_is_not_demoted_alone)
{
    struct world *w = *state;
    w->of[2] = (struct harm){.two_folders = true, .hung_ms = w->now_ms};
    w->of[3].silent = true;
    pass(w, 1000);
    assert_int_equal(demotions_silent_ms(&w->d, 1, w->now_ms), 0);
    assert_int_equal(demotions_silent_ms(&w->d, 2, w->now_ms), 1000);
    assert_int_equal(demotions_silent_ms(&w->d, 3, w->now_ms), 1000);
    assert_string_equal(after(w, 2000), ",stuck,");
    assert_int_equal(demotions_silent_ms(&w->d, 2, w->now_ms), 0);
}

/* An epoch is the index of a log entry, which may have several commands. */
KIT_TEST(brokers_that_registered_in_one_entry_are_told_apart)
{
    struct world *w = *state;
    kit_image(&w->k)->brokers[1]->epoch = broker(w, 1)->epoch;
    w->of[2].full = true;
    assert_string_equal(after(w, 1000), ",stuck,");
}
