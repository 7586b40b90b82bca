/* Reads certificates, trusted certificates and rules from the configuration and its files. */
#include <errno.h>
#include <openssl/err.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "broker/core/net/tls_ciphers.h"
#include "broker/core/net/tls_internal.h"
#include "coord/image/image.h"
#include "proto/base/logging.h"
#include "proto/base/thread.h"

static const struct {
    enum config_key key;
    bool own; /* it is about this side's certificate */
} PROVIDED[TLS_PROVIDED_COUNT] = {
    {CONFIG_SSL_CHAIN, true},        {CONFIG_SSL_KEY, true},
    {CONFIG_SSL_KEY_PASSWORD, true}, {CONFIG_SSL_KEYSTORE_PASSWORD, true},
    {CONFIG_SSL_TRUSTED, false},     {CONFIG_SSL_TRUSTSTORE_PASSWORD, false}};

static const char *value_of(const struct tls *t, const char *listener, enum config_key key)
{
    const char *text = t->config != nullptr ? config_listener_text(t->config, listener, key)
                                            : t->client.find(t->client.settings, config_name(key));
    for (int i = 0; i < TLS_PROVIDED_COUNT; i++)
        if (PROVIDED[i].key == key && t->provided[i] != nullptr)
            text = t->provided[i];
    return text != nullptr && *text != '\0' ? text : nullptr;
}

static const char *text_of(const struct tls *t, enum config_key key)
{
    return value_of(t, t->listener, key);
}

static const char *shown_of(const struct tls *t, enum config_key key)
{
    return value_of(t, t->shows, key);
}

const char *tls_path(const struct tls *t, enum config_key key)
{
    bool own = key == CONFIG_SSL_KEYSTORE || key == CONFIG_SSL_KEY_FILE;
    return own ? shown_of(t, key) : text_of(t, key);
}

int tls_provided_read(struct tls *t)
{
    int err = 0;
    for (int i = 0; i < TLS_PROVIDED_COUNT; i++) {
        const char *listener = PROVIDED[i].own ? t->shows : t->listener;
        const char *was = value_of(t, listener, PROVIDED[i].key);
        char *now;
        const char *error = config_listener_text_now(t->config, listener, PROVIDED[i].key, &now);
        if (error != nullptr)
            err = tls_refuse(t, PROVIDED[i].key, error, "a value from its config provider");
        if (now == nullptr)
            continue;
        if (strcmp(now, was != nullptr ? was : "") != 0)
            (PROVIDED[i].own ? t->taken.own : t->taken.trust)->size = -1;
        free(t->provided[i]);
        t->provided[i] = now;
    }
    return err;
}

static const char *name_of(const struct tls *t)
{
    return t->connects && !t->nodes ? "to-brokers" : t->listener;
}

int tls_refuse(struct tls *t, enum config_key key, const char *why, const char *right)
{
    const char *reason = ERR_reason_error_string(ERR_peek_last_error());
    t->fault = (struct tls_fault){.key = key, .right = right};
    snprintf(t->fault.reason, sizeof(t->fault.reason), "%s%s%s", why, reason ? ": " : "",
             reason ? reason : "");
    ERR_clear_error();
    return -EINVAL;
}

void tls_fault_log(const struct tls *t, const struct tls_fault *f)
{
    LOG_ERROR("cannot use TLS", "listener=%s key=%s reason=\"%s\" right=\"%s\"", name_of(t),
              config_name(f->key), f->reason, f->right);
}

void tls_renewal_log(const struct tls *t)
{
    LOG_INFO("new certificates are in force", "listener=%s", name_of(t));
}

static const char *key_file_read(const struct tls *t, struct tls_pack *pack, const char *password)
{
    const char *path = shown_of(t, CONFIG_SSL_KEY_FILE);
    struct tls_pack other = {0};
    const char *error =
        path != nullptr ? tls_pack_from_file(&other, path, nullptr, password) : nullptr;
    if (other.key != nullptr) {
        EVP_PKEY_free(pack->key);
        pack->key = other.key;
        other.key = nullptr;
    }
    tls_pack_deinit(&other);
    return error == nullptr && path != nullptr && pack->key == nullptr ? "it has no key" : error;
}

