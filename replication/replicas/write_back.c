/* See write_back.h. */
#include "replication/replicas/write_back.h"

#include <unistd.h>

#include "proto/base/clock.h"
#include "proto/base/ids.h"
#include "replication/log/log_parts.h"
#include "replication/partition/partition_internal.h"
#include "replication/replicas/replicas_internal.h"

constexpr int TINY_BYTES =
    8 << 10; /* a quiet partition need not wait for those with much to copy */
constexpr int LOOK_US = 250;
constexpr int SMALL_BYTES = 64 << 10; /* so much is not worth an operation before the flush */
constexpr int CACHED_BYTES = 1 << 20;
constexpr int CACHED_MS = 10000;     /* Linux waits 30 s, and then writes all files together */
constexpr int TURN_BYTES = 16 << 20; /* then the next replica has its turn */

struct unwritten {
    struct segment *first; /* NULL: none */
    int64_t position;      /* in that segment */
    int64_t bytes;         /* in all */
};

static struct unwritten unwritten_of(const struct replica_entry *e)
{
    const struct log *log = partition_log(e->base.partition);
    int64_t flushed = log_flushed_end_offset(log);
    struct unwritten u = {0};
    if (flushed >= log_end_offset(log))
        return u;
    struct log_segments rest = log_segments_from(log, flushed);
    for (size_t i = 0; i < rest.count; i++) {
        struct segment *seg = rest.items[i];
        int64_t position = MAX(seg->flushed_size, seg->written_size);
        if (u.first == nullptr && position < seg->size)
            u = (struct unwritten){seg, position, 0};
        u.bytes += MAX(seg->size - position, (int64_t)0);
    }
    return u;
}

static bool is_out_of_sync(const struct replica_entry *e)
{
    const struct partition *p = e->base.partition;
    return p->role == PARTITION_FOLLOWER &&
           !ids_contain(p->state.isr, p->state.isr_count, e->owner->options.node_id);
}

static bool catches_up(const struct replica_entry *e)
{
    return !e->write_caching && is_out_of_sync(e) && !e->write_back.catch_up.hurries;
}

static bool may_write(const struct replica_entry *e)
{
    return e->base.partition != nullptr && e->state == REPLICA_ONLINE &&
           atomic_load(&replica_log_dir(e)->disk.pieces.on);
}

/* Writes out a part of what is unwritten, without the lock. Returns its size. If the file
 * cannot be opened, that part is left to the flush. */
static int64_t write_some(struct replica_entry *e, struct unwritten u) HOLDS(e->base.lock)
{
    struct segment *seg = u.first;
    int64_t size = MIN(seg->size - u.position, (int64_t)DISK_BUDGET_WRITE_BYTES_MAX);
    seg->written_size = u.position + size;
    if (segment_keep_open(seg) != 0)
        return size;
    segment_ref(seg);
    mutex_unlock(&e->base.lock);
    fs_write_out(seg->fs, seg->log.file, u.position, size);
    segment_unpin(seg);
    mutex_lock(&e->base.lock);
    return size;
}

/* Also if nothing is left to flush, because the fetcher waits for the flush's end. */
static void flush_now(struct replica_entry *e)
{
    loan_await_shown(e);
    bool owed = e->write_back.owes_flush && state_is_open(e->state);
    e->write_back.queued = e->write_back.owes_flush = false;
    if (!owed)
        return;
    for (struct unwritten u; (u = unwritten_of(e)).first != nullptr && u.bytes <= SMALL_BYTES;)
        u.first->written_size = u.first->size; /* that is left to the flush */
    flush_queue(e);
}

static bool is_flushing_below(const struct replica_entry *e, int64_t offset)
{
    return may_write(e) && e->flush == FLUSH_RUNNING &&
           log_flushed_end_offset(partition_log(e->base.partition)) < offset;
}

