/* All chance comes from the seed, also that which programs ask of the kernel and of OpenSSL. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

#include "tests/world/machine/shared.h"

/* SplitMix64. */
static uint64_t draw(void)
{
    uint64_t z = shared->chance += UINT64_C(0x9e3779b97f4a7c15);
    z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
    return z ^ z >> 31;
}

int64_t chance_below(int64_t limit)
{
    return limit > 0 ? (int64_t)(draw() % (uint64_t)limit) : 0;
}

bool chance_one_in(int64_t count)
{
    return count > 0 && chance_below(count) == 0;
}

void trace_add(int64_t value)
{
    uint64_t mixed = (uint64_t)(shared->model.trace ^ value) * UINT64_C(0x9e3779b97f4a7c15);
    shared->model.trace = (int64_t)(mixed ^ mixed >> 29);
}

ssize_t getrandom(void *out, size_t size, unsigned flags)
{
    if (own_thread == nullptr)
        return REAL(getrandom)(out, size, flags);
    for (size_t at = 0; at < size; at += sizeof(uint64_t)) {
        uint64_t bytes = draw();
        memcpy((char *)out + at, &bytes, MIN(sizeof(bytes), size - at));
    }
    return (ssize_t)size;
}

int getentropy(void *out, size_t size)
{
    return getrandom(out, size, 0) < 0 ? -1 : 0;
}

/* librdkafka draws its pauses so, and would seed them with the address of a thread. */
int rand_r(unsigned *state)
{
    return own_thread == nullptr ? REAL(rand_r)(state) : (int)chance_below(RAND_MAX);
}

int RAND_bytes(unsigned char *out, int size)
{
    return getrandom(out, (size_t)size, 0) == size;
}
