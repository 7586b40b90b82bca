/* Reads which certificates and credentials to use, and logs in by SASL. */
#include "cli/client/login.h"

#include <arpa/inet.h>
#include <errno.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#include "broker/core/net/tls_pack.h"
#include "cli/output/say.h"
#include "proto/base/rng.h"
#include "proto/client/sasl_client.h"

#define LOGIN_TIMEOUT_MS   10000
#define CONNECT_TIMEOUT_MS 10000

/* --- certificates --- */

/* Loads the certificates that this client trusts. Returns NULL or what is wrong. */
static const char *believe(const struct settings *s, SSL_CTX *tls)
{
    const char *path = setting(s, "ssl.truststore.location");
    const char *text = setting(s, "ssl.truststore.certificates");
    struct tls_pack pack = {0};
    struct stat found;
    if (path == NULL && text == NULL)
        return SSL_CTX_set_default_verify_paths(tls) == 1 ? NULL : "the system has no certificates";
    if (text == NULL && stat(path, &found) == 0 && S_ISDIR(found.st_mode)) /* as in librdkafka */
        return SSL_CTX_load_verify_dir(tls, path) == 1 ? NULL : "the folder cannot be used";
    const char *error =
        text != NULL ? tls_pack_from_text(&pack, text, NULL, NULL)
                     : tls_pack_from_file(&pack, path, setting(s, "ssl.truststore.password"), NULL);
    for (int i = 0; error == NULL && i < pack.count; i++)
        if (X509_STORE_add_cert(SSL_CTX_get_cert_store(tls), pack.certificates[i]) != 1)
            error = "a certificate in it cannot be used";
    if (error == NULL && pack.count == 0)
        error = "it has no certificate";
    tls_pack_deinit(&pack);
    return error;
}

/* Loads this client's own certificate, if it has one. Java has key and certificate in one file,
 * librdkafka in two. */
static const char *show(const struct settings *s, SSL_CTX *tls, const char **what)
{
    const char *path = setting(s, "ssl.keystore.location"), *key = setting(s, "ssl.key.location");
    const char *chain = setting(s, "ssl.keystore.certificate.chain");
    const char *store_password = setting(s, "ssl.keystore.password");
    const char *key_password = setting(s, "ssl.key.password");
    struct tls_pack pack = {0}, other = {0};
    const char *error = NULL;
    if (path == NULL && chain == NULL)
        return NULL;
    if (chain != NULL)
        error = tls_pack_from_text(&pack, chain, setting(s, "ssl.keystore.key"), key_password);
    else
        error = tls_pack_from_file(&pack, path, store_password,
                                   key_password != NULL ? key_password : store_password);
    *what = chain != NULL ? "ssl.keystore.certificate.chain" : "ssl.keystore.location";
    if (error == NULL && key != NULL) {
        error = tls_pack_from_file(&other, key, NULL, key_password);
        *what = "ssl.key.location";
    }
    EVP_PKEY *private_key = other.key != NULL ? other.key : pack.key;
    if (error == NULL && (pack.count == 0 || private_key == NULL))
        error = "a certificate and its key are needed";
    if (error == NULL && (SSL_CTX_use_certificate(tls, pack.certificates[0]) != 1 ||
                          SSL_CTX_use_PrivateKey(tls, private_key) != 1))
        error = "the key does not fit the certificate";
    for (int i = 1; error == NULL && i < pack.count; i++)
        if (SSL_CTX_add1_chain_cert(tls, pack.certificates[i]) != 1)
            error = "a certificate in it cannot be used";
    tls_pack_deinit(&pack);
    tls_pack_deinit(&other);
    return error;
}

/* Takes librdkafka's list of revoked certificates. */
static const char *revocations_read(const struct settings *s, SSL_CTX *tls)
{
    const char *path = setting(s, "ssl.crl.location");
    X509_STORE *store = SSL_CTX_get_cert_store(tls);
    if (path == NULL)
        return NULL;
    X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK);
    X509_LOOKUP *lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());
    return lookup != NULL && X509_load_crl_file(lookup, path, X509_FILETYPE_PEM) > 0
               ? NULL
               : "it is not a revocation list in PEM";
}

static int tls_read(struct login_rules *r, struct settings *s)
{
    SSL_CTX *tls = SSL_CTX_new(TLS_client_method());
    CHECK(tls != NULL);
    const char *versions = setting(s, "ssl.enabled.protocols");
    bool newest =
        versions != NULL && strstr(versions, "1.3") != NULL && strstr(versions, "1.2") == NULL;
    SSL_CTX_set_min_proto_version(tls, newest ? TLS1_3_VERSION : TLS1_2_VERSION);
    SSL_CTX_set_mode(tls, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    bool trusting = setting_is(s, "enable.ssl.certificate.verification", "false");
    SSL_CTX_set_verify(tls, trusting ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, NULL);
    const char *what = setting(s, "ssl.truststore.certificates") != NULL
                           ? "ssl.truststore.certificates"
                           : "ssl.truststore.location";
    const char *error = believe(s, tls);
    if (error == NULL)
        error = show(s, tls, &what);
    /* librdkafka takes a password as it is written, and Java without the blanks around it. */
    if (error != NULL && settings_trim_ssl(s)) {
        SSL_CTX_free(tls);
        ERR_clear_error();
        return tls_read(r, s);
    }
    if (error == NULL) {
        what = "ssl.crl.location";
        error = revocations_read(s, tls);
    }
    const char *path = strstr(what, ".location") != NULL ? setting(s, what) : NULL;
    r->tls = tls;
    return error == NULL ? STATUS_DONE
                         : say(STATUS_USAGE, "%s%s%s: %s", what, path != NULL ? "=" : "",
                               path != NULL ? path : "", error);
}

SSL *login_tls(const struct login_rules *r, const struct channel *c)
{
    /* Java's way to switch the check off is an empty value, librdkafka's is "none". */
    bool any_name = false;
    uint8_t address[16];
    FOR_EACH (it, r->settings->list.items, r->settings->list.count)
        if (strcmp(it->key, "ssl.endpoint.identification.algorithm") == 0)
            any_name = it->value[0] == '\0' || strcasecmp(it->value, "none") == 0;
    SSL *ssl = SSL_new(r->tls);
    CHECK(ssl != NULL && SSL_set_fd(ssl, c->fd) == 1);
    bool is_address =
        inet_pton(AF_INET, c->host, address) == 1 || inet_pton(AF_INET6, c->host, address) == 1;
    if (!is_address)
        SSL_set_tlsext_host_name(ssl, c->host);
    if (!any_name && is_address)
        X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), c->host);
    else if (!any_name)
        SSL_set1_host(ssl, c->host);
    return ssl;
}

