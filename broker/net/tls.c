/* Reads certificates, trusted certificates and rules from the configuration and its files. */
#include <errno.h>
#include <openssl/err.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "broker/net/tls_ciphers.h"
#include "broker/net/tls_internal.h"
#include "coord/image/image.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/thread.h"

#define CHECK_MS 5000 /* the least time between two checks for renewed files */

static const enum config_key FILES[] = {CONFIG_SSL_KEYSTORE, CONFIG_SSL_TRUSTSTORE};

struct tls {
    const struct config *config;
    const char *listener; /* the listener whose settings apply */
    const char *shows;    /* the listener whose certificate is shown */
    bool connects;        /* for connections to other nodes */
    bool nodes;           /* both sides are nodes, and prove it */
    bool optional;        /* with `nodes`: a peer without that proof is accepted, too */
    bool sasl;            /* clients need no certificate, unless this listener's own key says so */
    bool meets_nodes;     /* nodes connect here, too, and show their certificates */
    int verify_mode;      /* SSL_VERIFY_NONE: the peer's certificate does not say who it is */
    bool check_host;
    struct mutex lock;
    SSL_CTX *context;                            /* guarded by lock */
    int64_t checked_ms;                          /* guarded by lock */
    bool looking;                                /* guarded by lock: a thread checks the files */
    bool looked;                                 /* guarded by lock: there is a thread to join */
    pthread_t look;                              /* guarded by lock */
    struct timespec renewed[ARRAY_COUNT(FILES)]; /* for the checking thread, and tls_new() */
};

static const char *text_of(const struct tls *t, enum config_key key)
{
    const char *text = config_listener_text(t->config, t->listener, key);
    return text != NULL && *text != '\0' ? text : NULL;
}

static const char *shown_of(const struct tls *t, enum config_key key)
{
    const char *text = config_listener_text(t->config, t->shows, key);
    return text != NULL && *text != '\0' ? text : NULL;
}

static const char *name_of(const struct tls *t)
{
    return t->connects && !t->nodes ? "to-brokers" : t->listener;
}

static int refuse(const struct tls *t, enum config_key key, const char *why, const char *right)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    LOG_ERROR("cannot use TLS", "listener=%s key=%s reason=\"%s%s%s\" right=\"%s\"", name_of(t),
              config_name(key), why, reason ? ": " : "", reason ? reason : "", right);
    ERR_clear_error();
    return -EINVAL;
}

/* Loads this side's certificate, its chain and its key. */
static int show(const struct tls *t, SSL_CTX *context)
{
    struct tls_pack pack = {0};
    enum config_key key = CONFIG_SSL_KEYSTORE;
    const char *path = shown_of(t, key), *chain = shown_of(t, CONFIG_SSL_CHAIN);
    const char *password = shown_of(t, CONFIG_SSL_KEY_PASSWORD);
    const char *error = NULL;
    if (chain != NULL) {
        key = CONFIG_SSL_CHAIN;
        error = tls_pack_from_text(&pack, chain, shown_of(t, CONFIG_SSL_KEY), password);
    } else if (path != NULL) {
        const char *of_store = shown_of(t, CONFIG_SSL_KEYSTORE_PASSWORD);
        error = tls_pack_from_file(&pack, path, of_store, password ? password : of_store);
    } else if (t->connects && !t->nodes) {
        return 0; /* fine, because other brokers may not ask for a certificate */
    } else {
        error = "it is not set";
    }
    if (error == NULL && (pack.key == NULL || pack.count == 0))
        error = pack.key == NULL ? "it has no key" : "it has no certificate";
    if (error == NULL && (SSL_CTX_use_certificate(context, pack.certificates[0]) != 1 ||
                          SSL_CTX_use_PrivateKey(context, pack.key) != 1))
        error = "the certificate does not belong to the key";
    for (int i = 1; error == NULL && i < pack.count; i++)
        if (SSL_CTX_add1_chain_cert(context, pack.certificates[i]) != 1)
            error = "the certificate chain is not valid";
    tls_pack_deinit(&pack);
    return error == NULL
               ? 0
               : refuse(t, key, error,
                        "a PEM or PKCS12 file with the certificate, its chain and its key");
}

