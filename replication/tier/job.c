/* Chooses a partition's next job, and has what all jobs need. */
#include <errno.h>
#include <stdio.h>

#include "proto/base/backoff.h"
#include "replication/mirror/partition_mirror.h"
#include "replication/partition/partition_tier.h"
#include "replication/tier/job_internal.h"

constexpr int AWAIT_MS = 3000; /* for a commit to reach the partition */
constexpr int RETRY_MS = 250;
constexpr int RETRY_MS_MAX = 30000;

/* --- Choosing --- */

static bool floor_equal(struct tier_floor a, struct tier_floor b)
{
    return a.start_offset == b.start_offset && a.life == b.life;
}

/* The newest restore point may name the objects of the head's former life, whose records are not
 * deleted. Only the second point from now on is sure to have newer metadata. */
static bool life_is_in_point(struct tier_work *work, const struct partition *p, int64_t point)
{
    work->life_points =
        work->life == p->tier.life ? MIN(work->life_points + (work->life_point != point), 2) : 0;
    work->life = p->tier.life;
    work->life_point = point;
    return point < 0 || work->life_points == 2;
}

/* Followers do this, too. So garbage goes even if leaders change more often than the delay. */
static void floor_note(struct tier_work *work, const struct partition *p,
                       const struct tier_options *options, int64_t now_ms)
{
    int64_t life = life_is_in_point(work, p, options->point) ? p->tier.life : work->noted.life;
    struct tier_floor now = {p->tier.start_offset, life};
    if (floor_equal(work->noted, work->ripe) && !floor_equal(work->noted, now)) {
        work->noted = now;
        work->noted_ms = now_ms;
    }
    if (now_ms - work->noted_ms >= options->delete_delay_ms)
        work->ripe = work->noted;
}

/* The first check waits too, as on the disks. So a long interval keeps what a restore brought. */
static int64_t retention_next_ms(const struct tier_options *options, int64_t now_ms)
{
    return now_ms + MIN(options->retention_check_ms, (int64_t)INT32_MAX);
}

static bool retention_is_due(const struct tier_work *work, const struct partition *p,
                             int64_t now_ms)
{
    bool soon = partition_tier_is_leaving(p) ||
                MIN(partition_mirror_start(p), partition_hold(p, DELETE_RECORDS).offset) >
                    partition_start_offset(p);
    return partition_is_tiered(p) && (now_ms >= work->retention_ms || first_copy_is_broken(p) ||
                                      (soon && now_ms >= work->early_ms));
}

static enum tier_task next_writing(const struct tier_work *work, const struct partition *p,
                                   const struct tier_options *options, int64_t now_ms,
                                   bool compacts)
{
    struct tier_index index = tier_index_decode(p->tier.index, p->tier.start_offset);
    bool sweeps = !floor_equal(work->swept, work->ripe) || now_ms >= work->search_ms ||
                  (!work->past_is_swept && work->round == nullptr);
    if (p->config.log.tier.enabled && tier_index_full_run(&index, options->fanout) >= 0)
        return TIER_PAGE;
    if (compacts && work->round != nullptr && !work->has_compacted)
        return TIER_COMPACT;
    if (work->upload_due && (!sweeps || work->has_swept)) /* neither may starve the other */
        return TIER_UPLOAD;
    return sweeps ? TIER_SWEEP : compacts ? TIER_COMPACT : TIER_NOTHING;
}

enum tier_task tier_next_task(struct tier_work *work, struct partition *p,
                              const struct tier_options *options, int64_t now_ms, bool store_works)
{
    bool enabled = p->config.log.tier.enabled;
    if (!work->begun)
        *work = (struct tier_work){.begun = true,
                                   .leader_epoch = -1,
                                   .awaited_version = -1,
                                   .oldest_at = -1,
                                   .retention_ms = retention_next_ms(options, now_ms),
                                   .past_is_swept = true};
    floor_note(work, p, options, now_ms);
    sweep_note_past(work, p, options, now_ms);
    bool compacts = compact_is_due(work, p, options, now_ms);
    work->upload_due = upload_is_due(work, p, options, now_ms) && enabled;
    bool reads = read_back_is_due(work, p, options, now_ms) && (store_works || options->may_read);
    work->read_back.may_write = store_works;
    if (p->role != PARTITION_LEADER)
        return reads ? TIER_READ_BACK : TIER_NOTHING;
    if (work->leader_epoch != p->state.leader_epoch) { /* the former leader may have left garbage */
        work->leader_epoch = p->state.leader_epoch;
        work->search_ms = now_ms + MIN(options->delete_delay_ms, options->sweep_ms);
        work->awaited_version = -1;
        work->early_ms = work->leave_tries = 0;
    }
    if (work->awaited_version == p->tier.version && now_ms < work->awaited_until_ms)
        return TIER_NOTHING;
    if (partition_tier_is_unchecked(p))
        return options->may_read && now_ms >= work->retry_ms ? TIER_CHECK : TIER_NOTHING;
    if (retention_is_due(work, p, now_ms))
        return TIER_RETENTION;
    enum tier_task task = store_works && now_ms >= work->retry_ms
                              ? next_writing(work, p, options, now_ms, compacts)
                              : TIER_NOTHING;
    return reads && (task == TIER_NOTHING || !work->read_back.was_last) ? TIER_READ_BACK : task;
}

