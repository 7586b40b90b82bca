/* The metadata log on a disk that fails: no entry is acknowledged unless it is stored. */
#include <dirent.h>
#include <errno.h>
#include <linux/aio_abi.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>

#include "tests/unit/coord/quorum/quorum_log_fixture.h"
#include "tests/unit/unit.h"

static atomic_bool writes_fail, aio_is_used_up;
static atomic_int ordinary_writes;

/* Replaces libc's syscall(), which libraft uses for its asynchronous writes. */
long syscall(long number, ...)
{
    long (*real)(long, ...) = (long (*)(long, ...))dlsym(RTLD_NEXT, "syscall");
    long a[6];
    va_list args;
    va_start(args, number);
    for (int i = 0; i < 6; i++)
        a[i] = va_arg(args, long);
    va_end(args);
    if (number == SYS_io_setup && atomic_load(&aio_is_used_up)) {
        errno = EAGAIN;
        return -1;
    }
    long rv = real(number, a[0], a[1], a[2], a[3], a[4], a[5]);
    if (number == SYS_io_getevents && rv > 0 && atomic_load(&writes_fail))
        ((struct io_event *)a[3])[0].res = -EIO;
    return rv;
}

/* Replaces libc's pwritev(), which does those writes where Linux AIO is missing. */
ssize_t pwritev(int fd, const struct iovec *pieces, int count, off_t position)
{
    atomic_fetch_add(&ordinary_writes, 1);
    if (!atomic_load(&writes_fail))
        return pwritev2(fd, pieces, count, position, 0);
    errno = EIO;
    return -1;
}

static atomic_bool preparing_fails; /* once */

/* Replaces libc's open64(), which libuv calls. After libraft has created a file for later entries,
 * it opens the folder to sync it. The real function is called, because ThreadSanitizer learns of a
 * new descriptor only there. */
int open64(const char *path, int flags, ...)
{
    static thread_local bool created;
    int (*real)(const char *, int, ...) =
        (int (*)(const char *, int, ...))dlsym(RTLD_NEXT, "open64");
    va_list args;
    va_start(args, flags);
    int mode = va_arg(args, int);
    va_end(args);
    bool fails = created && atomic_exchange(&preparing_fails, false);
    created = (flags & O_EXCL) != 0 && strstr(path, "/open-") != nullptr;
    if (!fails)
        return real(path, flags, mode);
    errno = EMFILE;
    return -1;
}

static atomic_bool listing_fails; /* once */

/* Replaces libc's opendir(). libraft does not use it. */
DIR *opendir(const char *path)
{
    DIR *(*real)(const char *) = (DIR * (*)(const char *)) dlsym(RTLD_NEXT, "opendir");
    if (!atomic_exchange(&listing_fails, false))
        return real(path);
    errno = EMFILE;
    return nullptr;
}

/* --- These run in a child process, which may die --- */

static void entries_are_replaced(const char *dir)
{
    struct quorum *q = log_open(dir);
    write_entries(q, 2, OLD_TERM, 9);
    CHECK(q->io.set_term(&q->io, NEW_TERM) == 0);
    write_entries(q, 6, NEW_TERM, 2);
    write_entries(q, 8, NEW_TERM, 1);
}

/* libraft creates a file for later entries, and gives it its size a moment later. */
static void entries_are_replaced_while_a_file_is_prepared(const char *dir)
{
    char path[256];
    snprintf(path, sizeof(path), "%s/raft/open-99", dir);
    struct quorum *q = log_open(dir);
    write_entries(q, 2, OLD_TERM, 9);
    CHECK(close(creat(path, 0600)) == 0);
    CHECK(q->io.set_term(&q->io, NEW_TERM) == 0);
    write_entries(q, 6, NEW_TERM, 2);
}

