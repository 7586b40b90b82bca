/* Hosts, origins, wrong passwords and sessions. */
#include "broker/console/sessions.h"
#include "broker/core/http/attempts.h"
#include "broker/core/http/guard.h"
#include "tests/unit/unit.h"

TEST(only_addresses_and_known_names_are_ours)
{
    static const char NAMES[] = ",kafka1,, proxy.test:8443 ,*.inner.test";
    static const char *const OURS[] = {"127.0.0.1:9644", "192.0.2.1",  "[::1]:1",       "LocalHost",
                                       "kafka1.:80",     "proxy.test", "a.b.inner.test"};
    static const char *const FOREIGN[] = {
        "",        ".",     ":80",        "127.0.0.1.other.test", "localhost.other.test",
        "xkafka1", "kafka", "inner.test", "winner.test"};
    FOR_EACH (host, OURS, ARRAY_COUNT(OURS))
        assert_true(guard_host_is_ours(*host, NAMES));
    FOR_EACH (host, FOREIGN, ARRAY_COUNT(FOREIGN))
        assert_false(guard_host_is_ours(*host, NAMES));
}

TEST(another_port_is_another_origin)
{
    assert_false(guard_is_cross_site(nullptr, nullptr, "localhost:1"));
    assert_false(guard_is_cross_site(nullptr, "http://localhost:1", "localhost:1"));
    assert_false(guard_is_cross_site("same-origin", "https://localhost", "behind-a-proxy"));
    assert_true(guard_is_cross_site(nullptr, "http://localhost:12", "localhost:1"));
    assert_true(guard_is_cross_site("cross-site", nullptr, "localhost:1"));
    assert_true(guard_is_json("Application/JSON; charset=utf-8"));
    assert_false(guard_is_json("text/plain; application/json"));
}

TEST(only_loopback_is_this_machine)
{
    assert_true(guard_is_loopback("127.0.0.2") && guard_is_loopback("::1"));
    assert_false(guard_is_loopback("192.0.2.127") || guard_is_loopback("::12"));
}

TEST(a_guesser_waits_and_the_user_elsewhere_does_not)
{
    static struct attempts a;
    for (int i = 0; i < ATTEMPTS_AT_ONCE; i++)
        assert_int_equal(attempts_begin(&a, SLICE("there"), 1000), 0);
    for (int i = 1; i <= 4; i++)
        assert_int_equal(attempts_begin(&a, SLICE("there"), 1000), i * 1000);
    assert_int_equal(attempts_begin(&a, SLICE("there"), 1000), -1);
    assert_int_equal(attempts_begin(&a, SLICE("here"), 1000), 0);
    assert_int_equal(attempts_begin(&a, SLICE("there"), 6000), 0);
}

TEST(right_passwords_cost_nothing_and_earn_nothing)
{
    static struct attempts a;
    for (int i = 0; i < 2 * ATTEMPTS_AT_ONCE; i++) {
        assert_int_equal(attempts_begin(&a, SLICE("there"), 1000), 0);
        if (i % 2 == 0)
            attempts_forgive(&a, SLICE("there"));
    }
    assert_int_equal(attempts_begin(&a, SLICE("there"), 1000), 1000);
}

TEST(a_session_lasts_twelve_hours_however_often_another_user_logs_in)
{
    struct sessions s = {0};
    struct uuid id = {{1}};
    sessions_add(&s, (struct session){.id = id, .user = mem_strdup("one"), .end_ms = SESSION_MS});
    for (int i = 0; i <= SESSIONS_MAX; i++)
        sessions_add(&s, (struct session){.user = mem_strdup("other")});
    assert_non_null(sessions_find(&s, id, SESSION_MS - 1));
    assert_null(sessions_find(&s, id, SESSION_MS));
    sessions_deinit(&s);
}
