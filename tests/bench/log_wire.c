/*
 * A client that only sends or receives batches, as fast as one connection allows.
 *
 *   bench_log_wire produce PORT TOPIC PARTITIONS BATCHES KIB   sends BATCHES to each partition with
 *                                                              acks=1, and retries refused ones
 *   bench_log_wire fetch PORT TOPIC MIB FILE                   reads partition 0 in a loop, and
 *                                                              FILE by plain sendfile to compare
 */
#include <arpa/inet.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/errors.h"
#include "proto/frame.h"
#include "proto/messages.h"
#include "proto/records.h"

constexpr int PRODUCE_VERSION = 7;
constexpr int FETCH_VERSION = 11;
constexpr int PIECE = 1024 * 1024;
constexpr int IN_FLIGHT = 32;
constexpr int RETRY_US = 2000;
constexpr int ROUNDS = 3;

static int connect_to(int port)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons((uint16_t)port),
                                  .sin_addr = {htonl(INADDR_LOOPBACK)}};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    CHECK(fd >= 0 && connect(fd, (struct sockaddr *)&address, sizeof(address)) == 0);
    return fd;
}

static void write_all(int fd, const uint8_t *data, size_t size)
{
    while (size > 0) {
        ssize_t n = write(fd, data, size);
        CHECK(n > 0);
        data += n;
        size -= (size_t)n;
    }
}

static void read_all(int fd, uint8_t *data, size_t size)
{
    while (size > 0) {
        ssize_t n = read(fd, data, size);
        CHECK(n > 0);
        data += n;
        size -= (size_t)n;
    }
}

static void ask(int fd, int16_t key, int16_t version, const void *message, struct buffer *bytes)
{
    struct request_header header = {
        .api_key = key, .api_version = version, .client_id = SLICE("bench")};
    struct wire_writer w;
    buffer_clear(bytes);
    wire_writer_init(&w, bytes);
    request_frame_encode(&w, &header, message);
    wire_writer_deinit(&w);
    write_all(fd, bytes->data, bytes->size);
}

static struct slice answer(int fd, struct buffer *bytes)
{
    uint8_t head[4];
    read_all(fd, head, sizeof(head));
    size_t size = wire_load(head, 4);
    buffer_clear(bytes);
    read_all(fd, buffer_reserve(bytes, size), size);
    bytes->size = size;
    return slice_of(bytes->data + 4, size - 4); /* skips the correlation id */
}

/* --- Produce --- */

struct producing {
    int fd;
    struct slice topic;
    struct buffer batch, request, response;
};

static void send_to(struct producing *p, int32_t partition)
{
    struct produce_partition data = {.index = partition, .records = buffer_slice(&p->batch)};
    struct produce_topic topic = {
        .name = p->topic, .partition_data = &data, .partition_data_count = 1};
    struct produce_request in;
    produce_request_init(&in);
    in.acks = 1;
    in.timeout_ms = 30000;
    in.topic_data = &topic;
    in.topic_data_count = 1;
    ask(p->fd, API_PRODUCE, PRODUCE_VERSION, &in, &p->request);
}

static enum error_code await_answer(struct producing *p)
{
    struct arena arena;
    struct wire_reader r;
    struct produce_response out;
    arena_init(&arena, 0);
    wire_reader_init(&r, answer(p->fd, &p->response), &arena);
    CHECK(produce_response_decode(&r, PRODUCE_VERSION, &out) == 0);
    enum error_code err = (enum error_code)out.responses[0].partition_responses[0].error_code;
    arena_deinit(&arena);
    return err;
}

static void produce(int port, const char *topic, int partitions, int batches, int kib)
{
    struct producing p = {.fd = connect_to(port), .topic = slice_from_text(topic)};
    struct batch_builder b;
    char value[1000];
    memset(value, 'v', sizeof(value));
    batch_builder_init(&b);
    for (int i = 0; i < kib; i++)
        batch_builder_append(&b, clock_wall_ms(), SLICE_NULL, slice_of(value, sizeof(value)),
                             SLICE_NULL, 0);
    CHECK(batch_builder_finish(&b, CODEC_NONE, CODEC_LEVEL_DEFAULT, &p.batch) == 0);
    batch_builder_deinit(&b);
    int64_t count = (int64_t)partitions * batches, sent = 0;
    for (int64_t done = 0; done < count;) {
        for (; sent < count && sent < done + IN_FLIGHT; sent++)
            send_to(&p, (int32_t)(sent % partitions));
        if (await_answer(&p) == ERR_NONE) {
            done++;
            continue;
        }
        for (int64_t i = done + 1; i < sent; i++)
            (void)await_answer(&p);
        sent = done; /* the partition is not ready: resend from the refused batch */
        usleep(RETRY_US);
    }
    close(p.fd);
}

