/*
 * Whether a node can speak for the cluster. Its metadata says that a broker is up until the
 * controller decides otherwise, and without a majority nothing is decided. So `cluster status`,
 * `doctor`, `why`, the probes and the console ask here before they repeat the metadata. Pure.
 */
#pragma once

#include "proto/messages.h"

constexpr int VERDICT_TEXT_SIZE = 200;

/* These numbers travel in ClusterStatus. */
enum verdict_lease {
    VERDICT_LEASE_NONE = 0, /* the node is no broker, or too old to tell */
    VERDICT_LEASE_HELD = 1,
    VERDICT_LEASE_LOST = 2,
    VERDICT_LEASE_FENCED = 3,
};

struct verdict_facts {
    int32_t node;       /* the one that speaks; -1: its id is not known */
    int32_t controller; /* -1: it knows none */
    enum verdict_lease lease;
    const struct roll_row *roll; /* borrowed; none if the other nodes were not asked */
    int32_t roll_count;
};

/* From the best to the worst. */
enum verdict_kind {
    VERDICT_CURRENT,
    VERDICT_SILENT_BROKERS, /* the metadata is the newest, but has not noticed a failure yet */
    VERDICT_NO_CONTROLLER,
    VERDICT_NO_MAJORITY,
};

struct verdict {
    struct verdict_facts facts;
    enum verdict_kind kind;
    int32_t controller; /* -1: the node has none that works */
    bool ready;         /* clients may be sent to this node */
    /* Both are empty for VERDICT_CURRENT, and have no full stop. `text` begins in lower case. */
    char text[VERDICT_TEXT_SIZE], advice[VERDICT_TEXT_SIZE];
};

struct verdict verdict_of(struct verdict_facts facts);
/* The verdict of the node that gave this answer, which has to stay valid. */
struct verdict verdict_of_status(const struct cluster_status_response *status);

/* Unless this is true, a report promises nothing, and calls no partition in sync. */
static inline bool verdict_is_current(const struct verdict *v)
{
    return v->kind == VERDICT_CURRENT;
}

/* For a node that the metadata takes to be running: NULL if a report may say so. Otherwise its
 * state, "unreachable" or "unknown". */
const char *verdict_doubt(const struct verdict *v, int32_t node);
