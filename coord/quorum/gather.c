/* Decides how many batches share an entry. */
#include "coord/quorum/gather.h"

#include "proto/base/check.h"

int64_t gather_pause_ms(const struct gather *g)
{
    /* The followers can commit without the leader's disk, so a slow one holds up nothing more. */
    if (g->entries >= GATHER_ENTRIES_MAX || g->bytes >= GATHER_BYTES_MAX ||
        (g->entries > 0 && g->writing))
        return GATHER_UNTIL_PROGRESS;
    return g->urgent && (!g->early || g->completes) ? 0 : MAX(GATHER_MS - g->waited_ms, 0);
}
