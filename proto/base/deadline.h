/*
 * A time that other nodes rely on, such as the end of a lease. Their clocks go on while this
 * machine sleeps, and its monotonic clock does not. So a deadline has passed as soon as the boot
 * clock says so, or the wall clock, which may be the only one to show a virtual machine's pause.
 *
 * One thread sets a deadline, and any thread may read it. One of zeros has passed.
 */
#pragma once

#include <stdint.h>

struct deadline {
    _Atomic int64_t boot_ms, wall_ms;
};

void deadline_set(struct deadline *d, int64_t from_now_ms);
void deadline_set_after(struct deadline *d, const struct deadline *earlier, int64_t later_ms);
bool deadline_has_passed(const struct deadline *d);
/* How long ago it has passed; negative before. The wall clock has no say: it may have been set. */
int64_t deadline_late_ms(const struct deadline *d);
