/* Preloaded into a node. libraft's seed, which comes first, is the same in all nodes, as if they
 * had started in one millisecond. Each number that is drawn goes to the log. */
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>

void srand(unsigned seed)
{
    static int calls;
    srandom(calls++ == 0 ? 7 : seed);
}

int rand(void)
{
    int number = (int)random();
    fprintf(stderr, "drawn=%d\n", number);
    return number;
}
