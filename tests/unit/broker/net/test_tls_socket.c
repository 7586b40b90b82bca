/* Several TLS records share a system call, and no byte is lost or left waiting by that. */
#include <errno.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "broker/core/net/read_ahead.h"
#include "broker/core/net/tls_ciphers.h"
#include "broker/core/net/tls_internal.h"
#include "proto/base/rng.h"
#include "tests/unit/unit.h"

constexpr int LARGE = 2 << 20;

struct pair {
    int fds[2];
    struct tls_conn *writer, *reader; /* the server and the client */
    struct evbuffer *out;
    struct read_ahead in;
};

static SSL_CTX *server_context(void)
{
    SSL_CTX *context = SSL_CTX_new(TLS_method());
    EVP_PKEY *key = EVP_EC_gen("P-256");
    X509 *c = X509_new();
    X509_gmtime_adj(X509_getm_notBefore(c), 0);
    X509_gmtime_adj(X509_getm_notAfter(c), 3600);
    X509_set_pubkey(c, key);
    assert_true(X509_sign(c, key, EVP_sha256()) > 0);
    assert_int_equal(SSL_CTX_use_cert_and_key(context, c, key, nullptr, 1), 1);
    X509_free(c);
    EVP_PKEY_free(key);
    SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE);
    tls_ciphers_prefer_fast(context);
    return context;
}

static int pair_open(void **state)
{
    struct pair *p = *state = mem_zalloc(sizeof(*p));
    SSL_CTX *server = server_context(), *client = SSL_CTX_new(TLS_method());
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, p->fds), 0);
    p->writer = tls_conn_new(server, p->fds[0]);
    p->reader = p->in.tls = tls_conn_new(client, p->fds[1]);
    p->out = evbuffer_new();
    SSL_CTX_free(server);
    SSL_CTX_free(client);
    tls_conn_serve(p->writer, false);
    tls_conn_call(p->reader, nullptr, false);
    for (int i = 0; i < 3; i++)
        (void)tls_handshake(p->reader), (void)tls_handshake(p->writer);
    assert_true(tls_is_open(p->reader) && tls_is_open(p->writer));
    assert_int_equal(tls_recv(p->reader, &(char){0}, 1), -1); /* it takes the session's tickets */
    return 0;
}

static int pair_close(void **state)
{
    struct pair *p = *state;
    tls_conn_free(p->writer);
    tls_conn_free(p->reader);
    evbuffer_free(p->out);
    close(p->fds[0]);
    close(p->fds[1]);
    free(p);
    return 0;
}

static int unread(int fd)
{
    int size;
    assert_int_equal(ioctl(fd, FIONREAD, &size), 0);
    return size;
}

#define PAIR_TEST(name) TEST_WITH(name, pair_open, pair_close)

PAIR_TEST(one_call_moves_several_records)
{
    struct pair *p = *state;
    static uint8_t bytes[50000];
    evbuffer_add(p->out, bytes, sizeof(bytes));
    assert_int_equal(tls_write(p->writer, p->out), sizeof(bytes));
    assert_int_equal(read_ahead_recv(&p->in, p->fds[1], bytes, sizeof(bytes)), 16384);
    assert_int_equal(unread(p->fds[1]), 0);
    assert_true(read_ahead_any(&p->in));
}

/* As in a node, the reader only has a turn if its socket or its buffer has something. */
PAIR_TEST(everything_arrives_through_a_socket_that_is_often_full)
{
    struct pair *p = *state;
    uint8_t *sent = mem_alloc(LARGE), *got = mem_alloc(LARGE);
    size_t added = 0, taken = 0, refusals = 0;
    struct rng rng;
    rng_init(&rng, 1);
    for (size_t i = 0; i < LARGE; i++)
        sent[i] = (uint8_t)rng_below(&rng, 256);
    setsockopt(p->fds[0], SOL_SOCKET, SO_SNDBUF, &(int){20000}, sizeof(int));
    for (int turn = 0; taken < LARGE; turn++) {
        assert_true(turn < 10000);
        size_t size = rng_below(&rng, 30000);
        size = MIN(size, LARGE - added);
        evbuffer_add(p->out, sent + added, size);
        added += size;
        if (evbuffer_get_length(p->out) > 0 && tls_write(p->writer, p->out) < 0) {
            assert_int_equal(errno, EAGAIN);
            refusals++;
        }
        if (unread(p->fds[1]) == 0 && !read_ahead_any(&p->in))
            continue;
        read_ahead_begin(&p->in);
        for (uint64_t reads = rng_below(&rng, 4); reads > 0 && taken < LARGE; reads--) {
            size = 1 + rng_below(&rng, 20000);
            ssize_t n = read_ahead_recv(&p->in, p->fds[1], got + taken, MIN(size, LARGE - taken));
            assert_true(n > 0 || (n < 0 && errno == EAGAIN));
            taken += n > 0 ? (size_t)n : 0;
        }
    }
    assert_true(refusals > 0);
    assert_memory_equal(sent, got, LARGE);
    free(sent);
    free(got);
}

PAIR_TEST(the_end_comes_after_the_last_bytes)
{
    struct pair *p = *state;
    char got[8];
    evbuffer_add(p->out, "last", 4);
    assert_int_equal(tls_write(p->writer, p->out), 4);
    tls_conn_free(p->writer);
    p->writer = nullptr;
    assert_int_equal(read_ahead_recv(&p->in, p->fds[1], got, sizeof(got)), 4);
    assert_true(read_ahead_any(&p->in));
    assert_int_equal(read_ahead_recv(&p->in, p->fds[1], got, sizeof(got)), 0);
}

PAIR_TEST(the_fastest_suite_is_chosen)
{
    struct pair *p = *state;
    SSL *ssl = tls_conn_share(p->reader);
    assert_string_equal(SSL_get_cipher_name(ssl), "TLS_AES_128_GCM_SHA256");
    SSL_free(ssl);
}
