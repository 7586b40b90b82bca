/*
 * Takes renewed files while the node runs. One job often renews the files of all nodes, so a
 * mistake in it must not shut everybody out: the new certificate has to work wherever the old one
 * did. Files that are refused are tried again at each look, because their permissions, another
 * file or the time may change that.
 */
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <strings.h>
#include <sys/stat.h>

#include "broker/core/net/tls_internal.h"
#include "coord/image/image.h"
#include "proto/base/clock.h"

constexpr int LOOK_MS = 2000;

/* The parts of a node own their struct tls. Metrics find them here. */
static struct mutex all_lock = {.m = PTHREAD_MUTEX_INITIALIZER};
static struct tls *all; /* guarded by all_lock */

/* --- Would it work? --- */

/* Checks a context's own certificate by the truststore of `judge`. */
static int own_verify(SSL_CTX *context, SSL_CTX *judge, bool at_any_time)
{
    STACK_OF(X509) *chain = nullptr;
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    SSL_CTX_get0_chain_certs(context, &chain);
    CHECK(check != nullptr && X509_STORE_CTX_init(check, SSL_CTX_get_cert_store(judge),
                                                  SSL_CTX_get0_certificate(context), chain) == 1);
    if (at_any_time)
        X509_STORE_CTX_set_flags(check, X509_V_FLAG_NO_CHECK_TIME);
    int result = X509_verify_cert(check) == 1 ? X509_V_OK : X509_STORE_CTX_get_error(check);
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return result;
}

static bool knows_authority(SSL_CTX *judge, SSL_CTX *context)
{
    int result = own_verify(context, judge, true);
    return result == X509_V_OK || result == X509_V_ERR_CERT_REVOKED;
}

static bool knows_own_authority(SSL_CTX *context)
{
    return knows_authority(context, context);
}

/* Returns true if the context's chain has the intermediate authority that signed `certificate`. */
static bool shows_issuer(SSL_CTX *context, X509 *certificate)
{
    STACK_OF(X509) *chain = nullptr;
    SSL_CTX_get0_chain_certs(context, &chain);
    for (int i = 0; i < sk_X509_num(chain); i++) {
        X509 *one = sk_X509_value(chain, i);
        if (X509_check_issued(one, certificate) == X509_V_OK &&
            (X509_get_extension_flags(one) & EXFLAG_SS) == 0)
            return true;
    }
    return false;
}

/* Clients have truststores of their own, so the first check needs none. */
static const char *chain_flaw(SSL_CTX *former, SSL_CTX *next, bool same)
{
    X509 *own = SSL_CTX_get0_certificate(next);
    if (shows_issuer(former, own) && !shows_issuer(next, own))
        return "the chain lacks the authority that signed the certificate";
    if (same && knows_own_authority(former) && !knows_authority(former, next) &&
        !knows_own_authority(next))
        return "the chain no longer leads to a trusted authority";
    return nullptr;
}

static int only_host_counts(int good, X509_STORE_CTX *check)
{
    int err = X509_STORE_CTX_get_error(check);
    return good || (err != X509_V_ERR_HOSTNAME_MISMATCH && err != X509_V_ERR_IP_ADDRESS_MISMATCH);
}

static bool is_for_host(X509 *certificate, const char *host)
{
    X509_STORE_CTX *check = X509_STORE_CTX_new();
    bool can = check != nullptr && X509_STORE_CTX_init(check, nullptr, certificate, nullptr) == 1 &&
               tls_expect_host(X509_STORE_CTX_get0_param(check), host);
    if (can)
        X509_STORE_CTX_set_verify_cb(check, only_host_counts);
    bool is = can && X509_verify_cert(check) == 1;
    X509_STORE_CTX_free(check);
    ERR_clear_error();
    return is;
}

