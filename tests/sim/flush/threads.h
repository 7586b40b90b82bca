/*
 * Threads, locks and clocks in simulated time. The linker puts them in the place of the real ones.
 * One thread runs at a time. The seed decides which one goes on at each wait, and at some locks.
 */
#pragma once

#include <stdint.h>

/* The caller becomes the first thread. All others of the last seed have been joined. */
void threads_begin(uint64_t seed);
/* While this is on, the caller is not interrupted at locks. */
void threads_run_alone(bool on);
/* Waits for threads_wake() with the same address. Returns false if `us` have passed before. */
bool threads_await(const void *what, int64_t us);
void threads_wake(const void *what);
