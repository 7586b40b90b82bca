/* See cleaner_pause.h. */
#include "replication/replicas/cleaner_pause.h"

#include "proto/base/clock.h"
#include "replication/replicas/replicas_internal.h"

int64_t cleaner_pause(struct replicas *rs, int64_t wait_ms)
{
    mutex_lock(&rs->pause_lock);
    int64_t now_ms = clock_monotonic_ms();
    if (now_ms >= rs->pause_until_ms) /* the wall clock keeps ids apart across restarts */
        rs->pause_id = MAX(clock_wall_ms(), rs->pause_id + 1);
    rs->pause_until_ms = now_ms + wait_ms;
    int64_t id = rs->pause_id;
    mutex_unlock(&rs->pause_lock);
    return id;
}

bool cleaner_is_paused(struct replicas *rs)
{
    mutex_lock(&rs->pause_lock);
    bool paused = clock_monotonic_ms() < rs->pause_until_ms;
    mutex_unlock(&rs->pause_lock);
    return paused;
}
