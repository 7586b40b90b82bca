/* Compares a log with the note of its promises. */
#include "coord/quorum/promises.h"

#include <stddef.h>

/* No note is older by so many elections. A flipped bit can make a term that soon overflows. */
constexpr int TERMS_AHEAD_MAX = 1 << 20;

const char *promises_broken(const struct promises *noted, const struct promises *log)
{
    if (noted->id == 0 || noted->id != log->id)
        return nullptr;
    if (log->term < noted->term || log->term - noted->term > TERMS_AHEAD_MAX)
        return "the term is not the one that was stored";
    /* A version without notes may have run since, and a later leader may have replaced entries. */
    if (log->term > noted->term)
        return nullptr;
    if (noted->vote != 0 && log->vote != noted->vote)
        return "the vote is not the one that was given";
    return log->index < noted->index ? "entries at the end are lost" : nullptr;
}
