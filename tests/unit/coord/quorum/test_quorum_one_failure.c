/* Each operation on the files of the Raft log fails once while a node writes entries and snapshots.
 * The node goes on. After a crash it has all that it acknowledged, once. */
#include <dirent.h>
#include <signal.h>
#include <sys/mman.h>

#include "tests/unit/coord/quorum/quorum_log_fixture.h"
#include "tests/unit/unit.h"

constexpr int THRESHOLD = 4;
constexpr int OPERATIONS = 30; /* more than a snapshot needs, with the file after it */

/* Shared with the child processes. */
static struct {
    atomic_int left; /* operations before the one that fails; below 0: none fails */
    atomic_bool failed;
    int64_t allocated;        /* the last producer id that was acknowledged */
    raft_index applied, last; /* the log's indexes at the crash */
} *run;

static int fail_at;

static bool fails(const char *path)
{
    if (run == nullptr || strstr(path, "/raft") == nullptr || atomic_load(&run->left) < 0 ||
        atomic_fetch_sub(&run->left, 1) != 0)
        return false;
    atomic_store(&run->failed, true);
    errno = EMFILE;
    return true;
}

/* --- These replace libc's functions. Descriptors come from the real ones, because ThreadSanitizer
 * learns of them only there --- */

int open64(const char *path, int flags, ...)
{
    int (*real)(const char *, int, ...) =
        (int (*)(const char *, int, ...))dlsym(RTLD_NEXT, "open64");
    va_list args;
    va_start(args, flags);
    int mode = va_arg(args, int);
    va_end(args);
    return fails(path) ? -1 : real(path, flags, mode);
}

int unlink(const char *path)
{
    return fails(path) ? -1 : unlinkat(AT_FDCWD, path, 0);
}

DIR *opendir(const char *path)
{
    DIR *(*real)(const char *) = (DIR * (*)(const char *)) dlsym(RTLD_NEXT, "opendir");
    return fails(path) ? nullptr : real(path);
}

/* --- These run in a child process --- */

/* Runs on the quorum's thread, so the node cannot add an entry of its own before the crash. */
static void crash(void *arg, enum error_code err, struct slice value)
{
    struct quorum *q = arg;
    CHECK(err == ERR_NONE);
    run->allocated = command_value_int64(value);
    run->applied = (raft_index)q->applied_index;
    run->last = raft_last_index(&q->raft);
    raise(SIGKILL);
}

static void works_on(const char *dir)
{
    struct cluster_node n = {.id = 1, .q = start_alone(dir, THRESHOLD)};
    (void)applied_of(n.q);
    atomic_store(&run->left, fail_at);
    for (int after = 0; after < 5 * THRESHOLD; after += atomic_load(&run->failed))
        CHECK(allocate(&n) >= 0);
    struct buffer command = {0};
    command_encode_allocate_producer_ids(&command, &(struct allocate_producer_ids){n.id});
    quorum_submit_in_term(n.q, 0, buffer_slice(&command), WAIT_MS, crash, n.q);
    for (;;)
        pause();
}

static void ends_where_it_ended(const char *dir)
{
    raft_index last = log_load(dir, false)->log.next - 1;
    CHECK(last >= run->applied && last <= run->last);
}

static void has_it_all(const char *dir)
{
    struct cluster_node n = {.id = 1, .q = start_alone(dir, THRESHOLD)};
    (void)applied_of(n.q);
    CHECK(allocate(&n) == run->allocated + PRODUCER_ID_BLOCK);
}

/* --- The test's own process --- */

TEST(no_failed_operation_stalls_the_log_or_moves_an_entry)
{
    run = mmap(nullptr, sizeof(*run), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    assert_true(run != MAP_FAILED);
    if (access("/dev/shm", W_OK) == 0) /* it makes the many rounds faster */
        assert_int_equal(chdir("/dev/shm"), 0);
    for (fail_at = 0; fail_at < OPERATIONS; fail_at++) {
        struct place p;
        *run = (typeof(*run)){.left = -1};
        place_make(&p);
        if (end_of(works_on, p.dir, p.log) != -SIGKILL)
            fail_msg("operation %d: the node did not go on, see %s", fail_at, p.log);
        if (end_of(ends_where_it_ended, p.dir, p.log) != 0 || end_of(has_it_all, p.dir, p.log) != 0)
            fail_msg("operation %d: the log is wrong after a crash, see %s", fail_at, p.log);
        place_remove(&p);
    }
}
