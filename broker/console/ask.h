/*
 * Sends Kafka requests with the caller's principal, and waits for the answers. On this broker they
 * run without a socket. To other brokers they travel inside a Proxy request.
 */
#pragma once

#include "broker/console/call.h"
#include "proto/messages.h"

constexpr int ASK_CHANGE_MS = 15000; /* for the timeout in a request that changes something */
constexpr int ASK_WAIT_MS = ASK_CHANGE_MS + 5000;
constexpr int ASK_FIGURES_MS = 2000; /* a page leaves out the figures of a slower broker */

struct ask {
    int32_t node;
    const void *in;
    const void *out;     /* in the call's arena; NULL: there is no answer */
    enum error_code err; /* why not */
};

/* Sends all requests at once. A missing answer does not fail the call. */
void ask_all(struct call *c, int16_t api_key, struct ask *asks, size_t count, int64_t timeout_ms);
/* Sends one request to each broker. The result is in the order of c->img->brokers. */
struct ask *ask_brokers(struct call *c, const struct inspect_broker_request *in);
/* These return the answer, or NULL after failing the call. */
const void *ask_node(struct call *c, int32_t node, int16_t api_key, const void *in);
const void *ask_here(struct call *c, int16_t api_key, const void *in);
/* Fails the call unless an answer has as many results as were asked for. Returns call_ok(). */
bool ask_has(struct call *c, int64_t count, int64_t wanted);
/* Waits until this node has what other nodes have written to the metadata. */
bool ask_catch_up(struct call *c);

/* The connections to other brokers. Each carries one request at a time. */
struct lines *lines_new(void);
void lines_close(struct lines *l) ON(NET);
void lines_free(struct lines *l);
