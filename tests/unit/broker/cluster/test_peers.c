/* Connections to other brokers: their addresses, and sending one request to all of them. */
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "broker/core/cluster/peers.h"
#include "proto/frame.h"
#include "proto/messages.h"
#include "tests/unit/unit.h"

constexpr int TIMEOUT_MS = 60000; /* only a failing test waits this long */

/* A broker that answers the AwaitImage requests of one connection with `number`. If `number` is 0,
 * it closes the connection instead, like a listener that is not meant for brokers. */
struct broker {
    int listener;
    int32_t port;
    int64_t number;
    pthread_t thread;
};

static bool read_all(int fd, uint8_t *to, size_t size)
{
    for (size_t got = 0; got < size;) {
        ssize_t n = read(fd, to + got, size - got);
        if (n <= 0)
            return false;
        got += (size_t)n;
    }
    return true;
}

static bool answer_one(int fd, int64_t number)
{
    uint8_t length[4], frame[1000];
    if (!read_all(fd, length, sizeof(length)))
        return false;
    size_t size = (size_t)length[2] << 8 | length[3];
    if (size > sizeof(frame) || !read_all(fd, frame, size))
        return false;
    struct wire_reader r;
    struct request_header header;
    wire_reader_init(&r, slice_of(frame, size), nullptr);
    CHECK(request_header_decode(&r, &header) == 0 && header.api_key == API_AWAIT_IMAGE);
    if (number == 0)
        return false;
    struct await_image_response out;
    await_image_response_init(&out);
    out.applied_index = number;
    struct buffer bytes = {0};
    struct wire_writer w;
    wire_writer_init(&w, &bytes);
    CHECK(response_frame_encode(&w, &header, &out) == 0);
    bool sent = write(fd, bytes.data, bytes.size) == (ssize_t)bytes.size;
    wire_writer_deinit(&w);
    buffer_deinit(&bytes);
    return sent;
}

static void broker_run(void *arg)
{
    const struct broker *b = arg;
    int fd = accept(b->listener, nullptr, nullptr);
    while (fd >= 0 && answer_one(fd, b->number))
        ;
    if (fd >= 0)
        close(fd);
}

static void broker_start(struct broker *b, int64_t number)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(address);
    b->number = number;
    b->listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    assert_true(b->listener >= 0);
    assert_int_equal(bind(b->listener, (struct sockaddr *)&address, size), 0);
    assert_int_equal(listen(b->listener, 8), 0);
    assert_int_equal(getsockname(b->listener, (struct sockaddr *)&address, &size), 0);
    b->port = ntohs(address.sin_port);
    assert_int_equal(thread_start(&b->thread, &BACKGROUND, "broker", broker_run, b), 0);
}

/* Call it after peers_stop(), which closes the connection. */
static void broker_stop(struct broker *b)
{
    shutdown(b->listener, SHUT_RDWR); /* ends accept() */
    pthread_join(b->thread, nullptr);
    close(b->listener);
}

/* --- Asking --- */

constexpr int BROKERS = 5;

struct asked {
    struct net net;
    struct peers *peers;
    int32_t controller_port; /* 0: not known */
    struct image *img;
    int answers, dones;
    int errors[BROKERS + 1]; /* by node id; 1: not asked */
    int64_t numbers[BROKERS + 1];
    struct rest done;
};

static void answered(void *arg, int32_t node_id, int err, const void *response)
{
    struct asked *a = arg;
    const struct await_image_response *r = response;
    a->answers++;
    a->errors[node_id] = err;
    a->numbers[node_id] = err == 0 ? r->applied_index : -1;
}

static void done(void *arg)
{
    struct asked *a = arg;
    a->dones++;
    rest_end(&a->done);
}

static void ask_run(void *arg)
{
    thread_assert(&NET);
    struct asked *a = arg;
    struct await_image_request in;
    await_image_request_init(&in);
    struct peers_question question = {.api_key = API_AWAIT_IMAGE,
                                      .message = &in,
                                      .timeout_ms = TIMEOUT_MS,
                                      .except = 5,
                                      .answered = answered,
                                      .done = done,
                                      .arg = a};
    peers_ask(a->peers, &a->net.threads[0], a->img, &question);
}

static void ask(struct asked *a, struct image *img)
{
    a->img = img;
    a->answers = a->dones = 0;
    for (int i = 0; i <= BROKERS; i++)
        a->errors[i] = 1;
    rest_init(&a->done);
    net_call_wait(&a->net.threads[0], ask_run, a);
    assert_true(rest_for(&a->done, TIMEOUT_MS));
    rest_deinit(&a->done);
}

static bool controller_address(void *arg, int32_t node_id, char host[QUORUM_ADDRESS_SIZE],
                               int32_t *port)
{
    (void)node_id;
    const struct asked *a = arg;
    snprintf(host, QUORUM_ADDRESS_SIZE, "127.0.0.1");
    *port = a->controller_port;
    return a->controller_port != 0;
}

