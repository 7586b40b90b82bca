/* See threads.h. Each thread is a context with its own stack and thread-local variables. */
#include "tests/sim/flush/threads.h"

#include <errno.h>
#include <link.h>
#include <stdlib.h>
#include <string.h>
#include <ucontext.h>
#include <unistd.h>

#include "proto/base/rng.h"
#include "proto/base/thread.h"
#include "proto/base/vec.h"

constexpr int STACK_BYTES = 512 << 10;
constexpr int LOCALS_BYTES = 8192;
constexpr int64_t NEVER = INT64_MAX;
constexpr int SWITCH_ONE_IN = 8; /* locks */
constexpr int64_t START_US = INT64_C(1000000000);
constexpr int64_t STUCK_US = 2 * START_US;

struct thread {
    ucontext_t context;
    void *stack;
    char locals[LOCALS_BYTES];
    struct thread_role *role;
    void (*run)(void *arg);
    void *arg;
    const void *awaited;
    int64_t until_us; /* it may run from this time on */
    bool ended;
};

static VEC(struct thread *) threads;
static struct thread first, *current;
static struct rng rng;
static int64_t now_us;
static bool alone;
static struct {
    void *at;
    size_t size;
    char fresh[LOCALS_BYTES];
} locals; /* of the program, without its libraries */

static int locals_find(struct dl_phdr_info *program, size_t size, void *arg)
{
    (void)size, (void)arg;
    FOR_EACH (part, program->dlpi_phdr, program->dlpi_phnum) {
        if (part->p_type != PT_TLS)
            continue;
        CHECK(part->p_memsz <= LOCALS_BYTES);
        locals.at = program->dlpi_tls_data;
        locals.size = part->p_memsz;
        memcpy(locals.fresh, (void *)(program->dlpi_addr + part->p_vaddr), part->p_filesz);
    }
    return 1;
}

void threads_begin(uint64_t seed)
{
    CHECK(threads.count <= 1);
    dl_iterate_phdr(locals_find, nullptr);
    rng_init(&rng, ~seed);
    now_us = START_US;
    current = &first;
    vec_clear(&threads);
    vec_push(&threads, current);
}

void threads_run_alone(bool on)
{
    alone = on;
}

static struct thread *choose(void)
{
    int64_t next_us = NEVER;
    uint64_t ready = 0;
    struct thread *chosen = &first;
    FOR_EACH (t, threads.items, threads.count)
        next_us = MIN(next_us, (*t)->until_us);
    CHECK(next_us < STUCK_US);
    now_us = MAX(now_us, next_us);
    FOR_EACH (t, threads.items, threads.count)
        if ((*t)->until_us <= now_us && rng_below(&rng, ++ready) == 0)
            chosen = *t;
    return chosen;
}

static bool await_until(const void *what, int64_t until_us)
{
    struct thread *self = current;
    self->awaited = what;
    self->until_us = until_us;
    current = choose();
    if (current != self) {
        memcpy(self->locals, locals.at, locals.size);
        memcpy(locals.at, current->locals, locals.size);
        CHECK(swapcontext(&self->context, &current->context) == 0);
    }
    bool woken = self->awaited == nullptr;
    self->awaited = nullptr;
    return woken;
}

bool threads_await(const void *what, int64_t us)
{
    return await_until(what, now_us + us);
}

static int wake(const void *what, size_t most)
{
    FOR_EACH (t, threads.items, threads.count) {
        if ((*t)->awaited != what || most == 0)
            continue;
        (*t)->awaited = nullptr;
        (*t)->until_us = 0;
        most--;
    }
    return 0;
}

void threads_wake(const void *what)
{
    wake(what, SIZE_MAX);
}

static int64_t us_of(const struct timespec *t)
{
    return t != nullptr ? t->tv_sec * 1000000 + t->tv_nsec / 1000 : NEVER;
}

