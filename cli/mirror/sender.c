/* See sender.h. It speaks transactions of version 1, which every Kafka serves. */
#include "cli/mirror/sender.h"

#include "proto/base/clock.h"

constexpr int PRODUCE_VERSION = 11; /* later ones begin transactions of version 2 */
constexpr int TXN_VERSION = 3;
constexpr int PRODUCE_MS = 25000;
constexpr int TXN_TIMEOUT_MS = 900000; /* the most that Kafka allows by default */
constexpr int REQUEST_BYTES = 4 << 20;
constexpr int PRODUCER_AT = 43; /* in a batch: producer id, epoch, sequence */

/* The producer that stands in for one of this cluster, in one partition. Its transactional id says
 * which, so that a later run finds a transaction that an earlier one has left open. */
struct stand_in {
    char id[340];
    struct lead coordinator;
    int64_t producer_id; /* -1: not known yet */
    int16_t epoch;
    int32_t sequence;
    bool open;
};

void way_deinit(struct way *w)
{
    MAP_FOR_EACH (entry, &w->producers)
        free(entry->value);
    map_deinit(&w->producers);
    cursor_deinit(&w->cursor);
}

static int refused(const struct way *w, int16_t err, struct slice message)
{
    return say_refused(err, message,
                       "the source does not take offset %lld of topic " SLICE_FMT ", partition %d",
                       (long long)w->next, SLICE_ARG(w->source.topic), w->source.partition);
}

static int misplaced(const struct way *w, int64_t offset)
{
    return say(STATUS_REFUSED,
               "offset %lld of topic " SLICE_FMT ", partition %d, became %lld at the source. "
               "Something else writes there, so the offsets cannot stay the same",
               (long long)w->next, SLICE_ARG(w->source.topic), w->source.partition,
               (long long)offset);
}

int sender_start(struct mirror_sender *s, struct cluster *source)
{
    struct init_producer_id_request in = {.producer_id = -1, .producer_epoch = -1};
    struct init_producer_id_response out;
    int64_t deadline_ms = clock_monotonic_ms() + LEAD_PATIENCE_MS;
    int status;
    do {
        status = cluster_ask(source, nullptr, API_INIT_PRODUCER_ID, TXN_VERSION, &in, &out);
    } while (status == STATUS_DONE && cluster_again(out.error_code, deadline_ms));
    if (status != STATUS_DONE)
        return status;
    *s = (struct mirror_sender){source, out.producer_id, out.producer_epoch};
    return out.error_code == ERR_NONE
               ? STATUS_DONE
               : say_refused(out.error_code, SLICE_NULL, "the source gives no producer id");
}

/* --- Transactions --- */

static int16_t error_of(int16_t api_key, const void *out)
{
    const struct add_partitions_to_txn_response *added = out;
    const struct describe_transactions_response *described = out;
    if (api_key == API_INIT_PRODUCER_ID)
        return ((const struct init_producer_id_response *)out)->error_code;
    if (api_key == API_END_TXN)
        return ((const struct end_txn_response *)out)->error_code;
    if (api_key == API_DESCRIBE_TRANSACTIONS && described->transaction_states_count == 1)
        return described->transaction_states->error_code;
    if (api_key == API_ADD_PARTITIONS_TO_TXN && added->results_by_topic_v3_and_below_count == 1 &&
        added->results_by_topic_v3_and_below->results_by_partition_count == 1)
        return added->results_by_topic_v3_and_below->results_by_partition->partition_error_code;
    return ERR_UNKNOWN_SERVER_ERROR;
}

static int16_t coordinator_find(struct stand_in *t)
{
    struct cluster *c = t->coordinator.cluster;
    struct slice id = slice_from_text(t->id);
    struct find_coordinator_request in = {
        .key_type = 1, .coordinator_keys = &id, .coordinator_keys_count = 1};
    struct find_coordinator_response out;
    struct metadata_response m;
    if (!cluster_metadata_again(c, nullptr, 0, &m) ||
        cluster_ask(c, nullptr, API_FIND_COORDINATOR, INT16_MAX, &in, &out) != STATUS_DONE ||
        out.coordinators_count != 1)
        return ERR_COORDINATOR_NOT_AVAILABLE;
    t->coordinator.leader = out.coordinators->node_id;
    return out.coordinators->error_code;
}

