/* Notes each mutex that a node takes, and counts its allocations. */
#include <pthread.h>
#include <stdlib.h>

#include "tests/bench/stepping/shared.h"

int pthread_mutex_lock(pthread_mutex_t *mutex)
{
    if (own_disk != NULL) {
        struct locks *own = &shared->locks[own_disk - shared->disks];
        own->addresses[own->count++ % LOCKS_MAX] = (intptr_t)mutex;
    }
    return REAL(pthread_mutex_lock)(mutex);
}

void *__libc_malloc(size_t size);
void *__libc_calloc(size_t count, size_t size);
void *__libc_realloc(void *old, size_t size);

static void *counted(void *memory)
{
    if (own_disk != NULL)
        shared->allocations++;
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
    shared->openssl_allocations++;
    return __libc_malloc(size);
}

__attribute__((constructor)) static void count_openssl_apart(void)
{
    int (*set)(void *, void *, void *) = dlsym(RTLD_DEFAULT, "CRYPTO_set_mem_functions");
    if (set != NULL)
        set(openssl_malloc, NULL, NULL);
}
