/* Which failed logins are logged. */
#include <stdio.h>

#include "broker/core/requests/login_failures.h"
#include "tests/unit/unit.h"

#define HOST  SLICE("10.0.0.1")
#define ALICE SLICE("alice")
constexpr int EVERY = LOGIN_FAILURE_EVERY_MS;

static int64_t note(struct login_failures *f, struct slice address, int i, int64_t now_ms)
{
    char name[32];
    snprintf(name, sizeof(name), "user%d", i);
    return login_failures_note(f, address, slice_from_text(name), now_ms);
}

TEST(who_tries_again_and_again_gets_a_line_now_and_then)
{
    struct login_failures *f = login_failures_new();
    assert_int_equal(login_failures_note(f, HOST, ALICE, 0), 1);
    for (int i = 1; i < 100; i++)
        assert_int_equal(login_failures_note(f, HOST, ALICE, i), 0);
    assert_int_equal(login_failures_note(f, HOST, ALICE, EVERY), 100);
    assert_int_equal(login_failures_note(f, HOST, ALICE, EVERY + 1), 0);
    assert_int_equal(login_failures_note(f, HOST, ALICE, 2 * EVERY), 2);
    login_failures_free(f);
}

TEST(others_have_lines_of_their_own)
{
    struct login_failures *f = login_failures_new();
    assert_int_equal(login_failures_note(f, HOST, ALICE, 0), 1);
    assert_int_equal(login_failures_note(f, SLICE("10.0.0.2"), ALICE, 0), 1);
    assert_int_equal(login_failures_note(f, HOST, SLICE("bob"), 0), 1);
    login_failures_free(f);
}

TEST(an_address_that_tries_many_names_cannot_fill_the_log)
{
    struct login_failures *f = login_failures_new();
    for (int i = 0; i < 1000; i++)
        assert_int_equal(note(f, HOST, i, i), i < LOGIN_FAILURE_USERS);
    assert_int_equal(note(f, HOST, 1000, EVERY), 1);
    login_failures_free(f);
}

TEST(many_addresses_cannot_fill_the_memory)
{
    struct login_failures *f = login_failures_new();
    int64_t lines = 0;
    for (int i = 0; i < 5000; i++)
        lines += login_failures_note(f, slice_of(&i, sizeof(i)), ALICE, 0);
    assert_int_equal(lines, 1000);
    assert_int_equal(login_failures_note(f, HOST, ALICE, EVERY), 1);
    login_failures_free(f);
}