/* The small flushes of many partitions make a piece together. This waits for the last of them. */
static void flush_in_turn(struct replica_entry *e) HOLDS(e->base.lock)
{
    static thread_local int64_t bytes, piece_bytes; /* each log folder has one such thread */
    struct disk *disk = &replica_log_dir(e)->disk;
    struct pieces_turn turn;
    bytes += may_write(e) && e->write_back.owes_flush ? MIN(unwritten_of(e).bytes, SMALL_BYTES) : 0;
    if (bytes < MAX(piece_bytes, DISK_BUDGET_WRITE_BYTES_MIN)) {
        flush_now(e);
        return;
    }
    mutex_unlock(&e->base.lock);
    pieces_turn_begin(disk, &turn);
    mutex_lock(&e->base.lock);
    flush_now(e);
    int64_t end_offset = may_write(e) ? log_end_offset(partition_log(e->base.partition)) : 0;
    while (is_flushing_below(e, end_offset)) {
        mutex_unlock(&e->base.lock);
        usleep(LOOK_US);
        mutex_lock(&e->base.lock);
    }
    pieces_turn_end(disk, &turn, bytes);
    piece_bytes = turn.write_bytes;
    bytes = 0;
}

static void queue(struct replica_entry *e);

static void cached_look(struct replica_entry *e)
{
    if (!e->write_back.queued && may_write(e) && unwritten_of(e).bytes >= CACHED_BYTES)
        queue(e);
}

static void write_back_run(void *entry)
{
    struct replica_entry *e = entry;
    mutex_lock(&e->base.lock);
    e->write_back.written_ms = clock_monotonic_ms();
    for (int64_t done = 0; done < TURN_BYTES && may_write(e);) {
        struct unwritten u = unwritten_of(e);
        int64_t least = !e->write_caching ? SMALL_BYTES : done > 0 ? CACHED_BYTES : 0;
        if (u.bytes <= least || !(e->write_caching || catches_up(e)))
            break;
        done += write_some(e, u);
    }
    flush_in_turn(e);
    if (e->write_caching)
        cached_look(e);
    mutex_unlock(&e->base.lock);
    replica_unref(&e->base);
}

static void queue(struct replica_entry *e)
{
    if (e->write_back.queued)
        return;
    e->write_back.queued = true;
    atomic_fetch_add(&e->refs, 1); /* the queue's reference */
    work_queue_add(replica_log_dir(e)->write_backs, write_back_run, e);
}

void write_back_fetched(struct replica_entry *e, int64_t leader_watermark)
{
    if (!is_out_of_sync(e)) {
        e->write_back.catch_up.since_us = 0;
        return;
    }
    const struct log *log = partition_log(e->base.partition);
    struct disk_budget_follower now = {log_flushed_end_offset(log), log_end_offset(log),
                                       leader_watermark};
    disk_budget_catch_up_note(&e->write_back.catch_up, now, clock_monotonic_us());
}

bool write_back_defers(struct replica_entry *e)
{
    if (e->base.partition == nullptr || !catches_up(e) || !may_write(e))
        return false;
    /* What is being written out counts as written, and a flush would give it to the disk at
     * once. */
    if (!e->write_back.queued && unwritten_of(e).bytes <= TINY_BYTES)
        return false;
    e->write_back.owes_flush = true;
    queue(e);
    return true;
}

bool write_back_has_written(const struct log *log)
{
    const struct segment *active = log_active_segment(log);
    return active->written_size - active->flushed_size > SMALL_BYTES;
}

/* Most appends are too small to be worth a look. */
void write_back_appended(struct replica_entry *e)
{
    const struct segment *active = log_active_segment(partition_log(e->base.partition));
    int32_t step = (int32_t)(active->size / SMALL_BYTES);
    if (step != e->write_back.step)
        cached_look(e);
    e->write_back.step = step;
}

bool write_back_tick(struct replica_entry *e, int64_t now_ms)
{
    if (!may_write(e) || unwritten_of(e).bytes <= SMALL_BYTES)
        return false;
    if (now_ms - MAX(e->write_back.written_ms, e->flushed_ms) >= CACHED_MS)
        queue(e);
    return true;
}
