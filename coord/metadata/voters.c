/* Decides the next change to the voters. */
#include "coord/metadata/voters.h"

#include "coord/image/demotion.h"
#include "proto/base/vec.h"

/* A member counts as alive when it was heard within this time. */
constexpr int ALIVE_MS = 1500;
/* A drained member that is silent for so long has stopped. */
constexpr int GONE_MS = 5000;

bool voters_is_alive(const struct voters_member *m)
{
    return m->leader || m->silent_ms < ALIVE_MS;
}

bool voters_may_lead(const struct voters_member *m, bool even_sick)
{
    return m->voter && !m->leaving && !m->stuck && voters_is_alive(m) && (even_sick || !m->sick);
}

const char *voters_doubt(const struct image *img, const struct trouble_list *troubles,
                         int32_t node_id)
{
    if (broker_is_stuck(img, node_id)) /* the disk with its metadata may be the one that hangs */
        return "is demoted";
    if (trouble_list_has(troubles, node_id, TROUBLE_METADATA_LOG))
        return "cannot store the metadata log";
    return nullptr;
}

static bool rack_votes(const struct voters_member *members, int count, struct slice rack)
{
    FOR_EACH (m, members, count) {
        if (m->voter && !m->leaving && voters_is_alive(m) && !slice_is_null(rack) &&
            slice_equal(m->rack, rack))
            return true;
    }
    return false;
}

/* Chooses a standby that is alive and stays in the cluster. One in a rack without a voter is
 * preferred, then one that the file names, then one that is no broker, then the lowest node id. A
 * demoted one comes last. */
const struct voters_member *voters_candidate(const struct voters_member *members, int count)
{
    const struct voters_member *best = nullptr;
    int best_rank = 0;
    FOR_EACH (m, members, count) {
        if (m->voter || m->leaving || m->stuck || !voters_is_alive(m))
            continue;
        int rank =
            8 * m->sick + 4 * rack_votes(members, count, m->rack) + 2 * !m->named + m->broker;
        if (best == nullptr || rank < best_rank ||
            (rank == best_rank && m->node_id < best->node_id)) {
            best = m;
            best_rank = rank;
        }
    }
    return best;
}

static bool majority_works_without(const struct voters_member *members, int count,
                                   const struct voters_member *without)
{
    int lead = 0;
    FOR_EACH (m, members, count)
        if (m->voter && m != without)
            lead += voters_is_alive(m) && !m->stuck ? 1 : -1;
    return lead > 0;
}

/* The voter that loses its vote first: one that is being drained, if the others can do without it.
 * Then one that is silent, then a stuck one, then a broker, then the one with the highest node id,
 * unless that is the leader. */
static const struct voters_member *dispensable(const struct voters_member *members, int count)
{
    const struct voters_member *worst = nullptr;
    int worst_rank = -1;
    FOR_EACH (m, members, count) {
        if (!m->voter)
            continue;
        bool goes = m->leaving && majority_works_without(members, count, m);
        int rank = 16 * goes + 8 * !voters_is_alive(m) + 4 * m->stuck + 2 * m->broker + !m->leader;
        if (rank > worst_rank || (rank == worst_rank && m->node_id > worst->node_id)) {
            worst = m;
            worst_rank = rank;
        }
    }
    return worst;
}

static struct voters_change demote(const struct voters_member *members, int count,
                                   const struct voters_member *m, const char *reason)
{
    if (!m->leader)
        return (struct voters_change){VOTERS_DEMOTE, m, reason};
    /* The successor needs the whole log, and no entry is accepted until it has that. */
    const struct voters_member *best = nullptr;
    FOR_EACH (other, members, count)
        if (other != m && voters_may_lead(other, m->leaving) &&
            (best == nullptr || other->stored_index > best->stored_index))
            best = other;
    return best != nullptr ? (struct voters_change){VOTERS_HAND_OVER, best, reason}
                           : (struct voters_change){0};
}

/* Whether a majority has answered at least `ms` later than this voter. A leader that hears nobody
 * may be deaf itself. */
static bool falls_silent(const struct voters_member *members, int count,
                         const struct voters_member *voter, int64_t ms)
{
    int lead = 0;
    FOR_EACH (m, members, count)
        if (m->voter)
            lead += m->leader || voter->silent_ms - m->silent_ms >= ms ? 1 : -1;
    return lead > 0;
}

struct voters_change voters_next(const struct voters_member *members, int count, int wanted,
                                 int64_t replace_ms)
{
    const struct voters_member *candidate = voters_candidate(members, count);
    const struct voters_member *silent = nullptr, *leaving = nullptr, *gone = nullptr;
    int voters = 0;
    FOR_EACH (m, members, count) {
        struct voters_change hand_over = m->leader && m->sick
                                             ? demote(members, count, m, "its broker is demoted")
                                             : (struct voters_change){0};
        if (hand_over.step != VOTERS_SETTLED)
            return hand_over;
        voters += m->voter;
        if (m->voter && !m->leader &&
            falls_silent(members, count, m, m->leaving ? ALIVE_MS : replace_ms))
            silent = m;
        if (m->voter && m->leaving)
            leaving = m;
        if (!m->voter && m->gone && !voters_is_alive(m) && m->silent_ms >= GONE_MS)
            gone = m;
    }
    if (silent != nullptr && (candidate != nullptr || voters > wanted))
        return (struct voters_change){VOTERS_DEMOTE, silent, "silent for too long"};
    if (voters < wanted && candidate != nullptr)
        return (struct voters_change){VOTERS_PROMOTE, candidate, "too few voters"};
    if (leaving != nullptr && voters == wanted && candidate != nullptr)
        return (struct voters_change){VOTERS_PROMOTE, candidate, "replaces a drained voter"};
    const struct voters_member *worst = voters > wanted ? dispensable(members, count) : nullptr;
    if (worst != nullptr)
        return demote(members, count, worst, worst->leaving ? "drained" : "too many voters");
    if (gone != nullptr)
        return (struct voters_change){VOTERS_FORGET, gone, "drained and stopped"};
    return (struct voters_change){0};
}

int voters_grown(const struct voters_member *members, int count, int wanted)
{
    int named = 0, founders = 0;
    FOR_EACH (m, members, count) {
        named += m->named && !m->leaving && voters_is_alive(m);
        founders += m->founder;
    }
    /* Earlier versions do not note a choice. But only an operator can have lowered the number. */
    if (wanted < founders)
        return wanted;
    return MAX(wanted, MIN(named - (named % 2 == 0), VOTERS_COUNT_MAX));
}

int voters_wanted(const struct image *img)
{
    struct slice text = img != nullptr ? image_cluster_config(img, VOTERS_COUNT) : SLICE_NULL;
    return text.size == 1 && text.data[0] > '0' && text.data[0] <= '0' + VOTERS_COUNT_MAX
               ? text.data[0] - '0'
               : 0;
}
