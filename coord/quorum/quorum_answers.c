/* Groups answers into sides and compares the sides. */
#include "coord/quorum/quorum_answers.h"

#include <stdio.h>
#include <string.h>

#include "coord/quorum/quorum_internal.h"

struct side {
    const struct transport_answer *first; /* one of its answers */
    bool own_cluster, own_restore;
    int count;
    const char *leader; /* NULL: none is known */
};

static bool same_side(const struct transport_answer *a, const struct transport_answer *b)
{
    return a->status == STATUS_FORMED && b->status == STATUS_FORMED && a->restored == b->restored &&
           strcmp(a->cluster_id, b->cluster_id) == 0;
}

/* How many answers of the same side name this leader. A leader that was replaced may not know it
 * yet, so answers can differ. */
static int leader_votes(const struct quorum_answers *answers, const struct transport_answer *a)
{
    int votes = 0;
    FOR_EACH (b, answers->list.items, answers->list.count)
        votes += same_side(a, b) && strcmp(a->leader_address, b->leader_address) == 0;
    return votes;
}

static struct side side_of(const struct quorum_answers *answers, const struct transport_answer *of,
                           const char *own_cluster_id, uint64_t own_restored)
{
    struct side s = {.first = of,
                     .own_cluster = strcmp(of->cluster_id, own_cluster_id) == 0,
                     .own_restore = of->restored == own_restored};
    int most = 0;
    FOR_EACH (a, answers->list.items, answers->list.count) {
        if (!same_side(of, a))
            continue;
        s.count++;
        int votes = a->leader_address[0] != '\0' ? leader_votes(answers, a) : 0;
        if (votes > most || (votes == most && votes > 0 && strcmp(a->leader_address, s.leader) < 0))
            s.leader = a->leader_address;
        most = MAX(most, votes);
    }
    return s;
}

static bool is_right(const struct side *a, const struct side *b)
{
    if (a->own_cluster != b->own_cluster)
        return a->own_cluster;
    if ((a->leader != nullptr) != (b->leader != nullptr))
        return a->leader != nullptr;
    if (a->own_restore != b->own_restore)
        return a->own_restore;
    if (a->count != b->count)
        return a->count > b->count;
    int order = strcmp(a->first->cluster_id, b->first->cluster_id);
    return order != 0 ? order < 0 : a->first->restored < b->first->restored;
}

void quorum_answers_judge(const struct quorum_answers *answers, const char *own_cluster_id,
                          uint64_t own_restored, struct quorum_side *out)
{
    struct side best = {0};
    *out = (struct quorum_side){0};
    FOR_EACH (a, answers->list.items, answers->list.count) {
        if (a->status != STATUS_FORMED)
            continue;
        struct side s = side_of(answers, a, own_cluster_id, own_restored);
        if (best.first == nullptr || is_right(&s, &best))
            best = s;
    }
    if (best.first == nullptr)
        return;
    out->restored = best.first->restored;
    snprintf(out->cluster_id, sizeof(out->cluster_id), "%s", best.first->cluster_id);
    snprintf(out->leader_address, sizeof(out->leader_address), "%s",
             best.leader != nullptr ? best.leader : "");
}
