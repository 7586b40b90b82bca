/*
 * Checks that the Raft log on this disk is complete, before libraft opens it. A voter that lost
 * entries it had acknowledged, or a vote it had given, must not go on with its old Raft id. It
 * joins again as a new member (quorum_join.c).
 *
 * libraft finds damage in files that it had closed. It does not notice missing files at the end. In
 * a file that was open it takes damage for an incomplete last write, and drops the rest. And it
 * cannot check the content of our snapshots. So this file regularly notes how far the log is safe,
 * in log.end: the Raft id, the index, and the end of the last closed file. None of this can be
 * truncated any more.
 *
 * The last number in log.end is the entry that last changed the database. The database is built
 * again at every start. When it does not reach that entry, tools that read metadata.db are told so.
 *
 * log.cuts has one line, index and term, for each end of the log that was being cut off
 * (quorum_log.h). log.promises has the Raft id, term, vote and last index (promises.h). In it and
 * in log.end, a checksum follows the numbers. A damaged note counts as none.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "coord/quorum/quorum_folder.h"
#include "coord/quorum/quorum_internal.h"
#include "coord/quorum/quorum_segments.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/base/text_checksum.h"

#define NOTE "log.end"
constexpr int NOTE_EVERY_MS = 1000;
#define CUTS "log.cuts"
constexpr int CUTS_BYTES = 4096;
#define PROMISES "log.promises"
constexpr int NUMBERS = 4; /* in a note */
constexpr int NOTE_BYTES = 128;

struct log_end {
    raft_id raft_id;
    uint64_t index;
    uint64_t closed;
    uint64_t changed; /* the last entry that changed the database */
};

/* All numbers are 0 if there is no note. */
static enum text_checksum numbers_read(const char *dir, const char *name, uint64_t out[NUMBERS])
{
    char path[4096], text[NOTE_BYTES], *rest = text;
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    (void)file_read_text(path, text, sizeof(text));
    enum text_checksum found = text_checksum_check(text);
    for (int i = 0; i < NUMBERS; i++)
        out[i] = found == TEXT_DAMAGED ? 0 : strtoull(rest, &rest, 10);
    return found;
}

static void numbers_format(const uint64_t n[NUMBERS], char text[NOTE_BYTES])
{
    char checksum[TEXT_CHECKSUM_SIZE];
    int size = snprintf(text, NOTE_BYTES, "%" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 "\n", n[0],
                        n[1], n[2], n[3]);
    text_checksum_make(text, checksum);
    memcpy(text + size, checksum, sizeof(checksum));
}

static struct log_end note_read(const char *dir)
{
    uint64_t n[NUMBERS];
    (void)numbers_read(dir, NOTE, n);
    return (struct log_end){n[0], n[1], n[2], n[3]};
}

static struct promises promises_read(const char *dir)
{
    uint64_t n[NUMBERS];
    if (numbers_read(dir, PROMISES, n) != TEXT_INTACT)
        return (struct promises){0};
    return (struct promises){n[0], n[1], n[2], n[3]};
}

raft_id check_noted_id(const struct quorum *q)
{
    struct log_end noted = note_read(q->dir);
    return raft_id_node(noted.raft_id) == q->options.node_id ? noted.raft_id : 0;
}

/* The last index in a closed file that ends at `max` or before. */
static uint64_t closed_end(const char *raft_dir, uint64_t max)
{
    uint64_t first, last, end = 0;
    DIR *folder = opendir(raft_dir);
    const struct dirent *entry;
    while (folder != nullptr && (entry = readdir(folder)) != nullptr) {
        if (sscanf(entry->d_name, "%16" SCNu64 "-%16" SCNu64, &first, &last) == 2 && last <= max)
            end = MAX(end, last);
    }
    if (folder != nullptr)
        closedir(folder);
    return end;
}

/* --- Noting --- */

struct note {
    uv_work_t work;
    struct quorum *q;
    struct log_end end;
    int err;
};

