/*
 * A load of prepared requests, which takes little of the machine from the server.
 *
 *   frames PORT CONNECTIONS WINDOW ERROR_AT WARM_UP_S SECONDS FILE
 *
 * FILE has requests with their lengths. The connections to 127.0.0.1 take them in turns, again and
 * again, and each keeps WINDOW of them in flight. An answer has its error code at the position
 * ERROR_AT, and an error ends the load. It prints the lines of wide/main.go, for requests.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "tests/bench/steps.h"

constexpr int WINDOW_MAX = 64;
constexpr int FRAMES_MAX = 1 << 16;
constexpr int STEP_US = 10; /* of the times that are counted */
constexpr int STEPS = 1 << 20;

struct connection {
    int fd;
    size_t next, done; /* its next frame, and how much of it is sent */
    int64_t sent, answered, sent_us[WINDOW_MAX];
    size_t in_size;
    uint8_t in[16 << 10];
};

static struct {
    const uint8_t *bytes;
    size_t size;
} frames[FRAMES_MAX];
static size_t frames_count, connections_count, error_at;
static int64_t window, answers, times[STEPS];

static int64_t now_us(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (int64_t)t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

static size_t frame_size(const uint8_t *at)
{
    uint32_t size;
    memcpy(&size, at, sizeof(size));
    return sizeof(size) + ntohl(size);
}

static void frames_read(const char *path)
{
    int fd = open(path, O_RDONLY);
    size_t size = (size_t)lseek(fd, 0, SEEK_END);
    const uint8_t *bytes = mmap(nullptr, size, PROT_READ, MAP_PRIVATE | MAP_POPULATE, fd, 0);
    if (bytes == MAP_FAILED)
        die(path, strerror(errno));
    for (size_t at = 0; at < size && frames_count < FRAMES_MAX; at += frame_size(bytes + at)) {
        frames[frames_count].bytes = bytes + at;
        frames[frames_count++].size = frame_size(bytes + at);
    }
}

static void requests_send(struct connection *c, int64_t at_us)
{
    while (c->sent - c->answered < window) {
        size_t size = frames[c->next].size;
        if (c->done == 0)
            c->sent_us[c->sent % WINDOW_MAX] = at_us;
        ssize_t n = send(c->fd, frames[c->next].bytes + c->done, size - c->done, MSG_DONTWAIT);
        if (n < 0 && errno != EAGAIN)
            die("send", strerror(errno));
        if (n < 0 || (c->done += (size_t)n) < size)
            return;
        c->done = 0;
        c->sent++;
        c->next = (c->next + connections_count) % frames_count;
    }
}

static void answers_take(struct connection *c, int64_t at_us)
{
    ssize_t n = read(c->fd, c->in + c->in_size, sizeof(c->in) - c->in_size);
    if (n <= 0)
        die("read", "the server is gone");
    c->in_size += (size_t)n;
    size_t at = 0;
    for (; c->in_size - at >= 4 && c->in_size - at >= frame_size(c->in + at);
         at += frame_size(c->in + at)) {
        if (c->in[at + error_at] != 0 || c->in[at + error_at + 1] != 0)
            die("answer", "it has an error");
        int64_t step = (at_us - c->sent_us[c->answered++ % WINDOW_MAX]) / STEP_US;
        times[step < STEPS ? step : STEPS - 1]++;
        answers++;
    }
    memmove(c->in, c->in + at, c->in_size -= at);
}

static void connection_open(struct connection *c, int poller, int port)
{
    struct sockaddr_in to = {.sin_family = AF_INET,
                             .sin_port = htons((uint16_t)port),
                             .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    c->fd = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(c->fd, (struct sockaddr *)&to, sizeof(to)) != 0)
        die("connect", strerror(errno));
    setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    epoll_ctl(poller, EPOLL_CTL_ADD, c->fd,
              &(struct epoll_event){EPOLLIN | EPOLLOUT | EPOLLET, {.ptr = c}});
}

static void run_for(int poller, double seconds)
{
    struct epoll_event events[256];
    for (int64_t at_us = now_us(), end_us = at_us + (int64_t)(seconds * 1e6); at_us < end_us;) {
        int count = epoll_wait(poller, events, 256, 100);
        at_us = now_us();
        for (int i = 0; i < count; i++) {
            if (events[i].events & EPOLLIN)
                answers_take(events[i].data.ptr, at_us);
            requests_send(events[i].data.ptr, at_us);
        }
    }
}

static double rank_ms(int64_t rank)
{
    int step = 0;
    while ((rank -= times[step]) >= 0)
        step++;
    return (step + 0.5) * STEP_US / 1000;
}

int main(int argc, char **argv)
{
    if (argc != 8 || (window = atoll(argv[3])) > WINDOW_MAX)
        die("arguments", "PORT CONNECTIONS WINDOW ERROR_AT WARM_UP_S SECONDS FILE");
    connections_count = (size_t)atoll(argv[2]);
    error_at = (size_t)atoll(argv[4]);
    frames_read(argv[7]);
    int poller = epoll_create1(0);
    struct connection *connections = calloc(connections_count, sizeof(*connections));
    for (size_t i = 0; i < connections_count; i++) {
        connections[i].next = i % frames_count;
        connection_open(&connections[i], poller, atoi(argv[1]));
    }
    run_for(poller, atof(argv[5]));
    memset(times, 0, sizeof(times));
    answers = 0;
    setlinebuf(stdout);
    printf("measuring\n");
    int64_t began_us = now_us();
    run_for(poller, atof(argv[6]));
    if (answers == 0)
        die("load", "no request was answered");
    printf("acknowledged %lld %f\n", (long long)answers, (double)(now_us() - began_us) / 1e6);
    printf("latency %f %f %f\n", rank_ms(answers / 2), rank_ms(answers * 99 / 100),
           rank_ms(answers - 1));
    return 0;
}