/* Loads this side's certificate, its chain and its key. */
static int show(struct tls *t, SSL_CTX *context)
{
    struct tls_pack pack = {0};
    enum config_key key = CONFIG_SSL_KEYSTORE;
    const char *path = shown_of(t, key), *chain = shown_of(t, CONFIG_SSL_CHAIN);
    const char *password = shown_of(t, CONFIG_SSL_KEY_PASSWORD);
    const char *error = nullptr;
    if (chain != nullptr) {
        key = CONFIG_SSL_CHAIN;
        error = tls_pack_from_text(&pack, chain, shown_of(t, CONFIG_SSL_KEY), password);
    } else if (path != nullptr) {
        const char *of_store = shown_of(t, CONFIG_SSL_KEYSTORE_PASSWORD);
        error = tls_pack_from_file(&pack, path, of_store, password ? password : of_store);
    } else if (t->connects && !t->nodes) {
        return 0; /* fine, because other brokers may not ask for a certificate */
    } else {
        error = "it is not set";
    }
    /* On a node, one listener may have a whole keystore while the others have two files. A client's
     * key file comes first, as in librdkafka. */
    if (error == nullptr && (pack.key == nullptr || (t->config == nullptr && chain == nullptr)) &&
        (error = key_file_read(t, &pack, password)) != nullptr) {
        tls_pack_deinit(&pack);
        return tls_refuse(t, CONFIG_SSL_KEY_FILE, error, "a PEM file with the certificate's key");
    }
    if (error == nullptr && (pack.key == nullptr || pack.count == 0))
        error = pack.key == nullptr ? "it has no key" : "it has no certificate";
    if (error == nullptr && (SSL_CTX_use_certificate(context, pack.certificates[0]) != 1 ||
                             SSL_CTX_use_PrivateKey(context, pack.key) != 1))
        error = "the certificate does not belong to the key";
    for (int i = 1; error == nullptr && i < pack.count; i++)
        if (SSL_CTX_add1_chain_cert(context, pack.certificates[i]) != 1)
            error = "the certificate chain is not valid";
    tls_pack_deinit(&pack);
    return error == nullptr ? 0
                            : tls_refuse(t, key, error,
                                         "a PEM or PKCS12 file with the certificate, its chain and "
                                         "its key; or the key in ssl.key.location");
}

static int show_again(SSL_CTX *context, SSL_CTX *former)
{
    STACK_OF(X509) *chain = nullptr;
    X509 *own = SSL_CTX_get0_certificate(former);
    SSL_CTX_get0_chain_certs(former, &chain);
    EVP_PKEY *key = SSL_CTX_get0_privatekey(former);
    return own == nullptr || SSL_CTX_use_cert_and_key(context, own, key, chain, 1) == 1 ? 0
                                                                                        : -EINVAL;
}

/* Loads the certificates that this side trusts. */
static int believe(struct tls *t, SSL_CTX *context)
{
    struct tls_pack pack = {0};
    const char *path = text_of(t, CONFIG_SSL_TRUSTSTORE), *given = text_of(t, CONFIG_SSL_TRUSTED);
    const char *error = nullptr;
    struct stat found;
    if (t->config == nullptr && given == nullptr && path != nullptr && stat(path, &found) == 0 &&
        S_ISDIR(found.st_mode) && SSL_CTX_load_verify_dir(context, path) == 1)
        return 0; /* a client may name a folder, as in librdkafka */
    if (given != nullptr)
        error = tls_pack_from_text(&pack, given, nullptr, nullptr);
    else if (path != nullptr)
        error =
            tls_pack_from_file(&pack, path, text_of(t, CONFIG_SSL_TRUSTSTORE_PASSWORD), nullptr);
    else if (t->nodes)
        error = "it is not set, and the system's certificate authorities must not decide which "
                "nodes are trusted";
    else if (SSL_CTX_set_default_verify_paths(context) != 1)
        error = "the system has no certificates";
    if (error == nullptr && (given != nullptr || path != nullptr) && pack.count == 0)
        error = "it has no certificate";
    for (int i = 0; error == nullptr && i < pack.count; i++)
        if (X509_STORE_add_cert(SSL_CTX_get_cert_store(context), pack.certificates[i]) != 1 ||
            (!t->connects && SSL_CTX_add_client_CA(context, pack.certificates[i]) != 1))
            error = "a certificate is not valid";
    /* As in Java, an authority in the truststore counts without the authority above it. */
    if (pack.count > 0)
        X509_STORE_set_flags(SSL_CTX_get_cert_store(context), X509_V_FLAG_PARTIAL_CHAIN);
    tls_pack_deinit(&pack);
    return error == nullptr
               ? 0
               : tls_refuse(t, given != nullptr ? CONFIG_SSL_TRUSTED : CONFIG_SSL_TRUSTSTORE, error,
                            "a PEM or PKCS12 file with the certificates to trust");
}