/* --- Fetch --- */

static int64_t next_offset(struct slice records)
{
    struct slice batch;
    struct batch_header h = {0};
    while (batch_next(&records, &batch, &h) > 0)
        continue;
    return batch_next_offset(&h);
}

static double fetch(int port, const char *name, int64_t bytes)
{
    int fd = connect_to(port);
    struct buffer request = {0}, response = {0};
    struct fetch_partition partition;
    struct fetch_topic topic = {
        .topic = slice_from_text(name), .partitions = &partition, .partitions_count = 1};
    struct fetch_request in;
    fetch_request_init(&in);
    fetch_partition_init(&partition);
    partition.partition_max_bytes = in.max_bytes = PIECE;
    in.min_bytes = 1;
    in.rack_id = SLICE("");
    in.topics = &topic;
    in.topics_count = 1;
    int64_t started_us = clock_monotonic_us(), got = 0;
    while (got < bytes) {
        struct arena arena;
        struct wire_reader r;
        struct fetch_response out;
        ask(fd, API_FETCH, FETCH_VERSION, &in, &request);
        arena_init(&arena, 0);
        wire_reader_init(&r, answer(fd, &response), &arena);
        CHECK(fetch_response_decode(&r, FETCH_VERSION, &out) == 0 && out.responses_count == 1);
        struct slice records = out.responses[0].partitions[0].records.bytes;
        partition.fetch_offset = records.size > 0 ? next_offset(records) : 0;
        got += (int64_t)records.size;
        arena_deinit(&arena);
    }
    close(fd);
    buffer_deinit(&request);
    buffer_deinit(&response);
    return (double)got / (double)(clock_monotonic_us() - started_us);
}

struct sender {
    int listener;
    int file;
    off_t size;
};

/* Sends one piece of the file for each byte that it receives. */
static void *send_pieces(void *arg)
{
    const struct sender *s = arg;
    int fd = accept(s->listener, nullptr, nullptr);
    char byte;
    off_t at = 0;
    while (read(fd, &byte, 1) == 1) {
        if (at + PIECE > s->size)
            at = 0;
        for (size_t left = PIECE; left > 0;) {
            ssize_t n = sendfile(fd, s->file, &at, left);
            CHECK(n > 0);
            left -= (size_t)n;
        }
    }
    close(fd);
    return nullptr;
}

static double fetch_plainly(const char *path, int64_t bytes)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(address);
    struct stat file;
    struct sender s = {.listener = socket(AF_INET, SOCK_STREAM, 0), .file = open(path, O_RDONLY)};
    pthread_t thread;
    uint8_t *piece = mem_alloc(PIECE);
    CHECK(s.file >= 0 && fstat(s.file, &file) == 0 && file.st_size >= PIECE);
    s.size = file.st_size;
    CHECK(bind(s.listener, (struct sockaddr *)&address, size) == 0 && listen(s.listener, 1) == 0);
    CHECK(getsockname(s.listener, (struct sockaddr *)&address, &size) == 0);
    CHECK(pthread_create(&thread, nullptr, send_pieces, &s) == 0);
    int fd = connect_to(ntohs(address.sin_port));
    int64_t started_us = clock_monotonic_us(), got = 0;
    for (; got < bytes; got += PIECE) {
        write_all(fd, piece, 1);
        read_all(fd, piece, PIECE);
    }
    double rate = (double)got / (double)(clock_monotonic_us() - started_us);
    close(fd);
    pthread_join(thread, nullptr);
    close(s.file);
    close(s.listener);
    free(piece);
    return rate;
}

int main(int argc, char **argv)
{
    if (argc == 7 && strcmp(argv[1], "produce") == 0) {
        produce(atoi(argv[2]), argv[3], atoi(argv[4]), atoi(argv[5]), atoi(argv[6]));
        return 0;
    }
    if (argc != 6 || strcmp(argv[1], "fetch") != 0)
        return 2;
    int64_t bytes = atoi(argv[4]) * (int64_t)PIECE;
    double plain = 0, ours = 0;
    for (int i = 0; i < ROUNDS; i++) { /* alternate, and keep the best rate of each */
        plain = MAX(plain, fetch_plainly(argv[5], bytes));
        ours = MAX(ours, fetch(atoi(argv[2]), argv[3], bytes));
    }
    printf("sendfile_mb_s %.0f\nfetch_mb_s %.0f\n", plain, ours);
    return 0;
}
