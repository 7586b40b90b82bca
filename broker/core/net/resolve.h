/* Lets a network thread wait for the look-up of a host name (coord/quorum/hosts.h). */
#pragma once

#include "broker/core/net/net.h"

struct resolve;
/* `error` is a constant text, or NULL if the table has the answer. It is called once, on the thread
 * that called resolve_start(), after that function returned. */
typedef void resolve_done(void *arg, const char *error);

/* `foreign`: the host is not a node of this cluster. */
struct resolve *resolve_start(struct net_thread *thread, const char *host, bool foreign,
                              resolve_done *done, void *arg) ON(NET);
/* After this, `done` is not called. The table still gets the answer. NULL is allowed. */
void resolve_cancel(struct resolve *r) ON(NET);
