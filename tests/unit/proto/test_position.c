/* Parsing of start and end positions, as users write them. */
#include "proto/text/position.h"
#include "tests/unit/unit.h"

constexpr int64_t NOW_MS = 1771063200000; /* 2026-02-14T10:00:00Z */
constexpr int HOUR_MS = 3600000;

static void reads(const char *text, struct position from, struct position to)
{
    struct range r = {0};
    assert_int_equal(range_read(text, NOW_MS, &r), 0);
    assert_int_equal(r.from.kind, from.kind);
    assert_int_equal(r.from.value, from.value);
    assert_int_equal(r.to.kind, to.kind);
    assert_int_equal(r.to.value, to.value);
}

static const struct position NONE;

static struct position at_ms(int64_t ms)
{
    return (struct position){POSITION_TIME, ms};
}

TEST(offsets_are_kcats)
{
    reads("beginning", (struct position){POSITION_BEGINNING, 0}, NONE);
    reads("end", (struct position){POSITION_BEFORE_END, 0}, NONE);
    reads("stored", (struct position){POSITION_STORED, 0}, NONE);
    reads("42", (struct position){POSITION_OFFSET, 42}, NONE);
    reads("-10", (struct position){POSITION_BEFORE_END, 10}, NONE);
    reads("s@1771063200123", at_ms(1771063200123), NONE);
    reads("e@1771063200123", NONE, at_ms(1771063200123));
}

TEST(two_options_make_one_range)
{
    struct range r = {0};
    assert_int_equal(range_read("s@1000", NOW_MS, &r), 0);
    assert_int_equal(range_read("e@2000", NOW_MS, &r), 0);
    assert_int_equal(r.from.value, 1000);
    assert_int_equal(r.to.value, 2000);
}

TEST(times_are_dates_numbers_and_distances)
{
    reads("@2026-02-14", at_ms(NOW_MS - 10 * HOUR_MS), NONE);
    reads("@2026-02-14T10:00", at_ms(NOW_MS), NONE);
    reads("@2026-02-14 10:00:01", at_ms(NOW_MS + 1000), NONE);
    reads("@2026-02-14T10:00:00.25Z", at_ms(NOW_MS + 250), NONE);
    reads("@2026-02-14T12:30:00+02:30", at_ms(NOW_MS), NONE);
    reads("@2026-02-14T09:00-0100", at_ms(NOW_MS), NONE);
    reads("@2026-02-13T24:00", at_ms(NOW_MS - 10 * HOUR_MS), NONE);
    reads("@2000-02-29", at_ms(951782400000), NONE);
    reads("@1771063200000", at_ms(NOW_MS), NONE);
    reads("@1771063200", at_ms(NOW_MS), NONE);
    reads("@-1h30m", at_ms(NOW_MS - HOUR_MS * 3 / 2), NONE);
}

TEST(a_second_time_is_the_end)
{
    reads("@2026-02-14:1h", at_ms(NOW_MS - 10 * HOUR_MS), at_ms(NOW_MS - 9 * HOUR_MS));
    reads("@2026-02-14T09:00:2026-02-14T10:00", at_ms(NOW_MS - HOUR_MS), at_ms(NOW_MS));
    reads("@-2h:-1h", at_ms(NOW_MS - 2 * HOUR_MS), at_ms(NOW_MS - HOUR_MS));
    reads("@-1h:end", at_ms(NOW_MS - HOUR_MS), (struct position){POSITION_BEFORE_END, 0});
}

TEST(other_texts_are_refused)
{
    static const char *const WRONG[] = {"",
                                        " 1",
                                        "1x",
                                        "first",
                                        "-",
                                        "s@",
                                        "e@x",
                                        "@",
                                        "@x",
                                        "@-1",
                                        "@-1y",
                                        "@2026-13-01",
                                        "@2026-2-1",
                                        "@2026-02-29",
                                        "@2100-02-29",
                                        "@2026-04-31",
                                        "@2026-02-14T24:01",
                                        "@2026-02-14T24:00:00.001",
                                        "@2026-02-14T10:30:60",
                                        "@2026-02-14T10:30.5",
                                        "@2026-02-14T10:30:00.",
                                        "@2026-02-14T10:30-99:00",
                                        "@2026-02-14T10:30+01:60",
                                        "@2026-02-14:2026-02-31",
                                        "@20260214",
                                        "@20260214103000",
                                        "@2026-02-14T10",
                                        "@1h:",
                                        "@-1h:",
                                        "@-1h:x",
                                        "@2026-02-14x",
                                        "99999999999999999999"};
    for (size_t i = 0; i < sizeof(WRONG) / sizeof(*WRONG); i++) {
        struct range r = {0};
        if (range_read(WRONG[i], NOW_MS, &r) == 0)
            fail_msg("\"%s\" was taken", WRONG[i]);
    }
}
