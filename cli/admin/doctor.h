/* What `millrace doctor` finds. The checks are in doctor.c and doctor_topics.c. */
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
