/* Reads and writes the id of a record's schema. */
#include "proto/formats/envelope.h"

#include <endian.h>

enum { BY_ID, BY_GUID };

bool envelope_read(struct slice header, struct slice bytes, struct envelope *out)
{
    struct slice from = slice_is_null(header) ? bytes : header;
    uint32_t id = 0;
    *out = (struct envelope){.has_guid = from.size > 0 && from.data[0] == BY_GUID};
    size_t size = 1 + (out->has_guid ? sizeof(out->guid) : sizeof(id));
    if (slice_is_null(bytes) || from.size < size || from.data[0] > BY_GUID)
        return false;
    if (out->has_guid)
        memcpy(&out->guid, from.data + 1, sizeof(out->guid));
    else
        memcpy(&id, from.data + 1, sizeof(id));
    out->id = (int32_t)be32toh(id);
    struct slice rest = slice_of(from.data + size, from.size - size);
    out->record.indexes = slice_is_null(header) ? SLICE_NULL : rest;
    out->record.body = slice_is_null(header) ? rest : bytes;
    return true;
}

void envelope_begin(struct buffer *out, int32_t id)
{
    buffer_append(out, &(uint8_t){BY_ID}, 1);
    buffer_append(out, &(uint32_t){htobe32((uint32_t)id)}, 4);
}
