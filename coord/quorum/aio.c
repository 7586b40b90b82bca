/*
 * Lets libraft write its log where Linux AIO is missing: under emulators, in sandboxes, and when
 * fs.aio-max-nr is used up.
 *
 * libraft has no other way to write. So the linker sends its four AIO calls here (--wrap). They go
 * to the kernel, unless the kernel refuses a context. Then libraft gets a substitute, which refuses
 * writes that must not block. libraft repeats those in its thread pool, and there the substitute
 * writes and syncs. The choice is made for each file, so AIO may go and come while a node runs.
 */
#include <errno.h>
#include <linux/aio_abi.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <time.h>
#include <unistd.h>

#include "proto/base/check.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"

/* A context of the kernel is the address of a page. A substitute is the address of its one event,
 * plus this bit. libraft has one write at a time in a context. */
constexpr unsigned SUBSTITUTE = 1u;

static struct io_event *substitute_of(aio_context_t context)
{
    return context & SUBSTITUTE ? (struct io_event *)(uintptr_t)(context - SUBSTITUTE) : nullptr;
}

static void warn_once(int error)
{
    static atomic_flag warned = ATOMIC_FLAG_INIT;
    if (atomic_flag_test_and_set(&warned))
        return;
    LOG_WARN("linux aio is not available, the raft log uses ordinary writes",
             "error=\"io_setup: %s\" next=\"the log is as safe as with aio; to use aio, %s\"",
             strerror(error),
             error == EAGAIN ? "raise the sysctl fs.aio-max-nr"
                             : "run on a kernel and in a sandbox that allow io_setup");
}

int __wrap_io_setup(unsigned events_max, aio_context_t *context)
{
    if (syscall(SYS_io_setup, events_max, context) == 0)
        return 0;
    warn_once(errno);
    *context = (uintptr_t)mem_zalloc(sizeof(struct io_event)) + SUBSTITUTE;
    return 0;
}

int __wrap_io_destroy(aio_context_t context)
{
    if (substitute_of(context) == nullptr)
        return (int)syscall(SYS_io_destroy, context);
    free(substitute_of(context));
    return 0;
}

/* Returns the number of bytes that are on disk, or -errno. */
static int64_t write_and_sync(const struct iocb *request)
{
    CHECK(request->aio_lio_opcode == IOCB_CMD_PWRITEV);
    int fd = (int)request->aio_fildes;
    const struct iovec *pieces = (const struct iovec *)(uintptr_t)request->aio_buf;
    ssize_t written =
        TEMP_FAILURE_RETRY(pwritev(fd, pieces, (int)request->aio_nbytes, request->aio_offset));
    return written < 0 || TEMP_FAILURE_RETRY(SYNC(RAFT_LOG, fdatasync(fd))) != 0 ? -errno : written;
}

int __wrap_io_submit(aio_context_t context, long count, struct iocb **requests)
{
    struct io_event *event = substitute_of(context);
    if (event == nullptr)
        return (int)syscall(SYS_io_submit, context, count, requests);
    CHECK(count == 1);
    const struct iocb *request = requests[0];
    if (request->aio_rw_flags & RWF_NOWAIT) {
        /* libraft's writer, which names an eventfd, goes on after the first error only. Its probe
         * at the start goes on after the second only. */
        errno = request->aio_flags & IOCB_FLAG_RESFD ? EAGAIN : EOPNOTSUPP;
        return -1;
    }
    *event = (struct io_event){
        .data = request->aio_data, .obj = (uintptr_t)request, .res = write_and_sync(request)};
    return 1;
}

int __wrap_io_getevents(aio_context_t context, long count_min, long count_max,
                        struct io_event *events, struct timespec *timeout)
{
    if (substitute_of(context) == nullptr)
        return (int)syscall(SYS_io_getevents, context, count_min, count_max, events, timeout);
    events[0] = *substitute_of(context);
    return 1;
}
