/*
 * Decides whether an empty voter forms a new cluster now. Pure.
 *
 * A voter that does not answer may have a cluster: it ran alone before, or the others lost their
 * disks. So an empty majority waits for it.
 */
#pragma once

#include "coord/quorum/quorum_answers.h"

enum forming_step {
    FORMING_TOO_FEW, /* no majority is empty */
    FORMING_EXISTS,  /* a voter has data of a cluster, although it does not run that cluster yet */
    FORMING_WAITS,   /* for the voters that are missing */
    FORMING_FOLLOWS, /* another voter begins, and this one takes its mark */
    FORMING_BEGINS,
    FORMING_JOINS /* another voter has begun */
};

struct forming_terms {
    int32_t node_id;
    int voters;
    int64_t wait_ms;   /* for missing voters; -1: for ever */
    int64_t waited_ms; /* since a majority is empty */
    bool marked;       /* the new log needs a mark, which one voter chooses for all */
};

/* `answers` are those of the other voters. *mark is that of the voter which has begun, or 0. */
enum forming_step forming_decide(const struct quorum_answers *answers, struct forming_terms terms,
                                 uint64_t *mark);
