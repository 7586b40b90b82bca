/* The field "metadata" of a schema. It is stored as sorted JSON, or is empty. */
#pragma once

#include "broker/features/registry/routes.h"

/* Reads that of the request's body. Returns null if there is none. */
struct slice schema_metadata_read(struct decision *d);

/* Confluent's clients keep a version's number in the property confluent:version: its stamp. */
bool schema_metadata_is_stamped(struct slice metadata);
struct slice schema_metadata_stamp(struct decision *d, struct slice metadata, int32_t version);
/* Whether the two differ only in the stamp, which one of them lacks. A stamp that `wanted` has must
 * be the number of the version that has `stored`. */
bool schema_metadata_fits(struct slice wanted, struct slice stored, int32_t version);
