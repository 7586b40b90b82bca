/* Folders that version 0.1.0 created with an extra space in their names. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "broker/core/config/folder_names.h"
#include "tests/unit/unit.h"

static char home[] = "folder-names-XXXXXX";

static int setup(void **state)
{
    (void)state;
    return mkdtemp(home) != nullptr && chdir(home) == 0 ? 0 : -1;
}

static int teardown(void **state)
{
    (void)state;
    return chdir("..") == 0 ? rmdir(home) : -1;
}

static void make(const char *dir)
{
    char file[64];
    assert_int_equal(mkdir(dir, 0755), 0);
    snprintf(file, sizeof(file), "%s/meta.properties", dir);
    FILE *f = fopen(file, "w");
    assert_non_null(f);
    fclose(f);
}

static void end(const char *dir)
{
    char file[64];
    snprintf(file, sizeof(file), "%s/meta.properties", dir);
    assert_int_equal(unlink(file), 0);
    assert_int_equal(rmdir(dir), 0);
}

static void assert_found(const char *list, const char *wanted)
{
    char *found = folder_names_find(list);
    assert_string_equal(found, wanted);
    free(found);
}

TEST(data_is_found_behind_a_blank_too_many)
{
    assert_found("a,b,c,d", "a,b,c,d"); /* a first start */
    assert_found("", "");
    make("a ");
    make(" b");
    make(" c ");
    make("d");
    assert_found("a,b,c,d", "a , b, c ,d");
    make("b");
    assert_found("b,a", "b,a "); /* the correct name wins if both folders exist */
    end("a ");
    end(" b");
    end(" c ");
    end("d");
    end("b");
}

int main(void)
{
    return unit_run(setup, teardown);
}
