/*
 * One replica of one partition, see partition.h. The ISR and the high watermark are in isr.c.
 */
#include "replication/partition/partition.h"

#include "proto/base/logging.h"
#include "proto/base/mutant.h"
#include "proto/records.h"
#include "replication/log/log_doubt.h"
#include "replication/log/log_parts.h"
#include "replication/log/log_repeats.h"
#include "replication/partition/partition_internal.h"
#include "replication/partition/partition_purges.h"
#include "replication/partition/partition_tier.h"

#include <stdlib.h>

struct partition *partition_new(int32_t node_id, struct slice topic, struct uuid topic_id,
                                int32_t index, const struct partition_config *config,
                                struct log *log, int64_t high_watermark)
{
    struct partition *p = mem_zalloc(sizeof(*p));
    p->node_id = node_id;
    p->topic = slice_to_text(topic);
    p->topic_id = topic_id;
    p->index = index;
    p->config = *config;
    p->log = log;
    p->mirror = mirror_state_new();
    p->state.leader = -1;
    p->state.leader_epoch = -1;
    p->state.partition_epoch = -1;
    /* After an unclean stop, the checkpoint may name an offset whose records are lost. */
    p->high_watermark = MAX(high_watermark, log_start_offset(log));
    p->high_watermark = MIN(p->high_watermark, log_end_offset(log));
    return p;
}

void partition_free(struct partition *p)
{
    if (p == nullptr)
        return;
    if (p->log != nullptr)
        log_close(p->log);
    free(p->topic);
    free(p->mirror);
    free((void *)p->tier.index.data);
    free(p);
}

struct log *partition_take_log(struct partition *p)
{
    struct log *log = p->log;
    p->log = nullptr;
    return log;
}

struct log *partition_change_log(struct partition *p, struct log *log)
{
    struct log *before = p->log;
    p->log = log;
    p->given_watermark = p->high_watermark;
    return before;
}

void partition_configure(struct partition *p, const struct partition_config *config)
{
    p->config = *config;
    p->given_watermark = p->high_watermark;
    log_configure(p->log, &config->log);
}

/* --- Roles --- */

static enum error_code become_leader(struct partition *p, const struct partition_state *before,
                                     int64_t now_ms, struct partition_effects *fx)
{
    bool writes = !partition_is_mirrored(p) || MUTANT(MUTANT_MIRROR_BEGINS_EPOCH);
    p->compare.step = COMPARE_DONE;
    enum error_code err = mirror_before_leading(p, before, fx);
    p->epoch_start_offset = log_end_offset(p->log);
    if (err == ERR_NONE)
        err = purges_lead(p);
    if (err == ERR_NONE && writes && !MUTANT(MUTANT_NO_EMPTY_EPOCHS))
        err = log_begin_epoch(p->log, p->state.leader_epoch);
    if (err == ERR_NONE)
        err = mirror_after_leading(p, fx);
    if (err == ERR_NONE && writes)
        err = undeleted_after_leading(p, fx);
    isr_reset(p, now_ms);
    p->proposal_retry_ms = now_ms;
    LOG_INFO("became leader",
             "topic=%s partition=%d leader_epoch=%d start=%lld high_watermark=%lld", p->topic,
             p->index, p->state.leader_epoch, (long long)p->epoch_start_offset,
             (long long)p->high_watermark);
    return err;
}

static enum error_code become_follower(struct partition *p, int64_t now_ms,
                                       struct partition_effects *fx)
{
    p->proposed = p->unready = false;
    LOG_INFO("became follower", "topic=%s partition=%d leader=%d leader_epoch=%d end=%lld",
             p->topic, p->index, p->state.leader, p->state.leader_epoch,
             (long long)log_end_offset(p->log));
    if (MUTANT(MUTANT_TRUNCATE_TO_WATERMARK) && p->state.leader >= 0)
        return partition_cut(p, &(struct cut){CUT_DIVERGED, p->high_watermark, .wall_ms = now_ms},
                             fx);
    enum error_code err = mirror_before_following(p, fx);
    partition_compare_begin(p);
    return err;
}

