/* Which records a search wants: by key, text, headers and JSON. All that is given must match. */
#pragma once

#include "proto/messages.h"
#include "proto/records.h"

struct filter;

/* The request and the arena must outlive the filter. Returns NULL with a sentence in *why. */
struct filter *filter_new(struct arena *arena, const struct search_records_request *in,
                          struct slice *why);
void filter_free(struct filter *f); /* NULL is allowed */
/* The two texts are the decoded key and value, or empty. */
bool filter_matches(struct filter *f, const struct record *r, struct slice key_json,
                    struct slice value_json);
