/* Follows replication/log/cleanup/retention.c, by the clock of this machine. */
#include "broker/features/backup/expiry.h"

#include <inttypes.h>
#include <stdio.h>

#include "coord/image/topic_name.h"
#include "proto/base/clock.h"

int64_t expiry_limit_ms(const struct point_log *log, const struct config *c)
{
    int64_t ms = log->has_retention ? log->retention_ms : config_unbounded(c, CONFIG_RETENTION_MS);
    return ms < 0 || slice_equal(slice_from_text(log->topic), QUEUES_TOPIC) ? INT64_MIN
                                                                            : clock_wall_ms() - ms;
}

void expiry_see_head(struct expiry *e, const struct point_log *log, struct stored_entries objects)
{
    int64_t offset = log->start_offset;
    FOR_EACH (o, objects.list.items, objects.list.count) {
        if (o->level > 0 || o->end_offset <= offset || o->end_offset > log->end_offset)
            continue;
        e->records += o->end_offset - offset;
        offset = o->end_offset;
        e->met_younger = e->met_younger || o->newest_ms >= e->limit_ms;
        expiry_end_segment(e);
    }
}

/* Records without a timestamp are as old as their file. */
void expiry_see_batch(struct expiry *e, const struct batch_header *h)
{
    e->records += batch_is_control(h) ? 0 : h->records_count;
    e->met_younger = e->met_younger || (h->max_timestamp >= 0 ? h->max_timestamp >= e->limit_ms
                                                              : h->records_count > 0);
}

void expiry_end_segment(struct expiry *e)
{
    if (!e->met_younger)
        e->expired = e->records;
}

void expiry_tell(const char *topic, int64_t expired, int64_t records, const char *way_out)
{
    if (expired > 0)
        fprintf(stderr,
                "millrace: %" PRId64 " of the %" PRId64 " records of %s are older than its "
                "retention.ms, and will be deleted at once. To keep them, restore with %s\n",
                expired, records, topic, way_out);
}
