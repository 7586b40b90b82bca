/* A Fetch is served at once, and its answer comes in a later step. */
#include "proto/base/ids.h"
#include "proto/records.h"
#include "replication/partition/partition_purges.h"
#include "replication/partition/partition_tier.h"
#include "tests/sim/mirror/world.h"

static void serve(struct cluster *c, int leader, enum partition_read_upto upto, struct flight *f)
{
    struct node *node = &c->nodes[leader];
    struct partition_read read;
    enum error_code err =
        partition_read(node->partition, f->fetch.fetch_offset, f->fetch.last_fetched_epoch, upto,
                       100 + draw(c->w, 500), true, &read);
    const struct file_range *range = &read.log.range;
    buffer_clear(&f->bytes);
    if (range->size > 0) {
        size_t size = (size_t)range->size;
        int64_t got = node->fs.read(node->fs.arg, (struct fs_file){range->fd},
                                    buffer_reserve(&f->bytes, size), size, range->position);
        f->bytes.size = (size_t)MAX(got, (int64_t)0);
        range->release(range->owner);
    }
    if (err == ERR_OFFSET_MOVED_TO_TIERED_STORAGE && upto != READ_TO_LOG_END) {
        store_read(c, node->partition, f->fetch.fetch_offset, read.high_watermark, &f->bytes);
        err = ERR_NONE;
        COUNT(c->w, store_reads);
    }
    f->flies = true;
    f->stable_offset = read.last_stable_offset;
    f->purges = read.log.purges;
    f->answer = (struct fetched){.error_code = err,
                                 .leader_epoch = f->fetch.leader_epoch,
                                 .records = buffer_slice(&f->bytes),
                                 .high_watermark = read.high_watermark,
                                 .log_start_offset = read.log_start_offset,
                                 .diverging_epoch = read.diverging_epoch,
                                 .diverging_end_offset = read.diverging_end_offset};
}

/* --- Followers --- */

static void serve_tail(struct cluster *c, int leader, struct flight *f)
{
    buffer_clear(&f->bytes);
    int64_t offset = partition_tail(c->nodes[leader].partition, &f->bytes);
    f->flies = true;
    f->purges = (struct log_purges){0};
    f->answer = (struct fetched){.error_code = ERR_OFFSET_MOVED_TO_TIERED_STORAGE,
                                 .leader_epoch = f->fetch.leader_epoch,
                                 .records = buffer_slice(&f->bytes),
                                 .diverging_epoch = -1,
                                 .tail_offset = offset};
    COUNT(c->w, tails);
}

static enum error_code tell_leader(struct cluster *c, int leader, const struct follower_fetch *f)
{
    struct partition_effects fx = {0};
    if (c->nodes[leader].partition == NULL)
        return ERR_NETWORK_EXCEPTION;
    enum error_code err =
        partition_follower_fetched(c->nodes[leader].partition, f, c->w->now_ms, &fx);
    node_react(c, leader, &fx);
    return err;
}

static void check_truncation(struct cluster *c, int n)
{
    const struct image_partition *state = topic_of(c)->partitions;
    struct partition *p = c->nodes[n].partition;
    int leader = leader_of(c);
    if (leader < 0 || c->was_cut || c->w->compacts || c->w->deletes ||
        partition_leader_epoch(p) != state->leader_epoch ||
        !ids_contain(state->isr, state->isr_count, n))
        return;
    int64_t committed = partition_high_watermark(c->nodes[leader].partition);
    if (log_end_offset(partition_log(p)) < committed)
        fail(c->w, "%c%d is in sync, and has removed records below the watermark %lld", c->name, n,
             (long long)committed);
}

static void follower_take(struct cluster *c, int n)
{
    struct partition *p = c->nodes[n].partition;
    struct flight *f = &c->nodes[n].follows;
    struct partition_effects fx = {0};
    int64_t end = log_end_offset(partition_log(p));
    f->flies = false;
    enum error_code err = purges_follow(p, &f->answer, f->purges, &fx);
    if (err == ERR_NONE && !fx.cut)
        err = partition_fetched(p, &f->answer, c->w->now_ms, &fx);
    if (f->answer.error_code == ERR_NONE && partition_role(p) == PARTITION_FOLLOWER)
        node_expect(c, n, err, "appends as a follower");
    if (fx.cut)
        trace(c->w, "%c%d truncates from %lld to %lld", c->name, n, (long long)end,
              (long long)log_end_offset(partition_log(p)));
    if (fx.cut && err == ERR_NONE)
        check_truncation(c, n);
}

