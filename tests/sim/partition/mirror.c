/* The mirror: a leader that follows the other cluster, and an operator who changes the sides. */
#include "broker/features/mirror/task/bounds.h"
#include "replication/log/log_parts.h"
#include "replication/log/log_purges.h"
#include "tests/sim/partition/world.h"

#define MIRROR SLICE("other")

void mirror_plan(struct world *w)
{
    struct plan *plan = &w->plan;
    plan->change_ms = 2000 << 2 * draw(w, 3);
    plan->keeps_longer = plan->deletes && draw(w, 2) == 0;
    /* Without the comparison, followers keep batches that their leader has replaced by fillers. */
    plan->old_followers = !plan->deletes && !plan->compacts && !plan->stores[0] &&
                          !plan->stores[1] && draw(w, 2) == 0;
    w->line_cut_until_ms = w->now_ms + draw(w, 2) * draw(w, 4000);
}

static struct cluster *other_of(struct cluster *c)
{
    return c == c->w->active ? c->w->passive : c->w->active;
}

/* --- The leader of a mirror --- */

static void note(struct node *node, struct mirror_note what)
{
    what.topic_id = TOPIC_ID;
    what.leader_epoch = partition_leader_epoch(node->p);
    if (node->w->healing || draw(node->w, 4) > 0) /* else the command is lost */
        (void)SUBMIT(node->c, note_mirrored, note_mirrored, &what, 1);
}

static void need_serve(struct node *node, struct mirror_need need)
{
    struct world *w = node->w;
    struct cluster *c = node->c;
    if (need.kind == NEED_NOTHING)
        return;
    trace(w, "%s needs %d: epoch %d, offsets %lld and %lld", node->name, need.kind, need.epoch,
          (long long)need.offset, (long long)need.end_offset);
    if (need.kind == NEED_EPOCH) {
        note(node, (struct mirror_note){.kind = MIRROR_NOTE_EPOCH, .epoch = need.epoch});
        COUNT(w, raises, 1);
    } else if (need.kind == NEED_CUT || need.kind == NEED_ANEW) {
        note(node, (struct mirror_note){.kind = MIRROR_NOTE_CUT, .offset = need.offset});
        w->counters[need.kind == NEED_CUT ? COUNTER_cuts : COUNTER_mirrors_anew]++;
    } else if (need.kind == NEED_LOST) {
        note(node, (struct mirror_note){.kind = MIRROR_NOTE_LOST,
                                        .offset = need.offset,
                                        .end_offset = need.end_offset});
        COUNT(w, losses, 1);
    } else if (need.kind == NEED_END) {
        note(node, (struct mirror_note){
                       .kind = MIRROR_NOTE_END, .epoch = need.epoch, .offset = need.offset});
    } else if (need.kind == NEED_BEGIN) {
        node_expect(node,
                    partition_mirror_begin(node->p, need.offset, &(struct partition_effects){0}),
                    "begins");
        if (partition_leader_epoch(node->p) == c->epoch)
            c->history.count = (size_t)MIN(history_end(c), log_end_offset(node->p->log));
        COUNT(w, begins, 1);
    } else if (need.kind == NEED_PURGED) {
        node_expect(node, partition_mirror_purged(node->p, need.offset), "notes purges");
    } else if (need.kind == NEED_STORED) {
        if (!w->plan.unclean && !w->plan.compacts && w->deleted_offset == 0 && node == leader_of(c))
            fail(w, "%s stops, although its source has all records", node->name);
        w->mirror_stopped = w->mirror_stopped || (c == w->passive && node == leader_of(c));
    } else if (node == leader_of(c) && need.kind == NEED_HISTORY && w->active->unclean_step > 0) {
        w->mirror_stopped = true;      /* the source has other records where the log ends */
    } else if (node == leader_of(c)) { /* the note of a replaced leader is refused */
        fail(w, "%s gives up the copy at %lld", node->name, (long long)need.offset);
    }
}

