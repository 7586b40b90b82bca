/*
 * Decides which nodes vote in the quorum. Pure. The cluster sets the number of voters; they are
 * chosen from all its nodes.
 *
 *   a voter is silent too long  -> it loses its vote, then a standby gets one
 *   a voter is drained          -> a standby gets a vote, then the drained node loses its own
 *   the leader is sick          -> another voter becomes the leader
 *   too few or too many voters  -> one gets a vote, or one loses it
 *
 * A silent voter loses its vote first, because at each step a majority of the voters must be able
 * to decide. One step is made at a time. The current leader of the quorum decides each step anew. A
 * node that comes back without its vote becomes a standby.
 */
#pragma once

#include "coord/image/image.h"
#include "proto/base/troubles.h"

constexpr int VOTERS_COUNT_MAX = 9;
/* The cluster-wide setting for the number of voters. */
#define VOTERS_COUNT SLICE("controller.quorum.voters.count")
/* Set beside it once an operator has chosen the number. Clients do not see it. */
#define VOTERS_CHOSEN SLICE("controller.quorum.voters.chosen")

struct voters_member {
    uint64_t raft_id;
    int32_t node_id;
    bool voter;    /* false: a standby */
    bool leader;   /* leads the quorum, and decides this */
    bool leaving;  /* it is being drained */
    bool gone;     /* it was drained, and is no longer registered */
    bool named;    /* controller.quorum.voters names it */
    bool broker;   /* it is registered as one */
    bool founder;  /* it formed the cluster together with others */
    bool sick;     /* its broker is demoted (../image/demotion.h) */
    bool stuck;    /* it may not be able to store the log: voters_doubt() */
    bool inactive; /* its broker is fenced, or is stopping */
    int64_t silent_ms;
    int64_t stored_index; /* the last entry that it has confirmed */
    int32_t majority_us;  /* its round trip to a majority (nearness.h); 0: not known */
    struct slice rack;    /* null: none */
};

enum voters_step {
    VOTERS_SETTLED,
    VOTERS_PROMOTE,
    VOTERS_DEMOTE,
    VOTERS_HAND_OVER, /* make `member` the leader */
    VOTERS_FORGET     /* remove it: it was drained and has stopped */
};

struct voters_change {
    enum voters_step step;
    const struct voters_member *member; /* NULL when settled */
    const char *reason;
};

/* members: all nodes of the current Raft configuration. wanted: the number of voters to have.
 * replace_ms: a voter that is silent for so long is replaced. */
struct voters_change voters_next(const struct voters_member *members, int count, int wanted,
                                 int64_t replace_ms);

/* The number of voters that a cluster with `wanted` of them should have, if no operator has chosen
 * one. It grows with the named members, to odd numbers only, and never shrinks. */
int voters_grown(const struct voters_member *members, int count, int wanted);

/* Whether the leader has heard the member lately. Only such a member gets a vote or the lead. */
bool voters_is_alive(const struct voters_member *m);

/* Whether the lead may be handed over to it. */
bool voters_may_lead(const struct voters_member *m, bool even_sick);

/* Why the vote of a node that runs cannot be relied on, or NULL. */
const char *voters_doubt(const struct image *img, const struct trouble_list *troubles,
                         int32_t node_id);

/* The standby that should get a vote next, or NULL. */
const struct voters_member *voters_candidate(const struct voters_member *members, int count);

/* The number that the setting gives. 0 when it is not set, or not a number from 1 to
 * VOTERS_COUNT_MAX. */
int voters_wanted(const struct image *img);
