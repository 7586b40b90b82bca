/* epoll and poll. The kernel is asked about the real descriptors, but never to wait for them. */
#include <poll.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/select.h>
#include <sys/stat.h>

#include "tests/world/machine/clock.h"
#include "tests/world/machine/descriptors.h"
#include "tests/world/machine/turns.h"

#define POLLS ((void *)2)

/* A TCP socket that an epoll descriptor watches. */
struct watch {
    int fd;
    struct epoll_event wanted;
    uint32_t reported_changes; /* for EPOLLET */
};

struct watches {
    struct watches *next;
    struct watch *items;
    int count;
    bool may_have_real_events; /* only a write by this process gives a real descriptor events */
};

static struct watches *all_watches;

static struct watches *watches_of(int epoll_fd)
{
    struct descriptor *d = descriptor_of(epoll_fd);
    if (d->watches == nullptr) {
        d->watches = malloc(sizeof(*d->watches));
        *d->watches = (struct watches){.next = all_watches};
        all_watches = d->watches;
    }
    return d->watches;
}

static struct watch *watch_of(const struct watches *all, int fd)
{
    for (int i = 0; i < all->count; i++)
        if (all->items[i].fd == fd)
            return &all->items[i];
    return nullptr;
}

static void announce_to(struct watches *all)
{
    all->may_have_real_events = true;
    turn_wake_all(own_process, all);
}

void waits_announce(int fd)
{
    if (own_thread == nullptr)
        return;
    /* An eventfd is watched itself. Of a pipe only the other end is, which is not known here. */
    const struct descriptor *d = descriptor_of(fd);
    for (struct watches *all = all_watches; all != nullptr; all = all->next)
        if (!d->is_eventfd || d->watched_by == all)
            announce_to(all);
    if (!d->is_eventfd || d->watched_by == nullptr)
        turn_wake_all(own_process, POLLS);
}

void waits_forget(int fd)
{
    const struct descriptor *d = descriptor_of(fd);
    for (struct watches *all = all_watches; all != nullptr; all = all->next) {
        struct watch *w = d->socket.connection != nullptr ? watch_of(all, fd) : nullptr;
        if (w != nullptr)
            *w = all->items[--all->count];
        if (d->watches == all)
            all->count = 0;
    }
    struct stat64 st;
    if (d->socket.connection == nullptr && d->file == nullptr && REAL(fstat64)(fd, &st) == 0 &&
        (S_ISSOCK(st.st_mode) || S_ISFIFO(st.st_mode)))
        waits_announce(fd); /* its other end is hung up now */
}

int epoll_ctl(int epoll_fd, int operation, int fd, struct epoll_event *wanted)
{
    if (own_thread == nullptr)
        return REAL(epoll_ctl)(epoll_fd, operation, fd, wanted);
    struct watches *all = watches_of(epoll_fd);
    struct descriptor *d = descriptor_of(fd);
    if (d->socket.connection == nullptr) {
        int rc = REAL(epoll_ctl)(epoll_fd, operation, fd, wanted);
        if (rc == 0)
            d->watched_by = operation == EPOLL_CTL_DEL ? nullptr : all;
        announce_to(all);
        return rc;
    }
    struct watch *w = watch_of(all, fd);
    if ((w != nullptr) == (operation == EPOLL_CTL_ADD))
        return (int)with_errno(w != nullptr ? -EEXIST : -ENOENT);
    if (operation == EPOLL_CTL_DEL) {
        *w = all->items[--all->count];
        return 0;
    }
    if (w == nullptr) {
        all->items = reallocarray(all->items, (size_t)all->count + 1, sizeof(*w));
        w = &all->items[all->count++];
    }
    *w = (struct watch){fd, *wanted, tcp_end(d->socket)->changes - 1};
    turn_wake_all(own_process, all);
    return 0;
}

