/* Replacing a file: whichever operation fails, the old or the new file exists, and the next attempt
 * works. */
#include <dlfcn.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "coord/quorum/quorum_internal.h"
#include "tests/unit/unit.h"

static int until_failure; /* which of the next operations fails; 0: none */
static int folder_syncs;

static bool fails(void)
{
    errno = EIO;
    return until_failure > 0 && --until_failure == 0;
}

/* These replace libc's functions. */
int fsync(int fd)
{
    int (*real)(int) = (int (*)(int))dlsym(RTLD_NEXT, "fsync");
    struct stat s;
    folder_syncs += fstat(fd, &s) == 0 && S_ISDIR(s.st_mode);
    return fails() ? -1 : real(fd);
}

int rename(const char *from, const char *to)
{
    int (*real)(const char *, const char *) =
        (int (*)(const char *, const char *))dlsym(RTLD_NEXT, "rename");
    return fails() ? -1 : real(from, to);
}

static void put(const char *path, const char *text)
{
    FILE *file = fopen(path, "w");
    assert_non_null(file);
    fputs(text, file);
    assert_int_equal(fclose(file), 0);
}

static void get(const char *path, char text[16])
{
    FILE *file = fopen(path, "r");
    assert_non_null(file);
    assert_non_null(fgets(text, 16, file));
    fclose(file);
}

static void remove_all(const char *dir)
{
    char command[64];
    snprintf(command, sizeof(command), "rm -r %s", dir);
    assert_int_equal(system(command), 0);
}

TEST(a_file_takes_the_place_of_another_for_good)
{
    char dir[] = "marker-test-XXXXXX", path[64], temporary[64], text[16];
    int failures = 0;
    assert_non_null(mkdtemp(dir));
    snprintf(path, sizeof(path), "%s/file", dir);
    snprintf(temporary, sizeof(temporary), "%s/file.new", dir);
    for (int i = 1; i <= 4; i++) {
        put(path, "old");
        put(temporary, "new");
        until_failure = i;
        int err = file_replace(temporary, path);
        failures += err != 0;
        get(path, text);
        /* Operation 3 syncs the folder. If it fails, the new file is in place but may still be
         * lost. */
        assert_string_equal(text, err == 0 || i == 3 ? "new" : "old");
        until_failure = 0;
        put(temporary, "newer");
        folder_syncs = 0;
        assert_int_equal(file_replace(temporary, path), 0);
        assert_int_equal(folder_syncs, 1);
        get(path, text);
        assert_string_equal(text, "newer");
    }
    assert_int_equal(failures, 3);
    remove_all(dir);
}

TEST(a_marker_that_cannot_be_written_leaves_the_one_before)
{
    char dir[] = "marker-test-XXXXXX";
    struct quorum_marker m = {.node_id = 1, .raft_id = raft_id_of(1, 0), .address = "a:1"}, found;
    assert_non_null(mkdtemp(dir));
    for (int i = 1; i <= 3; i++) {
        int status;
        m.raft_id = raft_id_of(1, (uint32_t)i);
        marker_write(dir, &m);
        pid_t child = fork();
        if (child == 0) { /* a failed write aborts the process */
            m.raft_id = raft_id_of(1, 100);
            until_failure = i;
            marker_write(dir, &m);
            _exit(0);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
        assert_int_equal(marker_read(dir, &found), 0);
        assert_false(found.damaged);
        assert_true(found.raft_id == raft_id_of(1, i == 3 ? 100 : (uint32_t)i));
    }
    marker_write(dir, &m);
    assert_int_equal(marker_read(dir, &found), 0);
    assert_true(found.raft_id == m.raft_id);
    remove_all(dir);
}
