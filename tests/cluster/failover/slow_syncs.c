/* Preloaded into a node. A sync of a segment waits for as many milliseconds as the file
 * $SLOW_SYNCS/TOPIC-N.PID has bytes, or until that file is gone. */
#define _GNU_SOURCE
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

constexpr int STEP_MS = 10;

int fdatasync(int fd)
{
    char path[PATH_MAX], target[PATH_MAX] = "";
    struct stat delay;
    snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
    if (readlink(path, target, sizeof(target) - 1) > 0) {
        snprintf(path, sizeof(path), "%s/%s.%d", getenv("SLOW_SYNCS"), basename(dirname(target)),
                 getpid());
        for (int ms = 0; stat(path, &delay) == 0 && ms < delay.st_size; ms += STEP_MS)
            usleep(STEP_MS * 1000);
    }
    return (int)syscall(SYS_fdatasync, fd);
}
