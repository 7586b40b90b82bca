/* Sets the time in struct self until which consumers are served without a lease. */
#include "broker/core/cluster/read_lease.h"

#include <stdlib.h>

#include "proto/base/clock.h"

struct read_lease {
    struct self *self;
    int64_t session_ms;
    int64_t silent_ms; /* since when this process has run without an answer of a controller */
    int64_t turned_ms;
};

void read_lease_turn(struct read_lease *r)
{
    int64_t now_ms = clock_monotonic_ms();
    /* A process that stood still gets the time to learn what has happened. It may have records that
     * were deleted meanwhile, or ACLs that were changed. */
    if (now_ms - r->turned_ms >= r->session_ms)
        r->silent_ms = now_ms;
    r->turned_ms = now_ms;
    if (now_ms - r->silent_ms >= r->session_ms)
        atomic_store(&r->self->alone_end_ms, now_ms + r->session_ms);
}

void read_lease_heard(struct read_lease *r)
{
    r->silent_ms = clock_monotonic_ms();
    atomic_store(&r->self->alone_end_ms, 0);
}

struct read_lease *read_lease_start(const struct link_parts *parts)
{
    struct read_lease *r = mem_zalloc(sizeof(*r));
    r->self = parts->self;
    r->session_ms = config_number(parts->config, CONFIG_SESSION_TIMEOUT_MS);
    return r;
}

void read_lease_stop(struct read_lease *r)
{
    free(r);
}