static bool is_newer(const struct partition *p, const struct partition_state *state)
{
    if (state->leader_epoch != p->state.leader_epoch)
        return state->leader_epoch > p->state.leader_epoch;
    return state->partition_epoch > p->state.partition_epoch;
}

enum error_code partition_apply(struct partition *p, const struct partition_state *state,
                                int64_t now_ms, struct partition_effects *fx)
{
    CHECK(state->replicas_count <= REPLICAS_MAX && state->isr_count <= REPLICAS_MAX);
    p->clock_ms = MAX(p->clock_ms, now_ms);
    enum error_code err = tier_apply(p, state, fx);
    p->given_watermark = p->high_watermark; /* the store may have raised it */
    if (err != ERR_NONE)
        return err;
    bool newer = is_newer(p, state);
    if (!newer && state->partition_epoch != p->state.partition_epoch)
        return ERR_NONE;
    if (!newer && !p->unready) {
        p->state.absent = state->absent;
        p->state.fails_over = state->fails_over;
        p->state.has_eligible = state->has_eligible;
        p->state.mirror = state->mirror;
        p->state.mirror.commits = SLICE_NULL;
        if (state->successor.named && !p->state.successor.named) { /* it was put off */
            p->state.successor = state->successor;
            if (!p->leaving)
                handover_restart(p, now_ms);
            handover_step(p, now_ms, fx);
        }
        return ERR_NONE;
    }

    if (p->role == PARTITION_LEADER && state->leader != p->node_id)
        isr_advance_at_end(p, state, fx);
    struct partition_state before = p->state;
    p->state = *state;
    p->given_watermark = p->high_watermark;
    p->state.tier = (struct partition_tier){0};
    enum partition_role role = state->leader == p->node_id ? PARTITION_LEADER : PARTITION_FOLLOWER;
    if (state->leader_epoch > before.leader_epoch || p->unready) {
        p->role = role;
        fx->role_changed = true;
        err = role == PARTITION_LEADER ? become_leader(p, &before, now_ms, fx)
                                       : become_follower(p, now_ms, fx);
    } else if (role == PARTITION_LEADER) {
        isr_update(p, &before);
    }
    p->state.mirror.commits = SLICE_NULL;
    p->state.undeleted = (struct partition_undeleted){0};
    if (p->role == PARTITION_LEADER)
        isr_advance_watermark(p, now_ms, fx);
    if (!p->leaving || state->leader != before.leader)
        handover_restart(p, now_ms);
    handover_step(p, now_ms, fx);
    if (log_flushed_end_offset(p->log) < log_end_offset(p->log))
        fx->appended = true;
    return err;
}

/* --- Leader --- */

static enum error_code check_append(const struct partition *p, const struct batch_header *header,
                                    int16_t acks)
{
    if (p->role != PARTITION_LEADER || (handover_runs(p) && !MUTANT(MUTANT_HANDOVER_APPENDS)))
        return ERR_NOT_LEADER_OR_FOLLOWER;
    if (partition_tier_is_unchecked(p))
        return ERR_KAFKA_STORAGE_ERROR;
    enum error_code err = mirror_check_append(p, header);
    if (err == ERR_NONE && (p->unready || (acks == -1 && partition_is_under_min_isr(p))))
        return ERR_NOT_ENOUGH_REPLICAS; /* clients try again after this one */
    return err;
}

/* The result for an idempotent batch that is in the log already. The request waits for the end of
 * the batch, not for the end of the log. */
static void result_duplicate(const struct batch_header *header, int64_t base_offset,
                             int64_t append_time_ms, struct partition_append_result *out)
{
    out->duplicate = true;
    out->base_offset = base_offset;
    out->end_offset = base_offset + header->last_offset_delta + 1;
    out->log_append_time_ms = batch_is_log_append_time(header) ? append_time_ms : -1;
}

