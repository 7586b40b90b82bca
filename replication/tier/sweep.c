/* Lists a partition's keys, and deletes those that no head can ever name again. A key says by
 * itself under which generation, leader epoch and version it was written, so no clock decides. */
#include <errno.h>

#include "proto/base/mutant.h"
#include "replication/tier/job_internal.h"
#include "replication/tier/marks.h"

static bool is_below(const struct tier_entry *key, struct tier_floor floor)
{
    return key->end_offset <= floor.start_offset || key->version < floor.life;
}

/* Returns 1 if the head or one of its pages names the key, 0, or -errno. */
static int is_named(struct job *job, const struct tier_entry *key)
{
    struct slice entries = job->index.entries;
    for (;;) {
        int i = tier_entries_find(entries, key->end_offset - 1);
        if (i == tier_entries_count(entries))
            return 0;
        struct tier_entry e = tier_entry_at(entries, i);
        if (tier_entry_is(&e, key) || e.level == 0)
            return tier_entry_is(&e, key);
        int err = job_page(job, &e, &entries);
        if (err != 0)
            return err;
    }
}

/* Whether a commit that is still on its way may name the key. */
static bool may_come(const struct job *job, const struct tier_entry *key)
{
    if (key->epoch != job->leader_epoch)
        return false;
    return key->level > 0 ? key->version >= job->head.version
                          : key->base_offset >= job->head.end_offset;
}

/* Returns 1 for garbage, 0, or -errno. */
static int judge(struct job *job, const char *text, struct tier_floor floor, bool orphans_too)
{
    struct tier_entry key;
    if (!tier_key_parse(&job->place, text, &key) || key.generation > job->options->generation)
        return 0;
    bool own = key.generation == job->options->generation;
    if (own && key.epoch > job->leader_epoch && !MUTANT(MUTANT_TIER_SWEEPS_NEWER))
        return 0;
    if (is_below(&key, floor))
        return 1;
    /* Readers may still need what was deleted a moment ago. An earlier generation may have written
     * more than this one knows. */
    if (!orphans_too || !own || may_come(job, &key) ||
        is_below(&key, (struct tier_floor){job->head.start_offset, job->head.life}))
        return 0;
    int named = is_named(job, &key);
    return named < 0 ? named : !named;
}

int sweep_run(struct job *job, struct tier_floor floor, bool orphans_too)
{
    struct store_call list = {0}, garbage = {0};
    int err;
    tier_folder_key(&job->place, list.key);
    /* Most stores list in order, so deleted records come first. The next search finds the rest. */
    do {
        vec_clear(&list.keys);
        vec_clear(&garbage.keys);
        err = job_call(job->hands, STORE_LIST, &list, job->outcome);
        for (size_t i = 0; err == 0 && i < list.keys.count; i++) {
            int goes = judge(job, list.keys.items[i].text, floor, orphans_too);
            if (goes > 0)
                vec_push(&garbage.keys, list.keys.items[i]);
            err = MIN(goes, 0);
        }
        if (err == 0 && garbage.keys.count > 0)
            err = tier_delete(job->hands, job->options, &garbage, job->outcome);
    } while (err == 0 && list.more.size > 0 && (orphans_too || garbage.keys.count > 0));
    store_call_deinit(&list);
    store_call_deinit(&garbage);
    return err;
}
