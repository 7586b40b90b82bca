/* Backups are ordered by their numbers. No clock decides what is deleted. */
#include "broker/features/backup/catalog.h"

#include <errno.h>
#include <stdio.h>

#include "broker/features/backup/manifest.h"
#include "broker/features/backup/places.h"
#include "proto/base/time_text.h"

void catalog_fill(struct catalog *c)
{
    struct map histories = {0};
    FOR_EACH (o, c->all->list.items, c->all->list.count) {
        if (o->is_tail)
            continue;
        if (map_find(&histories, MAP_KEY(o->needs_index)) == nullptr)
            map_put(&histories, MAP_KEY(o->needs_index), (void *)(histories.count + 1));
        int history = (int)(intptr_t)map_find(&histories, MAP_KEY(o->needs_index));
        vec_push(&c->list, ((struct catalog_entry){
                               .point = o, .history = history, .partitions = -1, .bytes = -1}));
    }
    map_deinit(&histories);
}

static void entry_judge(const struct catalog *c, struct catalog_entry *e,
                        const struct point_file *file)
{
    struct map tails = manifest_tails(c->all);
    e->partitions = (int64_t)file->logs.count;
    e->bytes = 0;
    FOR_EACH (log, file->logs.items, file->logs.count) {
        struct manifest m = manifest_decode(buffer_slice(&log->saved.pieces));
        e->bytes += manifest_bytes(&m);
        if (m.lack != LACK_NONE && e->state == CATALOG_WHOLE)
            e->state = CATALOG_INCOMPLETE;
        if (!manifest_has_tails(&m, &tails))
            e->state = CATALOG_DAMAGED;
        FOR_EACH (p, m.pieces.items, m.pieces.count)
            map_put(&e->tail_ids, MAP_KEY(p->tail_id), e);
        vec_deinit(&m.pieces);
    }
    map_deinit(&tails);
}

int catalog_read(const struct catalog *c, struct catalog_entry *e)
{
    struct point_file file = {0};
    if (e->is_read)
        return 0;
    c->stored->is_quiet = true;
    int err = stored_read_point(c->stored, e->point, c->scratch, &file);
    c->stored->is_quiet = false;
    e->is_read = true;
    e->state = err == 0 ? CATALOG_WHOLE : CATALOG_UNREADABLE;
    if (err == 0)
        entry_judge(c, e, &file);
    point_file_deinit(&file);
    return stored_is_down(err) ? stored_report(c->stored, err) : 0;
}

const char *catalog_state_name(enum catalog_state state)
{
    static const char *const NAMES[] = {"whole", "incomplete", "damaged", "unreadable"};
    return NAMES[state];
}

void catalog_deinit(struct catalog *c)
{
    FOR_EACH (e, c->list.items, c->list.count)
        map_deinit(&e->tail_ids);
    vec_deinit(&c->list);
}

/* One line for a row of partitions that have the same topic and reason. */
int catalog_lacks_tell(const struct point_file *file, const char *topic)
{
    enum manifest_lack before = LACK_NONE;
    int count = 0, from = 0;
    for (size_t i = 0; i <= file->logs.count && file->logs.count > 0; i++) {
        const struct point_log *log = &file->logs.items[i];
        enum manifest_lack lack = LACK_NONE;
        if (i < file->logs.count && (topic == nullptr || strcmp(log->topic, topic) == 0))
            lack = log->is_unfinished ? LACK_UNFINISHED
                                      : manifest_lack_of(buffer_slice(&log->saved.pieces));
        count += lack != LACK_NONE;
        if (lack == before && (lack == LACK_NONE || log->partition > 0))
            continue;
        if (before != LACK_NONE && from == log[-1].partition)
            fprintf(stderr, "millrace: %s-%d %s\n", log[-1].topic, from,
                    manifest_lack_text(before));
        else if (before != LACK_NONE)
            fprintf(stderr, "millrace: each of %s-%d to %s-%d %s\n", log[-1].topic, from,
                    log[-1].topic, log[-1].partition, manifest_lack_text(before));
        before = lack;
        from = lack != LACK_NONE ? log->partition : 0;
    }
    return count;
}

/* --- Pruning --- */

struct pruning {
    const struct catalog_pruning *how;
    struct catalog catalog;
    struct map kept; /* the address of a point -> its entry */
    int64_t counted; /* kept backups that may be whole. A bad night takes no good one's place */
    int64_t unknown; /* the newest kept backup that cannot be read. It may need any earlier tail */
    int *has_whole;  /* for each history: 1 if a kept backup may be whole, 2 if one is */
};