static void entries_are_replaced_while_a_descriptor_is_missing(const char *dir)
{
    struct quorum *q = log_open(dir);
    write_entries(q, 2, OLD_TERM, 9);
    CHECK(q->io.set_term(&q->io, NEW_TERM) == 0);
    atomic_store(&listing_fails, true);
    write_entries(q, 6, NEW_TERM, 2);
    CHECK(!atomic_load(&listing_fails));
}

/* To truncate entries 2 to 10 at 6, libraft first writes a temporary file. A folder with that name
 * makes this fail. */
static void entries_cannot_be_replaced(const char *dir)
{
    char path[256];
    snprintf(path, sizeof(path), "%s/raft/tmp-%016d-%016d", dir, 2, 5);
    struct quorum *q = log_open(dir);
    CHECK(mkdir(path, 0700) == 0);
    write_entries(q, 2, OLD_TERM, 9);
    CHECK(q->io.set_term(&q->io, NEW_TERM) == 0);
    write_entries(q, 6, NEW_TERM, 2);
}

static void the_disk_dies(const char *dir)
{
    struct cluster_node n = {.id = 1, .q = start_alone(dir, 0)};
    CHECK(allocate(&n) == 0);
    atomic_store(&writes_fail, true);
    allocate(&n);
}

/* The commands are refused when they are applied, but they are written to the log first. */
static void write_megabytes(struct quorum *q, int count)
{
    static char bytes[1 << 20];
    struct buffer command = {0};
    struct waiter w = {.missing = count};
    pthread_mutex_init(&w.lock, nullptr);
    pthread_cond_init(&w.cond, nullptr);
    command_encode_put_group(
        &command, &(struct put_group){0, -7, SLICE("g"), slice_of(bytes, sizeof(bytes))});
    for (int i = 0; i < count; i++)
        quorum_submit_in_term(q, 0, buffer_slice(&command), WAIT_MS, waiter_done, &w);
    pthread_mutex_lock(&w.lock);
    while (w.missing > 0)
        pthread_cond_wait(&w.cond, &w.lock);
    pthread_mutex_unlock(&w.lock);
    CHECK(w.err != ERR_NONE && w.err != ERR_REQUEST_TIMED_OUT);
    buffer_deinit(&command);
}

/* Each log segment asks the kernel for a context of its own. */
static void aio_goes_and_comes(const char *dir)
{
    struct cluster_node n = {.id = 1, .q = start_alone(dir, 0)};
    CHECK(allocate(&n) == 0);
    atomic_store(&aio_is_used_up, true);
    write_megabytes(n.q, 10);
    CHECK(allocate(&n) == PRODUCER_ID_BLOCK);
    CHECK(atomic_load(&ordinary_writes) > 0);
    atomic_store(&aio_is_used_up, false);
    write_megabytes(n.q, 10);
    quorum_stop(n.q);
    quorum_free(n.q);

    n.q = start_alone(dir, 0);
    CHECK(allocate(&n) == 2 * PRODUCER_ID_BLOCK);
    quorum_stop(n.q);
    quorum_free(n.q);
}

static void the_disk_dies_without_aio(const char *dir)
{
    atomic_store(&aio_is_used_up, true);
    the_disk_dies(dir);
}

/* Writes enough for several log segments and for snapshots. */
static void others_take_all_descriptors(const char *dir)
{
    const struct rlimit limit = {128, 128};
    CHECK(setrlimit(RLIMIT_NOFILE, &limit) == 0);
    struct cluster_node n = {.id = 1, .q = start_alone(dir, 10)};
    struct quorum_status s;
    AWAIT((quorum_status(n.q, &s), s.formed)); /* no write is in progress after that */
    CHECK(allocate(&n) == 0);
    int taken[128], count = 0;
    while ((taken[count] = dup(STDOUT_FILENO)) >= 0)
        count++;
    write_megabytes(n.q, 40);
    CHECK(allocate(&n) == PRODUCER_ID_BLOCK);
    while (count > 0)
        close(taken[--count]);
    write_megabytes(n.q, 40);
    quorum_stop(n.q);
    CHECK(n.q->snapshots > 0);
    quorum_free(n.q);
}