static void check_leader(struct node *node)
{
    struct partition *p = node->p;
    int64_t end = log_end_offset(p->log), open = producers_first_open(log_producers(p->log));
    int32_t latest = log_epoch_at(p->log, end - 1);
    if (p->role != PARTITION_LEADER || disk_stopped(node->disk))
        return;
    if (partition_is_mirrored(p) && latest >= partition_leader_epoch(p))
        fail(node->w, "%s leads in epoch %d, and has records of epoch %d", node->name,
             partition_leader_epoch(p), latest);
    if (node == leader_of(node->w->active) && end < node->w->promised_end)
        fail(node->w, "%s is promoted, and lacks the source's records from %lld to %lld",
             node->name, (long long)end, (long long)node->w->promised_end);
    if (!partition_is_mirrored(p) && open >= log_start_offset(p->log) && open < INT64_MAX &&
        log_epoch_at(p->log, open) < p->state.mirror.own_epoch)
        fail(node->w, "%s is promoted, and the source's transaction at %lld is open", node->name,
             (long long)open);
}

void mirror_check_role(struct node *node, int64_t end, int32_t last_epoch)
{
    const struct partition *p = node->p;
    int64_t end_now = log_end_offset(p->log);
    /* A follower whose last records are not those of the store begins anew, before the store. */
    bool follows_store =
        p->tier.end_offset > 0 && end_now <= p->tier.start_offset && p->role == PARTITION_FOLLOWER;
    if (end_now < end && !partition_is_mirrored(p) && last_epoch >= p->state.mirror.own_epoch &&
        !follows_store && p->state.mirror.own_epoch > 0)
        fail(node->w, "%s is promoted, and has cut its own records", node->name);
    COUNT(node->w, aborts, end_now > end && log_start_offset(p->log) < end);
    check_leader(node);
}

static void mirror_take(struct node *node)
{
    struct partition *p = node->p;
    struct flight *f = &node->mirrors;
    struct mirror_position at = {f->fetch.fetch_offset, f->fetch.last_fetched_epoch,
                                 node->w->now_ms - f->sent_ms};
    struct partition_effects fx = {0};
    struct mirror_need need;
    struct batch_header first;
    int64_t end = log_end_offset(p->log);
    f->flies = false;
    enum error_code err = partition_mirrored(p, at, &f->answer, node->w->now_ms, &need, &fx);
    if (f->answer.error_code == ERR_NONE)
        node_expect(node, err, "appends as a mirror");
    COUNT(node->w, mirrored_from_store, fx.appended && f->read.log.tiered_end > 0);
    int64_t open = producers_first_open(log_producers(p->log));
    if (err == ERR_NONE && at.offset > end && open < end && log_end_offset(p->log) > end &&
        (batch_header_decode(f->answer.records, &first) != 0 || first.base_offset > end))
        fail(node->w, "%s has left out records, and the transaction at %lld is open", node->name,
             (long long)open);
    if (err == ERR_NONE && need.kind == NEED_NOTHING)
        partition_mirror_stable(p, &f->answer, f->read.last_stable_offset, &need);
    if (need.kind == NEED_START)
        partition_mirror_started(p, at, f->answer.log_start_offset, &need);
    need_serve(node, need);
    node_react(node, &fx);
    if (err == ERR_NONE)
        check_leader(node);
}

/* As for any consumer, a new copy has to be done within delete.retention.ms. */
static bool copy_is_too_slow(struct node *node, const struct node *source)
{
    struct world *w = node->w;
    int64_t purges = log_purges(source->p->log).count + (head_of(source->c).version << 20);
    if (!node->p->mirror->fresh) {
        node->copy_began_ms = w->now_ms;
        node->copy_purges = purges;
    }
    return w->plan.compacts && purges != node->copy_purges &&
           w->now_ms - node->copy_began_ms > w->plan.config.log.delete_retention_ms;
}

