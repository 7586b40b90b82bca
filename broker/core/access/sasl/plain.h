/* The only message of PLAIN (RFC 4616): [authzid] NUL user NUL password. */
#pragma once

#include "proto/base/check.h"
#include "proto/base/slice.h"

struct plain {
    struct slice user, password; /* parts of the message */
};

/* Returns false if it is not valid, or if one user wants to log in as another. */
[[nodiscard]] bool plain_read(struct slice message, struct plain *out);