/* It begins at any socket, so that programs meet their events in every order. */
static int collect(int epoll_fd, struct watches *all, struct epoll_event *out, int room)
{
    int count = all->may_have_real_events ? REAL(epoll_wait)(epoll_fd, out, room, 0) : 0;
    all->may_have_real_events = count > 0;
    int first = (int)chance_below(all->count);
    for (int i = 0; i < all->count && count >= 0 && count < room; i++) {
        struct watch *w = &all->items[first + i - (first + i < all->count ? 0 : all->count)];
        struct socket s = descriptor_of(w->fd)->socket;
        uint32_t events = tcp_events(s) & (w->wanted.events | EPOLLERR | EPOLLHUP);
        bool is_new = !(w->wanted.events & EPOLLET) || w->reported_changes != tcp_end(s)->changes;
        w->reported_changes = tcp_end(s)->changes;
        if (events != 0 && is_new)
            out[count++] = (struct epoll_event){events, w->wanted.data};
    }
    return count;
}

int epoll_wait(int epoll_fd, struct epoll_event *out, int room, int timeout_ms)
{
    if (own_thread == nullptr)
        return REAL(epoll_wait)(epoll_fd, out, room, timeout_ms);
    struct watches *all = watches_of(epoll_fd);
    int64_t until_ns = clock_after_ms(timeout_ms);
    turn_maybe_preempt();
    for (bool is_late = false;; is_late = turn_wait(all, until_ns)) {
        int count = collect(epoll_fd, all, out, room);
        if (count != 0 || is_late)
            return count;
        for (const struct watch *w = all->items; w < all->items + all->count; w++)
            tcp_wake_me(descriptor_of(w->fd)->socket, w->wanted.events);
    }
}

int epoll_pwait(int epoll_fd, struct epoll_event *out, int room, int timeout_ms,
                const sigset_t *signals)
{
    return own_thread != nullptr ? epoll_wait(epoll_fd, out, room, timeout_ms)
                                 : REAL(epoll_pwait)(epoll_fd, out, room, timeout_ms, signals);
}

static int poll_once(struct pollfd *polled, nfds_t count)
{
    int ready = 0;
    for (struct pollfd *p = polled; p < polled + count; p++) {
        struct socket s = descriptor_of(p->fd)->socket;
        p->revents = 0;
        if (s.connection != nullptr)
            p->revents = (short)(tcp_events(s) & (uint32_t)(p->events | POLLERR | POLLHUP));
        else if (p->fd >= 0)
            REAL(poll)(p, 1, 0);
        ready += p->revents != 0;
    }
    return ready;
}

static int poll_until(struct pollfd *polled, nfds_t count, int64_t until_ns)
{
    for (bool is_late = false;; is_late = turn_wait(POLLS, until_ns)) {
        int ready = poll_once(polled, count);
        if (ready != 0 || is_late)
            return ready;
        for (const struct pollfd *p = polled; p < polled + count; p++)
            if (descriptor_of(p->fd)->socket.connection != nullptr)
                tcp_wake_me(descriptor_of(p->fd)->socket, (uint32_t)p->events);
    }
}

int poll(struct pollfd *polled, nfds_t count, int timeout_ms)
{
    return own_thread != nullptr ? poll_until(polled, count, clock_after_ms(timeout_ms))
                                 : REAL(poll)(polled, count, timeout_ms);
}

int __poll_chk(struct pollfd *polled, nfds_t count, int timeout_ms, size_t room)
{
    (void)room;
    return poll(polled, count, timeout_ms);
}

int ppoll(struct pollfd *polled, nfds_t count, const struct timespec *timeout,
          const sigset_t *signals)
{
    return own_thread != nullptr ? poll_until(polled, count, clock_after(timeout))
                                 : REAL(ppoll)(polled, count, timeout, signals);
}

int __ppoll_chk(struct pollfd *polled, nfds_t count, const struct timespec *timeout,
                const sigset_t *signals, size_t room)
{
    (void)room;
    return ppoll(polled, count, timeout, signals);
}

int select(int count, fd_set *reads, fd_set *writes, fd_set *errors, struct timeval *timeout)
{
    if (own_thread != nullptr)
        give_up("select() is not modelled; use poll() or epoll");
    return REAL(select)(count, reads, writes, errors, timeout);
}
