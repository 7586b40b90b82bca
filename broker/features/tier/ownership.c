/* Makes sure that this broker uses the cluster's store, and that no copy of the cluster does.
 * Deletes the objects of deleted topics. */
#include <errno.h>
#include <stdio.h>

#include "broker/features/tier/tiers_internal.h"
#include "coord/image/image_deleted.h"
#include "coord/image/image_diff.h"
#include "coord/image/image_resources.h"
#include "coord/image/image_tier.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "replication/tier/marks.h"
#include "replication/tier/restore_points.h"

constexpr int AGAIN_MS_MIN = 1000; /* an upload may arrive after its topic's objects were deleted */
constexpr int VERIFY_MS_MIN = 60000;
constexpr int VERIFIES_PER_DELAY = 4; /* so that a copy is found before it deletes anything */

struct chore {
    struct tiers *t;
    struct image *img; /* with a reference */
    struct tier_options options;
    struct tier_outcome outcome;
    bool verifies;
    int found;
};

static const char *const RIVAL_REASONS[RIVALS] = {
    "a restored or copied cluster has taken the store over, so this one deletes nothing there and "
    "writes no restore points. Stop one of them: see docs/tiers.md",
    "another cluster with this cluster.id has restore points there. Give each cluster its own "
    "remote.storage.url"};

void ownership_note(struct tiers *t, enum rival rival, bool is_there)
{
    if (is_there == (t->rival_since_ms[rival] != 0))
        return;
    t->rival_since_ms[rival] = is_there ? clock_monotonic_ms() : 0;
    if (is_there)
        LOG_WARN("another cluster uses the store", "reason=\"%s\"", RIVAL_REASONS[rival]);
}

void ownership_status(struct tiers *t, struct tiers_status *out)
{
    for (int rival = RIVALS; rival-- > 0;) {
        if (t->rival_since_ms[rival] == 0)
            continue;
        out->failing_ms = clock_monotonic_ms() - t->rival_since_ms[rival];
        snprintf(out->reason, sizeof(out->reason), "%s", RIVAL_REASONS[rival]);
    }
}

int ownership_check(struct tiers *t, const struct tier_options *options,
                    struct tier_outcome *outcome)
{
    int err = tier_delete(&t->hands, options, &(struct store_call){0}, outcome);
    mutex_lock(&t->lock);
    if (!outcome->store_failed)
        ownership_note(t, RIVAL_SUCCESSOR, err == -EPERM);
    mutex_unlock(&t->lock);
    return err;
}

/* Nodes that have lost all disks may start as an empty cluster with the same cluster.id. Its
 * restore points would replace those that can bring the real one back. */
static int check_unused(struct chore *c)
{
    struct restore_objects all = {0};
    int err = restore_points_list(&c->t->hands, c->options.prefix, &all, &c->outcome);
    FOR_EACH (o, all.list.items, all.list.count) {
        if (err != 0 || o->is_tail || o->generation < c->options.generation)
            continue;
        snprintf(c->outcome.reason, sizeof(c->outcome.reason),
                 "it has restore points of an earlier cluster with this cluster.id: run `millrace "
                 "restore`, or use another remote.storage.url");
        err = -EEXIST;
    }
    vec_deinit(&all.list);
    return err;
}

/* Requests carry the store's time, so that a clock that goes wrong later stops no consumer. But a
 * cluster does not begin with one. */
static int check_clock(struct chore *c)
{
    long long ahead_s = c->t->host.ahead_ms(c->t->host.store.arg) / 1000;
    if (ahead_s == 0)
        return 0;
    snprintf(c->outcome.reason, sizeof(c->outcome.reason),
             "this node's clock is %lld s %s the store's: set it", llabs(ahead_s),
             ahead_s > 0 ? "behind" : "ahead of");
    return -ETIME;
}

static int propose_store(struct chore *c)
{
    struct slice id = slice_from_text(c->t->own_id);
    struct command_config_op op = {
        SLICE(TIER_STORES), slice_is_null(image_tier_store(c->img)) ? CONFIG_APPEND : CONFIG_SET,
        id};
    struct buffer command = {0};
    /* The mark comes first, because it creates a folder store. It is harmless in any store. */
    int err = tier_mark_store(&c->t->hands, &c->options, id, &c->outcome);
    if (err == 0)
        err = tier_probe(&c->t->hands, &c->options, id, &c->outcome);
    if (err != 0 || (err = check_clock(c)) != 0 || (err = check_unused(c)) != 0)
        return err;
    command_encode_alter_resource(
        &command, &(struct alter_resource){RESOURCE_TIER, TIER_RESOURCE, false, &op, 1});
    (void)!tiers_submit(c->t, &command);
    return -ESTALE; /* the next image tells whose id counts */
}

