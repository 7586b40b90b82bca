/* Storing a snapshot closes and removes files of the Raft log. After a crash or a failed step in
 * the middle of that, every entry must still have its index. */
#include "tests/unit/coord/quorum/quorum_log_fixture.h"
#include "tests/unit/unit.h"

constexpr int THRESHOLD = 10;

static atomic_bool dies_at_removal;

/* Replaces libc's unlink(), which libuv calls to remove a closed file. */
int unlink(const char *path)
{
    if (atomic_load(&dies_at_removal) && strstr(path, "/raft/0") != nullptr)
        _exit(0);
    return unlinkat(AT_FDCWD, path, 0);
}

/* --- These run in a child process --- */

static struct {
    raft_index old_end; /* of the log before the leader's snapshot */
    raft_index snapshot;
    int closings_fail;
    bool dies;
} plan;

static void stored(struct raft_io_snapshot_put *req, int status)
{
    CHECK(status == 0);
    req->data = nullptr;
}

static void a_snapshot_comes(const char *dir)
{
    struct quorum *q = log_open(dir);
    struct raft_io_snapshot_put req = {.data = q};
    struct raft_buffer bytes;
    struct raft_snapshot snapshot = {.index = plan.snapshot,
                                     .term = NEW_TERM,
                                     .configuration_index = 1,
                                     .bufs = &bytes,
                                     .n_bufs = 1};
    raft_configuration_init(&snapshot.configuration);
    CHECK(raft_configuration_add(&snapshot.configuration, q->marker.raft_id, "127.0.0.1:1",
                                 RAFT_VOTER) == 0);
    CHECK(database_pin_encode(database_pin(q->database), &bytes.base, &bytes.len) == 0);
    write_entries(q, 2, OLD_TERM, (unsigned)plan.old_end - 1);
    CHECK(q->io.set_term(&q->io, NEW_TERM) == 0);
    atomic_store(&dies_at_removal, plan.dies);
    atomic_store(&closings_fail, plan.closings_fail);
    CHECK(q->io.snapshot_put(&q->io, 0, &req, &snapshot, stored) == 0);
    while (req.data != nullptr)
        uv_run(&q->loop, UV_RUN_ONCE);
    CHECK(!plan.dies && atomic_load(&closings_fail) == 0);
}

static void entries_follow_the_snapshot(const char *dir)
{
    struct quorum *q = log_load(dir, false);
    CHECK(q->log.next == plan.snapshot + 1);
    write_entries(q, plan.snapshot + 1, NEW_TERM, 15);
}

static void they_have_their_indexes(const char *dir)
{
    CHECK(log_load(dir, false)->log.next == plan.snapshot + 16);
}

static FILE *end_open(const char *dir, const char *mode)
{
    char path[64];
    snprintf(path, sizeof(path), "%s/end", dir);
    FILE *file = fopen(path, mode);
    CHECK(file != nullptr);
    return file;
}

/* Makes snapshots of its own, and notes the end of the log. */
static void snapshots_are_made(const char *dir)
{
    struct cluster_node n = {.id = 1, .q = start_alone(dir, THRESHOLD)};
    (void)applied_of(n.q);
    atomic_store(&closings_fail, plan.closings_fail);
    for (int i = 0; i < 3 * THRESHOLD || atomic_load(&closings_fail) > 0; i++)
        CHECK(allocate(&n) >= 0);
    for (int i = 0; i < 3 * THRESHOLD; i++)
        CHECK(allocate(&n) >= 0);
    quorum_stop(n.q);
    FILE *file = end_open(dir, "w");
    CHECK(fwrite(&n.q->log.next, sizeof(raft_index), 1, file) == 1 && fclose(file) == 0);
}

static void the_log_ends_as_noted(const char *dir)
{
    raft_index next;
    CHECK(fread(&next, sizeof(next), 1, end_open(dir, "r")) == 1);
    CHECK(log_load(dir, false)->log.next == next);
}

/* --- The test's own process --- */

static void start_with(struct place *p, void (*run)(const char *))
{
    assert_null(damage(p));
    assert_int_equal(end_of(run, p->dir, p->log), 0);
}

static void install_and_start_twice(void)
{
    struct place p;
    place_make(&p);
    assert_int_equal(end_of(a_snapshot_comes, p.dir, p.log), 0);
    start_with(&p, entries_follow_the_snapshot);
    start_with(&p, they_have_their_indexes);
    place_remove(&p);
}

TEST(a_crash_before_a_shorter_log_is_removed_moves_no_entry)
{
    plan = (typeof(plan)){.old_end = 10, .snapshot = 20, .dies = true};
    install_and_start_twice();
}

TEST(a_crash_before_a_longer_log_is_removed_keeps_none_of_it)
{
    plan = (typeof(plan)){.old_end = 16, .snapshot = 12, .dies = true};
    install_and_start_twice();
}

TEST(a_file_that_was_not_closed_goes_with_the_replaced_log)
{
    plan = (typeof(plan)){.old_end = 10, .snapshot = 20, .closings_fail = 1};
    install_and_start_twice();
}

TEST(files_that_a_snapshot_replaced_are_not_missed)
{
    struct place p;
    char path[64];
    plan = (typeof(plan)){.old_end = 10, .snapshot = 20};
    place_make(&p);
    assert_int_equal(end_of(a_snapshot_comes, p.dir, p.log), 0);
    snprintf(path, sizeof(path), "%s/log.end", p.dir);
    FILE *note = fopen(path, "w"); /* as it was before the snapshot came */
    fprintf(note, "%llu 10 1 0\n", raft_id_of(1, 0));
    fclose(note);
    assert_null(damage(&p));
    place_remove(&p);
}

/* `installed`: the log begins with a leader's snapshot, so there is no closed file at first. */
static void fail_to_close(int files, bool installed)
{
    struct place p;
    plan = (typeof(plan)){.old_end = 10, .snapshot = 20};
    place_make(&p);
    assert_int_equal(end_of(installed ? a_snapshot_comes : snapshots_are_made, p.dir, p.log), 0);
    plan.closings_fail = files;
    assert_int_equal(end_of(snapshots_are_made, p.dir, p.log), 0);
    start_with(&p, the_log_ends_as_noted);
    place_remove(&p);
}

TEST(a_file_that_a_snapshot_could_not_close_is_read_once)
{
    for (int files = 1; files <= 4; files++)
        fail_to_close(files, false);
}

TEST(so_is_the_first_file_after_a_leaders_snapshot)
{
    fail_to_close(1, true);
}