static int16_t coordinator_ask(struct stand_in *t, int16_t api_key, const void *in, void *out)
{
    struct lead *l = &t->coordinator;
    int64_t deadline_ms = clock_monotonic_ms() + LEAD_PATIENCE_MS;
    int16_t err;
    do {
        err = l->leader < 0 ? coordinator_find(t) : ERR_NONE;
        if (err == ERR_NONE)
            err = lead_ask(l, api_key, TXN_VERSION, in, &l->cluster->arena, out)
                      ? error_of(api_key, out)
                      : ERR_NETWORK_EXCEPTION;
        if (err != ERR_NONE && err != ERR_CONCURRENT_TRANSACTIONS)
            l->leader = -1;
    } while (cluster_again(err, deadline_ms));
    return err;
}

static const struct describe_producers_partition *producers_read(struct way *w)
{
    struct describe_producers_topic topic = {w->source.topic, &w->source.partition, 1};
    struct describe_producers_request in = {.topics = &topic, .topics_count = 1};
    struct describe_producers_response out;
    if (!lead_ask(&w->source, API_DESCRIBE_PRODUCERS, 0, &in, &w->source.cluster->arena, &out) ||
        out.topics_count != 1 || out.topics->partitions_count != 1)
        return nullptr;
    return out.topics->partitions;
}

/* Goes on with the transaction that an earlier run has left open. */
static int16_t txn_adopt(struct way *w, struct stand_in *t)
{
    const struct describe_producers_partition *p = producers_read(w);
    if (p == nullptr)
        return ERR_NETWORK_EXCEPTION;
    FOR_EACH (it, p->active_producers, p->active_producers_count)
        if (it->producer_id == t->producer_id && it->producer_epoch == t->epoch)
            t->sequence = it->last_sequence == INT32_MAX ? 0 : it->last_sequence + 1;
    t->open = true;
    w->open++;
    return p->error_code;
}

/* Before Kafka 3.0, the partition tells only how many transactions are open. */
static int16_t txn_rule_out(struct way *w)
{
    const struct describe_producers_partition *p = producers_read(w);
    int64_t open = 0;
    if (p == nullptr || p->error_code != ERR_NONE)
        return p != nullptr ? p->error_code : ERR_NETWORK_EXCEPTION;
    FOR_EACH (it, p->active_producers, p->active_producers_count)
        open += it->current_txn_start_offset >= 0;
    if (open <= (int64_t)w->open)
        return ERR_TRANSACTIONAL_ID_NOT_FOUND;
    say(STATUS_DONE,
        "an earlier run has left a transaction open. Going on with it needs Kafka 3.0");
    return ERR_UNSUPPORTED_VERSION;
}

/* InitProducerId would abort an open transaction, and its marker would take an offset. */
static int16_t producer_find(struct way *w, struct stand_in *t)
{
    struct slice id = slice_from_text(t->id);
    struct describe_transactions_request question = {&id, 1};
    struct describe_transactions_response known;
    struct init_producer_id_request in = {id, TXN_TIMEOUT_MS, .producer_id = -1,
                                          .producer_epoch = -1};
    struct init_producer_id_response out;
    const struct channel *any = w->source.cluster->first;
    bool tells = any == nullptr || channel_version(any, API_DESCRIBE_TRANSACTIONS, 0) == 0;
    int16_t err =
        tells ? coordinator_ask(t, API_DESCRIBE_TRANSACTIONS, &question, &known) : txn_rule_out(w);
    if (tells && err == ERR_NONE &&
        slice_equals_text(known.transaction_states->transaction_state, "Ongoing")) {
        t->producer_id = known.transaction_states->producer_id;
        t->epoch = known.transaction_states->producer_epoch;
        return txn_adopt(w, t);
    }
    if (err != ERR_NONE && err != ERR_TRANSACTIONAL_ID_NOT_FOUND)
        return err;
    while ((err = coordinator_ask(t, API_INIT_PRODUCER_ID, &in, &out)) ==
               ERR_INVALID_TRANSACTION_TIMEOUT &&
           in.transaction_timeout_ms > 1000)
        in.transaction_timeout_ms /= 2;
    if (err == ERR_NONE) {
        t->producer_id = out.producer_id;
        t->epoch = out.producer_epoch;
    }
    return err;
}

