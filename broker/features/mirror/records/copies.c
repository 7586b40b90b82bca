/* One copied partition: whether it is fetched, what it needs from the metadata, and its lag. */
#include "broker/features/mirror/records/mirrors_internal.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "replication/replicas/reads/reads.h"

constexpr int TICK_MS = 50;
constexpr int NOTES_MAX = 10000; /* in one command */

static struct mirrors *owner(const struct copy *c)
{
    return c->topic->mirror->all;
}

struct copy *copy_new(struct copied_topic *topic, int32_t index)
{
    struct copy *c = mem_zalloc(sizeof(*c));
    *c = (struct copy){.key = {topic->id, index, 0},
                       .topic = topic,
                       .leader = -1,
                       .asked_after = LEFT_OUT,
                       .heard_ms = NOT_HEARD,
                       .began_ms = clock_monotonic_ms()};
    mutex_lock(&owner(c)->lock);
    map_put(&owner(c)->copies, MAP_KEY(c->key), c);
    mutex_unlock(&owner(c)->lock);
    return c;
}

/* An answer that leaves a partition out says that it has no news, if it was asked for and not
 * refused. */
int64_t copy_heard_ms(const struct copy *c)
{
    const struct source_session *l = c->session;
    bool speaks_for_it = l != nullptr && l->heard_number > c->asked_after && c->why == nullptr;
    return speaks_for_it && c->heard_ms != NOT_HEARD ? MAX(l->heard_ms, c->heard_ms) : c->heard_ms;
}

void copy_ask(struct copy *c, bool asks)
{
    if (asks == (c->asked_after != LEFT_OUT))
        return;
    mutex_lock(&owner(c)->lock);
    c->heard_ms = copy_heard_ms(c);
    c->asked_after = asks ? c->session->heard_number : LEFT_OUT;
    mutex_unlock(&owner(c)->lock);
}

static void session_change(struct copy *c, struct source_session *to) ON(NET)
{
    struct source_session *from = c->session;
    c->known_in = from == to ? c->known_in : 0;
    if (from != nullptr && from != to) {
        fetcher_leave(from->fetcher, &c->key);
        copy_ask(c, false);
    }
    mutex_lock(&owner(c)->lock);
    c->session = to;
    mutex_unlock(&owner(c)->lock);
    if (to == nullptr)
        return;
    fetcher_follow(to->fetcher, &c->key);
    session_wake(to);
}

void copy_free(struct copy *c)
{
    if (c == nullptr)
        return;
    session_change(c, nullptr);
    list_remove(&c->rest_link);
    list_remove(&c->watch_link);
    mutex_lock(&owner(c)->lock);
    map_remove(&owner(c)->copies, MAP_KEY(c->key));
    mutex_unlock(&owner(c)->lock);
    free(c->why);
    free(c);
}

struct copy *copy_find(const struct mirrors *ms, const struct fetcher_key *key)
{
    return map_find(&ms->copies, MAP_KEY(*key));
}

void copy_place(struct copy *c)
{
    bool runs = c->topic->runs && c->leader >= 0;
    list_remove(&c->rest_link);
    session_change(c, runs ? session_get(c->topic->mirror, c->leader, &c->key) : nullptr);
}

void copy_rest(struct copy *c, int64_t pause_ms)
{
    session_change(c, nullptr);
    c->resume_ms = clock_monotonic_ms() + pause_ms;
    if (!list_is_linked(&c->rest_link))
        list_push_back(&owner(c)->resting, &c->rest_link);
    mirrors_tick_soon(owner(c));
}

void copy_say(struct copy *c, const char *fmt, ...)
{
    char why[SOURCE_WHY_MAX];
    va_list args;
    if (fmt == nullptr && c->why == nullptr)
        return;
    va_start(args, fmt);
    if (fmt != nullptr)
        vsnprintf(why, sizeof(why), fmt, args);
    va_end(args);
    mutex_lock(&owner(c)->lock);
    c->heard_ms = copy_heard_ms(c);
    free(c->why);
    c->why = fmt != nullptr ? mem_strdup(why) : nullptr;
    mutex_unlock(&owner(c)->lock);
}

