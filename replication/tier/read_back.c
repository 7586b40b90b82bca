/*
 * Decides when a disk may give up records, because the store has them.
 *
 * After that, the store has the only copy. A successful upload and a committed head do not prove
 * that it still does: a lifecycle rule or an operator may have removed the object, the store may
 * have damaged it, or this broker's settings may name another bucket. So no replica believes the
 * head. Each one reads back by itself, which also shows that it could serve those records as the
 * leader.
 *
 * The usual path. A replica reads the footer of each object whose records are on its disk: when the
 * object is new, at its own start, and every sweep_ms. That is cheap, and finds a missing object
 * while the disks can still replace it. Just before local.retention.* deletes a segment, the
 * replica reads those records, too, and compares their checksums. partition_hold() waits for that.
 * The proof is only in memory, and is not kept for later, because an old one says little about the
 * store now.
 *
 * What can go wrong:
 *
 * - The store cannot be reached. Nothing is proved, so nothing is deleted, and the disk fills. That
 *   is the lesser harm, and the hold tells the operator why.
 * - An object is missing or damaged once. This replica's head may be old, or the network at fault.
 *   So it is read again.
 * - It is so twice in a row. The disk keeps those records and all later ones, and the object is
 *   uploaded again (upload_again.c).
 *
 * Deleting in the store is the other direction, and sweep.c decides it.
 */
#include <errno.h>
#include <stdio.h>

#include "proto/base/backoff.h"
#include "proto/base/crc32c.h"
#include "proto/base/logging.h"
#include "replication/partition/partition_tier.h"
#include "replication/tier/footer.h"
#include "replication/tier/job_internal.h"

constexpr int CHUNKS_MAX = 4; /* in memory */
constexpr int RETRY_MS = 250;
constexpr int RETRY_MS_MAX = 30000;

/* --- Objects --- */

static int judge(struct job *job, const struct store_call *call, uint32_t crc)
{
    if (call->err != 0 || crc32c(0, call->bytes.data, call->bytes.size) == crc)
        return job_store_error(call, job->outcome);
    snprintf(job->outcome->reason, STORE_REASON_SIZE, "an object is damaged: %.200s", call->key);
    return -EBADMSG;
}

static int chunks_check(struct job *job, const struct read_back_check *check,
                        const struct tier_entry *object, struct slice footer)
{
    int err = footer_is_valid(object, footer) ? 0 : -EBADMSG;
    for (int next = 0; err == 0 && next < footer_chunks_count(footer);) {
        struct store_call calls[CHUNKS_MAX];
        uint32_t crcs[CHUNKS_MAX];
        int count = 0;
        while (count < CHUNKS_MAX && next < footer_chunks_count(footer)) {
            struct tier_chunk chunk = footer_chunk_at(object, footer, next++);
            if (chunk.end_offset <= check->from || chunk.base_offset >= check->end)
                continue;
            calls[count] = (struct store_call){.position = chunk.position,
                                               .size = chunk.end_position - chunk.position,
                                               .ahead = true};
            tier_entry_key(&job->place, object, calls[count].key);
            crcs[count++] = chunk.crc;
        }
        if (count > 0)
            job->hands->call(job->hands->arg, STORE_GET, calls, count);
        for (int i = 0; i < count; i++) {
            err = err != 0 ? err : judge(job, &calls[i], crcs[i]);
            store_call_deinit(&calls[i]);
        }
    }
    return err;
}

int read_back_check_objects(struct job *job, struct read_back_check *check)
{
    struct store_call footers[READ_BACK_OBJECTS] = {0};
    int err = 0, count = check->count;
    for (int i = 0; i < count; i++)
        tier_entry_ask(&job->place, &check->objects[i], &footers[i]);
    if (count > 0)
        job->hands->call(job->hands->arg, STORE_GET, footers, count);
    for (int i = 0; err == 0 && i < count; i++) {
        err = judge(job, &footers[i], check->objects[i].crc);
        if (err == 0 && !job->options->reads_footers_only)
            err = chunks_check(job, check, &check->objects[i], buffer_slice(&footers[i].bytes));
        check->count = i + (err == 0);
    }
    FOR_EACH (call, footers, count)
        store_call_deinit(call);
    return err;
}

/* --- What is next --- */

struct step {
    int64_t from, end;
    bool whole; /* not only the footers */
};

static int64_t local_start(const struct partition *p)
{
    return MAX(log_start_offset(p->log), p->tier.start_offset);
}

static struct step step_of(const struct tier_read_back *b, const struct partition *p)
{
    int64_t end = MIN(p->tier.end_offset, p->high_watermark);
    struct step due = {MAX(p->proof.read_end, local_start(p)), MIN(p->proof.due_end, end), true};
    return due.from < due.end ? due
                              : (struct step){MAX(b->look_offset, local_start(p)), end, false};
}

