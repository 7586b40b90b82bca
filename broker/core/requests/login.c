/* Logins by SASL. */
#include "broker/core/requests/login.h"

#include <stdlib.h>

#include "broker/core/access/principal.h"
#include "broker/core/access/sasl/sasl.h"
#include "broker/core/access/users/grounds.h"
#include "broker/core/config/config.h"
#include "broker/core/requests/access.h"
#include "broker/core/requests/dispatch.h"
#include "broker/core/requests/login_failures.h"
#include "broker/core/requests/server.h"
#include "broker/core/requests/strangers.h"
#include "broker/self.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/map.h"
#include "proto/base/work_queue.h"

struct login {
    struct sasl *sasl;
    enum sasl_state state;
    struct sasl_exchange *exchange; /* NULL: none has begun */
    enum sasl_progress progress;    /* the result of its work on another thread */
    const char *mechanism;          /* of the last login; NULL: there was none */
    struct grounds grounds;         /* of that login */
    int64_t held_index;             /* they held in this image */
    uint64_t barred;                /* bit_of() the users that login_bar() has named */
    int64_t done_ms;                /* when that was (monotonic clock) */
    int64_t session_ms;             /* how long it is valid; 0: no limit */
    int64_t begun_ms;               /* time of connecting, plus this node's own working time */
    int64_t timeout_ms;
};

struct login *login_new(const struct listener *listener, int64_t timeout_ms)
{
    struct sasl *sasl = listener_sasl(listener);
    if (sasl == nullptr)
        return nullptr;
    struct login *l = mem_zalloc(sizeof(*l));
    *l = (struct login){.sasl = sasl, .begun_ms = clock_monotonic_ms(), .timeout_ms = timeout_ms};
    return l;
}

void login_free(struct login *l)
{
    if (l == nullptr)
        return;
    sasl_exchange_free(l->exchange);
    free(l);
}

bool login_is_over(const struct login *l)
{
    return l == nullptr || l->state == SASL_READY;
}

bool login_is_delegated(const struct login *l)
{
    return l != nullptr && l->grounds.token[0] != '\0';
}

bool login_has_ended(const struct login *l)
{
    return l != nullptr && l->session_ms > 0 && clock_monotonic_ms() - l->done_ms > l->session_ms;
}

bool login_holds(struct login *l, struct slice user, const struct image *img)
{
    if (l == nullptr || l->mechanism == nullptr || img == nullptr || img->index <= l->held_index)
        return true;
    int64_t left_ms = grounds_end_ms(&l->grounds, user, img) - clock_wall_ms();
    if (left_ms <= 0)
        return false;
    l->held_index = img->index;
    if (left_ms < l->session_ms)
        l->session_ms = MIN(l->session_ms, clock_monotonic_ms() - l->done_ms + left_ms);
    return true;
}

void login_expect(struct login *l, const struct image_user *next)
{
    if (l != nullptr)
        grounds_expect(&l->grounds, next);
}

/* Another user with the same bit only has to connect again. */
static uint64_t bit_of(struct slice user)
{
    return (uint64_t)1 << hash_bytes(user) % 64;
}

void login_bar(struct login *l, struct slice user)
{
    if (l != nullptr && l->exchange != nullptr && l->mechanism == nullptr)
        l->barred |= bit_of(user);
}

bool login_is_raw(const struct login *l)
{
    return l != nullptr && l->state == SASL_RAW_TOKEN;
}

int64_t login_used_ms(const struct login *l, int64_t now_ms)
{
    return l != nullptr ? now_ms - l->begun_ms : 0;
}

bool login_is_late(const struct login *l, int64_t now_ms)
{
    return l != nullptr && l->mechanism == nullptr && now_ms - l->begun_ms > l->timeout_ms;
}

/* --- States --- */

static struct sasl_session session_of(const struct login *l)
{
    return (struct sasl_session){.state = l->state,
                                 .again = l->mechanism != nullptr,
                                 .age_ms = clock_monotonic_ms() - l->done_ms,
                                 .end_ms = l->session_ms};
}

static struct sasl_request asked(const struct request *req, bool known)
{
    return (struct sasl_request){req->header.api_key, req->header.api_version, known};
}

enum sasl_verdict login_admit(struct request *req, bool known)
{
    const struct login *l = req->conn->login;
    if (l == nullptr) /* as for a client that has logged in */
        return SASL_SERVE;
    struct sasl_session session = session_of(l);
    struct sasl_request request = asked(req, known);
    return sasl_admit(&session, &request);
}

/* Answers now, or after connection.failed.authentication.delay.ms. */
static void answer(struct request *req, bool late, void (*reply)(struct request *req))
{
    thread_assert(&NET);
    int64_t delay_ms = config_number(req->parts->config, CONFIG_SASL_DELAY_MS);
    if (late && delay_ms > 0 && !req->abandoned)
        request_when_any(req, delay_ms, reply);
    else
        reply(req);
}

