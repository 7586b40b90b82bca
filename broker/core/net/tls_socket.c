/* A BIO with a buffer for each direction. OpenSSL's own read-ahead is not used, because it moves
 * all that it has read ahead for each record. */
#include "broker/core/net/tls_socket.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "proto/base/buffer.h"
#include "proto/base/vec.h"

constexpr int WRITE_BYTES = 96 << 10; /* of plain text, at a time */
constexpr int WRITE_PARTS = 16;
constexpr int RECORD_FRAMES = 1024; /* the usual room for the headers and tags of one write */

struct tls_socket {
    int fd;
    bool drained, ended;
    uint8_t *ahead; /* owned; NULL: nothing was read ahead */
    size_t ahead_at, ahead_end, ahead_max;
    bool collects;         /* tls_socket_encrypt() runs */
    struct buffer records; /* encrypted, and not all sent */
    size_t sent, plain;    /* bytes of `records`, and of the plain text in them */
};

/* --- What OpenSSL calls --- */

static void ahead_free(struct tls_socket *s)
{
    free(s->ahead);
    s->ahead = nullptr;
}

static ssize_t from_socket(struct tls_socket *s, void *out, size_t size)
{
    size_t more = s->ahead_max;
    s->ahead = more > 0 ? mem_alloc(more) : nullptr;
    struct iovec parts[] = {{out, size}, {s->ahead, more}};
    ssize_t n = recvmsg(s->fd, &(struct msghdr){.msg_iov = parts, .msg_iovlen = 2}, 0);
    int err = errno;
    s->ended = n == 0;
    s->drained = n > 0 && (size_t)n < size + more;
    s->ahead_at = 0;
    s->ahead_end = (size_t)MAX(n - (ssize_t)size, (ssize_t)0);
    if (s->ahead_end == 0)
        ahead_free(s);
    errno = err;
    return MIN(n, (ssize_t)size);
}

static int bio_read(BIO *bio, char *out, int size)
{
    struct tls_socket *s = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    if (s->ahead == nullptr) {
        ssize_t n = from_socket(s, out, (size_t)size);
        if (n < 0 && (errno == EAGAIN || errno == EINTR))
            BIO_set_retry_read(bio);
        return (int)n;
    }
    size_t taken = MIN((size_t)size, s->ahead_end - s->ahead_at);
    memcpy(out, s->ahead + s->ahead_at, taken);
    s->ahead_at += taken;
    if (s->ahead_at == s->ahead_end)
        ahead_free(s);
    return (int)taken;
}

/* What OpenSSL writes by itself, such as an alert, must not pass the records that wait. */
static int bio_write(BIO *bio, const char *data, int size)
{
    struct tls_socket *s = BIO_get_data(bio);
    BIO_clear_retry_flags(bio);
    if (s->collects) {
        buffer_append(&s->records, data, (size_t)size);
        return size;
    }
    errno = EAGAIN;
    ssize_t n = s->plain > 0 ? -1 : send(s->fd, data, (size_t)size, MSG_NOSIGNAL);
    if (n < 0 && (errno == EAGAIN || errno == EINTR))
        BIO_set_retry_write(bio);
    return (int)n;
}

static long bio_control(BIO *bio, int command, long number, void *pointer)
{
    (void)number, (void)pointer;
    const struct tls_socket *s = BIO_get_data(bio);
    return command == BIO_CTRL_FLUSH || (command == BIO_CTRL_EOF && s->ended);
}

static int bio_destroy(BIO *bio)
{
    struct tls_socket *s = BIO_get_data(bio);
    ahead_free(s);
    buffer_deinit(&s->records);
    free(s);
    return 1;
}

static BIO_METHOD *method; /* constant once it is made */

static void method_make(void)
{
    method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "tls_socket");
    CHECK(method != nullptr && BIO_meth_set_read(method, bio_read) == 1 &&
          BIO_meth_set_write(method, bio_write) == 1 &&
          BIO_meth_set_ctrl(method, bio_control) == 1 &&
          BIO_meth_set_destroy(method, bio_destroy) == 1);
}

/* --- What the connection calls --- */

struct tls_socket *tls_socket_attach(SSL *ssl)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    if (!SSL_is_init_finished(ssl) || BIO_get_ktls_send(SSL_get_wbio(ssl)) ||
        BIO_get_ktls_recv(SSL_get_rbio(ssl)))
        return nullptr;
    pthread_once(&once, method_make);
    struct tls_socket *s = mem_zalloc(sizeof(*s));
    s->fd = SSL_get_fd(ssl);
    BIO *bio = BIO_new(method);
    CHECK(bio != nullptr);
    BIO_set_data(bio, s);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl, bio, bio);
    /* bio_write() takes every record. All records of one call then share OpenSSL's buffer. */
    SSL_clear_mode(ssl, SSL_MODE_ENABLE_PARTIAL_WRITE);
    return s;
}

void tls_socket_read_ahead(struct tls_socket *s, size_t bytes)
{
    s->ahead_max = bytes;
}

bool tls_socket_has_more(const struct tls_socket *s)
{
    return s->ahead != nullptr;
}

bool tls_socket_was_drained(const struct tls_socket *s)
{
    return s->drained;
}

bool tls_socket_encrypt(struct tls_socket *s, SSL *ssl, struct evbuffer *bytes)
{
    if (s->plain > 0)
        return true;
    struct evbuffer_iovec parts[WRITE_PARTS];
    size_t most = MIN(evbuffer_get_length(bytes), (size_t)WRITE_BYTES);
    int count =
        MIN(evbuffer_peek(bytes, (ev_ssize_t)most, nullptr, parts, WRITE_PARTS), WRITE_PARTS);
    bool good = true;
    (void)buffer_reserve(&s->records, most + RECORD_FRAMES);
    s->collects = true;
    FOR_EACH (part, parts, count) {
        size_t size = MIN(part->iov_len, most - s->plain), taken = 0;
        good = good && (size == 0 || SSL_write_ex(ssl, part->iov_base, size, &taken) == 1);
        s->plain += good ? taken : 0;
    }
    s->collects = false;
    return good;
}

ssize_t tls_socket_send(struct tls_socket *s, struct evbuffer *bytes)
{
    while (s->sent < s->records.size) {
        ssize_t n = send(s->fd, s->records.data + s->sent, s->records.size - s->sent, MSG_NOSIGNAL);
        if (n < 0)
            return -1;
        s->sent += (size_t)n;
    }
    size_t plain = s->plain;
    evbuffer_drain(bytes, plain);
    buffer_deinit(&s->records);
    s->sent = s->plain = 0;
    return (ssize_t)plain;
}
