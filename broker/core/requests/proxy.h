/*
 * Runs one request for a user of the console. The request gets a connection without a socket, which
 * has that user's principal and address. From there on it is a request like any other, so ACLs,
 * quotas and the audit log apply to it.
 */
#pragma once

#include "broker/core/requests/request.h"

struct server;

/* Runs on a network thread. The answer is valid only during the call. */
typedef void proxy_done(void *arg, const struct proxy_response *out);

/* Any thread. `in` is copied. done() is called once, at the latest after the request's timeout or
 * when the server stops. */
void proxy_start(struct server *s, const struct proxy_request *in, proxy_done *done, void *arg);

/* For dispatch.c: returns true if the console may send this API. */
bool proxy_serves(int16_t api_key);
/* For conn.c: what its functions of these names do for a connection without a socket. */
void proxy_flush(struct conn *c) ON(NET);
void proxy_close(struct conn *c) ON(NET);
void proxy_mute(struct conn *c, int64_t ms) ON(NET);
