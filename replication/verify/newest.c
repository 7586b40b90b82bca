/* The newest value of each key, as checksums. */
#include "replication/verify/newest.h"

#include <errno.h>

#include "replication/log/cleanup/compact_filter.h"

/* A key has a record and one and a half slots. */
#define KEY_BYTES (sizeof(struct newest_record) + sizeof(struct offset_map_slot) * 3 / 2)

void newest_init(struct newest *n, const uint64_t secret[2], int64_t from, int64_t bound,
                 size_t bytes_max)
{
    *n = (struct newest){
        .secret = {secret[0], secret[1]}, .from = from, .full_at = bound, .bound = bound};
    n->keys_max = MAX(MIN(bytes_max / KEY_BYTES, (size_t)(bound - from)), (size_t)1);
    offset_map_init(&n->map, n->keys_max * 3 / 2 + 1);
    vec_reserve(&n->records, n->keys_max);
}

void newest_deinit(struct newest *n)
{
    offset_map_deinit(&n->map);
    vec_deinit(&n->records);
    buffer_deinit(&n->scratch);
}

/* It covers what compaction leaves as it is. */
static uint64_t record_checksum(const struct newest *n, const struct batch_header *h,
                                const struct record *r)
{
    int64_t numbers[] = {h->base_offset + r->offset_delta, h->leader_epoch, record_timestamp(h, r)};
    uint64_t hash[2];
    offset_map_hash(n->secret, slice_of(numbers, sizeof(numbers)), hash);
    offset_map_hash(hash, r->key, hash);
    offset_map_hash(hash, r->value, hash);
    offset_map_hash(hash, r->headers, hash);
    return hash[0] | 1;
}

static void note(struct newest *n, const struct batch_header *h, const struct record *r)
{
    int64_t offset = h->base_offset + r->offset_delta;
    if (slice_is_null(r->key) || offset < n->from || offset >= n->bound)
        return;
    int64_t known = offset_map_find(&n->map, r->key);
    if (known >= 0)
        n->records.items[known].checksum = 0;
    if (offset >= n->full_at || slice_is_null(r->value))
        return;
    if (known < 0 && n->records.count == n->keys_max) {
        n->full_at = offset;
        return;
    }
    if (known < 0) {
        known = (int64_t)n->records.count++;
        offset_map_put(&n->map, r->key, known);
    }
    n->records.items[known] = (struct newest_record){offset, record_checksum(n, h, r)};
}

int newest_visit(void *arg, struct slice batch, const struct batch_header *h, bool aborted)
{
    struct newest *n = arg;
    struct slice body;
    struct record r;
    int found;
    if (aborted || batch_is_control(h))
        return 0;
    if (batch_body(batch, h, COMPACT_INFLATED_MAX, &n->scratch, &body) != 0)
        return -EBADMSG;
    struct record_iter it = record_iter(body);
    while ((found = record_next(&it, &r)) > 0)
        note(n, h, &r);
    return found;
}

uint64_t newest_checksum(const struct newest *n, int64_t from, int64_t to)
{
    uint64_t sum = 0;
    FOR_EACH (r, n->records.items, (ptrdiff_t)n->records.count)
        if (r->offset >= from && r->offset < to)
            sum += r->checksum;
    return sum;
}
