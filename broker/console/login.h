/*
 * Who the caller is. The console asks what this node's listeners ask: a password or a token if one
 * has SASL, a certificate if one requires that. Otherwise the caller is ANONYMOUS.
 */
#pragma once

#include "broker/console/call.h"

struct logins *logins_new(const struct console_parts *parts);
void logins_free(struct logins *l);
/* Removes the user's sessions. For the user's running calls login_lasts() fails. */
void logins_end(struct logins *l, struct slice user);

/* Returns why this caller gets no console at all, or NULL. `local`: it is on this machine. */
const char *login_refusal(const struct call *c, bool local);
/* Sets c->user. Fails the call if its route needs a login and there is none. */
[[nodiscard]] bool login_check(struct call *c);
/* Call it once after each login_check(), when the route has run. */
void login_leave(struct call *c);
/* For streams: fails the call if the login has ended meanwhile. */
[[nodiscard]] bool login_lasts(struct call *c);
/* Fails the call if this node no longer trusts its users and ACLs, unless a super user only asks
 * for a description (broker/core/requests/rights.h). */
bool login_is_trusted(struct call *c, bool describes);