void tier_work_deinit(struct tier_work *work)
{
    compact_drop(work);
    buffer_deinit(&work->noted_past.index);
    buffer_deinit(&work->ripe_past.index);
    *work = (struct tier_work){0};
}

/* --- What jobs need --- */

struct partition *job_partition(const struct job *job)
{
    struct partition *p = job->r->partition;
    return p != nullptr &&
                   (job->any_role || partition_check_leader(p, job->leader_epoch) == ERR_NONE)
               ? p
               : nullptr;
}

int job_look(struct job *job)
{
    mutex_lock(&job->r->lock);
    const struct partition *p = job_partition(job);
    if (p != nullptr) {
        job->head = p->tier;
        job->config = p->config.log;
        job->start_offset = partition_start_offset(p);
        job->held_offset = partition_hold(p, DELETE_RECORDS).offset;
        buffer_clear(&job->bytes);
        buffer_append_slice(&job->bytes, p->tier.index);
        job->head.index = buffer_slice(&job->bytes);
        job->index = tier_index_decode(job->head.index, job->head.start_offset);
    }
    mutex_unlock(&job->r->lock);
    return p != nullptr ? 0 : -ESTALE;
}

int job_store_error(const struct store_call *call, struct tier_outcome *outcome)
{
    if (call->err == 0)
        return 0;
    outcome->store_failed = call->err != -ENOENT && call->err != -ERANGE && call->err != -EBADMSG;
    snprintf(outcome->reason, sizeof(outcome->reason), "%s", call->reason);
    return call->err;
}

int job_call(const struct tier_hands *hands, enum store_op op, struct store_call *call,
             struct tier_outcome *outcome)
{
    hands->call(hands->arg, op, call, 1);
    return job_store_error(call, outcome);
}

int job_page(struct job *job, const struct tier_entry *page, struct slice *entries)
{
    struct buffer *bytes = &job->pages[page->level];
    int err = 0;
    if (!tier_entry_is(&job->page_entries[page->level], page)) {
        struct store_call call = {0};
        tier_entry_ask(&job->place, page, &call);
        err = job_call(job->hands, STORE_GET, &call, job->outcome);
        if (err == 0 && !tier_entry_matches(page, buffer_slice(&call.bytes))) {
            snprintf(job->outcome->reason, STORE_REASON_SIZE, "a page is damaged: %.200s",
                     call.key);
            err = -EBADMSG;
        }
        buffer_deinit(bytes);
        *bytes = call.bytes;
        job->page_entries[page->level] = err == 0 ? *page : (struct tier_entry){0};
    }
    *entries = err == 0 ? tier_page_entries(buffer_slice(bytes)) : SLICE("");
    return err;
}

void job_forget_pages(struct job *job)
{
    FOR_EACH (page, job->pages, TIER_LEVELS)
        buffer_deinit(page);
    memset(job->page_entries, 0, sizeof(job->page_entries));
}

int job_object(struct job *job, int64_t offset, struct tier_entry *object)
{
    for (struct slice entries = job->index.entries;;) {
        int i = tier_entries_find(entries, offset);
        if (i == tier_entries_count(entries))
            return -ESTALE;
        *object = tier_entry_at(entries, i);
        int err = object->level > 0 ? job_page(job, object, &entries) : 0;
        if (err != 0 || object->level == 0)
            return err;
    }
}

