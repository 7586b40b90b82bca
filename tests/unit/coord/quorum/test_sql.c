/* SQL queries on the metadata database while a node writes to it. */
#include <errno.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "coord/database/database.h"
#include "coord/quorum/sql.h"
#include "tests/unit/unit.h"

struct listener {
    sqlite3 *writer;
    int written, kept; /* parts of the answer: all, and those during which the WAL was held */
};

/* Simulates a slow reader of the answer: meanwhile the node writes and tries to truncate its
 * WAL. */
static ssize_t part_read(void *arg, const char *data, size_t size)
{
    struct listener *l = arg;
    sqlite3_stmt *row;
    (void)data;
    assert_int_equal(
        sqlite3_exec(l->writer, "UPDATE cluster SET value=value+1", nullptr, nullptr, nullptr),
        SQLITE_OK);
    assert_int_equal(
        sqlite3_prepare_v2(l->writer, "PRAGMA wal_checkpoint(TRUNCATE)", -1, &row, nullptr),
        SQLITE_OK);
    assert_int_equal(sqlite3_step(row), SQLITE_ROW);
    l->kept += sqlite3_column_int(row, 0);
    l->written++;
    sqlite3_finalize(row);
    return (ssize_t)size;
}

TEST(who_reads_slowly_does_not_make_the_wal_grow)
{
    char dir[] = "/tmp/test-sql-XXXXXX", path[64], command[64];
    struct listener l = {0};
    assert_non_null(mkdtemp(dir));
    snprintf(path, sizeof(path), "%s/metadata.db", dir);
    assert_int_equal(sqlite3_open(path, &l.writer), SQLITE_OK);
    assert_int_equal(sqlite3_exec(l.writer,
                                  "PRAGMA journal_mode=WAL; CREATE TABLE cluster(key, value);"
                                  "INSERT INTO cluster VALUES('applied_index', 1), ('a', 2)",
                                  nullptr, nullptr, nullptr),
                     SQLITE_OK);
    FILE *out = fopencookie(&l, "w", (cookie_io_functions_t){.write = part_read});
    assert_non_null(out);
    setvbuf(out, nullptr, _IONBF, 0);
    assert_int_equal(sql_run(dir, "SELECT * FROM cluster", false, out), 0);
    fclose(out);
    assert_true(l.written > 2);
    assert_int_equal(l.kept, 0);
    sqlite3_close(l.writer);
    snprintf(command, sizeof(command), "rm -r %s", dir);
    assert_int_equal(system(command), 0);
}

static bool reads_fail;

static ssize_t failing_pread(int fd, void *data, size_t size, off_t position)
{
    if (reads_fail && size == 4096 && position >= 4096) {
        errno = EIO;
        return -1;
    }
    return pread(fd, data, size, position);
}

TEST(a_page_that_cannot_be_read_is_an_error_and_not_zeros)
{
    char dir[] = "/tmp/test-sql-XXXXXX", path[64], command[64];
    sqlite3_vfs *vfs = sqlite3_vfs_find(nullptr);
    sqlite3 *db;
    assert_non_null(mkdtemp(dir));
    snprintf(path, sizeof(path), "%s/metadata.db", dir);
    assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
    assert_int_equal(sqlite3_exec(db,
                                  "CREATE TABLE cluster(key, value);"
                                  "INSERT INTO cluster VALUES('applied_index', 1), ('a', 2)",
                                  nullptr, nullptr, nullptr),
                     SQLITE_OK);
    sqlite3_close(db);
    (void)vfs->xSetSystemCall(vfs, "pread", (sqlite3_syscall_ptr)failing_pread);
    (void)vfs->xSetSystemCall(vfs, "pread64", (sqlite3_syscall_ptr)failing_pread);
    assert_int_equal(sql_run(dir, "SELECT 1", false, stdout), 0);
    reads_fail = true;
    assert_int_equal(sql_run(dir, "SELECT 1", false, stdout), -ENOENT);
    reads_fail = false;
    snprintf(command, sizeof(command), "rm -r %s", dir);
    assert_int_equal(system(command), 0);
}

TEST(keys_of_users_are_not_shown)
{
    char dir[] = "/tmp/test-sql-XXXXXX", path[64], command[64], *text = nullptr;
    size_t size;
    sqlite3 *db;
    assert_non_null(mkdtemp(dir));
    snprintf(path, sizeof(path), "%s/metadata.db", dir);
    assert_int_equal(sqlite3_open(path, &db), SQLITE_OK);
    assert_int_equal(sqlite3_exec(db, database_schema, nullptr, nullptr, nullptr), SQLITE_OK);
    assert_int_equal(
        sqlite3_exec(db,
                     "INSERT INTO cluster VALUES('applied_index', 1);"
                     "INSERT INTO users VALUES('alice', 2, 4096, 'SALT', 'KEY', 'KEY')",
                     nullptr, nullptr, nullptr),
        SQLITE_OK);
    sqlite3_close(db);
    FILE *out = open_memstream(&text, &size);
    assert_int_equal(sql_run(dir,
                             "SELECT * FROM users; SELECT salt || 'x', hex(stored_key) FROM users;"
                             "SELECT u FROM (SELECT server_key AS u FROM users AS v) WHERE u > '';"
                             "SELECT count(*) FROM users",
                             false, out),
                     0);
    fclose(out);
    assert_string_equal(text, "name\tmechanism\titerations\tsalt\tstored_key\tserver_key\n"
                              "alice\t2\t4096\t\t\t\n"
                              "salt || 'x'\thex(stored_key)\n\t\nu\n"
                              "count(*)\n1\n");
    free(text);
    snprintf(command, sizeof(command), "rm -r %s", dir);
    assert_int_equal(system(command), 0);
}
