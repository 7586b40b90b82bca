/* What mirrors need of the registry: this cluster's, and those that copy it. Nothing here waits. */
#pragma once

#include "broker/features/registry/registry.h"
#include "proto/messages.h"

/* It changes with the registry's contents. 0: this cluster uses no registry. */
int64_t registry_stamp(const struct registry *r, const struct image *img);
/* Answers the registry's part of MirrorFacts. */
void registry_facts(struct registry *r, struct image *img, const struct mirror_facts_request *in,
                    struct arena *arena, struct mirror_facts_response *out);

struct registry_import {
    struct buffer command; /* the caller's; empty: it is refused, or changes nothing */
    struct slice refusal;  /* in the arena; null: there is none */
    bool id_is_taken;      /* by another schema */
};
/* Decides the POST of a version that a mirror has read. */
struct registry_import registry_import(struct registry *r, struct image *img,
                                       const struct registry_request *request, struct arena *arena);
