/* Functions that compare fields. */
#include "proto/base/order.h"
#include "tests/unit/unit.h"

struct row {
    struct slice name;
    int64_t offset;
    uint64_t turn;
    struct uuid id;
    char text[4];
};

ORDER_BY_TWO(by_place, struct row, name, offset)
ORDER_BY(by_name, struct row, name)
ORDER_BY(by_offset, struct row, offset)
ORDER_BY(by_turn, struct row, turn)
ORDER_BY(by_id, struct row, id)
ORDER_BY(by_text, struct row, text)

TEST(each_type_is_compared_over_its_whole_range)
{
    struct row low = {SLICE("a"), INT64_MIN, 1, {{[15] = 1}}, "ab"};
    struct row high = {SLICE("ab"), INT64_MAX, UINT64_MAX, {{[15] = 200}}, "b"};
    int (*all[])(const void *, const void *) = {by_name, by_offset, by_turn, by_id, by_text};
    for (int i = 0; i < 5; i++)
        assert_true(all[i](&low, &high) < 0 && all[i](&high, &low) > 0 && all[i](&low, &low) == 0);
}

TEST(the_second_field_decides_only_a_tie)
{
    struct row a = {.name = SLICE("a"), .offset = 2}, b = {.name = SLICE("b"), .offset = 1};
    assert_true(by_place(&a, &b) < 0);
    b.name = a.name;
    assert_true(by_place(&a, &b) > 0);
}
