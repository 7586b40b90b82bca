/* Runs the exchange of tokens with the mechanism that the client chose. */
#include "broker/core/access/sasl/sasl.h"

#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <stdlib.h>

#include "broker/core/access/oauth/provider.h"
#include "broker/core/access/principal_rules.h"
#include "broker/core/access/sasl/kerberos.h"
#include "broker/core/access/sasl/sasl_internal.h"
#include "broker/core/access/users/grounds.h"
#include "coord/image/image.h"

constexpr int SESSION_MS_MIN = 1500;          /* clients may log in again after a second */
constexpr int32_t SESSION_MS_MAX = INT32_MAX; /* timers of some clients overflow above it */

void sasl_random(uint8_t *out, size_t size)
{
    CHECK(RAND_bytes(out, (int)size) == 1);
}

const struct slice *sasl_mechanisms(const struct sasl *s, int32_t *count)
{
    *count = (int32_t)s->enabled.count;
    return s->names;
}

int64_t sasl_logins(const struct sasl *s, int32_t position, bool good)
{
    return atomic_load(&s->logins[position][good]);
}

struct provider *sasl_provider(const struct sasl *s)
{
    return s->provider;
}

void sasl_add_sibling(struct sasl *s, const struct sasl *sibling)
{
    if (s != nullptr && sibling != nullptr)
        vec_push(&s->siblings, sibling);
}

void sasl_free(struct sasl *s)
{
    if (s == nullptr)
        return;
    FOR_EACH (user, s->users.items, s->users.count) {
        OPENSSL_cleanse(user->password, strlen(user->password));
        free(user->name);
        free(user->password);
    }
    vec_deinit(&s->users);
    vec_deinit(&s->siblings);
    MAP_FOR_EACH (entry, &s->remembered)
        free(entry->value);
    map_deinit(&s->remembered);
    mutex_deinit(&s->lock);
    vec_deinit(&s->enabled);
    provider_free(s->provider);
    token_source_free(s->tokens);
    https_free(s->https);
    kerberos_free(s->kerberos);
    principal_rules_free(s->kerberos_rules);
    OPENSSL_cleanse(s->key, sizeof(s->key));
    free(s);
}

/* --- One login --- */

struct sasl_exchange *sasl_exchange_new(struct sasl *s, struct slice mechanism, bool raw)
{
    FOR_EACH (enabled, s->enabled.items, s->enabled.count) {
        if (!slice_equals_text(mechanism, enabled->mechanism->name))
            continue;
        struct sasl_exchange *x = mem_zalloc(sizeof(*x));
        *x = (struct sasl_exchange){.sasl = s,
                                    .mechanism = enabled->mechanism,
                                    .session_ms = enabled->session_ms,
                                    .end_ms = enabled->session_ms,
                                    .raw = raw};
        return x;
    }
    return nullptr;
}

struct sasl_exchange *sasl_exchange_new_password(struct sasl *s)
{
    FOR_EACH (enabled, s->enabled.items, s->enabled.count) {
        if (enabled->mechanism != &sasl_plain && enabled->mechanism->scram == 0)
            continue;
        struct sasl_exchange *x = mem_zalloc(sizeof(*x));
        *x = (struct sasl_exchange){.sasl = s, .mechanism = &sasl_plain};
        return x;
    }
    return nullptr;
}

void sasl_exchange_free(struct sasl_exchange *x)
{
    if (x == nullptr)
        return;
    if (x->password.data != nullptr)
        OPENSSL_cleanse(x->password.data, x->password.capacity);
    buffer_deinit(&x->password);
    buffer_deinit(&x->token);
    image_unref(x->image);
    buffer_deinit(&x->salt);
    buffer_deinit(&x->answer);
    buffer_deinit(&x->user);
    buffer_deinit(&x->groups);
    scram_server_deinit(&x->scram);
    kerberos_login_free(x->kerberos);
    free(x);
}

enum sasl_progress sasl_fail(struct sasl_exchange *x, const char *reason)
{
    x->reason = reason;
    return SASL_FAILED;
}

void sasl_limit_session(struct sasl_exchange *x, int64_t left_ms, int64_t grace_ms)
{
    left_ms = MIN(left_ms, (int64_t)SESSION_MS_MAX);
    int64_t told_ms = MAX(left_ms, (int64_t)SESSION_MS_MIN);
    int64_t end_ms = MAX(left_ms + grace_ms, told_ms);
    x->session_ms = x->session_ms > 0 ? MIN(x->session_ms, told_ms) : told_ms;
    x->end_ms = x->end_ms > 0 ? MIN(x->end_ms, end_ms) : end_ms;
}

enum sasl_progress sasl_exchange_take(struct sasl_exchange *x, const struct image *img,
                                      struct slice token)
{
    buffer_clear(&x->answer);
    return x->mechanism->take(x, img, token);
}

enum sasl_progress sasl_exchange_work(struct sasl_exchange *x)
{
    return x->mechanism->work(x);
}

void sasl_exchange_count(const struct sasl_exchange *x, bool good)
{
    for (size_t i = 0; i < x->sasl->enabled.count; i++)
        if (x->sasl->enabled.items[i].mechanism == x->mechanism)
            atomic_fetch_add(&x->sasl->logins[i][good], 1);
}

struct slice sasl_exchange_answer(const struct sasl_exchange *x)
{
    return buffer_slice(&x->answer);
}

bool sasl_exchange_is_silent(const struct sasl_exchange *x)
{
    return x->silent;
}

struct slice sasl_exchange_user(const struct sasl_exchange *x)
{
    return buffer_slice(&x->user);
}

struct slice sasl_exchange_groups(const struct sasl_exchange *x)
{
    return buffer_slice(&x->groups);
}

struct grounds sasl_exchange_grounds(const struct sasl_exchange *x)
{
    if (x->scram.delegated)
        return grounds_of_token(buffer_slice(&x->scram.user));
    if (!x->scram.known)
        return (struct grounds){0};
    return grounds_of_password(x->scram.mechanism, &x->scram.keys, x->mechanism == &sasl_plain);
}

const char *sasl_exchange_mechanism(const struct sasl_exchange *x)
{
    return x->mechanism->name;
}

/* The texts are those of Kafka, because some clients look for them. */
const char *sasl_exchange_message(const struct sasl_exchange *x)
{
    return x->message[0] != '\0' ? x->message : x->mechanism->message;
}

const char *sasl_exchange_reason(const struct sasl_exchange *x)
{
    return x->reason;
}

int64_t sasl_exchange_end_ms(const struct sasl_exchange *x)
{
    return x->end_ms;
}

int64_t sasl_exchange_session_ms(const struct sasl_exchange *x)
{
    return x->session_ms;
}
