/* A compacted partition: which records may be missing, in an answer and in the store. */
#include "tests/sim/tier/world.h"

static int64_t truth_end(const struct world *w)
{
    return (int64_t)w->truth.count;
}

static int32_t number_of(struct slice bytes)
{
    int32_t number = -1;
    if (bytes.size == sizeof(number))
        memcpy(&number, bytes.data, sizeof(number));
    return number;
}

void keys_append(struct world *w, struct batch_builder *b, int64_t timestamp)
{
    /* A few keys change all the time, for a while. The others hardly ever do. */
    int32_t key = draw(w, 16) == 0 ? draw(w, KEYS) : (int32_t)(w->now_ms / 450 + draw(w, 6)) % KEYS;
    batch_builder_append(b, timestamp, MAP_KEY(key),
                         draw(w, 4) == 0 ? SLICE_NULL : MAP_KEY(w->sequence), SLICE(""), 0);
}

static struct record_iter records_of(struct slice batch)
{
    return record_iter(slice_of(batch.data + BATCH_HEADER_SIZE, batch.size - BATCH_HEADER_SIZE));
}

void keys_learn(struct world *w, struct slice batch, const struct batch_header *h)
{
    struct record_iter it = records_of(batch);
    struct record r;
    while (!batch_is_control(h) && record_next(&it, &r) > 0) {
        struct truth *t = &w->truth.items[h->base_offset + r.offset_delta];
        t->key = number_of(r.key);
        t->value = number_of(r.value);
    }
}

/* --- What may be missing --- */

enum fate { OPEN, COMMITTED, ABORTED, EITHER };

static enum fate fate_of(const struct world *w, int64_t offset)
{
    const struct batch_header *h = &w->truth.items[offset].header;
    if (!batch_is_transactional(h))
        return COMMITTED;
    if (w->truth.items[offset].marker_lost)
        return EITHER;
    for (int64_t at = offset; at < truth_end(w); at++) {
        const struct truth *t = &w->truth.items[at];
        if (t->header.producer_id == h->producer_id && batch_is_control(&t->header))
            return t->aborts ? ABORTED : COMMITTED;
    }
    return OPEN;
}

void keys_cut(struct world *w)
{
    for (int64_t at = 0; w->compacts && at < truth_end(w); at++)
        w->truth.items[at].marker_lost |= fate_of(w, at) == OPEN;
}

/* By a record that is committed, or has the other fate. */
static bool is_superseded(const struct world *w, int64_t offset, int64_t end_offset,
                          enum fate other)
{
    for (int64_t at = offset + 1; at < end_offset; at++) {
        const struct truth *t = &w->truth.items[at];
        if (!batch_is_control(&t->header) && t->key == w->truth.items[offset].key &&
            (fate_of(w, at) == COMMITTED || fate_of(w, at) == other))
            return t->timestamp <= w->now_ms - w->config.log.min_compaction_lag_ms;
    }
    return false;
}

bool keys_may_lack(struct world *w, int64_t offset)
{
    struct truth *t = &w->truth.items[offset];
    bool control = batch_is_control(&t->header);
    bool ripe = w->now_ms >= t->timestamp + w->config.log.delete_retention_ms;
    t->may_lack =
        t->may_lack || offset < w->local_only_until || ((control || t->value < 0) && ripe) ||
        (!control &&
         (fate_of(w, offset) >= ABORTED || is_superseded(w, offset, truth_end(w), EITHER)));
    return t->may_lack;
}

static void check_gap(struct world *w, int64_t from, int64_t end)
{
    for (int64_t at = from; at < MIN(end, truth_end(w)); at++)
        if (!keys_may_lack(w, at))
            fail(w, "compaction has removed offset %lld", (long long)at);
}