/* Producers take DUPLICATE_SEQUENCE_NUMBER for a success. The offset of that batch is forgotten, so
 * it is surely replicated only if the producer's newest one is. */
static bool acknowledges_early(struct partition *p, const struct batch_header *header,
                               enum error_code err)
{
    return err == ERR_DUPLICATE_SEQUENCE_NUMBER &&
           log_producer_last_offset(p->log, header->producer_id) >= partition_high_watermark(p);
}

enum log_producer_check partition_check_producer(struct partition *p,
                                                 const struct batch_header *header, int64_t wall_ms,
                                                 enum error_code *err, int64_t *base_offset,
                                                 int64_t *append_time_ms)
{
    *base_offset = *append_time_ms = -1;
    enum log_producer_check check =
        log_check_producer(p->log, header, wall_ms, err, base_offset, append_time_ms);
    return mirror_is_other_producer(p, header, check, *base_offset) ? PRODUCER_OK : check;
}

enum error_code partition_append(struct partition *p, uint8_t *batch, size_t size,
                                 const struct batch_header *header, int16_t acks, int64_t now_ms,
                                 struct partition_append_result *out, struct partition_effects *fx)
{
    *out = (struct partition_append_result){
        .base_offset = -1, .log_append_time_ms = -1, .log_start_offset = partition_start_offset(p)};
    enum error_code err = check_append(p, header, acks);
    if (err != ERR_NONE)
        return err;

    if (batch_has_producer(header) && !MUTANT(MUTANT_DEDUPLICATION_OFF)) {
        int64_t base_offset, append_time_ms;
        enum log_producer_check check =
            partition_check_producer(p, header, now_ms, &err, &base_offset, &append_time_ms);
        bool is_known = check == PRODUCER_DUPLICATE || err == ERR_DUPLICATE_SEQUENCE_NUMBER;
        enum error_code differs = check != PRODUCER_OK && is_known
                                      ? log_check_repeat(p->log, slice_of(batch, size), header)
                                      : ERR_NONE;
        if (differs != ERR_NONE)
            return differs;
        switch (check) {
        case PRODUCER_OK:
            break;
        case PRODUCER_DUPLICATE:
            result_duplicate(header, base_offset, append_time_ms, out);
            return ERR_NONE;
        case PRODUCER_REFUSED:
            out->gap_of_before =
                err == ERR_OUT_OF_ORDER_SEQUENCE_NUMBER &&
                log_producer_last_offset(p->log, header->producer_id) < p->epoch_start_offset;
            return acks == -1 && acknowledges_early(p, header, err)
                       ? ERR_NOT_ENOUGH_REPLICAS_AFTER_APPEND
                       : err;
        }
    }

    err = log_append(p->log, batch, size, p->state.leader_epoch, now_ms, &out->base_offset);
    if (err != ERR_NONE)
        return err;
    out->end_offset = log_end_offset(p->log);
    if (batch_is_log_append_time(header))
        out->log_append_time_ms = header->max_timestamp;
    fx->appended = true;
    isr_advance_watermark(p, p->clock_ms, fx);
    return ERR_NONE;
}

void partition_flushed(struct partition *p, int64_t now_ms, struct partition_effects *fx)
{
    p->clock_ms = MAX(p->clock_ms, now_ms);
    if (p->role == PARTITION_LEADER)
        isr_advance_watermark(p, now_ms, fx);
}

/* Whether a log that has records of `epoch` up to `offset` has another history than this one. If
 * so, *our_epoch and *our_end_offset tell where this log ends that epoch, or the last one before
 * it. */
