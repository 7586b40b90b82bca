/*
 * A benchmark load: transactions.
 *
 *   txns SECONDS < STEPS
 *
 * Each producer runs one transaction after another. A transaction is a few requests, each sent when
 * the previous one is answered. STEPS has one line per request, in order:
 *
 *   KIND PORT ERROR_AT WHO_AT NEXT_AT HEX
 *
 * HEX is the frame without its length prefix. It is sent to PORT on 127.0.0.1. ERROR_AT is the
 * offset of the error code in the response. WHO_AT is the offset of the producer id and epoch in
 * the frame. KIND p carries a batch, whose sequence and checksum are set here. KIND e ends the
 * transaction and is a producer's last line. Its response has the next producer id and epoch at
 * NEXT_AT, unless that is 0. A refused request is retried after 20 ms, as in Kafka's client.
 *
 * The output is one line: transactions per second, their p50 and p99 in ms, and the number of
 * refused requests. The first second is left out of all but the last figure.
 *
 * librdkafka is not used, because its thread spins for a millisecond before it registers a
 * partition. 20 producers would leave no core for the brokers.
 */
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/crc32c.h"

constexpr int PRODUCERS_MAX = 1000;
constexpr int STEPS_MAX = 4;
constexpr int LINE_BYTES = 8192;
constexpr int ANSWER_BYTES = 4096;
constexpr int RETRY_US = 20000;
constexpr int WARM_US = 1000000;
constexpr int TIMEOUT_US = 30000000;

/* Offsets in a batch, relative to the producer id: */
constexpr int TO_SIZE = -35;
constexpr int TO_CRC = -26;
constexpr int TO_CHECKED = -22;
constexpr int TO_SEQUENCE = 10;
constexpr int UNCHECKED = 9; /* bytes that the batch length counts and the CRC does not cover */

struct step {
    char kind;
    int fd;
    size_t error_at, who_at, next_at;
    uint8_t *frame; /* includes the length prefix */
    size_t size;
};

struct producer {
    struct step steps[STEPS_MAX];
    int count, at;
    uint32_t sequence;
    int64_t began_us, sent_us;
    int64_t again_us; /* time of the retry; 0 while a response is awaited */
    uint8_t answer[ANSWER_BYTES];
    size_t got;
};

static struct producer producers[PRODUCERS_MAX];
static struct pollfd polled[PRODUCERS_MAX];
static int producers_count;
static int64_t start_us, refused;
static int64_t *took_us;
static size_t took_count, took_room;

static int64_t now_us(void)
{
    struct timespec ts;
    clock_gettime(CLOCK_MONOTONIC, &ts);
    return (int64_t)ts.tv_sec * 1000000 + ts.tv_nsec / 1000;
}

static void die(const char *what, int number)
{
    fprintf(stderr, "txns: %s %d\n", what, number);
    exit(1);
}

static uint32_t load32(const uint8_t *bytes)
{
    uint32_t value;
    memcpy(&value, bytes, sizeof value);
    return ntohl(value);
}

static void store32(uint8_t *bytes, uint32_t value)
{
    value = htonl(value);
    memcpy(bytes, &value, sizeof value);
}

/* A producer has one connection to each node that it uses. */
static int connection(const struct producer *p, uint16_t port)
{
    struct sockaddr_in to = {.sin_family = AF_INET, .sin_port = htons(port)};
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    for (int i = 0; i < p->count; i++) {
        struct sockaddr_in peer;
        getpeername(p->steps[i].fd, (struct sockaddr *)&peer, &(socklen_t){sizeof peer});
        if (peer.sin_port == to.sin_port)
            return p->steps[i].fd;
    }
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (fd < 0 || connect(fd, (struct sockaddr *)&to, sizeof to) < 0)
        die("cannot connect to port", port);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    return fd;
}

