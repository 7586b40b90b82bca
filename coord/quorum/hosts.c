/* Looks up host names, and keeps their addresses. */
#include "coord/quorum/hosts.h"

#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/arena.h"
#include "proto/base/clock.h"
#include "proto/base/thread.h"

constexpr int NAMES_MAX = 1024;
constexpr int PORTS_MAX = 64; /* of one name, that have a preferred address */
constexpr int SLOW_MS = 1000; /* a look-up that takes longer is a trouble */
#define SLOW "the name server takes more than a second"

struct name {
    struct hosts *hosts; /* constant */
    char *host;          /* constant */
    /* guarded by the table's lock */
    struct addresses found;   /* the last answer, without ports */
    struct addresses learned; /* one address, or none */
    VEC(struct sockaddr_storage) preferred;
    struct list waits;
    bool of_node; /* the look-up is for a node of this cluster */
    bool looking;
    int64_t began_ms; /* of the last look-up */
};

struct hosts {
    struct mutex lock;
    /* guarded by lock */
    int refs; /* the owner, and each look-up */
    struct troubles *troubles;
    VEC(struct name *) names;
};

struct hosts *hosts_new(void)
{
    struct hosts *h = mem_zalloc(sizeof(*h));
    mutex_init(&h->lock);
    h->refs = 1;
    return h;
}

static void name_free(struct name *n)
{
    vec_deinit(&n->preferred);
    free(n->host);
    free(n);
}

static void hosts_unref(struct hosts *h)
{
    mutex_lock(&h->lock);
    bool last = --h->refs == 0;
    mutex_unlock(&h->lock);
    if (!last)
        return;
    FOR_EACH (n, h->names.items, h->names.count)
        name_free(*n);
    vec_deinit(&h->names);
    mutex_deinit(&h->lock);
    free(h);
}

void hosts_free(struct hosts *h)
{
    if (h == nullptr)
        return;
    hosts_report_to(h, nullptr);
    hosts_unref(h);
}

void hosts_report_to(struct hosts *h, struct troubles *troubles)
{
    mutex_lock(&h->lock);
    h->troubles = troubles;
    mutex_unlock(&h->lock);
}

static struct name *name_find(const struct hosts *h, const char *host)
{
    FOR_EACH (n, h->names.items, h->names.count)
        if (strcmp((*n)->host, host) == 0)
            return *n;
    return nullptr;
}

/* Forgets the name that was not asked for during the longest time. */
static void forget_oldest(struct hosts *h)
{
    struct name **oldest = nullptr;
    FOR_EACH (n, h->names.items, h->names.count)
        if (!(*n)->looking && (oldest == nullptr || (*n)->began_ms < (*oldest)->began_ms))
            oldest = n;
    if (oldest == nullptr)
        return;
    name_free(*oldest);
    *oldest = h->names.items[--h->names.count];
}

static struct name *name_get(struct hosts *h, const char *host)
{
    struct name *n = name_find(h, host);
    if (n != nullptr)
        return n;
    if (h->names.count >= NAMES_MAX)
        forget_oldest(h);
    n = mem_zalloc(sizeof(*n));
    n->hosts = h;
    n->host = mem_strdup(host);
    list_init(&n->waits);
    vec_push(&h->names, n);
    return n;
}

/* Returns the result of getaddrinfo(). */
static int ask_system(const char *host, int flags, struct addresses *out)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM, .ai_flags = flags}, *list = nullptr;
    int rc = getaddrinfo(host, nullptr, &hints, &list);
    addresses_collect(out, rc == 0 ? list : nullptr);
    if (rc == 0)
        freeaddrinfo(list);
    return rc;
}

/* --- The known addresses --- */

bool hosts_numeric(const char *host, int32_t port, struct addresses *out)
{
    struct addresses found;
    ask_system(host, AI_NUMERICHOST, &found);
    out->count = 0;
    addresses_add(out, &found, port);
    return out->count > 0;
}

