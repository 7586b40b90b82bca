/*
 * How a key or a value names its schema: `00` and an id of 4 bytes, or `01` and a GUID of 16. That
 * stands in a header of the record, or before the body.
 */
#pragma once

#include "proto/formats/schema.h"

#define ENVELOPE_KEY_HEADER   "__key_schema_id"
#define ENVELOPE_VALUE_HEADER "__value_schema_id"

struct envelope {
    bool has_guid;
    int32_t id;
    struct uuid guid;
    struct schema_record record;
};

/* `header` is the value of the last such header, or null. If there is one, it alone counts, as for
 * the clients. False if no schema is named, or if `bytes` is null. */
bool envelope_read(struct slice header, struct slice bytes, struct envelope *out);
/* Appends `00` and the id. */
void envelope_begin(struct buffer *out, int32_t id);
