/* An event as a sentence, and as JSON. */
#include "proto/text/events_row.h"

#include <ctype.h>

#include "proto/base/json.h"
#include "proto/base/time_text.h"
#include "proto/base/vec.h"

constexpr int NUMBERS_SHOWN = 30; /* the longest list of partitions in a sentence, in bytes */

struct events_row events_row_copy(struct arena *arena, const struct events_row *row)
{
    struct events_row copy = *row;
    struct slice *texts[] = EVENTS_ROW_TEXTS(&copy);
    FOR_EACH (text, texts, ARRAY_COUNT(texts))
        **text = arena_copy(arena, **text);
    copy.text = arena_copy(arena, row->text);
    return copy;
}

static void part_add(struct buffer *b, const char *before, struct slice text, const char *after)
{
    if (text.size > 0)
        buffer_printf(b, "%s" SLICE_FMT "%s", before, SLICE_ARG(text), after);
}

static void subject_add(struct buffer *b, const struct events_row *row)
{
    size_t skipped = row->subject.size + 1;
    if (row->count > 0 && row->subject.size == 0) {
        buffer_printf(b, "%d partitions of several topics", row->count);
        return;
    }
    buffer_append_slice(b, row->resource);
    part_add(b, " ", row->subject, "");
    if (row->partitions.size > skipped + NUMBERS_SHOWN)
        buffer_printf(b, ", %d partitions", row->count);
    else if (row->partitions.size > skipped)
        part_add(b, row->count == 1 ? ", partition " : ", partitions ",
                 slice_of(row->partitions.data + skipped, row->partitions.size - skipped), "");
}

struct slice events_row_sentence(struct arena *arena, const struct events_row *row)
{
    struct buffer b = {0};
    subject_add(&b, row);
    part_add(&b, ": ", row->details, "");
    part_add(&b, ", because ", row->reason, "");
    part_add(&b, " by ", row->principal, "");
    part_add(&b, " from ", row->address, "");
    /* Single values are in the details already. Pairs of keys and values are not. */
    if (row->new_value.size > 0 && memchr(row->new_value.data, '=', row->new_value.size)) {
        part_add(&b, ": ", row->new_value, "");
        part_add(&b, " (before: ", row->old_value, ")");
    }
    buffer_append(&b, ".", 1);
    b.data[0] = (uint8_t)toupper(b.data[0]);
    struct slice sentence = arena_copy(arena, buffer_slice(&b));
    buffer_deinit(&b);
    return sentence;
}

void events_row_json(struct buffer *b, const struct events_row *row)
{
    static const char *const KEYS[] = {"kind",    "resource", "subject",   "old",     "new",
                                       "details", "reason",   "principal", "address", "partitions"};
    const struct slice *texts[] = EVENTS_ROW_TEXTS(row);
    char when[32];
    time_text(row->time_ms, when);
    json_open(b, '{');
    json_key_text(b, "time", slice_from_text(when));
    json_key_number(b, "node", row->node);
    for (size_t i = 0; i < ARRAY_COUNT(texts); i++)
        json_key_text(b, KEYS[i], texts[i]->size > 0 ? *texts[i] : SLICE_NULL);
    json_key_number(b, "count", row->count);
    json_key_text(b, "text", row->text);
    json_close(b, '}');
}

void events_duration(struct buffer *b, int64_t ms)
{
    long long seconds = MAX(ms, 0) / 1000;
    if (seconds < 120)
        buffer_printf(b, "%lld s", seconds);
    else if (seconds < 2 * 3600)
        buffer_printf(b, "%lld min", seconds / 60);
    else if (seconds < 2 * 86400)
        buffer_printf(b, "%lld h", seconds / 3600);
    else
        buffer_printf(b, "%lld days", seconds / 86400);
}
