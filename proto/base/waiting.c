/* See waiting.h. */
#include "proto/base/waiting.h"

#include <stdlib.h>

#include "proto/base/thread.h"

static thread_local struct waiting_hook *hook_now;
static thread_local int allowed;

void waiting_set_hook(struct waiting_hook *hook)
{
    hook_now = hook;
}

bool waiting_has_hook(void)
{
    return hook_now != nullptr;
}

bool waiting_holds_others_up(void)
{
    return allowed == 0 && (thread_has_role(&NET) || thread_brief_locks() > 0);
}

bool waiting_begin(enum waiting_kind kind)
{
    bool unlocks = hook_now != nullptr && allowed == 0 && thread_brief_locks() == 1 &&
                   (kind == WAITING_SURELY || hook_now->at_any_call);
    if (unlocks)
        hook_now->unlock(hook_now);
    if (kind == WAITING_SURELY)
        CHECK(!waiting_holds_others_up() || getenv("MILLRACE_TEST_WAITS") == nullptr);
    return unlocks;
}

void waiting_end(bool unlocked)
{
    if (unlocked)
        hook_now->lock(hook_now);
}

void waiting_allow_begin(void)
{
    allowed++;
}

void waiting_allow_end(void)
{
    allowed--;
}