/* Moves on to the next state, and answers. */
static void finish(struct request *req, enum error_code err, bool complete,
                   void (*reply)(struct request *req))
{
    thread_assert(&NET);
    struct login *l = req->conn->login;
    struct sasl_session session = session_of(l);
    struct sasl_request request = asked(req, true);
    struct sasl_outcome outcome = sasl_served(&session, &request, err, complete);
    l->state = outcome.next;
    int64_t now_ms = clock_monotonic_ms();
    l->begun_ms += now_ms - req->start_us / 1000;
    /* conn_expire_idle() spares a client that always has a request under way. */
    req->close_after = outcome.close || (err != ERR_NONE && login_is_late(l, now_ms));
    answer(req, outcome.late, reply);
}

static void close_silently(struct request *req)
{
    thread_assert(&NET);
    request_reply_silently(req, true);
}

void login_refuse(struct request *req, enum sasl_verdict verdict)
{
    thread_assert(&NET);
    bool late = verdict == SASL_REFUSE_LATE;
    if (verdict == SASL_CLOSE) {
        request_refuse(req, login_is_over(req->conn->login)
                                ? "its session has ended, and it did not log in again"
                                : "it has to log in by SASL first");
        return;
    }
    bool told = request_set_error(req, ERR_ILLEGAL_SASL_STATE);
    req->close_after = late;
    answer(req, late, told ? request_reply : close_silently);
}

void login_reply_versions(struct request *req, enum error_code err)
{
    thread_assert(&NET);
    if (req->conn->login != nullptr)
        finish(req, err, false, request_reply);
    else
        request_reply(req);
}

/* Counts the failure. Returns the number of failures to log, or 0 if there should be no line. */
static int64_t failure_note(const struct request *req, struct slice user)
{
    thread_assert(&NET);
    bool again = req->conn->login->mechanism != nullptr;
    listener_count_login(req->conn->listener, again ? LOGIN_FAILED_AGAIN : LOGIN_FAILED);
    return login_failures_note(req->conn->all->login_failures, conn_address(req->conn), user,
                               clock_monotonic_ms());
}

void login_handshake(struct request *req, const struct sasl_handshake_request *in,
                     struct sasl_handshake_response *out)
{
    thread_assert(&NET);
    struct login *l = req->conn->login;
    if (l == nullptr) {
        out->error_code = ERR_ILLEGAL_SASL_STATE;
        request_reply(req);
        return;
    }
    const struct slice *names = sasl_mechanisms(l->sasl, &out->mechanisms_count);
    out->mechanisms = arena_need(&req->arena, (size_t)out->mechanisms_count * sizeof(*names));
    memcpy(out->mechanisms, names, (size_t)out->mechanisms_count * sizeof(*names));
    sasl_exchange_free(l->exchange);
    l->exchange = sasl_exchange_new(l->sasl, in->mechanism, req->header.api_version == 0);
    out->error_code = l->exchange != nullptr ? ERR_NONE : ERR_UNSUPPORTED_SASL_MECHANISM;
    int64_t failures = l->exchange == nullptr ? failure_note(req, in->mechanism) : 0;
    if (failures > 0)
        LOG_WARN("a client asks for a SASL mechanism that is not enabled",
                 "peer=%s listener=%s mechanism=\"" SLICE_FMT "\" failures=%lld", req->conn->peer,
                 listener_name(req->conn->listener), SLICE_ARG(in->mechanism), (long long)failures);
    finish(req, out->error_code, false, request_reply);
}

/* --- Tokens --- */

/* The request may have been abandoned already. */
static void close_now(struct request *req, const char *reason)
{
    thread_assert(&NET);
    if (!req->abandoned)
        LOG_WARN("a client has to log in elsewhere, or later", "peer=%s reason=\"%s\"",
                 req->conn->peer, reason);
    request_reply_silently(req, true);
}

static void reply_raw(struct request *req)
{
    thread_assert(&NET);
    const struct sasl_exchange *x = req->conn->login->exchange;
    if (sasl_exchange_is_silent(x))
        request_reply_silently(req, false);
    else
        request_reply_bytes(req, sasl_exchange_answer(x));
}

/* A client may log in again, but not as another user or by another mechanism. Returns the reason
 * for a refusal, or NULL. */
static const char *change_refused(const struct request *req)
{
    thread_assert(&NET);
    const struct login *l = req->conn->login;
    if (l->mechanism == nullptr)
        return nullptr;
    if (strcmp(l->mechanism, sasl_exchange_mechanism(l->exchange)) != 0)
        return "it changes the mechanism";
    return slice_equals_text(sasl_exchange_user(l->exchange), req->conn->principal->name)
               ? nullptr
               : "it changes the user";
}

