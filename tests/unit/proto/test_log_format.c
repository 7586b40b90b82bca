/* Machine-readable log lines: the content of a value stays inside its field. */
#include <string.h>

#include "proto/base/log_format.h"
#include "tests/unit/unit.h"

static char line[1024];

static const char *format(enum log_format kind, size_t size, const char *fmt, ...) PRINTF(3, 4);

static const char *format(enum log_format kind, size_t size, const char *fmt, ...)
{
    static const struct log_head HEAD = {
        .time = "T", .level = "INFO", .event = "it happened", .component = "isr.c", 3};
    va_list args;
    va_start(args, fmt);
    size_t used = log_format_line(kind, &HEAD, line, size, fmt, args);
    va_end(args);
    assert_true(used <= size && line[used - 1] == '\n');
    line[used - 1] = '\0';
    return line;
}

#define JSON   LOG_FORMAT_JSON, sizeof(line)
#define LOGFMT LOG_FORMAT_LOGFMT, sizeof(line)
#define BEGIN  "{\"ts\":\"T\",\"level\":\"INFO\",\"component\":\"isr\",\"event\":\"it happened\""

TEST(each_fact_is_a_field)
{
    assert_string_equal(format(JSON, "topic=%s partition=%d reason=\"%s\" at=%.*s left=%ld", "7", 3,
                               "no room", 2, "abc", -5L),
                        BEGIN
                        ",\"topic\":\"7\",\"partition\":3,\"reason\":\"no room\",\"at\":\"ab\","
                        "\"left\":-5}");
    assert_string_equal(
        format(LOGFMT, "topic=%s partition=%d reason=\"%s\" none=%s", "t", 3, "no room", ""),
        "ts=T level=INFO component=isr event=\"it happened\" topic=t partition=3 "
        "reason=\"no room\" none=\"\"");
    assert_string_equal(format(JSON, "%s", "free words"), BEGIN ",\"detail\":\"free words\"}");
}

TEST(a_value_makes_no_field_and_no_line)
{
    assert_string_equal(format(JSON, "topic=%s reason=\"%s\"", "t partition=9", "a\" b=\"\\\n\xff"),
                        BEGIN ",\"topic\":\"t partition=9\","
                              "\"reason\":\"a\\\" b=\\\"\\\\\\u000a\\ufffd\"}");
    assert_non_null(
        strstr(format(LOGFMT, "topic=%s", "t partition=9"), " topic=\"t partition=9\""));
}

TEST(text_has_only_the_quotes_and_escapes_that_it_needs)
{
    assert_string_equal(format(LOG_FORMAT_TEXT, sizeof(line), "doing=%s value=\"%s\"",
                               "delete segment", "CN=(\\w+)"),
                        "T INFO isr: it happened doing=delete segment value=\"CN=(\\w+)\"");
    assert_string_equal(
        format(LOG_FORMAT_TEXT, sizeof(line), "a=%s b=%s c=\"%s\"", "x y z=1", "\\\"", "x\\\\"),
        "T INFO isr: it happened a=\"x y z=1\" b=\"\\\\\\\"\" c=\"x\\\\\\\\\"");
}

TEST(too_long_a_line_loses_its_last_facts)
{
    char text[3000];
    memset(text, 'x', sizeof(text) - 1);
    text[sizeof(text) - 1] = '\0';
    assert_string_equal(format(JSON, "a=%d b=%s c=%d", 1, text, 2), BEGIN ",\"a\":1}");
    text[1000] = '\0';
    assert_string_equal(format(JSON, "a=%d b=%s c=%d", 1, text, 2), BEGIN ",\"a\":1}");
    assert_string_equal(format(LOG_FORMAT_JSON, 20, "a=%d", 1), "{\"ts\":\"T\"}");
}
