/* See under_test.h. */
#include "proto/base/under_test.h"

#include <stdatomic.h>
#include <stdlib.h>

bool under_test(void)
{
    static atomic_int known = -1;
    if (known < 0)
        known = getenv("MILLRACE_TEST_INVARIANTS") != nullptr;
    return known > 0;
}
