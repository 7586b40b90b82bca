/* See min_isr.h. */
#include "coord/image/min_isr.h"

#include "coord/image/level.h"

int min_isr_of(const struct image *img, int64_t setting, int replicas_count, int adding_count)
{
    int counted = replicas_count - (level_of(img) >= LEVEL_RESTING_MINIMUM ? adding_count : 0);
    return (int)MIN(setting, (int64_t)counted);
}
