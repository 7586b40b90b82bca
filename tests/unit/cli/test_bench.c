/* The arithmetic of `millrace bench`: rates, percentiles, and who is blamed. */
#include "cli/bench/plan.h"
#include "proto/base/vec.h"
#include "tests/unit/unit.h"

TEST(rates_are_rising_numbers_of_megabytes)
{
    static const char *const WRONG[] = {"",    "0",   "-1",     "1e3",    "10MB",  "1.2.3",
                                        "2,1", "1,1", "0.0001", "100001", "1 000", "."};
    struct plan p;
    assert_null(plan_rates_read(&p, "0.001, 2.5,100000,"));
    assert_int_equal(p.rates_count, 3);
    assert_memory_equal(p.rates, ((int64_t[]){1000, 2500000, 100000000000}), 3 * sizeof(int64_t));
    FOR_EACH (text, WRONG, ARRAY_COUNT(WRONG))
        if (plan_rates_read(&p, *text) == nullptr)
            fail_msg("%s is taken", *text);
}

TEST(a_percentile_is_at_most_one_percent_too_high)
{
    static struct latencies l;
    for (int64_t i = 1; i <= 1000; i++)
        latencies_add(&l, i * i * 7);
    for (int64_t i = 1; i <= 1000; i++)
        assert_in_range(latencies_at(&l, 1000, (int)i), i * i * 7, i * i * 707 / 100);
    assert_int_equal(latencies_at(&l, 1000, 1000), 7000000);
    /* As many again got no answer. */
    assert_int_equal(latencies_at(&l, 2000, 500), 7000000);
    assert_int_equal(latencies_at(&l, 2000, 501), -1);
}

TEST(who_falls_behind_is_named)
{
    static struct step s;
    step_init(&s, &(struct plan){.record_bytes = 1000, .seconds = 5}, PLAN_MB);
    assert_int_equal(s.records, 6000);
    assert_int_equal(step_due_us(&s, s.first), 1000000);
    s.acknowledged = s.records;
    s.elapsed_us = s.busy_us = 6000000;
    s.in_time = 4500;
    assert_int_equal(step_judge(&s), VERDICT_KEPT_UP);
    s.in_time = 4000;
    assert_int_equal(step_reached(&s), 800000);
    assert_int_equal(step_judge(&s), VERDICT_COMMAND);
    s.busy_us = 1000000;
    assert_int_equal(step_judge(&s), VERDICT_CLUSTER);
    s.stall_us = 900000;
    assert_int_equal(step_judge(&s), VERDICT_COMMAND);
    s.throttled = true;
    assert_int_equal(step_judge(&s), VERDICT_QUOTA);
    s.throttled = false;
    s.in_time = 5000;
    s.acknowledged--;
    assert_int_equal(step_judge(&s), VERDICT_CLUSTER);
}
