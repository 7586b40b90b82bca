/* Binary search. */
#pragma once

/*
 * Counts the items at the front of a sorted list for which `is_before` holds. That is the position
 * of the first item for which it does not hold, or `count`. `is_before` is an expression of the
 * index, which gets the name `i`.
 *
 *   size_t at = SEARCH(i, list.count, list.items[i].offset < wanted);
 */
#define SEARCH(i, count, is_before)                                                                \
    __extension__({                                                                                \
        typeof((count) + 0) low_ = 0, high_ = (count);                                             \
        while (low_ < high_) {                                                                     \
            typeof(low_) i = low_ + (high_ - low_) / 2;                                            \
            if (is_before)                                                                         \
                low_ = i + 1;                                                                      \
            else                                                                                   \
                high_ = i;                                                                         \
        }                                                                                          \
        low_;                                                                                      \
    })