void follower_step(struct cluster *c, int n)
{
    struct node *node = &c->nodes[n];
    struct flight *f = &node->follows;
    int leader = partition_leader(node->partition);
    if (f->flies && draw(c->w, 3) > 0) {
        follower_take(c, n);
        return;
    }
    if (f->flies) { /* a second request of the session has the same position */
        if (leader >= 0 && leader != n)
            (void)tell_leader(c, leader, &f->fetch);
        return;
    }
    f->fetch =
        (struct follower_fetch){.replica = n,
                                .broker_epoch = node->broker_epoch,
                                .log_start_offset = partition_stored_start_offset(node->partition)};
    if (!partition_fetch_position(node->partition, &f->fetch.fetch_offset,
                                  &f->fetch.last_fetched_epoch, &f->fetch.leader_epoch))
        return;
    enum error_code err = tell_leader(c, leader, &f->fetch);
    if (err == ERR_NONE || err == ERR_OFFSET_OUT_OF_RANGE)
        serve(c, leader, READ_TO_LOG_END, f);
    else if (err == ERR_OFFSET_MOVED_TO_TIERED_STORAGE)
        serve_tail(c, leader, f);
}

/* --- The leader of a mirror --- */

static void note(struct cluster *c, int n, struct mirror_note what)
{
    what.topic_id = TOPIC_ID;
    what.leader_epoch = partition_leader_epoch(c->nodes[n].partition);
    if (c->w->healing || draw(c->w, 4) > 0) /* else the command is lost */
        SUBMIT(c, note_mirrored, note_mirrored, &what, 1);
}

static void need_serve(struct cluster *c, int n, struct mirror_need need)
{
    struct partition_effects fx = {0};
    if (need.kind != NEED_NOTHING)
        trace(c->w, "%c%d needs %d: epoch %d, offsets %lld and %lld", c->name, n, need.kind,
              need.epoch, (long long)need.offset, (long long)need.end_offset);
    if (need.kind == NEED_EPOCH) {
        note(c, n, (struct mirror_note){.kind = MIRROR_NOTE_EPOCH, .epoch = need.epoch});
        COUNT(c->w, raises);
    } else if (need.kind == NEED_CUT || need.kind == NEED_ANEW) {
        note(c, n, (struct mirror_note){.kind = MIRROR_NOTE_CUT, .offset = need.offset});
        c->w->counters[need.kind == NEED_CUT ? COUNTER_cuts : COUNTER_anew]++;
    } else if (need.kind == NEED_LOST) {
        note(c, n,
             (struct mirror_note){
                 .kind = MIRROR_NOTE_LOST, .offset = need.offset, .end_offset = need.end_offset});
        COUNT(c->w, losses);
    } else if (need.kind == NEED_BEGIN) {
        node_expect(c, n, partition_mirror_begin(c->nodes[n].partition, need.offset, &fx),
                    "begins");
        COUNT(c->w, begins);
    } else if (need.kind == NEED_STORED) {
        c->w->stored_end = true;
    } else if (need.kind != NEED_NOTHING) {
        fail(c->w, "%c%d gives up the copy at %lld", c->name, n, (long long)need.offset);
    }
}

static void mirror_take(struct cluster *c, int n)
{
    struct partition *p = c->nodes[n].partition;
    struct flight *f = &c->nodes[n].mirrors;
    struct mirror_position at = {f->fetch.fetch_offset, f->fetch.last_fetched_epoch};
    struct partition_effects fx = {0};
    struct mirror_need need;
    struct batch_header first;
    int64_t end = log_end_offset(partition_log(p));
    f->flies = false;
    enum error_code err = partition_mirrored(p, at, &f->answer, c->w->now_ms, &need, &fx);
    if (f->answer.error_code == ERR_NONE)
        node_expect(c, n, err, "appends as a mirror");
    if (err == ERR_NONE && at.offset > end &&
        (batch_header_decode(f->answer.records, &first) != 0 || first.base_offset > end))
        check_gap(c, n, end);
    if (err == ERR_NONE && need.kind == NEED_NOTHING)
        partition_mirror_stable(p, &f->answer, f->stable_offset, &need);
    if (need.kind == NEED_START)
        partition_mirror_started(p, at, f->answer.log_start_offset, &need);
    need_serve(c, n, need);
    if (err == ERR_NONE)
        check_node(c, n);
}

void mirror_step(struct cluster *c, int n, struct cluster *source)
{
    struct node *node = &c->nodes[n];
    struct flight *f = &node->mirrors;
    struct mirror_position at;
    int leader = leader_of(source);
    bool behind;
    node_expect(c, n, partition_mirror_take_start(node->partition, &behind), "raises its start");
    if (topic_mirror_partition(topic_of(c), 0).end_offset < 0 &&
        !partition_is_mirrored(node->partition) && partition_mirror_end(node->partition, &at))
        note(c, n,
             (struct mirror_note){
                 .kind = MIRROR_NOTE_END, .epoch = at.last_epoch, .offset = at.offset});
    if (f->flies) {
        mirror_take(c, n);
    } else if (leader >= 0 && c->w->now_ms >= c->w->cut_until_ms &&
               partition_mirror_position(node->partition, &at)) {
        f->fetch =
            (struct follower_fetch){.fetch_offset = at.offset,
                                    .last_fetched_epoch = at.last_epoch,
                                    .leader_epoch = topic_of(source)->partitions->leader_epoch};
        serve(source, leader, READ_TO_HIGH_WATERMARK, f);
    }
}
