/*
 * SASL on one listener: its mechanisms, and the exchange of tokens with a client that logs in.
 * sasl_state.h says when such tokens may come.
 *
 *   sasl_exchange_new -> sasl_exchange_take -> SASL_MORE, until SASL_DONE or SASL_FAILED
 *                                           -> SASL_WORK -> sasl_exchange_work on another thread
 */
#pragma once

#include "broker/core/config/config.h"
#include "proto/base/buffer.h"

constexpr int SASL_WAIT_MS = 100;

struct grounds;
struct image;
struct provider;
struct sasl;
struct sasl_exchange;

enum sasl_progress {
    SASL_MORE, /* the client gets an answer and sends another token */
    SASL_DONE,
    SASL_FAILED,
    SASL_LATER, /* this node cannot tell yet. An error would make the client give up */
    SASL_WAIT,  /* keys are being fetched: repeat sasl_exchange_work() after SASL_WAIT_MS */
    SASL_WORK   /* the check takes long: call sasl_exchange_work() on a thread that may wait */
};

/* Reads the settings of a listener. Returns 0, or -EINVAL after logging what to write instead. */
[[nodiscard]] int sasl_new(const struct config *c, const struct listener_address *listener,
                           struct sasl **out);
/* Tells `s` of a listener's configured users, before the first exchange. Either may be NULL. */
void sasl_add_sibling(struct sasl *s, const struct sasl *sibling);
/* After the last exchange. NULL is allowed. */
void sasl_free(struct sasl *s);
/* The mechanisms' names, for the answer to SaslHandshake. */
const struct slice *sasl_mechanisms(const struct sasl *s, int32_t *count);
/* How many logins were counted for the mechanism at this position of that list. */
int64_t sasl_logins(const struct sasl *s, int32_t position, bool good);
/* Returns NULL unless browsers can log in through this listener's identity provider. */
struct provider *sasl_provider(const struct sasl *s);

/* Returns NULL if the mechanism is not enabled on this listener. `raw`: tokens have no headers. */
struct sasl_exchange *sasl_exchange_new(struct sasl *s, struct slice mechanism, bool raw);
/* For the console, which gets the password itself: an exchange of PLAIN, also if the listener has
 * only SCRAM. Returns NULL if it has neither. */
struct sasl_exchange *sasl_exchange_new_password(struct sasl *s);
void sasl_exchange_free(struct sasl_exchange *x); /* NULL is allowed */
[[nodiscard]] enum sasl_progress sasl_exchange_take(struct sasl_exchange *x,
                                                    const struct image *img, struct slice token);
/* Returns anything but SASL_WORK. */
[[nodiscard]] enum sasl_progress sasl_exchange_work(struct sasl_exchange *x);

/* Counts the login for sasl_logins(). */
void sasl_exchange_count(const struct sasl_exchange *x, bool good);

/* What the client gets after SASL_MORE and SASL_DONE. */
struct slice sasl_exchange_answer(const struct sasl_exchange *x);
/* Returns true if a client that sends raw tokens expects no frame for that answer. */
bool sasl_exchange_is_silent(const struct sasl_exchange *x);
/* The user who logs in, as far as it is known. After SASL_DONE it is proven. */
struct slice sasl_exchange_user(const struct sasl_exchange *x);
/* After SASL_DONE: the user's groups, as in struct access_client. */
struct slice sasl_exchange_groups(const struct sasl_exchange *x);
const char *sasl_exchange_mechanism(const struct sasl_exchange *x);
/* After SASL_DONE: what the login rests on. */
struct grounds sasl_exchange_grounds(const struct sasl_exchange *x);
/* After SASL_FAILED: for the client, without telling whether the user exists. */
const char *sasl_exchange_message(const struct sasl_exchange *x);
/* After SASL_FAILED and SASL_LATER: for the log. */
const char *sasl_exchange_reason(const struct sasl_exchange *x);
/* After SASL_DONE: when the client has to log in again. 0: never. */
int64_t sasl_exchange_session_ms(const struct sasl_exchange *x);
/* When the connection is closed if the client does not log in again: at that time, or later. */
int64_t sasl_exchange_end_ms(const struct sasl_exchange *x);
