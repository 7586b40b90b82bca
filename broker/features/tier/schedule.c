/* Asks each tiered replica for its next job, and runs the jobs in turn. While the store fails, only
 * one job tries it. So a store that is down costs producers no disk reads. */
#include <errno.h>
#include <stdio.h>

#include "broker/features/tier/tiers_internal.h"
#include "coord/image/image_tier.h"
#include "proto/base/clock.h"
#include "proto/base/ids.h"
#include "proto/base/logging.h"
#include "proto/base/order.h"
#include "replication/tier/garbage.h"

constexpr int STORE_JOBS_MAX = 4; /* half of the workers; retention must not wait behind them */

struct slot_key {
    struct uuid topic_id;
    int32_t index;
};

struct slot {
    struct slot_key key;
    struct tier_work work;  /* belongs to the job while `busy` */
    struct garbage garbage; /* the same */
    bool seen;              /* the scheduling thread only */
    /* guarded by the lock */
    bool busy, leads, overdue, read_failed;
    int64_t ran_ms;
    int64_t lag_bytes, lag_since_ms;
    struct garbage_size undeleted;
    char *failure; /* of its last job; NULL: none */
};

struct run {
    struct tiers *t;
    struct slot *slot;
    enum tier_task task;
    int64_t ran_ms;
    struct tier_options options;
};

struct runs {
    VEC(struct run) list;
};

static void run_end(const struct run *run, const struct replica *r,
                    const struct tier_outcome *outcome)
{
    struct tiers *t = run->t;
    struct slot *slot = run->slot;
    bool in_store = run->task != TIER_RETENTION, failed = outcome->err != 0;
    mutex_lock(&t->lock);
    /* A read that works says nothing about uploads that fail. */
    bool counts = failed || (in_store && (run->task != TIER_READ_BACK || slot->read_failed));
    if (run->task == TIER_READ_BACK && outcome->err != -ESTALE)
        slot->read_failed = failed;
    bool tell = counts && tiers_note(t, outcome) &&
                (slot->failure == nullptr || strcmp(slot->failure, outcome->reason) != 0);
    if (outcome->err != -ESTALE && counts) {
        free(slot->failure);
        slot->failure = failed ? mem_strdup(outcome->reason) : nullptr;
    }
    if (run->task == TIER_SWEEP)
        slot->garbage.sweep_failed = failed;
    t->store_jobs -= in_store;
    slot->ran_ms = in_store ? clock_monotonic_ms() : slot->ran_ms;
    slot->busy = false;
    mutex_unlock(&t->lock);
    if (tell)
        LOG_WARN("could not finish a job in the store",
                 "topic=" SLICE_FMT " partition=%d reason=\"%s\"", SLICE_ARG(r->topic), r->index,
                 outcome->reason);
}

static void run_job(void *arg)
{
    struct run *run = arg;
    struct tiers *t = run->t;
    struct slot *slot = run->slot;
    struct tier_outcome outcome = {.err = -ESTALE};
    struct replica *r = replicas_find(t->parts.replicas, slot->key.topic_id, slot->key.index);
    if (r != nullptr && !atomic_load(&t->stopping))
        outcome = tier_run(run->task, &slot->work, r, &run->options, &t->hands);
    run_end(run, r, &outcome);
    replica_unref(r);
    tiers_wake(t);
    free(run);
}

/* Returns NULL while it has a job. */
static struct slot *slot_take(struct tiers *t, struct slot_key key)
{
    mutex_lock(&t->lock);
    struct slot *slot = map_find(&t->slots, MAP_KEY(key));
    if (slot == nullptr) {
        slot = mem_zalloc(sizeof(*slot));
        slot->key = key;
        map_put(&t->slots, MAP_KEY(key), slot);
    }
    slot->seen = true;
    bool busy = slot->busy;
    mutex_unlock(&t->lock);
    return busy ? nullptr : slot;
}

/* Its replica is gone. NULL is allowed. */
static void slot_rest(struct tiers *t, struct slot *slot)
{
    if (slot == nullptr)
        return;
    tier_work_deinit(&slot->work);
    mutex_lock(&t->lock);
    t->compacting = t->compacting == slot ? nullptr : t->compacting;
    mutex_unlock(&t->lock);
}

static void ask(struct run run, struct slot_key key, bool store_works, struct runs *runs)
{
    struct tiers *t = run.t;
    struct slot *slot = run.slot = slot_take(t, key);
    struct replica *r = slot ? replicas_find(t->parts.replicas, key.topic_id, key.index) : nullptr;
    if (r == nullptr) {
        slot_rest(t, slot);
        return;
    }
    mutex_lock(&r->lock);
    bool leads = r->partition != nullptr && partition_role(r->partition) == PARTITION_LEADER;
    if (r->partition != nullptr) {
        run.task = tier_next_task(&slot->work, r->partition, &run.options, clock_monotonic_ms(),
                                  store_works);
        garbage_see(&slot->garbage, &slot->work, r->partition);
    } else {
        tier_work_deinit(&slot->work);
    }
    mutex_unlock(&r->lock);
    replica_unref(r);
    mutex_lock(&t->lock);
    if (t->compacting == slot && slot->work.round == nullptr)
        t->compacting = nullptr;
    slot->leads = leads;
    slot->overdue = slot->work.upload_due;
    slot->lag_bytes = slot->work.waiting_bytes;
    slot->lag_since_ms = slot->work.waiting_since_ms;
    slot->undeleted = slot->garbage.due;
    run.ran_ms = slot->ran_ms;
    mutex_unlock(&t->lock);
    if (run.task != TIER_NOTHING)
        vec_push(&runs->list, run);
}

