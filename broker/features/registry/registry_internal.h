/* What the files of this folder share. */
#pragma once

#include "broker/core/access/acl/permits.h"
#include "broker/features/registry/registry.h"
#include "broker/subsystem.h"
#include "proto/formats/imports.h"

struct schema_cache {
    struct mutex lock;
    /* guarded by lock */
    struct map entries;
    struct list by_use;   /* the longest unused first */
    _Atomic size_t bytes; /* changed under the lock */
};

struct catch_ups {
    struct mutex lock;
    /* guarded by lock */
    struct list covered; /* those who came before the command that is under way */
    struct list later;
};

struct registry {
    struct services services;
    const struct access_settings *access; /* NULL: there is no authorizer */
    struct access_settings access_settings;
    struct registry_port *port; /* NULL: there is no listener */
    struct work_queue *readers; /* logins and GET, which must not wait behind the parsers */
    struct work_queue *parsers; /* other requests and validation, until they have to compare */
    struct work_queue *comparers;
    struct schema_cache cache;
    struct catch_ups catch_ups;
    _Atomic bool joined; /* this process has registered with the cluster */
    _Atomic bool stopping;
    _Atomic int calls;
    _Atomic int64_t answers[6];     /* by the first digit of the status */
    _Atomic uint32_t refusals[256]; /* hashes of those that were logged lately */
};

/* Without a port. */
struct registry *registry_new(const struct services *services);
void registry_free(struct registry *r);

/* cache.c */
void schema_cache_trim(struct schema_cache *cache, size_t bytes_max, size_t count_min)
    HOLDS(cache->lock);

/* Collects what schema_parse() needs of a schema's references. Zero it, and set the first three. */
struct schema_imports {
    const struct image *img;
    struct buffer *why;
    struct imports found; /* only its type */
    bool failed;
};
void schema_imports_add(struct schema_imports *all, struct slice name, struct slice subject,
                        int32_t version);
/* Frees what was collected. Returns NULL if that has failed, or if the text is refused. */
struct schema *schema_imports_parse(struct schema_imports *all, struct slice text, bool is_stored);

/* port.c */
[[nodiscard]] int registry_port_start(struct registry *r);
void registry_port_stop(struct registry_port *p); /* NULL is allowed in both */
void registry_port_free(struct registry_port *p);
