/* Lists of node ids, such as a partition's replicas or its ISR. */
#pragma once

#include <stdint.h>

static inline bool ids_contain(const int32_t *ids, int count, int32_t id)
{
    for (int i = 0; i < count; i++)
        if (ids[i] == id)
            return true;
    return false;
}
