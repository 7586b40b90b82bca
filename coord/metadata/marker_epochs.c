/* Counts lost requests for each slot. */
#include "coord/metadata/marker_epochs.h"

#include "proto/base/check.h"

constexpr int LOST_MAX = 4095;

int32_t marker_epoch(const struct marker_epochs *m, int slot, int32_t slot_epoch)
{
    int32_t lost = m->slots[slot].slot_epoch == slot_epoch ? m->slots[slot].lost : 0;
    /* At the largest number the epoch stops growing. Leaders then accept all markers, late ones
     * included. */
    return (int32_t)MIN((int64_t)slot_epoch * (LOST_MAX + 1) + lost, INT32_MAX);
}

bool marker_epochs_lost(struct marker_epochs *m, int slot, int32_t slot_epoch, int64_t request)
{
    if (slot_epoch < m->slots[slot].slot_epoch)
        return false; /* the markers of a later slot epoch are above that request already */
    if (slot_epoch > m->slots[slot].slot_epoch) {
        m->slots[slot].slot_epoch = slot_epoch;
        m->slots[slot].lost = 0;
    } else if (request == m->slots[slot].last_request) {
        return false;
    }
    m->slots[slot].last_request = request;
    return m->slots[slot].lost < LOST_MAX && ++m->slots[slot].lost == LOST_MAX;
}
