/*
 * Invariants, which are also checked in release builds, and small helpers that every file needs.
 */
#pragma once

#include <stddef.h>

#define PRINTF(fmt, arg) __attribute__((format(printf, fmt, arg)))
#define ARRAY_COUNT(a)   (sizeof(a) / sizeof((a)[0]))

/* Each argument is evaluated once, so it may read a clock. The dead comparison lets the compiler
 * warn of mixed signs, and the counter keeps nested calls from shadowing each other's names. */
#undef MIN /* sys/param.h defines them as well */
#undef MAX
#define MIN(a, b)            PICK_(a, <, b, __COUNTER__)
#define MAX(a, b)            PICK_(a, >, b, __COUNTER__)
#define PICK_(a, wins, b, n) PICK_NUMBERED_(a, wins, b, n)
#define PICK_NUMBERED_(a, wins, b, n)                                                              \
    __extension__({                                                                                \
        if (0)                                                                                     \
            (void)((a)wins(b));                                                                    \
        typeof(0 ? (a) : (b)) first_##n = (a), second_##n = (b);                                   \
        first_##n wins second_##n ? first_##n : second_##n;                                        \
    })

#define CONTAINER_OF(ptr, type, member) ((type *)((char *)(ptr) - offsetof(type, member)))

/* Stops the process with a log line if the program's own state is wrong. Never use it for bytes
 * from the network or a disk: those are errors. */
#define CHECK(cond)                                                                                \
    do {                                                                                           \
        if (__builtin_expect(!(cond), 0))                                                          \
            check_failed(#cond, __FILE__, __LINE__);                                               \
    } while (0)

/* Logs the broken invariant and aborts. */
[[noreturn]] void check_failed(const char *condition, const char *file, int line);

/* Like malloc, calloc, realloc and strdup, but they never return NULL: they abort when there is no
 * memory. If a peer controls the size, check it against a limit first. */
void *mem_alloc(size_t size);
void *mem_zalloc(size_t size);
void *mem_realloc(void *old, size_t size);
char *mem_strdup(const char *text);