static bool diverges(const struct partition *p, int32_t epoch, int64_t offset, int32_t *our_epoch,
                     int64_t *our_end_offset)
{
    if (epoch < 0)
        return false;
    log_epoch_end(p->log, epoch, our_epoch, our_end_offset);
    if (*our_end_offset < 0)
        return false;
    if (MUTANT(MUTANT_LOOKUP_WITHOUT_EPOCH))
        return *our_end_offset < offset;
    return *our_epoch < epoch || *our_end_offset < offset;
}

/* Whether a fetch from `offset` is refused; `epoch` is that of the fetcher's last record. An epoch
 * older than all that are known here was deleted by retention, and the fetcher's position with
 * it. */
static bool is_out_of_range(const struct partition *p, int32_t epoch, int64_t offset)
{
    int32_t our_epoch;
    int64_t epoch_end = -1;
    if (epoch >= 0)
        log_epoch_end(p->log, epoch, &our_epoch, &epoch_end);
    return offset < MAX(log_start_offset(p->log), p->tier.start_offset) ||
           offset > log_end_offset(p->log) ||
           (epoch >= 0 && epoch_end < 0 &&
            (offset > log_start_offset(p->log) || offset < p->tier.end_offset));
}

enum error_code partition_follower_fetched(struct partition *p, const struct follower_fetch *fetch,
                                           int64_t now_ms, struct partition_effects *fx)
{
    p->clock_ms = MAX(p->clock_ms, now_ms);
    enum error_code err = partition_check_leader(p, fetch->leader_epoch);
    if (err != ERR_NONE)
        return err;
    struct follower *f = isr_find_follower(p, fetch->replica);
    if (f == nullptr || fetch->replica == p->node_id)
        return ERR_NOT_LEADER_OR_FOLLOWER;
    if (f->broker_epoch > fetch->broker_epoch && fetch->broker_epoch >= 0)
        return ERR_STALE_BROKER_EPOCH;

    int32_t our_epoch;
    int64_t our_end_offset;
    bool differs =
        diverges(p, fetch->last_fetched_epoch, fetch->fetch_offset, &our_epoch, &our_end_offset);
    if (!differs && tier_sends_to_tail(p, fetch))
        return ERR_OFFSET_MOVED_TO_TIERED_STORAGE;
    bool outside =
        !differs && (is_out_of_range(p, fetch->last_fetched_epoch, fetch->fetch_offset) ||
                     mirror_has_copied_more(p, fetch));
    bool told = differs || outside;
    if (mirror_awaits_cut(p, f, fetch->fetch_offset, told, now_ms) || told)
        return outside ? ERR_OFFSET_OUT_OF_RANGE : ERR_NONE;

    /* This fetch does not name a broker epoch, although earlier ones did. It may be the last fetch
     * of an earlier process, whose disk was lost since then. So it proves nothing. */
    if (fetch->broker_epoch < f->broker_epoch)
        return ERR_NONE;

    f->broker_epoch = fetch->broker_epoch;
    f->log_start_offset = fetch->log_start_offset;
    if (f->log_start_offset < f->late_start) /* it has started over */
        f->late_start = 0;
    if (isr_must_start_over(p, f)) {
        f->end_offset = -1;
        f->caught_up_ms = FOLLOWER_NEVER;
        return ERR_OFFSET_OUT_OF_RANGE;
    }
    isr_note_fetch(p, f, fetch, now_ms);
    isr_advance_watermark(p, now_ms, fx);
    handover_step(p, now_ms, fx);
    isr_expand(p, f, now_ms, fx);
    return ERR_NONE;
}

void partition_tick(struct partition *p, int64_t now_ms, struct partition_effects *fx)
{
    p->clock_ms = MAX(p->clock_ms, now_ms);
    if (p->role != PARTITION_LEADER)
        return;
    isr_retry(p, now_ms, fx);
    isr_shrink(p, now_ms, fx);
    handover_step(p, now_ms, fx);
    isr_advance_watermark(p, now_ms, fx);
    for (int i = 0; i < p->state.replicas_count && !p->proposed; i++) {
        const struct follower *f = &p->followers[i];
        if (f->node_id != p->node_id && now_ms - f->fetch_ms <= isr_joining_ms(f))
            isr_expand(p, f, now_ms, fx);
    }
}

