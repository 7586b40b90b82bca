/* Places in memory, as cache lines. */
#include "proto/base/prefetch.h"
#include "tests/unit/unit.h"

TEST(a_place_has_each_line_of_its_bytes_and_no_other)
{
    static alignas(CACHE_LINE) char memory[100 * CACHE_LINE];
    uintptr_t first = (uintptr_t)memory;
    assert_int_equal(prefetch_pack(memory, 64), first + 1);
    assert_int_equal(prefetch_pack(memory + 63, 1), first + 1);
    assert_int_equal(prefetch_pack(memory + 63, 2), first + 2);
    assert_int_equal(prefetch_pack(memory + 70, 128), first + CACHE_LINE + 3);
    assert_int_equal(prefetch_pack(memory, sizeof(memory)), first + 63);
    assert_int_equal(prefetch_pack(nullptr, 100), 0);
}
