/* Which batches share an entry of the metadata log. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "coord/quorum/gather.h"

#define PAUSE(...) gather_pause_ms(&(struct gather){__VA_ARGS__})

static void an_entry_waits_for_the_disk_but_not_for_a_round(void **state)
{
    (void)state;
    assert_int_equal(PAUSE(.urgent = true, .entries = 3), 0);
    assert_int_equal(PAUSE(.urgent = true, .entries = 1, .writing = true), GATHER_UNTIL_PROGRESS);
    assert_int_equal(PAUSE(.urgent = true, .writing = true), 0);
    assert_int_equal(PAUSE(.urgent = true, .entries = GATHER_ENTRIES_MAX), GATHER_UNTIL_PROGRESS);
    assert_int_equal(PAUSE(.urgent = true, .entries = 1, .bytes = GATHER_BYTES_MAX),
                     GATHER_UNTIL_PROGRESS);
}

static void two_transactions_wait_a_moment_for_each_other(void **state)
{
    (void)state;
    assert_int_equal(PAUSE(.completes = true), GATHER_MS);
    assert_int_equal(PAUSE(.urgent = true, .early = true), GATHER_MS);
    assert_int_equal(PAUSE(.urgent = true, .early = true, .completes = true), 0);
    assert_int_equal(PAUSE(.completes = true, .waited_ms = GATHER_MS), 0);
    assert_int_equal(PAUSE(.urgent = true, .early = true, .waited_ms = GATHER_MS + 1), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_entry_waits_for_the_disk_but_not_for_a_round),
        cmocka_unit_test(two_transactions_wait_a_moment_for_each_other),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