/* Loads the certificates that this side trusts. */
static int believe(const struct tls *t, SSL_CTX *context)
{
    struct tls_pack pack = {0};
    const char *path = text_of(t, CONFIG_SSL_TRUSTSTORE), *given = text_of(t, CONFIG_SSL_TRUSTED);
    const char *error = NULL;
    if (given != NULL)
        error = tls_pack_from_text(&pack, given, NULL, NULL);
    else if (path != NULL)
        error = tls_pack_from_file(&pack, path, text_of(t, CONFIG_SSL_TRUSTSTORE_PASSWORD), NULL);
    else if (t->nodes)
        error = "it is not set, and the system's certificate authorities must not decide which "
                "nodes are trusted";
    else if (SSL_CTX_set_default_verify_paths(context) != 1)
        error = "the system has no certificates";
    if (error == NULL && (given != NULL || path != NULL) && pack.count == 0)
        error = "it has no certificate";
    for (int i = 0; error == NULL && i < pack.count; i++)
        if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), pack.certificates[i]) != 1 ||
            (!t->connects && SSL_CTX_add_client_CA(context, pack.certificates[i]) != 1))
            error = "a certificate is not valid";
    /* As in Java, an authority in the truststore counts without the authority above it. */
    if (pack.count > 0)
        X509_STORE_set_flags(SSL_CTX_get_cert_store(context), X509_V_FLAG_PARTIAL_CHAIN);
    tls_pack_deinit(&pack);
    return error == NULL ? 0
                         : refuse(t, given != NULL ? CONFIG_SSL_TRUSTED : CONFIG_SSL_TRUSTSTORE,
                                  error, "a PEM or PKCS12 file with the certificates to trust");
}

static int believe_all(int good, X509_STORE_CTX *check)
{
    (void)good, (void)check; /* tls_conn_node() looks at the result */
    return 1;
}

/* Nothing is sent to a server that is not a node. */
static int believe_nodes(int good, X509_STORE_CTX *check)
{
    const SSL *ssl = X509_STORE_CTX_get_ex_data(check, SSL_get_ex_data_X509_STORE_CTX_idx());
    if (good != 1 || X509_STORE_CTX_get_error_depth(check) > 0 ||
        tls_node_of(SSL_get_SSL_CTX(ssl), X509_STORE_CTX_get_current_cert(check)) >= 0)
        return good;
    X509_STORE_CTX_set_error(check, X509_V_ERR_APPLICATION_VERIFICATION);
    return 0;
}

/* Reads ssl.client.auth, once: it does not change while the node runs. */
static int read_client_auth(struct tls *t)
{
    const char *wanted =
        t->sasl ? config_override_text(t->config, t->listener, "", CONFIG_SSL_CLIENT_AUTH)
                : text_of(t, CONFIG_SSL_CLIENT_AUTH);
    if (t->nodes)
        t->verify_mode = SSL_VERIFY_PEER | (t->optional ? 0 : SSL_VERIFY_FAIL_IF_NO_PEER_CERT);
    else if (t->connects || (wanted != NULL && strcasecmp(wanted, "requested") == 0))
        t->verify_mode = SSL_VERIFY_PEER;
    else if (wanted == NULL || strcasecmp(wanted, "none") == 0)
        t->verify_mode = SSL_VERIFY_NONE;
    else if (strcasecmp(wanted, "required") == 0)
        t->verify_mode = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    else
        return refuse(t, CONFIG_SSL_CLIENT_AUTH, wanted, "none, requested or required");
    return 0;
}

