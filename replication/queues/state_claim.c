/* See state_claim.h. */
#include "replication/queues/state_claim.h"

#include "proto/base/mutant.h"

void state_claim_init(struct state_claim *c, int64_t state_epoch)
{
    *c = (struct state_claim){.state_epoch = state_epoch, .ticket = -1, .stamp.leader_epoch = -1};
}

void state_claim_deinit(struct state_claim *c)
{
    buffer_deinit(&c->pending);
    ranges_deinit(&c->letters);
}

static void end_raise(struct state_claim *c, const struct share_update *u)
{
    int64_t end = u->ranges_count > 0 ? u->ranges[u->ranges_count - 1].end_offset : u->start_offset;
    c->end_offset = MAX(c->end_offset, end);
}

void state_claim_update(struct state_claim *c, int64_t number, const struct share_update *update)
{
    CHECK(c->ticket >= 0 && number > c->number);
    state_update_encode(&c->pending, update);
    c->number = number;
    end_raise(c, update);
}

bool state_claim_waits(const struct state_claim *c)
{
    return c->ticket < 0 || c->number > c->stored;
}

void state_claim_ask(struct state_claim *c, struct state_partition_stamp stamp,
                     struct buffer *value)
{
    c->stamp = stamp;
    c->asked = c->number;
    c->asked_size = c->pending.size;
    state_value_encode(value,
                       &(struct state_value){.kind = c->ticket < 0 ? STATE_CLAIM : STATE_UPDATE,
                                             .state_epoch = c->state_epoch,
                                             .ticket = c->ticket,
                                             .after = c->stored,
                                             .number = c->number,
                                             .stamp = stamp,
                                             .updates = buffer_slice(&c->pending)});
}

static void letters_note(struct state_claim *c, const struct share_range *range)
{
    if (range->state == SHARE_ARCHIVING)
        ranges_put(&c->letters, &(struct span){.range = *range});
}

static void asked_drop(struct state_claim *c)
{
    if (c->asked_size == 0)
        return;
    c->pending.size -= c->asked_size;
    memmove(c->pending.data, c->pending.data + c->asked_size, c->pending.size);
    c->asked_size = 0;
}

void state_claim_stored(struct state_claim *c)
{
    struct state_walk w = {.rest = slice_of(c->pending.data, c->asked_size)};
    struct share_range range;
    while (state_walk_update(&w))
        while (state_walk_range(&w, &range))
            letters_note(c, &range);
    asked_drop(c);
    c->stored = c->asked;
}

void state_claim_failed(struct state_claim *c)
{
    if (MUTANT(MUTANT_LOST_UPDATE_DROPPED))
        asked_drop(c);
}

/* If this log never had the stamp's epoch, it differs from that epoch's start on, or earlier. */
static int64_t common_end(struct state_partition_stamp stamp, struct state_epoch_end end)
{
    if (stamp.leader_epoch < 0 || end.end_offset < 0 || MUTANT(MUTANT_STATE_BEYOND_LOG))
        return INT64_MAX;
    return end.leader_epoch == stamp.leader_epoch ? end.end_offset
                                                  : MIN(end.end_offset, stamp.start_offset);
}

struct share_update *state_claim_loaded(struct state_claim *c, const struct state_value *snapshot,
                                        struct state_epoch_end end, struct arena *arena)
{
    struct state_walk w = {.rest = snapshot->updates};
    c->ticket = snapshot->ticket;
    c->stamp = snapshot->stamp;
    if (!state_walk_update(&w))
        return nullptr;
    int64_t cut = common_end(snapshot->stamp, end);
    bool ahead = w.start_offset > cut;
    struct share_range range, *ranges = arena_need(arena, sizeof(range) * (size_t)w.ranges_left);
    struct share_update *state = arena_need(arena, sizeof(*state));
    *state = (struct share_update){.start_offset = MIN(w.start_offset, cut), .ranges = ranges};
    while (state_walk_range(&w, &range)) {
        ahead = ahead || range.end_offset > cut;
        range.end_offset = MIN(range.end_offset, cut);
        if (range.first_offset >= cut)
            break;
        ranges[state->ranges_count++] = range;
        letters_note(c, &range);
    }
    end_raise(c, state);
    struct share_range blank = {.first_offset = cut, .end_offset = INT64_MAX};
    if (ahead)
        state_update_encode(&c->pending, &(struct share_update){state->start_offset, &blank, 1});
    return state;
}