/* --- Reading --- */

static enum error_code check_epoch(const struct partition *p, int32_t current_leader_epoch)
{
    if (current_leader_epoch < 0 || MUTANT(MUTANT_FETCH_OF_ANY_EPOCH))
        return ERR_NONE;
    if (current_leader_epoch < p->state.leader_epoch)
        return ERR_FENCED_LEADER_EPOCH;
    return current_leader_epoch > p->state.leader_epoch ? ERR_UNKNOWN_LEADER_EPOCH : ERR_NONE;
}

enum error_code partition_check_leader(const struct partition *p, int32_t current_leader_epoch)
{
    enum error_code err = check_epoch(p, current_leader_epoch);
    if (err != ERR_NONE)
        return err;
    return p->role == PARTITION_LEADER ? ERR_NONE : ERR_NOT_LEADER_OR_FOLLOWER;
}

enum error_code partition_check_readable(const struct partition *p, int32_t current_leader_epoch)
{
    enum error_code err = check_epoch(p, current_leader_epoch);
    if (err != ERR_NONE)
        return err;
    return p->role != PARTITION_NONE ? ERR_NONE : ERR_NOT_LEADER_OR_FOLLOWER;
}

int32_t partition_preferred_replica(const struct partition *p, int64_t offset, const int32_t *near,
                                    int near_count)
{
    const struct follower *best = nullptr;
    if (p->role != PARTITION_LEADER || partition_node_in(near, near_count, p->node_id))
        return p->node_id;
    for (int i = 0; i < p->state.replicas_count; i++) {
        const struct follower *f = &p->followers[i];
        if (!partition_node_in(near, near_count, f->node_id) ||
            !partition_node_in(p->state.isr, p->state.isr_count, f->node_id) ||
            f->end_offset < offset || f->log_start_offset < 0 || f->log_start_offset > offset)
            continue;
        if (best == nullptr || f->end_offset > best->end_offset)
            best = f;
    }
    return best != nullptr ? best->node_id : p->node_id;
}

static int64_t read_end(const struct partition *p, enum partition_read_upto upto)
{
    if (upto == READ_TO_LAST_STABLE)
        return log_last_stable_offset(p->log, p->high_watermark);
    return upto == READ_TO_LOG_END ? log_end_offset(p->log) : p->high_watermark;
}

/* Whether a follower would believe a gap at `offset`: see gap_end_max() in partition_follower.c.
 * The usual one would not, which is in the ISR and asks for uncommitted records. */
static bool gap_is_believed(const struct partition *p, int64_t offset)
{
    return offset < p->high_watermark || p->state.isr_count < p->state.replicas_count ||
           partition_is_mirrored(p);
}

/* A leader that has let go learns of its successor only with the metadata, which may be seconds
 * later if its disk is slow. The successor may have committed more by then. The same holds for one
 * that is replaced as soon as another replica is better. */
static bool knows_committed_end(const struct partition *p)
{
    bool has_let_go = (p->state.successor.named && p->proposed) ||
                      (p->leaving && p->handover.missing == 0 && p->state.isr_count > 1);
    bool has_rival = p->state.isr_count > 1 || p->state.has_eligible || p->proposed;
    return partition_watermark_is_known(p) && !has_let_go && !(p->state.fails_over && has_rival);
}

/* A follower in the ISR has all that is committed, and hears of the commit a moment later. */
static void end_judge(const struct partition *p, struct partition_read *out)
{
    bool leads = p->role == PARTITION_LEADER;
    out->knows_end = leads ? knows_committed_end(p)
                           : partition_node_in(p->state.isr, p->state.isr_count, p->node_id);
    out->possible_end = leads && out->knows_end ? p->high_watermark : log_end_offset(p->log);
}

