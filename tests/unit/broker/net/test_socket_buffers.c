/* Which size of a socket's buffer is set. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "broker/core/net/socket_buffers.h"

static const struct socket_limits USUAL = {.tuned_bytes = 2 << 20, .allowed_bytes = 212992};
static const struct socket_limits RAISED = {.tuned_bytes = 2 << 20, .allowed_bytes = 16 << 20};

static void no_setting_makes_a_buffer_smaller_than_the_kernel_would(void **state)
{
    (void)state;
    assert_int_equal(socket_buffer_choose(-1, RAISED), 0);
    assert_int_equal(socket_buffer_choose(102400, RAISED), 0);
    assert_int_equal(socket_buffer_choose(2 << 20, RAISED), 0);
    assert_int_equal(socket_buffer_choose(16 << 20, USUAL), 0);
}

static void a_larger_size_is_set_as_far_as_the_kernel_allows(void **state)
{
    (void)state;
    assert_int_equal(socket_buffer_choose(8 << 20, RAISED), 8 << 20);
    assert_int_equal(socket_buffer_choose(INT32_MAX, RAISED), 16 << 20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_setting_makes_a_buffer_smaller_than_the_kernel_would),
        cmocka_unit_test(a_larger_size_is_set_as_far_as_the_kernel_allows),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
