/* See window.h. */
#include "replication/partition/window.h"

#include "proto/base/check.h"

constexpr int CROSSING_MS = 500;
constexpr int GROWTH =
    3; /* times an answer: one that has waited in the socket seems to take no time */
constexpr int FIRST_BYTES = 16 << 10; /* arrive at once, because TLS shows only whole records */
constexpr int SYNCS = 6; /* of two flushes; one that makes the journal grow has three */

/* An answer that came in time proves only that the link carries at least so much. */
static int64_t by_one_answer(int64_t link_bytes, int64_t bytes, int64_t took_ms)
{
    if (bytes <= FIRST_BYTES)
        return link_bytes;
    int64_t carried = (bytes - FIRST_BYTES) * CROSSING_MS / MAX(took_ms, (int64_t)1);
    int64_t least = took_ms > CROSSING_MS ? WINDOW_BYTES_MIN : link_bytes;
    return MAX(least, MIN(carried, link_bytes + GROWTH * bytes));
}

void window_note(struct link_window *w, int64_t bytes, int64_t took_ms, int64_t now_ms)
{
    w->link_bytes = by_one_answer(w->link_bytes, bytes, took_ms);
    if (now_ms - w->since_ms > CROSSING_MS) { /* this one may have begun long before */
        w->since_ms = now_ms;
        w->sum_bytes = 0;
        return;
    }
    w->sum_bytes += bytes;
    w->link_bytes = MAX(w->link_bytes, w->sum_bytes);
}

int64_t window_bytes(const struct link_window *w, int64_t sync_ms)
{
    return w->link_bytes + w->link_bytes / CROSSING_MS * SYNCS * sync_ms;
}
