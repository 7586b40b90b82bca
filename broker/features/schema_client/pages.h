/* Many GETs at once, for those who read a whole registry over a long distance. */
#pragma once

#include "broker/features/schema_client/client.h"
#include "proto/messages.h"

/* Returns an answer for each path. With status 0, the body is a sentence. After an answer that says
 * that the registry is unusable, the paths that are left get a copy of it. */
struct mirror_facts_page *sr_pages_get(struct sr_client client, const struct slice *paths,
                                       size_t count, struct arena *arena);
/* In place of those, one answer with status 0. */
struct mirror_facts_page *sr_pages_fail(struct slice why, size_t *count, struct arena *arena);
