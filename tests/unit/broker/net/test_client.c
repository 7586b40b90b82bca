/* The timeout of a request to another broker measures silence. The test is that broker. */
#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "broker/core/net/client.h"
#include "proto/frame.h"
#include "proto/messages.h"
#include "proto/wire.h"
#include "tests/unit/unit.h"

/* A transfer takes longer than the timeout, and its pauses are far shorter. */
constexpr int TIMEOUT_MS = 1500;
constexpr int PIECES = 40;
constexpr int PAUSE_MS = 50;
constexpr int PIECE = 8192;

struct line {
    struct net net;
    struct client *client;
    int listener, fd;
    size_t request_bytes;
    int answers, err; /* of the first request */
    struct rest done;
};

static void answered(void *arg, int err, const void *response)
{
    struct line *l = arg;
    (void)response;
    if (l->answers++ > 0)
        return;
    l->err = err;
    rest_end(&l->done);
}

static void send_run(void *arg)
{
    thread_assert(&NET);
    struct line *l = arg;
    struct submit_commands_request in;
    submit_commands_request_init(&in);
    uint8_t *bytes = mem_zalloc(l->request_bytes);
    in.commands = &(struct submit_commands_command){.bytes = slice_of(bytes, l->request_bytes)};
    in.commands_count = 1;
    client_send(l->client, API_SUBMIT_COMMANDS, 0, &in, TIMEOUT_MS, answered, l);
    free(bytes);
}

static void open_run(void *arg)
{
    thread_assert(&NET);
    struct line *l = arg;
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t size = sizeof(address);
    l->listener = socket(AF_INET, SOCK_STREAM, 0);
    CHECK(setsockopt(l->listener, SOL_SOCKET, SO_RCVBUF, &(int){PIECE}, sizeof(int)) == 0);
    CHECK(bind(l->listener, (struct sockaddr *)&address, size) == 0 && listen(l->listener, 1) == 0);
    CHECK(getsockname(l->listener, (struct sockaddr *)&address, &size) == 0);
    l->client =
        client_new(&l->net.threads[0], "127.0.0.1", ntohs(address.sin_port), nullptr, "test");
    send_run(l);
}

static void close_run(void *arg)
{
    thread_assert(&NET);
    client_free(((struct line *)arg)->client);
}

static void line_open(struct line *l, size_t request_bytes)
{
    *l = (struct line){.request_bytes = request_bytes};
    rest_init(&l->done);
    assert_int_equal(net_start(&l->net, 1), 0);
    net_call_wait(&l->net.threads[0], open_run, l);
    l->fd = accept(l->listener, nullptr, nullptr);
}

/* Returns how the request has ended. */
static int line_close(struct line *l)
{
    assert_true(rest_for(&l->done, 60000));
    net_call_wait(&l->net.threads[0], close_run, l);
    net_stop(&l->net);
    net_free(&l->net);
    rest_deinit(&l->done);
    close(l->fd);
    close(l->listener);
    return l->err;
}

/* Reads the request in pieces, and writes a successful answer with its length to `out`. */
static size_t request_read(struct line *l, uint8_t out[PIECE])
{
    uint8_t head[12], piece[PIECE];
    assert_int_equal(recv(l->fd, head, sizeof(head), MSG_WAITALL), sizeof(head));
    for (size_t left = wire_load(head, 4) - 8; left > 0; usleep(PAUSE_MS * 1000)) {
        ssize_t n = recv(l->fd, piece, MIN(left, sizeof(piece)), MSG_WAITALL);
        assert_true(n > 0);
        left -= (size_t)n;
    }
    struct submit_commands_response response;
    struct request_header header = {.api_key = API_SUBMIT_COMMANDS,
                                    .correlation_id = (int32_t)wire_load(head + 8, 4)};
    struct buffer frame = {0};
    struct wire_writer w;
    submit_commands_response_init(&response);
    wire_writer_init(&w, &frame);
    assert_int_equal(response_frame_encode(&w, &header, &response), 0);
    wire_writer_deinit(&w);
    size_t size = frame.size;
    memcpy(out, frame.data, size);
    buffer_deinit(&frame);
    return size;
}

TEST(an_answer_may_take_any_time_while_its_bytes_arrive)
{
    struct line l;
    uint8_t answer[PIECE];
    line_open(&l, 1);
    size_t size = request_read(&l, answer);
    for (size_t i = 0; i < size; i++) {
        usleep((useconds_t)(PIECES * PAUSE_MS * 1000 / size));
        assert_int_equal(send(l.fd, answer + i, 1, MSG_NOSIGNAL), 1);
    }
    assert_int_equal(line_close(&l), 0);
}

TEST(so_may_a_request)
{
    struct line l;
    uint8_t answer[PIECE];
    line_open(&l, PIECES * PIECE);
    size_t size = request_read(&l, answer);
    assert_int_equal(send(l.fd, answer, size, MSG_NOSIGNAL), size);
    assert_int_equal(line_close(&l), 0);
}

/* The peer's machine takes each of them, but its process reads none. */
TEST(later_requests_are_no_sign_of_life)
{
    struct line l;
    line_open(&l, 1);
    for (int sent = 0; !rest_for(&l.done, PAUSE_MS); sent++) {
        assert_true(sent < PIECES);
        net_call_wait(&l.net.threads[0], send_run, &l);
    }
    assert_int_equal(line_close(&l), -ETIMEDOUT);
}
