/*
 * Brokers whose process has probably died a moment ago: a connection to them broke, or was refused.
 * This is only a guess of this node, made long before the controller decides. It ends when the
 * broker answers again.
 *
 * A Metadata answer waits for the new leaders of such a broker. All clients of a dead leader ask
 * for metadata in this moment, and must not be sent back to it.
 */
#pragma once

#include <stdint.h>

constexpr int SUSPECT_MS = 2000; /* after this time the suspicion ends in any case */
constexpr int SUSPECTS_MAX = 16; /* in one list; Metadata does not wait for further ones */

struct suspects;

struct suspects *suspects_new(void);
void suspects_free(struct suspects *s);

/* These functions may run on any thread. */
void suspects_note(struct suspects *s, int32_t node_id, int64_t now_ms);
void suspects_clear(struct suspects *s, int32_t node_id);

struct suspected {
    int32_t ids[SUSPECTS_MAX];
    int count;
};
/* Lists the current suspects. This is cheap when there are none. */
void suspects_list(struct suspects *s, int64_t now_ms, struct suspected *out);