bool read_back_is_due(struct tier_work *work, struct partition *p,
                      const struct tier_options *options, int64_t now_ms)
{
    struct tier_read_back *b = &work->read_back;
    struct tier_proof *proof = &p->proof;
    struct log_limits limits = log_local_limits(&p->config.log);
    bool enabled = p->config.log.tier.enabled;
    limits.ms = options->age.expires ? limits.ms : -1;
    proof->due_end = enabled ? log_due_end(p->log, limits, options->age.ms, false) : 0;
    proof->read_end = MIN(proof->read_end, proof->due_end); /* it is not kept for later */
    if (!enabled || partition_tier_is_first_copy(p) || partition_tier_is_unchecked(p))
        return false;
    b->look_offset = MIN(b->look_offset, proof->seen_end);
    struct step step = step_of(b, p);
    if (step.from < step.end)
        return now_ms >= b->retry_ms;
    proof->is_lost = false;
    if (now_ms >= b->look_ms) {
        b->look_offset = b->look_ms > 0 ? 0 : b->look_offset;
        b->look_ms = now_ms + options->sweep_ms;
    }
    return false;
}

/* --- The job --- */

/* The replica's lock is held. */
static struct partition *same_life(const struct job *job)
{
    struct partition *p = job_partition(job);
    return p != nullptr && p->tier.life == job->head.life ? p : nullptr;
}

static void note_read(struct job *job, struct step step)
{
    struct tier_read_back *b = &job->work->read_back;
    mutex_lock(&job->r->lock);
    struct partition *p = same_life(job);
    if (p != nullptr && step.whole)
        p->proof.read_end = step.end;
    if (p != nullptr && step.from <= MAX(b->look_offset, local_start(p)))
        b->look_offset = MAX(b->look_offset, step.end);
    if (p != nullptr && step.from <= MAX(p->proof.seen_end, local_start(p)) &&
        step.end > p->proof.seen_end) {
        p->proof.seen_end = step.end;
        p->proof.is_lost = false;
    }
    mutex_unlock(&job->r->lock);
}

void read_back_seen(struct job *job, int64_t from, int64_t end)
{
    note_read(job, (struct step){from, end, false});
}

/* Returns true if it is news. */
static bool note_lost(struct job *job, const struct tier_entry *lost)
{
    mutex_lock(&job->r->lock);
    struct partition *p = same_life(job);
    bool news = p != nullptr && !p->proof.is_lost;
    if (p != nullptr) {
        p->proof.seen_end = MIN(p->proof.seen_end, lost->base_offset);
        p->proof.read_end = MIN(p->proof.read_end, lost->base_offset);
        p->proof.is_lost = true;
    }
    mutex_unlock(&job->r->lock);
    return news;
}

/* After an error, *bad is what could not be read. */
static int step_run(struct job *job, struct step step, struct tier_entry *bad)
{
    struct read_back_check check = {.from = step.from, .end = step.whole ? step.end : 0};
    int64_t offset = step.from;
    int unlisted = 0;
    while (offset < step.end && check.count < READ_BACK_OBJECTS &&
           (unlisted = job_object(job, offset, bad)) == 0 && bad->base_offset <= offset) {
        check.objects[check.count++] = *bad;
        offset = bad->end_offset;
    }
    if (check.count == 0 && unlisted != 0 && unlisted != -ESTALE)
        return unlisted;
    if (check.count == 0) { /* a hole, which was committed as lost */
        step.end = unlisted == 0 ? MIN(step.end, bad->base_offset) : step.end;
        note_read(job, step);
        return 0;
    }
    *job->outcome = (struct tier_outcome){0}; /* the next step meets that page again */
    int err = read_back_check_objects(job, &check);
    if (err != 0)
        *bad = check.objects[check.count];
    if (check.count > 0) {
        step.end = MIN(step.end, check.objects[check.count - 1].end_offset);
        note_read(job, step);
        job->work->read_back.failures = 0;
    }
    return err;
}

static int mend(struct job *job, const struct tier_entry *bad, int err)
{
    struct tier_read_back *b = &job->work->read_back;
    if (!tier_entry_is(&b->suspect, bad)) { /* the head may be old, or the network at fault */
        b->suspect = *bad;
        return -ESTALE;
    }
    if (note_lost(job, bad))
        LOG_ERROR("the store has lost records that this disk has",
                  "topic=" SLICE_FMT " partition=%d offset=%lld end=%lld reason=\"%s\" "
                  "next=\"they stay here until they are uploaded again\"",
                  SLICE_ARG(job->r->topic), job->r->index, (long long)bad->base_offset,
                  (long long)bad->end_offset, job->outcome->reason);
    int again = b->may_write ? upload_again(job, bad) : -ENODATA;
    return again == -ENODATA ? err : again;
}

int read_back_run(struct job *job)
{
    struct tier_read_back *b = &job->work->read_back;
    struct tier_entry bad = {0};
    mutex_lock(&job->r->lock);
    const struct partition *p = same_life(job);
    struct step step = p != nullptr ? step_of(b, p) : (struct step){0};
    mutex_unlock(&job->r->lock);
    step.end = MIN(step.end, job->head.end_offset);
    int err = step.from < step.end ? step_run(job, step, &bad) : -ESTALE;
    if (err == 0)
        b->suspect = (struct tier_entry){0};
    if (err == -ENOENT || err == -ERANGE || err == -EBADMSG)
        err = mend(job, &bad, err);
    b->failures = err != 0 ? b->failures + 1 : 0;
    b->retry_ms = job->hands->now_ms(job->hands->arg) +
                  MIN(backoff_ms(RETRY_MS, RETRY_MS_MAX, b->failures), job->options->sweep_ms);
    return err;
}
