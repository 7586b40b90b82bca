/* What must be left after a power cut. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/base/logging.h"
#include "replication/log/files/partition_metadata.h"
#include "tests/sim/outages/world.h"

constexpr int JOURNAL_UNIT_BYTES = 64;

static int note_journal(void *arg, int64_t id)
{
    struct checkpoints *noted = arg;
    noted->journal_id = id;
    return 0;
}

struct journal_place place_on(const struct fs *fs, struct checkpoints *noted)
{
    return (struct journal_place){
        .fs = fs, .dir = DATA, .unit = JOURNAL_UNIT_BYTES, .note = note_journal, .arg = noted};
}

enum error_code start_on(const struct world *w, const struct fs *fs, struct checkpoints *noted,
                         struct log **log)
{
    struct journal_place place = place_on(fs, noted);
    struct log_config config = w->config;
    struct uuid id;
    int64_t made_ms;
    bool clean = noted->clean;
    noted->clean = false;
    *log = nullptr;
    if (journal_replay(&place, noted->journal_id) != 0)
        return ERR_KAFKA_STORAGE_ERROR;
    config.cleaned_offset = noted->cleaned_offset;
    config.identified =
        partition_metadata_read(fs, FOLDER, &id, &made_ms) == 0 && uuid_equal(id, w->topic_id);
    enum error_code err =
        log_open(FOLDER, fs, &config, w->topic_id, clean, noted->recovery_point, NOW_MS, log);
    return err != ERR_NONE ? err : log_restore(*log, 0, noted->cleaned_offset);
}

/* --- Batches --- */

/* Returns the marker of the transaction at `offset`, or NOTHING while that is open. */
static enum kind outcome_of(const struct world *w, int64_t offset, int64_t end_offset)
{
    for (int64_t at = offset; at < end_offset; at++)
        if (w->entries[at].kind == COMMIT || w->entries[at].kind == ABORT)
            return w->entries[at].kind;
    return NOTHING;
}

static bool may_be_compacted(const struct world *w, int64_t offset, int64_t end_offset)
{
    const struct entry *e = &w->entries[offset];
    if (offset >= w->compacted_offset || e->kind == OF_IDLE)
        return false;
    if (e->kind == IN_TXN)
        return outcome_of(w, offset, w->end_offset) == ABORT;
    for (int64_t at = offset + 1; at < end_offset; at++)
        if (w->entries[at].kind == PLAIN && (w->entries[at].serial - e->serial) % KEYS == 0)
            return true;
    return w->starts_over;
}

static void note_aborted(void *arg, int64_t producer_id, int64_t first_offset)
{
    int64_t *earliest = arg;
    (void)producer_id;
    *earliest = MIN(*earliest, first_offset);
}

static void check_batch(struct world *w, struct log *log, int64_t offset)
{
    const struct entry *e = &w->entries[offset];
    int64_t end_offset = log_end_offset(log), found, timestamp, aborted_from = INT64_MAX;
    int32_t epoch;
    if (e->kind == COMMIT || e->kind == ABORT)
        return;
    enum error_code err =
        log_find_timestamp(log, timestamp_of(e->serial), end_offset, &found, &timestamp, &epoch);
    if (err == ERR_NONE && (found > offset || found < 0) && may_be_compacted(w, offset, end_offset))
        return;
    if (err != ERR_NONE || found != offset || timestamp != timestamp_of(e->serial))
        tell(w, true, "a search for offset %" PRId64 " finds %" PRId64 ", or another batch", offset,
             found);
    if (log_epoch_at(log, offset) != e->epoch && !w->starts_over)
        tell(w, true, "offset %" PRId64 " has the epoch %d, not %d", offset,
             log_epoch_at(log, offset), e->epoch);
    log_each_aborted(log, offset, offset + 1, note_aborted, &aborted_from);
    if (e->kind == IN_TXN &&
        (aborted_from <= offset) != (outcome_of(w, offset, end_offset) == ABORT))
        tell(w, true, "the transaction at %" PRId64 " has another outcome", offset);
}