/* Makes sure that the source has an open transaction for the producer of the current batch. */
static int16_t txn_open(struct way *w, struct stand_in **found)
{
    struct stand_in *t = map_find(&w->producers, MAP_KEY(w->cursor.h.producer_id));
    if (t == nullptr) {
        t = mem_alloc(sizeof(*t));
        *t = (struct stand_in){.coordinator = {w->source.cluster, .leader = -1}, .producer_id = -1};
        snprintf(t->id, sizeof(t->id), "millrace-back-" SLICE_FMT "-%d-%lld",
                 SLICE_ARG(w->source.topic), w->source.partition,
                 (long long)w->cursor.h.producer_id);
        map_put(&w->producers, MAP_KEY(w->cursor.h.producer_id), t);
    }
    *found = t;
    int16_t err = t->producer_id < 0 ? producer_find(w, t) : ERR_NONE;
    if (err != ERR_NONE || t->open)
        return err;
    struct add_partitions_to_txn_topic topic = {w->source.topic, &w->source.partition, 1};
    struct add_partitions_to_txn_request in = {.v3_and_below_transactional_id =
                                                   slice_from_text(t->id),
                                               .v3_and_below_producer_id = t->producer_id,
                                               .v3_and_below_producer_epoch = t->epoch,
                                               .v3_and_below_topics = &topic,
                                               .v3_and_below_topics_count = 1};
    struct add_partitions_to_txn_response out;
    err = coordinator_ask(t, API_ADD_PARTITIONS_TO_TXN, &in, &out);
    t->open = err == ERR_NONE;
    w->open += t->open;
    return err;
}

static int16_t end_read(struct way *w, int64_t *end)
{
    struct list_offsets_partition p = {w->source.partition, -1, OFFSET_END};
    struct list_offsets_topic topic = {w->source.topic, &p, 1};
    struct list_offsets_request in = {.replica_id = -1, .topics = &topic, .topics_count = 1};
    struct list_offsets_response out;
    if (!lead_ask(&w->source, API_LIST_OFFSETS, 7, &in, &w->source.cluster->arena, &out) ||
        out.topics_count != 1 || out.topics->partitions_count != 1)
        return ERR_NETWORK_EXCEPTION;
    *end = out.topics->partitions->offset;
    return out.topics->partitions->error_code;
}

/* Kafka answers before it writes the marker, so the next batch has to wait for it. */
static int marker_send(struct way *w, struct stand_in *t)
{
    struct control_record marker;
    if (batch_control_decode(w->cursor.batch, &marker) < 0 || marker.type > CONTROL_COMMIT)
        return refused(w, ERR_INVALID_RECORD, SLICE("it is no marker of a transaction"));
    struct end_txn_request in = {slice_from_text(t->id), t->producer_id, t->epoch,
                                 marker.type == CONTROL_COMMIT};
    struct end_txn_response out;
    int64_t end = w->next, deadline_ms = clock_monotonic_ms() + LEAD_PATIENCE_MS;
    int16_t err = coordinator_ask(t, API_END_TXN, &in, &out);
    if (err != ERR_NONE)
        return refused(w, err, SLICE_NULL);
    t->open = false;
    w->open--;
    for (int tries = 0; (err = end_read(w, &end)) != ERR_NONE || end <= w->next; tries++) {
        if (err == ERR_NONE && tries < 50)
            pause_ms(1);
        else if (!lead_again(&w->source, err != ERR_NONE ? err : ERR_REQUEST_TIMED_OUT,
                             deadline_ms))
            return refused(w, err != ERR_NONE ? err : ERR_REQUEST_TIMED_OUT, SLICE_NULL);
    }
    if (end != w->next + 1)
        return misplaced(w, end - 1);
    w->next++;
    return STATUS_DONE;
}

/* --- Batches --- */

struct parcel {
    struct way *way;
    struct slice batch;
    int32_t *sequence;
    int16_t err;
    struct slice message;
    int64_t offset;
};

static struct parcel parcel_make(struct way *w, int64_t producer_id, int16_t epoch,
                                 int32_t *sequence)
{
    struct slice copy = arena_copy(&w->source.cluster->arena, w->cursor.batch);
    uint8_t *batch = (uint8_t *)copy.data;
    batch_set_offset_and_epoch(batch, 0, -1);
    wire_store(batch + PRODUCER_AT, (uint64_t)producer_id, 8);
    wire_store(batch + PRODUCER_AT + 8, (uint64_t)epoch, 2);
    wire_store(batch + PRODUCER_AT + 10, (uint64_t)*sequence, 4);
    batch_set_max_timestamp(batch, w->cursor.h.max_timestamp); /* and the checksum */
    return (struct parcel){w, copy, sequence, .err = ERR_NETWORK_EXCEPTION};
}

