/* Lets several answers share one range of a file. */
#include "broker/features/queues/kept_read.h"

#include <stdatomic.h>

constexpr int KEPT_MS = 100;

struct shared_range {
    atomic_int refs;
    struct file_range range;
};

static void shared_release(void *owner)
{
    struct shared_range *s = owner;
    if (atomic_fetch_sub(&s->refs, 1) > 1)
        return;
    s->range.release(s->range.owner);
    free(s);
}

static struct file_range shared_ref(struct file_range range)
{
    atomic_fetch_add(&((struct shared_range *)range.owner)->refs, 1);
    return range;
}

void kept_read_drop(struct kept_read *k)
{
    if (k->until_ms != 0)
        shared_release(k->range.owner);
    k->until_ms = 0;
}

void kept_read_put(struct kept_read *k, struct file_range *range, int64_t position,
                   const struct share_batch *first, int64_t now_ms)
{
    if (k->until_ms == 0 || range->owner != k->range.owner) {
        struct shared_range *s = mem_alloc(sizeof(*s));
        *s = (struct shared_range){1, *range};
        range->owner = s;
        range->release = shared_release;
        kept_read_drop(k);
        k->range = shared_ref(*range);
        k->until_ms = now_ms + KEPT_MS;
    }
    k->range.size -= (int32_t)(position - k->range.position);
    k->range.position = position;
    k->first = *first;
}

bool kept_read_find(const struct kept_read *k, int64_t offset, int32_t bytes_max,
                    struct file_range *out)
{
    if (k->until_ms == 0 || offset < k->first.first_offset || offset > k->first.end_offset ||
        k->range.size > bytes_max)
        return false;
    *out = shared_ref(k->range);
    return true;
}