static void succeed(struct request *req)
{
    thread_assert(&NET);
    struct login *l = req->conn->login;
    listener_count_login(req->conn->listener,
                         l->mechanism != nullptr ? LOGIN_DONE_AGAIN : LOGIN_DONE);
    sasl_exchange_count(l->exchange, true);
    if (l->mechanism == nullptr) {
        free(req->conn->principal);
        req->conn->principal = principal_new(sasl_exchange_user(l->exchange), -1);
    }
    access_set_groups(req->conn, sasl_exchange_groups(l->exchange));
    strangers_leave(req->conn);
    l->mechanism = sasl_exchange_mechanism(l->exchange);
    l->grounds = sasl_exchange_grounds(l->exchange);
    l->held_index = 0;
    l->done_ms = clock_monotonic_ms();
    l->session_ms = sasl_exchange_end_ms(l->exchange);
    LOG_DEBUG("a client has logged in", "peer=%s listener=%s mechanism=%s user=\"%s\"",
              req->conn->peer, listener_name(req->conn->listener), l->mechanism,
              req->conn->principal->name);
}

static void failure_log(const struct request *req, const char *reason)
{
    thread_assert(&NET);
    const struct sasl_exchange *e = req->conn->login->exchange;
    int64_t failures = failure_note(req, sasl_exchange_user(e));
    if (failures > 0)
        LOG_WARN("a client could not log in",
                 "peer=%s listener=%s mechanism=%s user=\"" SLICE_FMT "\" reason=\"%s\" "
                 "failures=%lld",
                 req->conn->peer, listener_name(req->conn->listener), sasl_exchange_mechanism(e),
                 SLICE_ARG(sasl_exchange_user(e)), reason, (long long)failures);
}

static void token_done(struct request *req, enum sasl_progress progress)
{
    thread_assert(&NET);
    struct login *l = req->conn->login;
    struct sasl_authenticate_response *out = req->out; /* NULL for a raw token */
    void (*reply)(struct request *) = out != nullptr ? request_reply : reply_raw;
    if (progress == SASL_LATER || (progress == SASL_FAILED && !self_has_lease(req->parts->self))) {
        /* The newest users may be unknown here. An error would make the client give up. */
        close_now(req, progress == SASL_LATER ? sasl_exchange_reason(l->exchange)
                                              : "this node may not know the newest users");
        return;
    }
    if (progress == SASL_DONE && (l->barred & bit_of(sasl_exchange_user(l->exchange))) != 0) {
        close_now(req, "a user was disconnected while it logged in");
        return;
    }
    const char *refused = progress == SASL_DONE ? change_refused(req) : nullptr;
    if (refused == nullptr && progress == SASL_DONE)
        succeed(req);
    if (refused == nullptr && progress != SASL_FAILED) {
        if (out != nullptr) {
            out->auth_bytes = arena_copy(&req->arena, sasl_exchange_answer(l->exchange));
            out->session_lifetime_ms =
                progress == SASL_DONE ? sasl_exchange_session_ms(l->exchange) : 0;
        }
        finish(req, ERR_NONE, progress == SASL_DONE, reply);
        return;
    }
    sasl_exchange_count(l->exchange, false);
    failure_log(req, refused != nullptr ? refused : sasl_exchange_reason(l->exchange));
    if (out != nullptr) {
        out->error_code = ERR_SASL_AUTHENTICATION_FAILED;
        out->error_message = slice_from_text(sasl_exchange_message(l->exchange));
        out->auth_bytes = SLICE("");
    }
    finish(req, ERR_SASL_AUTHENTICATION_FAILED, false, out != nullptr ? reply : close_silently);
}

static void work_begin(struct request *req);

static void worked(struct request *req, void *arg)
{
    thread_assert(&NET);
    const enum sasl_progress *progress = arg;
    if (*progress == SASL_WAIT && req->abandoned)
        close_silently(req);
    else if (*progress == SASL_WAIT)
        request_when_any(req, SASL_WAIT_MS, work_begin);
    else
        token_done(req, *progress);
}

/* Runs on the thread for long checks. */
static void work(void *arg)
{
    struct request *req = arg;
    struct login *l = req->conn->login;
    l->progress = sasl_exchange_work(l->exchange);
    request_resume(req, worked, &l->progress);
}

static void work_begin(struct request *req)
{
    thread_assert(&NET);
    request_hold(req);
    work_queue_run(req->conn->all->logins, work, req);
}

static void take(struct request *req, struct slice token)
{
    thread_assert(&NET);
    struct login *l = req->conn->login;
    if (req->image == nullptr) {
        close_now(req, "this node does not know the users yet");
        return;
    }
    enum sasl_progress progress = sasl_exchange_take(l->exchange, req->image, token);
    if (progress == SASL_WORK)
        work_begin(req);
    else
        token_done(req, progress);
}

void login_take_raw(struct request *req)
{
    thread_assert(&NET);
    req->handler = handler_find(API_SASL_AUTHENTICATE);
    take(req, slice_of(req->frame, req->frame_size));
}

void login_authenticate(struct request *req, const struct sasl_authenticate_request *in,
                        struct sasl_authenticate_response *out)
{
    thread_assert(&NET);
    if (req->conn->login != nullptr) {
        take(req, in->auth_bytes);
        return;
    }
    out->error_code = ERR_ILLEGAL_SASL_STATE;
    out->error_message = SLICE("SaslAuthenticate request received after successful authentication");
    request_reply(req);
}