/* Call it after believe(). */
static int revoke_listed(struct tls *t, SSL_CTX *context)
{
    const char *path = text_of(t, CONFIG_SSL_REVOKED);
    const char *error = path ? tls_revoked_read(SSL_CTX_get_cert_store(context), path) : nullptr;
    return error == nullptr
               ? 0
               : tls_refuse(t, CONFIG_SSL_REVOKED, error,
                            "a file with revocation lists: several in PEM, or one in DER");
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
    else if (t->connects || (wanted != nullptr && strcasecmp(wanted, "requested") == 0))
        t->verify_mode = SSL_VERIFY_PEER;
    else if (wanted == nullptr || strcasecmp(wanted, "none") == 0)
        t->verify_mode = SSL_VERIFY_NONE;
    else if (strcasecmp(wanted, "required") == 0)
        t->verify_mode = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    else
        return tls_refuse(t, CONFIG_SSL_CLIENT_AUTH, wanted, "none, requested or required");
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
        SSL_CTX_set_verify(context, t->verify_mode, nullptr);
}

static int allow_versions(struct tls *t, SSL_CTX *context)
{
    const char *list = text_of(t, CONFIG_SSL_PROTOCOLS);
    bool two = list == nullptr || strstr(list, "1.2") != nullptr;
    bool three = list == nullptr || strstr(list, "1.3") != nullptr;
    if (!two && !three)
        return tls_refuse(t, CONFIG_SSL_PROTOCOLS, list, "TLSv1.2,TLSv1.3 or one of them");
    SSL_CTX_set_min_proto_version(context, two ? TLS1_2_VERSION : TLS1_3_VERSION);
    SSL_CTX_set_max_proto_version(context, three ? TLS1_3_VERSION : TLS1_2_VERSION);
    return 0;
}

/* Call it after allow_versions(). */
static int allow_ciphers(struct tls *t, SSL_CTX *context)
{
    const char *suites = text_of(t, CONFIG_SSL_CIPHERS);
    if (suites == nullptr)
        tls_ciphers_prefer_fast(context);
    /* librdkafka takes a list in OpenSSL's form, which only limits TLS 1.2. */
    bool of_openssl =
        suites != nullptr && t->config == nullptr && strstr(suites, "TLS_") == nullptr;
    if (suites == nullptr || (of_openssl ? SSL_CTX_set_cipher_list(context, suites) == 1
                                         : tls_ciphers_set(context, suites)))
        return 0;
    return tls_refuse(
        t, CONFIG_SSL_CIPHERS, suites,
        "names such as TLS_AES_256_GCM_SHA384, for one of ssl.enabled.protocols at least");
}

/* A resumed session skips the check of the certificate, which may have expired since. So a client
 * that has shown one always gets a full handshake. */
static SSL_TICKET_RETURN ticket_judge(SSL *ssl, SSL_SESSION *session, const unsigned char *key,
                                      size_t key_size, SSL_TICKET_STATUS status, void *arg)
{
    (void)ssl, (void)key, (void)key_size, (void)arg;
    bool good = status == SSL_TICKET_SUCCESS || status == SSL_TICKET_SUCCESS_RENEW;
    if (!good || SSL_SESSION_get0_peer(session) != nullptr)
        return SSL_TICKET_RETURN_IGNORE_RENEW;
    return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

SSL_CTX *tls_context_new(struct tls *t, SSL_CTX *shown)
{
    SSL_CTX *context = SSL_CTX_new(t->connects ? TLS_client_method() : TLS_server_method());
    CHECK(context != nullptr);
    /* An end of the connection without a TLS message is accepted. Frames have lengths, so missing
     * data is noticed. */
    SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                     SSL_OP_IGNORE_UNEXPECTED_EOF);
    if (!t->connects && !t->nodes && config_number(t->config, CONFIG_SSL_KERNEL) != 0)
        SSL_CTX_set_options(context, SSL_OP_ENABLE_KTLS);
    SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_RELEASE_BUFFERS |
                                  SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_session_id_context(context, (const unsigned char *)"millrace", 8);
    SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF); /* only tickets resume */
    SSL_CTX_set_session_ticket_cb(context, nullptr, ticket_judge, nullptr);
    tls_node_config_set(context, t->config);
    ask_for_certificates(t, context);
    if (allow_versions(t, context) == 0 && allow_ciphers(t, context) == 0 &&
        (shown != nullptr ? show_again(context, shown) : show(t, context)) == 0 &&
        believe(t, context) == 0 && revoke_listed(t, context) == 0)
        return context;
    SSL_CTX_free(context);
    return nullptr;
}

