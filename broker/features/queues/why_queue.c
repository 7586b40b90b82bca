/* Why the records of a share group wait, come again, or get lost. */
#include "broker/core/config/share_settings.h"
#include "broker/core/requests/access.h"
#include "broker/features/queues/queue_stats.h"
#include "broker/features/queues/queues.h"
#include "broker/observe/why/why.h"
#include "coord/image/queue_holds.h"
#include "proto/text/queue_sums.h"

constexpr int OLD_MS = 300000;

const struct log_rule QUEUES_LOG_EVENTS[] = {
    /* The names of topics are left out, because everybody who may see the group sees these. */
    {"dead letters wait", "queue", "group", "{group}",
     .details = "its dead letters cannot be written, so their records wait"},
    {"a record's due time cannot be read, delivering it at once", "queue", "group", "{group}",
     "a record was delivered at once", .reason = "its header has no time"},
    {"a record is due only after retention may have deleted it", "queue", "group", "{group}",
     .details = "a record is due only after retention may have deleted it"},
    {"unfinished records of a queue were deleted", "queue", "group", "{group}",
     .details = "retention or DeleteRecords removed unfinished records: {records}"},
    {"a queue gave up records without dead letters", "queue", "group", "{group}",
     .details = "records were given up without dead letters: {records}"},
    {"a queue skips offsets that compaction has removed", "queue", "group", "{group}",
     .details = "compaction removed records before they were delivered"},
    {0},
};

/* A share group. */
struct why_queue {
    const struct queue_row *rows; /* of the topics that the client may describe */
    int32_t count;
    const struct share_settings *settings;
    bool shows_settings; /* the client may see them */
};

static void depth_tell(struct why *w, const struct why_queue *q, const struct queue_row *sum)
{
    if (sum->lag == 0) {
        why_say(w, WHY_FACT, "It is a share group, and no record waits.");
        return;
    }
    int64_t age_ms = queue_age_ms(sum, w->now_ms);
    why_say(w, age_ms - q->settings->delay_ms > OLD_MS ? WHY_PROBLEM : WHY_FACT,
            "It is a share group with %s to finish: %lld available, %lld held, %lld delayed.",
            why_counted(w, sum->lag, "record"), (long long)sum->available, (long long)sum->held,
            (long long)sum->delayed);
    if (sum->blocked > 0)
        why_more(w, " Earlier records with the same key hold up %lld.", (long long)sum->blocked);
    if (sum->unread > 0)
        why_more(w,
                 " The leaders have not read %lld yet: they look only some way ahead, and not past "
                 "an open transaction.",
                 (long long)sum->unread);
    if (sum->archiving > 0)
        why_more(w, " The rest waits for dead letters.");
    if (age_ms > 0)
        why_more(w, " The oldest one that is available or held is %s old.",
                 why_duration(w, age_ms));
    if (sum->available > 0 && slice_equals_text(w->group_state, "Empty"))
        why_more(w, " It has no member to take them.");
}

/* Returns true if it has said something. */
static bool row_tell(struct why *w, const struct why_queue *q, const struct queue_row *row)
{
    const char *name =
        (const char *)arena_printf(w->arena, SLICE_FMT "-%d", SLICE_ARG(row->topic), row->partition)
            .data;
    if (!row->loaded)
        why_say(w, WHY_PROBLEM, "Nothing is known of %s. " SLICE_FMT, name, SLICE_ARG(row->why));
    else if (row->why.size > 0 && row->archiving > 0)
        why_say(w, WHY_PROBLEM, "In %s, dead letters of %s are not written yet. " SLICE_FMT, name,
                why_counted(w, row->archiving, "record"), SLICE_ARG(row->why));
    else if (row->why.size > 0)
        why_say(w, WHY_PROBLEM, "%s waits. " SLICE_FMT, name, SLICE_ARG(row->why));
    else if (row->crowded)
        why_say(w, WHY_PROBLEM,
                "%s has so many unfinished records between finished ones that later records wait "
                "until earlier ones are finished.",
                name);
    else if (row->available > 0 && row->held >= q->settings->locks_max)
        why_say(w, WHY_FACT,
                "In %s the members hold as many records as share.partition.max.record.locks "
                "allows. More members would not help.",
                name);
    else
        return false;
    return true;
}

