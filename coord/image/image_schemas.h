/* Finds the rows of the schema registry, each in logarithmic time. They belong to the image. */
#pragma once

#include "coord/image/image.h"
#include "coord/image/schema_rows.h"

#define DEFAULT_CONTEXT SLICE(".")

struct slice subject_context(struct slice subject);
/* The ":.name:" at its beginning, which is empty in the default context; and the rest. */
struct slice subject_prefix(struct slice subject);
struct slice subject_plain(struct slice subject);

/* All that return a pointer return NULL if there is no such row. */
const struct image_schema *schemas_find(const struct image *img, struct slice context, int32_t id);
const struct schema_version *schemas_version(const struct image *img, struct slice subject,
                                             int32_t version);
/* The subject's highest version up to `most`. With `deleted`, soft-deleted ones count. */
const struct schema_version *schemas_latest(const struct image *img, struct slice subject,
                                            int32_t most, bool deleted);

/* Each gives the first row for `after` == NULL, and else the next one:
 *     for (const struct schema_version *v = NULL; (v = schemas_versions(img, s, v)) != NULL;) */
const struct schema_version *schemas_versions(const struct image *img, struct slice subject,
                                              const struct schema_version *after);
/* The versions that have this schema, in one subject, or in all if that is null. */
const struct schema_version *schemas_uses(const struct image *img, const struct image_schema *s,
                                          struct slice subject, const struct schema_version *after);
/* The schemas with this key, in one context, or in all if that is null. */
const struct image_schema *schemas_with_key(const struct image *img, enum schema_key_kind kind,
                                            struct uuid key, struct slice context,
                                            const struct image_schema *after);
const struct schema_reference *schemas_references(const struct image *img,
                                                  const struct image_schema *s,
                                                  const struct schema_reference *after);
const struct schema_reference *schemas_referrers(const struct image *img,
                                                 const struct schema_version *v,
                                                 const struct schema_reference *after);
const struct schema_subject *schemas_subjects(const struct image *img, struct slice prefix,
                                              const struct schema_subject *after);
/* The first schema of each context. */
const struct image_schema *schemas_contexts(const struct image *img,
                                            const struct image_schema *after);

/* Its row, with this very `name`. Without a row, the rest is zero. */
struct schema_subject schemas_subject(const struct image *img, struct slice name);
/* What holds for it: its own settings, or its context's, the registry's, or the defaults. */
struct subject_settings schemas_settings(const struct image *img, struct slice name);
/* A version that still needs what would be deleted. With `version` 0 that is the whole subject. */
const struct schema_version *schemas_dependent(const struct image *img, struct slice subject,
                                               int32_t version, bool permanent);
/* Whether two schemas may share an id. */
bool schemas_are_same(const struct image_schema *a, const struct image_schema *b);

/* New ids lie above this one in all contexts. It is a setting of RESOURCE_SCHEMAS, which older
 * software keeps. So a restore can raise it at any level. */
#define SCHEMA_IDS       "ids"
#define SCHEMA_IDS_FLOOR "floor"
int64_t schemas_id_floor(const struct image *img);

/* About the memory that all rows take. */
size_t schemas_bytes(const struct image *img);
