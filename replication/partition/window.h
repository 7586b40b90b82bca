/*
 * How many bytes a follower lets one leader send ahead of its disk. Pure.
 *
 * All partitions share the connection, so a record waits for every byte that was sent before it.
 * So the link shall hold only `link_bytes`: what it carries in half a second. That is learned from
 * the time between the first and the last byte of each answer. A slow disk, or a leader with
 * nothing to send, does not make it less.
 */
#pragma once

#include <stdint.h>

#define WINDOW_BYTES_MIN (128 << 10) /* a new connection begins with these link_bytes */

/* Returns link_bytes after an answer of `bytes`. */
int64_t window_link_bytes(int64_t link_bytes, int64_t bytes, int64_t took_ms);
/* The window also has room for what arrives during two flushes, so that a slow disk does not leave
 * the link idle. */
int64_t window_bytes(int64_t link_bytes, int64_t sync_ms);
