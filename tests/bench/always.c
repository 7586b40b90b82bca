/* The linker puts this in the place of the choice by cost, so that `stepped` can compare both. */
#include "replication/journal/costs.h"

bool __wrap_costs_favour_journal(const struct costs *c, int64_t bytes);

bool __wrap_costs_favour_journal(const struct costs *c, int64_t bytes)
{
    (void)c;
    return bytes > 0;
}
