/* A topic's counters while its replicas come and go. */
#include "replication/replicas/traffic.h"
#include "tests/unit/unit.h"

static const struct uuid TOPIC = {{1}};

static uint64_t records_of_topic(struct traffics *all)
{
    uint64_t sums[TRAFFIC_KINDS];
    return traffic_read(all, TOPIC, sums) ? sums[TRAFFIC_RECORDS_IN] : UINT64_MAX;
}

static uint64_t records_of_all(struct traffics *all)
{
    uint64_t sums[TRAFFIC_KINDS];
    traffics_read(all, sums);
    return sums[TRAFFIC_RECORDS_IN];
}

/* Prometheus takes a smaller value for a counter reset, and adds all of it to the rate. */
TEST(sums_do_not_fall_when_replicas_leave)
{
    struct traffics all = {0};
    traffics_init(&all);
    assert_int_equal(records_of_topic(&all), UINT64_MAX);
    struct traffic *first = traffic_ref(&all, TOPIC), *second = traffic_ref(&all, TOPIC);
    traffic_add(traffic_counts(first, 0), TRAFFIC_RECORDS_IN, 3);
    traffic_add(traffic_counts(second, 5), TRAFFIC_RECORDS_IN, 4);
    assert_int_equal(records_of_topic(&all), 7);
    traffic_unref(&all, second);
    assert_int_equal(records_of_topic(&all), 7);
    traffic_unref(&all, first);
    assert_int_equal(records_of_topic(&all), UINT64_MAX);
    assert_int_equal(records_of_all(&all), 7);
    first = traffic_ref(&all, TOPIC);
    traffic_add(traffic_counts(first, 1), TRAFFIC_RECORDS_IN, 2);
    assert_int_equal(records_of_topic(&all), 2);
    assert_int_equal(records_of_all(&all), 9);
    traffic_unref(&all, first);
    traffics_deinit(&all);
}