static bool store_is_used(const struct image *img)
{
    FOR_EACH (topic, img->topics, img->topics_count)
        FOR_EACH (p, (*topic)->partitions, (*topic)->partitions_count)
            if (image_tier_has_records(p->tier))
                return true;
    int count;
    const struct deleted_topic *kept = image_deleted_topics(img, &count);
    FOR_EACH (row, kept, count)
        if (row->tiered)
            return true;
    return false;
}

/* It needs the operator's word, because a volume that is not mounted looks like a new store. */
static int replace_store(struct chore *c, struct slice id)
{
    const char *named = config_text(c->t->parts.config, CONFIG_STORE_REPLACES);
    if (named != nullptr && slice_equals_text(id, named))
        return propose_store(c);
    snprintf(c->outcome.reason, sizeof(c->outcome.reason),
             "remote.storage.url does not name the cluster's store, or that is not mounted. No "
             "topic has records there: to "
             "give it up, set remote.storage.replaces=" SLICE_FMT,
             SLICE_ARG(id));
    return -ENOENT;
}

static int count_commit(void *arg, int64_t number)
{
    struct tiers *t = arg;
    char name[32];
    snprintf(name, sizeof(name), TIER_COUNT "%d", t->parts.self->id);
    if (tiers_set(t, name, number) != ERR_NONE)
        return -ESTALE;
    t->count = number;
    return 0;
}

static int look_for_copy(struct chore *c)
{
    struct tiers *t = c->t;
    int32_t id = t->parts.self->id;
    struct tier_count count = {.store_id = image_tier_store(c->img),
                               .node_id = id,
                               .number = MAX(image_tier_count(c->img, id), t->count),
                               .commit = count_commit,
                               .arg = t};
    int err = tier_count(&t->hands, &c->options, &count, &c->outcome);
    if (count.is_copied)
        LOG_ERROR("a copy of this cluster uses the same store",
                  "next=\"neither deletes anything there; stop the copy, see docs/tiers.md\"");
    return err;
}

static int verify(struct chore *c)
{
    struct slice id = image_tier_store(c->img);
    bool writes = !image_tier_is_read_only(c->img);
    if (slice_is_null(id))
        return writes ? propose_store(c) : -ESTALE;
    int err = tier_check_store(&c->t->hands, &c->options, id, &c->outcome);
    if ((err == -ENOENT || err == -ENODEV) && writes && !store_is_used(c->img))
        return replace_store(c, id);
    if (err == 0 && writes)
        err = tier_mark_generation(&c->t->hands, &c->options, &c->outcome);
    return err == 0 && writes ? look_for_copy(c) : err;
}

struct sought {
    struct uuid topic_id;
    bool deleted;
};

static void removal_found(void *arg, struct uuid topic_id, int32_t partition)
{
    struct sought *s = arg;
    s->deleted = s->deleted || (partition < 0 && uuid_equal(topic_id, s->topic_id));
}

static bool is_spared(struct tiers *t, struct uuid topic_id)
{
    bool spared = false;
    int64_t now_ms = clock_monotonic_ms();
    mutex_lock(&t->lock);
    FOR_EACH (lost, t->lost.items, t->lost.count)
        spared = spared || (uuid_equal(lost->id, topic_id) && now_ms < lost->until_ms);
    mutex_unlock(&t->lock);
    return spared;
}

/* A topic that is merely unknown may be newer than the image, or than a restored backup. */
static bool is_deleted(void *arg, struct uuid topic_id)
{
    struct chore *c = arg;
    struct sought s = {topic_id, false};
    if (is_spared(c->t, topic_id)) {
        c->found++;
        return false;
    }
    return image_find_topic_by_id(c->img, topic_id) == nullptr &&
           quorum_each_removal(c->t->parts.quorum, -1, removal_found, &s) == 0 && s.deleted;
}

static int sweep_topics(struct chore *c)
{
    struct tier_topics topics = {is_deleted, c, 0};
    int err = tier_sweep_topics(&c->t->hands, &c->options, &topics, &c->outcome);
    c->found += topics.found;
    return err;
}