static void a_file_cannot_be_closed(const char *dir)
{
    struct cluster_node n = {.id = 1, .q = start_alone(dir, 0)};
    CHECK(allocate(&n) == 0);
    atomic_store(&closings_fail, 1);
    write_megabytes(n.q, 30);
    CHECK(atomic_load(&closings_fail) == 0);
    CHECK(allocate(&n) == PRODUCER_ID_BLOCK);
}

/* Every snapshot begins a new file. */
static void a_file_cannot_be_prepared(const char *dir)
{
    struct cluster_node n = {.id = 1, .q = start_alone(dir, 10)};
    CHECK(allocate(&n) == 0);
    atomic_store(&preparing_fails, true);
    for (int after = 0; after < 100; after += !atomic_load(&preparing_fails))
        CHECK(allocate(&n) > 0);
}

static void goes_on(const char *dir)
{
    struct cluster_node n = {.id = 1, .q = start_alone(dir, 0)};
    CHECK(allocate(&n) == 2 * PRODUCER_ID_BLOCK);
}

/* --- The test's own process --- */

static void assert_ends_well(void (*child)(const char *dir))
{
    struct place p;
    place_make(&p);
    assert_int_equal(end_of(child, p.dir, p.log), 0);
    assert_null(damage(&p));
    place_remove(&p);
}

TEST(entries_of_a_dead_leader_make_room)
{
    assert_ends_well(entries_are_replaced);
}

TEST(a_file_that_is_being_prepared_has_no_old_entries)
{
    assert_ends_well(entries_are_replaced_while_a_file_is_prepared);
}

TEST(the_check_for_old_entries_is_repeated_if_a_descriptor_is_missing)
{
    assert_ends_well(entries_are_replaced_while_a_descriptor_is_missing);
}

TEST(entries_that_cannot_be_cut_off_are_noticed_before_new_ones_count)
{
    struct place p;
    place_make(&p);
    assert_int_equal(end_of(entries_cannot_be_replaced, p.dir, p.log), -SIGABRT);
    assert_true(was_said(&p, "could not be removed from the raft log, stopping"));
    assert_string_equal(damage(&p), "entries that others replaced are still in it");
    place_remove(&p);
}

TEST(a_write_that_fails_stops_the_node_with_a_reason)
{
    struct place p;
    place_make(&p);
    assert_int_equal(end_of(the_disk_dies, p.dir, p.log), -SIGABRT);
    assert_true(was_said(&p, "cannot write the raft log, stopping error=\"write failed"));
    place_remove(&p);
}

/* Builds with AddressSanitizer may have the shared libraft, which needs AIO. */
static void skip_with_a_shared_libraft(void)
{
#ifdef __SANITIZE_ADDRESS__
    skip();
#endif
}

TEST(the_log_goes_on_when_linux_aio_is_used_up)
{
    skip_with_a_shared_libraft();
    assert_ends_well(aio_goes_and_comes);
}

TEST(a_write_that_fails_without_aio_stops_the_node)
{
    skip_with_a_shared_libraft();
    struct place p;
    place_make(&p);
    assert_int_equal(end_of(the_disk_dies_without_aio, p.dir, p.log), -SIGABRT);
    assert_true(was_said(&p, "cannot write the raft log, stopping error=\"write failed"));
    place_remove(&p);
}

TEST(the_metadata_has_descriptors_when_others_took_all)
{
    assert_ends_well(others_take_all_descriptors);
}

static int opens_fail; /* number of calls that will fail */

static int failing_open(const char *path, int flags, int mode)
{
    if (opens_fail > 0 && opens_fail-- > 0) {
        errno = EMFILE;
        return -1;
    }
    return open(path, flags, mode);
}

