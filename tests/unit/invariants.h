/* For tests that show what breaks an invariant. */
#pragma once

#include "tests/unit/unit.h"

/* Checks that `invariant` holds, but not while `field` has the value `wrong`. */
#define ASSERT_BREAKS(invariant, field, wrong)                                                     \
    do {                                                                                           \
        typeof(field) right_ = (field);                                                            \
        assert_true(invariant);                                                                    \
        (field) = (wrong);                                                                         \
        assert_false(invariant);                                                                   \
        (field) = right_;                                                                          \
    } while (0)
