/* Reading, writing and closing, whatever the descriptor is. */
#include "tests/world/machine/descriptors.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/random.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "tests/world/machine/disk.h"
#include "tests/world/machine/turns.h"

constexpr int DESCRIPTORS_MAX = 65536;
#define OUTPUT_OF(host) ((void *)(uintptr_t)(64 + (host)))

static struct descriptor descriptors[DESCRIPTORS_MAX];

struct descriptor *descriptor_of(int fd)
{
    static struct descriptor none;
    if (own_thread != nullptr && fd >= DESCRIPTORS_MAX)
        give_up("a process has too many descriptors");
    return own_thread != nullptr && fd >= 0 ? &descriptors[fd] : &none;
}

ssize_t writev(int fd, const struct iovec *parts, int count)
{
    const struct descriptor *d = descriptor_of(fd);
    if (d->socket.connection != nullptr)
        return socket_send(fd, parts, count, 0);
    if (d->file != nullptr)
        return file_write(fd, parts, count, AT_OWN_POSITION);
    if (fd > STDERR_FILENO)
        waits_announce(fd);
    else if (own_thread != nullptr && own_process != 0)
        turn_wake_all(0, OUTPUT_OF(own_host));
    return count == 1 ? REAL(write)(fd, parts->iov_base, parts->iov_len)
                      : REAL(writev)(fd, parts, count);
}

/* For the driver. Returns when a program of this host has written output, or at that time. */
void world_await_output(int host, int64_t until_ns)
{
    turn_wait(OUTPUT_OF(host), until_ns);
}

ssize_t write(int fd, const void *bytes, size_t size)
{
    return writev(fd, &(struct iovec){(void *)bytes, size}, 1);
}

int eventfd(unsigned value, int flags)
{
    int fd = REAL(eventfd)(value, flags);
    if (own_thread != nullptr && fd >= 0)
        *descriptor_of(fd) = (struct descriptor){.is_eventfd = true};
    return fd;
}

int eventfd_write(int fd, eventfd_t value)
{
    return write(fd, &value, sizeof(value)) < 0 ? -1 : 0;
}

ssize_t readv(int fd, const struct iovec *parts, int count)
{
    return descriptor_of(fd)->socket.connection != nullptr ? socket_receive(fd, parts, count, 0)
                                                           : REAL(readv)(fd, parts, count);
}

ssize_t read(int fd, void *out, size_t size)
{
    return descriptor_of(fd)->socket.connection != nullptr
               ? socket_receive(fd, &(struct iovec){out, size}, 1, 0)
               : REAL(read)(fd, out, size);
}

ssize_t __read_chk(int fd, void *out, size_t size, size_t room)
{
    (void)room;
    return read(fd, out, size);
}

int fcntl64(int fd, int command, ...)
{
    va_list list;
    va_start(list, command);
    int result = REAL(fcntl64)(fd, command, va_arg(list, long));
    va_end(list);
    struct socket s = descriptor_of(fd)->socket;
    if ((command == F_DUPFD || command == F_DUPFD_CLOEXEC) && result >= 0 &&
        s.connection != nullptr) {
        *descriptor_of(result) = (struct descriptor){.socket = s};
        tcp_end(s)->copies++;
    }
    return result;
}
ALSO_NAMED(fcntl, fcntl64);

static void forget(int fd)
{
    struct descriptor *d = descriptor_of(fd);
    if (own_thread == nullptr)
        return;
    waits_forget(fd);
    if (d->socket.connection != nullptr && tcp_end(d->socket)->copies-- == 0)
        tcp_close(d->socket);
    if (d->file != nullptr) {
        d->file->opens--;
        disk_release(d->file);
    }
    *d = (struct descriptor){0};
}

int close(int fd)
{
    forget(fd);
    return REAL(close)(fd);
}

int fclose(FILE *file)
{
    if (descriptor_of(fileno(file))->is_stream && fflush(file) == 0)
        file_note_stream(fileno(file));
    forget(fileno(file));
    return REAL(fclose)(file);
}

int closedir(DIR *folder)
{
    forget(dirfd(folder));
    return REAL(closedir)(folder);
}

/* libuv and libraft make some calls by their numbers. */
long syscall(long number, ...)
{
    long a[6];
    va_list list;
    va_start(list, number);
    for (int i = 0; i < 6; i++)
        a[i] = va_arg(list, long);
    va_end(list);
    switch (own_thread != nullptr ? number : -1) {
    case SYS_close:
        return close((int)a[0]);
    case SYS_getrandom:
        return getrandom((void *)a[0], (size_t)a[1], 0);
    case SYS_pwritev:
        return pwritev((int)a[0], (const struct iovec *)a[1], (int)a[2], a[3]);
    case SYS_io_setup: /* these would get around the world's disks; programs do without them */
    case SYS_io_uring_setup:
    case SYS_copy_file_range:
    case SYS_statx:
        return with_errno(-ENOSYS);
    default:
        return REAL(syscall)(number, a[0], a[1], a[2], a[3], a[4], a[5]);
    }
}
