/*
 * Offsets that a group commits inside a transaction. Each transactional id has its own group. A
 * transaction that copies inputs commits one offset, which is a unique number. The offset takes
 * effect if and only if that transaction commits.
 */
#include "tests/sim/node.h"

static struct slice group_of(int i)
{
    return i == 0 ? SLICE("consumers0") : SLICE("consumers1");
}

int txn_offset_coordinator(const struct sim *s, int i)
{
    return MAX(s->img->slots[image_slot_of(group_of(i))].node_id, 0);
}

bool txn_offset_command(struct sim *s, int n, const struct message *m,
                        const struct command_txn_producer *producer, struct buffer *command)
{
    const struct image *img = s->nodes[n].wired;
    int32_t slot = image_slot_of(group_of(m->producer));
    if (img == nullptr || img->slots[slot].node_id != n)
        return false;
    int64_t now_ms = node_stamp_ms(s, n);
    struct command_offset offset = {.topic = SLICE(TOPIC),
                                    .offset = m->offset,
                                    .leader_epoch = -1,
                                    .commit_time_ms = now_ms,
                                    .expire_time_ms = -1};
    struct commit_txn_offsets c = {
        *producer, true, now_ms, {slot, img->slots[slot].epoch, group_of(m->producer), &offset, 1}};
    command_encode_commit_txn_offsets(command, &c);
    return true;
}

void txn_offset_waits(struct sim *s, int64_t producer_id, int64_t offset)
{
    struct txn_commit *c = &s->txn_commits.items[offset];
    const struct txn_view *v = &s->txns[c->client];
    if (c->producer_id != producer_id || v->producer_id != producer_id || v->epoch != c->epoch)
        fail(s, "offset %lld of transaction %lld/%d waits for %lld/%d", (long long)offset,
             (long long)c->producer_id, c->epoch, (long long)v->producer_id, v->epoch);
    c->waits = true;
}

int64_t txn_offset_committed(const struct sim *s, int i)
{
    int64_t input = 0;
    FOR_EACH (c, s->txn_commits.items, s->txn_commits.count)
        if (c->client == i && c->in_effect)
            input = c->input;
    return input;
}

static bool was_committed(const struct sim *s, const struct txn_commit *c)
{
    const struct decision *d = txn_decision(s, c->producer_id, c->epoch);
    return d != nullptr && d->committed;
}

void txn_offsets_end(struct sim *s, int64_t producer_id, bool take_effect)
{
    for (size_t i = 0; i < s->txn_commits.count; i++) {
        struct txn_commit *c = &s->txn_commits.items[i];
        if (c->producer_id != producer_id)
            continue;
        bool committed = was_committed(s, c);
        if (c->waits && take_effect && !committed)
            fail(s, "offset %zu takes effect, but its transaction (%lld/%d) was not committed", i,
                 (long long)c->producer_id, c->epoch);
        if (c->waits && take_effect && !c->in_effect) {
            c->in_effect = true;
            s->seen.txn_offsets++;
        }
        c->waits = false;
        if (c->acked && committed && !c->in_effect)
            fail(s, "offset %zu has no effect, but its transaction (%lld/%d) was committed", i,
                 (long long)c->producer_id, c->epoch);
    }
}
