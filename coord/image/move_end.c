/* See move_end.h. */
#include "coord/image/move_end.h"

#include "coord/image/level_history.h"
#include "proto/base/ids.h"

bool move_may_end(const struct image *img, const struct image_partition *p, int min_isr,
                  uint32_t in_sync)
{
    if (p->adding_count + p->removing_count == 0)
        return false;
    int copies = 0;
    for (int i = 0; i < p->replicas_count; i++) {
        if (in_sync >> i & 1)
            copies += !ids_contain(p->removing, p->removing_count, p->replicas[i]);
        else if (ids_contain(p->adding, p->adding_count, p->replicas[i]))
            return false;
    }
    int level = level_of(img);
    if (copies == p->replicas_count - p->removing_count)
        return copies > 0;
    /* Without a leader, nobody knows whether the members of the ISR still have their logs. */
    return level >= LEVEL_REPLACING_MOVES && p->leader >= 0 &&
           p->adding_count >= p->removing_count && copies >= MAX(min_isr, 2);
}
