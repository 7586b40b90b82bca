/* See forming.h. */
#include "coord/quorum/forming.h"

#include "coord/quorum/quorum_internal.h"

enum forming_step forming_decide(const struct quorum_answers *answers, struct forming_terms terms,
                                 uint64_t *mark)
{
    int empty = 1;
    bool begun = false, lowest = true;
    *mark = 0;
    FOR_EACH (a, answers->list.items, answers->list.count) {
        if (a->cluster_id[0] != '\0')
            return FORMING_EXISTS;
        empty += a->status == STATUS_EMPTY || a->status == STATUS_FORMING;
        lowest = lowest && (a->status != STATUS_EMPTY || a->node_id >= terms.node_id);
        if (a->status == STATUS_FORMING) {
            begun = true;
            *mark = MAX(*mark, a->restored);
        }
    }
    if (empty <= terms.voters / 2)
        return FORMING_TOO_FEW;
    if (empty < terms.voters && (terms.wait_ms < 0 || (!begun && terms.waited_ms < terms.wait_ms)))
        return FORMING_WAITS;
    if (begun)
        return FORMING_JOINS;
    return lowest || !terms.marked ? FORMING_BEGINS : FORMING_FOLLOWS;
}
