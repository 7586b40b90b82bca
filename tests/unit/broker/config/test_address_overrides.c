/* max.connections.per.ip.overrides: what is valid, and what applies to an address. */
#include "broker/core/config/address_overrides.h"
#include "tests/unit/unit.h"

TEST(a_list_has_addresses_with_counts)
{
    assert_true(address_overrides_valid(SLICE("")));
    assert_true(address_overrides_valid(SLICE("10.0.0.7:200")));
    assert_true(address_overrides_valid(SLICE("10.0.0.7:200, fd00::1:50")));
    assert_true(address_overrides_valid(SLICE("10.0.0.7:0")));
    static const char *const WRONG[] = {"10.0.0.7",      "10.0.0.7:",   "10.0.0.7:-1", "10.0.0.7:x",
                                        "10.0.0.7:1 2",  "10.0.0:5",    "host:5",      ":5",
                                        "10.0.0.7:1,,x", "fd00::zz:50", "1:2:3",       ","};
    for (size_t i = 0; i < sizeof(WRONG) / sizeof(*WRONG); i++)
        assert_false(address_overrides_valid(slice_from_text(WRONG[i])));
}

TEST(an_address_has_its_own_count_or_that_of_the_others)
{
    struct slice list = SLICE("10.0.0.7:200,fd00:0::1:50");
    assert_int_equal(address_overrides_find(list, SLICE("10.0.0.7"), 9), 200);
    assert_int_equal(address_overrides_find(list, SLICE("fd00::1"), 9), 50);
    assert_int_equal(address_overrides_find(list, SLICE("10.0.0.70"), 9), 9);
    assert_int_equal(address_overrides_find(SLICE_NULL, SLICE("10.0.0.7"), 9), 9);
}
