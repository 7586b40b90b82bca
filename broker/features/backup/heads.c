/* Walks the list of a partition's objects, and looks for each in the listing of the store. */
#include "broker/features/backup/heads.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/crc32c.h"
#include "proto/base/order.h"
#include "proto/text/progress.h"
#include "replication/tier/footer.h"

ORDER_BY(by_end, struct tier_entry, end_offset)

static bool is_listed(const struct heads *w, const struct tier_entry *e)
{
    const struct tier_entry *first = w->listed.list.items;
    size_t count = w->listed.list.count;
    const struct tier_entry *at =
        count > 0 ? bsearch(e, first, count, sizeof(*e), by_end) : nullptr;
    while (at != nullptr && at > first && by_end(at - 1, e) == 0)
        at--;
    for (; at != nullptr && at < first + count && by_end(at, e) == 0; at++)
        if (tier_entry_is(at, e))
            return true;
    return false;
}

static int read_index(struct heads *w, const struct tier_entry *e, struct store_call *call)
{
    tier_entry_ask(&w->place, e, call);
    int err = stored_get(w->stored, call);
    return err == 0 && !tier_entry_matches(e, buffer_slice(&call->bytes)) ? -EBADMSG : err;
}

static int read_chunks(struct heads *w, const struct tier_entry *e, struct slice footer)
{
    struct store_call call = {0};
    int err = footer_is_valid(e, footer) ? 0 : -EBADMSG;
    tier_entry_key(&w->place, e, call.key);
    for (int i = 0; err == 0 && i < footer_chunks_count(footer); i++) {
        struct tier_chunk chunk = footer_chunk_at(e, footer, i);
        call.position = chunk.position;
        call.size = chunk.end_position - chunk.position;
        err = stored_get(w->stored, &call);
        if (err == 0 && crc32c(0, call.bytes.data, call.bytes.size) != chunk.crc)
            err = -EBADMSG;
    }
    store_call_deinit(&call);
    return err;
}

/* Returns an error only if the store fails. */
static int note(struct heads *w, const struct tier_entry *e, int err)
{
    char key[STORE_KEY_SIZE];
    if (err != -ENOENT && err != -ERANGE && err != -EBADMSG)
        return stored_report(w->stored, err);
    tier_entry_key(&w->place, e, key);
    progress_clear();
    if (!w->is_quiet)
        printf("%s-%d: offsets %" PRId64 " to %" PRId64 " cannot be read: %s is %s\n",
               w->log->topic, w->log->partition, MAX(e->base_offset, w->log->start_offset),
               e->end_offset - 1, key, err == -ENOENT ? "missing, or has a wrong size" : "damaged");
    w->faults++;
    return 0;
}

/* The depth is at most TIER_LEVELS. */
static int walk_entries(struct heads *w, struct slice entries, int level_end)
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
        if (found == 0 && e.level > 0 && w->trusts_pages)
            continue;
        if (found == 0 && e.level == 0 && w->found != nullptr)
            vec_push(&w->found->list, e);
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

int heads_check(struct heads *w, const struct point_log *log)
{
    w->log = log;
    w->place = (struct tier_place){w->stored->prefix, log->topic_id, log->partition};
    w->listed = stored_objects(w->stored, log);
    w->partitions++;
    w->unnamed += (int64_t)w->listed.list.count;
    struct tier_index index = tier_index_decode(buffer_slice(&log->head), log->start_offset);
    return walk_entries(w, index.entries, TIER_LEVELS);
}
