/* Which failed logins are logged. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "broker/core/requests/login_failures.h"

#define HOST  SLICE("10.0.0.1")
#define ALICE SLICE("alice")
#define EVERY LOGIN_FAILURE_EVERY_MS

static int64_t note(struct login_failures *f, struct slice address, int i, int64_t now_ms)
{
    char name[32];
    snprintf(name, sizeof(name), "user%d", i);
    return login_failures_note(f, address, slice_from_text(name), now_ms);
}

static void who_tries_again_and_again_gets_a_line_now_and_then(void **state)
{
    (void)state;
    struct login_failures *f = login_failures_new();
    assert_int_equal(login_failures_note(f, HOST, ALICE, 0), 1);
    for (int i = 1; i < 100; i++)
        assert_int_equal(login_failures_note(f, HOST, ALICE, i), 0);
    assert_int_equal(login_failures_note(f, HOST, ALICE, EVERY), 100);
    assert_int_equal(login_failures_note(f, HOST, ALICE, EVERY + 1), 0);
    assert_int_equal(login_failures_note(f, HOST, ALICE, 2 * EVERY), 2);
    login_failures_free(f);
}

static void others_have_lines_of_their_own(void **state)
{
    (void)state;
    struct login_failures *f = login_failures_new();
    assert_int_equal(login_failures_note(f, HOST, ALICE, 0), 1);
    assert_int_equal(login_failures_note(f, SLICE("10.0.0.2"), ALICE, 0), 1);
    assert_int_equal(login_failures_note(f, HOST, SLICE("bob"), 0), 1);
    login_failures_free(f);
}

static void an_address_that_tries_many_names_cannot_fill_the_log(void **state)
{
    (void)state;
    struct login_failures *f = login_failures_new();
    for (int i = 0; i < 1000; i++)
        assert_int_equal(note(f, HOST, i, i), i < LOGIN_FAILURE_USERS);
    assert_int_equal(note(f, HOST, 1000, EVERY), 1);
    login_failures_free(f);
}

static void many_addresses_cannot_fill_the_memory(void **state)
{
    (void)state;
    struct login_failures *f = login_failures_new();
    int64_t lines = 0;
    for (int i = 0; i < 5000; i++)
        lines += login_failures_note(f, slice_of(&i, sizeof(i)), ALICE, 0);
    assert_int_equal(lines, 1000);
    assert_int_equal(login_failures_note(f, HOST, ALICE, EVERY), 1);
    login_failures_free(f);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_tries_again_and_again_gets_a_line_now_and_then),
        cmocka_unit_test(others_have_lines_of_their_own),
        cmocka_unit_test(an_address_that_tries_many_names_cannot_fill_the_log),
        cmocka_unit_test(many_addresses_cannot_fill_the_memory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
