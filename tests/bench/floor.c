/*
 * The floor: the least that three replicas and acks=all cost on this machine.
 *
 *   floor synced|cached PARTITIONS RUN FILE PORT [FOLLOWER_PORT FOLLOWER_PORT]      a server
 *   floor ADDRESSES NAME COUNT BATCH WINDOW RATE                          the load (steps.h)
 *
 * The leader passes the bytes that arrive on to two followers, and appends them to its file. Each
 * follower appends them to its own, and says how many it has. The leader tells the client how many
 * all three have. With `synced`, bytes count after an fdatasync, which covers all that came since
 * the last one. When the client has closed its side, the leader sends its file back.
 *
 * With several partitions, their files take turns: each gets RUN records. They are never synced.
 * FILE is then a journal that is written in a circle and synced, and nothing can be read back.
 *
 * There is no protocol, checksum or index. What a broker costs above this is its own.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "tests/bench/steps.h"

constexpr int JOURNAL_BYTES = 64 << 20;

static char piece[256 << 10]; /* received and passed on at a time; it fits the processor's cache */

static ssize_t must(ssize_t result, const char *what)
{
    if (result < 0)
        die(what, strerror(errno));
    return result;
}

static void write_all(int fd, const void *data, size_t size)
{
    for (size_t done = 0; done < size;)
        done += (size_t)must(write(fd, (const char *)data + done, size - done), "write");
}

static int socket_open(const char *port, bool listens)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t)atoi(port)),
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    int fd = socket(AF_INET, SOCK_STREAM, 0), on = 1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
    must((listens ? bind : connect)(fd, (struct sockaddr *)&address, sizeof(address)), port);
    if (listens)
        must(listen(fd, 1), "listen");
    return fd;
}

/* Returns the latest byte count that a server has sent. Loopback never splits a count. */
static int64_t count_read(int fd)
{
    int64_t counts[512];
    ssize_t size = must(read(fd, counts, sizeof(counts)), "read");
    if (size == 0 || size % 8 != 0)
        die("floor", "a server is gone");
    return counts[size / 8 - 1];
}

/* --- A server --- */

struct server {
    struct pollfd sockets[3]; /* the client (or the leader), then the followers */
    int count;                /* of sockets */
    int file;
    int *partitions; /* their files; NULL if there is only one */
    int64_t partition_count, run_bytes;
    bool synced;
    pthread_mutex_t lock;
    pthread_cond_t more;
    int64_t written, told; /* guarded by lock */
    int64_t has[3];        /* guarded by lock; bytes stored here, and at each follower */
};

static void note(struct server *s, int replica, int64_t bytes)
{
    pthread_mutex_lock(&s->lock);
    s->has[replica] = bytes;
    for (int i = 0; i < s->count; i++)
        bytes = MIN(bytes, s->has[i]);
    if (bytes > s->told)
        write_all(s->sockets[0].fd, &bytes, sizeof(bytes));
    s->told = bytes;
    pthread_mutex_unlock(&s->lock);
}

static void *sync_all(void *arg)
{
    for (struct server *s = arg;;) {
        pthread_mutex_lock(&s->lock);
        while (s->written == s->has[0])
            pthread_cond_wait(&s->more, &s->lock);
        int64_t written = s->written;
        pthread_mutex_unlock(&s->lock);
        must(fdatasync(s->file), "fdatasync");
        note(s, 0, written);
    }
    return nullptr;
}

static void store(struct server *s, int64_t size)
{
    if (s->partitions == nullptr || s->synced)
        write_all(s->file, piece, (size_t)size);
    if (s->partitions == nullptr)
        return;
    if (s->synced && (s->written + size) / JOURNAL_BYTES > s->written / JOURNAL_BYTES)
        must(lseek(s->file, 0, SEEK_SET), "lseek");
    for (int64_t done = 0, part; done < size; done += part) {
        int64_t at = s->written + done;
        part = MIN(size - done, s->run_bytes - at % s->run_bytes);
        write_all(s->partitions[at / s->run_bytes % s->partition_count], piece + done,
                  (size_t)part);
    }
}

