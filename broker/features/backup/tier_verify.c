/* Walks the list of each partition's objects, and looks for each in a listing of the store. */
#include "broker/features/backup/tier_verify.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "broker/features/backup/places.h"
#include "broker/features/backup/stored.h"
#include "coord/database/point_file.h"
#include "coord/quorum/quorum.h"
#include "proto/base/crc32c.h"
#include "proto/base/order.h"
#include "proto/base/time_text.h"
#include "proto/text/progress.h"
#include "replication/tier/footer.h"

struct walk {
    struct stored stored;
    bool reads_all;
    const struct point_log *log;
    struct tier_place place;
    struct stored_entries listed; /* by end offset */
    int64_t partitions, objects, bytes, unnamed, faults;
};

ORDER_BY(by_end, struct tier_entry, end_offset)

static bool is_listed(const struct walk *w, const struct tier_entry *e)
{
    const struct tier_entry *first = w->listed.list.items;
    size_t count = w->listed.list.count;
    const struct tier_entry *at = count > 0 ? bsearch(e, first, count, sizeof(*e), by_end) : NULL;
    while (at != NULL && at > first && by_end(at - 1, e) == 0)
        at--;
    for (; at != NULL && at < first + count && by_end(at, e) == 0; at++)
        if (tier_entry_is(at, e))
            return true;
    return false;
}

static int read_index(struct walk *w, const struct tier_entry *e, struct store_call *call)
{
    tier_entry_ask(&w->place, e, call);
    int err = stored_get(&w->stored, call);
    return err == 0 && !tier_entry_matches(e, buffer_slice(&call->bytes)) ? -EBADMSG : err;
}

static int read_chunks(struct walk *w, const struct tier_entry *e, struct slice footer)
{
    struct store_call call = {0};
    int err = footer_is_valid(e, footer) ? 0 : -EBADMSG;
    tier_entry_key(&w->place, e, call.key);
    for (int i = 0; err == 0 && i < footer_chunks_count(footer); i++) {
        struct tier_chunk chunk = footer_chunk_at(e, footer, i);
        call.position = chunk.position;
        call.size = chunk.end_position - chunk.position;
        err = stored_get(&w->stored, &call);
        if (err == 0 && crc32c(0, call.bytes.data, call.bytes.size) != chunk.crc)
            err = -EBADMSG;
    }
    store_call_deinit(&call);
    return err;
}

/* Returns an error only if the store fails. */
static int note(struct walk *w, const struct tier_entry *e, int err)
{
    char key[STORE_KEY_SIZE];
    if (err != -ENOENT && err != -ERANGE && err != -EBADMSG)
        return stored_report(&w->stored, err);
    tier_entry_key(&w->place, e, key);
    progress_clear();
    printf("%s-%d: offsets %" PRId64 " to %" PRId64 " cannot be read: %s is %s\n", w->log->topic,
           w->log->partition, MAX(e->base_offset, w->log->start_offset), e->end_offset - 1, key,
           err == -ENOENT ? "missing, or has a wrong size" : "damaged");
    w->faults++;
    return 0;
}

/* The depth is at most TIER_LEVELS. */
static int walk_entries(struct walk *w, struct slice entries, int level_end)
{
    int err = 0;
    for (int i = tier_entries_find(entries, w->log->start_offset);
         err == 0 && i < tier_entries_count(entries); i++) {
        struct tier_entry e = tier_entry_at(entries, i);
        struct store_call call = {0};
        int found = e.level >= level_end ? -EBADMSG : is_listed(w, &e) ? 0 : -ENOENT;
        w->unnamed -= found == 0;
        w->objects += e.level == 0;
        w->bytes += e.level == 0 ? e.bytes : 0;
        if (found == 0 && (e.level > 0 || w->reads_all))
            found = read_index(w, &e, &call);
        if (found == 0 && e.level == 0 && w->reads_all)
            found = read_chunks(w, &e, buffer_slice(&call.bytes));
        if (found == 0 && e.level > 0)
            err = walk_entries(w, tier_page_entries(buffer_slice(&call.bytes)), e.level);
        else if (found != 0)
            err = note(w, &e, found);
        store_call_deinit(&call);
    }
    return err;
}

