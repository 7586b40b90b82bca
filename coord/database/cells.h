/* How the values of a person's query are shown. */
#pragma once

#include <sqlite3.h>

#include "proto/base/buffer.h"

/* Appends the value. A blob of 16 bytes is shown as an id, another as hex, and NULL as nothing. */
void cell_text(struct buffer *b, sqlite3_stmt *row, int column);
/* Integers that JavaScript keeps exact are numbers. Other values are null, or their text. */
void cell_json(struct buffer *b, sqlite3_stmt *row, int column);
