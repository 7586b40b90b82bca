/* What makes the registry of an image equal to that of a mirror's source. Pure. */
#pragma once

#include "coord/image/image_schemas.h"
#include "coord/image/schema_mirror.h"
#include "proto/base/json.h"
#include "proto/base/map.h"
#include "proto/base/vec.h"

/* A version at the source. */
struct listed {
    struct slice subject;
    int32_t version, id;
    bool deleted;
    struct uuid guid;        /* zero: it is not known */
    const struct json *body; /* as the REST API gives it; may be NULL */
    bool clashes;            /* its id is another schema here */
};

struct listing {
    struct map versions; /* listing_key() -> struct listed */
    struct map settings; /* a subject, a context or "" -> struct subject_settings */
    int32_t highest_id;
    bool is_exact;   /* it is one moment of a registry that loses nothing unnoticed */
    bool follows_us; /* that registry is a copy of this one */
};

struct slice listing_key(struct arena *arena, struct slice subject, int32_t version);
struct listed *listing_add(struct listing *l, struct arena *arena, struct listed v);
/* Its zeroed settings. */
struct subject_settings *listing_add_subject(struct listing *l, struct arena *arena,
                                             struct slice name);
/* Whether the image has this id, and only parsing can tell if that is the same schema. */
bool listed_may_clash(const struct listed *v, const struct image *img);

/* The steps are taken in this order. They point into the image and the listing. */
struct schema_plan {
    VEC(struct schema_version) drops; /* the highest id first, as it may refer to lower ones */
    VEC(struct listed *) puts;        /* the lowest id first */
    VEC(struct schema_subject) settings;
};

struct schema_plan schema_plan_make(const struct listing *l, const struct image *img,
                                    struct arena *arena);
void schema_plan_deinit(struct schema_plan *p);
/* Whether a version that the source lacks may be lost there, rather than deleted. */
bool schema_plan_keeps(const struct listing *l, enum schemas_state state,
                       const struct schema_version *v);