enum error_code partition_read(struct partition *p, int64_t offset, int32_t last_fetched_epoch,
                               enum partition_read_upto upto, int32_t bytes_max, bool at_least_one,
                               struct partition_read *out)
{
    struct log_read_limits limits = {.bytes_max = bytes_max, .at_least_one = at_least_one};
    return partition_read_within(p, offset, last_fetched_epoch, upto, limits, out);
}

enum error_code partition_read_within(struct partition *p, int64_t offset,
                                      int32_t last_fetched_epoch, enum partition_read_upto upto,
                                      struct log_read_limits limits, struct partition_read *out)
{
    *out = (struct partition_read){.high_watermark = p->high_watermark,
                                   .last_stable_offset =
                                       log_last_stable_offset(p->log, p->high_watermark),
                                   .log_start_offset = partition_start_offset(p),
                                   .diverging_epoch = -1,
                                   .diverging_end_offset = -1};
    end_judge(p, out);
    if (diverges(p, last_fetched_epoch, offset, &out->diverging_epoch,
                 &out->diverging_end_offset)) {
        out->diverging = true;
        out->log.purges = purges_of_refusal(p);
        return ERR_NONE;
    }
    /* For a mirror, an epoch before all on this disk ends where the store says, or else where the
     * first of them begins. */
    int64_t begin = log_first_epoch_start(p->log);
    if (upto != READ_TO_LOG_END && last_fetched_epoch >= 0 && out->diverging_epoch < 0 &&
        begin >= 0) {
        out->diverging = partition_tier_diverges(p, last_fetched_epoch, offset,
                                                 &out->diverging_epoch, &out->diverging_end_offset);
        if (out->diverging)
            return ERR_NONE;
        out->diverging = offset > MAX(begin, log_start_offset(p->log));
        if (out->diverging)
            return partition_epoch_end(p, last_fetched_epoch, &out->diverging_epoch,
                                       &out->diverging_end_offset);
        last_fetched_epoch = -1;
    }
    out->diverging_epoch = -1;
    out->diverging_end_offset = -1;

    /* A follower that catches up may still have a value whose tombstone has left the store. */
    int64_t local =
        upto == READ_TO_LOG_END ? log_start_offset(p->log) : partition_tier_served_start(p);
    if (offset >= out->log_start_offset && offset < local)
        return ERR_OFFSET_MOVED_TO_TIERED_STORAGE;
    /* The consumer was sent to this follower, or still takes it for the leader, but the follower
     * does not have this offset yet. After ERR_OFFSET_OUT_OF_RANGE, the consumer would reset its
     * position and read records twice or not at all. */
    if (p->role == PARTITION_FOLLOWER && offset > log_end_offset(p->log))
        return ERR_OFFSET_NOT_AVAILABLE;
    /* A mirror may come from the store, with an epoch that this disk has forgotten. */
    bool at_start = upto != READ_TO_LOG_END && offset == log_start_offset(p->log);
    if (is_out_of_range(p, at_start ? -1 : last_fetched_epoch, offset)) {
        out->log.purges = purges_of_refusal(p);
        return ERR_OFFSET_OUT_OF_RANGE;
    }

    limits.end_offset = read_end(p, upto);
    if (offset >= limits.end_offset || limits.bytes_max < 0 ||
        (limits.bytes_max == 0 && !limits.at_least_one))
        return ERR_NONE;
    if (upto == READ_TO_LOG_END && gap_is_believed(p, offset))
        log_check_recent(p->log, offset);
    enum error_code err = log_read(p->log, offset, &limits, &out->log);
    if (out->log.end_offset > 0)
        out->end =
            (struct read_end){out->log.end_offset, log_epoch_at(p->log, out->log.end_offset - 1)};
    return err;
}