static void ask_for_certificates(const struct tls *t, SSL_CTX *context)
{
    if (t->nodes && t->optional)
        SSL_CTX_set_verify(context, t->verify_mode, believe_all);
    else if (t->nodes && t->connects)
        SSL_CTX_set_verify(context, t->verify_mode, believe_nodes);
    else if (t->verify_mode == SSL_VERIFY_NONE && t->meets_nodes) /* only nodes show one */
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER, believe_all);
    else
        SSL_CTX_set_verify(context, t->verify_mode, NULL);
}

static int allow_versions(const struct tls *t, SSL_CTX *context)
{
    const char *list = text_of(t, CONFIG_SSL_PROTOCOLS);
    bool two = list == NULL || strstr(list, "TLSv1.2") != NULL;
    bool three = list == NULL || strstr(list, "TLSv1.3") != NULL;
    if (!two && !three)
        return refuse(t, CONFIG_SSL_PROTOCOLS, list, "TLSv1.2,TLSv1.3 or one of them");
    SSL_CTX_set_min_proto_version(context, two ? TLS1_2_VERSION : TLS1_3_VERSION);
    SSL_CTX_set_max_proto_version(context, three ? TLS1_3_VERSION : TLS1_2_VERSION);
    return 0;
}

/* Call it after allow_versions(). */
static int allow_ciphers(const struct tls *t, SSL_CTX *context)
{
    const char *suites = text_of(t, CONFIG_SSL_CIPHERS);
    if (suites == NULL || tls_ciphers_set(context, suites))
        return 0;
    return refuse(
        t, CONFIG_SSL_CIPHERS, suites,
        "names such as TLS_AES_256_GCM_SHA384, for one of ssl.enabled.protocols at least");
}

/* Also runs on the checking thread, while network threads read `t`. */
static SSL_CTX *context_new(const struct tls *t)
{
    SSL_CTX *context = SSL_CTX_new(t->connects ? TLS_client_method() : TLS_server_method());
    CHECK(context != NULL);
    /* An end of the connection without a TLS message is accepted. Frames have lengths, so missing
     * data is noticed. */
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                     SSL_OP_IGNORE_UNEXPECTED_EOF);
    if (!t->connects && !t->nodes && config_number(t->config, CONFIG_SSL_KERNEL) != 0)
        SSL_CTX_set_options(context, SSL_OP_ENABLE_KTLS);
    SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_RELEASE_BUFFERS |
                                  SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_session_id_context(context, (const unsigned char *)"millrace", 8);
    tls_node_subjects_set(context, config_text(t->config, CONFIG_NODE_SUBJECTS));
    ask_for_certificates(t, context);
    if (allow_versions(t, context) == 0 && allow_ciphers(t, context) == 0 &&
        show(t, context) == 0 && believe(t, context) == 0)
        return context;
    SSL_CTX_free(context);
    return NULL;
}

/* --- Renewed files --- */

static bool any_renewed(struct tls *t)
{
    bool any = false;
    for (size_t i = 0; i < ARRAY_COUNT(FILES); i++) {
        struct stat now;
        const char *path =
            FILES[i] == CONFIG_SSL_KEYSTORE ? shown_of(t, FILES[i]) : text_of(t, FILES[i]);
        if (path == NULL || stat(path, &now) != 0)
            continue;
        any = any || now.st_mtim.tv_sec != t->renewed[i].tv_sec ||
              now.st_mtim.tv_nsec != t->renewed[i].tv_nsec;
        t->renewed[i] = now.st_mtim;
    }
    return any;
}

static void look_run(void *arg)
{
    struct tls *t = arg;
    SSL_CTX *next = any_renewed(t) ? context_new(t) : NULL;
    if (next != NULL)
        LOG_INFO("new certificates are in force", "listener=%s", name_of(t));
    mutex_lock(&t->lock);
    SSL_CTX *former = next != NULL ? t->context : NULL;
    t->context = next != NULL ? next : t->context;
    t->looking = false;
    mutex_unlock(&t->lock);
    SSL_CTX_free(former); /* connections that use it have their own reference */
}

