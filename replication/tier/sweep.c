/*
 * Deletes a partition's objects in the store. They may be the only copy of their records, so a key
 * goes only if no head can ever name it again.
 *
 * The usual path. Retention or compaction first commits a head without the object. The object stays
 * for remote.storage.delete.delay.ms, because readers may still have the older head. Then this file
 * lists the keys and judges each. It keeps no list of what is to be deleted, which a crash or a
 * change of leader could lose. A sweep that is cut short is simply made again.
 *
 * A key that the head does not name may also be an upload whose commit is still on its way. Its age
 * cannot tell, since a process may be paused for any time. But a key says by itself under which
 * generation, leader epoch and version it was written, and a commit counts only in its epoch and on
 * its version. So no clock decides:
 *
 * - A key of a later leader epoch or generation stays. This leader may have been replaced.
 * - A key of this epoch stays while a commit after this head may name it.
 * - A key of an earlier generation, from before a restore, may have records that the restored
 *   metadata does not know. It goes only below the start, or if compaction has replaced it.
 *
 * A cluster that was replaced by its restored copy deletes nothing once it sees that copy's mark in
 * the store (marks.h).
 */
#include <errno.h>

#include "proto/base/mutant.h"
#include "replication/partition/partition_tier.h"
#include "replication/tier/job_internal.h"
#include "replication/tier/marks.h"

/* Readers and the newest restore point may still name what was replaced. Only the second point from
 * now on is sure to have newer metadata. */
void sweep_note_past(struct tier_work *work, const struct partition *p,
                     const struct tier_options *options, int64_t now_ms)
{
    struct tier_past *noted = &work->noted_past, *ripe = &work->ripe_past;
    int64_t replaced_version = partition_tier_compaction(p).replaced_version;
    if (noted->version == 0 && replaced_version != ripe->replaced_version) {
        *noted = (struct tier_past){
            p->tier.version, replaced_version, p->tier.start_offset, p->tier.end_offset, {0}};
        buffer_append_slice(&noted->index, p->tier.index);
        work->past_ms = now_ms;
        work->past_point = options->point;
        work->past_points = 0;
    }
    work->past_points += work->past_point != options->point;
    work->past_point = options->point;
    if (noted->version == 0 || now_ms - work->past_ms < options->delete_delay_ms ||
        (options->point >= 0 && work->past_points < 2))
        return;
    buffer_deinit(&ripe->index);
    *ripe = *noted;
    *noted = (struct tier_past){0};
    work->past_is_swept = false;
}

struct sweep {
    struct job *job;
    struct job past; /* has the head of delete_delay_ms ago */
    struct tier_floor floor;
    bool orphans_too;
    struct tier_entry saved; /* of the head that is saved before anything goes; all zero: none is */
    struct buffer unsaved;
};

static bool is_below(const struct tier_entry *key, struct tier_floor floor)
{
    return key->end_offset <= floor.start_offset || key->version < floor.life;
}

/* Returns 1 if the head or one of its pages names the key, 0, or -errno. With 0, *instead is the
 * object that has the key's last offset, if there is one. */
static int is_named(struct job *job, const struct tier_entry *key, struct tier_entry *instead)
{
    struct slice entries = job->index.entries;
    for (;;) {
        int i = tier_entries_find(entries, key->end_offset - 1);
        if (i == tier_entries_count(entries))
            return 0;
        *instead = tier_entry_at(entries, i);
        if (tier_entry_is(instead, key) || instead->level == 0)
            return tier_entry_is(instead, key);
        int err = job_page(job, instead, &entries);
        if (err != 0)
            return err;
    }
}

/* Whether a commit after this head may name the key. */
static bool may_follow(const struct partition_tier *head, const struct tier_entry *key)
{
    return key->level > 0 || key->compacted ? key->version >= head->version
                                            : key->base_offset >= head->end_offset;
}

/* Returns 1 if the job's head has no use for the key, nor any later one, 0, or -errno. Of an
 * earlier generation's keys, only those go that compaction has replaced: that generation may have
 * written more than this one knows. */
