/* When a demoted broker has a lease. */
#include "tests/unit/coord/controller/health_kit.h"

static bool has_no_lease(const struct world *w, int32_t id)
{
    return w->of[id].advice.lease_age_ms >= w->d.session_timeout_ms;
}

KIT_TEST(a_demoted_broker_gets_no_new_lease_until_it_knows_it)
{
    struct world *w = *state;
    w->of[3].full = w->of[3].stale = true;
    for (int64_t ms = 0; ms <= 1000; ms += STEP_MS) {
        assert_string_equal(after(w, STEP_MS), ",,stuck");
        assert_int_equal(w->of[3].advice.lease_age_ms, ms);
    }
    demotions_begin(&w->d, w->now_ms);
    pass(w, STEP_MS);
    assert_true(has_no_lease(w, 3));
    w->of[3].stale = false;
    assert_string_equal(after(w, STEP_MS), ",,stuck");
    assert_int_equal(w->of[3].advice.lease_age_ms, 0);
}

KIT_TEST(a_broker_that_is_failed_over_loses_its_lease_at_once)
{
    struct world *w = *state;
    w->of[1].cut_ms[3] = w->now_ms;
    assert_string_equal(after(w, 2000), ",,unreached");
    w->of[3].stale = true;
    pass(w, STEP_MS);
    assert_true(has_no_lease(w, 3));
}

KIT_TEST(a_broker_that_knows_its_demotion_has_a_lease_although_it_lags)
{
    struct world *w = *state;
    w->of[2].lacked = 1;
    w->of[3].full = true;
    assert_string_equal(after(w, 500), ",,stuck");
    assert_int_equal(w->of[2].advice.lease_age_ms, 0);
    assert_int_equal(kit_topic(&w->k, "later", 1, 1), ERR_NONE);
    w->of[3].lacked = 1;
    pass(w, STEP_MS);
    assert_int_equal(w->of[3].advice.lease_age_ms, 0);
}

KIT_TEST(to_know_an_earlier_demotion_gives_no_lease_in_the_next_one)
{
    struct world *w = *state;
    w->of[3].full = true;
    assert_string_equal(after(w, 1000), ",,stuck");
    w->of[3].full = false;
    assert_string_equal(after(w, 10000), ",,");
    w->of[3].full = true;
    assert_string_equal(after(w, STEP_MS), ",,stuck");
    w->of[3].lacked = 1;
    pass(w, STEP_MS);
    assert_int_equal(w->of[3].advice.lease_age_ms, STEP_MS);
}

KIT_TEST(the_next_process_of_a_stale_broker_gets_a_lease_at_once)
{
    struct world *w = *state;
    w->of[3].stale = true;
    pass(w, 4000);
    assert_true(has_no_lease(w, 3));
    w->of[3].stale = false;
    assert_int_equal(kit_register(&w->k, 3, 2, -1, nullptr), ERR_NONE);
    assert_int_equal(KIT_UNFENCE(&w->k, 3), ERR_NONE);
    report(w, 3); /* before the next tick */
    assert_int_equal(w->of[3].advice.lease_age_ms, 0);
}

/* --- Recalls --- */

KIT_TEST(a_broker_that_fails_over_has_no_lease_until_it_knows_that)
{
    struct world *w = *state;
    w->of[2].hung_ms = w->now_ms;
    assert_string_equal(after(w, 2000 - STEP_MS), ",,");
    assert_false(has_no_lease(w, 2));
    assert_string_equal(after(w, STEP_MS), ",stuck,");
    assert_true(has_no_lease(w, 2));
    w->of[2].lacked = 1;
    pass(w, STEP_MS);
    report(w, 2);
    assert_true(has_no_lease(w, 2));
    w->of[2].lacked = 0;
    report(w, 2);
    assert_false(has_no_lease(w, 2));
}

KIT_TEST(the_lease_of_an_older_broker_has_to_run_out_before_it_fails_over)
{
    struct world *w = *state;
    w->of[2] = (struct harm){.hung_ms = w->now_ms, .is_older = true};
    assert_string_equal(after(w, 2000 - STEP_MS + w->d.lease_ms - STEP_MS), ",,");
    assert_string_equal(after(w, STEP_MS), ",stuck,");
}

KIT_TEST(a_recall_lasts_while_its_command_may_take_effect)
{
    struct world *w = *state;
    w->of[2].hung_ms = w->now_ms;
    w->loses_commands = true;
    pass(w, 2000);
    w->of[2].hung_ms = 0;
    assert_string_equal(after(w, 2000), ",,");
    assert_true(has_no_lease(w, 2));
    w->loses_commands = false;
    assert_string_equal(after(w, 2000), ",stuck,");
    assert_false(has_no_lease(w, 2));
    assert_string_equal(after(w, DEMOTION_WAIT_MS), ",,");
}

KIT_TEST(a_broker_that_gets_no_lease_back_for_lack_of_roles_is_fenced)
{
    struct world *w = *state;
    w->of[2].keeps_roles = true;
    pass(w, 5000);
    assert_false(image_find_broker(kit_image(&w->k), 2)->fenced);
    (void)demotions_recall(&w->d, 2, w->now_ms);
    demotions_recall_end(&w->d, kit_image(&w->k), 2);
    pass(w, 2000);
    assert_true(image_find_broker(kit_image(&w->k), 2)->fenced);
}
