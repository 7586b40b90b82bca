/*
 * The addresses of other nodes' host names. All connections of a node share one table, so that none
 * of them depends on the name server once a name is known.
 *
 * A connection tries the known addresses at once, and starts a look-up for later connections. Only
 * a new answer replaces an old one, however late it comes. An error replaces nothing. Each look-up
 * has a thread of its own, and a name has one look-up at a time.
 *
 * Any thread may call. No call waits for the name server.
 */
#pragma once

#include "coord/quorum/addresses.h"
#include "proto/base/list.h"
#include "proto/base/troubles.h"

struct hosts;

struct hosts *hosts_new(void);
/* Look-ups that still run are not waited for. NULL is allowed. */
void hosts_free(struct hosts *h);
/* From now on, look-ups that fail or are slow are noted there. */
void hosts_report_to(struct hosts *h, struct troubles *troubles);

/* Returns false if the host is a name. */
[[nodiscard]] bool hosts_numeric(const char *host, int32_t port, struct addresses *out);
/* Gives the known addresses in the order in which to try them. Returns false if there is none. */
bool hosts_find(struct hosts *h, const char *host, int32_t port, struct addresses *out);
/* The next connection to the port of this address begins with it. */
void hosts_prefer(struct hosts *h, const char *host, const struct sockaddr_storage *address);
/* The node with this name has answered at `ip`, and not where the name leads. That address comes
 * first until NULL takes it back. */
void hosts_learn(struct hosts *h, const char *host, const char *ip);

struct hosts_wait {
    struct list link;
    bool foreign; /* the host may be outside this cluster, so an error is not a trouble */
    /* Called once when the look-up ends, on any thread and under the table's lock. */
    void (*wake)(void *arg);
    void *arg;
    const char *error; /* the result: constant text, or NULL */
};

/* Starts a look-up of a name, unless one runs. `wait` may be NULL. */
void hosts_look_up(struct hosts *h, const char *host, struct hosts_wait *wait);
/* After this, wake() is not called. Returns false if it was called already. */
bool hosts_cancel(struct hosts *h, struct hosts_wait *wait);
