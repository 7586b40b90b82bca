/*
 * See compare.h. Both sides are read in step, so memory does not grow with the partition.
 *
 * Each side compacts by itself. So a record of a compacted topic may be on one side only, if a
 * later record has the same key, or if it is a tombstone. Until then its key is kept as a doubt.
 */
#include "cli/mirror/compare.h"

#include "cli/commands.h"
#include "proto/base/clock.h"

constexpr int BODY_BYTES_MAX = 1 << 30;

static const char NOT_HERE[] = "the record is missing here";
static const char NOT_THERE[] = "the record is missing at the source";
static const char OTHER[] = "the records differ";
static const char FORGOTTEN[] = "the source got this record after the promotion";

int compare_rules_read(struct cluster *c, struct slice topic, struct comparing *w)
{
    struct describe_configs_result all;
    bool deletes = false;
    w->expired_ms = INT64_MIN;
    w->read_ms = clock_wall_ms();
    int status = config_describe(c, 2, topic, nullptr, 0, &all);
    if (status != STATUS_DONE)
        return status;
    FOR_EACH (it, all.configs, all.configs_count) {
        const char *value =
            (const char *)arena_printf(&c->arena, SLICE_FMT, SLICE_ARG(it->value)).data;
        int64_t number = strtoll(value, nullptr, 10);
        if (slice_equals_text(it->name, "cleanup.policy")) {
            w->compacted = strstr(value, "compact") != nullptr;
            deletes = strstr(value, "delete") != nullptr;
        } else if (slice_equals_text(it->name, "retention.ms") && number >= 0) {
            w->expired_ms = MAX(w->expired_ms, clock_wall_ms() - number);
        } else if (slice_equals_text(it->name, "retention.bytes") && number >= 0) {
            w->expired_ms = INT64_MAX;
        }
    }
    w->expired_ms = deletes ? w->expired_ms : INT64_MIN;
    return STATUS_DONE;
}

static void differ(struct comparing *w, int64_t offset, const char *difference)
{
    if (w->difference != nullptr && w->offset <= offset)
        return;
    w->offset = offset;
    w->difference = offset >= w->mirror_end && difference != NOT_THERE ? FORGOTTEN : difference;
}

/* Whether the source's records below `end` are rightly gone here: by retention, or because the
 * source has deleted them since they were read. */
static bool is_deleted_here(struct comparing *w, struct cursor *source, const struct cursor *here,
                            int64_t end)
{
    if (end > here->start)
        return false;
    if (MAX(source->h.max_timestamp, 0) - MAX(clock_wall_ms() - w->read_ms, 0) < w->expired_ms) {
        w->expired_to = end;
        return true;
    }
    if (end > source->start)
        cursor_read_start(source);
    return end <= source->start;
}

/* --- Batch by batch --- */

static struct slice body_of(const struct cursor *k)
{
    return slice_of(k->batch.data + BATCH_HEADER_SIZE, k->batch.size - BATCH_HEADER_SIZE);
}

static bool same_content(const struct cursor *a, const struct cursor *b)
{
    struct control_record x, y;
    if (a->next != b->next || (a->h.attributes ^ b->h.attributes) & ~BATCH_LOG_APPEND)
        return false;
    if (batch_is_control(&a->h))
        return batch_control_decode(a->batch, &x) == 0 && batch_control_decode(b->batch, &y) == 0 &&
               x.type == y.type;
    return a->h.base_timestamp == b->h.base_timestamp && slice_equal(body_of(a), body_of(b));
}

/* A batch without a leader epoch was converted. The cursor has not compressed it again. */
static bool same_batch(const struct cursor *source, const struct cursor *here)
{
    struct buffer scratch = {0};
    struct slice body;
    if (slice_equal(source->batch, here->batch))
        return true;
    bool same = source->h.leader_epoch < 0 && source->next == here->next &&
                source->h.attributes == (here->h.attributes & ~BATCH_CODEC_MASK) &&
                source->h.base_timestamp == here->h.base_timestamp &&
                source->h.max_timestamp == here->h.max_timestamp &&
                batch_body(here->batch, &here->h, BODY_BYTES_MAX, &scratch, &body) == 0 &&
                slice_equal(body, body_of(source));
    buffer_deinit(&scratch);
    return same;
}

static int batches_compare(struct comparing *w, struct cursor *source, struct cursor *here)
{
    int status = cursor_step(source);
    if (status == STATUS_DONE)
        status = cursor_step(here);
    while (status == STATUS_DONE && w->difference == nullptr && (source->has || here->has)) {
        int64_t there = source->has ? source->h.base_offset : INT64_MAX;
        int64_t ours = here->has ? here->h.base_offset : INT64_MAX;
        /* A log may begin within a batch. */
        int64_t lacked_to = there < ours ? source->next : there == ours ? here->start : there;
        if (lacked_to > there && !is_deleted_here(w, source, here, lacked_to))
            differ(w, MAX(there, w->at_source.start), NOT_HERE);
        else if (ours < there && here->next > source->start)
            differ(w, ours, NOT_THERE);
        else if (ours == there &&
                 !(ours >= w->mirror_end ? same_content(source, here) : same_batch(source, here)))
            differ(w, ours, OTHER);
        w->bytes += ours == there ? (int64_t)here->batch.size : 0;
        if (there <= ours)
            status = cursor_step(source);
        if (status == STATUS_DONE && ours <= there)
            status = cursor_step(here);
    }
    return status;
}

