/* Each attempt is counted for ATTEMPTS_EVERY_MS, after the earlier ones of its address. */
#include "broker/core/http/attempts.h"

#include "broker/core/access/users/scram_keys.h"
#include "coord/image/image_access.h"
#include "proto/base/check.h"

static int64_t *slot_of(struct attempts *a, struct slice address)
{
    uint8_t hash[SCRAM_HASH_MAX];
    scram_hmac(SCRAM_SHA_256, slice_of(a->key, sizeof(a->key)), address, hash);
    return &a->forgotten_ms[(hash[0] << 8 | hash[1]) % ATTEMPTS_SLOTS];
}

int64_t attempts_begin(struct attempts *a, struct slice address, int64_t now_ms)
{
    int64_t *slot = slot_of(a, address);
    int64_t wait_ms = *slot - now_ms - (ATTEMPTS_AT_ONCE - 1) * ATTEMPTS_EVERY_MS;
    if (wait_ms > ATTEMPTS_WAIT_MS_MAX)
        return -1;
    *slot = MAX(*slot, now_ms) + ATTEMPTS_EVERY_MS;
    return MAX(wait_ms, 0);
}

void attempts_forgive(struct attempts *a, struct slice address)
{
    *slot_of(a, address) -= ATTEMPTS_EVERY_MS;
}
