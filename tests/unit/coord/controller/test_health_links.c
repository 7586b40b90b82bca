/* Who is demoted for a link that is silent or loses packets. */
#include "tests/unit/coord/controller/health_kit.h"

KIT_TEST(the_time_in_which_a_broker_looks_for_a_new_controller_counts)
{
    struct world *w = *state;
    w->of[1].cut_ms[2] = w->now_ms;
    demotions_begin(&w->d, w->now_ms);
    w->now_ms += 1000;
    assert_string_equal(after(w, 1000 - STEP_MS), ",,");
    assert_string_equal(after(w, STEP_MS), ",unreached,");
}

KIT_TEST(a_link_is_not_silent_while_its_end_is_fenced)
{
    struct world *w = *state;
    assert_int_equal(KIT_FENCE(&w->k, 2), ERR_NONE);
    w->of[1].cut_ms[2] = w->now_ms;
    assert_string_equal(after(w, 10000), ",,");
    assert_int_equal(KIT_UNFENCE(&w->k, 2), ERR_NONE);
    assert_string_equal(after(w, 2000 - STEP_MS), ",,");
    assert_string_equal(after(w, STEP_MS), ",unreached,");
}

KIT_TEST(one_end_of_a_cut_link_gives_way)
{
    struct world *w = *state;
    w->of[1].cut_ms[2] = w->now_ms;
    assert_string_equal(after(w, 2000), ",unreached,");
    w->of[1].cut_ms[3] = w->now_ms;
    assert_string_equal(after(w, 10000), "stuck,,");
    w->of[1].cut_ms[3] = 0;
    w->of[2].cut_ms[1] = w->now_ms;
    assert_string_equal(after(w, 60000), "stuck,,");
}

KIT_TEST(a_link_that_is_cut_both_ways_costs_one_broker)
{
    struct world *w = *state;
    w->of[1].cut_ms[2] = w->of[2].cut_ms[1] = w->now_ms;
    assert_string_equal(after(w, 2000), ",stuck,");
    assert_string_equal(after(w, 60000), ",stuck,");
}

KIT_TEST(a_broker_that_nobody_reaches_is_blamed_although_another_has_lost_packets)
{
    struct world *w = *state;
    w->of[2].losses[1] = w->of[1].losses[2] = w->of[3].losses[2] = 2;
    w->of[1].cut_ms[3] = w->of[2].cut_ms[3] = w->now_ms;
    assert_string_equal(after(w, 2000), ",,unreached");
}

/* The other links to broker 2 are not known to be silent yet. */
KIT_TEST(the_packet_that_an_earlier_cut_has_lost_does_not_blame_a_broker)
{
    struct world *w = *state;
    w->of[1].losses[3] = w->of[3].losses[1] = 1;
    w->of[3].cut_ms[2] = w->now_ms;
    assert_string_equal(after(w, 2000 + STEP_MS), ",unreached,");
}

KIT_TEST(the_end_of_a_silent_link_that_keeps_losing_packets_is_blamed)
{
    struct world *w = *state;
    w->of[1].losses[3] = 2;
    w->of[3].cut_ms[2] = w->now_ms;
    assert_string_equal(after(w, 2000), ",,stuck");
}

KIT_TEST(a_few_lost_packets_do_not_shift_the_blame_to_the_other_end)
{
    struct world *w = *state;
    w->of[3].cut_ms[2] = w->now_ms;
    assert_string_equal(after(w, 2000 + STEP_MS), ",unreached,");
    w->of[1].losses[3] = 2;
    assert_string_equal(after(w, 10000), ",unreached,");
}

KIT_TEST(lost_packets_demote_the_broker_that_all_bad_links_share)
{
    struct world *w = *state;
    w->of[1].losses[2] = w->of[2].losses[1] = 6;
    assert_string_equal(after(w, 10000), ",,");
    w->of[3].losses[2] = 6;
    assert_string_equal(after(w, 3000), ",slow,");
}

/* Each letter is a broker. Links between different letters lose many packets, and those between two
 * 'c' have been cut once. Returns an 's' for each broker that is judged slow. */
static const char *judged_lossy(const char *brokers)
{
    static char judged[8];
    struct health_link links[7][7] = {0};
    struct health_broker all[7];
    int count = (int)strlen(brokers);
    for (int from = 0; from < count; from++) {
        all[from] = (struct health_broker){.node_id = from, .links = links[from]};
        for (int to = 0; to < count; to++) {
            int losses = brokers[from] != brokers[to] ? 3 : brokers[to] == 'c';
            if (to != from)
                links[from][all[from].links_count++] = (struct health_link){to, 0, (int8_t)losses};
        }
    }
    struct health_view view = {all, count, 2000, true};
    for (int i = 0; i < count; i++)
        judged[i] = health_judge(&view, &all[i]).kind == DEMOTION_SLOW ? 's' : '.';
    judged[count] = '\0';
    return judged;
}

TEST(lost_packets_demote_one_broker_but_never_a_site)
{
    assert_string_equal(judged_lossy("ab"), "..");
    assert_string_equal(judged_lossy("abb"), "s..");
    assert_string_equal(judged_lossy("abbbb"), "s....");
    assert_string_equal(judged_lossy("aabbb"), ".....");
}

TEST(an_earlier_cut_between_its_peers_does_not_hide_a_lossy_broker)
{
    assert_string_equal(judged_lossy("acc"), "s..");
    assert_string_equal(judged_lossy("accc"), "s...");
}