static void steps_read(void)
{
    static char hex[LINE_BYTES];
    struct step s;
    int port;
    while (scanf(" %c %d %zu %zu %zu %8191s", &s.kind, &port, &s.error_at, &s.who_at, &s.next_at,
                 hex) == 6) {
        struct producer *p = &producers[producers_count];
        s.size = strlen(hex) / 2 + 4;
        s.frame = malloc(s.size);
        store32(s.frame, (uint32_t)s.size - 4);
        for (size_t i = 4; i < s.size; i++)
            sscanf(hex + 2 * (i - 4), "%2hhx", &s.frame[i]);
        s.fd = connection(p, (uint16_t)port);
        p->steps[p->count++] = s;
        if (s.kind == 'e')
            producers_count++;
        if (p->count > STEPS_MAX || producers_count == PRODUCERS_MAX)
            die("too many steps of producer", producers_count);
    }
}

static void step_send(struct producer *p)
{
    struct step *s = &p->steps[p->at];
    uint8_t *who = s->frame + 4 + s->who_at;
    if (s->kind == 'p') {
        store32(who + TO_SEQUENCE, p->sequence);
        store32(who + TO_CRC, crc32c(0, who + TO_CHECKED, load32(who + TO_SIZE) - UNCHECKED));
    }
    p->sent_us = now_us();
    if (p->at == 0 && p->again_us == 0)
        p->began_us = p->sent_us;
    p->again_us = 0;
    p->got = 0;
    polled[p - producers] = (struct pollfd){.fd = s->fd, .events = POLLIN};
    if (write(s->fd, s->frame, s->size) != (ssize_t)s->size)
        die("cannot send, step", p->at);
}

static void ended(struct producer *p, const struct step *end)
{
    p->sequence++;
    if (end->next_at != 0) {
        p->sequence = 0; /* a new epoch starts at sequence 0 */
        for (int i = 0; i < p->count; i++)
            memcpy(p->steps[i].frame + 4 + p->steps[i].who_at, p->answer + 4 + end->next_at, 10);
    }
    if (p->began_us - start_us < WARM_US)
        return;
    if (took_count == took_room)
        took_us = realloc(took_us, (took_room = 2 * took_room + 1024) * sizeof *took_us);
    took_us[took_count++] = now_us() - p->began_us;
}

static void answer_take(struct producer *p)
{
    const struct step *s = &p->steps[p->at];
    ssize_t n = read(s->fd, p->answer + p->got, sizeof p->answer - p->got);
    if (n <= 0)
        die("no answer, step", p->at);
    p->got += (size_t)n;
    if (p->got < 4 || p->got < 4 + load32(p->answer))
        return;
    if (p->answer[4 + s->error_at] != 0 || p->answer[5 + s->error_at] != 0) {
        refused++;
        p->again_us = now_us() + RETRY_US;
        polled[p - producers].fd = -1;
        return;
    }
    if (s->kind == 'e')
        ended(p, s);
    p->at = (p->at + 1) % p->count;
    step_send(p);
}

static void turn(void)
{
    int64_t next_us = now_us() + 100000;
    for (int i = 0; i < producers_count; i++)
        if (producers[i].again_us != 0 && producers[i].again_us < next_us)
            next_us = producers[i].again_us;
    int64_t left_us = next_us - now_us();
    int ready = poll(polled, (nfds_t)producers_count, left_us > 0 ? (int)(left_us / 1000) + 1 : 0);
    for (int i = 0; i < producers_count; i++) {
        struct producer *p = &producers[i];
        if (ready > 0 && polled[i].fd >= 0 && polled[i].revents != 0)
            answer_take(p);
        else if (p->again_us != 0 && p->again_us <= now_us())
            step_send(p);
        else if (p->again_us == 0 && now_us() - p->sent_us > TIMEOUT_US)
            die("no answer for 30 s, step", p->at);
    }
}

static int compare(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

int main(int argc, char **argv)
{
    int64_t seconds = argc == 2 ? atoll(argv[1]) : 0;
    steps_read();
    if (seconds <= 0 || producers_count == 0)
        return 1;
    start_us = now_us();
    for (int i = 0; i < producers_count; i++)
        step_send(&producers[i]);
    while (now_us() - start_us < WARM_US + seconds * 1000000)
        turn();
    qsort(took_us, took_count, sizeof *took_us, compare);
    printf("%.0f %.2f %.2f %lld\n", (double)took_count / (double)seconds,
           took_count ? (double)took_us[(took_count - 1) / 2] / 1000 : 0.0,
           took_count ? (double)took_us[(took_count - 1) * 99 / 100] / 1000 : 0.0,
           (long long)refused);
    return 0;
}
