/* Failed logins by address and user. */
#include "broker/core/requests/login_failures.h"

#include <stdlib.h>

#include "proto/base/map.h"
#include "proto/base/thread.h"
#include "proto/base/vec.h"

constexpr int ADDRESSES_MAX = 1000; /* with this many, failures of further ones are not logged */

struct failing_user {
    uint32_t user;     /* hash of the name, which may be long */
    int64_t logged_ms; /* the last line */
    int64_t count;     /* failures since then; -1: the entry is free */
};

struct failing_address {
    struct failing_user users[LOGIN_FAILURE_USERS];
};

struct login_failures {
    struct mutex lock;
    struct map addresses; /* guarded by lock; address -> struct failing_address */
};

struct login_failures *login_failures_new(void)
{
    struct login_failures *f = mem_zalloc(sizeof(*f));
    mutex_init(&f->lock);
    return f;
}

void login_failures_free(struct login_failures *f)
{
    if (f == nullptr)
        return;
    MAP_FOR_EACH (entry, &f->addresses)
        free(entry->value);
    map_deinit(&f->addresses);
    mutex_deinit(&f->lock);
    free(f);
}

static bool is_old(const struct failing_user *u, int64_t now_ms)
{
    return u->count < 0 || now_ms - u->logged_ms >= LOGIN_FAILURE_EVERY_MS;
}

/* Needs the lock. */
static void old_ones_remove(struct login_failures *f, int64_t now_ms)
{
    VEC(struct slice) old = {0};
    MAP_FOR_EACH (entry, &f->addresses) {
        const struct failing_address *a = entry->value;
        int recent = 0;
        FOR_EACH (u, a->users, LOGIN_FAILURE_USERS)
            recent += !is_old(u, now_ms);
        if (recent == 0)
            vec_push(&old, entry->key);
    }
    for (size_t i = 0; i < old.count; i++)
        free(map_remove(&f->addresses, old.items[i]));
    vec_deinit(&old);
}

/* Needs the lock. Returns NULL if there are too many addresses. */
static struct failing_address *address_get(struct login_failures *f, struct slice address,
                                           int64_t now_ms)
{
    struct failing_address *a = map_find(&f->addresses, address);
    if (a == nullptr && f->addresses.count >= ADDRESSES_MAX)
        old_ones_remove(f, now_ms);
    if (a != nullptr || f->addresses.count >= ADDRESSES_MAX)
        return a;
    a = mem_zalloc(sizeof(*a));
    FOR_EACH (u, a->users, LOGIN_FAILURE_USERS)
        u->count = -1;
    map_put(&f->addresses, address, a);
    return a;
}

/* Returns the user's entry, or one that may become it; NULL: too many other users fail there. */
static struct failing_user *user_get(struct failing_address *a, uint32_t user, int64_t now_ms)
{
    struct failing_user *free_one = nullptr;
    FOR_EACH (u, a->users, LOGIN_FAILURE_USERS) {
        if (u->count >= 0 && u->user == user)
            return u;
        if (free_one == nullptr && is_old(u, now_ms))
            free_one = u;
    }
    if (free_one != nullptr)
        *free_one = (struct failing_user){.user = user, .count = -1};
    return free_one;
}

int64_t login_failures_note(struct login_failures *f, struct slice address, struct slice user,
                            int64_t now_ms)
{
    int64_t count = 0;
    mutex_lock(&f->lock);
    struct failing_address *a = address_get(f, address, now_ms);
    struct failing_user *u = a != nullptr ? user_get(a, hash_bytes(user), now_ms) : nullptr;
    if (u != nullptr && is_old(u, now_ms)) {
        count = MAX(u->count, (int64_t)0) + 1;
        u->logged_ms = now_ms;
        u->count = 0;
    } else if (u != nullptr) {
        u->count++;
    }
    mutex_unlock(&f->lock);
    return count;
}
