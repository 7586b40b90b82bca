/* Makes millrace_mutants take its mutant from the variable MUTANT, or WITHOUT_SYNC. */
#include <stdlib.h>
#include <string.h>

#include "proto/base/mutant.h"

int mutant_active;
static const char *left_out;

bool sync_is_left_out(const char *place)
{
    return left_out != nullptr && strcmp(place, left_out) == 0;
}

__attribute__((constructor)) static void choose_mutant(void)
{
    const char *number = getenv("MUTANT");
    mutant_active = number != nullptr ? (int)strtol(number, nullptr, 10) : 0;
    left_out = getenv("WITHOUT_SYNC");
}
