/* What a restore says when it cannot change its copy of the metadata. */
#include <stdlib.h>
#include <unistd.h>

#include "coord/database/point_file.h"
#include "tests/unit/unit.h"

TEST(the_first_failure_is_the_one_that_is_named)
{
    char path[] = "point-file-XXXXXX";
    struct point_file file = {0};
    assert_int_equal(close(mkstemp(path)), 0);
    int err = point_file_settle(path, &file, 1);
    assert_int_equal(unlink(path), 0);
    assert_int_not_equal(err, 0);
    assert_string_equal(file.reason, "the metadata's copy: no such table: tiers");
}
