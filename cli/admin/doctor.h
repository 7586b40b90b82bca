/* What `millrace doctor` finds. The checks are in doctor.c and doctor_*.c. */
#pragma once

#include "cli/client/cluster.h"

enum finding { FINDING_GOOD, FINDING_NOTE, FINDING_BAD };

struct doctor {
    struct cluster *cluster;
    int bad;
};

/* Prints one finding. `check` is a stable word for programs. `hint` says what to do, or is NULL. */
void doctor_tell(struct doctor *d, enum finding finding, const char *check, const char *hint,
                 const char *fmt, ...) PRINTF(5, 6);

/* Topics that cannot be written, or would not survive a broker; groups that rebalance for ever. */
int doctor_topics(struct doctor *d, const struct metadata_response *m);
int doctor_groups(struct doctor *d);
/* A quorum that depends on one node. */
int doctor_quorum(struct doctor *d);

/* Topics or groups that have one finding in common. */
struct doctor_names {
    struct buffer text;
    int count;
    const char *hint; /* NULL: none */
};

void doctor_names_add(struct doctor_names *n, struct slice name);
/* Prints "WHAT: a, b, c and 2 more" if there are any, and frees them. */
void doctor_names_tell(struct doctor *d, enum finding finding, const char *check,
                       struct doctor_names *n, const char *what);
