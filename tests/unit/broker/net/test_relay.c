/* The relay has plaintext on one side and TLS between nodes on the other. One relay plays both
 * nodes. */
#include <arpa/inet.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "broker/core/net/relay.h"
#include "coord/image/image.h"
#include "tests/unit/unit.h"

constexpr int LARGE = 3 << 20;
constexpr int WAIT_MS = 20000;

static char folder[] = "/tmp/relay-XXXXXX";
static X509 *authority;
static EVP_PKEY *authority_key;

/* --- Certificates --- */

static X509 *sign(const char *name, EVP_PKEY *key)
{
    X509 *c = X509_new();
    X509_set_version(c, 2);
    ASN1_INTEGER_set(X509_get_serialNumber(c), 1);
    X509_gmtime_adj(X509_getm_notBefore(c), -60);
    X509_gmtime_adj(X509_getm_notAfter(c), 3600);
    X509_NAME *subject = X509_NAME_new();
    X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, (const unsigned char *)name, -1, -1, 0);
    X509_set_subject_name(c, subject);
    X509_NAME_free(subject);
    X509_set_pubkey(c, key);
    bool first = authority == nullptr;
    X509_set_issuer_name(c, X509_get_subject_name(first ? c : authority));
    X509_EXTENSION *ca = X509V3_EXT_conf_nid(nullptr, nullptr, NID_basic_constraints,
                                             first ? "critical,CA:TRUE" : "CA:FALSE");
    X509_add_ext(c, ca, -1);
    X509_EXTENSION_free(ca);
    assert_true(X509_sign(c, first ? key : authority_key, EVP_sha256()) > 0);
    return c;
}

static void path_of(const char *name, char path[200])
{
    snprintf(path, 200, "%s/%s.pem", folder, name);
}

static void certificate_write(const char *name)
{
    char path[200];
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *c = sign(name, key);
    path_of(name, path);
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    PEM_write_X509(file, c);
    PEM_write_PrivateKey(file, key, nullptr, nullptr, 0, nullptr, nullptr);
    fclose(file);
    if (authority == nullptr) {
        authority = c;
        authority_key = key;
        return;
    }
    X509_free(c);
    EVP_PKEY_free(key);
}

static const char *const NAMES[] = {"authority", "node-7", "client"};

static int folder_make(void **state)
{
    (void)state;
    assert_non_null(mkdtemp(folder));
    FOR_EACH (name, NAMES, ARRAY_COUNT(NAMES))
        certificate_write(*name);
    return 0;
}

static int folder_remove(void **state)
{
    (void)state;
    char path[200];
    FOR_EACH (name, NAMES, ARRAY_COUNT(NAMES)) {
        path_of(*name, path);
        unlink(path);
    }
    X509_free(authority);
    EVP_PKEY_free(authority_key);
    return rmdir(folder);
}

/* --- Two nodes --- */

struct nodes {
    struct config config;
    struct relay *relay;
    int here, there; /* the plaintext sockets of the connecting and of the accepting node */
    int adopted[2];  /* a pipe that receives the first byte of an adopted connection */
};

static void adopt(void *arg, int fd, struct tls_conn *tls)
{
    struct nodes *n = arg;
    char start = 0;
    assert_int_equal(tls_recv(tls, &start, 1), 1);
    assert_int_equal(write(n->adopted[1], &start, 1), 1);
    tls_conn_free(tls);
    close(fd);
}

static void set(struct config *c, const char *key, const char *name)
{
    char path[200], line[400];
    path_of(name, path);
    snprintf(line, sizeof(line), "%s=%s", key, path);
    assert_int_equal(config_set(c, line), 0);
    assert_int_equal(config_apply(c), 0);
}

static void nodes_open(struct nodes *n, const char *name, bool optional)
{
    int peers[2], here[2], there[2];
    int type = SOCK_STREAM | SOCK_CLOEXEC;
    *n = (struct nodes){0};
    config_init(&n->config);
    snprintf(n->config.controller.name, sizeof(n->config.controller.name), "CONTROLLER");
    set(&n->config, "ssl.keystore.location", name);
    set(&n->config, "ssl.truststore.location", "authority");
    assert_int_equal(relay_start(&n->config, optional, adopt, n, &n->relay), 0);
    assert_int_equal(pipe(n->adopted), 0);
    assert_int_equal(socketpair(AF_UNIX, type | SOCK_NONBLOCK, 0, peers), 0);
    assert_int_equal(socketpair(AF_UNIX, type, 0, here), 0);
    assert_int_equal(socketpair(AF_UNIX, type, 0, there), 0);
    evutil_make_socket_nonblocking(here[1]);
    evutil_make_socket_nonblocking(there[1]);
    relay_add(n->relay, peers[0], here[1], false);
    relay_add(n->relay, peers[1], there[1], true);
    n->here = here[0];
    n->there = there[0];
}

