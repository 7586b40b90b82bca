/* Ends handovers whose leader sends heartbeats but no verdict. Pure. */
#pragma once

#include "coord/controller/controller.h"
#include "coord/controller/demotions.h"
#include "proto/base/map.h"
#include "proto/handover.h"

constexpr int OVERDUE_MS = HANDOVER_MAX_MS + 3000;
constexpr int OVERDUE_LOOK_MS = 250;
/* A slow leader needs a few of its syncs to learn of its successor. But writes wait meanwhile, and
 * a demotion shall cost them less than 5 s. */
constexpr int OVERDUE_DEMOTED_MS = 3000;
/* That short time begins anew while the successor has been silent for so long, because the wait is
 * then not the leader's fault. With the default session, it is fenced by then. */
constexpr int OVERDUE_SUCCESSOR_MS = 1500;

/* All zero at first. */
struct overdue {
    struct map since; /* a partition in one partition epoch -> struct waits */
    int64_t looked_ms;
    int64_t index; /* of the image at the last look */
};

/* Afterwards it is all zero. */
void overdue_deinit(struct overdue *o);
void overdue_tick(struct overdue *o, const struct image *img, struct demotions *d, int64_t now_ms,
                  struct controller_effects *fx);
/* This node was not the active controller for away_ms. */
void overdue_postpone(struct overdue *o, int64_t away_ms);
