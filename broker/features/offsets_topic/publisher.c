/* Keeps the partitions of __consumer_offsets that this node leads equal to the metadata. Its thread
 * starts when the topic exists. */
#include <stdlib.h>

#include "broker/features/offsets_topic/topic.h"
#include "broker/features/offsets_topic/written.h"
#include "broker/subsystem.h"
#include "coord/controller/own_topics.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "replication/replicas/reads/whole_reads.h"

constexpr int CHANGED_BYTES_MAX = 4 << 20; /* of noted ids; beyond it all groups are compared */
constexpr int ENTRY_BYTES = 64;            /* what a map needs beside a key */
constexpr int PIECE_BYTES = 1 << 20;       /* of one read */
constexpr int BATCH_BYTES = 512 << 10;
constexpr int PAUSE_MS = 100; /* at least, between two rounds */
constexpr int RETRY_MS = 1000;
constexpr int IDLE_MS = 3600000;

/* Which groups may differ from the topic. */
struct changed {
    struct map ids;
    size_t bytes;
    bool all;
};

/* One partition. */
struct part {
    struct replica *replica; /* during a round, if this node leads it */
    bool known;              /* `written` is what the log has under `leader_epoch` */
    bool fresh;              /* all its groups are compared in this round */
    int32_t leader_epoch;
    int64_t log_start_offset;
    struct written written;
    struct batch_builder batch;
    struct publisher *publisher;
};

struct publisher {
    struct self *self;
    struct quorum *quorum;
    struct replicas *replicas;
    struct rest work, pause;
    struct mutex lock;
    struct changed changed; /* guarded by lock */
    pthread_t thread;
    bool started, warned; /* for publisher_applied() */

    /* of the thread */
    struct image *img;
    struct uuid topic_id;
    struct part *parts;
    int32_t parts_count;
    int64_t grown_ms; /* when more replicas were last asked for */
};

/* --- One partition --- */

static void part_forget(struct part *part)
{
    written_deinit(&part->written);
    part->known = false;
}

/* Returns false if the bytes do not begin with a batch at or after *offset. */
static bool piece_see(struct part *part, struct slice piece, int64_t *offset)
{
    struct buffer scratch = {0};
    struct slice batch, body;
    struct batch_header h;
    struct record record;
    int64_t begin = *offset;
    while (batch_next(&piece, &batch, &h) == 1 &&
           batch_body(batch, &h, INT32_MAX, &scratch, &body) == 0) {
        struct record_iter it = record_iter(body);
        while (!batch_is_control(&h) && record_next(&it, &record) == 1)
            written_see(&part->written, record.key, record.value);
        *offset = batch_next_offset(&h);
    }
    buffer_deinit(&scratch);
    return *offset > begin;
}

static bool part_load(struct part *part, const struct replica_view *view)
{
    struct replica_read want = {.current_leader_epoch = view->leader_epoch,
                                .offset = view->log_start_offset,
                                .last_fetched_epoch = -1,
                                .upto = READ_TO_LOG_END,
                                .bytes_max = PIECE_BYTES,
                                .at_least_one = true};
    struct buffer piece = {0};
    bool good = true;
    while (good && want.offset < view->log_end_offset) {
        good = replica_read_whole(part->replica, &want, &piece) == ERR_NONE;
        if (!good || piece.size == 0) /* a compaction has left nothing up to the end */
            break;
        good = piece_see(part, buffer_slice(&piece), &want.offset) &&
               !rest_for(&part->publisher->pause, 0);
    }
    buffer_deinit(&piece);
    return good;
}

static void part_begin(struct publisher *p, struct part *part, int32_t index)
{
    struct replica *r = replicas_find(p->replicas, p->topic_id, index);
    struct replica_view view = r != nullptr ? replica_view(r) : (struct replica_view){0};
    bool leads = view.online && view.role == PARTITION_LEADER;
    if (!leads || view.leader_epoch != part->leader_epoch ||
        view.log_start_offset != part->log_start_offset)
        part_forget(part);
    if (r != nullptr && !leads)
        replica_unref(r);
    part->replica = leads ? r : nullptr;
    part->fresh = leads && !part->known;
    part->leader_epoch = view.leader_epoch;
    part->log_start_offset = view.log_start_offset;
    part->publisher = p;
    batch_builder_init(&part->batch);
    if (part->fresh)
        part->known = part_load(part, &view);
}