/* --- credentials --- */

/* Reads a line without showing it. Returns NULL if there is no terminal. */
static char *password_ask(const char *user)
{
    struct termios shown, hidden;
    char line[512];
    FILE *terminal = fopen("/dev/tty", "r+e");
    if (terminal == NULL || tcgetattr(fileno(terminal), &shown) < 0)
        return NULL;
    hidden = shown;
    hidden.c_lflag &= ~(tcflag_t)ECHO;
    fprintf(terminal, "Password of %s: ", user);
    fflush(terminal);
    tcsetattr(fileno(terminal), TCSAFLUSH, &hidden);
    bool given = fgets(line, sizeof(line), terminal) != NULL;
    tcsetattr(fileno(terminal), TCSAFLUSH, &shown);
    fputc('\n', terminal);
    fclose(terminal);
    line[given ? strcspn(line, "\r\n") : 0] = '\0';
    char *password = given ? mem_strdup(line) : NULL;
    OPENSSL_cleanse(line, sizeof(line));
    return password;
}

static int credentials_read(struct login_rules *r, const struct settings *s)
{
    r->sasl = setting(s, "sasl.mechanism");
    if (r->sasl == NULL)
        r->sasl = "SCRAM-SHA-512";
    if (strcmp(r->sasl, "PLAIN") != 0 && strcmp(r->sasl, "SCRAM-SHA-256") != 0 &&
        strcmp(r->sasl, "SCRAM-SHA-512") != 0)
        return say(STATUS_USAGE,
                   "sasl.mechanism=%s is not supported: use PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512",
                   r->sasl);
    r->user = setting(s, "sasl.username");
    r->password = setting(s, "sasl.password");
    if (r->user == NULL)
        return say(STATUS_USAGE,
                   "the user is missing. Add --user NAME, or sasl.username to the profile");
    char *variable = getenv("MILLRACE_PASSWORD");
    if (r->password == NULL && variable != NULL) {
        variable[strcspn(variable, "\r\n")] = '\0'; /* from a file that was saved on Windows */
        r->password = variable;
    }
    if (r->password == NULL)
        r->password = password_ask(r->user);
    if (r->password == NULL)
        return say(STATUS_USAGE,
                   "%s has no password: set MILLRACE_PASSWORD, or sasl.password in the profile",
                   r->user);
    return STATUS_DONE;
}

int login_rules_read(struct login_rules *r, struct settings *s)
{
    const char *protocol = setting(s, "security.protocol");
    *r = (struct login_rules){
        .settings = s,
        .connect_ms = setting_number(s, "socket.connection.setup.timeout.ms", CONNECT_TIMEOUT_MS)};
    if (protocol == NULL)
        protocol = "PLAINTEXT";
    bool encrypted = strcasecmp(protocol, "SSL") == 0 || strcasecmp(protocol, "SASL_SSL") == 0;
    bool sasl = strncasecmp(protocol, "SASL_", 5) == 0;
    if (encrypted && setting_require_known(s, "ssl.endpoint.identification.algorithm") != 0)
        return STATUS_USAGE;
    int status = encrypted ? tls_read(r, s) : STATUS_DONE;
    if (status == STATUS_DONE && sasl)
        status = settings_read_jaas(s);
    return status == STATUS_DONE && sasl ? credentials_read(r, s) : status;
}

/* --- login --- */

int login(const struct login_rules *r, struct channel *c, struct buffer *why)
{
    uint8_t random[SASL_CLIENT_RANDOM];
    struct sasl_client s;
    struct arena arena;
    int rc = 1;
    rng_system_bytes(random, sizeof(random));
    sasl_client_init(&s, r->sasl, r->user, r->password, random);
    arena_init(&arena, 0);
    while (rc > 0) {
        union sasl_answer answer;
        int16_t version = channel_version(c, s.api_key, INT16_MAX);
        rc = version < 0 ? -EPROTO
                         : channel_ask(c, s.api_key, version, &s.request, &arena, &answer,
                                       LOGIN_TIMEOUT_MS);
        if (rc < 0)
            buffer_printf(why, "no answer to the login: %s", strerror(-rc));
        else
            rc = sasl_client_take(&s, &answer, why);
    }
    sasl_client_deinit(&s);
    arena_deinit(&arena);
    return rc;
}
