/* Subjects and their versions, as a registry tells them. */
#pragma once

#include "broker/features/schema_client/client.h"
#include "proto/formats/schema.h"

constexpr int SR_LATEST = -1;

struct sr_reference {
    struct slice name, subject;
    int32_t version;
};

/* What is not known is null, or -1. */
struct sr_version {
    struct slice subject;
    int32_t version, id;
    struct slice guid, type, text;
    struct sr_reference *references;
    size_t references_count;
    const struct json *metadata, *rules; /* may be NULL */
    int64_t time_ms;                     /* 0: it is not known */
    bool deleted;                        /* softly; only sr_contents_read() sets it */
};

/* Returns the ":.name:" that a subject begins with. It is empty in the default context. */
struct slice sr_context_of(struct slice subject);
/* A reference without a context means that of the subject that has it. */
struct slice sr_referred(struct arena *arena, struct slice from, const struct sr_reference *r);

/* Returns false unless `map`, which may be NULL, has a schema. */
[[nodiscard]] bool sr_version_read(struct arena *arena, const struct json *map,
                                   struct sr_version *out);
void sr_version_write(const struct sr_version *v, struct buffer *out);
void sr_references_write(const struct sr_version *v, struct buffer *out);
const struct json *sr_version_post(struct sr_session *s, const char *path,
                                   const struct sr_version *v);

/* With `deleted`, these three also find what is softly deleted. Both lists are sorted. */
struct slice *sr_subjects(struct sr_session *s, bool deleted, size_t *count);
int32_t *sr_versions(struct sr_session *s, struct slice subject, bool deleted, size_t *count);
[[nodiscard]] bool sr_version_get(struct sr_session *s, struct slice subject, int32_t version,
                                  bool deleted, struct sr_version *out);
/* `id` is a number or a GUID. By the subject, which may be null, the registry finds the context. */
[[nodiscard]] bool sr_schema_get(struct sr_session *s, struct slice id, struct slice subject,
                                 struct sr_version *out);

/* Gets all references, too. The caller frees the result. */
[[nodiscard]] struct schema *sr_parse(struct sr_session *s, const struct sr_version *v);