int64_t keys_check_batch(struct world *w, int64_t from, struct slice batch,
                         const struct batch_header *h, bool *present)
{
    struct record_iter it = records_of(batch);
    struct record r;
    if (!batch_crc_matches(batch) || batch_last_offset(h) < from)
        fail(w, "a wrong batch stands at %lld", (long long)from);
    while (record_next(&it, &r) > 0 && h->base_offset + r.offset_delta < truth_end(w)) {
        int64_t offset = h->base_offset + r.offset_delta;
        const struct truth *t = &w->truth.items[offset];
        bool same =
            t->header.leader_epoch == h->leader_epoch && t->header.producer_id == h->producer_id &&
            t->timestamp == record_timestamp(h, &r) &&
            (batch_is_control(h) || (t->key == number_of(r.key) && t->value == number_of(r.value)));
        if (!same && offset >= MAX(from, w->local_only_until))
            fail(w, "offset %lld has another record", (long long)offset);
        check_gap(w, from, offset);
        from = MAX(from, offset + 1);
        if (present != NULL)
            present[offset] = true;
    }
    check_gap(w, from, batch_next_offset(h));
    return batch_next_offset(h);
}

/* --- The store --- */

/* Notes the records that the entries have. Returns the offset after them. */
static int64_t read_entries(struct world *w, struct slice entries, int64_t from, bool *present)
{
    struct tier_place place = {PREFIX, TOPIC_ID, 0};
    char key[STORE_KEY_SIZE];
    for (int i = tier_entries_find(entries, from); i < tier_entries_count(entries); i++) {
        struct tier_entry e = tier_entry_at(entries, i);
        tier_entry_key(&place, &e, key);
        const struct stored *object = store_find(w, key);
        if (object == NULL) /* check_named() tells */
            break;
        if (e.level > 0) {
            from = read_entries(w, tier_page_entries(buffer_slice(&object->bytes)), from, present);
            continue;
        }
        struct slice batch, rest = slice_of(object->bytes.data, (size_t)e.bytes);
        struct batch_header h;
        while (batch_next(&rest, &batch, &h) > 0)
            if (batch_last_offset(&h) >= from)
                from = keys_check_batch(w, from, batch, &h, present);
        if (from != e.end_offset)
            fail(w, "%s ends at %lld", key, (long long)from);
    }
    return from;
}

/* A tombstone or a marker may be missing only if all that it covers is. */
static void check_purges(struct world *w, int64_t from, int64_t end, const bool *present)
{
    int64_t tombstones[KEYS] = {0}, markers[PRODUCERS] = {0}; /* missing ones, above `at` */
    for (int64_t at = end - 1; at >= from; at--) {
        struct truth *t = &w->truth.items[at];
        int64_t id = t->header.producer_id;
        if (batch_is_control(&t->header)) {
            markers[id] = present[at] ? 0 : at;
            w->counters[MARKERS_GONE] += !present[at] && !t->was_missed;
        } else if (present[at] && batch_is_transactional(&t->header) && markers[id] > 0) {
            fail(w, "the store has offset %lld without its marker", (long long)at);
        } else if (present[at] && tombstones[t->key] > 0 && fate_of(w, at) == COMMITTED) {
            fail(w, "the store has offset %lld without the tombstone at %lld", (long long)at,
                 (long long)tombstones[t->key]);
        } else if (!present[at] && t->value < 0 && fate_of(w, at) == COMMITTED) {
            /* The objects may be from two logs, of which only one has dropped a superseded one. */
            bool purged = !is_superseded(w, at, truth_end(w), EITHER);
            tombstones[t->key] = purged || w->late_ms == 0 ? at : tombstones[t->key];
            w->counters[TOMBSTONES_GONE] += purged && !t->was_missed;
        }
        w->counters[COMPACTED] += !present[at] && !t->was_missed;
        t->was_missed = !present[at];
    }
}

void keys_check_store(struct world *w, bool finally)
{
    struct partition_tier head = head_now(w);
    struct tier_index index = tier_index_decode(head.index, head.start_offset);
    int64_t from = MAX(head.start_offset, w->local_only_until);
    if (from >= head.end_offset || head.end_offset > truth_end(w))
        return;
    bool *present = mem_zalloc((size_t)head.end_offset * sizeof(*present));
    if (read_entries(w, index.entries, from, present) != head.end_offset)
        fail(w, "the objects do not end where the head does");
    check_purges(w, from, head.end_offset, present);
    for (int64_t at = from; finally && at < head.end_offset; at++)
        if (present[at] && !batch_is_control(&w->truth.items[at].header) &&
            (fate_of(w, at) == ABORTED || is_superseded(w, at, head.end_offset, COMMITTED)))
            fail(w, "compaction has left offset %lld", (long long)at);
    free(present);
}