/* Call it for the newest backup first. */
static int keep_or_not(struct pruning *p, struct catalog_entry *e)
{
    char time[32];
    int *has_whole = &p->has_whole[e->history];
    bool is_new = p->how->keep == 0 || p->counted < p->how->keep;
    if (e->point->written_ms == p->how->delete_ms || (!is_new && *has_whole == 2))
        return 0;
    int err = catalog_read(&p->catalog, e);
    int whole = e->state == CATALOG_WHOLE ? 2 : e->state == CATALOG_UNREADABLE;
    if (whole == 0 && p->how->keep != 0)
        is_new = (int64_t)p->kept.count < p->how->keep;
    if (err != 0 || (!is_new && whole <= *has_whole))
        return err;
    p->counted += whole > 0;
    *has_whole = MAX(*has_whole, whole);
    map_put(&p->kept, MAP_KEY(e->point), e);
    if (e->state == CATALOG_UNREADABLE)
        p->unknown = MAX(p->unknown, e->point->index);
    time_text(e->point->written_ms, time);
    if (!is_new && p->how->tells)
        fprintf(stderr,
                "millrace: the backup of %s stays: it %s the last whole one of its history. "
                "`millrace backup prune --delete TIME` deletes it\n",
                time, whole == 2 ? "is" : "cannot be read, and may be");
    return 0;
}

static bool is_needed(const struct pruning *p, const struct restore_object *tail)
{
    MAP_FOR_EACH (kept, &p->kept)
        if (map_find(&((struct catalog_entry *)kept->value)->tail_ids, MAP_KEY(tail->needs_index)))
            return true;
    return tail->index <= p->unknown || tail->index > stored_newest_point(p->catalog.all)->index;
}

/* Points go first, so that none is left without its tails. */
static int delete_others(const struct pruning *p)
{
    struct restore_objects points = {0}, tails = {0};
    char time[32];
    FOR_EACH (o, p->catalog.all->list.items, p->catalog.all->list.count) {
        if (o->is_tail ? is_needed(p, o) : map_find(&p->kept, MAP_KEY(o)) != nullptr)
            continue;
        vec_push(&(o->is_tail ? &tails : &points)->list, *o);
    }
    int err = p->how->dry_run ? 0
                              : stored_delete(p->catalog.stored, &points)
                                    ?: stored_delete(p->catalog.stored, &tails);
    if (err == 0 && p->how->tells) {
        FOR_EACH (o, points.list.items, points.list.count) {
            time_text(o->written_ms, time);
            fprintf(stderr, "millrace: %s the backup of %s\n",
                    p->how->dry_run ? "would delete" : "deleted", time);
        }
    }
    vec_deinit(&points.list);
    vec_deinit(&tails.list);
    return err;
}

static int check_choice(const struct pruning *p)
{
    bool reads = p->how->keep == 0, found = p->how->delete_ms == 0;
    FOR_EACH (e, p->catalog.list.items, p->catalog.list.count) {
        reads = reads || (e->is_read && e->state != CATALOG_UNREADABLE);
        found = found || e->point->written_ms == p->how->delete_ms;
    }
    if (!found)
        fprintf(stderr, "millrace: no backup has that time. Copy it from `millrace backup list`\n");
    else if (!reads && p->kept.count > 0)
        fprintf(stderr, "millrace: the backups cannot be read, so none is deleted. Is their "
                        "remote.storage.restore.key in --store-config?\n");
    return found && (reads || p->kept.count == 0) ? 0 : -ENOENT;
}

int catalog_prune(struct stored *s, const char *scratch, const struct catalog_pruning *how)
{
    struct restore_objects all = {0};
    struct pruning p = {.how = how, .catalog = {.stored = s, .all = &all, .scratch = scratch}};
    int err = stored_list_points(s, &all);
    catalog_fill(&p.catalog);
    p.has_whole = mem_zalloc((p.catalog.list.count + 1) * sizeof(*p.has_whole));
    for (size_t i = p.catalog.list.count; err == 0 && i-- > 0;)
        err = keep_or_not(&p, &p.catalog.list.items[i]);
    if (err == 0)
        err = check_choice(&p);
    if (err == 0 && p.catalog.list.count > 0)
        err = delete_others(&p);
    free(p.has_whole);
    map_deinit(&p.kept);
    catalog_deinit(&p.catalog);
    vec_deinit(&all.list);
    return err;
}
