/* Reads of one replica, each under its lock. */
#include "replication/replicas/reads/reads.h"

#include "proto/base/clock.h"
#include "replication/log/files/page_cache.h"
#include "replication/log/log_doubt.h"
#include "replication/partition/partition_tier.h"
#include "replication/replicas/replicas_internal.h"
#include "replication/tier/reader.h"

/* --- Requests of clients and followers --- */

static enum error_code check_role(struct replica *r, int32_t current_leader_epoch, bool any_role)
    HOLDS(r->lock)
{
    const struct partition *p = r->partition;
    if (p == nullptr)
        return state_is_removed(ENTRY(r)->state) ? ERR_NOT_LEADER_OR_FOLLOWER
                                                 : ERR_KAFKA_STORAGE_ERROR;
    return any_role ? partition_check_readable(p, current_leader_epoch)
                    : partition_check_leader(p, current_leader_epoch);
}

/* Has the scrubber look at what a read has met. Clients do not repeat a request after
 * ERR_CORRUPT_MESSAGE, but another replica may lead in a moment. */
static enum error_code after_read(struct replica *r, enum error_code err) HOLDS(r->lock)
{
    if (r->partition != nullptr && log_take_suspicion(partition_log(r->partition)))
        atomic_store(&ENTRY(r)->owner->scrub_now, true);
    return err == ERR_CORRUPT_MESSAGE ? ERR_KAFKA_STORAGE_ERROR : err;
}

/* Returns the broker from which the consumer should read instead, or -1. */
static int32_t better_of(const struct partition *p, const struct replica_read *in)
{
    if (in->near_count == 0 || partition_role(p) != PARTITION_LEADER)
        return -1;
    int32_t best = partition_preferred_replica(p, in->offset, in->near, in->near_count);
    return best != partition_leader(p) ? best : -1;
}

static enum error_code read_locked(struct replica *r, const struct replica_read *in,
                                   struct partition_read *out, int32_t *better) HOLDS(r->lock)
{
    struct partition *p = r->partition;
    enum error_code err = check_role(r, in->current_leader_epoch, in->any_role);
    if (err != ERR_NONE)
        return err;
    /* No request can wait for a failing replica, so a Fetch that finds nothing would spin. */
    if (ENTRY(r)->state == REPLICA_FAILING ||
        (in->aborted != nullptr && log_is_doubted(partition_log(p))))
        return ERR_KAFKA_STORAGE_ERROR;
    *better = better_of(p, in);
    int32_t bytes_max = *better >= 0 ? -1 : in->bytes_max;
    struct log_read_limits limits = {.bytes_max = bytes_max,
                                     .at_least_one = in->at_least_one,
                                     .from_memory = in->from_memory,
                                     .tells_end = in->tells_end};
    if (in->reading_since_ms > 0 && bytes_max >= 0)
        limits.new_since_ms = MAX(in->reading_since_ms, clock_wall_ms() - PAGES_TRUSTED_MS);
    err = partition_read_within(p, in->offset, in->last_fetched_epoch, in->upto, limits, out);
    if (err == ERR_OFFSET_MOVED_TO_TIERED_STORAGE && in->upto != READ_TO_LOG_END) {
        struct tier_wish wish = {in->offset,       in->upto,    bytes_max,
                                 in->at_least_one, in->aborted, in->arg};
        out->tier_loads = ENTRY(r)->tier_loads;
        return tier_read(ENTRY(r)->owner->tier, p, &wish, out);
    }
    if (err == ERR_NONE && in->aborted != nullptr && out->log.range.size > 0)
        log_each_aborted(partition_log(p), in->offset, log_read_end_offset(&out->log), in->aborted,
                         in->arg);
    return err;
}

enum error_code replica_read(struct replica *r, const struct replica_read *in,
                             struct partition_read *out, int32_t *better)
{
    *better = -1;
    mutex_lock(&r->lock);
    enum error_code err = after_read(r, read_locked(r, in, out, better));
    mutex_unlock(&r->lock);
    return err;
}

