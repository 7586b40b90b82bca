/* The value is in a file in memory, so a command that does not read it blocks nothing. */
#include "cli/records/job.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#define KEY_BYTES_MAX 32768 /* the kernel limits the environment */
#define LOOK_MS       10    /* where the kernel has no descriptors for processes */

static void text_export(const char *name, struct slice value)
{
    char *text = slice_to_text(value);
    if (text != NULL && strlen(text) == value.size && value.size <= KEY_BYTES_MAX)
        setenv(name, text, 1);
    else
        unsetenv(name);
    free(text);
}

static void number_export(const char *name, int64_t value)
{
    char text[24];
    snprintf(text, sizeof(text), "%lld", (long long)value);
    setenv(name, text, 1);
}

/* Returns the descriptor, or -errno. */
static int input_open(struct slice value)
{
    int fd = memfd_create("value", MFD_CLOEXEC);
    if (fd < 0)
        return -errno;
    for (size_t done = 0; done < value.size;) {
        ssize_t n = write(fd, value.data + done, value.size - done);
        if (n < 0 && errno != EINTR) {
            int rc = -errno;
            close(fd);
            return rc;
        }
        done += n > 0 ? (size_t)n : 0;
    }
    CHECK(lseek(fd, 0, SEEK_SET) == 0);
    return fd;
}

int job_start(struct job *j, const char *command, const struct shown *record)
{
    char *words[] = {(char *)"sh", (char *)"-c", (char *)(uintptr_t)command, NULL};
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t ignored;
    int input = input_open(record->value);
    if (input < 0)
        return input;
    text_export("RECORD_TOPIC", record->topic);
    text_export("RECORD_KEY", record->key);
    number_export("RECORD_PARTITION", record->partition);
    number_export("RECORD_OFFSET", record->offset);
    number_export("RECORD_DELIVERY", record->delivery);
    sigemptyset(&ignored);
    sigaddset(&ignored, SIGPIPE);
    posix_spawnattr_init(&attributes);
    posix_spawnattr_setsigdefault(&attributes, &ignored);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGDEF);
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO);
    int rc = -posix_spawn(&j->pid, "/bin/sh", &files, &attributes, words, environ);
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&attributes);
    close(input);
    j->fd = rc == 0 ? (int)syscall(SYS_pidfd_open, j->pid, 0) : -1;
    return rc;
}

int job_wait(struct job *j, int wait_ms)
{
    struct pollfd end = {.fd = j->fd, .events = POLLIN};
    int how = 0;
    (void)poll(&end, 1, j->fd >= 0 ? wait_ms : MIN(wait_ms, LOOK_MS));
    pid_t ended = waitpid(j->pid, &how, WNOHANG);
    if (ended == 0)
        return -1;
    if (j->fd >= 0)
        close(j->fd);
    if (ended < 0)
        return EXIT_FAILURE; /* its status is lost, so it does not count as done */
    return WIFEXITED(how) ? WEXITSTATUS(how) : 128 + WTERMSIG(how);
}