TEST(a_snapshot_that_has_no_descriptors_comes_later)
{
    sqlite3_vfs *vfs = sqlite3_vfs_find(nullptr);
    struct place p;
    char path[64];
    struct database *stored;
    void *data;
    size_t size;
    place_make(&p);
    snprintf(path, sizeof(path), "%s/metadata.db", p.dir);
    assert_int_equal(database_open(path, nullptr, nullptr, &stored), 0);
    (void)vfs->xSetSystemCall(vfs, "open", (sqlite3_syscall_ptr)failing_open);
    for (int i = 1; i <= 2; i++) { /* the database, and its WAL */
        opens_fail = i;
        assert_null(database_pin(stored));
        opens_fail = 0;
        struct database_pin *pin = database_pin(stored);
        assert_non_null(pin);
        assert_int_equal(database_pin_encode(pin, &data, &size), 0);
        assert_true(database_snapshot_intact(slice_of(data, size)));
        raft_free(data);
        database_pin_free(pin);
    }
    (void)vfs->xSetSystemCall(vfs, "open", nullptr);
    database_close(stored);
    place_remove(&p);
}

TEST(a_file_that_libraft_could_not_close_is_in_the_log)
{
    struct place p;
    place_make(&p);
    assert_int_equal(end_of(a_file_cannot_be_closed, p.dir, p.log), 0);
    assert_int_equal(end_of(goes_on, p.dir, p.log), 0);
    place_remove(&p);
}

TEST(the_log_goes_on_after_a_file_could_not_be_prepared)
{
    struct place p;
    place_make(&p);
    assert_int_equal(end_of(a_file_cannot_be_prepared, p.dir, p.log), 0);
    place_remove(&p);
}

static void timed_out(void *arg, enum error_code err, struct slice value)
{
    (void)value;
    atomic_fetch_add((atomic_int *)arg, err == ERR_REQUEST_TIMED_OUT);
}

/* Makes a leader write entries that no other node has: one command, and a barrier for each term. */
static void write_alone(struct cluster_node *n)
{
    static atomic_int count;
    struct buffer command = {0};
    atomic_store(&count, 0);
    command_encode_allocate_producer_ids(&command, &(struct allocate_producer_ids){n->id});
    quorum_submit_in_term(n->q, 0, buffer_slice(&command), 200, timed_out, &count);
    buffer_deinit(&command);
    for (int64_t end = clock_monotonic_ms() + WAIT_MS; atomic_load(&count) == 0; usleep(2000))
        assert_true(clock_monotonic_ms() < end);
}

TEST(a_former_leader_keeps_its_identity_and_loses_what_it_had_alone)
{
    struct cluster c;
    struct quorum_marker before, after;
    cluster_init(&c);
    for (int i = 0; i < 3; i++)
        assert_int_equal(node_start(&c.nodes[i]), 0);
    int former = cluster_leader(&c);
    assert_true(former >= 0);
    struct cluster_node *n = &c.nodes[former], *a = &c.nodes[(former + 1) % 3],
                        *b = &c.nodes[(former + 2) % 3];
    assert_int_equal(allocate(n), 0);
    node_stop(a, true);
    node_stop(b, true);
    write_alone(n);
    node_stop(n, true);
    assert_int_equal(node_start(a), 0);
    assert_int_equal(node_start(b), 0);
    assert_true(cluster_leader(&c) >= 0);
    assert_int_equal(allocate_many(a, 20), 20 * PRODUCER_ID_BLOCK);
    assert_int_equal(marker_read(n->dir, &before), 0);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(node_start(n), 0);
        assert_true(cluster_leader(&c) >= 0);
        assert_int_equal(allocate(n), (21 + i) * PRODUCER_ID_BLOCK);
        node_stop(n, true);
    }
    assert_int_equal(marker_read(n->dir, &after), 0);
    assert_true(before.raft_id == after.raft_id);
    cluster_deinit(&c);
}
