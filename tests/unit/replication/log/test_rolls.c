/* When a segment rolls: by size, by age, by a full index, or by the range of its offsets. */
#include "log_fixture.h"

static struct log_config roomy(void)
{
    struct log_config config = log_config_default();
    config.index_interval_bytes = 0; /* one entry per batch */
    config.retention_ms = -1;
    return config;
}

static int64_t append_at(struct log *log, int64_t timestamp)
{
    int64_t offset;
    struct batch_spec spec = {.records = 1, .value_size = 100, .timestamp = timestamp};
    assert_int_equal(append_spec(log, spec, 0, &offset), ERR_NONE);
    return offset;
}

LOG_TEST(by_bytes)
{
    struct log_config config = roomy();
    struct log *log = open_new(&config);
    append_at(log, 1000);
    int64_t batch = log_size_bytes(log);
    config.segment_bytes = (int32_t)(3 * batch);
    log_configure(log, &config);
    for (int i = 1; i < 9; i++)
        append_at(log, 1000);
    assert_int_equal(log->segments.count, 3);
    assert_int_equal(log->segments.items[1]->base_offset, 3);
    assert_int_equal(log->segments.items[0]->size, 3 * batch); /* exactly full */
    log_close(log);
}

LOG_TEST(by_age_of_the_records)
{
    struct log_config config = roomy();
    config.segment_ms = 50;
    struct log *log = open_new(&config);
    append_at(log, 1000);
    append_at(log, 1050);
    assert_int_equal(log->segments.count, 1);
    append_at(log, 1051);
    assert_int_equal(log->segments.count, 2);
    assert_int_equal(log_active(log)->base_offset, 2);
    log_close(log);
}

LOG_TEST(by_a_full_index)
{
    struct log_config config = roomy();
    config.index_bytes_max = 60; /* seven offset entries of 8 bytes, or five time entries of 12 */
    struct log *log = open_new(&config);
    for (int i = 0; i < 30; i++)
        append_at(log, 1000 + i);
    for (size_t i = 0; i < log->segments.count; i++) {
        assert_true(index_size_bytes(&log->segments.items[i]->offsets) <= 60);
        assert_true(index_size_bytes(&log->segments.items[i]->times) <= 60);
    }
    assert_true(log->segments.count >= 4);
    read_all(log, 0, 1000);
    log_close(log);
}

/* An index entry has four bytes for the distance from the segment's first offset. */
LOG_TEST(by_offsets_that_reach_too_far)
{
    struct log_config config = roomy();
    struct log *log = open_new(&config);
    const int64_t offsets[] = {0, INT32_MAX, INT64_C(1) << 31, INT64_C(1) << 33};
    for (size_t i = 0; i < ARRAY_COUNT(offsets); i++) {
        struct buffer bytes = {0};
        build_batch(&bytes, (struct batch_spec){.records = 1, .base_offset = offsets[i]});
        assert_int_equal(log_append_as_follower(log, buffer_slice(&bytes), 0), ERR_NONE);
        buffer_deinit(&bytes);
    }
    assert_int_equal(log->segments.count, 3);
    assert_int_equal(log->segments.items[1]->base_offset, INT64_C(1) << 31);
    FOR_EACH (seg, log->segments.items, (ptrdiff_t)log->segments.count)
        assert_true((*seg)->end_offset - 1 - (*seg)->base_offset <= INT32_MAX);
    log_close(log);
}

LOG_TEST(a_roll_by_age_is_put_off_for_a_minute_at_most)
{
    struct log_config config = roomy();
    config.segment_ms = 50;
    struct log *log = open_new(&config);
    log_put_off_rolls(log, INT64_MAX);
    append_at(log, 1000);
    append_at(log, 1049 + LOG_ROLL_LATE_MS_MAX);
    assert_int_equal(log->segments.count, 1);
    append_at(log, 1050 + LOG_ROLL_LATE_MS_MAX);
    assert_int_equal(log->segments.count, 2);
    log_put_off_rolls(log, 1); /* that time has passed */
    append_at(log, 1101 + LOG_ROLL_LATE_MS_MAX);
    assert_int_equal(log->segments.count, 3);
    log_close(log);
}
