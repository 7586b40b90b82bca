/*
 * A client that logs in by SASL. sasl_state.h decides what it may send, and the mechanism checks
 * its identity. This module has the rest: answers, delays, the thread for long checks.
 *
 * All of it runs on the connection's NET thread.
 */
#pragma once

#include "broker/core/access/sasl/sasl_state.h"
#include "broker/core/net/net.h"
#include "proto/messages.h"

struct image;
struct image_user;
struct listener;
struct login;
struct request;

/* Returns NULL for a listener without SASL: its clients are served at once. All functions allow
 * NULL. */
struct login *login_new(const struct listener *listener, int64_t timeout_ms) ON(NET);
void login_free(struct login *l);
/* Returns true if the client may send all requests. Otherwise it may have one request in flight. */
bool login_is_over(const struct login *l) ON(NET);
/* Returns true if the client has logged in by a delegation token. */
bool login_is_delegated(const struct login *l) ON(NET);
/* Returns true if the client's session is over, because it did not log in again in time. */
bool login_has_ended(const struct login *l) ON(NET);
/* Returns false if the password or the delegation token with which the client has logged in is not
 * valid in this image. A token that ends earlier than it did shortens the session. */
bool login_holds(struct login *l, struct slice user, const struct image *img) ON(NET);
/* The client changes a credential of its own user (grounds_expect()). */
void login_expect(struct login *l, const struct image_user *next) ON(NET);
/* If the client is logging in now, it does not get in as this user. It has to connect again. */
void login_bar(struct login *l, struct slice user) ON(NET);
/* Returns true if the next frame is a token without a header. */
bool login_is_raw(const struct login *l) ON(NET);
/* Returns true if the client has had enough time. The time that this node needs does not count. */
bool login_is_late(const struct login *l, int64_t now_ms) ON(NET);
/* Returns how much of that time the client has used. */
int64_t login_used_ms(const struct login *l, int64_t now_ms) ON(NET);

/* Judges a request before it is decoded; `known`: this broker serves its key and version. */
[[nodiscard]] enum sasl_verdict login_admit(struct request *req, bool known) ON(NET);
/* Answers a request that was not admitted. */
void login_refuse(struct request *req, enum sasl_verdict verdict) ON(NET);
/* Takes a frame without a header. */
void login_take_raw(struct request *req) ON(NET);

/* For the handlers of the three APIs. The first one replies for them. */
void login_reply_versions(struct request *req, enum error_code err) ON(NET);
void login_handshake(struct request *req, const struct sasl_handshake_request *in,
                     struct sasl_handshake_response *out) ON(NET);
void login_authenticate(struct request *req, const struct sasl_authenticate_request *in,
                        struct sasl_authenticate_response *out) ON(NET);
