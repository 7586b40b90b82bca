/*
 * Closes the hole between a head's end and the local start. It appears when the metadata was
 * restored from an earlier time than the logs. The missing objects are then still in the store, and
 * their keys say all that their entries need. Only those of earlier generations are taken: nothing
 * else deletes them.
 */
#include <errno.h>

#include "proto/base/logging.h"
#include "replication/tier/job_internal.h"

constexpr int KNOWN_MAX = 4096;

struct found {
    VEC(struct tier_entry) objects; /* the lowest ones */
};

/* By offset. Of two at one offset, the later leader's was committed. */
static int by_offset(const void *a, const void *b)
{
    const struct tier_entry *x = a, *y = b;
    const int64_t order[] = {x->base_offset - y->base_offset, y->generation - x->generation,
                             y->epoch - x->epoch, y->version - x->version,
                             y->end_offset - x->end_offset};
    FOR_EACH (difference, order, ARRAY_COUNT(order))
        if (*difference != 0)
            return *difference < 0 ? -1 : 1;
    return 0;
}

static int list_all(struct job *job, int64_t local_start, int64_t high_watermark, struct found *out)
{
    struct store_call call = {0};
    int err;
    tier_folder_key(&job->place, call.key);
    do {
        vec_clear(&call.keys);
        err = job_call(job->hands, STORE_LIST, &call, job->outcome);
        FOR_EACH (key, call.keys.items, call.keys.count) {
            struct tier_entry e;
            if (tier_key_parse(&job->place, key->text, &e) && e.level == 0 && !e.compacted &&
                key->size == e.bytes + e.index_size && e.generation < job->options->generation &&
                e.version >= job->head.life && e.base_offset >= job->head.end_offset &&
                e.base_offset < local_start && e.end_offset <= high_watermark)
                vec_push(&out->objects, e);
        }
        vec_sort(&out->objects, by_offset);
        out->objects.count = MIN(out->objects.count, (size_t)KNOWN_MAX);
    } while (err == 0 && call.more.size > 0);
    store_call_deinit(&call);
    return err;
}

/* Whether the hole goes on well after object i. An upload that was given up may end elsewhere. */
static bool is_followed(const struct found *found, size_t i, int64_t local_start)
{
    int64_t end = found->objects.items[i].end_offset;
    for (size_t k = i + 1; k < found->objects.count && end < local_start; k++)
        if (found->objects.items[k].base_offset >= end)
            return found->objects.items[k].base_offset == end;
    return end >= local_start;
}

static void note_lost(const struct job *job, int64_t from, int64_t end)
{
    if (from < end)
        LOG_ERROR("records are neither in the store nor on the leader's disk",
                  "topic=" SLICE_FMT " partition=%d offset=%lld end=%lld next=\"consumers go on "
                  "after them\"",
                  SLICE_ARG(job->r->topic), job->r->index, (long long)from, (long long)end);
}

int adopt_run(struct job *job, int64_t local_start, int64_t high_watermark)
{
    struct found found = {0};
    struct buffer entries = {0};
    int64_t end = job->head.end_offset;
    bool begun = job->head.start_offset < end;
    /* A new leader's watermark may be too low yet for an object that reaches into its log. */
    mutex_lock(&job->r->lock);
    const struct partition *p = job_partition(job);
    int err = p != nullptr && partition_watermark_is_known(p) ? 0 : -ESTALE;
    mutex_unlock(&job->r->lock);
    if (err == 0)
        err = list_all(job, local_start, high_watermark, &found);
    for (size_t i = 0; err == 0 && i < found.objects.count; i++) {
        const struct tier_entry *e = &found.objects.items[i];
        bool last = i + 1 == found.objects.count || e[1].base_offset != e->base_offset;
        if (e->base_offset < end || (!last && !is_followed(&found, i, local_start)))
            continue;
        if (begun || entries.size > 0)
            note_lost(job, end, e->base_offset);
        tier_entry_append(&entries, e);
        end = e->end_offset;
        if (tier_entries_count(buffer_slice(&entries)) == job->options->fanout)
            break;
    }
    if (err == 0 && entries.size == 0) {
        if (begun)
            note_lost(job, end, local_start);
        end = local_start;
    }
    if (err == 0)
        err = job_append(job, buffer_slice(&entries), end);
    buffer_deinit(&entries);
    vec_deinit(&found.objects);
    return err;
}