/* The parcels have one leader, and those of a topic stand together. */
static void produce_once(struct parcel *parcels, size_t count, struct slice transactional_id)
{
    struct arena *arena = &parcels->way->source.cluster->arena;
    struct produce_request in = {transactional_id, -1, PRODUCE_MS,
                                 .topic_data = produce_topic_array(arena, (int32_t)count)};
    struct produce_partition *next = produce_partition_array(arena, (int32_t)count);
    struct produce_topic *topic = nullptr;
    struct produce_response out;
    FOR_EACH (p, parcels, count) {
        if (topic == nullptr || !slice_equal(topic->name, p->way->source.topic)) {
            topic = &in.topic_data[in.topic_data_count++];
            *topic = (struct produce_topic){.name = p->way->source.topic, .partition_data = next};
        }
        *next++ = (struct produce_partition){p->way->source.partition, p->batch};
        topic->partition_data_count++;
        p->err = ERR_NETWORK_EXCEPTION;
    }
    if (!lead_ask(&parcels->way->source, API_PRODUCE, PRODUCE_VERSION, &in, arena, &out))
        return;
    FOR_EACH (t, out.responses, out.responses_count)
        FOR_EACH (r, t->partition_responses, t->partition_responses_count)
            FOR_EACH (p, parcels, count)
                if (p->way->source.partition == r->index &&
                    slice_equal(p->way->source.topic, t->name)) {
                    p->err = r->error_code;
                    p->message = r->error_message;
                    p->offset = r->base_offset;
                }
}

/* A batch that is sent again is recognized by its sequence number. */
static int produce(struct parcel *parcels, size_t count, struct slice transactional_id)
{
    produce_once(parcels, count, transactional_id);
    FOR_EACH (p, parcels, count) {
        struct way *w = p->way;
        int64_t deadline_ms = clock_monotonic_ms() + LEAD_PATIENCE_MS;
        while (p->err != ERR_NONE && lead_again(&w->source, p->err, deadline_ms))
            produce_once(p, 1, transactional_id);
        if (p->err != ERR_NONE)
            return refused(w, p->err, p->message);
        if (p->offset != w->next)
            return misplaced(w, p->offset);
        w->next = w->cursor.next;
        *p->sequence = (int32_t)(((int64_t)*p->sequence + w->cursor.h.records_count) & INT32_MAX);
    }
    return STATUS_DONE;
}

static int transactional_send(struct way *w)
{
    struct stand_in *t;
    int16_t err = txn_open(w, &t);
    if (err != ERR_NONE)
        return refused(w, err,
                       arena_printf(&w->source.cluster->arena, "transactional id %s", t->id));
    if (batch_is_control(&w->cursor.h))
        return marker_send(w, t);
    struct parcel p = parcel_make(w, t->producer_id, t->epoch, &t->sequence);
    return produce(&p, 1, slice_from_text(t->id));
}

static bool is_due(const struct way *w)
{
    return w->cursor.has && w->next < w->cursor.next;
}

int sender_check(const struct way *w)
{
    const struct batch_header *h = &w->cursor.h;
    if (h->base_offset == w->next && h->records_count == h->last_offset_delta + 1LL &&
        !batch_has_delete_horizon(h))
        return STATUS_DONE;
    return say(STATUS_REFUSED,
               "topic " SLICE_FMT ", partition %d, was compacted at offset %lld. Kafka takes no "
               "gaps, so this partition cannot go back with the same offsets",
               SLICE_ARG(w->source.topic), w->source.partition, (long long)w->next);
}

int sender_send(struct mirror_sender *s, struct way **ways, size_t count)
{
    struct arena kept = cluster_scratch(s->source);
    struct parcel *parcels = arena_need(&s->source->arena, sizeof(*parcels) * (count + 1));
    int status = STATUS_DONE;
    for (size_t i = 0; i < count && status == STATUS_DONE; i++) {
        status = is_due(ways[i]) ? sender_check(ways[i]) : STATUS_DONE;
        if (status == STATUS_DONE && is_due(ways[i]) && batch_is_transactional(&ways[i]->cursor.h))
            status = transactional_send(ways[i]);
    }
    for (size_t i = 0; i < count && status == STATUS_DONE; i++) {
        size_t taken = 0, bytes = 0;
        for (size_t j = i; j < count && is_due(ways[i]) && bytes < REQUEST_BYTES; j++) {
            struct way *w = ways[j];
            if (!is_due(w) || w->source.leader != ways[i]->source.leader)
                continue;
            parcels[taken++] = parcel_make(w, s->producer_id, s->epoch, &w->sequence);
            bytes += w->cursor.batch.size;
        }
        if (taken > 0)
            status = produce(parcels, taken, SLICE_NULL);
    }
    cluster_scratch_end(s->source, kept);
    return status;
}
