/* Finds what a read would have to wait for, and loads it. */
#include "replication/replicas/reads/cold_reads.h"

#include <stdlib.h>
#include <unistd.h>

#include "proto/base/clock.h"
#include "replication/log/files/page_cache.h"
#include "replication/replicas/replicas_internal.h"

constexpr int64_t AROUND_BYTES = (int64_t)64 << 10; /* of a miss; the search reads on nearby */
/* Larger ranges are read one after the other, with the kernel's own read-ahead. All at once, they
 * would fill the disk's queue, and the producers' syncs would wait behind them. */
constexpr int AHEAD_BYTES_MAX = 128 << 10;
constexpr int WAITING_MS = 10000;

struct cold_read {
    struct replica *r; /* with a reference */
    struct page_miss miss;
    struct log_read read; /* its range may be empty */
    bool polled;
};

struct cold_reads {
    VEC(struct cold_read) reads;
    int64_t bytes;
};

static void read_release(const struct cold_read *c)
{
    if (c->miss.happened)
        close(c->miss.fd);
    if (c->read.range.size > 0)
        c->read.range.release(c->read.range.owner);
}

static bool range_is_cached(const struct file_range *range)
{
    return range->size == 0 || range->bytes != nullptr ||
           page_cache_has(range->fd, range->position, range->size);
}

/* Takes over the read's files. */
static void note(struct cold_reads **cold, struct cold_read c)
{
    if (c.polled && atomic_exchange(&ENTRY(c.r)->loading_pages, true)) {
        read_release(&c);
        return;
    }
    if (*cold == nullptr)
        *cold = mem_zalloc(sizeof(**cold));
    atomic_fetch_add(&ENTRY(c.r)->refs, 1);
    (*cold)->bytes += c.read.range.size;
    vec_push(&(*cold)->reads, c);
}

enum error_code cold_reads_try(struct cold_reads **cold, struct replica *r,
                               const struct replica_read *in, struct cold_terms terms,
                               struct partition_read *out, int32_t *better, bool *is_cold)
{
    struct page_miss miss;
    int64_t waiting_until_ms = atomic_load(&ENTRY(r)->reads_wait_until_ms);
    *is_cold = false;
    if (waiting_until_ms != 0 && clock_monotonic_ms() < waiting_until_ms)
        return replica_read(r, in, out, better);
    page_cache_only_begin(&miss);
    enum error_code err = replica_read(r, in, out, better);
    page_cache_only_end();
    bool is_new = terms.is_new && out->log.unchecked_size == 0;
    if (!miss.happened && (err != ERR_NONE || is_new || range_is_cached(&out->log.range)))
        return err;
    note(cold, (struct cold_read){r, miss, out->log, terms.polls});
    out->log = (struct log_read){.first_offset = in->offset, .range = {.fd = -1}};
    *is_cold = true;
    return ERR_NONE;
}

int64_t cold_reads_bytes(const struct cold_reads *cold)
{
    return cold != nullptr ? cold->bytes : 0;
}

int cold_reads_dir(const struct cold_reads *cold)
{
    int dir = replica_dir(cold->reads.items[0].r);
    FOR_EACH (c, cold->reads.items, (ptrdiff_t)cold->reads.count)
        if (replica_dir(c->r) != dir)
            return -1;
    return dir;
}

static void read_span(const struct cold_read *c, void (*act)(int fd, int64_t from, int64_t size))
{
    const struct file_range *range = &c->read.range;
    if (c->miss.happened)
        act(c->miss.fd, MAX(c->miss.position - AROUND_BYTES, (int64_t)0),
            c->miss.size + 2 * AROUND_BYTES);
    if (range->size > 0)
        act(range->fd, range->position, range->size + AROUND_BYTES);
}

static void read_load(struct cold_read *c)
{
    const struct file_range *range = &c->read.range;
    struct disk *disk = &replica_log_dir(ENTRY(c->r))->disk;
    struct pieces_turn turn;
    bool catches_up = c->polled && range->size > AHEAD_BYTES_MAX;
    if (catches_up)
        pieces_turn_begin(disk, &turn);
    read_span(c, page_cache_load);
    if (catches_up)
        pieces_turn_end(disk, &turn, 0);
    if (!range_is_cached(range) ||
        (c->miss.happened && !page_cache_has(c->miss.fd, c->miss.position, c->miss.size)))
        atomic_store(&ENTRY(c->r)->reads_wait_until_ms, clock_monotonic_ms() + WAITING_MS);
    if (range->size <= AHEAD_BYTES_MAX) /* for the next fetch */
        page_cache_ask(range->fd, range->position + range->size, range->size);
    read_release(c);
    if (c->polled)
        atomic_store(&ENTRY(c->r)->loading_pages, false);
    replica_unref(c->r);
}

void cold_reads_load(struct cold_reads *cold)
{
    if (cold == nullptr)
        return;
    FOR_EACH (c, cold->reads.items, (ptrdiff_t)cold->reads.count)
        if (c->read.range.size <= AHEAD_BYTES_MAX)
            read_span(c, page_cache_ask); /* the disks work on all of them at once */
    FOR_EACH (c, cold->reads.items, (ptrdiff_t)cold->reads.count)
        read_load(c);
    vec_deinit(&cold->reads);
    free(cold);
}
