/* See letter_headers.h. */
#include "proto/text/letter_headers.h"

#include "proto/records.h"

/* Returns -1 unless the text is a number from 0 to `max`. */
static int64_t number_of(struct slice text, int64_t max)
{
    int64_t number = text.size > 0 ? 0 : -1;
    for (size_t i = 0; i < text.size; i++) {
        int digit = text.data[i] - '0';
        if (digit < 0 || digit > 9 || number > (max - digit) / 10)
            return -1;
        number = number * 10 + digit;
    }
    return number;
}

/* The last header of a name counts: the record may have been a dead letter itself. */
bool letter_source_read(struct slice headers, struct letter_source *out)
{
    struct slice name, value, id = SLICE_NULL;
    *out = (struct letter_source){.partition = -1, .offset = -1};
    struct slice before = slice_of(headers.data, 0);
    for (int32_t count = 0; record_header_next(&headers, &name, &value) == 1; count++) {
        if (slice_equals_text(name, LETTER_GROUP))
            out->group = value;
        else if (slice_equals_text(name, LETTER_TOPIC))
            out->topic = value, out->headers = before, out->headers_count = count, id = SLICE_NULL;
        else if (slice_equals_text(name, LETTER_TOPIC_ID))
            id = value;
        else if (slice_equals_text(name, LETTER_PARTITION))
            out->partition = (int32_t)number_of(value, INT32_MAX);
        else if (slice_equals_text(name, LETTER_OFFSET))
            out->offset = number_of(value, INT64_MAX);
        before.size = (size_t)(headers.data - before.data);
    }
    return out->group.size > 0 && out->topic.size > 0 && out->partition >= 0 && out->offset >= 0 &&
           (slice_is_null(id) || uuid_from_text(id, &out->topic_id) == 0);
}

bool letter_source_is_in(const struct letter_source *source, struct uuid topic_id)
{
    return uuid_is_zero(source->topic_id) || uuid_equal(source->topic_id, topic_id);
}
