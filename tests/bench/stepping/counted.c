/*
 * Counts a node's allocations and the calls that the world takes in the kernel's place, and notes
 * each mutex that it takes. It is preloaded before the world's library, so one thread runs at a
 * time.
 */
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

constexpr int LOCKS_MAX = 65536;

/* counts.py has the same layout, and sets it to zero. */
struct counted {
    int64_t allocations, openssl_allocations;
    struct {
        char name[24];
        int64_t count;
    } calls[64];
    int64_t locks_count, locks[LOCKS_MAX];
};

typedef long any_function(long, long, long, long, long, long);

static struct counted before_start, *own = &before_start;

/* What the world's library calls for itself does not count. */
static thread_local __attribute__((tls_model("initial-exec"))) bool is_in_world;

static void count_call(const char *name)
{
    int i = 0;
    while (own->calls[i].count > 0 && strcmp(own->calls[i].name, name) != 0)
        i++;
    strcpy(own->calls[i].name, name);
    own->calls[i].count++;
}

/* Defines a function of the C library, whose arguments are all numbers or pointers. */
#define WRAP(name, before, after)                                                                  \
    any_function counted_##name __asm__(#name);                                                    \
    long counted_##name(long a, long b, long c, long d, long e, long f)                            \
    {                                                                                              \
        static any_function *next;                                                                 \
        next = next != nullptr ? next : dlsym(RTLD_NEXT, #name);                                   \
        if (is_in_world)                                                                           \
            return next(a, b, c, d, e, f);                                                         \
        before;                                                                                    \
        is_in_world = true;                                                                        \
        long result = next(a, b, c, d, e, f);                                                      \
        is_in_world = false;                                                                       \
        after;                                                                                     \
        return result;                                                                             \
    }                                                                                              \
    any_function counted_##name

#define CALL(name) WRAP(name, count_call(#name), )

/* A thread needs one call to sleep, and another thread needs one to wake it. */
#define WAIT(name) WRAP(name, count_call("futex"), if ((int)result == 0) count_call("futex"))

CALL(read);
CALL(__read_chk);
CALL(readv);
CALL(pread64);
CALL(__pread64_chk);
CALL(recv);
CALL(__recv_chk);
CALL(recvmsg);
CALL(write);
CALL(writev);
CALL(eventfd_write);
CALL(pwrite64);
CALL(pwritev64);
CALL(send);
CALL(sendmsg);
CALL(sendfile64);
CALL(epoll_wait);
CALL(epoll_pwait);
CALL(epoll_ctl);
CALL(poll);
CALL(ioctl);
CALL(getsockopt);
CALL(setsockopt);
CALL(fsync);
CALL(fdatasync);
CALL(fallocate64);
CALL(sync_file_range);
WAIT(pthread_cond_wait);
WAIT(pthread_cond_timedwait);
WAIT(sem_wait);
WAIT(sem_clockwait);
WRAP(pthread_mutex_lock, own->locks[own->locks_count++ % LOCKS_MAX] = a, );

void *__libc_malloc(size_t size);
void *__libc_calloc(size_t count, size_t size);
void *__libc_realloc(void *old, size_t size);

static void *counted(void *memory)
{
    own->allocations += !is_in_world;
    return memory;
}

void *malloc(size_t size)
{
    return counted(__libc_malloc(size));
}

void *calloc(size_t count, size_t size)
{
    return counted(__libc_calloc(count, size));
}

void *realloc(void *old, size_t size)
{
    return counted(__libc_realloc(old, size));
}

static void *openssl_malloc(size_t size, const char *file, int line)
{
    (void)file, (void)line;
    own->openssl_allocations++;
    return __libc_malloc(size);
}

__attribute__((constructor)) static void begin(void)
{
    char path[64];
    snprintf(path, sizeof(path), "/dev/shm/counted-%d", getpid());
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || ftruncate(fd, sizeof(*own)) != 0)
        abort();
    own = mmap(nullptr, sizeof(*own), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (own == MAP_FAILED)
        abort();
    close(fd);
    int (*set)(void *, void *, void *) = dlsym(RTLD_DEFAULT, "CRYPTO_set_mem_functions");
    if (set != nullptr)
        set(openssl_malloc, nullptr, nullptr);
}