void check_log(struct world *w, struct log *log)
{
    int64_t start = log_start_offset(log), end = log_end_offset(log);
    if (w->starts_over && start == end)
        return;
    if (start < w->safe_start_offset || start > w->start_offset || end < w->safe_end_offset ||
        end > w->end_offset) {
        tell(w, true,
             "the log has [%" PRId64 ", %" PRId64 "), but [%" PRId64 ", %" PRId64 ") was durable, "
             "and [%" PRId64 ", %" PRId64 ") there",
             start, end, w->safe_start_offset, w->safe_end_offset, w->start_offset, w->end_offset);
        return;
    }
    for (int64_t offset = start; offset < end; offset++)
        check_batch(w, log, offset);
    if (w->knows_idle && log_producer_last_offset(log, IDLE) < 0)
        tell(w, true, "an idle producer is forgotten");
}

/* --- What was set aside --- */

struct search {
    const struct fs *fs;
    const char *folder, *text;
    char *path;
    int64_t position;
};

static int search_file(void *arg, const char *name)
{
    struct search *s = arg;
    struct fs_file file;
    char bytes[4096];
    snprintf(s->path, FS_PATH_MAX, "%s/%s", s->folder, name);
    CHECK(s->fs->open(s->fs->arg, s->path, FS_READ, &file) == 0);
    int64_t size = s->fs->read(s->fs->arg, file, bytes, sizeof(bytes), 0);
    s->fs->close(s->fs->arg, file);
    const char *at = memmem(bytes, (size_t)size, s->text, strlen(s->text));
    s->position = at != nullptr ? at - bytes : -1;
    return at != nullptr;
}

static int search_folder(void *arg, const char *name)
{
    struct search *s = arg;
    char folder[256];
    snprintf(folder, sizeof(folder), DATA "/%s", name);
    s->folder = folder;
    return s->fs->list(s->fs->arg, folder, search_file, s);
}

int64_t find_text(const struct fs *fs, int64_t serial, char path[FS_PATH_MAX])
{
    char text[TEXT_SIZE];
    struct search s = {.fs = fs, .text = text, .path = path, .position = -1};
    text_of(serial, text);
    CHECK(fs->list(fs->arg, DATA, search_folder, &s) >= 0);
    return s.position;
}

/* --- A power cut --- */

static void heard(void *arg, const char *event, const char *fmt, va_list facts)
{
    static const char *const DAMAGE[] = {"damaged", "rebuilding", "unreadable", "missing", "below"};
    struct world *w = arg;
    (void)fmt, (void)facts;
    /* A start cannot tell a change that was half done from damage. */
    bool is_of_batches = strstr(event, "its end is set aside") || strstr(event, "leader epochs");
    if (is_of_batches && w->is_half_done)
        return;
    if (w->may_rebuild && strstr(event, "rebuilding") != nullptr)
        return;
    FOR_EACH (word, DAMAGE, ARRAY_COUNT(DAMAGE))
        if (strstr(event, *word) != nullptr && !w->is_damaged && !w->starts_over)
            tell(w, true, "the start says \"%s\"", event);
}

void check_power_cut(struct world *w)
{
    if (w->failure[0] != '\0')
        return;
    struct disk *copy = disk_copy(w->disk);
    struct fs fs = disk_fs(copy);
    struct checkpoints noted = w->noted;
    struct log *log;
    char path[FS_PATH_MAX];
    w->counters[CUTS]++;
    (void)rng_next(&w->rng);
    (void)disk_crash(copy, &w->rng);
    log_set_listener(&(struct log_listener){heard, w});
    enum error_code err = start_on(w, &fs, &noted, &log);
    log_set_listener(nullptr);
    if (err == ERR_NONE)
        check_log(w, log);
    else if (err != ERR_INCONSISTENT_TOPIC_ID || w->safe_end_offset > 0) /* the old topic's */
        tell(w, true, "the log does not open: %s", error_name(err));
    if (w->lost_journal && fs_find_file(&fs, FOLDER "/" LOG_LOSS_FILE) != 0)
        tell(w, true, "nothing tells that the journal was lost");
    FOR_EACH (serial, w->aside, w->aside_count)
        if (find_text(&fs, *serial, path) < 0)
            tell(w, true, "a batch that was to be set aside is gone");
    log_close(log);
    disk_free(copy);
}
