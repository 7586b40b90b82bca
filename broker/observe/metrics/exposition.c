/* The text format of metrics. */
#include "broker/observe/metrics/exposition.h"

#include "proto/text/names.h"

/* Returns true if `name` begins with an entry of the list. With `longer`, an entry that begins with
 * `name` matches, too. */
static bool is_wanted(const char *collect, const char *name, bool longer)
{
    for (struct slice rest = slice_from_text(collect), entry; names_next(&rest, &entry);) {
        size_t compared = longer ? MIN(entry.size, strlen(name)) : entry.size;
        if (entry.size > 0 && strncmp(name, (const char *)entry.data, compared) == 0)
            return true;
    }
    return collect == nullptr;
}

bool exposition_wants(const struct exposition *e, const char *beginning)
{
    return is_wanted(e->collect, beginning, true);
}

bool metric_begin(struct exposition *e, const char *name, const char *type, const char *help)
{
    if (!is_wanted(e->collect, name, false))
        return false;
    size_t size = strlen(name);
    if (e->openmetrics && strcmp(type, "counter") == 0)
        size -= strlen("_total"); /* OpenMetrics names the family without it */
    buffer_printf(&e->text, "# HELP %.*s %s\n# TYPE %.*s %s\n", (int)size, name, help, (int)size,
                  name, type);
    return true;
}

void metric_row(struct exposition *e, const char *name)
{
    buffer_append(&e->text, name, strlen(name));
    e->labeled = false;
    e->series++;
}

/* Returns the size of the next character in bytes, or 0 if it is not valid UTF-8. One invalid byte
 * makes Prometheus refuse the whole scrape. */
static size_t character_size(struct slice s)
{
    uint8_t first = s.data[0];
    size_t size = first < 0x80 ? 1 : first < 0xc2 ? 0 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    if (first > 0xf4 || size > s.size)
        return 0;
    for (size_t i = 1; i < size; i++)
        if ((s.data[i] & 0xc0) != 0x80)
            return 0;
    bool overlong = (first == 0xe0 && s.data[1] < 0xa0) || (first == 0xf0 && s.data[1] < 0x90);
    bool beyond = (first == 0xed && s.data[1] >= 0xa0) || (first == 0xf4 && s.data[1] >= 0x90);
    return overlong || beyond ? 0 : size;
}

static bool is_plain(uint8_t c)
{
    return c < 0x80 && c != '\n' && c != '"' && c != '\\';
}

static void escaped_write(struct buffer *out, struct slice rest)
{
    size_t size = character_size(rest);
    if (size > 1)
        buffer_append(out, rest.data, size);
    else if (size == 0)
        buffer_append(out, "?", 1);
    else if (rest.data[0] == '\n')
        buffer_append(out, "\\n", 2);
    else
        buffer_printf(out, "\\%c", rest.data[0]);
}

void label_write(struct buffer *out, const char *name, struct slice value)
{
    buffer_append(out, name, strlen(name));
    buffer_append(out, "=\"", 2);
    size_t i = 0;
    while (i < value.size) {
        size_t plain = i;
        while (plain < value.size && is_plain(value.data[plain]))
            plain++;
        buffer_append(out, value.data + i, plain - i);
        i = plain;
        if (i == value.size)
            break;
        struct slice rest = slice_of(value.data + i, value.size - i);
        escaped_write(out, rest);
        i += MAX(character_size(rest), (size_t)1);
    }
    buffer_append(out, "\"", 1);
}

void metric_label(struct exposition *e, const char *name, struct slice value)
{
    buffer_append(&e->text, e->labeled ? "," : "{", 1);
    e->labeled = true;
    label_write(&e->text, name, value);
}

/* printf() takes most of the time of a large scrape, so whole numbers are written without it. */
static struct slice number_text(char text[24], int64_t value)
{
    char *at = text + 24;
    uint64_t rest = value < 0 ? -(uint64_t)value : (uint64_t)value;
    do {
        *--at = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (value < 0)
        *--at = '-';
    return slice_of(at, (size_t)(text + 24 - at));
}

void metric_label_number(struct exposition *e, const char *name, int64_t value)
{
    char text[24];
    metric_label(e, name, number_text(text, value));
}

static void labels_end(struct exposition *e)
{
    buffer_append(&e->text, "} ", e->labeled ? 2 : 0);
    buffer_append(&e->text, " ", e->labeled ? 0 : 1);
}

void metric_value(struct exposition *e, int64_t value)
{
    char text[24];
    labels_end(e);
    buffer_append_slice(&e->text, number_text(text, value));
    buffer_append(&e->text, "\n", 1);
}

void metric_real(struct exposition *e, double value)
{
    if (value >= 0 && value <= (double)(1LL << 53) && value == (double)(int64_t)value) {
        metric_value(e, (int64_t)value);
        return;
    }
    labels_end(e);
    buffer_printf(&e->text, "%.15g\n", value);
}

void metric_one(struct exposition *e, const char *name, const char *type, const char *help,
                double value)
{
    if (!metric_begin(e, name, type, help))
        return;
    metric_row(e, name);
    metric_real(e, value);
}

bool metric_table(struct exposition *e, const struct metric_table *t, struct metric_place *at,
                  size_t bytes)
{
    for (; at->family < t->families_count; at->family++, at->begun = false, at->row = 0) {
        const struct metric_family *f = &t->families[at->family];
        if (!at->begun && (t->rows == 0 || !metric_begin(e, f->name, f->type, f->help)))
            continue;
        at->begun = true;
        for (; at->row < t->rows; at->row++) {
            if (e->text.size >= bytes)
                return false;
            t->row(t->arg, at->family, at->row, e);
        }
    }
    return true;
}