void mirror_step(struct node *node)
{
    struct node *source = leader_of(other_of(node->c));
    struct flight *f = &node->mirrors;
    struct mirror_position at;
    node_expect(node, partition_mirror_take_start(node->p, &(bool){0}), "raises its start");
    struct mirror_partition noted = topic_mirror_partition(topic_of(node->c), 0);
    if (!partition_is_mirrored(node->p) && partition_mirror_end(node->p, &at) &&
        (at.offset != noted.end_offset || at.last_epoch > noted.end_epoch))
        note(node, (struct mirror_note){
                       .kind = MIRROR_NOTE_END, .epoch = at.last_epoch, .offset = at.offset});
    if (f->flies) {
        mirror_take(node);
    } else if (source != nullptr && runs(source) && node->w->now_ms >= node->w->line_cut_until_ms &&
               partition_mirror_position(node->p, &at)) {
        f->fetch = (struct follower_fetch){.fetch_offset = at.offset,
                                           .last_fetched_epoch = at.last_epoch,
                                           .leader_epoch = partition_leader_epoch(source->p)};
        f->sent_ms = node->w->now_ms;
        if (!copy_is_too_slow(node, source))
            serve(source, READ_TO_HIGH_WATERMARK, f);
        else if (node == leader_of(node->w->passive))
            node->w->mirror_stopped = true;
    }
}

/* --- Producers after a promotion --- */

/* A producer has moved here, and sends its last batch again. That ended at `last`. */
static void retry(struct node *node, int64_t id, int64_t last)
{
    const struct entry *all = node->c->history.items;
    const struct batch_header *h = &all[last].header;
    struct partition_append_result result;
    if (all[last].kind != RECORD || all[h->base_offset].kind != RECORD || h->producer_id != id ||
        batch_write(node, h, &all[h->base_offset], h->last_offset_delta + 1, &result) != ERR_NONE)
        return;
    if (!result.duplicate || result.base_offset != h->base_offset)
        fail(node->w, "%s has written the repeated batch at %lld twice", node->name,
             (long long)h->base_offset);
    COUNT(node->w, retries, 1);
    COUNT(node->w, stored_retries, last < log_start_offset(node->p->log) && h->base_sequence == 0);
}

void mirror_write(struct node *node)
{
    struct world *w = node->w;
    struct mirror_position own;
    int number = draw(w, 4) == 0 ? IDEMPOTENT : FIRST_RARE + draw(w, PRODUCERS - FIRST_RARE);
    bool retries = draw(w, 2) == 0;
    /* Both clusters have given out the ids from before they had a mirror. */
    int64_t id = (retries ? other_of(node->c)->first_id : node->c->old_id) + number;
    int64_t last = log_producer_last_offset(node->p->log, id);
    if (partition_is_mirrored(node->p) || !partition_mirror_end(node->p, &own) || last < 0 ||
        last >= MIN(own.offset, history_end(node->c)) || node != leader_of(node->c))
        return;
    int16_t epoch = node->c->history.items[last].header.producer_epoch;
    if (retries)
        retry(node, id, last);
    else
        records_write(
            node,
            &(struct log_producer){id, .last_sequence = -1, .epoch = draw(w, 2) == 0 ? 0 : epoch},
            false);
    w->is_reused[number] |= !retries;
    COUNT(w, same_ids, !retries);
}

/* --- The operator --- */

static void mirror_create(struct cluster *c, const struct cluster *source)
{
    struct image_config configs[] = {
        {SLICE(MIRROR_CLUSTER_ID), slice_of(&source->name, 1)},
        {SLICE(MIRROR_KEEP_LONGER), c->w->plan.keeps_longer ? SLICE("true") : SLICE("false")}};
    if (SUBMIT(c, create_mirror, create_mirror, MIRROR, configs, 2) != ERR_NONE)
        return;
    command_encode_allocate_producer_ids(&c->command, &(struct allocate_producer_ids){0});
    CHECK(submit(c, &c->first_id) == ERR_NONE);
    if (c->first_id >> PRODUCER_RANGE_BITS ==
        metadata_next_producer_id(source->m) >> PRODUCER_RANGE_BITS)
        fail(c->w, "both clusters give out the same producer ids");
}

