/* Which fetches of its own followers a mirrored or promoted leader does not believe. */
#include "proto/base/mutant.h"
#include "replication/log/log_parts.h"
#include "replication/mirror/mirror_internal.h"

/* An answer that tells a follower to truncate has arrived after this time, or never will. */
constexpr int FOLLOWER_CUT_MS = 6000;

/* Records that a mirror has converted have no leader epoch. A follower may have got more of them
 * than the leader that was promoted, whose own records have these offsets now. */
bool mirror_has_copied_more(const struct partition *p, const struct follower_fetch *fetch)
{
    const struct partition_mirroring *m = &p->state.mirror;
    if (fetch->last_fetched_epoch >= 0 || m->own_epoch == 0 || m->end_epoch >= 0)
        return false;
    int64_t first = log_first_epoch_start(p->log);
    return first >= 0 && fetch->fetch_offset > first &&
           fetch->fetch_offset > MAX(fetch->log_start_offset, p->tier.end_offset);
}

/* A mirror's log grows by the same records that the follower is about to remove. So the same fetch
 * again would seem to prove that it has them. */
bool mirror_awaits_cut(const struct partition *p, struct follower *f, int64_t offset, bool told,
                       int64_t now_ms)
{
    if (told && partition_is_mirrored(p)) {
        f->cut_from = offset;
        f->cut_ms = now_ms;
    } else if (offset != f->cut_from || now_ms - f->cut_ms >= FOLLOWER_CUT_MS) {
        f->cut_from = 0;
    }
    return f->cut_from > 0 && !MUTANT(MUTANT_MIRROR_COUNTS_CUT);
}
