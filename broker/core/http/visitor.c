/* Lets the listeners judge the credentials of an HTTP request. */
#include "broker/core/http/visitor.h"

#include <strings.h>
#include <unistd.h>

#include "broker/core/access/principal.h"
#include "broker/core/access/principal_rules.h"
#include "broker/core/access/sasl/sasl.h"
#include "broker/core/requests/login_failures.h"
#include "proto/base/base64.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/utf8.h"

constexpr int PAUSE_MS_MAX = 100;

static bool fail(struct visitor *v, enum error_code err, const char *message)
{
    if (v->error == ERR_NONE) {
        v->error = err;
        v->message = message;
    }
    return false;
}

static bool user_set(struct visitor *v, struct slice user)
{
    /* Such a name would not arrive unchanged at other brokers. */
    if (user.size == 0 || user.size > INT16_MAX || !utf8_is_valid(user) ||
        memchr(user.data, '\0', user.size) != nullptr)
        return false;
    v->user = arena_copy(v->arena, user);
    return true;
}

/* Returns false at once if too many wait already. */
static bool pause_among_few(struct visitor *v, int64_t ms)
{
    bool may = v->doors->waiters++ < DOORS_WAITERS_MAX;
    for (; may && ms > 0 && !*v->stopping; ms -= PAUSE_MS_MAX)
        usleep((useconds_t)MIN(ms, PAUSE_MS_MAX) * 1000);
    v->doors->waiters--;
    return *v->stopping ? fail(v, ERR_BROKER_NOT_AVAILABLE, "This node is stopping.") : may;
}

/* Frees the exchange, which may be NULL. Returns false if this node cannot tell now. */
static bool exchange_run(struct visitor *v, struct sasl_exchange *x, struct slice message)
{
    enum sasl_progress progress =
        x != nullptr ? sasl_exchange_take(x, v->img, message) : SASL_FAILED;
    while (progress == SASL_WORK || (progress == SASL_WAIT && pause_among_few(v, SASL_WAIT_MS)))
        progress = sasl_exchange_work(x);
    if (progress == SASL_DONE && user_set(v, sasl_exchange_user(x))) {
        v->groups = arena_copy(v->arena, sasl_exchange_groups(x));
        v->lasts_ms = sasl_exchange_end_ms(x);
    }
    if (progress == SASL_FAILED && x != nullptr)
        v->refused_for = arena_text(v->arena, sasl_exchange_reason(x));
    sasl_exchange_free(x);
    return progress != SASL_LATER && progress != SASL_WAIT;
}

bool visitor_check_token(struct visitor *v, const struct door *door, struct slice token)
{
    return exchange_run(
        v, sasl_exchange_new(door->sasl, SLICE("OAUTHBEARER"), false),
        arena_printf(v->arena, "n,,\1auth=Bearer " SLICE_FMT "\1\1", SLICE_ARG(token)));
}

/* Sets v->user if a listener accepts the token, or the message of PLAIN. */
static void doors_try(struct visitor *v, bool token, struct slice message)
{
    bool certain = true;
    FOR_EACH (door, v->doors->with_sasl.items, v->doors->with_sasl.count) {
        if (!door_is_open(door, v->subject))
            continue;
        certain &= token ? visitor_check_token(v, door, message)
                         : exchange_run(v, sasl_exchange_new_password(door->sasl), message);
        if (!slice_is_null(v->user))
            return;
    }
    if (!certain)
        fail(v, ERR_BROKER_NOT_AVAILABLE, "This node cannot check the login now.");
}

void visitor_log_failure(const struct visitor *v, struct slice user, const char *reason)
{
    user.size = MIN(user.size, 256);
    int64_t failures =
        login_failures_note(v->doors->failures, v->address, user, clock_monotonic_ms());
    if (failures > 0)
        LOG_WARN("a client could not log in",
                 "peer=" SLICE_FMT " listener=HTTP user=\"" SLICE_FMT
                 "\" reason=\"%s\" failures=%lld",
                 SLICE_ARG(v->peer), SLICE_ARG(user), reason, (long long)failures);
}

static void turn_return(struct visitor *v)
{
    mutex_lock(&v->doors->lock);
    attempts_forgive(&v->doors->attempts, v->address);
    mutex_unlock(&v->doors->lock);
}

static bool turn_await(struct visitor *v)
{
    mutex_lock(&v->doors->lock);
    int64_t wait_ms = attempts_begin(&v->doors->attempts, v->address, clock_monotonic_ms());
    mutex_unlock(&v->doors->lock);
    if (wait_ms == 0 || (wait_ms > 0 && pause_among_few(v, wait_ms)))
        return true;
    if (wait_ms > 0)
        turn_return(v);
    return fail(v, ERR_THROTTLING_QUOTA_EXCEEDED,
                "Too many wrong passwords from your address. Try again later.");
}

void visitor_check_password(struct visitor *v, struct slice user, struct slice password)
{
    if (!turn_await(v))
        return;
    /* The message of PLAIN has a zero before the user and before the password. */
    size_t size = user.size + password.size + 2;
    uint8_t *message = arena_need(v->arena, size);
    memcpy(message + 1, user.data, user.size);
    memcpy(message + 2 + user.size, password.data, password.size);
    doors_try(v, false, slice_of(message, size));
    if (!slice_is_null(v->user)) {
        turn_return(v);
        return;
    }
    visitor_log_failure(v, user, "the password is wrong, or there is no such user");
    fail(v, ERR_SASL_AUTHENTICATION_FAILED, "The user name or the password is wrong.");
}

static void basic_check(struct visitor *v, const char *coded)
{
    struct buffer both = {0};
    const uint8_t *colon = base64_decode(slice_from_text(coded), &both) && both.size > 0
                               ? memchr(both.data, ':', both.size)
                               : nullptr;
    if (colon != nullptr) {
        size_t size = (size_t)(colon - both.data);
        visitor_check_password(v, slice_of(both.data, size),
                               slice_of(colon + 1, both.size - size - 1));
    }
    buffer_deinit(&both);
}

/* A signature cannot be guessed, so attempts with tokens are not slowed down. */
static void bearer_check(struct visitor *v, const char *token)
{
    doors_try(v, true, slice_from_text(token));
    if (slice_is_null(v->user))
        visitor_log_failure(v, SLICE(""),
                            v->error == ERR_NONE ? "the token is not valid"
                                                 : "the token's key has not been fetched yet");
}

void visitor_check(struct visitor *v, const char *authorization)
{
    const struct doors *d = v->doors;
    struct buffer name = {0};
    if (authorization != nullptr && d->has_sasl) {
        if (strncasecmp(authorization, "Basic ", 6) == 0)
            basic_check(v, authorization + 6);
        else if (strncasecmp(authorization, "Bearer ", 7) == 0)
            bearer_check(v, authorization + 7);
    }
    if (slice_is_null(v->user) && d->rules != nullptr && !slice_is_null(v->subject)) {
        if (principal_rules_apply(d->rules, v->subject, &name))
            user_set(v, buffer_slice(&name));
    } else if (!d->has_sasl) {
        user_set(v, PRINCIPAL_ANONYMOUS);
    }
    buffer_deinit(&name);
}
