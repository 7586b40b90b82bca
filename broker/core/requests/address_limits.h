/*
 * Limits the number of connections from one client address. The limit is max.connections.per.ip, or
 * the address's entry in max.connections.per.ip.overrides. These functions may run on any thread.
 */
#pragma once

#include "broker/core/config/config.h"
#include "coord/image/image.h"

struct address_limits;

struct address_limits *address_limits_new(void);
void address_limits_free(struct address_limits *a);

/* Counts one more connection from the address. Returns false if the address is at its limit. */
[[nodiscard]] bool address_limits_enter(struct address_limits *a, const struct config *c,
                                        const struct image *img, struct slice address);
/* Counts one connection less. Call it only for a connection that address_limits_enter()
 * accepted. */
void address_limits_leave(struct address_limits *a, struct slice address);