static void nodes_close(struct nodes *n)
{
    close(n->here);
    close(n->there);
    relay_stop(n->relay);
    close(n->adopted[0]);
    close(n->adopted[1]);
    config_deinit(&n->config);
}

/* Reads `size` bytes, or fewer if the peer closes the connection. */
static size_t take(int fd, void *out, size_t size)
{
    size_t got = 0;
    while (got < size) {
        struct pollfd p = {.fd = fd, .events = POLLIN};
        assert_int_equal(poll(&p, 1, WAIT_MS), 1);
        ssize_t n = read(fd, (char *)out + got, size - got);
        if (n <= 0)
            break;
        got += (size_t)n;
    }
    return got;
}

static int32_t proof_of(int fd)
{
    uint32_t proof;
    assert_int_equal(take(fd, &proof, sizeof(proof)), sizeof(proof));
    return (int32_t)ntohl(proof);
}

static void *pour(void *arg)
{
    struct nodes *n = arg;
    uint8_t *bytes = mem_alloc(LARGE);
    for (size_t i = 0; i < LARGE; i++)
        bytes[i] = (uint8_t)(i * 7 >> 3);
    for (size_t at = 0; at < LARGE;)
        at += (size_t)write(n->here, bytes + at, LARGE - at);
    free(bytes);
    shutdown(n->here, SHUT_WR);
    return nullptr;
}

TEST(both_learn_the_node_and_everything_arrives_before_the_end)
{
    struct nodes n;
    pthread_t pouring;
    nodes_open(&n, "node-7", false);
    assert_int_equal(proof_of(n.here), 7);
    assert_int_equal(write(n.here, "M", 1), 1);
    assert_int_equal(proof_of(n.there), 7);
    assert_int_equal(write(n.there, "answer", 6), 6);
    char answer[6];
    assert_int_equal(take(n.here, answer, 6), 6);
    assert_memory_equal(answer, "answer", 6);
    assert_int_equal(pthread_create(&pouring, nullptr, pour, &n), 0);
    uint8_t *bytes = mem_alloc(LARGE + 2);
    assert_int_equal(take(n.there, bytes, LARGE + 2), LARGE + 1);
    for (size_t i = 0; i < LARGE; i++)
        assert_int_equal(bytes[i + 1], (uint8_t)(i * 7 >> 3));
    pthread_join(pouring, nullptr);
    free(bytes);
    nodes_close(&n);
}

TEST(a_connection_with_kafkas_protocol_is_given_away_whole)
{
    struct nodes n;
    char start = 'x';
    nodes_open(&n, "node-7", false);
    assert_int_equal(proof_of(n.here), 7);
    assert_int_equal(write(n.here, "\0\0\0\x0a", 4), 4);
    assert_int_equal(take(n.adopted[0], &start, 1), 1);
    assert_int_equal(start, 0);
    assert_int_equal(take(n.there, &start, 1), 0);
    nodes_close(&n);
}

TEST(who_is_no_node_gets_nothing_unless_tls_is_optional)
{
    struct nodes n;
    char start;
    nodes_open(&n, "client", false);
    assert_int_equal(take(n.here, &start, 1), 0);
    assert_int_equal(take(n.there, &start, 1), 0);
    nodes_close(&n);
    nodes_open(&n, "client", true);
    assert_int_equal(proof_of(n.here), -1);
    assert_int_equal(write(n.here, "M", 1), 1);
    assert_int_equal(proof_of(n.there), -1);
    nodes_close(&n);
}

TEST(only_an_open_port_on_the_network_has_a_setting_to_change)
{
    static const struct {
        const char *host;
        int16_t protocol;
        bool plaintext;
        const char *missed;
    } CASES[] = {
        {"127.0.0.1", SECURITY_PLAINTEXT, false, nullptr},
        {"::1", SECURITY_PLAINTEXT, false, nullptr},
        {"localhost", SECURITY_PLAINTEXT, false, nullptr},
        {"", SECURITY_PLAINTEXT, false, "listener.security.protocol.map"},
        {"10.0.0.1", SECURITY_PLAINTEXT, true, "listener.security.protocol.map"},
        {"10.0.0.1", SECURITY_SSL, true, "controller.quorum.plaintext.allowed"},
        {"10.0.0.1", SECURITY_SSL, false, nullptr},
    };
    FOR_EACH (one, CASES, ARRAY_COUNT(CASES)) {
        struct config c;
        config_init(&c);
        snprintf(c.controller.host, sizeof(c.controller.host), "%s", one->host);
        c.controller.security_protocol = one->protocol;
        c.numbers[CONFIG_QUORUM_PLAINTEXT] = one->plaintext;
        const char *missed = relay_missed(&c);
        assert_string_equal(missed ? missed : "none", one->missed ? one->missed : "none");
        config_deinit(&c);
    }
}

int main(void)
{
    signal(SIGPIPE, SIG_IGN);
    return unit_run(folder_make, folder_remove);
}
