/*
 * Disaster recovery. When most voters are gone for good, the others cannot decide anything any
 * more. An operator then runs a restore on one node. Afterwards this node is alone in the quorum.
 *
 *   from its own log: a configuration with only this node is appended. So the node leads and
 *                     applies the whole log. Only entries that never reached this node are missing
 *   from a file:      a new log begins, with the state in the file
 *
 * Then the state is edited (database_take_over()), and a snapshot of it replaces the whole log. So
 * nodes that join get the edited state.
 *
 * Other logs of the same cluster may have different entries with the same index and term. So the
 * marker names the restore, and nodes that name another one are refused (join_admit()). While the
 * marker says `restoring`, the node does not start.
 */
#include <errno.h>
#include <fcntl.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "coord/quorum/quorum_folder.h"
#include "coord/quorum/quorum_internal.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"

constexpr int TRAILING = 1; /* entries kept behind the snapshot */
constexpr int LOOK_US = 10000;
constexpr int LOOKS_PER_S = 1000000 / LOOK_US;
constexpr int RESTORE_S_MAX = 300;
constexpr int FULL_S_MAX = 10; /* a restore of small metadata takes less than a second */

/* --- QUORUM thread --- */

static int configuration_alone(struct quorum *q, bool own_log)
{
    struct raft_configuration conf;
    raft_configuration_init(&conf);
    int rv = raft_configuration_add(&conf, q->marker.raft_id, q->address, RAFT_VOTER);
    if (rv == 0)
        rv = own_log ? raft_recover(&q->raft, &conf) : raft_bootstrap(&q->raft, &conf);
    raft_configuration_close(&conf);
    if (rv == 0)
        return 0;
    LOG_ERROR("cannot restore", "dir=%s error=\"%s\" detail=\"%s\"", q->raft_dir, raft_strerror(rv),
              q->io.errmsg);
    return -EIO;
}

/* Keeps the old log, and does so again at a second restore, because the first file may have been
 * the wrong one. What an unfinished restore from a file left behind is deleted. */
static int log_aside(struct quorum *q)
{
    char path[4096];
    snprintf(path, sizeof(path), "%s.replaced", q->raft_dir);
    for (int i = 2; access(path, F_OK) == 0; i++)
        snprintf(path, sizeof(path), "%s.replaced.%d", q->raft_dir, i);
    if (marker_folder_empty(q->raft_dir))
        return 0;
    return folder_replace(q->raft_dir, q->marker.from_file ? nullptr : path);
}

static int refuse(const struct quorum *q, const char *reason)
{
    LOG_ERROR("cannot restore", "dir=%s reason=\"%s\"", q->raft_dir, reason);
    return -ENOENT;
}

int restore_begin(struct quorum *q)
{
    bool own_log = q->options.restore_from == nullptr;
    if (own_log && q->marker.from_file)
        return refuse(q, "a restore from a file did not finish: run it again with the same file");
    if (own_log && marker_folder_empty(q->raft_dir))
        return refuse(q, "this node has no metadata log: restore from a file");
    if (own_log)
        (void)check_log(q); /* errors are logged, because another node may have a better log */
    else if (log_aside(q) != 0)
        return -EIO;
    if (!own_log || q->marker.raft_id == 0)
        q->marker.raft_id = raft_id_fresh(q->options.node_id);
    rng_system_bytes(&q->marker.restored, sizeof(q->marker.restored));
    q->marker.restoring = true;
    q->marker.from_file = !own_log;
    marker_write(q->dir, &q->marker);
    int err = raft_side_open(q);
    if (err == 0)
        err = configuration_alone(q, own_log);
    return err == 0 ? raft_side_start(q) : err;
}

void restore_turn(struct quorum *q)
{
    struct restore *r = &q->restore;
    if (atomic_load(&r->done) || !q->ready || q->snapshot.active)
        return;
    if (!r->edited) {
        if (q->options.restore_from != nullptr &&
            database_import(q->database, q->options.restore_from) != 0)
            abort(); /* the error is logged; the file was checked before */
        database_take_over(q->database, q->options.node_id, q->options.restore_from == nullptr);
        fsm_reload(q);
        r->edited = true;
        r->snapshots = q->snapshots;
        q->options.snapshot_trailing = TRAILING;
        fsm_snapshot_provoke(q);
    } else if (q->snapshots > r->snapshots) {
        q->marker.restoring = q->marker.from_file = false;
        marker_write(q->dir, &q->marker);
        atomic_store(&r->done, true);
    }
}

/* --- The caller's thread --- */