static enum error_code list_latest(const struct partition *p, enum partition_read_upto upto,
                                   int64_t *offset)
{
    if (!knows_committed_end(p) || mirror_is_sealing(p))
        return ERR_OFFSET_NOT_AVAILABLE;
    *offset = read_end(p, upto);
    return ERR_NONE;
}

static enum error_code list_by_time(struct partition *p, int64_t timestamp,
                                    enum partition_read_upto upto, int64_t *offset,
                                    int64_t *record_timestamp, int32_t *leader_epoch)
{
    enum error_code err = log_find_timestamp(p->log, timestamp, read_end(p, upto), offset,
                                             record_timestamp, leader_epoch);
    if (err == ERR_NONE && *offset < 0 && !knows_committed_end(p))
        return ERR_OFFSET_NOT_AVAILABLE; /* it may be committed, which is not known yet */
    return err;
}

enum error_code partition_list_offset(struct partition *p, int64_t timestamp,
                                      enum partition_read_upto upto, int64_t *offset,
                                      int64_t *record_timestamp, int32_t *leader_epoch)
{
    *offset = -1;
    *record_timestamp = -1;
    *leader_epoch = -1;
    switch (timestamp) {
    case -1:
        *leader_epoch = p->state.leader_epoch;
        return list_latest(p, upto, offset);
    case -2:
    case -4:
        *offset = log_start_offset(p->log);
        *leader_epoch = log_epoch_at(p->log, *offset);
        return ERR_NONE;
    case -3:
        *record_timestamp = log_max_timestamp(p->log, offset);
        if (*offset >= read_end(p, upto))
            return list_by_time(p, *record_timestamp, upto, offset, record_timestamp, leader_epoch);
        if (*offset >= 0)
            *leader_epoch = log_epoch_at(p->log, *offset);
        return ERR_NONE;
    default:
        if (timestamp < 0)
            return timestamp == -5 ? ERR_NONE : ERR_UNSUPPORTED_VERSION; /* nothing is tiered */
        return list_by_time(p, timestamp, upto, offset, record_timestamp, leader_epoch);
    }
}

enum error_code partition_epoch_end(struct partition *p, int32_t asked, int32_t *epoch,
                                    int64_t *end_offset)
{
    *epoch = -1;
    *end_offset = -1;
    if (p->role == PARTITION_NONE)
        return ERR_NOT_LEADER_OR_FOLLOWER;
    if (asked > p->state.leader_epoch)
        return ERR_NONE; /* this epoch is not known here */
    log_epoch_end(p->log, asked, epoch, end_offset);
    int64_t begin = log_first_epoch_start(p->log);
    if (*epoch < 0 && asked >= 0 && begin >= 0) {
        *epoch = asked;
        *end_offset = begin;
    }
    return ERR_NONE;
}

enum error_code partition_delete_records(struct partition *p, int64_t offset, int64_t *log_start)
{
    *log_start = partition_start_offset(p);
    if (p->role != PARTITION_LEADER)
        return ERR_NOT_LEADER_OR_FOLLOWER;
    if (offset == -1)
        offset = p->high_watermark;
    if (offset < 0 || offset > p->high_watermark)
        return ERR_OFFSET_OUT_OF_RANGE;
    if (partition_is_tiered(p)) {
        *log_start = MAX(*log_start, offset);
        return ERR_NONE;
    }
    enum error_code err = ERR_NONE;
    if (offset > *log_start)
        err = log_raise_start(p->log, offset);
    *log_start = log_start_offset(p->log);
    return err;
}

