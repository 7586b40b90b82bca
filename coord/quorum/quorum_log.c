/* The functions that libraft calls to write its log, and the file descriptors that they need. */
#include "coord/quorum/quorum_log.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

#include "coord/quorum/quorum_folder.h"
#include "coord/quorum/quorum_internal.h"
#include "coord/quorum/quorum_segments.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/base/troubles.h"

constexpr int RETRY_MS = 1000; /* until libraft repeats what the disk has refused */
constexpr int LATE_MS = 2500;
constexpr int ATTEMPTS = 10;
constexpr int LOOK_AT = 64; /* how many descriptor numbers to check */

struct append_wrap {
    struct raft_io_append req;
    struct raft_io_append *inner;
    raft_io_append_cb cb;
    struct quorum *q;
    raft_index cut; /* index at which the log was cut before this append; 0: it was not cut */
    raft_index last;
};

/* --- Descriptors --- */

/* An operator may change the limit while the node runs. */
static int descriptors_max(void)
{
    struct rlimit limit;
    CHECK(getrlimit(RLIMIT_NOFILE, &limit) == 0);
    return (int)MIN(limit.rlim_cur, INT_MAX);
}

/* The kernel always returns the lowest free number. So while the highest numbers are free, there
 * are enough. Opening descriptors as a test would take them from other threads. */
static bool descriptors_free(int count)
{
    int limit = descriptors_max();
    for (int fd = limit - 1; count > 0 && fd > limit - LOOK_AT; fd--)
        count -= fcntl(fd, F_GETFD) < 0;
    return count <= 0;
}

void log_lend(struct quorum *q)
{
    struct quorum_log *log = &q->log;
    if (log->spare[0] == 0 || descriptors_free(LOG_SPARE / 2))
        return;
    if (log_is_due(&log->complained_ms))
        LOG_WARN("no descriptors are left but those kept for the metadata", "kept=%d", LOG_SPARE);
    for (int i = 0; i < LOG_SPARE && log->spare[i] > 0; i++) {
        close(log->spare[i]);
        log->spare[i] = 0;
    }
}

void log_take(struct quorum *q)
{
    struct quorum_log *log = &q->log;
    if (log->spare[LOG_SPARE - 1] > 0 || !descriptors_free(2 * LOG_SPARE))
        return;
    for (int i = 0; i < LOG_SPARE; i++) {
        if (log->spare[i] == 0)
            log->spare[i] = open("/dev/null", O_RDONLY | O_CLOEXEC);
        if (log->spare[i] < 0) {
            log->spare[i] = 0;
            return;
        }
    }
}

/* --- Writing --- */

static void write_failed(const struct quorum *q, const char *error)
{
    LOG_ERROR("cannot write the raft log, stopping", "error=\"%s\" dir=%s", error, q->raft_dir);
    abort();
}

static void retries_note(const struct quorum *q, bool *kind_fails, bool fails)
{
    *kind_fails = fails;
    folder_note_retries(q);
}

static void notes_write(struct quorum *q, bool sync)
{
    int err = check_cuts_write(&q->log, sync);
    if (err != 0)
        write_failed(q, strerror(-err));
}

/* Call it before entries behind `index` are removed. */
static void promises_lower(struct quorum *q, raft_index index)
{
    if (index >= q->log.promises.index)
        return;
    q->log.promises.index = index;
    check_promises_write(q, true);
}

/* The entries up to `index` were written. A cut or a snapshot may be about to replace them. */
static void promises_raise(struct quorum *q, raft_index index)
{
    if (q->log.cuts.count > 0 || index >= q->log.next)
        return;
    q->log.promises.index = index;
    check_promises_write(q, false);
}