/* Reads the first value of the result as text. Returns false when there is none. */
static bool answer_of(sqlite3 *db, const char *sql, char out[200])
{
    sqlite3_stmt *row = nullptr;
    bool found = sqlite3_prepare_v2(db, sql, -1, &row, nullptr) == SQLITE_OK &&
                 sqlite3_step(row) == SQLITE_ROW;
    const unsigned char *text = found ? sqlite3_column_text(row, 0) : nullptr;
    snprintf(out, 200, "%s", text != nullptr ? (const char *)text : sqlite3_errmsg(db));
    sqlite3_finalize(row);
    return found;
}

/* Checks the file before anything in the folder is changed. */
static bool is_backup(const char *file)
{
    sqlite3 *db = nullptr;
    char answer[200] = "it cannot be opened";
    bool right =
        sqlite3_open_v2(file, &db, SQLITE_OPEN_READONLY, nullptr) == SQLITE_OK &&
        answer_of(db, "PRAGMA integrity_check", answer) && strcmp(answer, "ok") == 0 &&
        answer_of(db, "SELECT (SELECT count(*) FROM partitions) + (SELECT count(*) FROM slots)",
                  answer);
    if (right && !answer_of(db, "SELECT value FROM cluster WHERE key='cluster_id'", answer)) {
        snprintf(answer, sizeof(answer), "it contains no cluster metadata");
        right = false;
    }
    if (!right)
        LOG_ERROR("the file is no snapshot of a cluster's metadata", "file=%s error=\"%s\"", file,
                  answer);
    sqlite3_close(db);
    return right;
}

/* A node waits until there is room. A command must say so, and end. */
static int check_room(const char *dir)
{
    if (folder_has_room(dir))
        return 0;
    LOG_ERROR("cannot restore",
              "dir=%s error=\"%s\" way_out=\"make 32 MiB of room, and restore again\"", dir,
              strerror(ENOSPC));
    return -ENOSPC;
}

int quorum_restore(const struct quorum_options *options, const char *file)
{
    struct quorum_options own = *options;
    struct quorum *q;
    own.restore = true;
    own.restore_from = file;
    own.callbacks = (struct quorum_callbacks){0};
    if (file != nullptr && !is_backup(file))
        return -EBADMSG;
    int err = file != nullptr ? check_room(own.dir) : 0;
    if (err != 0 || (err = quorum_start(&own, &q)) != 0)
        return err;
    for (int i = 0; i < RESTORE_S_MAX * LOOKS_PER_S && !atomic_load(&q->restore.done); i++) {
        /* The quorum cannot be stopped cleanly while its database waits for room. */
        if (i >= FULL_S_MAX * LOOKS_PER_S && (check_room(own.dir) != 0 || quorum_lacks_room(q)))
            _exit(EXIT_FAILURE);
        usleep(LOOK_US);
    }
    if (!atomic_load(&q->restore.done)) {
        LOG_ERROR("the restore did not end in time: try again", "dir=%s", own.dir);
        err = -ETIMEDOUT;
    }
    quorum_stop(q);
    quorum_free(q);
    return err;
}

static bool copy_to(sqlite3 *db, const char *file)
{
    sqlite3_stmt *vacuum = nullptr;
    unlink(file);
    int fd = open(file, O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0600); /* for its owner only */
    if (fd >= 0)
        close(fd);
    bool ok = sqlite3_prepare_v2(db, "VACUUM INTO ?", -1, &vacuum, nullptr) == SQLITE_OK &&
              sqlite3_bind_text(vacuum, 1, file, -1, SQLITE_STATIC) == SQLITE_OK &&
              sqlite3_step(vacuum) == SQLITE_DONE;
    sqlite3_finalize(vacuum);
    return ok;
}

/* Writes to a temporary file first. A regular backup must not replace a good file when this node is
 * waiting for its quorum. */
int quorum_backup(const char *quorum_dir, const char *file)
{
    char path[4096], temporary[4096];
    sqlite3 *db = nullptr;
    const char *reason = nullptr;
    snprintf(path, sizeof(path), "%s/metadata.db", quorum_dir);
    snprintf(temporary, sizeof(temporary), "%s.new", file);
    bool ok = sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, nullptr) == SQLITE_OK &&
              sqlite3_busy_timeout(db, 5000) == SQLITE_OK;
    if (ok)
        reason = check_database(quorum_dir, db);
    if (!ok || (reason == nullptr && !copy_to(db, temporary)))
        reason = sqlite3_errmsg(db);
    int err = reason == nullptr ? file_replace(temporary, file) : 0;
    if (err != 0)
        reason = strerror(-err);
    if (reason != nullptr)
        fprintf(stderr, "millrace: cannot write %s: %s\n", file, reason);
    sqlite3_close(db);
    return reason == nullptr ? 0 : -EIO;
}
