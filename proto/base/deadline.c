/* See deadline.h. */
#include "proto/base/deadline.h"

#include "proto/base/clock.h"

void deadline_set(struct deadline *d, int64_t from_now_ms)
{
    d->boot_ms = clock_boot_ms() + from_now_ms;
    d->wall_ms = clock_wall_ms() + from_now_ms;
}

void deadline_set_after(struct deadline *d, const struct deadline *earlier, int64_t later_ms)
{
    d->boot_ms = earlier->boot_ms + later_ms;
    d->wall_ms = earlier->wall_ms + later_ms;
}

bool deadline_has_passed(const struct deadline *d)
{
    return deadline_late_ms(d) >= 0 || clock_wall_ms() >= d->wall_ms;
}

int64_t deadline_late_ms(const struct deadline *d)
{
    return clock_boot_ms() - d->boot_ms;
}