static void cut_confirm(struct quorum *q, raft_index index)
{
    int err = segments_check_cut(q->raft_dir, index);
    for (int attempts = 1; err != 0 && err != -EEXIST && attempts < ATTEMPTS; attempts++) {
        log_lend(q);
        err = segments_check_cut(q->raft_dir, index);
    }
    if (err != 0 && err != -EEXIST)
        write_failed(q, strerror(-err));
    if (err != 0) {
        LOG_ERROR(
            "entries that others replaced could not be removed from the raft log, stopping",
            "dir=%s index=%llu next=\"after a restart this node joins the quorum as a new member\"",
            q->raft_dir, index);
        abort();
    }
    vec_remove(&q->log.cuts, 0);
    notes_write(q, false); /* no sync: an old note does no harm while this process runs */
}

/* If an append fails, the process stops. A later append that succeeds would leave a hole in the
 * log. */
static void append_done(struct raft_io_append *req, int status)
{
    struct append_wrap *wrap = req->data;
    if (status != 0 && status != RAFT_CANCELED)
        write_failed(wrap->q, raft_strerror(status));
    if (status == 0 && wrap->cut != 0)
        cut_confirm(wrap->q, wrap->cut);
    if (status == 0)
        promises_raise(wrap->q, wrap->last);
    wrap->q->log.appends--;
    wrap->q->log.moved_ms = clock_monotonic_ms();
    troubles_clear(wrap->q->options.troubles, TROUBLE_METADATA_LOG, -1, wrap->q->raft_dir);
    log_take(wrap->q);
    wrap->cb(wrap->inner, status);
    free(wrap);
}

static int append_wrapped(struct raft_io *io, struct raft_io_append *req,
                          const struct raft_entry entries[], unsigned n, raft_io_append_cb cb)
{
    struct quorum *q = ((struct raft *)io->data)->data;
    struct quorum_log *log = &q->log;
    struct append_wrap *wrap = mem_zalloc(sizeof(*wrap));
    *wrap = (struct append_wrap){.inner = req, .cb = cb, .q = q, .cut = log->cut ? log->next : 0};
    wrap->req.data = wrap;
    log->cut = false;
    log->next += n;
    wrap->last = log->next - 1;
    log->term = entries[n - 1].term;
    if (log->appends++ == 0)
        log->moved_ms = clock_monotonic_ms();
    log_lend(q);
    int rv = log->io_append(io, &wrap->req, entries, n, append_done);
    if (rv != 0)
        write_failed(q, raft_strerror(rv));
    return rv;
}

/* libraft calls this before every append, with the index of the first new entry. */
static int truncate_wrapped(struct raft_io *io, raft_index index)
{
    struct quorum *q = ((struct raft *)io->data)->data;
    struct quorum_log *log = &q->log;
    if (index < log->next && !MUTANT(MUTANT_CUTS_TRUSTED)) {
        LOG_INFO("replacing entries that no majority had", "index=%llu last=%llu", index,
                 log->next - 1);
        folder_await(q); /* a cut that fails cannot be repeated */
        vec_push(&log->cuts, ((struct log_cut){log->next - 1, log->term}));
        notes_write(q, true);
        log_lend(q);
        log->cut = true;
    }
    promises_lower(q, index - 1);
    log->next = index;
    return log->io_truncate(io, index);
}

static int load_wrapped(struct raft_io *io, raft_term *term, raft_id *vote,
                        struct raft_snapshot **snapshot, raft_index *start,
                        struct raft_entry **list, size_t *count)
{
    struct quorum *q = ((struct raft *)io->data)->data;
    int rv = q->log.io_load(io, term, vote, snapshot, start, list, count);
    if (rv == 0) {
        q->log.next = *start + *count;
        q->log.term = *count > 0 ? (*list)[*count - 1].term : 0;
        q->log.promises = (struct promises){q->marker.raft_id, *term, *vote, q->log.next - 1};
        check_promises_write(q, true);
    }
    return rv;
}

/* libraft opens a file for every change of the term or the vote. */
static int set_term_wrapped(struct raft_io *io, raft_term term)
{
    struct quorum *q = ((struct raft *)io->data)->data;
    log_lend(q);
    int rv = q->log.io_set_term(io, term);
    while (rv != 0 && folder_await(q))
        rv = q->log.io_set_term(io, term);
    if (rv == 0 && term != q->log.promises.term) {
        q->log.promises.term = term;
        q->log.promises.vote = 0;
        check_promises_write(q, false);
    }
    log_take(q);
    return rv;
}

