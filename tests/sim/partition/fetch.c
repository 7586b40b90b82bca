/* A Fetch is served at once, and its answer comes in a later step. */
#include "replication/partition/partition_purges.h"
#include "tests/sim/partition/world.h"

enum error_code node_read(struct node *node, const struct tier_wish *wish, int32_t last_epoch,
                          struct partition_read *read, struct buffer *bytes)
{
    enum error_code err =
        partition_read(node->p, wish->offset, last_epoch, wish->upto, wish->bytes_max, true, read);
    if (err == ERR_OFFSET_MOVED_TO_TIERED_STORAGE && wish->upto != READ_TO_LOG_END)
        err = tier_read(&node->reader, node->p, wish, read);
    const struct fs *fs = read->log.tiered_end > 0 ? &node->cache_fs : &node->fs;
    const struct file_range *range = &read->log.range;
    size_t size = (size_t)range->size;
    if (size == 0)
        return err;
    int64_t got = fs->read(fs->arg, (struct fs_file){range->fd}, buffer_reserve(bytes, size), size,
                           range->position);
    bytes->size += (size_t)MAX(got, (int64_t)0);
    range->release(range->owner);
    return err;
}

void serve(struct node *leader, enum partition_read_upto upto, struct flight *f)
{
    struct tier_wish wish = {f->fetch.fetch_offset, upto, 100 + draw(leader->w, 500),
                             .at_least_one = true};
    buffer_clear(&f->bytes);
    enum error_code err =
        node_read(leader, &wish, f->fetch.last_fetched_epoch, &f->read, &f->bytes);
    f->flies = !f->read.tier_pending;
    f->answer = (struct fetched){.error_code = err,
                                 .leader_epoch = f->fetch.leader_epoch,
                                 .records = buffer_slice(&f->bytes),
                                 .high_watermark = f->read.high_watermark,
                                 .log_start_offset = f->read.log_start_offset,
                                 .diverging_epoch = f->read.diverging_epoch,
                                 .diverging_end_offset = f->read.diverging_end_offset};
}

static void serve_tail(struct node *leader, struct flight *f)
{
    buffer_clear(&f->bytes);
    int64_t offset = partition_tail(leader->p, &f->bytes);
    f->flies = true;
    f->read = (struct partition_read){0};
    f->answer = (struct fetched){.error_code = ERR_OFFSET_MOVED_TO_TIERED_STORAGE,
                                 .leader_epoch = f->fetch.leader_epoch,
                                 .records = buffer_slice(&f->bytes),
                                 .diverging_epoch = -1,
                                 .tail_offset = offset};
}

static void follower_take(struct node *node)
{
    struct partition *p = node->p;
    struct flight *f = &node->follows;
    struct partition_effects fx = {0};
    int64_t end = log_end_offset(p->log);
    f->flies = false;
    enum error_code err = purges_follow(p, &f->answer, f->read.log.purges, &fx);
    COUNT(node->w, anew, fx.cut);
    /* While a mirror's leader copies anew, a follower may begin again just as it joins the ISR. */
    if (fx.cut && partition_is_mirrored(p) && node->c->cut_epoch >= 0)
        node->agreed_epoch = -1;
    if (err == ERR_NONE && !fx.cut)
        err = partition_fetched(p, &f->answer, node->w->now_ms, &fx);
    /* The table refuses to let it copy again while its metadata has it in the ISR. It asks
     * again. */
    bool waits = err == ERR_OPERATION_NOT_ATTEMPTED &&
                 partition_node_in(p->state.isr, p->state.isr_count, node->id) &&
                 (!in_isr(node) || !is_asked(node) || partition_is_comparing(p));
    if (f->answer.error_code == ERR_NONE && p->role == PARTITION_FOLLOWER && !waits)
        node_expect(node, err, "appends as a follower");
    if (fx.cut)
        trace(node->w, "%s goes from %lld to %lld, error %d", node->name, (long long)end,
              (long long)log_end_offset(p->log), f->answer.error_code);
    COUNT(node->w, tails, fx.cut && f->answer.error_code == ERR_OFFSET_MOVED_TO_TIERED_STORAGE);
    /* After a cut, a replica may have to copy records again, also in the ISR. */
    if (err == ERR_NONE && !partition_fetched_cuts(&f->answer) && f->fetch.fetch_offset == end &&
        log_end_offset(p->log) >= history_end(node->c) &&
        f->fetch.leader_epoch == partition_leader_epoch(p))
        node->agreed_epoch = f->fetch.leader_epoch;
}

void follower_step(struct node *node)
{
    struct partition *p = node->p;
    struct flight *f = &node->follows;
    struct partition_effects fx = {0};
    bool repeats = f->flies; /* a second request of the session has the same position */
    bool slow = !in_isr(node) && !node->w->healing;
    if (f->flies && draw(node->w, 3) > 0 && (!slow || draw(node->w, node->copy_pace) == 0)) {
        follower_take(node);
        return;
    }
    if (p->role != PARTITION_FOLLOWER || p->state.leader < 0)
        return;
    if (node->w->plan.old_followers)
        p->compare.step = COMPARE_DONE;
    if (!repeats)
        f->fetch = (struct follower_fetch){node->id, node->broker_epoch,
                                           .log_start_offset = partition_stored_start_offset(p)};
    struct node *leader = &node->c->nodes[p->state.leader];
    if (!runs(leader) || (!repeats && !partition_fetch_position(p, &f->fetch.fetch_offset,
                                                                &f->fetch.last_fetched_epoch,
                                                                &f->fetch.leader_epoch)))
        return;
    enum error_code err = partition_follower_fetched(leader->p, &f->fetch, node->w->now_ms, &fx);
    if (!repeats && (err == ERR_NONE || err == ERR_OFFSET_OUT_OF_RANGE))
        serve(leader, READ_TO_LOG_END, f);
    if (!repeats && err == ERR_OFFSET_OUT_OF_RANGE) {
        f->answer.error_code = err;
        f->answer.records = SLICE("");
    } else if (!repeats && err == ERR_OFFSET_MOVED_TO_TIERED_STORAGE) {
        serve_tail(leader, f);
    }
    node_react(leader, &fx);
}