void mirror_begin(struct cluster *c, const struct cluster *source, struct create_topic topic)
{
    mirror_create(c, source);
    CHECK(SUBMIT(c, mirror_topic, mirror_topic, MIRROR, TOPIC_ID, state_of(source)->leader_epoch, 0,
                 topic) == ERR_NONE);
}

/* Objects cannot be cut, so the manual says to delete the topic. A new cluster stands for that. */
static void recreate(struct world *w)
{
    char name = w->passive->name;
    trace(w, "%c's topic is deleted, and copied anew", name);
    cluster_deinit(w->passive);
    cluster_init(w->passive, w, name, w->active);
    w->mirror_stopped = false;
    COUNT(w, recreated, 1);
}

static void state_change(struct cluster *c, enum mirror_state state, struct command_mirror_end *end)
{
    struct command_mirrored topic = {TOPIC_ID, TOPIC_ID, end, end != nullptr};
    trace(c->w, "%c is %s", c->name, mirror_state_name(state));
    enum error_code err = SUBMIT(c, change_mirrored, change_mirrored, MIRROR, -1, (int8_t)state,
                                 .topics = &topic, .topics_count = 1);
    if (err != ERR_NONE)
        fail(c->w, "%c cannot be %s: %s", c->name, mirror_state_name(state), error_name(err));
}

static void promote(struct world *w, int64_t promised_end)
{
    struct cluster *promoted = w->passive;
    state_change(promoted, MIRROR_PROMOTED, nullptr);
    w->passive = w->active;
    w->active = promoted;
    w->promised_end = promised_end;
}

/* The former source follows, once the mirror end is known. */
static void failback(struct world *w)
{
    struct cluster *c = w->passive;
    struct mirror_partition end = topic_mirror_partition(topic_of(w->active), 0);
    if (end.end_offset < 0)
        return;
    if (image_tier_has_records(state_of(c)->tier) &&
        (topic_mirror_state(topic_of(c)) != MIRROR_SEALED ||
         end.end_offset < head_of(c).end_offset)) {
        recreate(w);
        return;
    }
    trace(w, "%c's mirror end is %lld in epoch %d, and %c's store ends at %lld", w->active->name,
          (long long)end.end_offset, end.end_epoch, c->name, (long long)head_of(c).end_offset);
    /* An emptied store's start does not go back, so the copy begins there. The real command copies
     * such a topic anew, unless retention passes the mirror end just after it has looked. */
    c->skipped_end = head_of(c).end_offset > end.end_offset ? head_of(c).end_offset : 0;
    if (w->promised_end == 0)
        compaction_note_failover(w->active);
    mirror_create(c, w->active);
    state_change(
        c, MIRROR_FOLLOWING,
        &(struct command_mirror_end){end.end_offset, end.end_epoch, end.own_epoch, SLICE_NULL});
    history_allow_cut(c);
    COUNT(w, failbacks, 1);
}

/* Promotes the mirror of a sealed source, if it is ready. Its leader may die right then. */
static void reverse(struct world *w)
{
    struct node *from = leader_of(w->active), *to = leader_of(w->passive);
    if (from == nullptr || to == nullptr || from->img != w->active->img)
        return;
    int64_t end = log_end_offset(from->p->log), committed = from->p->high_watermark;
    struct both_ends ends = {log_last_stable_offset(from->p->log, committed),
                             committed == end ? end : -1, partition_mirror_committed(to->p),
                             log_end_offset(to->p->log)};
    if (bounds_promotion_wait(ends) != WAIT_NOTHING)
        return;
    promote(w, end);
    COUNT(w, reversals, 1);
    if (!w->healing && draw(w, 2) == 0)
        node_crash(to);
}

/* Copies the offset of a group that has read all at the source. Any replica in sync may lead next,
 * and if it ends below that offset, the group starts anew. */
