/* What `millrace bench` prints: a table that grows by a row for each step, or lines of JSON. */
#pragma once

#include "cli/bench/plan.h"

/* How a run has ended. */
struct outcome {
    int64_t kept_rate;         /* the highest rate at which all kept up; 0: none */
    int64_t last_rate;         /* of the last step that has ended */
    enum plan_verdict verdict; /* of that step */
    bool failed;               /* an error or a signal ended the run */
    bool removed;
};

void report_plan(const struct plan *p, struct slice topic, bool json);
void report_heads(void);
void report_step(const struct step *s, bool json);
void report_end(const struct outcome *o, struct slice topic, bool json);