static int walk_log(struct walk *w, const struct point_log *log)
{
    w->log = log;
    w->place = (struct tier_place){w->stored.prefix, log->topic_id, log->partition};
    vec_clear(&w->listed.list);
    int err = stored_list_entries(&w->stored, &w->place, -1, &w->listed);
    if (w->listed.list.count > 0)
        qsort(w->listed.list.items, w->listed.list.count, sizeof(struct tier_entry), by_end);
    w->partitions++;
    w->unnamed += (int64_t)w->listed.list.count;
    struct tier_index index = tier_index_decode(buffer_slice(&log->head), log->start_offset);
    return err == 0 ? walk_entries(w, index.entries, TIER_LEVELS) : err;
}

static int check_point(struct walk *w, const struct config *c, const char *path)
{
    char taken[32];
    struct stored *s = &w->stored;
    struct restore_objects all = {0};
    int err = stored_list_points(s, &all);
    const struct restore_object *point = stored_newest_point(&all);
    if (err == 0 && point == NULL)
        printf("The store has no restore point.\n");
    if (err == 0 && point != NULL && (err = stored_get_point(s, c, point, path)) == 0) {
        time_text(point->written_ms, taken);
        printf("The newest restore point is of %s, and this node's key opens it.\n", taken);
    }
    vec_deinit(&all.list);
    return err;
}

static int verify_in(struct walk *w, const struct config *c, const char *path)
{
    char quorum[FS_PATH_MAX];
    struct point_file file = {0};
    int err = place_report(config_quorum_dir(c, quorum, sizeof(quorum)), "use", "log.dirs");
    if (err == 0)
        err = quorum_backup(quorum, path);
    if (err == 0 && (err = point_file_read(path, true, &file)) != 0)
        fprintf(stderr, "millrace: %s\n", file.reason);
    unlink(path);
    tier_prefix(slice_from_text(file.cluster_id), w->stored.prefix);
    for (size_t i = 0; err == 0 && i < file.logs.count; i++) {
        const struct point_log *log = &file.logs.items[i];
        progress_show((int64_t)i, (int64_t)file.logs.count, "%s-%d", log->topic, log->partition);
        if (log->tiered || log->head.size > 0)
            err = walk_log(w, log);
    }
    progress_clear();
    point_file_deinit(&file);
    if (err != 0)
        return err;
    printf("%s %" PRId64 " objects of %" PRId64 " partitions, %.1f MB: %" PRId64
           " are missing or damaged.\n",
           w->reads_all ? "Read" : "Looked for", w->objects, w->partitions, (double)w->bytes / 1e6,
           w->faults);
    if (w->unnamed > 0)
        printf("%" PRId64 " more are not in the metadata: they are new, or wait to be deleted.\n",
               w->unnamed);
    return check_point(w, c, path);
}

int tier_verify_run(const struct config *c, bool reads_all)
{
    char dir[FS_PATH_MAX - 32], path[FS_PATH_MAX];
    struct walk w = {.reads_all = reads_all};
    const char *temporary = getenv("TMPDIR");
    snprintf(dir, sizeof(dir), "%s/millrace-XXXXXX", temporary != NULL ? temporary : "/tmp");
    if (mkdtemp(dir) == NULL)
        return place_report(-errno, "create", dir);
    snprintf(path, sizeof(path), "%s/" BACKUP_METADATA, dir);
    int err = stored_open(&w.stored, c);
    if (err == 0)
        err = verify_in(&w, c, path);
    unlink(path);
    rmdir(dir);
    vec_deinit(&w.listed.list);
    stored_close(&w.stored);
    return err == 0 && w.faults > 0 ? -EBADMSG : err;
}
