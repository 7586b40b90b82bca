/* See unit.h. */
#include "tests/unit/unit.h"

#include <stdlib.h>

constexpr int TESTS_MAX = 256;

static struct CMUnitTest tests[TESTS_MAX];
static size_t tests_count;

void unit_add(struct CMUnitTest test)
{
    if (tests_count == TESTS_MAX)
        abort();
    tests[tests_count++] = test;
}

int unit_run(CMFixtureFunction setup, CMFixtureFunction teardown)
{
    if (tests_count == 0)
        return 1;
    setenv("MILLRACE_TEST_INVARIANTS", "1", 0);
    return _cmocka_run_group_tests("tests", tests, tests_count, setup, teardown);
}

__attribute__((weak)) int main(void)
{
    return unit_run(nullptr, nullptr);
}