ORDER_BY(by_turn, struct run, ran_ms)

static bool may_begin(const struct tiers *t, enum tier_task task) HOLDS(t->lock)
{
    if (task == TIER_RETENTION)
        return true;
    if (t->failures > 0 && (t->store_jobs > 0 || clock_monotonic_ms() < t->retry_ms))
        return false;
    bool limited = task == TIER_UPLOAD && t->bytes_per_second < INT64_MAX;
    return t->store_jobs < STORE_JOBS_MAX && (!limited || t->paid_us <= clock_monotonic_us());
}

static void begin(const struct run *run)
{
    struct tiers *t = run->t;
    mutex_lock(&t->lock);
    bool compacts = run->task == TIER_COMPACT;
    bool begins = run->slot->busy =
        may_begin(t, run->task) &&
        (!compacts || t->compacting == nullptr || t->compacting == run->slot);
    t->compacting = begins && compacts ? run->slot : t->compacting;
    t->store_jobs += begins && run->task != TIER_RETENTION;
    mutex_unlock(&t->lock);
    if (!begins)
        return;
    struct run *copy = mem_alloc(sizeof(*copy));
    *copy = *run;
    work_queue_run(t->workers, run_job, copy);
}

static void slot_free(struct tiers *t, struct slot *slot)
{
    t->compacting = t->compacting == slot ? nullptr : t->compacting;
    tier_work_deinit(&slot->work);
    free(slot->failure);
    free(slot);
}

static void forget_unseen(struct tiers *t)
{
    VEC(struct slot_key) gone = {0};
    mutex_lock(&t->lock);
    MAP_FOR_EACH (entry, &t->slots) {
        struct slot *slot = entry->value;
        if (!slot->seen && !slot->busy)
            vec_push(&gone, slot->key);
        slot->seen = false;
    }
    FOR_EACH (key, gone.items, gone.count)
        slot_free(t, map_remove(&t->slots, MAP_KEY(*key)));
    mutex_unlock(&t->lock);
    vec_deinit(&gone);
}

void schedule_jobs(struct tiers *t, const struct image *img)
{
    struct runs runs = {0};
    struct run run = {.t = t, .options = tiers_options(t, img)};
    mutex_lock(&t->lock);
    run.options.may_read = t->verified;
    bool store_works = t->verified && !image_tier_is_read_only(img);
    mutex_unlock(&t->lock);
    FOR_EACH (topic, img->topics, img->topics_count) {
        bool tiered = image_topic_is_tiered(img, *topic);
        for (int32_t i = 0; i < (*topic)->partitions_count; i++) {
            const struct image_partition *p = &(*topic)->partitions[i];
            if ((tiered || p->tier != nullptr) &&
                ids_contain(p->replicas, p->replicas_count, t->parts.self->id))
                ask(run, (struct slot_key){(*topic)->id, i}, store_works, &runs);
        }
    }
    vec_sort(&runs.list, by_turn);
    FOR_EACH (next, runs.list.items, runs.list.count)
        begin(next);
    vec_deinit(&runs.list);
    forget_unseen(t);
}

void schedule_deinit(struct tiers *t)
{
    MAP_FOR_EACH (entry, &t->slots)
        slot_free(t, entry->value);
    map_deinit(&t->slots);
}

bool tiers_partition(struct tiers *t, struct uuid topic_id, int32_t index,
                     struct tiers_partition *out)
{
    struct slot_key key = {topic_id, index};
    *out = (struct tiers_partition){0};
    if (t == nullptr)
        return false;
    mutex_lock(&t->lock);
    const struct slot *slot = map_find(&t->slots, MAP_KEY(key));
    bool leads = slot != nullptr && slot->leads;
    if (leads) {
        out->lag_bytes = slot->lag_bytes;
        out->lag_ms = slot->lag_bytes > 0 ? clock_monotonic_ms() - slot->lag_since_ms : 0;
        out->overdue = slot->overdue;
        out->undeleted_bytes = slot->undeleted.bytes;
        out->undeleted_objects = slot->undeleted.objects;
        out->failing = slot->failure != nullptr;
        snprintf(out->reason, sizeof(out->reason), "%s", out->failing ? slot->failure : "");
    }
    mutex_unlock(&t->lock);
    return leads;
}