void copy_heard(struct copy *c, int64_t end, int64_t told_ms)
{
    struct mirrors *ms = owner(c);
    mutex_lock(&ms->lock);
    if (c->behind_ms == 0) { /* what is new may have been written right after the last answer */
        c->behind_ms = MAX(copy_heard_ms(c), c->began_ms);
        c->sample_ms = told_ms;
        c->sample_offset = end;
    }
    c->source_end_offset = end;
    c->heard_ms = told_ms;
    mutex_unlock(&ms->lock);
    if (!list_is_linked(&c->watch_link))
        list_push_back(&ms->watched, &c->watch_link);
    mirrors_tick_soon(ms);
}

enum error_code copy_step(const struct mirrors *ms, const struct fetcher_key *key, bool writes,
                          replica_step *step, void *arg)
{
    struct replica *r = replicas_find_usable(ms->parts.replicas, key->topic_id, key->index);
    enum error_code err =
        r == nullptr ? ERR_REPLICA_NOT_AVAILABLE : replica_mirror(r, writes, step, arg);
    replica_unref(r);
    return err;
}

/* --- Commands. They are not waited for: a copy that still needs one asks again --- */

static void submit(struct mirrors *ms, struct buffer *command)
{
    quorum_submit(ms->parts.quorum, command, REQUEST_MS, nullptr, nullptr);
}

static void note_add(struct mirrors *ms, const struct fetcher_key *key, struct mirror_note note)
    ON(NET)
{
    note.topic_id = key->topic_id;
    note.partition = key->index;
    note.leader_epoch =
        image_find_topic_by_id(ms->img, key->topic_id)->partitions[key->index].leader_epoch;
    vec_push(&ms->notes, note);
    mirrors_tick_soon(ms);
}

void copy_note(struct copy *c, struct mirror_note note)
{
    note_add(owner(c), &c->key, note);
}

static void notes_submit(struct mirrors *ms)
{
    for (size_t at = 0; at < ms->notes.count; at += NOTES_MAX) {
        struct note_mirrored c = {ms->notes.items + at,
                                  (int32_t)MIN(ms->notes.count - at, (size_t)NOTES_MAX)};
        submit(ms, COMMAND(note_mirrored, &c));
    }
    vec_deinit(&ms->notes);
}

void topic_stop(struct copied_topic *t, const char *fmt, ...)
{
    char reason[SOURCE_WHY_MAX];
    va_list args;
    va_start(args, fmt);
    vsnprintf(reason, sizeof(reason), fmt, args);
    va_end(args);
    FOR_EACH (c, t->copies.items, t->copies.count)
        if (*c != nullptr)
            copy_say(*c, "%s", reason);
    if (topic_mirror_state(image_find_topic_by_id(t->mirror->all->img, t->id)) != MIRROR_FOLLOWING)
        return; /* a promotion fails by itself, and says why */
    LOG_WARN("a mirror stops copying a topic", "mirror=%s topic=%s reason=\"%s\"", t->mirror->name,
             t->name, reason);
    struct command_mirrored topic = {.topic_id = t->id};
    struct change_mirrored c = {.mirror = slice_from_text(t->mirror->name),
                                .from = MIRROR_BIT(MIRROR_FOLLOWING),
                                .state = MIRROR_STOPPED,
                                .reason = slice_from_text(reason),
                                .time_ms = clock_wall_ms(),
                                .topics = &topic,
                                .topics_count = 1};
    submit(t->mirror->all, COMMAND(change_mirrored, &c));
}

/* --- A new copy notes where it begins, or what is purged. That syncs, so on another thread --- */

