/* Makes millrace_mutants take its mutant from the variable MUTANT. */
#include <stdlib.h>

int mutant_active;

__attribute__((constructor)) static void choose_mutant(void)
{
    const char *number = getenv("MUTANT");
    mutant_active = number != NULL ? (int)strtol(number, NULL, 10) : 0;
}
