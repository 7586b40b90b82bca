/* See node_clock.h. */
#include "replication/replicas/node_clock.h"

#include <stdlib.h>

#include "proto/base/mutant.h"

constexpr int64_t WALL_MS_MAX =
    INT64_MAX / 4; /* sums and differences of smaller times cannot overflow */

void node_clock_hear(struct node_clock *c, struct clock_vote vote, int64_t now_ms, int64_t wall_ms)
{
    if (MUTANT(MUTANT_OWN_CLOCK_DECIDES))
        vote = (struct clock_vote){1, wall_ms};
    if (vote.clocks < 0 || vote.wall_ms < 0 || vote.wall_ms > WALL_MS_MAX)
        return;
    if (vote.clocks == 0) {
        c->other_ahead_ms = vote.wall_ms > 0 ? vote.wall_ms - now_ms : 0;
        return;
    }
    c->majority_ahead_ms = vote.wall_ms - now_ms;
    if (c->best == CLOCK_COMPARED || (c->best == CLOCK_ALONE && vote.clocks == 1))
        return;
    /* The time so far had less support. A step from there is a correction, not a jump. */
    c->best = vote.clocks == 1 ? CLOCK_ALONE : CLOCK_COMPARED;
    c->age = c->stamps = (struct age_clock){0};
    (void)age_clock_ms(&c->age, now_ms, vote.wall_ms);
    (void)age_clock_stamp_ms(&c->stamps, now_ms, vote.wall_ms);
}

int64_t node_clock_offset_ms(const struct node_clock *c, int64_t now_ms, int64_t wall_ms)
{
    return c->best == CLOCK_UNCHECKED ? 0 : wall_ms - now_ms - c->majority_ahead_ms;
}

static bool is_far(const struct node_clock *c, int64_t now_ms, int64_t wall_ms)
{
    return llabs(node_clock_offset_ms(c, now_ms, wall_ms)) > CLOCK_FAR_MS;
}

bool node_clock_agrees(const struct node_clock *c, int64_t now_ms, int64_t wall_ms)
{
    return c->best != CLOCK_UNCHECKED && !is_far(c, now_ms, wall_ms);
}

int64_t node_clock_wall_ms(const struct node_clock *c, int64_t now_ms, int64_t wall_ms)
{
    return is_far(c, now_ms, wall_ms) ? now_ms + c->majority_ahead_ms : wall_ms;
}

int64_t node_clock_second_ms(const struct node_clock *c, int64_t now_ms, int64_t wall_ms)
{
    if (c->best == CLOCK_UNCHECKED && c->other_ahead_ms != 0)
        return now_ms + c->other_ahead_ms;
    return node_clock_wall_ms(c, now_ms, wall_ms);
}

int64_t node_clock_stamp_ms(struct node_clock *c, int64_t now_ms, int64_t wall_ms)
{
    return age_clock_stamp_ms(&c->stamps, now_ms, node_clock_wall_ms(c, now_ms, wall_ms));
}

struct age node_clock_age(struct node_clock *c, int64_t now_ms, int64_t wall_ms)
{
    if (!node_clock_agrees(c, now_ms, wall_ms))
        return (struct age){node_clock_stamp_ms(c, now_ms, wall_ms), false};
    return (struct age){age_clock_ms(&c->age, now_ms, wall_ms), true};
}
