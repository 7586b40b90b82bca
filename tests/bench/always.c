/* The linker puts this in the place of the choice by cost, so that `stepped` can compare both. */
#include "replication/journal/costs.h"

bool __wrap_costs_favour_journal(int64_t sync_us, int64_t bytes);

bool __wrap_costs_favour_journal(int64_t sync_us, int64_t bytes)
{
    (void)sync_us;
    return bytes > 0;
}
