/*
 * Asks the processor for memory that will be needed in a moment.
 *
 * Following pointers waits for one cache line after the other. Lines that are asked for together
 * arrive together. Such an address is only a hint, and may belong to memory that was freed.
 */
#pragma once

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

constexpr int CACHE_LINE = 64;
constexpr int PREFETCH_PLACES = 8;

/* Where the parts of one thing are. One thread at a time notes them, and any thread prefetches. */
struct prefetch_places {
    _Atomic uintptr_t of[PREFETCH_PLACES]; /* from prefetch_pack(); 0: none */
};

/* Returns the address of the first cache line, plus the number of lines. At most 63 count. */
static inline uintptr_t prefetch_pack(const void *from, size_t size)
{
    uintptr_t offset = (uintptr_t)from % CACHE_LINE;
    uintptr_t lines = from != nullptr ? (offset + size + CACHE_LINE - 1) / CACHE_LINE : 0;
    return (uintptr_t)from - offset + (lines < CACHE_LINE ? lines : CACHE_LINE - 1);
}

static inline void prefetch_place(uintptr_t place)
{
    uintptr_t lines = place % CACHE_LINE;
    for (uintptr_t i = 0; i < lines; i++)
        __builtin_prefetch((const void *)(place - lines + i * CACHE_LINE));
}

static inline void prefetch_note(struct prefetch_places *p, const uintptr_t packed[PREFETCH_PLACES])
{
    for (int i = 0; i < PREFETCH_PLACES; i++)
        atomic_store_explicit(&p->of[i], packed[i], memory_order_relaxed);
}

static inline void prefetch_all(const struct prefetch_places *p)
{
    for (int i = 0; i < PREFETCH_PLACES; i++)
        prefetch_place(atomic_load_explicit(&p->of[i], memory_order_relaxed));
}
