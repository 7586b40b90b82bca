/* Detects one folder under several names, and a folder inside another one. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/core/cluster/folders.h"
#include "tests/unit/unit.h"

static char home[] = "folders-XXXXXX";

static int setup(void **state)
{
    (void)state;
    return mkdtemp(home) != nullptr && chdir(home) == 0 && mkdir("data", 0755) == 0 &&
                   mkdir("other", 0755) == 0 && symlink("data", "link") == 0
               ? 0
               : -1;
}

static int teardown(void **state)
{
    (void)state;
    return unlink("link") == 0 && rmdir("other") == 0 && rmdir("data") == 0 && chdir("..") == 0
               ? rmdir(home)
               : -1;
}

/* Returns the folders that remain, separated by spaces, or "refused". */
static const char *told_apart(const char *const *names, int count)
{
    static char text[256];
    char *dirs[8];
    int size = 0;
    for (int i = 0; i < count; i++)
        dirs[i] = mem_strdup(names[i]);
    int rc = folders_tell_apart(dirs, &count);
    text[0] = '\0';
    for (int i = 0; i < count; i++) {
        size += snprintf(text + size, sizeof(text) - (size_t)size, "%s ", dirs[i]);
        free(dirs[i]);
    }
    return rc == 0 ? text : "refused";
}

TEST(folder_with_several_names_counts_once)
{
    char whole[4096];
    const char *absolute = realpath("data", whole);
    const char *names[] = {"data", "data/", "other", "./data", "link", "other/../data", absolute};
    assert_string_equal(told_apart(names, 7), "data other ");
}

/* A missing folder counts as a failed disk. Several folders may be missing. */
TEST(folders_that_are_not_there_are_kept)
{
    const char *names[] = {"gone", "data", "lost"};
    assert_string_equal(told_apart(names, 3), "gone data lost ");
}

TEST(folder_in_another_one_must_not_have_a_name_that_is_deleted)
{
    const char *names[] = {"data", "data/more", "data/to-delete"};
    assert_int_equal(mkdir("data/more", 0755), 0);
    assert_int_equal(mkdir("data/to-delete", 0755), 0);
    assert_string_equal(told_apart(names, 2), "data data/more ");
    assert_string_equal(told_apart(names, 3), "refused");
    assert_int_equal(rmdir("data/to-delete"), 0);
    assert_int_equal(rmdir("data/more"), 0);
}

int main(void)
{
    return unit_run(setup, teardown);
}
