/*
 * Sends records when they are due, whether or not earlier ones were answered. Each leader has one
 * connection with several requests under way. A batch that fails for a passing reason is sent
 * again. There is no producer id, so it may then be there twice.
 */
#pragma once

#include "cli/bench/plan.h"
#include "cli/client/cluster.h"

struct load;

/* `signals` is a signalfd. All arguments must outlive the result. */
struct load *load_new(struct cluster *c, const struct plan *p, struct slice topic, int signals);
void load_free(struct load *l);
/* Runs a step until all its records are acknowledged, or until delivery.timeout.ms after the last
 * one was due. Returns an exit status. It is 0 after that timeout too. After a signal it is 128
 * plus the signal's number, and nothing was said. */
[[nodiscard]] int load_run(struct load *l, struct step *s);
/* The last error for which records of this step were sent again, or ERR_NONE. */
int16_t load_error(const struct load *l);
