/*
 * Defines functions for qsort() and bsearch() that compare fields of a struct, in ascending order.
 * A field is a slice, a uuid, a C string or an integer.
 *
 *   ORDER_BY_TWO(by_partition, struct committed_offset, topic, partition)
 */
#pragma once

#include <string.h>

#include "proto/base/slice.h"

static inline int order_signed(int64_t a, int64_t b)
{
    return (a > b) - (a < b);
}

static inline int order_unsigned(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

static inline int order_uuids(struct uuid a, struct uuid b)
{
    return memcmp(a.bytes, b.bytes, sizeof(a.bytes));
}

/* clang-format off */
#define ORDER(a, b)                                                                                \
    _Generic((a), struct slice: slice_compare, struct uuid: order_uuids, char *: strcmp,           \
             const char *: strcmp, uint64_t: order_unsigned, default: order_signed)(a, b)
/* clang-format on */

#define ORDER_FUNCTION(name, type, first, second)                                                  \
    static int name(const void *a, const void *b)                                                  \
    {                                                                                              \
        type const *x = a, *y = b;                                                                 \
        int order = first;                                                                         \
        return order != 0 ? order : (second);                                                      \
    }

#define ORDER_BY_VALUE(name, type)  ORDER_FUNCTION(name, type, ORDER(*x, *y), 0)
#define ORDER_BY(name, type, field) ORDER_FUNCTION(name, type, ORDER(x->field, y->field), 0)
#define ORDER_BY_TWO(name, type, first, second)                                                    \
    ORDER_FUNCTION(name, type, ORDER(x->first, y->first), ORDER(x->second, y->second))
#define ORDER_BY_THREE(name, type, first, second, third)                                           \
    ORDER_FUNCTION(name, type, ORDER(x->first, y->first),                                          \
                   ORDER(x->second, y->second) ?: ORDER(x->third, y->third))
