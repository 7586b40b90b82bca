/* The events that a cluster of Millrace records. */
#pragma once

#include "cli/client/cluster.h"

/* Prints a line with the time, its age and the sentence. */
void events_print(const char *indent, const struct events_row *row);
/* Returns an exit status, after saying so if this cluster records no events. */
[[nodiscard]] int events_require(const struct cluster *c);
