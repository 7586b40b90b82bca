/* The last hour of one metric. */
#include "broker/observe/inspect/series.h"
#include "tests/unit/unit.h"

TEST(the_last_hour_is_kept_also_when_steps_are_left_out)
{
    struct series s = {0};
    int rings = 1;
    for (int32_t now = 3; now < 3 * SERIES_STEPS; now += 3) {
        series_set(&s, now, (float)now, &rings);
        for (int32_t step = now - SERIES_STEPS + 1; step <= now; step++)
            assert_int_equal((int)series_at(&s, step), step < 3 ? SERIES_UNKNOWN : step / 3 * 3);
    }
    series_deinit(&s, &rings);
}

TEST(only_a_changing_value_takes_a_ring)
{
    struct series first = {0}, second = {0};
    int rings = 1;
    series_set(&second, 1, 7, &rings);
    series_set(&second, 2, 7, &rings);
    series_set(&first, 1, 7, &rings);
    series_set(&first, 3, 8, &rings);
    series_set(&second, 3, 8, &rings);
    assert_int_equal((int)series_at(&first, 2), 7);
    assert_int_equal((int)series_at(&second, 2), SERIES_UNKNOWN);
    assert_int_equal((int)series_at(&second, 3), 8);
    series_set(&first, 3 + SERIES_STEPS, 8, &rings);
    assert_int_equal(rings, 1);
}
