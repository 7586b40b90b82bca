/*
 * The entity that a quota is for: a user, a client id, both, or an address. Each is given by its
 * name, or is the default.
 *
 * In the metadata an entity is the name of a resource (coord/image/image_resources.h). The name
 * has the parts in a fixed order: "client-id=web,user=<default>". Bytes in names other than
 * [a-zA-Z0-9._-] are written as %XX.
 */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/slice.h"
#include "proto/errors.h"
#include "proto/reason.h"

constexpr int QUOTA_PARTS_MAX = 3;

struct quota_part {
    struct slice type;
    struct slice name; /* null: the default */
};

struct quota_entity {
    struct quota_part parts[QUOTA_PARTS_MAX]; /* sorted by type */
    int count;
};

/* Adds a part, or checks the whole entity. Returns ERR_INVALID_REQUEST with the reason if it is not
 * valid. */
enum error_code quota_entity_add(struct quota_entity *e, struct slice type, struct slice name,
                                 struct reason *reason);
enum error_code quota_entity_check(const struct quota_entity *e, struct reason *reason);
/* Returns NULL if the entity has no such part. */
const struct quota_part *quota_entity_find(const struct quota_entity *e, struct slice type);

struct slice quota_entity_encode(const struct quota_entity *e, struct arena *arena);
/* Returns 0, or -EBADMSG for a text that quota_entity_encode() never makes. The names are in the
 * arena. */
[[nodiscard]] int quota_entity_decode(struct slice text, struct arena *arena,
                                      struct quota_entity *e);

/* Parses a stored value. */
double quota_value_parse(struct slice text);
/* Checks that the entity can have this quota, and that the value is valid. */
enum error_code quota_value_check(const struct quota_entity *e, struct slice key, double value,
                                  struct reason *reason);