static void peers_begin(struct asked *a)
{
    *a = (struct asked){.img = nullptr};
    assert_int_equal(net_start(&a->net, 1), 0);
    a->peers = peers_start(&(struct peers_parts){.net = &a->net,
                                                 .listener = "INTERNAL",
                                                 .controller_address = controller_address,
                                                 .arg = a});
}

static void peers_end(struct asked *a)
{
    peers_stop(a->peers);
    net_stop(&a->net);
    net_free(&a->net);
    peers_free(a->peers);
}

static struct image_endpoint endpoint(const char *listener, int32_t port)
{
    return (struct image_endpoint){
        .listener = slice_from_text(listener), .host = SLICE("127.0.0.1"), .port = port};
}

TEST(the_answers_of_all_live_brokers_are_gathered)
{
    struct broker one, two;
    struct asked a;
    broker_start(&one, 11);
    broker_start(&two, 22);
    peers_begin(&a);
    struct image_endpoint first[] = {endpoint("CLIENTS", 1), endpoint("INTERNAL", one.port)};
    struct image_endpoint second = endpoint("INTERNAL", two.port);
    struct image_broker brokers[BROKERS] = {
        {.node_id = 1, .endpoints = first, .endpoints_count = 2},
        {.node_id = 2, .endpoints = &second, .endpoints_count = 1},
        {.node_id = 3, .endpoints = &second, .endpoints_count = 1, .fenced = true},
        {.node_id = 4, .endpoints = first, .endpoints_count = 1}, /* no internal address */
        {.node_id = 5, .endpoints = &second, .endpoints_count = 1}};
    struct image_broker *list[BROKERS];
    for (int i = 0; i < BROKERS; i++)
        list[i] = &brokers[i];
    struct image img = {.brokers = list, .brokers_count = BROKERS};
    for (int round = 0; round < 2; round++) { /* round 1 reuses the connections */
        ask(&a, &img);
        assert_int_equal(a.answers, 3);
        assert_int_equal(a.dones, 1);
        assert_int_equal(a.errors[1], 0);
        assert_int_equal(a.numbers[1], 11);
        assert_int_equal(a.errors[2], 0);
        assert_int_equal(a.numbers[2], 22);
        assert_int_equal(a.errors[3], 1);
        assert_int_equal(a.errors[4], -ECANCELED);
        assert_int_equal(a.errors[5], 1);
    }
    peers_end(&a);
    broker_stop(&one);
    broker_stop(&two);
}

TEST(a_broker_is_found_at_its_new_address)
{
    struct broker before, after;
    struct asked a;
    broker_start(&before, 11);
    broker_start(&after, 22);
    peers_begin(&a);
    struct image_endpoint at = endpoint("INTERNAL", before.port);
    struct image_broker broker = {.node_id = 1, .endpoints = &at, .endpoints_count = 1};
    struct image img = {.brokers = (struct image_broker *[]){&broker}, .brokers_count = 1};
    ask(&a, &img);
    assert_int_equal(a.numbers[1], 11);
    at.port = after.port;
    ask(&a, &img);
    assert_int_equal(a.numbers[1], 22);
    peers_end(&a);
    broker_stop(&before);
    broker_stop(&after);
}

TEST(a_broker_that_refuses_nodes_is_asked_at_its_controller_listener)
{
    struct broker clients_only, controller;
    struct asked a;
    broker_start(&clients_only, 0);
    broker_start(&controller, 33);
    peers_begin(&a);
    a.controller_port = controller.port;
    struct image_endpoint at = endpoint("INTERNAL", clients_only.port);
    struct image_broker broker = {.node_id = 1, .endpoints = &at, .endpoints_count = 1};
    struct image img = {.brokers = (struct image_broker *[]){&broker}, .brokers_count = 1};
    ask(&a, &img);
    assert_int_equal(a.errors[1], -ECONNRESET);
    ask(&a, &img);
    assert_int_equal(a.errors[1], 0);
    assert_int_equal(a.numbers[1], 33);
    peers_end(&a);
    broker_stop(&clients_only);
    broker_stop(&controller);
}

TEST(nobody_is_asked_after_the_stop)
{
    struct asked a;
    peers_begin(&a);
    struct image_endpoint at = endpoint("INTERNAL", 1);
    struct image_broker broker = {.node_id = 1, .endpoints = &at, .endpoints_count = 1};
    struct image img = {.brokers = (struct image_broker *[]){&broker}, .brokers_count = 1};
    peers_stop(a.peers);
    ask(&a, &img);
    assert_int_equal(a.dones, 1);
    assert_int_equal(a.errors[1], -ECANCELED);
    peers_end(&a);
}