static void thread_main(void)
{
    thread_set_role(current->role);
    current->run(current->arg);
    current->ended = true;
    threads_wake(current);
    await_until(nullptr, NEVER);
}

/* --- What the real code calls --- */

int __real_pthread_mutex_unlock(pthread_mutex_t *m);
int __real_sem_post(sem_t *s);

int __wrap_thread_start(pthread_t *thread, struct thread_role *role, const char *name,
                        void (*run)(void *), void *arg)
{
    (void)name;
    struct thread *t = mem_alloc(sizeof(*t));
    *t = (struct thread){.stack = mem_alloc(STACK_BYTES), .role = role, .run = run, .arg = arg};
    memcpy(t->locals, locals.fresh, locals.size);
    vec_push(&threads, t);
    *thread = (pthread_t)t;
    CHECK(getcontext(&t->context) == 0);
    t->context.uc_stack = (stack_t){.ss_sp = t->stack, .ss_size = STACK_BYTES};
    makecontext(&t->context, thread_main, 0);
    return 0;
}

int __wrap_pthread_join(pthread_t thread, void **result)
{
    (void)result;
    struct thread *t = (struct thread *)thread;
    size_t at = 0;
    while (!t->ended)
        await_until(t, NEVER);
    while (threads.items[at] != t)
        at++;
    vec_remove(&threads, at);
    free(t->stack);
    free(t);
    return 0;
}

int __wrap_pthread_mutex_lock(pthread_mutex_t *m)
{
    if (threads.count > 1 && !alone && rng_below(&rng, SWITCH_ONE_IN) == 0)
        await_until(nullptr, 0);
    while (pthread_mutex_trylock(m) != 0)
        await_until(m, NEVER);
    return 0;
}

int __wrap_pthread_mutex_unlock(pthread_mutex_t *m)
{
    threads_wake(m);
    return __real_pthread_mutex_unlock(m);
}

int __wrap_pthread_cond_timedwait(pthread_cond_t *c, pthread_mutex_t *m,
                                  const struct timespec *until)
{
    __wrap_pthread_mutex_unlock(m);
    bool woken = await_until(c, us_of(until));
    __wrap_pthread_mutex_lock(m);
    return woken ? 0 : ETIMEDOUT;
}

int __wrap_pthread_cond_wait(pthread_cond_t *c, pthread_mutex_t *m)
{
    return __wrap_pthread_cond_timedwait(c, m, nullptr);
}

int __wrap_pthread_cond_signal(pthread_cond_t *c)
{
    return wake(c, 1);
}

int __wrap_pthread_cond_broadcast(pthread_cond_t *c)
{
    return wake(c, SIZE_MAX);
}

int __wrap_sem_clockwait(sem_t *s, clockid_t clock, const struct timespec *until)
{
    (void)clock;
    while (sem_trywait(s) != 0) {
        if (!await_until(s, us_of(until))) {
            errno = ETIMEDOUT;
            return -1;
        }
    }
    return 0;
}

int __wrap_sem_wait(sem_t *s)
{
    return __wrap_sem_clockwait(s, CLOCK_MONOTONIC, nullptr);
}

int __wrap_sem_post(sem_t *s)
{
    threads_wake(s);
    return __real_sem_post(s);
}

int __wrap_usleep(useconds_t us)
{
    threads_await(nullptr, us);
    return 0;
}

int __wrap_nanosleep(const struct timespec *pause, struct timespec *left)
{
    (void)left;
    threads_await(nullptr, us_of(pause));
    return 0;
}

int __wrap_clock_gettime(clockid_t clock, struct timespec *out)
{
    (void)clock;
    *out = (struct timespec){now_us / 1000000, now_us % 1000000 * 1000};
    return 0;
}

struct uuid __wrap_rng_system_uuid(void)
{
    struct uuid id;
    FOR_EACH (byte, id.bytes, sizeof(id.bytes))
        *byte = (uint8_t)rng_next(&rng);
    return id;
}
