/* The Gregorian calendar. gmtime_r takes a lock that all threads share, so it is not used. */
#include "proto/formats/calendar.h"

#include "proto/base/json.h"

/* The days from 1970 to the first of a month. Month 13 is the next January. */
static int64_t days_before(int year, int month)
{
    static const int BEFORE[] = {0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334, 365};
    int februaries = year - (month <= 2);
    int leap_days = februaries / 4 - februaries / 100 + februaries / 400 - 477; /* 477 until 1970 */
    return (year - 1970) * 365 + leap_days + BEFORE[month - 1];
}

static char *put(char *at, char before, unsigned number, int digits)
{
    *at = before;
    for (int i = digits; i > 0; i--, number /= 10)
        at[i] = (char)('0' + number % 10);
    return at + 1 + digits;
}

static char *put_date(char *at, int64_t days)
{
    int year = 1971 + (int)(days * 400 / 146097); /* the days of 400 years; never too early */
    while (days_before(year, 1) > days)
        year--;
    int month = 1 + (int)(days - days_before(year, 1)) / 31;
    month += days_before(year, month + 1) <= days;
    at = put(put(at, '"', (unsigned)year, 4), '-', (unsigned)month, 2);
    return put(at, '-', (unsigned)(days - days_before(year, month) + 1), 2);
}

static bool is_in_range(int64_t seconds)
{
    return seconds >= days_before(1, 1) * CALENDAR_DAY_S &&
           seconds < days_before(10000, 1) * CALENDAR_DAY_S;
}

bool calendar_write(struct buffer *json, enum calendar_form form, struct calendar_time t,
                    int digits)
{
    int64_t days = t.seconds / CALENDAR_DAY_S - (t.seconds % CALENDAR_DAY_S < 0);
    if (!is_in_range(t.seconds) || t.nanos < 0 || t.nanos > 999999999 ||
        (form == CALENDAR_TIME && days != 0))
        return false;
    unsigned second = (unsigned)(t.seconds - days * CALENDAR_DAY_S);
    char text[40], *at = form == CALENDAR_TIME ? text : put_date(text, days);
    if (form != CALENDAR_DATE) {
        at = put(at, form == CALENDAR_TIME ? '"' : 'T', second / 3600, 2);
        at = put(put(at, ':', second / 60 % 60, 2), ':', second % 60, 2);
        if (digits > 0)
            at = put(at, '.', (unsigned)t.nanos, 9) - (9 - digits);
    }
    if (form == CALENDAR_INSTANT)
        *at++ = 'Z';
    *at++ = '"';
    json_raw(json, slice_of(text, (size_t)(at - text)));
    return true;
}

struct reader {
    struct slice rest;
    bool failed;
};

/* Takes one of these characters and returns it, or 0. */
static int take(struct reader *r, const char *any)
{
    if (r->rest.size == 0 || memchr(any, r->rest.data[0], strlen(any)) == nullptr)
        return 0;
    r->rest.size--;
    return *r->rest.data++;
}

static int take_number(struct reader *r, const char *before, int min, int max)
{
    int number = 0;
    bool good = before[0] == 0 || take(r, before) != 0;
    for (int places = max; good && places > 0; places /= 10) {
        int digit = take(r, "0123456789");
        good = digit != 0;
        number = number * 10 + digit - '0';
    }
    r->failed |= !good || number < min || number > max;
    return r->failed ? min : number;
}

static int take_hours_and_minutes(struct reader *r, const char *before)
{
    int hours = take_number(r, before, 0, 23);
    return hours * 3600 + take_number(r, ":", 0, 59) * 60;
}

static int32_t take_nanos(struct reader *r)
{
    int32_t nanos = take_number(r, "", 0, 9) * 100000000;
    for (int unit = 10000000, digit; unit > 0 && (digit = take(r, "0123456789")) != 0; unit /= 10)
        nanos += (digit - '0') * unit;
    return nanos;
}

bool calendar_read(struct slice text, enum calendar_form form, struct calendar_time *out)
{
    struct reader r = {.rest = text};
    *out = (struct calendar_time){0};
    if (form != CALENDAR_TIME) {
        int year = take_number(&r, "", 1, 9999), month = take_number(&r, "-", 1, 12);
        int64_t first = days_before(year, month);
        int day = take_number(&r, "-", 1, (int)(days_before(year, month + 1) - first));
        out->seconds = (first + day - 1) * CALENDAR_DAY_S;
    }
    if (form != CALENDAR_DATE) {
        out->seconds += take_hours_and_minutes(&r, form == CALENDAR_TIME ? "" : "Tt ");
        out->seconds += take_number(&r, ":", 0, 59);
        out->nanos = take(&r, ".") ? take_nanos(&r) : 0;
    }
    if (form == CALENDAR_INSTANT && !take(&r, "Zz"))
        out->seconds +=
            take(&r, "-") ? take_hours_and_minutes(&r, "") : -take_hours_and_minutes(&r, "+");
    return !r.failed && r.rest.size == 0 && is_in_range(out->seconds);
}
