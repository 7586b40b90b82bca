/* Prints a record as Kafka's DefaultMessageFormatter does. */
#pragma once

#include "cli/kafka_tools/tool.h"
#include "cli/records/format.h"

struct formatter {
    bool timestamp, partition, offset, delivery, epoch, headers, key, value; /* what is printed */
    struct slice separator, line_end, header_end, null;
    /* NULL: the bytes are printed as they are. */
    const struct deserializer *keys, *values, *header_values;
};

/* Returns an exit status. */
[[nodiscard]] int formatter_read(struct tool_call *t, struct formatter *f);
/* Appends one record. Returns false, and appends nothing, if a deserializer cannot read it. */
[[nodiscard]] bool formatter_write(const struct formatter *f, const struct shown *r,
                                   struct buffer *out);
