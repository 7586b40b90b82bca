/* See sender.h. */
#include "replication/partition/sender.h"

#include "proto/base/mutant.h"

static void bytes_set(struct sender *s, struct sender_part *p, int64_t bytes)
{
    s->bytes += bytes - p->bytes;
    p->bytes = bytes;
}

/* The bytes above `offset`, if all records on their way had the same size. */
static int64_t bytes_above(const struct sender_part *p, int64_t offset)
{
    if (offset == p->offset)
        return 0;
    double part = (double)(p->offset - offset) / (double)(p->offset - p->durable_offset);
    return MAX((int64_t)(part * (double)p->bytes), (int64_t)1);
}

void sender_told(struct sender *s, struct sender_part *p, enum stream_wish wish,
                 int64_t fetch_offset, int32_t last_fetched_epoch)
{
    bool goes_on = wish == STREAM_GOES_ON || MUTANT(MUTANT_STREAM_NEVER_RESTARTS);
    if (goes_on && p->streams && fetch_offset >= p->durable_offset && fetch_offset <= p->offset) {
        bytes_set(s, p, bytes_above(p, fetch_offset));
        p->durable_offset = fetch_offset;
        return;
    }
    /* If the follower expects other records than these, it will notice, and begin again. */
    sender_forget(s, p);
    *p = (struct sender_part){.offset = fetch_offset,
                              .epoch = last_fetched_epoch,
                              .streams = wish != STREAM_NONE && fetch_offset >= 0,
                              .durable_offset = fetch_offset};
}

bool sender_may_send(const struct sender *s, const struct sender_part *p)
{
    return p->bytes == 0 || (p->streams && s->bytes < s->window_bytes);
}

void sender_sent(struct sender *s, struct sender_part *p, int64_t bytes, struct read_end end)
{
    bytes_set(s, p, p->bytes + bytes);
    p->streams = p->streams && end.offset > p->offset;
    if (p->streams) {
        p->offset = end.offset;
        p->epoch = end.epoch;
    }
}

void sender_forget(struct sender *s, struct sender_part *p)
{
    bytes_set(s, p, 0);
}
