/* The metadata database on a disk that is full, or cannot be read. */
#include <signal.h>
#include <sys/wait.h>

#include "database_fixture.h"

static int full_until, full_errno;
static size_t full_size;

static ssize_t full_pwrite(int fd, const void *data, size_t size, off_t position)
{
    if (full_calls < full_until && (full_size == 0 || size == full_size)) {
        errno = full_errno;
        return -1;
    }
    return pwrite(fd, data, size, position);
}

/* SQLite's writes of `size` bytes (0: of any size) fail with `err` until on_disk_full() has been
 * called `until` times. */
static void disk_fills(int until, int err, size_t size)
{
    sqlite3_vfs *vfs = sqlite3_vfs_find(nullptr);
    full_calls = 0;
    full_until = until;
    full_errno = err;
    full_size = size;
    (void)vfs->xSetSystemCall(vfs, "pwrite", (sqlite3_syscall_ptr)full_pwrite);
    (void)vfs->xSetSystemCall(vfs, "pwrite64", (sqlite3_syscall_ptr)full_pwrite);
}

static int reads_until_error;

static ssize_t failing_pread(int fd, void *data, size_t size, off_t position)
{
    if (size >= 512 && --reads_until_error == 0) {
        errno = EIO;
        return -1;
    }
    return pread(fd, data, size, position);
}

/* Makes one of SQLite's next page reads fail. `count` says which: 1 is the next one. */
static void read_fails(int count)
{
    sqlite3_vfs *vfs = sqlite3_vfs_find(nullptr);
    reads_until_error = count;
    (void)vfs->xSetSystemCall(vfs, "pread", (sqlite3_syscall_ptr)failing_pread);
    (void)vfs->xSetSystemCall(vfs, "pread64", (sqlite3_syscall_ptr)failing_pread);
}

static void commit_while_full(int err)
{
    struct node n;
    struct arena arena;
    struct committed_offset one;
    node_open(&n);
    fill(&n);
    commit(&n, SLICE("g1"), 41);
    disk_fills(2, err, 0);
    commit(&n, SLICE("g1"), 42);
    assert_int_equal(full_calls, 2);
    commit(&n, SLICE("g1"), 43);
    arena_init(&arena, 0);
    assert_int_equal(
        database_read_offset(n.database, SLICE("g1"), SLICE("orders"), 2, &arena, &one), 0);
    assert_int_equal(one.offset, 43);
    struct metadata *m = database_load(n.database);
    assert_true(metadata_digest(m) == metadata_digest(n.m));
    metadata_free(m);
    arena_deinit(&arena);
    node_close(&n);
}

TEST(an_entry_waits_for_room_on_a_full_disk)
{
    commit_while_full(ENOSPC);
}

TEST(a_full_quota_is_a_full_disk)
{
    commit_while_full(EDQUOT);
}

static void commit_while_read_only(struct node *n, int log)
{
    dup2(log, STDERR_FILENO);
    disk_fills(1, EROFS, 0);
    commit(n, SLICE("g1"), 42);
    _exit(0);
}

TEST(a_node_that_stops_for_its_disk_tells_the_cause)
{
    struct node n;
    char said[512] = "";
    int log[2], status;
    node_open(&n);
    fill(&n);
    assert_int_equal(pipe(log), 0);
    pid_t child = fork();
    if (child == 0)
        commit_while_read_only(&n, log[1]);
    close(log[1]);
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGABRT);
    assert_true(read(log[0], said, sizeof(said) - 1) > 0);
    assert_non_null(strstr(said, strerror(EROFS)));
    assert_non_null(strstr(said, n.dir));
    close(log[0]);
    node_close(&n);
}

/* From 4062 pages in the WAL on, the WAL index needs another region. SQLite allocates the region by
 * writing its last byte. */
TEST(the_index_of_the_wal_grows_on_a_full_disk)
{
    struct node n;
    node_open(&n);
    fill(&n);
    disk_fills(2, ENOSPC, 1);
    commit_many(&n, SLICE("g1"), 6000, 1100); /* a page each */
    assert_int_equal(full_calls, 2);
    struct metadata *m = database_load(n.database);
    assert_true(metadata_digest(m) == metadata_digest(n.m));
    metadata_free(m);
    node_close(&n);
}

TEST(a_snapshot_is_restored_once_there_is_room)
{
    struct node n, other;
    node_open(&n);
    node_open(&other);
    fill(&n);
    struct slice snapshot = snapshot_of(&n);
    disk_fills(2, EDQUOT, 0);
    restore(&other, snapshot);
    assert_int_equal(full_calls, 2);
    assert_true(metadata_digest(other.m) == metadata_digest(n.m));
    node_close(&n);
    node_close(&other);
}

TEST(a_restored_state_is_taken_over_once_there_is_room)
{
    struct node n;
    node_open(&n);
    fill(&n);
    struct metadata *before = database_load(n.database);
    disk_fills(2, ENOSPC, 0);
    database_take_over(n.database, 1, false);
    assert_int_equal(full_calls, 2);
    struct metadata *after = database_load(n.database);
    assert_true(metadata_digest(after) != metadata_digest(before));
    metadata_free(before);
    metadata_free(after);
    node_close(&n);
}

TEST(a_page_that_could_not_be_read_is_in_no_snapshot)
{
    struct node n, other;
    node_open(&n);
    node_open(&other);
    fill(&n);
    commit_many(&n, SLICE("g1"), 100, 1000);
    for (int i = 1; i < 40; i += 3) {
        struct database_pin *pin = database_pin(n.database);
        void *data;
        size_t size;
        read_fails(i);
        assert_int_equal(database_pin_encode(pin, &data, &size), 0);
        assert_true(reads_until_error < 0); /* the read failed and was repeated */
        database_pin_free(pin);
        restore(&other, slice_of(data, size));
        assert_true(metadata_digest(other.m) == metadata_digest(n.m));
        assert_int_equal(rows_of(&other, SLICE("g1")), 100);
    }
    node_close(&n);
    node_close(&other);
}
