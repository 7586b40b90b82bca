/*
 * Finds names that occur twice in one request, which Kafka refuses. First note every key, then ask
 * for each. A request with a million names then needs a million look-ups, not a million squared.
 */
#pragma once

#include "proto/base/arena.h"
#include "proto/base/map.h"

void named_note(struct map *named, struct slice key);
bool named_twice(const struct map *named, struct slice key);

/* Makes a key of a number and a name: a resource's type and name, or a partition and its topic. */
struct slice named_key(struct arena *arena, int32_t number, struct slice name);
