/*
 * The schema registry, for the other parts of a node. Each node has one in
 * `subsystems->registry`, also without schema.registry.listener, since all have the metadata.
 * Unused, it has no thread. Any thread may call a function, unless its comment says that it waits.
 *
 *   registry_find -> NULL: registry_catch_up, and once more with a new image
 *                 -> registry_cached -> NULL: registry_parse, in a job of registry_run
 */
#pragma once

#include "coord/image/acl.h"
#include "coord/image/image_schemas.h"
#include "proto/formats/envelope.h"
#include "proto/formats/schema.h"

struct permits;
struct registry;

/* Whether this node has schema.registry.listener. NULL is allowed. */
bool registry_is_on(const struct registry *r);

/* --- Stored schemas. The results belong to the image, and may be NULL --- */

/* The schema that a record names. An id is one of the default context. */
const struct image_schema *registry_find(const struct image *img, const struct envelope *named);
/* A version of the subject that has this schema. It is a soft-deleted one only if no other has. */
const struct schema_version *registry_find_in(const struct image *img, struct slice subject,
                                              const struct envelope *named);
/* The resource whose ACLs count for a subject, and its name. */
enum acl_resource registry_resource_of(struct slice subject, struct slice *name);
/* Whether the client may read one of the schema's subjects. `who` is NULL without an authorizer. */
bool registry_may_read(const struct registry *r, const struct image *img, const struct permits *who,
                       const struct image_schema *s);

/* Calls done() when quorum_image() has all that was committed before this call, or with false after
 * some seconds. Callers share one command. done() runs on any thread, perhaps within this call, and
 * should only pass the work on. */
void registry_catch_up(struct registry *r, void (*done)(void *arg, bool current), void *arg);
[[nodiscard]] bool registry_catch_up_wait(struct registry *r); /* it waits */

/* --- Parsed schemas, in a cache of schema.registry.cache.bytes --- */

/* It stays valid until registry_release(), also without the image, and after an eviction. */
struct parsed_schema {
    const struct schema *schema; /* NULL: it does not parse. An import accepts such schemas */
    struct slice why;            /* the reason for that */
};

/* Returns NULL if it is not in the cache. It takes a lock, so keep the result for a whole batch. */
const struct parsed_schema *registry_cached(struct registry *r, const struct image *img,
                                            const struct image_schema *s);
/* Never returns NULL. Parsing may take long: not on a NET thread. */
const struct parsed_schema *registry_parse(struct registry *r, const struct image *img,
                                           const struct image_schema *s);
void registry_release(const struct parsed_schema *p); /* NULL is allowed */
/* Runs a job on one of the few threads that parse. It must not wait for the quorum. */
void registry_run(struct registry *r, void (*job)(void *arg), void *arg);

/* --- The REST API, within this process --- */

struct registry_request {
    const char *method;  /* "GET", "POST", "PUT" or "DELETE" */
    struct slice target; /* with its escapes: "/subjects/a%2Fb/versions?normalize=true" */
    struct slice body;
    struct slice user, groups, address; /* "alice"; as in struct access_client; "10.0.0.1" */
    /* It copies another registry. ACLs and modes do not apply, a new version is an import, and its
     * field `deleted` counts. */
    bool mirrors;
    struct slice holder; /* that mirror's name, if it holds the registry */
};

/* Checks the ACLs, audits, and waits. Appends the answer's body, and returns its HTTP status. */
int registry_serve(struct registry *r, const struct registry_request *request, struct buffer *out);
