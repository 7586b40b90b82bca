/* The mechanism GSSAPI: Kerberos. */
#include "broker/core/access/principal_rules.h"
#include "broker/core/access/sasl/kerberos.h"
#include "broker/core/access/sasl/sasl_internal.h"

static enum sasl_progress take(struct sasl_exchange *x, const struct image *img, struct slice token)
{
    (void)img;
    buffer_clear(&x->token);
    buffer_append_slice(&x->token, token);
    return SASL_WORK;
}

static enum sasl_progress work(struct sasl_exchange *x)
{
    if (x->kerberos == nullptr)
        x->kerberos = kerberos_login_new(x->sasl->kerberos);
    enum kerberos_progress progress =
        kerberos_login_take(x->kerberos, buffer_slice(&x->token), &x->answer);
    struct slice client = kerberos_login_client(x->kerberos);
    if (progress == KERBEROS_MORE)
        return SASL_MORE;
    if (progress == KERBEROS_DONE &&
        principal_rules_apply_kerberos(x->sasl->kerberos_rules, kerberos_realm(x->sasl->kerberos),
                                       client, &x->user)) {
        x->silent = true;
        sasl_limit_session(x, kerberos_login_left_ms(x->kerberos), 0);
        return SASL_DONE;
    }
    buffer_clear(&x->user);
    buffer_append_slice(&x->user, client); /* for the log */
    return sasl_fail(x, progress == KERBEROS_FAILED
                            ? kerberos_login_reason(x->kerberos)
                            : "no rule in sasl.kerberos.principal.to.local.rules gives it a name");
}

const struct mechanism sasl_gssapi = {
    .name = "GSSAPI",
    .module = "com.sun.security.auth.module.Krb5LoginModule",
    .message = "Authentication failed during authentication due to invalid credentials with SASL "
               "mechanism GSSAPI",
    .take = take,
    .work = work,
};
