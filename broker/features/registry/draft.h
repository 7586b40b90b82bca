/* The schema in a request's body, and what makes it the same as a stored one. */
#pragma once

#include "broker/features/registry/routes.h"

struct draft {
    struct put_schema put; /* id and version are the body's, or -1. Metadata may be null */
    struct schema *parsed; /* owned; NULL: it does not parse, even leniently */
    struct slice flaw;     /* why it is not valid, or null */
    bool normalize;
};

/* An import keeps its text. The caller frees out->parsed, also after an error. */
bool draft_read(struct decision *d, bool imports, struct draft *out) MUST_CHECK;
/* Refuses a flaw. Ask only after the look-up: producers must still find what was imported. */
bool draft_is_valid(struct decision *d, const struct draft *draft) MUST_CHECK;
/* Computes the GUID as Confluent's registry does. Call it when the metadata is final. */
void draft_set_guid(struct draft *draft);
/* The subject's newest version with this key. Metadata counts only if the draft has some. */
const struct schema_version *draft_find(const struct decision *d, const struct draft *draft,
                                        enum schema_key_kind kind, bool deleted);
