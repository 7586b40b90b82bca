/* Decides when a partition's objects are compacted, and notes the newest offset of each key. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "proto/base/backoff.h"
#include "proto/base/crc32c.h"
#include "proto/base/logging.h"
#include "replication/partition/partition_tier.h"
#include "replication/tier/round.h"

constexpr double MAP_LOAD = 0.9;
constexpr int MAP_FULL = 1;
constexpr int FAILURES_MAX = 5; /* of steps in a row; then another partition gets the memory */
constexpr int RETRY_MS = 500;
constexpr int GIVEN_UP_MS = 60000;
constexpr int DAMAGED_MS = 3600000; /* each try downloads the dirty range */

/* --- Reading objects --- */

static int get_checked(struct job *job, struct store_call *call, uint32_t crc,
                       struct object_reader *reader)
{
    buffer_clear(&call->bytes);
    int err = job_call(job->hands, STORE_GET, call, job->outcome);
    reader->gets++;
    reader->bytes += call->size;
    return err == 0 && crc32c(0, call->bytes.data, call->bytes.size) != crc ? -EBADMSG : err;
}

static void txns_load(struct compact_txns *txns, struct slice footer)
{
    VEC(struct aborted_txn) aborted = {0};
    for (int i = 0; i < footer_aborted_count(footer); i++)
        vec_push(&aborted, footer_aborted_at(footer, i));
    compact_txns_deinit(txns);
    compact_txns_init(txns, aborted.items, aborted.count, 0);
    vec_deinit(&aborted);
}

int compact_read_object(struct job *job, const struct tier_entry *object,
                        struct object_reader *reader)
{
    struct store_call index = {0}, call = {0};
    tier_entry_ask(&job->place, object, &index);
    tier_entry_key(&job->place, object, call.key);
    int err = get_checked(job, &index, object->crc, reader);
    struct slice footer = buffer_slice(&index.bytes);
    if (err == 0 && !(tier_entry_matches(object, footer) && footer_is_valid(object, footer)))
        err = -EBADMSG;
    if (err == 0)
        txns_load(&reader->txns, footer);
    for (int i = 0; err == 0 && i < footer_chunks_count(footer); i++) {
        struct tier_chunk chunk = footer_chunk_at(object, footer, i);
        call.position = chunk.position;
        call.size = chunk.end_position - chunk.position;
        err = get_checked(job, &call, chunk.crc, reader);
        struct slice batch, rest = buffer_slice(&call.bytes);
        struct batch_header h;
        while (err == 0 && rest.size > 0)
            err = batch_next(&rest, &batch, &h) > 0 && batch_crc_matches(batch)
                      ? reader->each(reader->arg, batch, &h)
                      : -EBADMSG;
    }
    if (err == -EBADMSG)
        snprintf(job->outcome->reason, STORE_REASON_SIZE, "an object is damaged: %.200s", call.key);
    store_call_deinit(&index);
    store_call_deinit(&call);
    return err;
}

bool compact_has_read_enough(const struct job *job, const struct object_reader *reader)
{
    return reader->bytes >= ROUND_STEP_OBJECTS * job->options->object_bytes ||
           reader->gets >= ROUND_STEP_GETS;
}

/* --- Planning --- */

struct survey {
    struct job *job;
    int64_t dirty_offset, end_offset;
    int64_t bytes, dirty_bytes; /* below end_offset */
    int64_t oldest_ms;          /* of what is dirty */
    int64_t young_ms;           /* of the first object that is too young; -1: there is none */
};

/* Reads only the pages in which the dirty range begins and ends. */
static int survey_entries(struct survey *s, struct slice entries)
{
    int64_t lag_ms = s->job->config.min_compaction_lag_ms;
    int err = 0;
    for (int i = tier_entries_find(entries, s->job->head.start_offset);
         err == 0 && s->young_ms < 0 && i < tier_entries_count(entries); i++) {
        struct tier_entry e = tier_entry_at(entries, i);
        struct slice inner;
        bool young = lag_ms > 0 && e.newest_ms > s->job->options->age.ms - lag_ms;
        bool held = e.end_offset > s->job->held_offset;
        if (held && (e.level == 0 || e.base_offset >= s->job->held_offset))
            break;
        if (e.end_offset <= s->dirty_offset) {
            s->bytes += e.bytes;
        } else if (e.level > 0 && (young || held || e.base_offset < s->dirty_offset)) {
            if ((err = job_page(s->job, &e, &inner)) == 0)
                err = survey_entries(s, inner);
        } else if (young) {
            s->young_ms = e.newest_ms;
        } else {
            s->bytes += e.bytes;
            s->dirty_bytes += e.bytes;
            s->end_offset = e.end_offset;
            s->oldest_ms = MIN(s->oldest_ms, e.newest_ms);
        }
    }
    return err;
}

