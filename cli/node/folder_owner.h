/* Commands that write to a node's folder must leave files that the node can use. */
#pragma once

#include "broker/core/config/config.h"

/* If root calls it, new files belong to the owner of the node's folder from now on. Root can still
 * read everything, such as its own backup. Another user is refused, after a line on standard error.
 * Returns 0 or -errno. Call it before any thread is started. */
[[nodiscard]] int folder_owner_enter(const struct config *c);
/* Undoes it. It does nothing if folder_owner_enter() has changed nothing. */
void folder_owner_leave(void);
/* Warns if root starts a node in another user's folder. */
void folder_owner_warn(const struct config *c);