/* Under another epoch the log may have records that `written` does not know. */
static enum error_code check_epoch(void *arg, struct partition *partition)
{
    const struct part *part = arg;
    return partition_leader_epoch(partition) != part->leader_epoch ? ERR_NOT_LEADER_OR_FOLLOWER
                                                                   : ERR_NONE;
}

static void part_append(struct part *part)
{
    struct buffer bytes = {0};
    struct batch_header h;
    struct partition_append_result result;
    if (part->known && part->batch.body.size > 0)
        part->known = batch_builder_finish(&part->batch, CODEC_NONE, 0, &bytes) == 0 &&
                      batch_header_decode(buffer_slice(&bytes), &h) == 0 &&
                      replica_append_checked(part->replica, bytes.data, bytes.size, &h, 1,
                                             check_epoch, part, &result) == ERR_NONE;
    buffer_deinit(&bytes);
    batch_builder_deinit(&part->batch);
    batch_builder_init(&part->batch);
}

static void part_add(void *arg, struct slice key, struct slice value)
{
    struct part *part = arg;
    if (part->batch.body.size + key.size + value.size > BATCH_BYTES)
        part_append(part);
    batch_builder_append(&part->batch, self_wall_ms(part->publisher->self), key, value, SLICE(""),
                         0);
}

/* Returns false if the partition has to be tried again. */
static bool part_end(struct part *part)
{
    bool led = part->replica != nullptr;
    part_append(part);
    batch_builder_deinit(&part->batch);
    if (!part->known)
        part_forget(part);
    if (led)
        replica_unref(part->replica);
    return part->known || !led;
}

/* --- A round --- */

static struct part *part_of(struct publisher *p, struct slice group)
{
    return &p->parts[offsets_topic_partition(group, p->parts_count)];
}

/* A group that belongs to another partition, because partitions were added, has no rows here. */
static void group_compare(struct publisher *p, struct part *part, struct slice group)
{
    struct arena arena;
    struct rows rows = {.arena = &arena};
    struct committed_offset *offsets = nullptr;
    struct slice blob = SLICE_NULL;
    int count = 0;
    if (!part->known)
        return;
    arena_init(&arena, 0);
    if (part == part_of(p, group))
        part->known = quorum_read_group(p->quorum, group, &arena, &blob) == 0 &&
                      quorum_read_offsets(p->quorum, group, &arena, &offsets, &count) == 0;
    rows_of_offsets(&rows, group, offsets, count);
    if (!slice_is_null(blob))
        rows_of_group(&rows, group, blob, p->img);
    if (part->known)
        written_update(&part->written, group, &rows, part_add, part);
    vec_deinit(&rows.list);
    arena_deinit(&arena);
}

/* Compares the groups that a fresh partition has, and then those that it lacks. */
static void fresh_compare(struct publisher *p)
{
    struct arena arena;
    struct slice *ids = nullptr;
    int count = 0;
    arena_init(&arena, 0);
    bool listed = quorum_list_groups(p->quorum, &arena, &ids, &count) == 0;
    FOR_EACH (part, p->parts, p->parts_count) {
        VEC(struct slice) held = {0};
        part->known = part->known && (listed || !part->fresh);
        if (part->fresh)
            MAP_FOR_EACH (group, &part->written.groups)
                vec_push(&held, arena_copy(&arena, group->key));
        FOR_EACH (group, held.items, held.count)
            group_compare(p, part, *group);
        vec_deinit(&held);
    }
    FOR_EACH (id, ids, count) {
        struct part *part = part_of(p, *id);
        if (part->fresh && map_find(&part->written.groups, *id) == nullptr)
            group_compare(p, part, *id);
    }
    arena_deinit(&arena);
}

/* `t` is NULL if there is no such topic any more. */
static void parts_reset(struct publisher *p, const struct image_topic *t)
{
    FOR_EACH (part, p->parts, p->parts_count)
        part_forget(part);
    free(p->parts);
    p->topic_id = t != nullptr ? t->id : UUID_ZERO;
    p->parts_count = t != nullptr ? t->partitions_count : 0;
    p->parts = t != nullptr ? mem_zalloc(sizeof(*p->parts) * (size_t)p->parts_count) : nullptr;
}

/* Adds replicas to the partitions that this node leads. Returns true if none needs any. */
static bool topic_grow(struct publisher *p, const struct image_topic *t)
{
    int64_t now_ms = clock_monotonic_ms();
    bool due = now_ms - p->grown_ms >= RETRY_MS, done = true;
    for (int32_t i = 0; i < t->partitions_count; i++) {
        struct buffer command = {0};
        if (t->partitions[i].leader != p->self->id || !own_topic_replicate(p->img, t, i, &command))
            continue;
        done = false;
        if (due) {
            p->grown_ms = now_ms;
            /* A later image shows whether the replicas were added. */
            quorum_submit(p->quorum, &command, RETRY_MS, nullptr, nullptr);
        }
        buffer_deinit(&command);
    }
    return done;
}

