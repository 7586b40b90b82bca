/*
 * How many bytes a follower lets one leader send ahead of its disk. Pure.
 *
 * All partitions share the connection, so a record waits for every byte that was sent before it.
 * So the link shall hold only what it carries in half a second. That is learned from the time
 * between the first and the last byte of each answer, and from how much arrives in half a second.
 * A slow disk, or a leader with nothing to send, does not make it less.
 */
#pragma once

#include <stdint.h>

constexpr int WINDOW_BYTES_MIN = 128 << 10;

struct link_window {
    int64_t link_bytes;          /* what the link carries in half a second */
    int64_t since_ms, sum_bytes; /* the answers that have arrived since then */
};

#define WINDOW_NEW ((struct link_window){.link_bytes = WINDOW_BYTES_MIN}) /* of a new connection */

/* An answer has arrived. Its first byte came `took_ms` ago. */
void window_note(struct link_window *w, int64_t bytes, int64_t took_ms, int64_t now_ms);
/* The window also has room for what arrives during two flushes, so that a slow disk does not leave
 * the link idle. An answer has at most link_bytes in a stream. A partition that does not stream
 * gets only one for each flush, so that one may fill the window. */
int64_t window_bytes(const struct link_window *w, int64_t sync_ms);
