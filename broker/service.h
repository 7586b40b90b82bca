/*
 * What the service manager is told (systemd, `Type=notify`): one datagram to $NOTIFY_SOCKET for
 * each piece of news. Without that variable nothing is sent.
 */
#pragma once

#include <stddef.h>
#include <stdint.h>

void service_tell(const char *news);

/* The state of a slow start. All zero at first. */
struct service_start {
    int64_t began_ms;
    int64_t told_ms;
    bool ready;
};

/* Decides what to tell at `now_ms` while a node does not serve yet. Returns false for nothing, else
 * fills `news`. Loading the logs after a crash may take longer than the manager's limit, so the
 * limit is extended. A node that waits for other nodes only counts as ready after some seconds:
 * otherwise a tool that starts three machines one after the other would wait for ever. */
bool service_start_news(struct service_start *s, int64_t now_ms, int logs_left, bool loading,
                        char *news, size_t size);

/* Feeds the manager's watchdog (WatchdogSec=) as long as all network threads answer. Threads that
 * wait for a disk are not asked, because a restart does not make a disk faster. All zero at first,
 * and it lives as long as the threads. */
struct service_watch {
    _Atomic int unanswered;
    int64_t asked_ms;
};

struct net;
/* Returns how often service_watch() has to be called; 0 if there is no watchdog. */
int64_t service_watch_interval_ms(void);
void service_watch(struct service_watch *w, struct net *net, int64_t now_ms);