static void chore_run(void *arg)
{
    struct chore *c = arg;
    struct tiers *t = c->t;
    int err = c->outcome.err = c->verifies ? verify(c) : sweep_topics(c);
    if (c->verifies && err == 0 && !image_tier_is_read_only(c->img))
        (void)!ownership_check(t, &c->options, &(struct tier_outcome){0});
    c->outcome.store_failed = c->outcome.store_failed || (c->verifies && err != 0);
    int64_t now_ms = clock_monotonic_ms();
    mutex_lock(&t->lock);
    if (tiers_note(t, &c->outcome))
        LOG_WARN("could not delete the objects of deleted topics", "reason=\"%s\"",
                 c->outcome.reason);
    bool soon = c->verifies || t->topics_again || (c->found > 0 && err == 0);
    if (!c->outcome.store_failed && !(c->verifies && t->verified)) {
        t->topics_ms = now_ms + (soon ? MAX(c->options.delete_delay_ms, (int64_t)AGAIN_MS_MIN)
                                      : c->options.sweep_ms);
        t->topics_again = false;
    }
    if (c->verifies && err == 0)
        t->verify_ms =
            now_ms + MAX(c->options.delete_delay_ms / VERIFIES_PER_DELAY, (int64_t)VERIFY_MS_MIN);
    else if (err == -ESTALE && !slice_is_null(image_tier_store(c->img)))
        t->verify_ms = now_ms + AGAIN_MS_MIN;
    t->verified = t->verified || err == 0;
    snprintf(t->checked_id, sizeof(t->checked_id), SLICE_FMT, SLICE_ARG(image_tier_store(c->img)));
    if (err == -ESTALE)
        t->retry_ms = now_ms + AGAIN_MS_MIN;
    t->ownership_busy = false;
    mutex_unlock(&t->lock);
    tiers_wake(t);
    image_unref(c->img);
    free(c);
}

static void lost_add(struct tiers *t, struct uuid id, int64_t now_ms)
{
    int64_t until_ms = now_ms + config_number(t->parts.config, CONFIG_TIER_DELETE_DELAY_MS);
    mutex_lock(&t->lock);
    while (t->lost.count > 0 && t->lost.items[0].until_ms < now_ms)
        vec_remove(&t->lost, 0);
    vec_push(&t->lost, ((struct lost_topic){id, until_ms}));
    t->topics_ms = MIN(t->topics_ms, until_ms);
    t->topics_again = true;
    mutex_unlock(&t->lock);
}

/* Topics that were deleted before this process began need no note: its first search waits, too. */
static void note_lost(struct tiers *t, const struct image *before, const struct image *img,
                      int64_t now_ms)
{
    struct image_diff diff = image_diff_begin(before, img, false);
    while (before != img && image_diff_next(&diff)) {
        if (diff.after != nullptr || (diff.before->partitions[0].tier == nullptr &&
                                      !image_topic_is_tiered(before, diff.before)))
            continue;
        lost_add(t, diff.before->id, now_ms);
    }
    int count = 0;
    const struct deleted_topic *kept =
        before != nullptr && before != img ? image_deleted_topics(before, &count) : nullptr;
    FOR_EACH (row, kept, count)
        if (row->tiered && !image_keeps_topic(img, row->id))
            lost_add(t, row->id, now_ms);
}

void ownership_tend(struct tiers *t, const struct image *before, const struct image *img)
{
    int64_t now_ms = clock_monotonic_ms();
    note_lost(t, before, img, now_ms);
    bool named = !slice_is_null(image_tier_store(img));
    bool in_charge = img->slots[0].node_id == t->parts.self->id && !image_tier_is_read_only(img);
    /* Only an image with this process's registration has all counts of the earlier ones. */
    const struct image_broker *own = image_find_broker(img, t->parts.self->id);
    if (named && (own == nullptr || !uuid_equal(own->incarnation, t->parts.self->incarnation)))
        return;
    mutex_lock(&t->lock);
    if (named && !slice_equals_text(image_tier_store(img), t->checked_id)) {
        t->verified = false; /* another broker may have replaced the store */
        t->verify_ms = 0;
    }
    bool verifies = now_ms >= t->verify_ms;
    bool sweeps = t->verified && in_charge && now_ms >= t->topics_ms;
    bool may = now_ms >= t->retry_ms || (named && t->failures == 0);
    bool begins = !t->ownership_busy && may && (verifies || sweeps);
    t->ownership_busy = t->ownership_busy || begins;
    mutex_unlock(&t->lock);
    if (!begins)
        return;
    struct chore *c = mem_zalloc(sizeof(*c));
    *c = (struct chore){.t = t,
                        .img = image_ref((struct image *)img),
                        .options = tiers_options(t, img),
                        .verifies = verifies};
    work_queue_run(t->workers, chore_run, c);
}
