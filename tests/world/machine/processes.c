/*
 * The life of processes. The driver is the first, and starts all others. For each it keeps a thread
 * outside the world that waits for its end. So an exit, a failed check and a crash are all the same
 * case, and the next turn begins only when the process is wholly gone.
 */
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/world/machine/clock.h"
#include "tests/world/machine/tcp.h"
#include "tests/world/machine/turns.h"

#define SIGNALS ((void *)1)
constexpr int64_t FIRST_NS = 1000 * SECOND_NS;
constexpr int GAVE_UP = 70;
constexpr int STILL_RUNNING = -1;

struct shared *shared;
int own_process, own_host;
thread_local struct thread *own_thread;

void give_up(const char *why)
{
    /* A node's own output would be gone with the world. Process 1 has the terminal. */
    int terminal = REAL(open64)("/proc/1/fd/2", O_WRONLY | O_APPEND);
    dprintf(terminal >= 0 ? terminal : STDERR_FILENO, "the world cannot go on: %s\n", why);
    if (own_process != 0)
        kill(shared->processes[0].pid, SIGKILL);
    _exit(GAVE_UP);
}

static int process_add(int host)
{
    int i = shared->processes_count++;
    if (i == PROCESSES_MAX)
        give_up("there are too many processes");
    shared->processes[i] =
        (struct process){.host = host, .first_thread = (int)(turn_add(i) - shared->threads)};
    return i;
}

/* WORLD_SEED makes a process the driver of a new world. WORLD_PROCESS makes it join one. */
__attribute__((constructor)) static void join_world(void)
{
    const char *seed = getenv("WORLD_SEED"), *process = getenv("WORLD_PROCESS");
    if (seed == nullptr && process == nullptr)
        return;
    int fd = open(ROOT ".shared", O_RDWR | (seed != nullptr ? O_CREAT | O_EXCL : 0), 0600);
    struct stat st;
    if (fd < 0 || ftruncate(fd, sizeof(*shared)) != 0 || fstat(fd, &st) != 0)
        give_up(ROOT ".shared cannot be opened");
    shared = mmap(nullptr, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    if (shared == MAP_FAILED || close(fd) != 0)
        give_up(ROOT ".shared cannot be mapped");
    if (seed != nullptr) {
        shared->chance = strtoull(seed, nullptr, 10);
        shared->device = st.st_dev;
        shared->model.now_ns = FIRST_NS;
        shared->processes[process_add(0)].pid = getpid();
        shared->threads[0].has_turn = 1;
    }
    own_process = seed != nullptr ? 0 : (int)strtol(process, nullptr, 10);
    struct process *p = &shared->processes[own_process];
    own_host = p->host;
    turn_await(&shared->threads[p->first_thread]);
    own_thread = &shared->threads[p->first_thread];
    p->has_begun = true;
    unsetenv("WORLD_SEED");
    unsetenv("WORLD_PROCESS");
}

static void process_ended(struct process *p)
{
    int process = (int)(p - shared->processes);
    for (int i = 0; i < shared->threads_count; i++)
        if (shared->threads[i].exists && shared->threads[i].process == process)
            turn_remove(&shared->threads[i]);
    tcp_close_all(process);
    p->has_ended = true;
    turn_wake_all(0, p);
}

static void *reap(void *arg)
{
    struct process *p = arg;
    if (TEMP_FAILURE_RETRY(waitpid(p->pid, &p->status, 0)) < 0)
        give_up("a process cannot be waited for");
    if (p->is_killed)
        return nullptr;
    if (!p->has_begun) /* the loader has refused it */
        turn_await(&shared->threads[p->first_thread]);
    if (&shared->processes[shared->threads[shared->running].process] != p)
        give_up("a process was ended from outside");
    process_ended(p);
    turn_pass();
    return nullptr;
}

int sigtimedwait(const sigset_t *signals, siginfo_t *info, const struct timespec *timeout)
{
    if (own_thread == nullptr)
        return REAL(sigtimedwait)(signals, info, timeout);
    struct process *p = &shared->processes[own_process];
    int64_t until_ns = clock_after(timeout);
    while (!p->has_sigterm || !sigismember(signals, SIGTERM)) {
        if (shared->model.now_ns >= until_ns) {
            errno = EAGAIN;
            return -1;
        }
        turn_wait(SIGNALS, until_ns);
    }
    p->has_sigterm = false;
    return SIGTERM;
}

int sigpending(sigset_t *signals)
{
    int rc = REAL(sigpending)(signals);
    if (own_thread != nullptr && shared->processes[own_process].has_sigterm)
        sigaddset(signals, SIGTERM);
    return rc;
}

/* The rest is for the driver: see ../model.py. */

struct model *world_model(int64_t expected_size)
{
    if (expected_size != sizeof(struct model))
        give_up("model.py and model.h differ");
    return &shared->model;
}

/* Returns the number for WORLD_PROCESS. world_started() must follow within the same turn. */
int world_add(int host)
{
    return process_add(host);
}

void world_started(int process, int pid)
{
    struct process *p = &shared->processes[process];
    p->pid = pid;
    pthread_t reaper;
    if (REAL(pthread_create)(&reaper, nullptr, reap, p) != 0)
        give_up("a thread could not be started");
    p->reaper = reaper;
}

void world_pause(int process, int is_paused)
{
    shared->processes[process].is_paused = is_paused;
}

void world_terminate(int process)
{
    shared->processes[process].has_sigterm = true;
    turn_wake_all(process, SIGNALS);
}

static void join_reaper(struct process *p)
{
    if (p->reaper != 0)
        REAL(pthread_join)(p->reaper, nullptr);
    p->reaper = 0;
}

void world_kill(int process)
{
    struct process *p = &shared->processes[process];
    if (p->has_ended)
        return;
    p->is_killed = true;
    kill(p->pid, SIGKILL);
    join_reaper(p);
    process_ended(p);
}

/* Returns the status as waitpid() gives it, or STILL_RUNNING. */
int world_wait(int process, int64_t until_ns)
{
    struct process *p = &shared->processes[process];
    while (!p->has_ended && shared->model.now_ns < until_ns)
        turn_wait(p, until_ns);
    if (!p->has_ended)
        return STILL_RUNNING;
    join_reaper(p);
    return p->status;
}

/* The whole world stands still for this real time. */
void world_stand_still(int64_t duration_ns)
{
    struct timespec duration = clock_timespec(duration_ns);
    REAL(clock_nanosleep)(CLOCK_MONOTONIC, 0, &duration, nullptr);
}