/* Writes the note. If it gets lost, the next check finds less; nothing else depends on it. */
static void note_write(uv_work_t *work)
{
    struct note *n = CONTAINER_OF(work, struct note, work);
    char path[4096], temporary[4096], text[NOTE_BYTES];
    snprintf(path, sizeof(path), "%s/" NOTE, n->q->dir);
    snprintf(temporary, sizeof(temporary), "%s/" NOTE ".new", n->q->dir);
    (void)segments_mend(n->q->raft_dir, 0, 0);
    n->end.closed = closed_end(n->q->raft_dir, n->end.index);
    FILE *file = fopen(temporary, "we");
    if (file == nullptr) {
        n->err = -errno;
        return;
    }
    numbers_format((uint64_t[]){n->end.raft_id, n->end.index, n->end.closed, n->end.changed}, text);
    bool ok = fputs(text, file) >= 0;
    n->err = fclose(file) != 0 || !ok ? -errno : file_replace(temporary, path);
    if (n->err != 0)
        unlink(temporary);
}

static void note_written(uv_work_t *work, int status)
{
    (void)status;
    struct note *n = CONTAINER_OF(work, struct note, work);
    n->q->noting = false;
    folder_note(n->q, n->err);
    if (n->err != 0)
        n->q->noted_index = 0; /* the next attempt shows whether the error lasts */
    free(n);
}

void check_note(struct quorum *q)
{
    uint64_t safe = MIN((uint64_t)raft_last_applied(&q->raft), q->raft.last_stored);
    int64_t now_ms = clock_monotonic_ms();
    if (q->noting || safe <= q->noted_index || now_ms - q->noted_ms < NOTE_EVERY_MS)
        return;
    struct note *n = mem_zalloc(sizeof(*n));
    *n = (struct note){.q = q,
                       .end = {.raft_id = q->marker.raft_id,
                               .index = safe,
                               .changed = (uint64_t)database_changed_index(q->database)}};
    q->noting = true;
    q->noted_index = safe;
    q->noted_ms = now_ms;
    CHECK(uv_queue_work(&q->loop, &n->work, note_write, note_written) == 0);
}

static int overwrite(FILE *file, const char *text, size_t size, bool sync)
{
    rewind(file);
    if (fwrite(text, size, 1, file) != 1 || fflush(file) != 0)
        return -errno;
    return sync ? SYNC(RAFT_NOTE, file_sync(file)) : 0;
}

static int promises_store(struct quorum_log *log, const char *path, bool sync)
{
    const struct promises *p = &log->promises;
    char text[NOTE_BYTES] = "";
    if (log->promises_file == nullptr)
        log->promises_file = fopen(path, "we");
    if (log->promises_file == nullptr)
        return -errno;
    numbers_format((uint64_t[]){p->id, p->term, p->vote, p->index}, text);
    return overwrite(log->promises_file, text, sizeof(text), sync);
}

void check_promises_write(struct quorum *q, bool sync)
{
    char path[4096];
    if (q->log.promises.id == 0 || q->log.promises_failed)
        return; /* the id is set when the log is loaded */
    snprintf(path, sizeof(path), "%s/" PROMISES, q->dir);
    int err = promises_store(&q->log, path, sync);
    if (err == 0)
        return;
    q->log.promises_failed = true;
    unlink(path);
    LOG_WARN("could not note how far the raft log is stored, going on without the note",
             "path=%s error=\"%s\"", path, strerror(-err));
}

/* --- Entries that are cut off --- */

static void cuts_path(const char *dir, char path[4096])
{
    snprintf(path, 4096, "%s/" CUTS, dir);
}

FILE *check_cuts_open(const char *dir)
{
    struct quorum_log empty = {0};
    char path[4096];
    cuts_path(dir, path);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0644);
    int err = fd < 0 ? -errno : 0;
    if (err == 0) {
        empty.notes = fdopen(fd, "r+");
        CHECK(empty.notes != nullptr);
        err = check_cuts_write(&empty, true);
    }
    if (err == 0)
        err = SYNC(RAFT_NOTE_NAME, folder_sync(dir));
    if (err == 0)
        return empty.notes;
    LOG_ERROR("cannot write beside the raft log", "path=%s error=\"%s\"", path, strerror(-err));
    if (empty.notes != nullptr)
        fclose(empty.notes);
    return nullptr;
}

