/*
 * A leader with a lease tells where its logs end. So before the controller replaces one that does
 * not hand over, it recalls that broker's lease. Pure.
 *
 *   wanted -> answers name the recall, and grant no lease -> a hello names it too -> the command
 *
 * That takes a round trip. If no hello names it, the lease has to run out.
 * The next lease comes when the broker has the roles of an image that shows the command's effect.
 */
#pragma once

#include <stdint.h>

enum recall_cause { RECALL_DEMOTION = 1, RECALL_OVERDUE = 2 };

/* Of one broker. All zero at first. */
struct recall {
    unsigned causes;
    int64_t number; /* tells it from earlier recalls; 0: there is none */
    bool is_confirmed;
    int64_t roles_index; /* the broker needs these roles for its next lease */
};

void recall_begin(struct recall *r, enum recall_cause cause, int64_t now_ms);
/* No command with this cause can take effect after the image with this index. */
void recall_end(struct recall *r, enum recall_cause cause, int64_t image_index);
/* A hello names the recall of the last answer that its broker has got, or 0. */
void recall_hear(struct recall *r, int64_t number);
bool recall_withholds_lease(const struct recall *r, int64_t roles_index);