/* The journal is written once before the load, so that a sync has no new blocks to record. */
static void partitions_open(struct server *s, const char *name)
{
    s->partitions = calloc((size_t)s->partition_count, sizeof(int));
    for (int i = 0; i < s->partition_count; i++) {
        char path[4096];
        snprintf(path, sizeof(path), "%s-%d", name, i);
        s->partitions[i] = (int)must(open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600), path);
    }
    for (int at = 0; s->synced && at < JOURNAL_BYTES; at += 4096)
        must(pwrite(s->file, piece, 4096, at), "pwrite");
    must(fdatasync(s->file), "fdatasync");
}

/* Reads what has arrived, forwards it and appends it. Returns false at the end of the input. */
static bool take(struct server *s)
{
    ssize_t size = must(read(s->sockets[0].fd, piece, sizeof(piece)), "read");
    for (int i = 1; i < s->count; i++)
        write_all(s->sockets[i].fd, piece, (size_t)size);
    store(s, size);
    pthread_mutex_lock(&s->lock);
    s->written += size;
    pthread_mutex_unlock(&s->lock);
    if (s->synced)
        pthread_cond_signal(&s->more);
    else
        note(s, 0, s->written);
    return size > 0;
}

[[noreturn]] static void serve(int argc, char **argv)
{
    struct server s = {.count = argc - 5,
                       .file = (int)must(open(argv[4], O_RDWR | O_CREAT | O_TRUNC, 0600), argv[4]),
                       .partition_count = atoll(argv[2]),
                       .run_bytes = atoll(argv[3]) * RECORD_BYTES,
                       .synced = strcmp(argv[1], "synced") == 0,
                       .lock = PTHREAD_MUTEX_INITIALIZER,
                       .more = PTHREAD_COND_INITIALIZER};
    if (s.partition_count > 1)
        partitions_open(&s, argv[4]);
    for (int i = 0; i < s.count; i++)
        s.sockets[i] = (struct pollfd){socket_open(argv[5 + i], i == 0), POLLIN, POLLIN};
    s.sockets[0].fd = (int)must(accept(s.sockets[0].fd, nullptr, nullptr), "accept");
    signal(SIGPIPE, SIG_IGN);
    pthread_t thread;
    if (s.synced)
        pthread_create(&thread, nullptr, sync_all, &s);
    do {
        if (s.count > 1)
            must(poll(s.sockets, (nfds_t)s.count, -1), "poll");
        for (int i = 1; i < s.count; i++)
            if (s.sockets[i].revents != 0)
                note(&s, i, count_read(s.sockets[i].fd));
    } while (s.sockets[0].revents == 0 || take(&s));
    for (off_t at = 0; at < s.written && sendfile(s.sockets[0].fd, s.file, &at, 1 << 20) > 0;)
        continue;
    for (;;)
        pause(); /* the caller still reads this process's CPU time */
}

/* --- The load --- */

static int leader;
static char *batch;

static void load_open(const struct load *load)
{
    leader = socket_open(load->addresses + strcspn(load->addresses, ":") + 1, false);
    batch = malloc((size_t)load->batch * RECORD_BYTES);
    for (int64_t i = 0; i < load->batch * RECORD_BYTES; i++)
        batch[i] = (char)rand();
}

static void load_send(const struct load *load)
{
    write_all(leader, batch, (size_t)load->batch * RECORD_BYTES);
}

static void load_await(const struct load *load)
{
    static int64_t awaited, acknowledged;
    for (awaited += load->batch * RECORD_BYTES; acknowledged < awaited;)
        acknowledged = count_read(leader);
}

static void load_consume(const struct load *load)
{
    shutdown(leader, SHUT_WR);
    for (int64_t left = load->count * RECORD_BYTES, size; left > 0; left -= size)
        if ((size = must(read(leader, piece, sizeof(piece)), "read")) == 0)
            die("floor", "the leader is gone");
}

int main(int argc, char **argv)
{
    if (argc == 6 || argc == 8)
        serve(argc, argv);
    return steps_run(&(struct system){load_open, load_send, load_await, load_consume}, argc, argv);
}
