/* Each failure counts for a while. */
#include "broker/console/attempts.h"

#include "proto/base/check.h"
#include "proto/base/map.h"

static const struct {
    int at_once;      /* failures without a wait */
    int64_t every_ms; /* after them */
} LIMITS[ATTEMPTS_KINDS] = {{5, 30000}, {30, 2000}, {100, 1000}};

static size_t slot_of(int kind, struct slice address, struct slice user)
{
    uint32_t from = hash_bytes(address), who = hash_bytes(user);
    uint32_t hashes[ATTEMPTS_KINDS] = {from ^ who, from, who};
    return hashes[kind] % ATTEMPTS_SLOTS;
}

int64_t attempts_wait_ms(const struct attempts *a, struct slice address, struct slice user,
                         int64_t now_ms)
{
    int64_t wait_ms = 0;
    for (int i = 0; i < ATTEMPTS_KINDS; i++) {
        int64_t left_ms = a->forgotten_ms[i][slot_of(i, address, user)] - now_ms;
        wait_ms = MAX(wait_ms, left_ms - (LIMITS[i].at_once - 1) * LIMITS[i].every_ms);
    }
    return wait_ms;
}

void attempts_failed(struct attempts *a, struct slice address, struct slice user, int64_t now_ms)
{
    for (int i = 0; i < ATTEMPTS_KINDS; i++) {
        int64_t *slot = &a->forgotten_ms[i][slot_of(i, address, user)];
        *slot = MAX(*slot, now_ms) + LIMITS[i].every_ms;
    }
}
