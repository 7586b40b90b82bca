/* The partition, as a list of batches. */
#include "tests/sim/shares/world.h"

constexpr int BATCH_RECORDS_MAX = 12;

void log_produce(struct world *w)
{
    int64_t wall_ms = world_time(w).wall_ms, count = 1 + draw(w, BATCH_RECORDS_MAX);
    struct model_batch b = {w->log_end, w->log_end + count, .skipped = draw(w, 8) == 0};
    if (b.end_offset > OFFSETS_MAX)
        return;
    for (int64_t offset = b.first_offset; offset < b.end_offset; offset++) {
        struct fate *f = &w->fates[offset];
        *f = (struct fate){.exists = !b.skipped, .deliveries = -1, .may_finish = b.skipped};
        f->key = (uint64_t)draw(w, 9);
        f->timestamp_ms = wall_ms + (draw(w, 20) == 0 ? draw(w, 8000) - 4000 : 0);
        f->due_ms = draw(w, 3) == 0 ? wall_ms + draw(w, 9000) - 1000 : -draw(w, 2);
    }
    vec_push(&w->batches, b);
    w->log_end = b.end_offset;
    say(w, "produced %ld..%ld%s", (long)b.first_offset, (long)b.end_offset - 1,
        b.skipped ? ", aborted" : "");
}

/* The last batch always stays. */
void log_compact(struct world *w)
{
    if (w->batches.count < 2)
        return;
    size_t back = (size_t)draw(w, (int64_t)MIN(w->batches.count - 1, (size_t)10));
    struct model_batch *b = &w->batches.items[w->batches.count - 2 - back];
    b->removed = b->removed || draw(w, 2) == 0;
    for (int64_t offset = b->first_offset; offset < b->end_offset; offset++) {
        if (!b->removed && draw(w, 2) == 0)
            continue;
        w->fates[offset].exists = false;
        w->fates[offset].may_finish = true;
    }
    say(w, "compacted %ld..%ld%s", (long)b->first_offset, (long)b->end_offset - 1,
        b->removed ? ", wholly" : "");
}

void log_delete(struct world *w)
{
    int64_t from = w->started ? MAX(w->log_start, w->sp.start_offset) : w->log_start;
    int64_t more = draw(w, 10), start = MIN(from + more, w->log_end);
    for (; w->log_start < start; w->log_start++) {
        w->fates[w->log_start].exists = false;
        w->fates[w->log_start].may_finish = true;
        w->counters[COUNT_deleted_held] += w->fates[w->log_start].holder != 0;
    }
    FOR_EACH (b, w->batches.items, w->batches.count)
        w->counters[COUNT_deleted_in_batch] += b->first_offset < start && start < b->end_offset;
    say(w, "the log starts at %ld", (long)w->log_start);
}