int64_t partition_low_watermark(const struct partition *p)
{
    int64_t low =
        MUTANT(MUTANT_START_UNSYNCED) ? log_start_offset(p->log) : partition_stored_start_offset(p);
    bool all = partition_is_under_min_isr(p); /* a replica outside the ISR may be elected */
    for (int i = 0; i < p->state.replicas_count; i++) {
        const struct follower *f = &p->followers[i];
        /* A proposed member may be in the ISR already, and lead next. */
        bool counts =
            all || partition_node_in(p->state.isr, p->state.isr_count, f->node_id) ||
            (p->proposed && partition_node_in(p->proposal.isr, p->proposal.isr_count, f->node_id));
        if (f->node_id != p->node_id && counts)
            low = MIN(low, f->log_start_offset);
    }
    return low;
}

/* --- Idle readers --- */

static bool is_noted_in_sync(struct partition *p, const struct follower_fetch *fetch)
{
    const struct follower *f = isr_find_follower(p, fetch->replica);
    return f != nullptr && partition_node_in(p->state.isr, p->state.isr_count, f->node_id) &&
           f->broker_epoch == fetch->broker_epoch && f->end_offset == fetch->fetch_offset &&
           f->log_start_offset == fetch->log_start_offset;
}

bool partition_is_idle_for(struct partition *p, const struct partition_reader *reader)
{
    const struct follower_fetch *fetch = &reader->fetch;
    struct partition_read read;
    enum error_code err = reader->any_role ? partition_check_readable(p, fetch->leader_epoch)
                                           : partition_check_leader(p, fetch->leader_epoch);
    if (err == ERR_NONE)
        err = partition_read(p, fetch->fetch_offset, fetch->last_fetched_epoch, READ_TO_LOG_END, -1,
                             false, &read);
    if (err != ERR_NONE || read.diverging || read.high_watermark != reader->high_watermark ||
        read.log_start_offset != reader->log_start_offset)
        return false;
    if (fetch->replica < 0)
        return fetch->fetch_offset >= p->high_watermark;
    return MAX(fetch->fetch_offset, fetch->sent_offset) == log_end_offset(p->log) &&
           is_noted_in_sync(p, fetch);
}

struct partition_marks partition_marks(const struct partition *p)
{
    return (struct partition_marks){.leader_epoch = p->state.leader_epoch,
                                    .partition_epoch = p->state.partition_epoch,
                                    .log_start_offset = partition_start_offset(p),
                                    .high_watermark = p->high_watermark,
                                    .log_end_offset = log_end_offset(p->log)};
}

/* --- Facts --- */

/* The watermark falls only in a cut. Only a leader has a proposal, and only a follower compares.
 * No metadata and no peer can make this false. */
bool partition_invariant(const struct partition *p)
{
    bool fits_role = p->role == PARTITION_LEADER ? p->compare.step == COMPARE_DONE : !p->proposed;
    return fits_role && p->high_watermark >= p->raised_watermark && isr_invariant(p) &&
           log_invariant(p->log, MAX(p->high_watermark, p->epoch_start_offset));
}

bool partition_is_under_min_isr(const struct partition *p)
{
    return p->state.isr_count < MIN(p->config.min_insync_replicas, p->state.replicas_count);
}

bool partition_is_at_min_isr(const struct partition *p)
{
    return p->state.isr_count == MIN(p->config.min_insync_replicas, p->state.replicas_count);
}

int64_t partition_durable_end_offset(const struct partition *p)
{
    if (p->config.write_caching || MUTANT(MUTANT_COUNT_UNSYNCED))
        return log_end_offset(p->log);
    return log_flushed_end_offset(p->log);
}

bool partition_watermark_is_known(const struct partition *p)
{
    return p->role != PARTITION_LEADER || p->high_watermark >= p->epoch_start_offset;
}

enum partition_role partition_role(const struct partition *p)
{
    return p->role;
}

int32_t partition_leader(const struct partition *p)
{
    return p->state.leader;
}

int32_t partition_leader_epoch(const struct partition *p)
{
    return p->state.leader_epoch;
}

int64_t partition_high_watermark(const struct partition *p)
{
    return p->high_watermark;
}

struct log *partition_log(struct partition *p)
{
    return p->log;
}
