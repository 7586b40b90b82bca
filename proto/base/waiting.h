/*
 * Whether the calling thread may wait for a disk. A network thread may not, and neither may a
 * thread that holds a lock which network threads take (mutex_init_brief()).
 */
#pragma once

/* Releases a thread's brief lock while that thread waits. */
struct waiting_hook {
    void (*unlock)(struct waiting_hook *hook);
    void (*lock)(struct waiting_hook *hook);
    bool at_any_call; /* not only at WAITING_SURELY */
};

enum waiting_kind { WAITING_SURELY, WAITING_MAYBE };

/* For the calling thread; NULL: none. */
void waiting_set_hook(struct waiting_hook *hook);
bool waiting_has_hook(void);
bool waiting_holds_others_up(void);

/* These two enclose a call that waits for a disk, and may be nested. waiting_end() takes the result
 * of waiting_begin(). If the environment has MILLRACE_TEST_WAITS, a sure wait that holds others up
 * stops the process. */
bool waiting_begin(enum waiting_kind kind);
void waiting_end(bool unlocked);

/* Between these two, the thread waits with all its locks, and that is no fault. */
void waiting_allow_begin(void);
void waiting_allow_end(void);
