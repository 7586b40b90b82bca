/* `--decode`: keys and values become JSON. Each function returns an exit status. */
#pragma once

#include "broker/features/schema_client/records.h"
#include "cli/records/format.h"
#include "cli/schemas/connect.h"

struct decoding {
    struct schemas registry;
    struct sr_decoder *decoder; /* NULL: it is off */
    int64_t left;               /* values that name a schema, but stay bytes */
    bool told_of_contexts;
    int status; /* of a failure of the registry */
};

[[nodiscard]] int decoding_start(struct decoding *d, struct cluster *c, const struct args *a);
/* Fails only if the registry does. The record is valid until the next call. */
[[nodiscard]] int decoding_apply(struct decoding *d, struct shown *record);
[[nodiscard]] int decoding_end(struct decoding *d);