bool hosts_find(struct hosts *h, const char *host, int32_t port, struct addresses *out)
{
    out->count = 0;
    mutex_lock(&h->lock);
    const struct name *n = name_find(h, host);
    if (n != nullptr) {
        addresses_add(out, &n->learned, port);
        addresses_add(out, &n->found, port);
        FOR_EACH (first, n->preferred.items, n->preferred.count)
            if (addresses_port(first) == port)
                addresses_begin_at(out, first);
    }
    mutex_unlock(&h->lock);
    return out->count > 0;
}

static void prefer(struct name *n, const struct sockaddr_storage *address)
{
    for (size_t i = n->preferred.count; i-- > 0;)
        if (addresses_port(&n->preferred.items[i]) == addresses_port(address))
            vec_remove(&n->preferred, i);
    if (n->preferred.count >= PORTS_MAX)
        vec_remove(&n->preferred, 0);
    vec_push(&n->preferred, *address);
}

void hosts_prefer(struct hosts *h, const char *host, const struct sockaddr_storage *address)
{
    mutex_lock(&h->lock);
    struct name *n = name_find(h, host);
    if (n != nullptr)
        prefer(n, address);
    mutex_unlock(&h->lock);
}

void hosts_learn(struct hosts *h, const char *host, const char *ip)
{
    struct addresses learned = {0};
    bool known = ip != nullptr && hosts_numeric(ip, 0, &learned);
    mutex_lock(&h->lock);
    struct name *n = name_find(h, host);
    if (n != nullptr)
        n->learned = learned;
    if (n != nullptr && known)
        vec_clear(&n->preferred);
    mutex_unlock(&h->lock);
}

/* --- Look-ups --- */

static void trouble_tell(const struct name *n, const char *error)
{
    if (error == nullptr)
        troubles_clear(n->hosts->troubles, TROUBLE_LOOKUP, -1, n->host);
    else if (n->of_node)
        troubles_note(n->hosts->troubles, TROUBLE_LOOKUP, -1, n->host, error);
}

static bool is_slow(const struct name *n)
{
    return clock_monotonic_ms() - n->began_ms > SLOW_MS;
}

static void look_up_end(struct name *n, const char *error)
{
    n->looking = false;
    trouble_tell(n, error == nullptr && is_slow(n) ? SLOW : error);
    struct list *link;
    while ((link = list_pop_front(&n->waits)) != nullptr) {
        struct hosts_wait *wait = CONTAINER_OF(link, struct hosts_wait, link);
        wait->error = error;
        wait->wake(wait->arg);
    }
}

static void look_up_run(void *arg)
{
    struct name *n = arg;
    struct hosts *h = n->hosts;
    struct addresses found;
    int rc = ask_system(n->host, AI_ADDRCONFIG, &found);
    mutex_lock(&h->lock);
    if (rc == 0)
        n->found = found;
    look_up_end(n, rc == 0 ? nullptr : gai_strerror(rc));
    mutex_unlock(&h->lock);
    hosts_unref(h);
}

static void look_up_begin(struct name *n)
{
    pthread_t thread;
    n->looking = true;
    n->began_ms = clock_monotonic_ms();
    if (thread_start(&thread, &BACKGROUND, "resolve", look_up_run, n) != 0) {
        look_up_end(n, "no thread could be started for the look-up");
        return;
    }
    pthread_detach(thread);
    n->hosts->refs++;
}

void hosts_look_up(struct hosts *h, const char *host, struct hosts_wait *wait)
{
    mutex_lock(&h->lock);
    struct name *n = name_get(h, host);
    n->of_node = (n->looking && n->of_node) || wait == nullptr || !wait->foreign;
    if (wait != nullptr)
        list_push_back(&n->waits, &wait->link);
    if (!n->looking)
        look_up_begin(n);
    else if (is_slow(n))
        trouble_tell(n, SLOW);
    mutex_unlock(&h->lock);
}

bool hosts_cancel(struct hosts *h, struct hosts_wait *wait)
{
    mutex_lock(&h->lock);
    bool waits = list_is_linked(&wait->link);
    if (waits)
        list_remove(&wait->link);
    mutex_unlock(&h->lock);
    return waits;
}
