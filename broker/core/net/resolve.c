/* Passes the end of a look-up to a network thread. */
#include "broker/core/net/resolve.h"

#include <stdlib.h>

#include "coord/quorum/hosts.h"
#include "proto/base/arena.h"

struct resolve {
    struct hosts_wait wait;
    struct net_thread *thread; /* constant */
    resolve_done *done;        /* that thread only; NULL: cancelled */
    void *arg;
};

static void ended(void *arg)
{
    thread_assert(&NET);
    struct resolve *r = arg;
    if (r->done != nullptr)
        r->done(r->arg, r->wait.error);
    free(r);
}

static void wake(void *arg)
{
    struct resolve *r = arg;
    net_call(r->thread, ended, r);
}

struct resolve *resolve_start(struct net_thread *thread, const char *host, bool foreign,
                              resolve_done *done, void *arg)
{
    struct resolve *r = mem_alloc(sizeof(*r));
    *r = (struct resolve){{.foreign = foreign, .wake = wake, .arg = r}, thread, done, arg};
    hosts_look_up(thread->hosts, host, &r->wait);
    return r;
}

void resolve_cancel(struct resolve *r)
{
    if (r == nullptr)
        return;
    r->done = nullptr;
    if (hosts_cancel(r->thread->hosts, &r->wait))
        free(r); /* else ended() is on its way */
}