/* --- Record by record --- */

struct walk {
    struct cursor *cursor;
    int64_t from;
    struct buffer scratch;
    struct record_iter it;
    struct record record;
    int64_t offset; /* of the record; INT64_MAX: the end */
};

struct doubt {
    int64_t offset;
    const char *difference;
};

static int walk_step(struct walk *k)
{
    for (;;) {
        struct slice body;
        int rc = k->it.at != nullptr ? record_next(&k->it, &k->record) : 0;
        k->offset = k->cursor->h.base_offset + k->record.offset_delta;
        if (rc > 0 && k->offset >= k->from)
            return STATUS_DONE;
        if (rc > 0)
            continue;
        int status = rc == 0 ? cursor_step(k->cursor) : STATUS_DONE;
        k->offset = INT64_MAX;
        if (status != STATUS_DONE || !k->cursor->has)
            return status;
        if (rc < 0 ||
            batch_body(k->cursor->batch, &k->cursor->h, BODY_BYTES_MAX, &k->scratch, &body) < 0)
            return say(STATUS_REFUSED, "cannot read the batch at offset %lld of topic " SLICE_FMT,
                       (long long)k->cursor->h.base_offset, SLICE_ARG(k->cursor->lead.topic));
        k->it = record_iter(body);
    }
}

static bool same_record(const struct comparing *w, const struct walk *a, const struct walk *b)
{
    bool stamped_anew = a->offset >= w->mirror_end && batch_is_log_append_time(&a->cursor->h);
    return slice_same(a->record.key, b->record.key) &&
           slice_same(a->record.value, b->record.value) &&
           slice_equal(a->record.headers, b->record.headers) &&
           (stamped_anew || record_timestamp(&a->cursor->h, &a->record) ==
                                record_timestamp(&b->cursor->h, &b->record));
}

/* `difference` is NULL if the record itself is not in doubt. */
static void key_note(struct map *doubts, const struct walk *k, const char *difference)
{
    if (slice_is_null(k->record.key))
        return; /* compaction drops these */
    free(map_remove(doubts, k->record.key));
    if (difference == nullptr || slice_is_null(k->record.value))
        return;
    struct doubt *doubt = mem_alloc(sizeof(*doubt));
    *doubt = (struct doubt){k->offset, difference};
    map_put(doubts, k->record.key, doubt);
}

static int records_walk(struct comparing *w, struct walk *source, struct walk *here,
                        struct map *doubts)
{
    int64_t end = MIN(source->cursor->end, here->cursor->end), offset;
    int status = walk_step(source);
    if (status == STATUS_DONE)
        status = walk_step(here);
    while (status == STATUS_DONE && w->difference == nullptr &&
           (offset = MIN(source->offset, here->offset)) < (doubts->count > 0 ? INT64_MAX : end)) {
        bool there = source->offset == offset, ours = here->offset == offset;
        bool excused = (there && ours) || offset >= end ||
                       (there && is_deleted_here(w, source->cursor, here->cursor, offset + 1));
        if (there && ours && !same_record(w, source, here))
            differ(w, offset, OTHER);
        w->bytes += there && ours ? (int64_t)here->record.size : 0;
        key_note(doubts, there ? source : here, excused ? nullptr : there ? NOT_HERE : NOT_THERE);
        if (there)
            status = walk_step(source);
        if (ours && status == STATUS_DONE)
            status = walk_step(here);
    }
    return status;
}

static int records_compare(struct comparing *w, struct cursor *source, struct cursor *here)
{
    struct walk a = {.cursor = source, .from = source->next};
    struct walk b = {.cursor = here, .from = here->next};
    struct map doubts = {0};
    int status = records_walk(w, &a, &b, &doubts);
    bool complete = status == STATUS_DONE && w->difference == nullptr;
    MAP_FOR_EACH (entry, &doubts) {
        struct doubt *doubt = entry->value;
        if (complete && doubt->offset >= source->start)
            differ(w, doubt->offset, doubt->difference);
        free(doubt);
    }
    map_deinit(&doubts);
    buffer_deinit(&a.scratch);
    buffer_deinit(&b.scratch);
    return status;
}

int compare_partition(struct comparing *w)
{
    const struct bounds *there = &w->at_source, *ours = &w->at_here;
    int64_t from = MAX(w->from, there->start), end = MIN(there->end, ours->end);
    struct cursor source = {.lead = w->source, .next = from, .end = end};
    struct cursor here = {.lead = w->here, .next = MAX(from, ours->start), .end = end};
    source.skips = here.skips = true;
    source.start = there->start;
    here.start = ours->start;
    if (w->compacted) {
        source.committed = here.committed = true;
        source.end = there->stable;
        here.end = ours->stable;
    }
    int status = (w->compacted ? records_compare : batches_compare)(w, &source, &here);
    if (there->end > ours->end)
        differ(w, MAX(ours->end, from), NOT_HERE);
    w->error_code = source.error_code != ERR_NONE ? source.error_code : here.error_code;
    cursor_deinit(&source);
    cursor_deinit(&here);
    return status;
}
