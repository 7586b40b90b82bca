/* The values of a query as text and as JSON. */
#include "coord/database/cells.h"

#include "proto/base/json.h"
#include "proto/base/vec.h"

constexpr int64_t EXACT_MAX = (int64_t)1 << 53;

void cell_text(struct buffer *b, sqlite3_stmt *row, int column)
{
    bool is_blob = sqlite3_column_type(row, column) == SQLITE_BLOB;
    const uint8_t *bytes = sqlite3_column_blob(row, column); /* of a number: its digits */
    size_t size = (size_t)sqlite3_column_bytes(row, column);
    struct uuid id;
    char text[UUID_TEXT_SIZE];
    if (size == 0)
        return;
    if (!is_blob) {
        buffer_append(b, bytes, size);
    } else if (size == sizeof(id)) {
        memcpy(&id, bytes, sizeof(id));
        uuid_to_text(id, text);
        buffer_printf(b, "%s", text);
    } else {
        FOR_EACH (byte, bytes, size)
            buffer_printf(b, "%02x", *byte);
    }
}

void cell_json(struct buffer *b, sqlite3_stmt *row, int column)
{
    int type = sqlite3_column_type(row, column);
    int64_t number = type == SQLITE_INTEGER ? sqlite3_column_int64(row, column) : EXACT_MAX;
    if (type == SQLITE_NULL) {
        json_text(b, SLICE_NULL);
    } else if (number > -EXACT_MAX && number < EXACT_MAX) {
        json_number(b, number);
    } else {
        struct buffer text = {0};
        cell_text(&text, row, column);
        json_text(b, text.size > 0 ? buffer_slice(&text) : SLICE(""));
        buffer_deinit(&text);
    }
}