/* These counts begin when a leader loads a share-partition. */
static void counts_tell(struct why *w, const struct why_queue *q)
{
    struct queue_row all = {0};
    int unbegun = 0;
    FOR_EACH (row, q->rows, q->count) {
        all.expired += row->expired;
        all.rejected += row->rejected + row->exhausted;
        all.dropped += row->dropped;
        all.bad_due += row->bad_due;
        all.late_due += row->late_due;
        unbegun += row->loaded && row->start_offset < 0;
    }
    if (unbegun > 0)
        why_say(w, WHY_FACT,
                "No member has fetched from %s yet. share.auto.offset.reset decides where the "
                "group begins there.",
                why_counted(w, unbegun, "partition"));
    if (all.expired > 0)
        why_say(w, WHY_FACT,
                "The locks of %s ended before an acknowledgement. Usually the work takes longer "
                "than share.record.lock.duration.ms.",
                why_counted(w, all.expired, "record"));
    if (all.rejected > 0)
        why_say(w, WHY_FACT, "It gave up %s, after a rejection or the last delivery.%s",
                why_counted(w, all.rejected, "record"),
                q->shows_settings && q->settings->letters_topic.size == 0
                    ? " It has no topic for dead letters."
                    : "");
    if (all.dropped > 0)
        why_say(w, WHY_PROBLEM, "Retention or DeleteRecords removed %s that it had not finished.",
                why_counted(w, all.dropped, "record"));
    if (all.bad_due > 0)
        why_say(w, WHY_PROBLEM, "It delivered %s at once, because share.delay.header had no time.",
                why_counted(w, all.bad_due, "record"));
    if (all.late_due > 0)
        why_say(w, WHY_PROBLEM,
                "Retention will remove %s before the due time. Unset share.keep.unfinished.",
                why_counted(w, all.late_due, "record"));
}

static void queue_tell(struct why *w, const struct why_queue *q)
{
    struct queue_row sum = queue_sums(q->rows, q->count);
    int told = 0;
    if (q->settings->paused)
        why_say(w, WHY_PROBLEM, "It is paused. `millrace queue resume` starts deliveries again.");
    if (sum.loaded && q->count > 0)
        depth_tell(w, q, &sum);
    FOR_EACH (row, q->rows, q->count)
        told += told < WHY_SHOWN && row_tell(w, q, row);
    counts_tell(w, q);
}

void why_queue_begin(struct request *req, void **found, void (*ready)(struct request *req))
{
    thread_assert(&NET);
    const struct explain_request *in = req->in;
    struct queue_stats *stats = *found = queue_stats_new(&req->arena, req->image);
    if (slice_equals_text(in->resource, "group") &&
        access_shows(req, ACL_GROUP, in->subject, ACL_DESCRIBE))
        queue_stats_want(stats, in->subject);
    queue_stats_gather(stats, req, ready);
}

void why_queue(struct why *w, struct slice name, const void *found)
{
    int count;
    const struct queue_row *rows = queue_stats_of(found, name, &count);
    if (count == 0)
        return;
    struct queue_row *shown = describe_queues_queue_row_array(w->arena, count);
    struct share_settings settings = share_settings_of(w->services->config, w->img, name);
    struct why_queue q = {shown, 0, &settings,
                          visibility_allows(w->visibility, ACL_GROUP, name, ACL_DESCRIBE_CONFIGS)};
    FOR_EACH (row, rows, count)
        if (visibility_allows(w->visibility, ACL_TOPIC, row->topic, ACL_DESCRIBE))
            shown[q.count++] = q.shows_settings ? *row : queue_stats_without_settings(*row);
    queue_tell(w, &q);
}

void why_queue_holds(struct why *w, const struct why_span *s)
{
    struct map holds = {0};
    queue_holds_read(w->img, &holds);
    for (int32_t i = s->first, told = 0; i < s->end; i++) {
        const struct image_share *row = queue_holds_find(&holds, s->topic->id, i);
        bool all = row != nullptr;
        if (!all)
            row = queue_holds_find_delayed(&holds, s->topic->id, i);
        if (row == nullptr || told++ >= WHY_SHOWN)
            continue;
        why_say(w, WHY_FACT,
                all ? "Retention and compaction of partition %d stop at offset %lld, because "
                    : "In partition %d, retention.ms stops at offset %lld, because ",
                i, (long long)MAX(row->start_offset, 0));
        if (visibility_allows(w->visibility, ACL_GROUP, row->group, ACL_DESCRIBE))
            why_more(w, "share group " SLICE_FMT, SLICE_ARG(row->group));
        else
            why_more(w, "a share group");
        why_more(w, all ? " keeps its unfinished records (share.keep.unfinished)."
                        : " has delays, and keeps its unfinished records.");
    }
    map_deinit(&holds);
}
