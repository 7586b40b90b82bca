/* A Raft log in a folder, which child processes write. They may die at any point. */
#pragma once

#include <dlfcn.h>
#include <fcntl.h>
#include <sys/wait.h>

#include "tests/unit/await.h"
#include "tests/unit/coord/quorum/quorum_cluster.h"
#include "tests/unit/unit.h"

constexpr int OLD_TERM = 1;
constexpr int NEW_TERM = 2;

static atomic_int closings_fail; /* number of calls that will fail */

/* Replaces libc's rename(), which libuv calls to give a full log segment its final name. */
int rename(const char *from, const char *to)
{
    int (*real)(const char *, const char *) =
        (int (*)(const char *, const char *))dlsym(RTLD_NEXT, "rename");
    if (strstr(from, "/open-") == nullptr || atomic_load(&closings_fail) <= 0)
        return real(from, to);
    atomic_fetch_sub(&closings_fail, 1);
    errno = EMFILE;
    return -1;
}

/* --- These run in a child process --- */

/* Loads the log, and does not start Raft. */
static inline struct quorum *log_load(const char *dir, bool is_new)
{
    struct quorum_voter voters[] = {{1, "127.0.0.1:1"}, {2, "127.0.0.1:2"}, {3, "127.0.0.1:3"}};
    struct quorum_options o = {.node_id = 1,
                               .dir = dir,
                               .bind_address = "127.0.0.1:0",
                               .address = "127.0.0.1:1",
                               .voters = voters,
                               .voters_count = 3,
                               .voter = true};
    struct quorum *q;
    raft_term term;
    raft_id vote;
    raft_index start;
    struct raft_snapshot *snapshot;
    struct raft_entry *entries;
    size_t count;
    thread_set_role(&QUORUM);
    CHECK(quorum_open(&o, &q) == 0 && quorum_loop_begin(q) == 0);
    q->marker.raft_id = raft_id_of(1, 0);
    CHECK(raft_side_open(q) == 0 && (!is_new || raft_side_bootstrap(q) == 0));
    CHECK(q->io.load(&q->io, &term, &vote, &snapshot, &start, &entries, &count) == 0);
    return q;
}

static inline struct quorum *log_open(const char *dir)
{
    struct quorum *q = log_load(dir, true);
    CHECK(q->log.next == 2);
    return q;
}

static inline void written(struct raft_io_append *req, int status)
{
    CHECK(status == 0);
    req->data = nullptr;
}

/* Truncates the log at `index` first and then appends, as libraft does. */
static inline void write_entries(struct quorum *q, raft_index index, raft_term term, unsigned count)
{
    struct raft_entry entries[16];
    struct raft_io_append req = {.data = q};
    char bytes[8] = "entry";
    for (unsigned i = 0; i < count; i++)
        entries[i] = (struct raft_entry){term, RAFT_COMMAND, {bytes, sizeof(bytes)}, nullptr};
    CHECK(q->io.truncate(&q->io, index) == 0);
    CHECK(q->io.append(&q->io, &req, entries, count, written) == 0);
    while (req.data != nullptr)
        uv_run(&q->loop, UV_RUN_ONCE);
}

/* Starts a node that is the only voter. */
static inline struct quorum *start_alone(const char *dir, int snapshot_threshold)
{
    struct quorum_voter alone = {1, "127.0.0.1:1"};
    struct quorum_options o = {.node_id = 1,
                               .incarnation = rng_system_uuid(),
                               .dir = dir,
                               .bind_address = "127.0.0.1:0",
                               .address = "127.0.0.1:1",
                               .voters = &alone,
                               .voters_count = 1,
                               .voter = true,
                               .snapshot_threshold = snapshot_threshold,
                               .snapshot_trailing = snapshot_threshold / 2};
    struct quorum *q;
    CHECK(quorum_start(&o, &q) == 0);
    return q;
}

/* Waits until the node leads, and returns its applied index. */
static inline int64_t applied_of(struct quorum *q)
{
    struct quorum_status status;
    AWAIT((quorum_status(q, &status), status.leader && status.formed));
    return status.applied_index;
}

/* --- The test's own process --- */

/* Calls `run` in a child process. Returns its exit status, or the signal as a negative number. The
 * child's log lines go to the file `log`. */
static inline int end_of(void (*run)(const char *), const char *dir, const char *log)
{
    int status;
    pid_t child = fork();
    if (child == 0) {
        CHECK(freopen(log, "w", stderr) != nullptr);
        run(dir);
        _exit(0);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    return WIFSIGNALED(status) ? -WTERMSIG(status) : WEXITSTATUS(status);
}

struct place {
    char dir[32], log[64], raft_dir[64];
};

static inline void place_make(struct place *p)
{
    *p = (struct place){.dir = "quorum-log-XXXXXX"};
    assert_non_null(mkdtemp(p->dir));
    snprintf(p->log, sizeof(p->log), "%s/stderr", p->dir);
    snprintf(p->raft_dir, sizeof(p->raft_dir), "%s/raft", p->dir);
}

static inline void place_remove(const struct place *p)
{
    char command[64];
    snprintf(command, sizeof(command), "rm -r %s", p->dir);
    assert_int_equal(system(command), 0);
}

static inline bool was_said(const struct place *p, const char *text)
{
    char command[256];
    snprintf(command, sizeof(command), "grep -q '%s' %s", text, p->log);
    return system(command) == 0;
}

static inline const char *damage(struct place *p)
{
    struct quorum q = {.dir = p->dir, .raft_dir = p->raft_dir};
    assert_int_equal(marker_read(p->dir, &q.marker), 0);
    if (q.marker.raft_id == 0) /* log_open() writes no marker */
        q.marker.raft_id = raft_id_of(1, 0);
    return check_log(&q);
}