static int64_t after(int64_t time_ms, int64_t wait_ms)
{
    return wait_ms > INT64_MAX - time_ms ? INT64_MAX : time_ms + wait_ms;
}

static struct tier_round *round_new(const struct job *job, const struct survey *s)
{
    struct tier_round *round = mem_zalloc(sizeof(*round));
    /* There are no more keys than offsets, so a short range needs no large map. */
    int64_t slots = MIN(job->options->cleaner.map_bytes_max / (int64_t)sizeof(*round->map.slots),
                        (int64_t)((double)(s->end_offset - s->dirty_offset) / MAP_LOAD) + 2);
    offset_map_init(&round->map, (size_t)slots);
    round->keys_max = (size_t)((double)slots * MAP_LOAD);
    round->life = job->head.life;
    round->dirty_offset = round->map_end = s->dirty_offset;
    round->plan_end = s->end_offset;
    round->map_ms = job->index.compaction.cleaned_ms;
    round->began_ms = job->hands->now_ms(job->hands->arg);
    return round;
}

/* Begins a round if one is due. Otherwise it notes what has to change before one can be. */
static int plan(struct job *job)
{
    const struct log_config *c = &job->config;
    struct survey s = {.job = job,
                       .dirty_offset =
                           MAX(job->index.compaction.cleaned_offset, job->head.start_offset),
                       .oldest_ms = job->index.compaction.cleaned_ms,
                       .young_ms = -1};
    int err = survey_entries(&s, job->index.entries);
    if (err != 0)
        return err;
    int64_t late_ms = s.dirty_bytes > 0 ? after(s.oldest_ms, c->max_compaction_lag_ms) : INT64_MAX;
    int64_t old_ms = s.young_ms >= 0 ? after(s.young_ms, c->min_compaction_lag_ms) : INT64_MAX;
    if (job->options->age.ms >= late_ms ||
        (double)s.dirty_bytes > c->min_cleanable_dirty_ratio * (double)s.bytes) {
        job->work->round = round_new(job, &s);
        return 0;
    }
    job->work->calm = (struct tier_calm){.version = job->head.version,
                                         .until_ms = MIN(late_ms, old_ms),
                                         .held_offset = MIN(job->held_offset, job->head.end_offset),
                                         .min_lag_ms = c->min_compaction_lag_ms,
                                         .max_lag_ms = c->max_compaction_lag_ms,
                                         .ratio = c->min_cleanable_dirty_ratio};
    return -ESTALE; /* it says nothing about the store */
}

/* --- The map --- */

struct mapping {
    struct tier_round *round;
    struct object_reader reader;
    struct buffer scratch;
};

static int map_batch(void *arg, struct slice batch, const struct batch_header *h)
{
    struct mapping *m = arg;
    struct tier_round *round = m->round;
    struct aborted_txn unused;
    struct slice body;
    struct record r;
    bool skip = batch_is_control(h)
                    ? compact_txns_control(&m->reader.txns, h, batch, &unused) || true
                    : compact_txns_data(&m->reader.txns, h);
    if (skip || batch_last_offset(h) < round->map_end) {
        round->map_end = MAX(round->map_end, batch_next_offset(h));
        return 0;
    }
    int64_t keys = MIN((int64_t)h->records_count, batch_next_offset(h) - round->map_end);
    if ((int64_t)round->map.count + keys > (int64_t)round->keys_max)
        return MAP_FULL;
    int found = batch_body(batch, h, COMPACT_INFLATED_MAX, &m->scratch, &body);
    if (found != 0)
        return found == -ENOMEM ? found : -EBADMSG;
    struct record_iter it = record_iter(body);
    while ((found = record_next(&it, &r)) > 0) {
        int64_t offset = h->base_offset + r.offset_delta;
        if (round->map.count == round->map.slots_count) /* its header has lied */
            return -EBADMSG;
        if (!slice_is_null(r.key) && offset >= round->map_end)
            offset_map_put(&round->map, r.key, offset);
    }
    round->map_end = found == 0 ? batch_next_offset(h) : round->map_end;
    return found;
}

