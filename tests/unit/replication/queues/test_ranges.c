/* The map of ranges, against an array with an entry for each offset. */
#include "proto/base/check.h"
#include "proto/base/rng.h"
#include "replication/queues/ranges.h"
#include "tests/unit/unit.h"

constexpr int OFFSETS = 120;
constexpr int NONE = -1;

/* Each kind is another state. The kinds 1 and 2 are held, and 3 and 4 have a due time. */
static struct span span_of(int kind, int64_t first_offset, int64_t end_offset)
{
    struct span s = {.range = {first_offset, end_offset, .deliveries = (int16_t)kind}};
    s.range.state = kind == 1 || kind == 2 ? SHARE_ACQUIRED : SHARE_AVAILABLE;
    s.lock_end_ms = kind == 1 || kind == 2 ? kind : 0;
    s.range.due_ms = kind >= 3 ? kind : 0;
    return s;
}

static void assert_finds(const struct ranges *rs, const int *kinds, int from, enum span_mark mark)
{
    int first = from, end;
    while (first < OFFSETS && (kinds[first] == NONE || (mark == SPAN_READY && kinds[first] != 0)))
        first++;
    for (end = first; end < OFFSETS && kinds[end] == kinds[first];)
        end++;
    struct span s;
    assert_int_equal(ranges_find(rs, from, mark, &s), first < OFFSETS);
    if (first == OFFSETS)
        return;
    assert_int_equal(s.range.first_offset, first);
    assert_int_equal(s.range.end_offset, end);
    assert_int_equal(s.range.deliveries, kinds[first]);
}

static void assert_same(const struct ranges *rs, const int *kinds)
{
    size_t count = 0;
    bool has[5] = {0};
    struct span s;
    for (int i = 0; i < OFFSETS; i++) {
        count += kinds[i] != NONE && (i == 0 || kinds[i] != kinds[i - 1]);
        if (kinds[i] != NONE)
            has[kinds[i]] = true;
        assert_finds(rs, kinds, i, SPAN_ANY);
        assert_finds(rs, kinds, i, SPAN_READY);
    }
    assert_int_equal(rs->count, count);
    assert_int_equal(ranges_first_lock_end(rs, &s) ? s.lock_end_ms : 0, has[1] ? 1 : 2 * has[2]);
    assert_int_equal(ranges_first_due(rs, &s) ? s.range.due_ms : 0, has[3] ? 3 : 4 * has[4]);
}

TEST(any_changes_leave_the_fewest_spans_and_right_searches)
{
    struct ranges rs = {0};
    struct rng rng = {1};
    int kinds[OFFSETS];
    for (int i = 0; i < OFFSETS; i++)
        kinds[i] = NONE;
    for (int round = 0; round < 3000; round++) {
        int first = (int)rng_below(&rng, OFFSETS), kind = (int)rng_below(&rng, 6) - 1;
        int end = first + 1 + (int)rng_below(&rng, round % 20 == 0 ? OFFSETS : 4);
        struct span s = span_of(kind, first, MIN(end, OFFSETS));
        if (kind == NONE)
            ranges_erase(&rs, first, end);
        else
            ranges_put(&rs, &s);
        for (int i = first; i < MIN(end, OFFSETS); i++)
            kinds[i] = kind;
        assert_same(&rs, kinds);
    }
    ranges_deinit(&rs);
    assert_int_equal(rs.count, 0);
}

/* A tree without balance would overflow the stack here, or need minutes. */
TEST(spans_that_are_cut_off_one_long_span_stay_balanced)
{
    struct ranges rs = {0};
    struct span s = span_of(0, 0, INT64_MAX);
    ranges_put(&rs, &s);
    for (int64_t offset = 0; offset < 100000; offset++) {
        s = span_of(3 + (int)(offset % 2), offset, offset + 1);
        ranges_put(&rs, &s);
        assert_true(ranges_find(&rs, 0, SPAN_READY, &s));
        assert_int_equal(s.range.first_offset, offset + 1);
    }
    ranges_deinit(&rs);
}
