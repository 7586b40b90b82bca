/* The first message of OAUTHBEARER (RFC 7628):
 * n,[a=authzid],^Aauth=Bearer TOKEN^A[key=value^A]…^A, where ^A is a byte with the value 1. */
#pragma once

#include "proto/base/buffer.h"

struct bearer {
    struct slice token;    /* a part of the message */
    struct buffer authzid; /* empty: none */
};

/* Returns false if the message is not valid. */
[[nodiscard]] bool bearer_read(struct slice message, struct bearer *out);
void bearer_deinit(struct bearer *b);
