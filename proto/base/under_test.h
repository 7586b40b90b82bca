/* Whether checks may run that are too slow for production. */
#pragma once

/* True if the environment had MILLRACE_TEST_INVARIANTS at the first call. Unit tests, simulations
 * and nodes under test have it. Any thread. */
[[nodiscard]] bool under_test(void);
