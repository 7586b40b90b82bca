/* The controller finds the majority's time. */
#include "balance_kit.h"

#include "coord/controller/clocks.h"

constexpr int64_t WALL_MS = INT64_C(1700000000000);
constexpr int64_t MONTH_MS = INT64_C(30) * 24 * 3600 * 1000;
constexpr int SILENT = -2;

/* The vote at now_ms, after broker i + 1 told walls_ms[i]. */
static struct clock_vote vote_of(int brokers, const int64_t *walls_ms, int64_t now_ms)
{
    struct kit k;
    struct clocks c = {0};
    kit_init(&k);
    kit_brokers(&k, brokers);
    for (int i = 0; i < brokers; i++)
        if (walls_ms[i] != SILENT)
            clocks_hear(&c, i + 1, walls_ms[i], now_ms);
    struct clock_vote vote = clocks_vote(&c, kit_image(&k), now_ms);
    clocks_deinit(&c);
    kit_deinit(&k);
    return vote;
}

#define VOTE(now_ms, ...)                                                                          \
    vote_of((int)(sizeof((int64_t[]){__VA_ARGS__}) / sizeof(int64_t)), (int64_t[]){__VA_ARGS__},   \
            now_ms)

TEST(most_clocks_decide)
{
    assert_int_equal(VOTE(5, WALL_MS).wall_ms, WALL_MS);
    assert_int_equal(VOTE(5, WALL_MS + 9, WALL_MS).clocks, 2);
    assert_int_equal(VOTE(5, WALL_MS + MONTH_MS, WALL_MS, WALL_MS + 9).wall_ms, WALL_MS);
    assert_int_equal(VOTE(5, WALL_MS, 0, WALL_MS + 9).wall_ms, WALL_MS);
    assert_int_equal(VOTE(5, WALL_MS, INT64_MAX, WALL_MS).wall_ms, WALL_MS);
    assert_int_equal(VOTE(5, WALL_MS, WALL_MS + MONTH_MS).clocks, 0);
    assert_int_equal(VOTE(5, WALL_MS, 0, WALL_MS + MONTH_MS).clocks, 0);
}

TEST(silent_brokers_count_for_a_while_and_older_ones_never)
{
    assert_int_equal(VOTE(5, WALL_MS, SILENT, SILENT).clocks, 0);
    assert_int_equal(VOTE(5, WALL_MS, WALL_MS, SILENT).clocks, 2);
    assert_int_equal(VOTE(CLOCKS_SILENCE_MS, WALL_MS, SILENT, SILENT).clocks, 1);
    assert_int_equal(VOTE(5, CLOCK_NOT_TOLD, WALL_MS, CLOCK_NOT_TOLD).clocks, 1);
}

TEST(the_clock_of_a_stopped_broker_goes_on_for_a_while)
{
    struct kit k;
    struct clocks c = {0};
    kit_init(&k);
    kit_brokers(&k, 2);
    clocks_hear(&c, 2, WALL_MS, 0);
    clocks_hear(&c, 1, WALL_MS + CLOCKS_SILENCE_MS - 1, CLOCKS_SILENCE_MS - 1);
    assert_int_equal(clocks_vote(&c, kit_image(&k), CLOCKS_SILENCE_MS - 1).clocks, 2);
    clocks_hear(&c, 1, WALL_MS + MONTH_MS, CLOCKS_SILENCE_MS);
    assert_int_equal(clocks_vote(&c, kit_image(&k), CLOCKS_SILENCE_MS).clocks, 1);
    clocks_deinit(&c);
    kit_deinit(&k);
}