static int set_vote_wrapped(struct raft_io *io, raft_id id)
{
    struct quorum *q = ((struct raft *)io->data)->data;
    log_lend(q);
    int rv = q->log.io_set_vote(io, id);
    while (rv != 0 && folder_await(q))
        rv = q->log.io_set_vote(io, id);
    if (rv == 0) {
        q->log.promises.vote = id;
        check_promises_write(q, false);
    }
    log_take(q);
    return rv;
}

struct put_wrap {
    struct raft_io_snapshot_put req;
    struct raft_io_snapshot_put *inner;
    raft_io_snapshot_put_cb cb;
    struct quorum *q;
    const struct raft_snapshot *snapshot;
    unsigned trailing;
    raft_index first;
    int attempts;
};

static void put_done(struct raft_io_snapshot_put *req, int status);

static int put_begin(struct put_wrap *wrap)
{
    struct quorum *q = wrap->q;
    wrap->attempts++;
    log_lend(q);
    return q->io_snapshot_put(&q->io, wrap->trailing, &wrap->req, wrap->snapshot, put_done);
}

/* libraft has closed, or given up, all files with the snapshot's entries. After the leader's
 * snapshot it writes no entry before put_done() returns. Returns 0 or an error of libraft. */
static int put_finish(const struct put_wrap *wrap)
{
    const char *dir = wrap->q->raft_dir;
    log_lend(wrap->q);
    if (wrap->trailing == 0)
        return segments_remove_open(dir) == 0 ? 0 : RAFT_IOERR;
    (void)segments_mend(dir, wrap->first, wrap->snapshot->index);
    return 0;
}

/* libraft cannot go on after an error here, even if only a descriptor was missing for a moment. */
static void put_done(struct raft_io_snapshot_put *req, int status)
{
    struct put_wrap *wrap = req->data;
    if (status == 0)
        status = put_finish(wrap);
    if (status != 0 && status != RAFT_CANCELED &&
        (wrap->attempts < ATTEMPTS || folder_await(wrap->q))) {
        LOG_WARN("could not store a metadata snapshot, trying again", "error=\"%s\"",
                 raft_strerror(status));
        status = put_begin(wrap);
        if (status == 0)
            return;
    }
    if (status != 0 && status != RAFT_CANCELED)
        write_failed(wrap->q, raft_strerror(status));
    if (status == 0)
        retries_note(wrap->q, &wrap->q->log.snapshot_fails, false);
    if (status == 0 && wrap->trailing != 0)
        fsm_snapshot_stored(wrap->snapshot);
    log_take(wrap->q);
    wrap->cb(wrap->inner, status);
    free(wrap);
}

int log_snapshot_put(struct quorum *q, unsigned trailing, raft_index first,
                     struct raft_io_snapshot_put *req, const struct raft_snapshot *snapshot,
                     raft_io_snapshot_put_cb cb)
{
    struct put_wrap *wrap = mem_alloc(sizeof(*wrap));
    *wrap = (struct put_wrap){.req.data = wrap,
                              .inner = req,
                              .cb = cb,
                              .q = q,
                              .snapshot = snapshot,
                              .trailing = trailing,
                              .first = first};
    if (trailing == 0) {
        promises_lower(q, snapshot->index);
        q->log.next = snapshot->index + 1;
        q->log.term = snapshot->term;
    }
    int rv = put_begin(wrap);
    if (rv != 0)
        free(wrap);
    return rv;
}

/*
 * libraft 0.22.1 does not report a failed write. It tries again after a second, and then uses a
 * wrong pointer as its file. The error message is set before that, so this function looks for it.
 */
