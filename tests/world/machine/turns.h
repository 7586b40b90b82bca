/*
 * Exactly one thread of the world runs. When it waits, the seed picks the next among those that
 * can run. When none can, the clock jumps to the next deadline or packet.
 */
#pragma once

#include "tests/world/machine/shared.h"

#pragma GCC visibility push(hidden)

/* Adds a thread that can run at once. The real thread begins with turn_await(). */
struct thread *turn_add(int process);
void turn_remove(struct thread *t);
void turn_await(struct thread *t);

/* Gives the turn away for good. The caller's own thread must be removed. */
void turn_pass(void);

/* Waits until somebody wakes `on`, or until that time. Returns whether the time has come. `on` is
 * an address of the own process, or NULL. */
bool turn_wait(const void *on, int64_t until_ns);

/* Sometimes lets other threads run first, as a kernel would. */
void turn_maybe_preempt(void);

void turn_wake(struct thread *t);
void turn_wake_all(int process, const void *on);
void turn_wake_one(int process, const void *on);

#pragma GCC visibility pop
