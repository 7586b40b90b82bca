/*
 * Decides which failed logins are logged. A client that tries again and again gets one line in
 * LOGIN_FAILURE_EVERY_MS. These functions may run on any thread.
 */
#pragma once

#include "proto/base/check.h"
#include "proto/base/slice.h"

constexpr int LOGIN_FAILURE_EVERY_MS = 10000;
/* Failures of different users that one address may have logged in that time. Many clients can share
 * an address. */
constexpr int LOGIN_FAILURE_USERS = 8;

struct login_failures;

struct login_failures *login_failures_new(void);
void login_failures_free(struct login_failures *f); /* NULL is allowed */

/* Notes a failure of this user (or of what else was refused) at this address. Returns 0 if it
 * should not be logged. Otherwise it returns the number of the user's failures since the last line,
 * with this one. */
[[nodiscard]] int64_t login_failures_note(struct login_failures *f, struct slice address,
                                          struct slice user, int64_t now_ms);
