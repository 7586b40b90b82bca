/*
 * Wakes other threads at the end of a piece of work, not in the middle of it.
 *
 * A thread that is woken at once often finds the waker's lock still held, and only the first of
 * several batches appended. Then it has to sleep and to be woken again.
 */
#pragma once

/* Until wakeups_release(), this thread must not wait for one that it wakes. They do not nest. */
void wakeups_hold(void);
void wakeups_release(void);
/* Calls wake(arg): now, or in wakeups_release() if this thread holds its wake-ups. */
void wakeup(void (*wake)(void *arg), void *arg);
