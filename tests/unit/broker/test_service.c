/* What systemd is told while a node starts. */
#include "broker/service.h"
#include "tests/unit/unit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

TEST(news_reach_the_socket_that_the_manager_names)
{
    for (int abstract = 0; abstract < 2; abstract++) {
        char folder[] = "/tmp/millrace-service-XXXXXX";
        assert_non_null(mkdtemp(folder));
        struct sockaddr_un at = {.sun_family = AF_UNIX};
        char name[64];
        snprintf(name, sizeof(name), "%s/notify", folder);
        memcpy(at.sun_path, name, sizeof(name));
        if (abstract) {
            at.sun_path[0] = '\0';
            name[0] = '@';
        }
        int fd = socket(AF_UNIX, SOCK_DGRAM, 0);
        socklen_t length = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + strlen(name));
        assert_int_equal(bind(fd, (struct sockaddr *)&at, length), 0);
        setenv("NOTIFY_SOCKET", name, 1);
        service_tell("READY=1");
        char got[32] = "";
        assert_int_equal(recv(fd, got, sizeof(got) - 1, MSG_DONTWAIT), 7);
        assert_string_equal(got, "READY=1");
        close(fd);
        if (!abstract)
            unlink(name);
        rmdir(folder);
    }
    unsetenv("NOTIFY_SOCKET");
    service_tell("READY=1"); /* without a socket this does nothing */
}

TEST(loading_extends_the_limit_until_the_logs_are_there)
{
    struct service_start s = {0};
    char news[128];
    assert_false(service_start_news(&s, 1000, 0, true, news, sizeof(news)));
    assert_false(service_start_news(&s, 5999, 3, true, news, sizeof(news)));
    assert_true(service_start_news(&s, 6000, 4, true, news, sizeof(news)));
    assert_string_equal(news, "EXTEND_TIMEOUT_USEC=30000000\nSTATUS=loading logs, 4 left");
    assert_false(service_start_news(&s, 6001, 5, false, news, sizeof(news)));
    assert_true(service_start_news(&s, 11000, 9, false, news, sizeof(news)));
    assert_string_equal(news, "READY=1\nSTATUS=waiting for the other nodes");
    assert_false(service_start_news(&s, 90000, 9, false, news, sizeof(news)));
}
