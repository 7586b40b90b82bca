/*
 * What of a real file can be read without waiting for its disk. On a file system that does not tell
 * (RWF_NOWAIT), everything counts as cached.
 */
#pragma once

#include <stdint.h>
#include <sys/types.h>

/* Pages are taken to stay in the cache for so long after they were written or checked. Later, they
 * may have come from the disk again. */
constexpr int PAGES_TRUSTED_MS = 1000;

/* The first read that found its bytes missing. */
struct page_miss {
    bool happened;
    int fd; /* a duplicate, which the caller closes; -1: none */
    int64_t position, size;
};

/* Between these two calls, this thread's reads through fs_real do not wait. They fail with -EAGAIN,
 * and *miss tells where. */
void page_cache_only_begin(struct page_miss *miss);
void page_cache_only_end(void);
/* pread() for fs_real. */
ssize_t page_cache_read(int fd, void *out, size_t size, int64_t position);

bool page_cache_has(int fd, int64_t position, int64_t size);
/* Starts to read these bytes from the disk. */
void page_cache_ask(int fd, int64_t position, int64_t size);
/* Waits until these bytes are read, or until the file ends or fails. */
void page_cache_load(int fd, int64_t position, int64_t size);
