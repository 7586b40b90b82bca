/* Rates over sliding windows. */
#include "broker/core/quotas/quota_rate.h"
#include "proto/base/check.h"
#include "tests/unit/unit.h"

constexpr double LIMIT = 1000.0;

TEST(ten_seconds_worth_may_come_at_once)
{
    struct quota_rate r = {0};
    quota_rate_record(&r, 10000, 50000);
    assert_int_equal(quota_rate_throttle_ms(&r, LIMIT, 50000), 0);
    quota_rate_record(&r, 500, 50000);
    assert_int_equal(quota_rate_throttle_ms(&r, LIMIT, 50000), 500);
}

TEST(who_waits_as_told_gets_its_rate)
{
    struct quota_rate r = {0};
    int64_t now_ms = 1000;
    double sent = 0;
    while (now_ms < 101000) {
        quota_rate_record(&r, 700, now_ms);
        sent += 700;
        now_ms += MAX(quota_rate_throttle_ms(&r, LIMIT, now_ms), (int64_t)1);
    }
    assert_true(sent > 0.9 * LIMIT * 100 && sent < 1.15 * LIMIT * 100);
}

TEST(what_is_old_or_taken_back_does_not_count)
{
    struct quota_rate r = {0};
    quota_rate_record(&r, 50000, 1000);
    assert_true(quota_rate_throttle_ms(&r, LIMIT, 1500) > 10000);
    assert_false(quota_rate_is_idle(&r, 11000));
    assert_int_equal(quota_rate_throttle_ms(&r, LIMIT, 12000), 0);
    assert_true(quota_rate_is_idle(&r, 12000));
    quota_rate_record(&r, 50000, 12000);
    quota_rate_record(&r, -50000, 12000);
    assert_int_equal(quota_rate_throttle_ms(&r, LIMIT, 12000), 0);
}

TEST(many_may_be_taken_at_once_and_are_waited_for)
{
    struct quota_tokens t = {0};
    quota_tokens_take(&t, 30000, LIMIT, 50000);
    assert_int_equal(quota_tokens_wait_ms(&t, LIMIT, 50000), 19000);
    assert_int_equal(quota_tokens_wait_ms(&t, LIMIT, 69000), 0);
    for (int i = 0; i < 1000; i++) /* fractions add up */
        quota_tokens_take(&t, 0.1, LIMIT, 69000);
    assert_int_equal(quota_tokens_wait_ms(&t, LIMIT, 69000), 100);
}