/* Returns false if something has to be tried again. */
static bool round_run(struct publisher *p, const struct changed *changed)
{
    const struct image_topic *t = image_find_topic(p->img, OFFSETS_TOPIC);
    bool fresh = false, done = true;
    if (!offsets_topic_is(t)) {
        parts_reset(p, nullptr);
        return true;
    }
    if (!uuid_equal(t->id, p->topic_id) || t->partitions_count != p->parts_count)
        parts_reset(p, t);
    for (int32_t i = 0; i < p->parts_count; i++) {
        part_begin(p, &p->parts[i], i);
        p->parts[i].fresh |= changed->all && p->parts[i].known;
        fresh = fresh || p->parts[i].fresh;
    }
    if (fresh)
        fresh_compare(p);
    MAP_FOR_EACH (id, &changed->ids)
        group_compare(p, part_of(p, id->key), id->key);
    FOR_EACH (part, p->parts, p->parts_count)
        done = part_end(part) && done;
    return topic_grow(p, t) && done;
}

static void run(void *arg)
{
    struct publisher *p = arg;
    for (bool done = false; !rest_for(&p->work, done ? IDLE_MS : RETRY_MS);) {
        int64_t began_ms = clock_monotonic_ms();
        mutex_lock(&p->lock);
        struct changed changed = p->changed;
        p->changed = (struct changed){0};
        mutex_unlock(&p->lock);
        p->img = quorum_image(p->quorum);
        done = round_run(p, &changed);
        image_unref(p->img);
        map_deinit(&changed.ids);
        /* It works at most half of the time. */
        if (rest_for(&p->pause, MAX(PAUSE_MS, clock_monotonic_ms() - began_ms)))
            break;
    }
    parts_reset(p, nullptr);
}

/* --- Other threads --- */

static void publisher_groups_changed(void *state, const struct slice *ids, size_t count)
{
    struct publisher *p = state;
    struct changed *c = &p->changed;
    mutex_lock(&p->lock);
    bool was_idle = !c->all && c->ids.count == 0;
    FOR_EACH (id, ids, count) {
        c->all = c->all || slice_is_null(*id) || c->bytes > CHANGED_BYTES_MAX;
        if (!c->all && map_put(&c->ids, *id, p) == nullptr)
            c->bytes += id->size + ENTRY_BYTES;
    }
    mutex_unlock(&p->lock);
    if (was_idle)
        rest_cut(&p->work);
}

static void publisher_applied(void *state, const struct image *img)
{
    struct publisher *p = state;
    const struct image_topic *t = image_find_topic(img, OFFSETS_TOPIC);
    bool ours = offsets_topic_is(t);
    if (t != nullptr && !ours && !p->warned)
        LOG_WARN("__consumer_offsets was created by a client, and does not show the offsets",
                 "way_out=\"delete the topic\" manual=docs/differences.md");
    p->warned = t != nullptr && !ours;
    quorum_watch_groups(p->quorum, ours);
    if (ours && !p->started)
        p->started = thread_start(&p->thread, &BACKGROUND, "offsets topic", run, p) == 0;
    if (p->started)
        rest_cut(&p->work);
}

static int publisher_start(const struct services *s, void **state)
{
    struct publisher *p = *state = mem_alloc(sizeof(*p));
    *p = (struct publisher){.self = s->self, .quorum = s->quorum, .replicas = s->replicas};
    rest_init(&p->work);
    rest_init(&p->pause);
    mutex_init(&p->lock);
    return 0;
}

static void publisher_stop(void *state)
{
    struct publisher *p = state;
    rest_end(&p->work);
    rest_end(&p->pause);
    if (p->started)
        pthread_join(p->thread, nullptr);
}

static void publisher_free(void *state)
{
    struct publisher *p = state;
    map_deinit(&p->changed.ids);
    mutex_deinit(&p->lock);
    rest_deinit(&p->pause);
    rest_deinit(&p->work);
    free(p);
}

const struct subsystem OFFSETS_TOPIC_SUBSYSTEM = {
    .start = publisher_start,
    .applied = publisher_applied,
    .groups_changed = publisher_groups_changed,
    .stop = {[STOP_WORK] = publisher_stop, [STOP_FREE] = publisher_free},
};
