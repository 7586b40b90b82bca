/*
 * Mutants of the places that only whole nodes have. tests/world compiles the files that name one
 * again, and must find each. Their numbers go on after those of mutant.h.
 */
#pragma once

#include "proto/base/mutant.h"

enum world_mutant {
    MUTANT_ACKS_ALL_UNAWAITED = 1001,    /* acks=all is answered as soon as the leader appends */
    MUTANT_OWN_CLOCK_REFUSES = 1002,     /* one wrong clock makes a timestamp invalid */
    MUTANT_STOP_WITHOUT_HANDOVER = 1003, /* a clean stop does not wait for the followers */
    MUTANT_LEASE_NEVER_ENDS = 1004,      /* a broker that is cut off goes on as a leader */
    MUTANT_PINGS_UNREPORTED = 1005,      /* the controller does not learn of silent brokers */
    MUTANT_STALL_UNREPORTED = 1006,      /* the controller does not learn of a hung disk */
    MUTANT_TIMEOUT_BY_SIZE = 1007,       /* a fetch gets the largest answer, and a fixed time */
    MUTANT_MARKERS_ALL_COMMIT = 1008,    /* an aborted transaction gets markers of a commit */
    MUTANT_ISR_NEVER_GROWS = 1009,       /* a leader's wish for a larger ISR is dropped */
    MUTANT_READY_WHILE_DEMOTED = 1010,   /* /readyz does not show a demotion */
    MUTANT_VOTE_NEVER_RETURNS = 1011,    /* a node that has lost its disks stays a standby */
    MUTANT_STARTS_UNCOMPARED = 1020,     /* a site follows one that lacks its old records */
    MUTANT_OPENS_IN_A_COPY = 1021, /* a sealed replica takes a transaction after the reversal */
};
