/* The HTTP client, against a server on loopback that answers one request. */
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "broker/core/net/web.h"
#include "proto/base/work_queue.h"
#include "tests/unit/unit.h"

#define OK "HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhello"

static struct {
    int fd;
    char url[64], heard[1024];
    const char *last, *answer; /* the request ends with `last` */
} server;

static void listen_for(const char *last, const char *answer)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof(at);
    server = (typeof(server)){socket(AF_INET, SOCK_STREAM, 0), .last = last, .answer = answer};
    CHECK(bind(server.fd, (struct sockaddr *)&at, size) == 0 && listen(server.fd, 1) == 0);
    CHECK(getsockname(server.fd, (struct sockaddr *)&at, &size) == 0);
    snprintf(server.url, sizeof(server.url), "http://127.0.0.1:%d/", ntohs(at.sin_port));
}

static void serve(void *arg)
{
    (void)arg;
    int fd = accept(server.fd, nullptr, nullptr);
    for (size_t i = 0; strstr(server.heard, server.last) == nullptr; i++)
        CHECK(i + 1 < sizeof(server.heard) && read(fd, server.heard + i, 1) == 1);
    CHECK(write(fd, server.answer, strlen(server.answer)) > 0);
    close(fd);
}

static struct web_answer ask(const char *proxy, struct web_request request)
{
    const char *why;
    struct web *w = web_new(&(struct web_settings){.proxy = proxy}, &why);
    if (w == nullptr) {
        printf("skipped: %s\n", why);
        skip();
    }
    struct work_queue *q = work_queue_new("server", 1);
    work_queue_add(q, serve, nullptr);
    request.url = server.url;
    struct web_answer a = web_ask(w, &request);
    work_queue_free(q);
    web_free(w);
    close(server.fd);
    buffer_deinit(&a.body);
    return a;
}

/* A proxy gets the whole URL in the first line. */
TEST(only_the_settings_choose_a_proxy)
{
    listen_for("\r\n\r\n", OK);
    setenv("http_proxy", server.url, 1);
    assert_int_equal(ask(nullptr, (struct web_request){.method = "GET"}).status, 200);
    assert_non_null(strstr(server.heard, "GET / "));
    unsetenv("http_proxy");
    listen_for("\r\n\r\n", OK);
    setenv("no_proxy", "*", 1);
    assert_int_equal(ask(server.url, (struct web_request){.method = "GET"}).status, 200);
    assert_non_null(strstr(server.heard, "GET http://"));
}

TEST(a_form_has_its_type_its_size_and_the_login)
{
    listen_for("a=1", OK);
    ask(nullptr, (struct web_request){
                     .method = "POST", .form = slice_of("a=1&b", 3), .user = "u", .password = "p"});
    assert_non_null(strstr(server.heard, "Content-Type: application/x-www-form-urlencoded\r"));
    assert_non_null(strstr(server.heard, "Content-Length: 3\r"));
    assert_non_null(strstr(server.heard, "Authorization: Basic dTpw\r"));
}

TEST(a_redirect_is_not_followed_by_default)
{
    listen_for("\r\n\r\n", "HTTP/1.1 302 Found\r\nlocation: /a\r\ncontent-length: 0\r\n\r\n");
    assert_int_equal(ask(nullptr, (struct web_request){.method = "GET"}).status, 302);
}

TEST(an_answer_over_the_limit_has_no_status)
{
    for (size_t most = 4; most <= 5; most++) {
        listen_for("\r\n\r\n", OK);
        struct web_answer a =
            ask(nullptr, (struct web_request){.method = "GET", .answer_bytes_max = most});
        assert_int_equal(a.too_large, most == 4);
        assert_int_equal(a.status, most == 4 ? 0 : 200);
    }
}