/* Starts a check of the files when it is due. It runs on a thread of its own, because a disk may
 * hang. */
static void look_when_due(struct tls *t) HOLDS(t->lock)
{
    int64_t now_ms = clock_monotonic_ms();
    if (t->looking || now_ms - t->checked_ms < CHECK_MS)
        return;
    t->checked_ms = now_ms;
    if (t->looked)
        pthread_join(t->look, NULL);
    t->looking = t->looked = thread_start(&t->look, &BACKGROUND, "tls", look_run, t) == 0;
}

int64_t tls_expires_s(struct tls *t)
{
    struct tm end = {0};
    mutex_lock(&t->lock);
    look_when_due(t); /* a listener may get no new connection for a long time */
    const X509 *own = SSL_CTX_get0_certificate(t->context);
    bool known = own != NULL && ASN1_TIME_to_tm(X509_get0_notAfter(own), &end) == 1;
    mutex_unlock(&t->lock);
    return known ? (int64_t)timegm(&end) : 0;
}

static struct tls_conn *conn_new(struct tls *t, int fd)
{
    mutex_lock(&t->lock);
    struct tls_conn *c = tls_conn_new(t->context, fd);
    look_when_due(t);
    mutex_unlock(&t->lock);
    return c;
}

int32_t tls_node_behind(struct tls *nodes, const struct tls_conn *c)
{
    mutex_lock(&nodes->lock);
    int32_t id = tls_conn_node_by(c, nodes->context);
    look_when_due(nodes);
    mutex_unlock(&nodes->lock);
    return id;
}

struct tls_conn *tls_accept(struct tls *t, int fd)
{
    struct tls_conn *c = conn_new(t, fd);
    tls_conn_serve(c, t->verify_mode != SSL_VERIFY_NONE);
    return c;
}

struct tls_conn *tls_connect(struct tls *t, int fd, const char *host)
{
    struct tls_conn *c = conn_new(t, fd);
    tls_conn_call(c, host, t->check_host);
    return c;
}

static int start(struct tls *t, struct tls **out)
{
    mutex_init(&t->lock);
    t->check_host = !t->nodes && text_of(t, CONFIG_SSL_HOST_CHECK) != NULL;
    t->checked_ms = clock_monotonic_ms();
    any_renewed(t);
    t->context = read_client_auth(t) == 0 ? context_new(t) : NULL;
    *out = t->context != NULL ? t : NULL;
    if (*out == NULL)
        tls_context_free(t);
    return *out != NULL ? 0 : -EINVAL;
}

int tls_new(const struct config *c, const struct listener_address *listener, struct tls **out)
{
    struct tls *t = mem_zalloc(sizeof(*t));
    const struct listener_address *l = listener != NULL ? listener : config_inter_broker(c);
    bool sasl = l->security_protocol == SECURITY_SASL_SSL;
    *t = (struct tls){.config = c,
                      .listener = l->name,
                      .shows = sasl && listener == NULL ? c->controller.name : l->name,
                      .connects = listener == NULL,
                      .sasl = sasl,
                      .meets_nodes =
                          l != &c->http && c->controller.security_protocol == SECURITY_SSL};
    return start(t, out);
}

int tls_new_for_nodes(const struct config *c, bool connects, bool optional, struct tls **out)
{
    struct tls *t = mem_zalloc(sizeof(*t));
    *t = (struct tls){.config = c,
                      .listener = c->controller.name,
                      .shows = c->controller.name,
                      .connects = connects,
                      .nodes = true,
                      .optional = optional};
    return start(t, out);
}

bool tls_is_optional(const struct tls *t)
{
    return t->optional;
}

void tls_context_free(struct tls *t)
{
    if (t == NULL)
        return;
    if (t->looked)
        pthread_join(t->look, NULL);
    SSL_CTX_free(t->context);
    mutex_deinit(&t->lock);
    free(t);
}
