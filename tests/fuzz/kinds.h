/* For a target with several decoders. The first byte of an input chooses one. */
#pragma once

#include "proto/base/check.h"
#include "proto/base/vec.h"
#include "tests/fuzz/fuzz.h"

struct fuzz_kind {
    void (*read)(struct slice bytes);
    void (*generate)(struct rng *rng, struct buffer *out);
};

/* Defines the two functions of fuzz.h from an array of kinds. */
#define FUZZ_KINDS(kinds)                                                                          \
    int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)                                   \
    {                                                                                              \
        if (size > 0)                                                                              \
            kinds[data[0] % ARRAY_COUNT(kinds)].read(slice_of(data + 1, size - 1));                \
        return 0;                                                                                  \
    }                                                                                              \
    void fuzz_generate(struct rng *rng, struct buffer *out)                                        \
    {                                                                                              \
        uint8_t kind = (uint8_t)rng_below(rng, ARRAY_COUNT(kinds));                                \
        struct buffer bytes = {0};                                                                 \
        kinds[kind].generate(rng, &bytes);                                                         \
        buffer_append(out, &kind, 1);                                                              \
        buffer_append_slice(out, buffer_slice(&bytes));                                            \
        buffer_deinit(&bytes);                                                                     \
    }

static inline bool is_inside(struct slice part, struct slice whole)
{
    return part.size == 0 ||
           (part.data >= whole.data && part.data + part.size <= whole.data + whole.size);
}

/* Checks that both have the same bytes, and frees them. */
static inline void check_same(struct buffer *a, struct buffer *b)
{
    CHECK(a->size == b->size && (a->size == 0 || memcmp(a->data, b->data, a->size) == 0));
    buffer_deinit(a);
    buffer_deinit(b);
}
