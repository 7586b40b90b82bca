/* The numbers of JSON Schema are compared by their digits. */
#include "proto/base/check.h"
#include "proto/formats/json_schema/number.h"
#include "tests/unit/unit.h"

TEST(the_order_is_exact_in_any_spelling)
{
    static const char *const RISING[][2] = {{"-1e400", "-10E+399"},
                                            {"-1.5", "-1.50"},
                                            {"0", "-0.0e7"},
                                            {"0.001", "1e-3"},
                                            {"10", "10.0"},
                                            {"10.01", "1001e-2"},
                                            {"9223372036854775806", "9.223372036854775806e18"},
                                            {"9223372036854775807", "9223372036854775807.0"}};
    for (size_t a = 0; a < ARRAY_COUNT(RISING); a++)
        for (size_t b = 0; b < ARRAY_COUNT(RISING); b++)
            assert_int_equal(
                js_number_compare(slice_from_text(RISING[a][0]), slice_from_text(RISING[b][1])),
                (a > b) - (a < b));
}

TEST(multiples_are_decimal)
{
    assert_int_equal(js_number_is_multiple(SLICE("0.3"), SLICE("0.1")), JS_YES);
    assert_int_equal(js_number_is_multiple(SLICE("0.35"), SLICE("0.1")), JS_NO);
    assert_int_equal(js_number_is_multiple(SLICE("-1e999999"), SLICE("1024")), JS_YES);
    assert_int_equal(js_number_is_multiple(SLICE("1e999999"), SLICE("3")), JS_NO);
    assert_int_equal(js_number_is_multiple(SLICE("1e30"), SLICE("18446744073709551616")), JS_MAYBE);
    assert_true(js_number_is_whole(SLICE("1.20e1")));
    assert_false(js_number_is_whole(SLICE("120e-2")));
}