int check_cuts_write(const struct quorum_log *log, bool sync)
{
    char text[CUTS_BYTES] = "";
    size_t used = 0;
    FOR_EACH (cut, log->cuts.items, log->cuts.count) {
        used +=
            (size_t)snprintf(text + used, sizeof(text) - used, "%llu %llu\n", cut->last, cut->term);
        if (used >= sizeof(text))
            return -ENOSPC; /* the disk has not written anything for about a hundred leaders */
    }
    return overwrite(log->notes, text, sizeof(text), sync);
}

/* --- Looking --- */

struct loaded {
    raft_term term;
    raft_id voted_for;
    struct raft_snapshot *snapshot;
    raft_index start_index;
    struct raft_entry *entries;
    size_t entries_count;
};

static void loaded_free(struct loaded *l)
{
    const void *batch =
        nullptr; /* entries of one batch share its memory and lie next to each other */
    for (size_t i = 0; i < l->entries_count; i++) {
        if (l->entries[i].batch != batch)
            raft_free(l->entries[i].batch);
        batch = l->entries[i].batch;
    }
    raft_free(l->entries);
    if (l->snapshot == nullptr)
        return;
    for (unsigned i = 0; i < l->snapshot->n_bufs; i++)
        raft_free(l->snapshot->bufs[i].base);
    raft_free(l->snapshot->bufs);
    raft_configuration_close(&l->snapshot->configuration);
    raft_free(l->snapshot);
}

static raft_term term_at(const struct loaded *l, raft_index index)
{
    bool there = index >= l->start_index && index < l->start_index + l->entries_count;
    return there ? l->entries[index - l->start_index].term : 0;
}

/* True when an entry that was replaced is still there, and the new entries were written behind it
 * (quorum_log.h). */
static bool is_shifted(const struct quorum *q, const struct loaded *l)
{
    char path[4096], line[64];
    raft_index end = l->start_index + l->entries_count - 1;
    bool shifted = false;
    cuts_path(q->dir, path);
    FILE *file = fopen(path, "re");
    while (file != nullptr && fgets(line, sizeof(line), file) != nullptr) {
        char *rest = line;
        raft_index last = strtoull(rest, &rest, 10);
        raft_term term = strtoull(rest, &rest, 10);
        shifted = shifted || (last < end && term != 0 && term_at(l, last) == term);
    }
    if (file != nullptr)
        fclose(file);
    return shifted;
}

static const char *judge(const struct quorum *q, const struct loaded *l)
{
    struct log_end noted = note_read(q->dir);
    raft_index last = l->start_index + l->entries_count - 1;
    raft_term last_term = l->entries_count > 0     ? l->entries[l->entries_count - 1].term
                          : l->snapshot != nullptr ? l->snapshot->term
                                                   : 0;
    /* A node that bootstraps writes the marker after the first entry. So a longer log needs a
     * marker with a Raft id. The only voter is an exception: its log cannot be another node's. */
    if (q->marker.raft_id == 0 && (l->snapshot != nullptr || l->entries_count > 1) &&
        !(q->options.voter && q->options.voters_count == 1))
        return "quorum.properties is lost, which names the node that the log belongs to";
    if (l->term == 0 || l->term < last_term)
        return "term and vote are lost";
    if (l->snapshot != nullptr &&
        !database_snapshot_intact(slice_of(l->snapshot->bufs[0].base, l->snapshot->bufs[0].len)))
        return "the snapshot is damaged";
    if (is_shifted(q, l))
        return "entries that others replaced are still in it";
    struct promises promised = promises_read(q->dir);
    const char *broken = promises_broken(
        &promised, &(struct promises){q->marker.raft_id, l->term, l->voted_for, last});
    if (broken != nullptr)
        return broken;
    if (noted.raft_id != q->marker.raft_id) {
        bool other = noted.raft_id != 0 && noted.raft_id == promised.id && q->marker.raft_id != 0;
        return other && last > 1 ? "quorum.properties is older than the log" : nullptr;
    }
    if (last < noted.index)
        return "entries at the end are lost";
    uint64_t closed = closed_end(q->raft_dir, UINT64_MAX);
    if (closed == 0 && l->snapshot != nullptr) /* the leader's snapshot has replaced all files */
        closed = l->snapshot->index;
    return closed < noted.closed ? "a file of entries is lost" : nullptr;
}

