/*
 * A mirror may hold the schema registry. Then only that mirror changes it.
 *
 *   NONE --> JOINING <--> FOLLOWING --> RELEASED --> SEALED --> JOINING
 *
 * The state machine sets RELEASED with the promotion of the mirror's last topic. Whenever the
 * registry stops following, its ids leap: the source may have given out some that were never
 * copied.
 */
#pragma once

#include "coord/image/image_mirrors.h"

/* Settings of a mirror. */
#define MIRROR_REGISTRY "registry" /* URLs; absent: that of a source that is Millrace */
#define MIRROR_SCHEMAS  "schemas"  /* the name of its state */

/* What a mirror has set aside of the subject S is in "__stray.S". A version's number is its id. */
#define STRAY_PREFIX "__stray."

/* The numbers are part of the metadata log. */
enum schemas_state {
    SCHEMAS_NONE,
    SCHEMAS_RELEASED,
    SCHEMAS_SEALED,  /* the other site is about to take over, so nothing changes */
    SCHEMAS_JOINING, /* it follows, and may have versions that the source never had */
    SCHEMAS_FOLLOWING,
    SCHEMAS_STATES
};

enum schemas_state schemas_state_of(const struct image_resource *mirror);
struct slice schemas_state_name(enum schemas_state state); /* null for SCHEMAS_NONE */
bool schemas_are_held(enum schemas_state state);
bool schemas_are_copied(enum schemas_state state);
/* NULL: clients may change the registry. */
const struct image_resource *schemas_holder(const struct image *img);

bool subject_is_stray(struct slice subject);
/* No context has ever had a higher id, and none lies above it because of a leap. */
int64_t schemas_highest_id(const struct image *img);
/* How many ids a leap skips. It depends on the cluster, because two copies may both take over. */
int32_t schemas_leap(const struct image *img);
