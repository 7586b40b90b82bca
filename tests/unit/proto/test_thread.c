/* Starting threads. */
#include "proto/base/thread.h"
#include "tests/unit/unit.h"

static void measure_stack(void *bytes)
{
    pthread_attr_t attributes;
    CHECK(pthread_getattr_np(pthread_self(), &attributes) == 0);
    CHECK(pthread_attr_getstacksize(&attributes, bytes) == 0);
    pthread_attr_destroy(&attributes);
}

TEST(stack_does_not_depend_on_the_default)
{
    pthread_attr_t small;
    assert_int_equal(pthread_attr_init(&small), 0);
    assert_int_equal(pthread_attr_setstacksize(&small, 256 << 10), 0);
    assert_int_equal(pthread_setattr_default_np(&small), 0);
    pthread_attr_destroy(&small);

    pthread_t thread;
    size_t bytes = 0;
    assert_int_equal(thread_start(&thread, &BACKGROUND, "measure", measure_stack, &bytes), 0);
    assert_int_equal(pthread_join(thread, nullptr), 0);
    assert_in_range(bytes, 7 << 20, 16 << 20);
}