/* Removes the files that a crash has left when the leader's snapshot replaced them. libraft does
 * not load those that end below the snapshot. Longer ones have other terms than the snapshot. */
static const char *replaced_remove(const struct quorum *q, const struct loaded *l)
{
    if (l->snapshot == nullptr)
        return nullptr;
    raft_term at = term_at(l, l->snapshot->index), after = term_at(l, l->snapshot->index + 1);
    bool replaced =
        (at != 0 && at != l->snapshot->term) || (after != 0 && after < l->snapshot->term);
    return segments_remove_below(q->raft_dir, replaced ? UINT64_MAX : l->start_index) == 0
               ? nullptr
               : "files that a snapshot has replaced cannot be removed";
}

static int load(struct raft_io *io, const char *dir, struct loaded *l)
{
    /* libraft takes files that end below the snapshot for damage if open files follow, even empty
     * ones. The first attempt removes those. */
    int attempts = segments_has_open(dir) ? 1 : 2;
    int rv = segments_trim_open(dir) == 0 ? RAFT_CORRUPT : RAFT_IOERR;
    while (rv == RAFT_CORRUPT && attempts-- > 0)
        rv = io->load(io, &l->term, &l->voted_for, &l->snapshot, &l->start_index, &l->entries,
                      &l->entries_count);
    return rv;
}

static void closed(struct raft_io *io)
{
    (void)io;
}

/* Loads the log as libraft does, with a separate I/O backend that is never started. */
const char *check_log(const struct quorum *q)
{
    uv_loop_t loop;
    struct raft_uv_transport transport = {.version = 1};
    struct raft_io io = {0};
    struct loaded l = {0};
    const char *damage = nullptr;
    (void)segments_mend(q->raft_dir, 0, 0);
    CHECK(uv_loop_init(&loop) == 0 && raft_uv_tcp_init(&transport, &loop) == 0);
    CHECK(raft_uv_init(&io, &loop, q->raft_dir, &transport) == 0);
    raft_uv_set_auto_recovery(&io, false);
    int rv = io.init(&io, 1, "127.0.0.1:1");
    if (rv == RAFT_CORRUPT || rv == RAFT_MALFORMED) {
        damage = "term and vote cannot be read";
    } else if (rv == 0) { /* libraft reports other errors when it starts */
        rv = load(&io, q->raft_dir, &l);
        damage = rv == 0 ? judge(q, &l) : "it cannot be read";
        if (damage == nullptr)
            damage = replaced_remove(q, &l);
    }
    if (damage != nullptr)
        LOG_ERROR("the metadata log is damaged", "dir=%s damage=\"%s\" detail=\"%s\"", q->raft_dir,
                  damage, rv != 0 ? io.errmsg : "");
    if (rv == 0)
        loaded_free(&l);
    io.close(&io, closed);
    uv_run(&loop, UV_RUN_DEFAULT);
    raft_uv_close(&io);
    raft_uv_tcp_close(&transport);
    CHECK(uv_loop_close(&loop) == 0);
    return damage;
}

/* --- The database --- */

static int64_t number_in(sqlite3 *db, const char *key)
{
    sqlite3_stmt *row = nullptr;
    int64_t number = -1;
    if (sqlite3_prepare_v2(db, "SELECT value FROM cluster WHERE key=?", -1, &row, nullptr) ==
            SQLITE_OK &&
        sqlite3_bind_text(row, 1, key, -1, SQLITE_STATIC) == SQLITE_OK &&
        sqlite3_step(row) == SQLITE_ROW)
        number = sqlite3_column_int64(row, 0);
    sqlite3_finalize(row);
    return number;
}

const char *check_database(const char *dir, sqlite3 *db)
{
    struct log_end noted = note_read(dir);
    struct quorum_marker marker;
    int64_t changed = number_in(db, "applied_index");
    if (changed < 0)
        return "this node does not know its cluster yet";
    if (marker_read(dir, &marker) != 0 || marker.raft_id != noted.raft_id ||
        changed >= (int64_t)noted.changed)
        return nullptr;
    return "no leader has told this node since its last start how much of its metadata is "
           "committed, so it has less than before";
}