/* Returns true if only the former certificate is for the host that clients connect to. */
static bool loses_host(const struct tls *t, X509 *former, X509 *next)
{
    const struct config *c = t->config;
    const char *host = strcasecmp(c->http.name, t->listener) == 0 ? c->http.host : "";
    FOR_EACH (l, c->listeners, c->listeners_count)
        host = strcasecmp(l->name, t->listener) == 0 ? l->host : host;
    FOR_EACH (l, c->advertised, c->advertised_count)
        host = strcasecmp(l->name, t->listener) == 0 ? l->host : host;
    bool checked = !t->nodes && !t->connects;
    return checked && is_for_host(former, host) && !is_for_host(next, host);
}

static bool shows_node(const struct tls *t)
{
    const struct config *c = t->config;
    const char *of_node = config_listener_text(c, c->controller.name, CONFIG_SSL_KEYSTORE);
    const char *own = tls_path(t, CONFIG_SSL_KEYSTORE);
    return c->controller.security_protocol == SECURITY_SSL &&
           (t->connects || t->nodes ||
            (own != nullptr && slice_equals_text(slice_from_text(of_node), own)));
}

/* Returns why the new certificate would not work, or NULL. */
static const char *certificate_flaw(const struct tls *t, SSL_CTX *former, SSL_CTX *next)
{
    X509 *was = SSL_CTX_get0_certificate(former), *own = SSL_CTX_get0_certificate(next);
    int32_t id = (int32_t)config_number(t->config, CONFIG_NODE_ID);
    int purpose = t->connects ? X509_PURPOSE_SSL_CLIENT : X509_PURPOSE_SSL_SERVER;
    time_t now = (time_t)(clock_wall_ms() / 1000);
    if (ASN1_TIME_cmp_time_t(X509_get0_notAfter(own), now) <= 0)
        return "the certificate has expired";
    if (ASN1_TIME_cmp_time_t(X509_get0_notBefore(own), now) > 0)
        return "the certificate is not valid yet";
    if (X509_check_purpose(was, purpose, 0) == 1 && X509_check_purpose(own, purpose, 0) != 1)
        return t->connects ? "the certificate is not valid for clients"
                           : "the certificate is not valid for servers";
    if (shows_node(t) && tls_node_of(former, was) == id && tls_node_of(former, own) != id)
        return "the certificate does not name this node";
    if (loses_host(t, was, own))
        return "the certificate is not for the host that clients connect to";
    int result = knows_own_authority(former) ? own_verify(next, next, false) : X509_V_OK;
    return result == X509_V_OK ? nullptr : X509_verify_cert_error_string(result);
}

/* Other nodes get the same truststore, and would refuse this one. */
static bool forgets_nodes(const struct tls *t, SSL_CTX *former, SSL_CTX *next)
{
    bool between_nodes =
        t->nodes || t->connects || strcasecmp(t->listener, t->config->inter_broker_listener) == 0;
    return between_nodes && knows_own_authority(former) && !knows_own_authority(next);
}

/* Returns the new context, or NULL with t->fault. With `keeps`, it shows the former certificate. */
static SSL_CTX *next_make(struct tls *t, SSL_CTX *former, bool keeps)
{
    SSL_CTX *next = tls_context_new(t, keeps ? former : nullptr);
    X509 *was = SSL_CTX_get0_certificate(former);
    if (next == nullptr || was == nullptr)
        return next;
    bool same = X509_cmp(was, SSL_CTX_get0_certificate(next)) == 0;
    const char *flaw = same ? nullptr : certificate_flaw(t, former, next);
    if (flaw == nullptr)
        flaw = chain_flaw(former, next, same);
    if (flaw != nullptr)
        tls_refuse(t, CONFIG_SSL_KEYSTORE, flaw,
                   "a certificate that works wherever the one in use does; a restart takes any");
    else if (same && forgets_nodes(t, former, next))
        tls_refuse(t, CONFIG_SSL_TRUSTSTORE, "it does not trust this node's certificate",
                   "the old authority and the new one, until all nodes have new certificates");
    else
        return next;
    SSL_CTX_free(next);
    return nullptr;
}

/* --- Looking at the files --- */

static struct tls_stamp stamp_of(const char *path)
{
    struct stat s;
    if (path == nullptr || stat(path, &s) != 0)
        return (struct tls_stamp){0};
    return (struct tls_stamp){(int64_t)s.st_ino, s.st_size, s.st_mtim.tv_sec, s.st_mtim.tv_nsec};
}

