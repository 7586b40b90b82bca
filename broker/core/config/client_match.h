/*
 * Which clients a subscription to metrics is for (KIP-714): pairs like "client_id=web.*,…", each
 * with a property of the client and a regular expression for its whole value.
 */
#pragma once

#include "proto/base/check.h"
#include "proto/base/slice.h"
#include "proto/errors.h"
#include "proto/reason.h"

struct client_match {
    struct slice property, pattern;
};

/* Takes the next pair from *rest. Returns false at the end. A pair without "=" has an empty
 * pattern. */
bool client_match_next(struct slice *rest, struct client_match *out);

/* Returns INVALID_CONFIG and says what is wrong, if a pair could not match any client. */
enum error_code client_match_check(struct slice match, struct reason *reason);