static struct tls_conn *conn_new(struct tls *t, int fd)
{
    mutex_lock(&t->lock);
    struct tls_conn *c = tls_conn_new(t->context, fd);
    mutex_unlock(&t->lock);
    return c;
}

int32_t tls_node_behind(struct tls *nodes, const struct tls_conn *c)
{
    mutex_lock(&nodes->lock);
    int32_t id = tls_conn_node_by(c, nodes->context);
    mutex_unlock(&nodes->lock);
    return id;
}

bool tls_has_revoked(struct tls *t, const struct tls_conn *c)
{
    mutex_lock(&t->lock);
    bool has = tls_conn_is_revoked_by(c, t->context);
    mutex_unlock(&t->lock);
    return has;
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

SSL *tls_connect_ssl(struct tls *t, int fd, const char *host)
{
    struct tls_conn *conn = tls_connect(t, fd, host);
    SSL *ssl = tls_conn_share(conn);
    tls_conn_free(conn);
    return ssl;
}

static int start(struct tls *t, struct tls **out)
{
    mutex_init(&t->lock);
    t->check_host = !t->nodes && text_of(t, CONFIG_SSL_HOST_CHECK) != nullptr;
    t->taken = tls_stamps_read(t);
    bool good = read_client_auth(t) == 0 && (!t->nodes || tls_node_names_check(t) == 0) &&
                (t->context = tls_context_new(t, nullptr)) != nullptr;
    *out = good ? t : nullptr;
    if (good) {
        if (t->nodes && !t->connects && !t->optional) /* once for each node */
            tls_node_own_check(t->context);
        tls_renew_start(t);
        return 0;
    }
    tls_fault_log(t, &t->fault);
    tls_context_free(t);
    return -EINVAL;
}

int tls_new(const struct config *c, const struct listener_address *listener, struct tls **out)
{
    struct tls *t = mem_zalloc(sizeof(*t));
    const struct listener_address *l = listener != nullptr ? listener : config_inter_broker(c);
    bool sasl = l->security_protocol == SECURITY_SASL_SSL;
    *t = (struct tls){.config = c,
                      .listener = l->name,
                      .shows = sasl && listener == nullptr ? c->controller.name : l->name,
                      .connects = listener == nullptr,
                      .sasl = sasl,
                      .meets_nodes = l != &c->http && l != &c->metrics && l != &c->registry &&
                                     c->controller.security_protocol == SECURITY_SSL};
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

const char *tls_new_for_client(struct tls_client client, struct tls **out, struct buffer *why)
{
    struct tls *t = mem_zalloc(sizeof(*t));
    *t = (struct tls){.client = client,
                      .connects = true,
                      .check_host = client.checks_host,
                      .verify_mode = client.verifies ? SSL_VERIFY_PEER : SSL_VERIFY_NONE};
    mutex_init(&t->lock);
    t->context = tls_context_new(t, nullptr);
    *out = t->context != nullptr ? t : nullptr;
    if (*out != nullptr)
        return nullptr;
    const char *key = config_name(t->fault.key);
    const char *path =
        strstr(key, ".location") != nullptr ? client.find(client.settings, key) : nullptr;
    /* By mistake, a path may hold the key itself, or the next setting with a password. */
    if (path != nullptr && strpbrk(path, "=\n") == nullptr && strstr(path, "-----") == nullptr)
        buffer_printf(why, "%s=%s: %s", key, path, t->fault.reason);
    else
        buffer_printf(why, "%s: %s. It takes %s", key, t->fault.reason, t->fault.right);
    tls_context_free(t);
    return key;
}

bool tls_is_optional(const struct tls *t)
{
    return t->optional;
}

void tls_context_free(struct tls *t)
{
    if (t == nullptr)
        return;
    if (t->watched)
        tls_renew_stop(t);
    SSL_CTX_free(t->context);
    FOR_EACH (text, t->provided, TLS_PROVIDED_COUNT)
        free(*text);
    mutex_deinit(&t->lock);
    free(t);
}