struct tls_stamps tls_stamps_read(const struct tls *t)
{
    return (struct tls_stamps){.own = {stamp_of(tls_path(t, CONFIG_SSL_KEYSTORE)),
                                       stamp_of(tls_path(t, CONFIG_SSL_KEY_FILE))},
                               .trust = {stamp_of(tls_path(t, CONFIG_SSL_TRUSTSTORE)),
                                         stamp_of(tls_path(t, CONFIG_SSL_REVOKED))}};
}

static void look(struct tls *t)
{
    struct tls_stamps now = tls_stamps_read(t);
    struct tls_fault fault = tls_provided_read(t) != 0 ? t->fault : (struct tls_fault){0};
    mutex_lock(&t->lock);
    SSL_CTX *former = t->context, *next = nullptr; /* only this thread replaces it */
    mutex_unlock(&t->lock);
    if (memcmp(&now, &t->taken, sizeof(now)) != 0 &&
        (next = next_make(t, former, false)) == nullptr)
        fault = t->fault;
    if (next != nullptr)
        t->taken = now;
    /* A bad certificate must not hold back a revocation. */
    if (next == nullptr && memcmp(now.trust, t->taken.trust, sizeof(now.trust)) != 0 &&
        (next = next_make(t, former, true)) != nullptr)
        memcpy(t->taken.trust, now.trust, sizeof(now.trust));

    mutex_lock(&t->lock);
    bool news = strcmp(fault.reason, t->refused.reason) != 0;
    t->refused = fault;
    t->context = next != nullptr ? next : former;
    mutex_unlock(&t->lock);
    if (news && fault.reason[0] != '\0')
        tls_fault_log(t, &fault);
    if (next != nullptr && fault.reason[0] == '\0')
        tls_renewal_log(t);
    if (next != nullptr)
        SSL_CTX_free(former); /* connections that use it have their own reference */
}

static void watch(void *arg)
{
    struct tls *t = arg;
    while (!rest_for(&t->rest, LOOK_MS))
        look(t);
}

void tls_renew_start(struct tls *t)
{
    t->watched = true;
    rest_init(&t->rest);
    CHECK(thread_start(&t->watcher, &BACKGROUND, "tls", watch, t) == 0);
    mutex_lock(&all_lock);
    t->next = all;
    all = t;
    mutex_unlock(&all_lock);
}

void tls_renew_stop(struct tls *t)
{
    mutex_lock(&all_lock);
    struct tls **at = &all;
    while (*at != t)
        at = &(*at)->next;
    *at = t->next;
    mutex_unlock(&all_lock);
    rest_end(&t->rest);
    pthread_join(t->watcher, nullptr);
    rest_deinit(&t->rest);
}

/* --- For metrics and doctor --- */

static void state_add(struct tls_state *s, struct tls *t)
{
    struct tm end = {0};
    mutex_lock(&t->lock);
    const X509 *own = t->connects ? nullptr : SSL_CTX_get0_certificate(t->context);
    if (own != nullptr && ASN1_TIME_to_tm(X509_get0_notAfter(own), &end) == 1)
        s->expires_s = (int64_t)timegm(&end);
    if (t->refused.reason[0] != '\0')
        snprintf(s->refused, sizeof(s->refused), "%s: %s", config_name(t->refused.key),
                 t->refused.reason);
    mutex_unlock(&t->lock);
}

int tls_states(const struct config *c, struct tls_state states[TLS_STATES_MAX])
{
    int count = 0;
    mutex_lock(&all_lock);
    for (struct tls *t = all; t != nullptr; t = t->next) {
        if (t->config != c)
            continue;
        int at = 0;
        while (at < count && strcmp(states[at].listener, t->listener) != 0)
            at++;
        CHECK(at < TLS_STATES_MAX);
        if (at == count)
            states[count++] = (struct tls_state){.listener = t->listener};
        state_add(&states[at], t);
    }
    mutex_unlock(&all_lock);
    return count;
}
