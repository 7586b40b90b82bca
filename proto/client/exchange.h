/* One request of a client, and its answer. */
#pragma once

#include "proto/api.h"

struct exchange {
    int16_t api_key;
    int16_t version;
    int32_t correlation_id;
};

/* Appends the whole frame. `in` is the API's request struct. */
void exchange_encode(const struct exchange *e, struct slice client_id, const void *in,
                     struct buffer *out);
/* `frame` is without its length. `out` is the API's response struct; it points into the frame and
 * the arena. Returns 0 or -errno. -EBADMSG: it is malformed, or the answer to another request. */
[[nodiscard]] int exchange_decode(const struct exchange *e, struct slice frame, struct arena *arena,
                                  void *out);
