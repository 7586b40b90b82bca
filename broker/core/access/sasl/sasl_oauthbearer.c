/* The mechanism OAUTHBEARER (RFC 7628, KIP-768). */
#include <openssl/crypto.h>
#include <stdio.h>

#include "broker/core/access/acl/authorizer.h"
#include "broker/core/access/sasl/bearer.h"
#include "broker/core/access/sasl/sasl_internal.h"
#include "coord/image/image_access.h"
#include "proto/base/clock.h"

static enum sasl_progress take(struct sasl_exchange *x, const struct image *img, struct slice token)
{
    if (x->told)
        return sasl_fail(x, "the token was refused before");
    buffer_append_slice(&x->token, token);
    x->image = image_ref((struct image *)img);
    return SASL_WORK;
}

/* A client that sends raw tokens gets the error in a token, and has to answer once more. */
static enum sasl_progress refuse(struct sasl_exchange *x, const char *reason)
{
    snprintf(x->message, sizeof(x->message), "Authentication failed: %s", reason);
    if (!x->raw)
        return sasl_fail(x, reason);
    buffer_printf(&x->answer, "{\"status\":\"invalid_token\"}");
    x->told = true;
    return SASL_MORE;
}

static bool has_password(const struct sasl_exchange *x, struct slice name)
{
    struct scram_credential unused;
    FOR_EACH (s, x->sasl->siblings.items, x->sasl->siblings.count)
        FOR_EACH (user, (*s)->users.items, (*s)->users.count)
            if (slice_equals_text(name, user->name))
                return true;
    return image_scram_credential(x->image, name, SCRAM_SHA_256, &unused) ||
           image_scram_credential(x->image, name, SCRAM_SHA_512, &unused);
}

/* The provider does not know the cluster's users. Its "admin" is somebody else. */
static bool is_name_taken(const struct sasl_exchange *x)
{
    const struct sasl *s = x->sasl;
    struct slice name = buffer_slice(&x->user);
    struct buffer principal = {0};
    if (strcmp(s->shared_names, "all") == 0 || !has_password(x, name))
        return false;
    buffer_printf(&principal, "User:" SLICE_FMT, SLICE_ARG(name));
    bool is_super = access_is_super(s->super_users, buffer_slice(&principal));
    buffer_deinit(&principal);
    return is_super || strcmp(s->shared_names, "none") == 0;
}

static enum sasl_progress check(struct sasl_exchange *x, const struct bearer *b)
{
    struct sasl *s = x->sasl;
    struct token_result found;
    enum token_checked checked =
        token_source_check(s->tokens, &s->token_rules, b->token, &x->user, &found);
    if (checked == TOKEN_ASK_AGAIN)
        return SASL_WAIT;
    if (checked == TOKEN_NO_KEYS) {
        x->reason = "the keys that sign tokens have not been fetched yet";
        return SASL_LATER;
    }
    if (found.wrong != nullptr)
        return refuse(x, found.wrong);
    x->groups = found.groups;
    if (b->authzid.size > 0 && !slice_equal(buffer_slice(&b->authzid), buffer_slice(&x->user)))
        return refuse(x, "the token is for another user");
    if (is_name_taken(x))
        return refuse(
            x, "the token has the name of a password user; see sasl.oauthbearer.shared.names");
    sasl_limit_session(x, found.end_s * 1000 - clock_wall_ms(), s->token_rules.skew_s * 1000);
    return SASL_DONE;
}

static enum sasl_progress work(struct sasl_exchange *x)
{
    struct bearer b;
    enum sasl_progress progress = bearer_read(buffer_slice(&x->token), &b)
                                      ? check(x, &b)
                                      : refuse(x, "the first message is not valid");
    bearer_deinit(&b);
    if (progress == SASL_WAIT)
        return progress;
    OPENSSL_cleanse(x->token.data, x->token.size);
    image_unref(x->image);
    x->image = nullptr;
    return progress;
}

const struct mechanism sasl_oauthbearer = {
    .name = "OAUTHBEARER",
    .module = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule",
    .message = "Authentication failed",
    .take = take,
    .work = work,
};