static void check_group_offset(struct world *w)
{
    struct node *from = leader_of(w->active), *to = leader_of(w->passive);
    if (from == nullptr || to == nullptr)
        return;
    int64_t offset = bounds_group_offset(topic_of(w->passive), 0, from->p->high_watermark,
                                         partition_mirror_committed(to->p));
    /* A log may go back for a moment among offsets that the source has deleted. It goes back to 0
     * only if the source's start is within its first batch. */
    const struct entry *e = offset >= 0 && offset < history_end(w->active)
                                ? &w->active->history.items[offset]
                                : nullptr;
    bool in_first = e != nullptr && e->kind != UNKNOWN && e->header.base_offset == 0;
    int64_t needed = offset <= w->deleted_offset ? MIN(offset, (int64_t)!in_first) : offset;
    FOR_EACH (node, w->passive->nodes, NODES)
        if (in_isr(node) && is_asked(node) && log_end_offset(node->p->log) < needed &&
            (w->passive->cut_epoch < 0 || offset > w->deleted_offset))
            fail(w, "%s is in sync, and ends below the copied offset %lld", node->name,
                 (long long)offset);
}

void mirror_operate(struct world *w)
{
    struct cluster *c = w->passive;
    if (w->mirror_stopped) {
        recreate(w);
        return;
    }
    if (!topic_is_mirrored(topic_of(c))) {
        if (w->healing || draw(w, 3000) < STEP_MS)
            failback(w);
        return;
    }
    check_group_offset(w);
    if (topic_mirror_state(topic_of(w->active)) == MIRROR_SEALED) {
        reverse(w);
    } else if (w->healing || draw(w, w->plan.change_ms) >= STEP_MS) {
        return;
    } else if (draw(w, 4) < (w->active->has_store ? 3 : 1)) {
        mirror_create(w->active, c);
        state_change(w->active, MIRROR_SEALED, nullptr);
    } else {
        /* A replica that has not heard of the last failback yet leads with its own records. */
        FOR_EACH (node, c->nodes, NODES)
            w->orphans_may_stay |= hosts(node) && node->agreed_epoch < c->cut_epoch;
        promote(w, 0);
        COUNT(w, failovers, 1);
    }
}

/* --- In the end --- */

const char *mirror_unfinished(struct world *w)
{
    struct node *leader = leader_of(w->passive), *source = leader_of(w->active);
    if (!topic_is_mirrored(topic_of(w->passive)) || w->mirror_stopped || leader == nullptr)
        return "the sides have not changed";
    if (log_end_offset(leader->p->log) != log_end_offset(source->p->log))
        return "the mirror ends elsewhere";
    FOR_EACH (node, w->passive->nodes, NODES)
        if (hosts(node) && node->p != nullptr && !w->plan.keeps_longer &&
            node->p->state.mirror.lost_end_offset == 0 &&
            partition_start_offset(node->p) < partition_start_offset(source->p))
            return "the mirror has deleted records";
    return nullptr;
}

/* A store keeps the outcome of a transaction whose marker an unclean election has lost. The other
 * cluster goes by the next marker of that producer. */
static void lost_markers_share(struct cluster *c, struct cluster *source)
{
    int64_t end = MIN(head_of(c).end_offset, MIN(history_end(c), history_end(source)));
    for (int64_t at = 0; c->unclean_step > 0 && at < end; at++)
        source->history.items[at].marker_lost |= c->history.items[at].marker_lost;
}

void mirror_check_end(struct world *w)
{
    struct cluster *c = w->passive;
    lost_markers_share(c, w->active);
    FOR_EACH (node, c->nodes, NODES) {
        if (!hosts(node))
            continue;
        check_replica(node, w->active, w->deleted_offset);
        for (int64_t at = partition_start_offset(node->p); at < history_end(c); at++)
            if (c->history.items[at].kind == RECORD && c->history.items[at].value % 2 == 1 &&
                !w->orphans_may_stay)
                fail(w, "%s has offset %lld, which was written after a failover", node->name,
                     (long long)at);
    }
}
