/* See costs.h. */
#include "replication/journal/costs.h"

#include "proto/base/backoff.h"
#include "proto/base/check.h"
#include "replication/log/segments/held.h"

constexpr int BYTES_A_US = 100;     /* even a spinning disk writes so fast in one piece */
constexpr int SLOW_US = 5000;       /* a slow commit takes so much longer than two syncs */
constexpr int SLOW_COMMITS = 3;     /* a try follows so many in a row, */
constexpr int SLOW_ALL_US = 100000; /* which take so long together */
constexpr int WAITED_PERCENT = 80;  /* and wait for the disk for so much of that time */
constexpr int LOOK_US = 200000;
constexpr int FIRST_MS = 4000; /* of spells, and of pauses between tries */
constexpr int PAUSE_MS_MAX = 64000;
constexpr int SPELL_MS_MAX = 512000; /* after each one, records wait longer for a moment */
constexpr int ORDINARY_US = 5000;
constexpr int DRAIN_SYNCS = 4;  /* a drain pauses for as long as so many of its syncs take, */
constexpr int DRAIN_US = 20000; /* and at most so long */
constexpr int DRAIN_ALL_US = 10000000; /* for all its pauses */

/* The rate of records that the disk could keep up. What only the journal got is half done. */
static int64_t bytes_a_ms(struct costs_moment from, struct costs_moment to)
{
    int64_t once = to.segment_bytes - from.segment_bytes;
    int64_t twice = (once + to.journal_bytes - from.journal_bytes) / 2;
    return MAX(once, twice) * 1000 / (to.us - from.us);
}

static void spell_begin(struct costs *c, struct costs_moment now)
{
    bool is_soon = c->pause_ms == 0 && now.us - c->spell_us < (c->spell_ms + FIRST_MS) * 1000;
    c->spell_ms = backoff_next_ms(FIRST_MS, SPELL_MS_MAX, is_soon ? c->spell_ms : 0);
    c->spell_us = now.us;
    c->from = now;
    c->thrifty = true;
}

void costs_committed(struct costs *c, struct costs_moment began, struct costs_moment now)
{
    bool may_try = !c->thrifty && now.us >= c->spell_us + c->pause_ms * 1000;
    if (!may_try || now.waited_us - began.waited_us < 2 * c->quickest_us + SLOW_US) {
        c->slow_commits = 0;
        return;
    }
    if (c->slow_commits++ == 0)
        c->from = began;
    int64_t all_us = now.us - c->from.us;
    if (c->slow_commits < SLOW_COMMITS || all_us < SLOW_ALL_US)
        return;
    c->slow_commits = 0;
    c->bytes_a_ms = bytes_a_ms(c->from, now);
    bool disk_limits = now.waited_us - c->from.waited_us >= all_us * WAITED_PERCENT / 100;
    if (disk_limits && c->bytes_a_ms >= BYTES_A_US * 1000 / 4) /* with fewer, it only stalls */
        spell_begin(c, now);
}

int64_t costs_look(struct costs *c, struct costs_moment now)
{
    if (now.us - c->from.us < LOOK_US)
        return c->from.us + LOOK_US - now.us;
    bool gains = bytes_a_ms(c->from, now) >= c->bytes_a_ms;
    bool in_vain = !gains && c->from.us == c->spell_us;
    c->pause_ms = in_vain ? backoff_next_ms(FIRST_MS, PAUSE_MS_MAX, c->pause_ms) : 0;
    c->thrifty = gains && now.us - c->spell_us < c->spell_ms * 1000;
    c->from = now;
    return LOOK_US;
}

int64_t costs_sync_bytes(const struct costs *c)
{
    return MAX(c->quickest_us * BYTES_A_US, (int64_t)HELD_STRIDE_MAX);
}

bool costs_favour_journal(const struct costs *c, int64_t bytes)
{
    int64_t most = c->thrifty ? COSTS_BYTES_MIN : MIN(costs_sync_bytes(c), COSTS_BYTES_MAX);
    return bytes > 0 && bytes <= most;
}

int64_t costs_weight(int64_t took_us)
{
    return MAX(took_us / ORDINARY_US, (int64_t)1);
}

int64_t costs_drain_pause_us(int64_t sync_us, size_t segments)
{
    return MIN(DRAIN_SYNCS * sync_us, MIN(DRAIN_US, DRAIN_ALL_US / (int64_t)segments));
}
