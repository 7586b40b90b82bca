/* The value is in a file in memory, so a command that does not read it blocks nothing. */
#include "cli/records/job.h"

#include <dirent.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/ids.h"

constexpr int GRACE_MS = 2000;
constexpr int KEY_BYTES_MAX = 32768; /* the kernel limits the environment */
constexpr int LOOK_MS = 10;          /* where the kernel has no descriptors for processes */

static void text_export(const char *name, struct slice value)
{
    char *text = slice_to_text(value);
    if (text != nullptr && strlen(text) == value.size && value.size <= KEY_BYTES_MAX)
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

static mode_t commands_umask;

void job_set_umask(mode_t mask)
{
    commands_umask = mask;
}

int job_start(struct records_job *j, const char *command, const struct shown *record)
{
    char *words[] = {(char *)"sh", (char *)"-c", (char *)(uintptr_t)command, nullptr};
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
    mode_t own = umask(commands_umask);
    int rc = -posix_spawn(&j->pid, "/bin/sh", &files, &attributes, words, environ);
    umask(own);
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&attributes);
    close(input);
    j->fd = rc == 0 ? (int)syscall(SYS_pidfd_open, j->pid, 0) : -1;
    return rc;
}

int job_wait(struct records_job *j, int wait_ms)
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

/* --- Stopping. A process group of its own would take the terminal from the command. --- */

struct family {
    VEC(int32_t) pids;
};

/* Returns -1 if the process has ended. */
static int parent_of(int pid)
{
    char text[256], state;
    int parent;
    snprintf(text, sizeof(text), "/proc/%d/stat", pid);
    FILE *file = fopen(text, "re");
    if (file == nullptr)
        return -1;
    const char *rest = fgets(text, sizeof(text), file) != nullptr ? strrchr(text, ')') : nullptr;
    fclose(file);
    return rest != nullptr && sscanf(rest, ") %c %d", &state, &parent) == 2 && state != 'Z' ? parent
                                                                                            : -1;
}

static void family_send(const struct family *f, int signal)
{
    FOR_EACH (pid, f->pids.items, f->pids.count)
        kill(*pid, signal);
}

/* Adds the descendants, and sends the signal. All stand still meanwhile, so that none is missed. */
static void family_end(struct family *f, int signal)
{
    DIR *all = opendir("/proc");
    for (size_t known = 0; all != nullptr && known < f->pids.count; rewinddir(all)) {
        known = f->pids.count;
        family_send(f, SIGSTOP);
        for (const struct dirent *entry; (entry = readdir(all)) != nullptr;) {
            int pid = (int)strtol(entry->d_name, nullptr, 10); /* 0 for other names */
            if (pid > 0 && !ids_contain(f->pids.items, (int)known, pid) &&
                ids_contain(f->pids.items, (int)known, parent_of(pid)))
                vec_push(&f->pids, pid);
        }
    }
    if (all != nullptr)
        closedir(all);
    family_send(f, signal);
    family_send(f, SIGCONT);
}

void job_stop(struct records_job *j)
{
    struct family f = {0};
    vec_push(&f.pids, j->pid);
    family_end(&f, SIGTERM);
    for (int64_t end_ms = clock_monotonic_ms() + GRACE_MS;
         f.pids.count > 0 && clock_monotonic_ms() < end_ms;) {
        (void)poll(nullptr, 0, LOOK_MS);
        for (size_t i = f.pids.count; i-- > 0;)
            if (parent_of(f.pids.items[i]) < 0)
                vec_remove(&f.pids, i);
    }
    family_end(&f, SIGKILL);
    vec_deinit(&f.pids);
    while (job_wait(j, GRACE_MS) < 0)
        kill(j->pid, SIGKILL); /* there is no /proc */
}