struct beginning {
    struct mirrors *ms;
    struct fetcher_key key;
    struct replica *replica; /* with a reference */
    struct mirror_need need;
    enum error_code err;
};

static enum error_code begin_step(void *arg, struct partition *p, struct partition_effects *fx)
{
    const struct beginning *b = arg;
    return b->need.kind == NEED_PURGED ? partition_mirror_purged(p, b->need.offset)
                                       : partition_mirror_begin(p, b->need.offset, fx);
}

static void begun(void *arg)
{
    thread_assert(&NET);
    struct beginning *b = arg;
    struct copy *c = b->ms->stopped ? nullptr : copy_find(b->ms, &b->key);
    if (c != nullptr && b->err == ERR_NONE)
        copy_place(c);
    else if (c != nullptr)
        copy_rest(c, RETRY_MS);
    free(b);
}

static void begin_run(void *arg)
{
    struct beginning *b = arg;
    b->err = replica_mirror(b->replica, true, begin_step, b);
    replica_mark_truncating(b->replica, false);
    replica_unref(b->replica);
    net_call(b->ms->thread, begun, b);
}

static void begin(struct copy *c, const struct mirror_need *need) ON(NET)
{
    struct mirrors *ms = owner(c);
    struct replica *r = replicas_find(ms->parts.replicas, c->key.topic_id, c->key.index);
    if (r == nullptr)
        return;
    struct beginning *b = mem_alloc(sizeof(*b));
    *b = (struct beginning){.ms = ms, .key = c->key, .replica = r, .need = *need};
    copy_rest(c, REQUEST_MS);
    replica_mark_truncating(r, true);
    work_queue_run(work_queue_for(ms->parts.net->offload, replica_dir(r)), begin_run, b);
}

/* --- Needs --- */

void copy_serve(struct copy *c, const struct mirror_need *need)
{
    int32_t index = c->key.index;
    if (need->kind == NEED_NOTHING)
        return;
    copy_rest(c, RETRY_MS); /* the image with the change ends it */
    if (need->kind == NEED_EPOCH && need->epoch > MIRROR_SOURCE_EPOCH_MAX)
        topic_stop(c->topic, "partition %d has leader epoch %d at the source, which is too high",
                   index, need->epoch);
    else if (need->kind == NEED_EPOCH)
        copy_note(c, (struct mirror_note){.kind = MIRROR_NOTE_EPOCH, .epoch = need->epoch});
    else if (need->kind == NEED_CUT || need->kind == NEED_ANEW)
        copy_note(c, (struct mirror_note){.kind = MIRROR_NOTE_CUT,
                                          .offset = need->offset,
                                          .end_offset = need->kind == NEED_ANEW ? -1 : 0});
    else if (need->kind == NEED_LOST)
        copy_note(c, (struct mirror_note){.kind = MIRROR_NOTE_LOST,
                                          .offset = need->offset,
                                          .end_offset = need->end_offset});
    else if (need->kind == NEED_END)
        copy_note(c, (struct mirror_note){
                         .kind = MIRROR_NOTE_END, .epoch = need->epoch, .offset = need->offset});
    else if (need->kind == NEED_BEGIN || need->kind == NEED_PURGED)
        begin(c, need);
    else if (need->kind == NEED_FORMAT)
        topic_stop(c->topic,
                   "partition %d has damaged records of format 0 or 1 at offset %" PRId64
                   "; only a copy that begins after them can go on",
                   index, need->offset);
    else if (need->kind == NEED_STORED)
        topic_stop(c->topic,
                   "partition %d has to be copied again from offset %" PRId64
                   ", but records in the store cannot be cut; delete the topic here",
                   index, need->offset);
    else if (need->kind == NEED_HISTORY)
        topic_stop(c->topic,
                   "partition %d of the source does not continue the copy at offset %" PRId64
                   ", and its leader epochs do not tell where they differ",
                   index, need->offset);
}

struct start {
    struct mirror_position at;
    int64_t offset;
    struct mirror_need need;
};

