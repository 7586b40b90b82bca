/* What the source's registry has. Functions return false or NULL after a problem. */
#pragma once

#include "broker/features/mirror/schemas/plan.h"
#include "broker/features/mirror/task/task.h"
#include "broker/features/schema_client/remote.h"

/* `img` is this cluster's. Call listing_deinit() also after a problem. */
bool listing_read(struct mirror_task *task, const struct image *img, struct listing *out);
void listing_deinit(struct listing *l);
/* Gets the bodies that these versions lack. One that is gone meanwhile stays without. */
bool listing_complete(struct mirror_task *task, struct listed **versions, size_t count);
struct slice listing_path_of(struct arena *arena, const struct listed *v);

/* --- listing_http.c --- */

bool listing_read_http(struct mirror_task *task, const struct image *img, struct listing *out);
/* The way to MIRROR_REGISTRY. Instead of a problem, NULL comes with a sentence in `why`. */
struct sr_remote *listing_connect(struct mirror_task *task, struct buffer *why);
