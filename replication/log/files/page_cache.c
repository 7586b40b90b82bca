/* Asks the kernel what its page cache has. */
#include "replication/log/files/page_cache.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include "proto/base/check.h"

constexpr int PROBE_BYTES = 16 << 10; /* up to this size, one read costs less than a mapping */
constexpr int PAGES_ASKED = 1024;     /* at a time */
constexpr int LOAD_BYTES = 128 << 10;

/* The reads of a log go through many layers, none of which has to know of this. */
static thread_local struct page_miss *only_cached;

void page_cache_only_begin(struct page_miss *miss)
{
    *miss = (struct page_miss){.fd = -1};
    only_cached = miss;
}

void page_cache_only_end(void)
{
    only_cached = nullptr;
}

static ssize_t read_cached(int fd, void *out, size_t size, int64_t position)
{
    return preadv2(fd, &(struct iovec){out, size}, 1, position, RWF_NOWAIT);
}

ssize_t page_cache_read(int fd, void *out, size_t size, int64_t position)
{
    struct page_miss *miss = only_cached;
    if (miss == nullptr)
        return pread(fd, out, size, position);
    ssize_t n = read_cached(fd, out, size, position);
    if (n > 0)
        return n;
    bool missing = n < 0 && errno == EAGAIN; /* Linux 5.9 and 5.10 may return 0 before the end */
    int copy = !missing ? -1 : miss->happened ? miss->fd : fcntl(fd, F_DUPFD_CLOEXEC, 0);
    if (copy < 0)
        return pread(fd, out, size, position);
    if (!miss->happened)
        *miss = (struct page_miss){true, copy, position, (int64_t)size};
    errno = EAGAIN;
    return -1;
}

/* The pages are never touched, so a file that shrinks or fails raises no signal. */
static bool is_resident(int fd, int64_t position, int64_t size)
{
    int64_t page = sysconf(_SC_PAGESIZE), from = position / page * page;
    int64_t length = position + size - from;
    char *mapped = mmap(nullptr, (size_t)length, PROT_READ, MAP_SHARED, fd, from);
    if (mapped == MAP_FAILED)
        return true;
    bool all = true;
    for (int64_t at = 0; all && at < length; at += PAGES_ASKED * page) {
        unsigned char resident[PAGES_ASKED];
        int64_t part = MIN(length - at, PAGES_ASKED * page);
        if (mincore(mapped + at, (size_t)part, resident) != 0)
            break;
        for (int64_t i = 0; i * page < part; i++)
            all = all && (resident[i] & 1);
    }
    munmap(mapped, (size_t)length);
    return all;
}

bool page_cache_has(int fd, int64_t position, int64_t size)
{
    uint8_t bytes[PROBE_BYTES];
    if (size > PROBE_BYTES) /* the read tells if the file system has a cache of its own */
        return is_resident(fd, position, size) ||
               (read_cached(fd, bytes, 1, position) < 0 && errno != EAGAIN);
    for (ssize_t n = 1; n > 0 && size > 0; position += n, size -= n)
        if ((n = read_cached(fd, bytes, (size_t)size, position)) < 0)
            return errno != EAGAIN;
    return true;
}

void page_cache_ask(int fd, int64_t position, int64_t size)
{
    if (size > 0) /* 0 would mean the whole file */
        (void)posix_fadvise(fd, position, size, POSIX_FADV_WILLNEED);
}

void page_cache_load(int fd, int64_t position, int64_t size)
{
    uint8_t *bytes = mem_alloc(LOAD_BYTES);
    for (ssize_t n = 1; n > 0 && size > 0; position += n, size -= n)
        n = pread(fd, bytes, (size_t)MIN(size, (int64_t)LOAD_BYTES), position);
    free(bytes);
}
