/* Pauses between attempts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "proto/base/backoff.h"

static void pauses_double_up_to_their_limit(void **state)
{
    (void)state;
    const int64_t wanted[] = {0, 250, 500, 1000, 1001, 1001};
    for (int i = 0; i < 5; i++) {
        assert_int_equal(backoff_ms(250, 1001, i), wanted[i]);
        assert_int_equal(backoff_next_ms(250, 1001, wanted[i]), wanted[i + 1]);
    }
}

static void extreme_numbers_do_not_overflow_or_take_long(void **state)
{
    (void)state;
    assert_int_equal(backoff_ms(3, INT64_MAX, INT64_MAX), INT64_MAX);
    assert_int_equal(backoff_ms(0, 100, INT64_MAX), 0);
    assert_int_equal(backoff_ms(200, 100, 1), 100);
    assert_int_equal(backoff_ms(1, 100, -2), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(pauses_double_up_to_their_limit),
        cmocka_unit_test(extreme_numbers_do_not_overflow_or_take_long),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
