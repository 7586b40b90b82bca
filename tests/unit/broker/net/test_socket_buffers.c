/* Which size of a socket's buffer is set. */
#include "broker/core/net/socket_buffers.h"
#include "tests/unit/unit.h"

static const struct socket_limits USUAL = {.tuned_bytes = 2 << 20, .allowed_bytes = 212992};
static const struct socket_limits RAISED = {.tuned_bytes = 2 << 20, .allowed_bytes = 16 << 20};

TEST(no_setting_makes_a_buffer_smaller_than_the_kernel_would)
{
    assert_int_equal(socket_buffer_choose(-1, RAISED), 0);
    assert_int_equal(socket_buffer_choose(102400, RAISED), 0);
    assert_int_equal(socket_buffer_choose(2 << 20, RAISED), 0);
    assert_int_equal(socket_buffer_choose(16 << 20, USUAL), 0);
}

TEST(a_larger_size_is_set_as_far_as_the_kernel_allows)
{
    assert_int_equal(socket_buffer_choose(8 << 20, RAISED), 8 << 20);
    assert_int_equal(socket_buffer_choose(INT32_MAX, RAISED), 16 << 20);
}
