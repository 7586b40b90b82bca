/* The schema in a request's body, and what makes it the same as a stored one. */
#pragma once

#include "broker/features/registry/routes.h"

struct draft {
    struct put_schema put; /* as in the body: without them, id is -1, version 0, metadata null */
    struct schema *parsed; /* owned; NULL: it does not parse, even leniently */
    struct slice flaw;     /* why it is not valid, or null */
    bool normalize;
};

/* An import keeps its text. The caller frees out->parsed, also after an error. */
[[nodiscard]] bool draft_read(struct decision *d, bool imports, struct draft *out);
/* Refuses a flaw, unless the subject allows it and records can be read. Ask only after the look-up:
 * producers must still find what was imported. */
[[nodiscard]] bool draft_is_valid(struct decision *d, const struct draft *draft);
/* Computes the GUID as Confluent's registry does. Call it when the metadata is final. */
void draft_set_guid(struct draft *draft);

/* find.c */
struct draft_search {
    bool deleted;        /* soft-deleted versions count */
    bool is_generous;    /* the normalized form counts, and empty metadata is as good as none */
    int32_t id, version; /* above 0: it must have that one */
};
/* The version of d->subject that has the draft, or NULL. */
const struct schema_version *draft_find(struct decision *d, const struct draft *draft,
                                        struct draft_search search);
