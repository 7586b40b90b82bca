/* Compares how soon the voters reach a majority. */
#include "coord/metadata/nearness.h"

#include "proto/base/vec.h"

/* After a longer time without a look, the node was paused, did not lead, or changed the voters. */
constexpr int GAP_MS = 2000;

int32_t nearness_majority_us(const int32_t *trips_us, int count)
{
    int32_t least_us = 0;
    FOR_EACH (trip_us, trips_us, count) {
        int reached = 1; /* the voter itself */
        FOR_EACH (other_us, trips_us, count)
            reached += *other_us > 0 && *other_us <= *trip_us;
        if (2 * reached > count + 1 && (least_us == 0 || *trip_us < least_us))
            least_us = *trip_us;
    }
    return least_us;
}

/* A voter that would have to hand over again is not fit. */
static bool is_fit(const struct voters_member *m)
{
    return voters_may_lead(m, false) && !m->inactive;
}

static bool is_much_sooner(const struct voters_member *m, int32_t leader_us)
{
    return m->majority_us > 0 && m->majority_us <= leader_us / 2 &&
           leader_us - m->majority_us >= NEARNESS_GAIN_US;
}

/* Keeps to the watched voter, because two near ones take turns at being the nearest. */
static const struct voters_member *choose(const struct voters_member *members, int count,
                                          uint64_t watched)
{
    const struct voters_member *best = nullptr;
    int32_t leader_us = 0;
    FOR_EACH (m, members, count)
        if (m->leader)
            leader_us = m->majority_us;
    FOR_EACH (m, members, count) {
        if (!is_fit(m) || !is_much_sooner(m, leader_us))
            continue;
        if (m->raft_id == watched)
            return m;
        if (best == nullptr || m->majority_us < best->majority_us)
            best = m;
    }
    return best;
}

const struct voters_member *nearness_look(struct nearness *n, const struct voters_member *members,
                                          int count, int64_t now_ms)
{
    uint64_t watched = now_ms - n->looked_ms <= GAP_MS ? n->watched : 0;
    const struct voters_member *m = choose(members, count, watched);
    n->watched = m != nullptr ? m->raft_id : 0;
    n->looked_ms = now_ms;
    if (m == nullptr || m->raft_id != watched)
        n->since_ms = now_ms;
    if (now_ms - n->since_ms < NEARNESS_WATCH_MS || now_ms < n->rests_until_ms)
        return nullptr;
    n->rests_until_ms = now_ms + NEARNESS_REST_MS;
    return m;
}
