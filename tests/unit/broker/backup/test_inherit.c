/* Which old files a backup reads. */
#include "broker/features/backup/inherit.h"
#include "tests/unit/unit.h"

TEST(each_tail_is_read_in_turn_also_while_the_backup_grows)
{
    for (int64_t id = 0; id < 100; id++)
        for (int64_t first = 1; first < 30; first++) {
            int reads = 0;
            for (int64_t number = first; number < first + INHERIT_TURNS; number++)
                reads += inherit_reads_all(id, number, number * number << 24);
            assert_true(reads > 0);
        }
}

TEST(a_small_backup_is_read_whole_and_a_large_one_in_parts)
{
    int small = 0, large = 0;
    for (int64_t id = 0; id < 80; id++) {
        small += inherit_reads_all(id, 5, 1 << 20);
        large += inherit_reads_all(id, 5, INT64_C(1) << 40);
    }
    assert_int_equal(small, 80);
    assert_int_equal(large, 80 / INHERIT_TURNS);
}