static enum error_code start_step(void *arg, struct partition *p, struct partition_effects *fx)
{
    struct start *s = arg;
    (void)fx;
    partition_mirror_started(p, s->at, s->offset, &s->need);
    return ERR_NONE;
}

void copy_started(struct copy *c, int64_t start_offset)
{
    struct start s = {c->at, start_offset, {0}};
    if (copy_step(owner(c), &c->key, false, start_step, &s) != ERR_NONE ||
        s.need.kind == NEED_NOTHING)
        copy_rest(c, RETRY_MS);
    copy_serve(c, &s.need);
}

/* --- The tick. It runs only while there is something to look at --- */

struct visibility {
    int64_t high_watermark;
    bool start_is_behind;
};

static enum error_code watch_step(void *arg, struct partition *p, struct partition_effects *fx)
{
    struct visibility *s = arg;
    (void)fx;
    s->high_watermark = partition_high_watermark(p);
    return partition_mirror_take_start(p, &s->start_is_behind);
}

static void watch(struct copy *c, int64_t now_ms) ON(NET)
{
    struct visibility s;
    if (copy_step(owner(c), &c->key, false, watch_step, &s) != ERR_NONE)
        return;
    bool keeps_up = s.high_watermark >= c->source_end_offset;
    mutex_lock(&owner(c)->lock);
    if (s.high_watermark >= c->sample_offset || keeps_up) {
        c->behind_ms = keeps_up ? 0 : c->sample_ms;
        c->sample_offset = c->source_end_offset;
        c->sample_ms = MIN(c->heard_ms, now_ms);
    }
    mutex_unlock(&owner(c)->lock);
    if ((keeps_up && !s.start_is_behind) || !c->topic->runs)
        list_remove(&c->watch_link);
}

static enum error_code end_step(void *arg, struct partition *p, struct partition_effects *fx)
{
    (void)fx;
    return partition_mirror_end(p, arg) ? ERR_NONE : ERR_OFFSET_NOT_AVAILABLE;
}

/* Returns false while the mirror end is not committed. */
static bool end_note(struct mirrors *ms, const struct fetcher_key *key) ON(NET)
{
    const struct image_topic *topic =
        ms->img ? image_find_topic_by_id(ms->img, key->topic_id) : nullptr;
    struct mirror_position end;
    if (topic_mirror_state(topic) != MIRROR_PROMOTED ||
        topic->partitions[key->index].leader != ms->parts.self->id)
        return true;
    if (copy_step(ms, key, false, end_step, &end) != ERR_NONE)
        return false;
    struct mirror_partition noted = topic_mirror_partition(topic, key->index);
    if (end.offset != noted.end_offset || end.last_epoch > noted.end_epoch)
        note_add(ms, key,
                 (struct mirror_note){
                     .kind = MIRROR_NOTE_END, .epoch = end.last_epoch, .offset = end.offset});
    return true;
}

void mirrors_tick_soon(struct mirrors *ms)
{
    struct timeval after = {.tv_usec = TICK_MS * 1000};
    if (!evtimer_pending(ms->tick, nullptr))
        event_add(ms->tick, &after);
}

void mirrors_tick(struct mirrors *ms)
{
    int64_t now_ms = clock_monotonic_ms();
    size_t kept = 0;
    LIST_FOR_EACH (c, &ms->resting, struct copy, rest_link)
        if (c->resume_ms <= now_ms)
            copy_place(c);
    LIST_FOR_EACH (c, &ms->watched, struct copy, watch_link)
        watch(c, now_ms);
    FOR_EACH (key, ms->promoted.items, ms->promoted.count)
        if (!end_note(ms, key))
            ms->promoted.items[kept++] = *key;
    ms->promoted.count = kept;
    notes_submit(ms);
    if (kept > 0 || !list_is_empty(&ms->resting) || !list_is_empty(&ms->watched))
        mirrors_tick_soon(ms);
}