static int is_dead(struct job *job, const struct tier_entry *key)
{
    struct tier_entry instead = {0};
    int named = is_named(job, key, &instead);
    if (named != 0)
        return MIN(named, 0);
    return key->generation == job->options->generation ||
           (instead.compacted && tier_entry_is_older(key, &instead));
}

/* An earlier leader may have deleted more than this one, and only its saved head tells that. */
static bool is_outdone(const struct tier_entry *key, const struct tier_entry *saved)
{
    return tier_entry_is_older(key, saved) &&
           (key->generation < saved->generation || key->bytes <= saved->bytes);
}

/* Returns 1 for garbage, 0, or -errno. */
static int judge(struct sweep *s, const char *text)
{
    struct job *job = s->job, *past = &s->past;
    struct tier_entry key;
    if (saved_key_parse(job, text, &key))
        return is_outdone(&key, &s->saved) ||
               (key.generation <= job->options->generation && is_below(&key, s->floor));
    if (!tier_key_parse(&job->place, text, &key) || key.generation > job->options->generation)
        return 0;
    bool own = key.generation == job->options->generation;
    if (own && key.epoch > job->leader_epoch && !MUTANT(MUTANT_TIER_SWEEPS_NEWER))
        return 0;
    if (is_below(&key, s->floor))
        return 1;
    /* Readers may still need what was deleted or replaced a moment ago. */
    bool replaced = job->index.compaction.replaced_version > 0;
    if (!s->orphans_too || (!own && !replaced) ||
        (own && key.epoch == job->leader_epoch && may_follow(&job->head, &key)) ||
        is_below(&key, (struct tier_floor){job->head.start_offset, job->head.life}))
        return 0;
    int dead = is_dead(job, &key);
    if (dead <= 0 || !replaced || MUTANT(MUTANT_TIER_REPLACED_GO_AT_ONCE) ||
        job->index.compaction.replaced_version == past->index.compaction.replaced_version)
        return dead;
    dead = own && may_follow(&past->head, &key) ? 0 : is_dead(past, &key);
    return dead == -ENOENT ? 0 : dead; /* an earlier leader has gone further */
}

static int delete_garbage(struct sweep *s, struct store_call *garbage)
{
    struct job *job = s->job;
    int err = s->unsaved.size > 0 ? saved_put(job, &s->saved, buffer_slice(&s->unsaved)) : 0;
    buffer_clear(&s->unsaved);
    return err != 0 ? err : tier_delete(job->hands, job->options, garbage, job->outcome);
}

int sweep_run(struct job *job, struct tier_floor floor, bool orphans_too)
{
    struct store_call list = {0}, garbage = {0};
    const struct tier_past *ripe = &job->work->ripe_past;
    struct sweep s = {
        .job = job,
        .past = {.options = job->options,
                 .hands = job->hands,
                 .outcome = job->outcome,
                 .place = job->place,
                 .head = {.version = ripe->version, .end_offset = ripe->end_offset},
                 .index = tier_index_decode(buffer_slice(&ripe->index), ripe->start_offset)},
        .floor = floor,
        .orphans_too = orphans_too};
    int err;
    if (orphans_too && ripe->replaced_version > 0 && job->index.compaction.replaced_version > 0)
        s.saved = saved_encode(job, ripe->replaced_version, &s.unsaved);
    tier_folder_key(&job->place, list.key);
    /* Most stores list in order, so deleted records come first. The next search finds the rest. */
    do {
        vec_clear(&list.keys);
        vec_clear(&garbage.keys);
        err = job_call(job->hands, STORE_LIST, &list, job->outcome);
        for (size_t i = 0; err == 0 && i < list.keys.count; i++) {
            int goes = judge(&s, list.keys.items[i].text);
            if (goes > 0)
                vec_push(&garbage.keys, list.keys.items[i]);
            err = MIN(goes, 0);
        }
        if (err == 0 && garbage.keys.count > 0)
            err = delete_garbage(&s, &garbage);
    } while (err == 0 && list.more.size > 0 && (orphans_too || garbage.keys.count > 0));
    job_forget_pages(&s.past);
    buffer_deinit(&s.unsaved);
    store_call_deinit(&list);
    store_call_deinit(&garbage);
    return err;
}
