/*
 * The coordinator epoch that a transaction's markers carry. The leader of a partition refuses a
 * marker whose epoch is lower than that of the producer's last marker. So the epoch has to grow in
 * two cases: when the slot gets another coordinator, and when a request was lost. A lost request
 * may arrive late, and must then be older than the markers of the next attempt.
 *
 *     slot's epoch * 4096 + requests lost since this broker coordinates the slot (at most 4095)
 *
 * Pure. A zeroed struct is valid.
 */
#pragma once

#include "coord/image/image.h"

struct marker_epochs {
    struct {
        int32_t slot_epoch;
        int32_t lost;
        int64_t last_request; /* the one that was counted last */
    } slots[COORDINATOR_SLOTS];
};

int32_t marker_epoch(const struct marker_epochs *m, int slot, int32_t slot_epoch);
/* Notes a marker of a lost request. `request` is above 0 and tells requests apart, so that each
 * counts once for a slot. Returns true when the count has reached its maximum. Then it stays the
 * same until the slot gets another coordinator. */
bool marker_epochs_lost(struct marker_epochs *m, int slot, int32_t slot_epoch, int64_t request);
