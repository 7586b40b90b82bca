/* The wake-ups that a thread holds back. */
#include "proto/base/wakeup.h"

constexpr int HELD_MAX =
    32; /* with more wake-ups than this, other threads should not wait longer */

static thread_local struct {
    bool on;
    int count;
    void (*wake[HELD_MAX])(void *arg);
    void *arg[HELD_MAX];
} held;

static void wake_all(void)
{
    for (int i = 0; i < held.count; i++)
        held.wake[i](held.arg[i]);
    held.count = 0;
}

void wakeups_hold(void)
{
    held.on = true;
}

void wakeups_release(void)
{
    held.on = false;
    wake_all();
}

void wakeup(void (*wake)(void *arg), void *arg)
{
    held.wake[held.count] = wake;
    held.arg[held.count++] = arg;
    if (!held.on || held.count == HELD_MAX)
        wake_all();
}