int job_put_page(struct job *job, struct slice entries, struct tier_entry *page)
{
    struct buffer bytes = {0};
    *page = tier_page_encode(entries, &bytes);
    struct store_part part = {.bytes = bytes.data, .size = (int64_t)bytes.size};
    struct store_call call = {.parts = &part, .parts_count = 1};
    job_sign(job, page);
    tier_entry_key(&job->place, page, call.key);
    int err = job_call(job->hands, STORE_PUT, &call, job->outcome);
    store_call_deinit(&call);
    buffer_deinit(&bytes);
    return err;
}

void job_sign(const struct job *job, struct tier_entry *entry)
{
    entry->generation = job->options->generation;
    entry->version = job->head.version;
    entry->epoch = job->leader_epoch;
}

int job_commit(struct job *job, const struct tier_index *index, const struct partition_tier *next)
{
    struct buffer bytes = {0};
    struct tier_index own = *index;
    own.compaction.generation = job->options->generation;
    tier_index_encode(&own, &bytes);
    struct tier_change change = {.topic_id = job->place.topic_id,
                                 .partition = job->place.partition,
                                 .leader_epoch = job->leader_epoch,
                                 .version = job->head.version,
                                 .start_offset = next->start_offset,
                                 .end_offset = next->end_offset,
                                 .last_epoch = next->last_epoch,
                                 .index = buffer_slice(&bytes)};
    tier_index_size(index, &change.bytes, &change.objects);
    enum error_code err = job->hands->commit(job->hands->arg, &change);
    buffer_deinit(&bytes);
    job->work->awaited_version = change.version;
    job->work->awaited_until_ms = job->hands->now_ms(job->hands->arg) + AWAIT_MS;
    if (err == ERR_NONE)
        return 0;
    snprintf(job->outcome->reason, STORE_REASON_SIZE, "the commit got %s", error_name(err));
    return err == ERR_REQUEST_TIMED_OUT ? -ETIMEDOUT : -ESTALE;
}

/* Adds the epochs of the records below end_offset. Returns the last one. A log that has copied a
 * gap of compaction begins an epoch too early, where the store may have older records. */
static int32_t epochs_add(struct job *job, int64_t end_offset, struct buffer *epochs)
{
    int32_t last = -1;
    buffer_append_slice(epochs, job->index.epochs);
    mutex_lock(&job->r->lock);
    const struct partition *p = job_partition(job);
    const struct epochs *own = p != nullptr ? log_sure_epochs(p->log) : nullptr;
    if (own != nullptr) {
        FOR_EACH (e, own->entries.items, own->entries.count)
            if (e->start_offset < end_offset)
                tier_epochs_add(epochs, e->epoch, MAX(e->start_offset, job->head.end_offset));
        last = log_epoch_at(p->log, end_offset - 1);
    }
    mutex_unlock(&job->r->lock);
    return last;
}

int job_append(struct job *job, struct slice entries, int64_t end_offset)
{
    struct partition_tier before = job->head;
    int err = job_look(job);
    if (err != 0 || job->head.life != before.life || job->head.end_offset != before.end_offset)
        return -ESTALE;
    struct buffer all = {0}, epochs = {0};
    struct partition_tier next = {.start_offset = job->start_offset, .end_offset = end_offset};
    if (job->head.start_offset >= job->head.end_offset) /* the store had no records so far */
        next.start_offset = entries.size > 0 ? tier_entry_at(entries, 0).base_offset : end_offset;
    next.last_epoch = epochs_add(job, end_offset, &epochs);
    buffer_append_slice(&all, job->index.entries);
    buffer_append_slice(&all, entries);
    struct tier_index index = job->index;
    index.entries = buffer_slice(&all);
    index.epochs = buffer_slice(&epochs);
    if (job->index.entries.size == 0)
        first_copy_begin(job, &index.compaction);
    err = job_commit(job, &index, &next);
    buffer_deinit(&all);
    buffer_deinit(&epochs);
    return err;
}

static int page_run(struct job *job)
{
    int fanout = job->options->fanout, first = tier_index_full_run(&job->index, fanout);
    if (first < 0)
        return 0;
    struct slice all = job->index.entries;
    struct buffer entries = {0};
    struct tier_entry entry;
    int err = job_put_page(job, tier_entries_part(all, first, fanout), &entry);
    buffer_append_slice(&entries, tier_entries_part(all, 0, first));
    tier_entry_append(&entries, &entry);
    buffer_append_slice(
        &entries, tier_entries_part(all, first + fanout, tier_entries_count(all) - first - fanout));
    struct tier_index index = job->index;
    index.entries = buffer_slice(&entries);
    if (err == 0)
        err = job_commit(job, &index, &job->head);
    buffer_deinit(&entries);
    return err;
}

