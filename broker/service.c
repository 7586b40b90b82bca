/* The protocol of sd_notify(3), without its library. */
#include "broker/service.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "broker/core/net/net.h"
#include "proto/base/logging.h"

constexpr int NEWS_INTERVAL_MS = 5000;
constexpr int FEEDS_PER_LIMIT = 6;

void service_tell(const char *news)
{
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un to = {.sun_family = AF_UNIX};
    size_t size = path != nullptr ? strlen(path) : 0;
    if (size < 2 || size >= sizeof(to.sun_path))
        return;
    memcpy(to.sun_path, path, size);
    if (*path == '@') /* an abstract socket */
        to.sun_path[0] = '\0';
    int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return;
    socklen_t length = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + size);
    if (sendto(fd, news, strlen(news), MSG_NOSIGNAL, (const struct sockaddr *)&to, length) < 0)
        LOG_WARN("the service manager cannot be told", "socket=\"%s\" news=\"%s\"", path, news);
    close(fd);
}

bool service_start_news(struct service_start *s, int64_t now_ms, int logs_left, bool loading,
                        char *news, size_t size)
{
    if (s->began_ms == 0)
        s->began_ms = s->told_ms = now_ms;
    if (s->ready || now_ms - s->told_ms < NEWS_INTERVAL_MS)
        return false;
    s->told_ms = now_ms;
    s->ready = !loading;
    if (loading)
        snprintf(news, size, "EXTEND_TIMEOUT_USEC=%d000000\nSTATUS=loading logs, %d left",
                 6 * NEWS_INTERVAL_MS / 1000, logs_left);
    else
        snprintf(news, size, "READY=1\nSTATUS=waiting for the other nodes");
    return true;
}

int64_t service_watch_interval_ms(void)
{
    const char *limit_us = getenv("WATCHDOG_USEC");
    return limit_us != nullptr ? MAX(strtoll(limit_us, nullptr, 10), 0) / 1000 / FEEDS_PER_LIMIT
                               : 0;
}

static void answer(void *arg)
{
    struct service_watch *w = arg;
    w->unanswered--;
}

void service_watch(struct service_watch *w, struct net *net, int64_t now_ms)
{
    int64_t interval_ms = service_watch_interval_ms();
    if (interval_ms == 0 || now_ms - w->asked_ms < interval_ms || w->unanswered > 0)
        return;
    service_tell("WATCHDOG=1");
    int count = net->count;
    w->asked_ms = now_ms;
    w->unanswered = count;
    for (int i = 0; i < count; i++)
        net_call(&net->threads[i], answer, w);
}
