/*
 * The floor of one node: the least that synced answers cost on this machine.
 *
 *   bare PORT FILE
 *
 * One thread receives what has arrived, checksums it, writes it past the page cache, syncs, and
 * answers each whole request with zeros. FILE is written in a circle, and has all its blocks.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <unistd.h>

#include "proto/base/crc32c.h"
#include "tests/bench/steps.h"

constexpr size_t PAGE = 4096;
constexpr size_t COMMIT_BYTES = 8 << 20;
constexpr size_t FILE_BYTES = 256 << 20;
constexpr int EVENTS = 1024;
constexpr int ANSWER_BYTES = 64;
constexpr int ANSWERS_MAX = 64;

struct connection {
    int fd, whole; /* requests without an answer */
    size_t head_size, left;
};

static uint8_t *commit, answers[ANSWERS_MAX][ANSWER_BYTES];

static ssize_t must(ssize_t result, const char *what)
{
    if (result < 0)
        die(what, strerror(errno));
    return result;
}

static void requests_count(struct connection *c, const uint8_t *bytes, size_t size)
{
    for (size_t at = 0; at < size;) {
        if (c->head_size < 4) {
            c->left = c->left << 8 | bytes[at++];
            c->head_size++;
            continue;
        }
        size_t part = MIN(c->left, size - at);
        at += part;
        if ((c->left -= part) == 0) {
            c->head_size = 0;
            c->whole++;
        }
    }
}

/* Returns how many bytes it has put behind the first `size` of the commit. */
static size_t receive(struct connection *c, size_t size)
{
    ssize_t got = read(c->fd, commit + size, COMMIT_BYTES - size);
    if (got <= 0) {
        close(c->fd);
        return 0;
    }
    (void)!crc32c(0, commit + size, (size_t)got);
    requests_count(c, commit + size, (size_t)got);
    return (size_t)got;
}

static void store(int file, size_t size)
{
    static size_t position;
    size = roundup(size, PAGE);
    if (position + size > FILE_BYTES)
        position = 0;
    must(pwrite(file, commit, size, (off_t)position), "pwrite");
    must(fdatasync(file), "fdatasync");
    position += size;
}

static int listener_open(const char *port)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t)atoi(port)),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    must(bind(fd, (struct sockaddr *)&address, sizeof(address)), port);
    must(listen(fd, SOMAXCONN), "listen");
    return fd;
}

static void watch(int poller, int fd)
{
    struct connection *c = calloc(1, sizeof(*c));
    c->fd = fd;
    must(epoll_ctl(poller, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {.ptr = c}}), "epoll");
}

int main(int argc, char **argv)
{
    if (argc != 3)
        die("arguments", "PORT FILE");
    commit = aligned_alloc(2 << 20, COMMIT_BYTES);
    (void)madvise(commit, COMMIT_BYTES, MADV_HUGEPAGE);
    memset(commit, 0, COMMIT_BYTES);
    for (int i = 0; i < ANSWERS_MAX; i++)
        answers[i][3] = ANSWER_BYTES - 4;
    int file = (int)must(open(argv[2], O_RDWR | O_CREAT | O_DIRECT, 0600), argv[2]);
    for (size_t at = 0; at < FILE_BYTES; at += COMMIT_BYTES)
        store(file, COMMIT_BYTES);
    int poller = epoll_create1(0), listener = listener_open(argv[1]);
    watch(poller, listener);
    for (struct epoll_event events[EVENTS];;) {
        int count = epoll_wait(poller, events, EVENTS, -1);
        size_t size = 0;
        for (int i = 0; i < count && size < COMMIT_BYTES; i++) {
            struct connection *c = events[i].data.ptr;
            if (c->fd == listener)
                watch(poller, (int)must(accept(listener, nullptr, nullptr), "accept"));
            else
                size += receive(c, size);
        }
        if (size > 0)
            store(file, size);
        for (int i = 0; i < count; i++) {
            struct connection *c = events[i].data.ptr;
            if (c->whole > 0)
                (void)send(c->fd, answers, (size_t)c->whole * ANSWER_BYTES, MSG_NOSIGNAL);
            c->whole = 0;
        }
    }
}