enum error_code replica_list_offset(struct replica *r, int32_t current_leader_epoch,
                                    int64_t timestamp, enum partition_read_upto upto,
                                    struct replica_offset *out)
{
    *out = (struct replica_offset){.offset = -1, .timestamp = -1, .leader_epoch = -1};
    mutex_lock(&r->lock);
    enum error_code err = check_role(r, current_leader_epoch, false);
    bool by_time = timestamp >= 0 || timestamp == -3;
    if (err == ERR_NONE && by_time && log_is_doubted(partition_log(r->partition)))
        err = ERR_KAFKA_STORAGE_ERROR;
    if (err == ERR_NONE) {
        struct tier_offset found;
        err = tier_list_offset(ENTRY(r)->owner->tier, r->partition, timestamp, upto, &found);
        *out = (struct replica_offset){found.offset, found.timestamp, found.leader_epoch,
                                       found.pending, ENTRY(r)->tier_loads};
    }
    err = after_read(r, err);
    mutex_unlock(&r->lock);
    return err;
}

int64_t replica_time_at(struct replica *r, int64_t offset)
{
    int64_t time = -1;
    mutex_lock(&r->lock);
    if (check_role(r, -1, false) == ERR_NONE)
        time = tier_time_at(ENTRY(r)->owner->tier, r->partition, offset);
    mutex_unlock(&r->lock);
    return time;
}

int64_t replica_waiting_since(struct replica *r, int64_t offset)
{
    int64_t time = -1;
    mutex_lock(&r->lock);
    struct partition *p = r->partition;
    if (check_role(r, -1, false) == ERR_NONE)
        time = MAX(offset, partition_start_offset(p)) < log_start_offset(partition_log(p))
                   ? tier_time_at(ENTRY(r)->owner->tier, p, offset)
                   : log_waiting_since(partition_log(p), offset, partition_high_watermark(p));
    mutex_unlock(&r->lock);
    return time;
}

enum error_code replica_epoch_end(struct replica *r, int32_t current_leader_epoch, int32_t asked,
                                  int32_t *epoch, int64_t *end_offset)
{
    mutex_lock(&r->lock);
    enum error_code err = check_role(r, current_leader_epoch, false);
    if (err == ERR_NONE)
        err = tier_end_of_epoch(r->partition, asked, epoch, end_offset);
    mutex_unlock(&r->lock);
    return err;
}

enum error_code replica_each_producer(struct replica *r,
                                      void (*each)(void *arg, const struct log_producer *p),
                                      void *arg)
{
    mutex_lock(&r->lock);
    bool online = r->partition != nullptr;
    if (online)
        log_each_producer(partition_log(r->partition), each, arg);
    mutex_unlock(&r->lock);
    return online ? ERR_NONE : ERR_KAFKA_STORAGE_ERROR;
}

void replica_mark_truncating(struct replica *r, bool truncating)
{
    atomic_store(&ENTRY(r)->truncating, truncating);
}

static bool replica_is_truncating(const struct replica *r)
{
    return atomic_load(&ENTRY(r)->truncating);
}

struct replica *replicas_find_usable(struct replicas *rs, struct uuid topic_id, int32_t index)
{
    struct replica *r = replicas_find(rs, topic_id, index);
    if (r == nullptr || !replica_is_truncating(r))
        return r;
    replica_unref(r);
    return nullptr;
}

bool replica_fetch_position(struct replica *r, int32_t leader, struct fetcher_position *out)
{
    if (replica_is_truncating(r))
        return false;
    mutex_lock(&r->lock);
    struct partition *p = r->partition;
    bool follows =
        p != nullptr && partition_leader(p) == leader && partition_durable_position(p, out);
    mutex_unlock(&r->lock);
    return follows;
}

enum error_code replica_ask(struct replica *r, replica_check *check, void *arg)
{
    if (r == nullptr)
        return ERR_NOT_LEADER_OR_FOLLOWER;
    mutex_lock(&r->lock);
    enum error_code err =
        r->partition != nullptr ? check(arg, r->partition) : ERR_KAFKA_STORAGE_ERROR;
    mutex_unlock(&r->lock);
    return err;
}
