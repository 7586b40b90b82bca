/* The body of the fuzz targets for schemas. An input is: a schema, NUL, another, NUL, a record. */
#pragma once

#include "proto/formats/schema.h"
#include "tests/fuzz/fuzz.h"

/* The other schema is compared with the first, and is also tried as its reference "other". The
 * record is tried as a body and as JSON. */
void fuzz_format(enum schema_type type, struct slice input);

struct fuzz_sample {
    const char *schema, *json;
};

/* Appends an input made of these samples, which must be valid. */
void fuzz_format_generate(enum schema_type type, const struct fuzz_sample *samples, size_t count,
                          struct rng *rng, struct buffer *out);