void log_turn(const struct quorum *q)
{
    static const char WITH_ERRNO[] = "write failed: -";
    if (strncmp(q->io.errmsg, WITH_ERRNO, strlen(WITH_ERRNO)) == 0) {
        char text[RAFT_ERRMSG_BUF_SIZE + 128];
        snprintf(text, sizeof(text), "%s (%s)", q->io.errmsg,
                 strerror((int)strtol(q->io.errmsg + strlen(WITH_ERRNO), nullptr, 10)));
        write_failed(q, text);
    }
    if (strncmp(q->io.errmsg, "write failed", 12) == 0 ||
        strncmp(q->io.errmsg, "short write", 11) == 0)
        write_failed(q, q->io.errmsg);
    /* A node applies what the others have stored, so nothing else shows this. It is set for good,
     * because this thread may be the next to hang. */
    if (q->log.appends > 0 && clock_monotonic_ms() - q->log.moved_ms >= LATE_MS)
        troubles_set(q->options.troubles, TROUBLE_METADATA_LOG, -1, q->raft_dir,
                     "a write does not finish");
}

/* Returns what follows `words` at the beginning of `message`, or NULL. */
static const char *text_after(const char *message, const char *words)
{
    return strncmp(message, words, strlen(words)) == 0 ? message + strlen(words) : nullptr;
}

/* libraft 0.22.1 creates its files ahead. If it cannot sync the folder then, it leaves the new file
 * there, and all further attempts fail because the file exists. The log would stand still for ever.
 * Call this right before an attempt. */
static void segment_retry(struct quorum *q, const char *name)
{
    char path[4096];
    retries_note(q, &q->log.segment_fails, true);
    snprintf(path, sizeof(path), "%s/%s", q->raft_dir, name);
    if (unlink(path) == 0)
        LOG_WARN("could not prepare a file of the raft log, trying again", "file=%s", path);
}

/*
 * libraft 0.22.1 tries for ever to create a file of the log and to write a snapshot, and only its
 * trace tells of that. Its other two retries are noticed elsewhere: an append by log_turn(), and a
 * connection by the transport. Traces come on any thread, but the three below on the quorum's.
 */
static void traced(struct raft_tracer *tracer, int type, const void *info)
{
    struct quorum *q = tracer->impl;
    const struct raft_tracer_info *trace = info;
    if (q->raft.tracer != nullptr) /* with LIBRAFT_TRACE */
        q->raft.tracer->emit(q->raft.tracer, type, info);
    if (type != RAFT_TRACER_DIAGNOSTIC)
        return;
    const char *message = trace->diagnostic.message;
    const char *segment = text_after(message, "retry creating segment ");
    if (segment != nullptr)
        segment_retry(q, segment);
    else if (text_after(message, "completed creation of ") != nullptr)
        retries_note(q, &q->log.segment_fails, false);
    else if (text_after(message, "retry snapshot write") != nullptr)
        retries_note(q, &q->log.snapshot_fails, true);
}

int log_init(struct quorum *q)
{
    struct quorum_log *log = &q->log;
    log->notes = check_cuts_open(q->dir);
    if (log->notes == nullptr)
        return -EIO;
    log->tracer = (struct raft_tracer){.impl = q, .version = 2, .emit = traced};
    raft_uv_set_tracer(&q->io, &log->tracer);
    raft_uv_set_disk_retry(&q->io, RETRY_MS);
    log->io_load = q->io.load;
    log->io_set_term = q->io.set_term;
    log->io_set_vote = q->io.set_vote;
    log->io_truncate = q->io.truncate;
    log->io_append = q->io.append;
    q->io.load = load_wrapped;
    q->io.set_term = set_term_wrapped;
    q->io.set_vote = set_vote_wrapped;
    q->io.truncate = truncate_wrapped;
    q->io.append = append_wrapped;
    log_take(q);
    return 0;
}

void log_deinit(struct quorum *q)
{
    vec_deinit(&q->log.cuts);
    if (q->log.notes != nullptr)
        fclose(q->log.notes);
    if (q->log.promises_file != nullptr)
        fclose(q->log.promises_file);
    for (int i = 0; i < LOG_SPARE && q->log.spare[i] > 0; i++)
        close(q->log.spare[i]);
}
