/* Text, numbers and tables in the forms of Kafka's tools. */
#include "cli/kafka_tools/print.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "cli/output/say.h"

constexpr int DIGITS_MAX = 17; /* they tell any two doubles apart */

void print_text(const char *fmt, ...)
{
    static int terminal = -1;
    struct buffer shown = {0};
    char *text;
    va_list args;
    va_start(args, fmt);
    CHECK(vasprintf(&text, fmt, args) >= 0);
    va_end(args);
    if (terminal < 0)
        terminal = isatty(STDOUT_FILENO);
    if (terminal)
        text_show(&shown, slice_from_text(text), true);
    buffer_append(&shown, "", 1);
    fputs(terminal ? (const char *)shown.data : text, stdout);
    buffer_deinit(&shown);
    free(text);
}

void java_double(struct buffer *out, double number)
{
    char text[40];
    int decimals = 0;
    if (!isfinite(number)) {
        buffer_printf(out, "%s", isnan(number) ? "NaN" : number < 0 ? "-Infinity" : "Infinity");
        return;
    }
    do
        snprintf(text, sizeof(text), "%.*E", ++decimals, number);
    while (strtod(text, nullptr) != number && decimals < DIGITS_MAX);
    char *mark = strchr(text, 'E');
    int exponent = (int)strtol(mark + 1, nullptr, 10);
    decimals -= mark[-1] == '0';
    if (exponent < -3 || exponent >= 7)
        buffer_printf(out, "%.*sE%d", (int)(mark - text), text, exponent);
    else
        buffer_printf(out, "%.*f", MAX(decimals - exponent, 1), number);
}

/* --- tables --- */

void columns_head(struct columns *c, const char *head, int width)
{
    vec_push(&c->widths, width);
    vec_push(&c->cells, mem_strdup(head));
}

void columns_add(struct columns *c, const char *fmt, ...)
{
    char *text;
    va_list args;
    va_start(args, fmt);
    int size = vasprintf(&text, fmt, args);
    va_end(args);
    CHECK(size >= 0);
    int *width = &c->widths.items[c->cells.count % c->widths.count];
    *width = *width > 0 ? MAX(*width, size) : 0;
    vec_push(&c->cells, text);
}

void columns_add_text(struct columns *c, struct slice text)
{
    columns_add(c, SLICE_FMT "%s", SLICE_ARG(text), text.size == 0 ? "-" : "");
}

void columns_add_number(struct columns *c, int64_t number)
{
    if (number < 0)
        columns_add(c, "-");
    else
        columns_add(c, "%lld", (long long)number);
}

void columns_print(struct columns *c)
{
    for (size_t i = 0; i < c->cells.count; i++) {
        size_t column = i % c->widths.count;
        print_text("%-*s%c", c->widths.items[column], c->cells.items[i],
                   column + 1 < c->widths.count ? ' ' : '\n');
        free(c->cells.items[i]);
    }
    vec_deinit(&c->cells);
    vec_deinit(&c->widths);
}
