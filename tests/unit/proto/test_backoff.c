/* Pauses between attempts. */
#include "proto/base/backoff.h"
#include "tests/unit/unit.h"

TEST(pauses_double_up_to_their_limit)
{
    const int64_t wanted[] = {0, 250, 500, 1000, 1001, 1001};
    for (int i = 0; i < 5; i++) {
        assert_int_equal(backoff_ms(250, 1001, i), wanted[i]);
        assert_int_equal(backoff_next_ms(250, 1001, wanted[i]), wanted[i + 1]);
    }
}

TEST(extreme_numbers_do_not_overflow_or_take_long)
{
    assert_int_equal(backoff_ms(3, INT64_MAX, INT64_MAX), INT64_MAX);
    assert_int_equal(backoff_ms(0, 100, INT64_MAX), 0);
    assert_int_equal(backoff_ms(200, 100, 1), 100);
    assert_int_equal(backoff_ms(1, 100, -2), 0);
}
