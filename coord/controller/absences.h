/*
 * Brokers that are down, and what the cluster does about their replicas. Pure.
 *
 * A broker is lost when this controller has seen it down for a set time. Its replicas are then
 * rebuilt on others. Nothing of that is stored: a broker that returns is no longer lost, and each
 * controller counts the time in which it was active. Moves that have begun finish in both cases.
 *
 * Many brokers that are down together have a common cause, such as a zone without power. They will
 * return with their data, and copying it all could fill the others. So none of them is lost.
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/vec.h"

struct absence {
    int32_t node_id;
    int64_t epoch; /* of its registration */
    int64_t since_ms;
};

/* A zeroed struct is valid: no broker is down. */
struct absences {
    VEC(struct absence) list;
    /* The results of the last look. */
    VEC(int32_t) lost; /* those that still have replicas */
    bool too_many;     /* a broker would be lost if fewer were down */
};

void absences_deinit(struct absences *a);
/* lost_after_ms 0: no broker is ever lost. */
void absences_look(struct absences *a, const struct image *img, int64_t lost_after_ms,
                   int64_t now_ms);
/* This node was not the active controller for away_ms. */
void absences_postpone(struct absences *a, int64_t away_ms);