/* --- Running --- */

static int sweep_as_due(struct job *job, int64_t now_ms)
{
    struct tier_work *work = job->work;
    bool searches = now_ms >= work->search_ms || !work->past_is_swept;
    int err = sweep_run(job, work->ripe, searches);
    /* Only a store that is down is worth another try soon. Uploads must not wait for the rest. */
    if (err != 0 && (job->outcome->store_failed || err == -ESTALE) && work->failures < 2)
        return err;
    work->swept = work->ripe;
    work->past_is_swept = true;
    if (searches || err != 0)
        work->search_ms = job->hands->now_ms(job->hands->arg) + job->options->sweep_ms;
    return err;
}

static int retention_run(struct job *job, int64_t now_ms)
{
    int mended = first_copy_mend(job);
    if (mended != 0)
        return MIN(mended, 0);
    struct tier_work *work = job->work;
    int left = job->config.tier.enabled ? 0 : leave_run(job);
    work->leave_tries = job->config.tier.enabled ? 1 : MIN(work->leave_tries + 1, 30);
    work->early_ms = now_ms + backoff_ms(RETRY_MS, RETRY_MS_MAX, work->leave_tries);
    work->retention_ms = retention_next_ms(job->options, now_ms);
    int err = left > 0 ? 0 : expire_run(job);
    return err != 0 ? err : MIN(left, 0);
}

/* Each commit notes the generation, which ends the doubt. */
static int check_run(struct job *job)
{
    int taken = saved_take(job);
    return taken != 0 ? MIN(taken, 0) : job_commit(job, &job->index, &job->head);
}

static int task_run(struct job *job, enum tier_task task, int64_t now_ms)
{
    switch (task) {
    case TIER_RETENTION:
        return retention_run(job, now_ms);
    case TIER_PAGE:
        return page_run(job);
    case TIER_UPLOAD:
        return upload_run(job);
    case TIER_SWEEP:
        return sweep_as_due(job, now_ms);
    case TIER_COMPACT:
        return compact_run(job);
    case TIER_CHECK:
        return check_run(job);
    case TIER_READ_BACK:
        return read_back_run(job);
    case TIER_NOTHING:
        break;
    }
    return 0;
}

struct tier_outcome tier_run(enum tier_task task, struct tier_work *work, struct replica *r,
                             const struct tier_options *options, const struct tier_hands *hands)
{
    struct tier_outcome outcome = {0};
    struct job job = {.r = r,
                      .work = work,
                      .options = options,
                      .hands = hands,
                      .outcome = &outcome,
                      .place = {options->prefix, r->topic_id, r->index},
                      .leader_epoch = work->leader_epoch,
                      .any_role = task == TIER_READ_BACK};
    outcome.err = job_look(&job);
    if (outcome.err == 0)
        outcome.err = task_run(&job, task, hands->now_ms(hands->arg));
    buffer_deinit(&job.bytes);
    job_forget_pages(&job);
    if (outcome.err != 0 && outcome.reason[0] == '\0')
        snprintf(outcome.reason, sizeof(outcome.reason), "%s", strerror(-outcome.err));
    if (task != TIER_RETENTION)
        work->read_back.was_last = task == TIER_READ_BACK;
    if (task == TIER_RETENTION || task == TIER_READ_BACK)
        return outcome; /* uploads do not wait for their failures, nor for those of compaction */
    if ((work->has_compacted = task == TIER_COMPACT))
        return outcome;
    int64_t now_ms = hands->now_ms(hands->arg);
    work->has_swept = task == TIER_SWEEP || (task == TIER_PAGE && work->has_swept);
    work->failures = outcome.err == 0 ? 0 : work->failures + (outcome.err != -ESTALE);
    if (outcome.err != 0)
        work->retry_ms = now_ms + backoff_ms(RETRY_MS, RETRY_MS_MAX, work->failures + 1);
    if (outcome.err != 0 && task != TIER_SWEEP) /* it may have left garbage */
        work->search_ms =
            MIN(work->search_ms, work->retry_ms + options->delete_delay_ms + RETRY_MS);
    return outcome;
}