static int map_step(struct job *job, struct tier_round *round, int64_t *moved_bytes)
{
    struct mapping m = {.round = round, .reader = {.each = map_batch, .arg = &m}};
    struct tier_entry object;
    int err = 0;
    round->map_end = MAX(round->map_end, job->head.start_offset);
    while (err == 0 && round->map_end < round->plan_end &&
           !compact_has_read_enough(job, &m.reader)) {
        if ((err = job_object(job, round->map_end, &object)) == 0)
            err = compact_read_object(job, &object, &m.reader);
        if (err == 0)
            round->map_ms = MIN(object.newest_ms, job->options->age.ms);
    }
    *moved_bytes = m.reader.bytes;
    compact_txns_deinit(&m.reader.txns);
    buffer_deinit(&m.scratch);
    if (err == MAP_FULL && round->map_end == round->dirty_offset) {
        snprintf(job->outcome->reason, STORE_REASON_SIZE,
                 "one batch has more keys than fit: increase log.cleaner.dedupe.buffer.size");
        return -ENOBUFS;
    }
    round->is_mapped = err == MAP_FULL || round->map_end >= round->plan_end;
    return MIN(err, 0);
}

/* --- The round --- */

void compact_drop(struct tier_work *work)
{
    if (work->round == nullptr)
        return;
    offset_map_deinit(&work->round->map);
    vec_deinit(&work->round->open);
    free(work->round);
    work->round = nullptr;
}

static bool is_calm(const struct tier_calm *calm, const struct partition *p, int64_t age_ms)
{
    const struct log_config *c = &p->config.log;
    return calm->version == p->tier.version && age_ms < calm->until_ms &&
           calm->held_offset >= MIN(partition_hold(p, DELETE_RECORDS).offset, p->tier.end_offset) &&
           calm->min_lag_ms == c->min_compaction_lag_ms &&
           calm->max_lag_ms == c->max_compaction_lag_ms &&
           calm->ratio <= c->min_cleanable_dirty_ratio;
}

bool compact_is_due(struct tier_work *work, const struct partition *p,
                    const struct tier_options *options, int64_t now_ms)
{
    const struct log_config *c = &p->config.log;
    bool may = p->role == PARTITION_LEADER && work->leader_epoch == p->state.leader_epoch &&
               options->cleaner.map_bytes_max > 0 && c->compact_enabled && c->tier.enabled &&
               !c->tier.copy_disabled && options->age.expires && partition_tier_has_records(p) &&
               !partition_tier_is_first_copy(p);
    if (!may || (work->round != nullptr &&
                 work->round->plan_end > partition_hold(p, DELETE_RECORDS).offset))
        compact_drop(work);
    if (!may || now_ms < work->compact_ms)
        return false;
    return work->round != nullptr ||
           (partition_tier_compaction(p).cleaned_offset < p->tier.end_offset &&
            !is_calm(&work->calm, p, options->age.ms));
}

static void round_end(struct job *job, int64_t now_ms)
{
    const struct tier_round *round = job->work->round;
    LOG_INFO("compacted tiered records",
             "topic=" SLICE_FMT " partition=%d end=%" PRId64 " records=%" PRId64 " kept=%" PRId64
             " bytes_read=%" PRId64 " bytes_written=%" PRId64 " ms=%" PRId64,
             SLICE_ARG(job->r->topic), job->r->index, round->map_end, round->stats.records_read,
             round->stats.records_kept, round->stats.bytes_read, round->stats.bytes_written,
             now_ms - round->began_ms);
    compact_drop(job->work);
}

int compact_run(struct job *job)
{
    struct tier_work *work = job->work;
    const struct tier_cleaner *cleaner = &job->options->cleaner;
    int64_t began_ms = job->hands->now_ms(job->hands->arg), moved_bytes = 0;
    if (work->round != nullptr && work->round->life != job->head.life)
        compact_drop(work);
    int err = work->round == nullptr ? plan(job) : 0;
    if (err == 0 && !work->round->is_mapped) {
        err = map_step(job, work->round, &moved_bytes);
        work->round->stats.bytes_read += moved_bytes;
    } else if (err == 0) {
        err = rewrite_step(job, work->round, &moved_bytes);
    }
    int64_t now_ms = job->hands->now_ms(job->hands->arg);
    if (err == 0 && work->round->is_mapped && work->round->next_offset >= work->round->map_end)
        round_end(job, now_ms);
    bool failed = err != 0 && (err != -ESTALE || work->round != nullptr);
    work->compact_failures = failed ? work->compact_failures + 1 : 0;
    int64_t pause_ms = backoff_ms(RETRY_MS, INT64_MAX, work->compact_failures);
    if (work->compact_failures >= FAILURES_MAX) {
        compact_drop(work);
        bool lasts = err == -ENOENT || err == -ERANGE || err == -EBADMSG || err == -ENOBUFS;
        pause_ms = MIN(job->options->sweep_ms, (int64_t)(lasts ? DAMAGED_MS : GIVEN_UP_MS));
    }
    if (work->round == nullptr)
        pause_ms = MAX(pause_ms, cleaner->backoff_ms);
    work->compact_ms =
        MAX(after(now_ms, pause_ms), began_ms + moved_bytes * 1000 / cleaner->bytes_per_second);
    return err;
}
