/*
 * millrace transaction hanging. A transaction hangs if a partition has it open, and no coordinator
 * will end it there. Consumers with read_committed cannot read past it.
 */
#include "cli/admin/chosen.h"
#include "cli/admin/transaction.h"
#include "cli/commands.h"
#include "cli/output/table.h"
#include "proto/base/clock.h"
#include "proto/base/ids.h"
#include "proto/base/json.h"

constexpr int AGE_MS = 900000; /* the default of transaction.max.timeout.ms */

struct open_list {
    VEC(struct open_transaction {
        const struct chosen_partition *where;
        const struct describe_producers_active_producer *producer;
    })
    list;
};

/* --- what the partitions have open --- */

static struct describe_producers_request question(struct cluster *c, const struct chosen *chosen,
                                                  int32_t leader)
{
    struct describe_producers_request in = {
        .topics = describe_producers_topic_array(&c->arena, (int32_t)chosen->count)};
    for (size_t at = 0, run; at < chosen->count; at += run) {
        run = (size_t)chosen_run(chosen, at);
        struct describe_producers_topic t = {.name = chosen->items[at].topic,
                                             .partition_indexes =
                                                 arena_need(&c->arena, sizeof(int32_t) * run)};
        FOR_EACH (it, chosen->items + at, run)
            if (it->p->leader_id == leader)
                t.partition_indexes[t.partition_indexes_count++] = it->p->partition_index;
        if (t.partition_indexes_count > 0)
            in.topics[in.topics_count++] = t;
    }
    return in;
}

static int leader_ask(struct cluster *c, const struct chosen *chosen, int32_t leader,
                      struct open_list *out)
{
    struct describe_producers_request in = question(c, chosen, leader);
    struct describe_producers_response answer;
    struct channel *channel;
    if (in.topics_count == 0)
        return STATUS_DONE;
    int status = cluster_connect(c, leader, &channel);
    if (status == STATUS_DONE)
        status = cluster_ask(c, channel, API_DESCRIBE_PRODUCERS, INT16_MAX, &in, &answer);
    if (status != STATUS_DONE)
        return status;
    FOR_EACH (t, answer.topics, answer.topics_count)
        FOR_EACH (p, t->partitions, t->partitions_count) {
            if (p->error_code != ERR_NONE)
                return say_refused(p->error_code, p->error_message,
                                   "the producers of " SLICE_FMT "-%d", SLICE_ARG(t->name),
                                   p->partition_index);
            FOR_EACH (producer, p->active_producers, p->active_producers_count) {
                struct open_transaction one = {chosen_find(chosen, t->name, p->partition_index),
                                               producer};
                if (one.where != nullptr && producer->current_txn_start_offset >= 0)
                    vec_push(&out->list, one);
            }
        }
    return status;
}

static int open_ask(struct cluster *c, const struct chosen *chosen, struct open_list *out)
{
    int status = STATUS_DONE;
    for (size_t i = 0; i < c->nodes.count && status == STATUS_DONE; i++)
        status = leader_ask(c, chosen, c->nodes.items[i].id, out);
    return status;
}

/* --- which of them hang --- */

/* Sets *ends if a coordinator will still write a marker for it. */
static int coordinator_ends(struct cluster *c, const struct transactions *known,
                            const struct open_transaction *open, bool *ends)
{
    *ends = false;
    FOR_EACH (it, known->list.items, known->list.count) {
        const struct describe_transactions_transaction_state *s;
        struct cluster_node *coordinator;
        if (it->state->producer_id != open->producer->producer_id)
            continue;
        int status = transaction_describe(c, it->state->transactional_id, &coordinator, &s);
        if (status != STATUS_DONE)
            return status;
        *ends = *ends || slice_equals_text(s->transaction_state, "PrepareCommit") ||
                slice_equals_text(s->transaction_state, "PrepareAbort");
        FOR_EACH (t, s->topics, s->topics_count)
            *ends = *ends || (slice_equal(t->topic, open->where->topic) &&
                              ids_contain(t->partitions, t->partitions_count,
                                          open->where->p->partition_index));
    }
    return STATUS_DONE;
}

static bool has_id(const struct transactions *known, const struct open_transaction *open)
{
    FOR_EACH (it, known->list.items, known->list.count)
        if (it->state->producer_id == open->producer->producer_id)
            return true;
    return false;
}

static bool is_among(const struct open_transaction *one, const struct open_list *all)
{
    FOR_EACH (it, all->list.items, all->list.count)
        if (it->where == one->where && it->producer->producer_id == one->producer->producer_id &&
            it->producer->current_txn_start_offset == one->producer->current_txn_start_offset)
            return true;
    return false;
}

/* The leaders are asked again after the coordinators. Otherwise a transaction that ended in between
 * would seem to hang. So would one whose id the user may not see. */
static int keep_hanging(struct cluster *c, const struct chosen *chosen, struct open_list *open)
{
    struct list_transactions_request in = {
        .producer_id_filters = arena_need(&c->arena, sizeof(int64_t) * (open->list.count + 1)),
        .duration_filter = -1};
    struct transactions known;
    struct open_list still = {0};
    size_t kept = 0;
    bool all_have_ids = true;
    if (open->list.count == 0)
        return STATUS_DONE;
    FOR_EACH (it, open->list.items, open->list.count)
        in.producer_id_filters[in.producer_id_filters_count++] = it->producer->producer_id;
    bool *ends = arena_need(&c->arena, open->list.count);
    int status = transactions_list(c, &in, &known);
    for (size_t i = 0; i < open->list.count && status == STATUS_DONE; i++)
        status = coordinator_ends(c, &known, &open->list.items[i], &ends[i]);
    if (status == STATUS_DONE)
        status = open_ask(c, chosen, &still);
    for (size_t i = 0; i < open->list.count; i++)
        if (!ends[i] && is_among(&open->list.items[i], &still))
            open->list.items[kept++] = open->list.items[i];
    open->list.count = kept;
    FOR_EACH (it, open->list.items, open->list.count)
        all_have_ids = all_have_ids && has_id(&known, it);
    if (status == STATUS_DONE && !all_have_ids)
        status = transactions_need_all(c);
    vec_deinit(&known.list);
    vec_deinit(&still.list);
    return status;
}

static int hanging_find(struct cluster *c, const struct chosen *chosen, int64_t age_ms,
                        struct open_list *out)
{
    int64_t before_ms = clock_wall_ms() - age_ms;
    size_t kept = 0;
    int status = open_ask(c, chosen, out);
    FOR_EACH (it, out->list.items, out->list.count)
        if (age_ms == 0 || it->producer->last_timestamp <= before_ms)
            out->list.items[kept++] = *it;
    out->list.count = kept;
    return status == STATUS_DONE ? keep_hanging(c, chosen, out) : status;
}

/* --- showing and aborting --- */

static void hanging_print(const struct cluster *c, const struct open_list *hanging)
{
    struct table t = {.heads = "TOPIC|>PARTITION|>START-OFFSET|>PRODUCER|>EPOCH|LAST-RECORD"};
    struct buffer b = {0};
    char time[32];
    FOR_EACH (it, hanging->list.items, hanging->list.count) {
        if (c->json) {
            json_open(&b, '{');
            json_key_text(&b, "topic", it->where->topic);
            json_key_number(&b, "partition", it->where->p->partition_index);
            json_key_number(&b, "start_offset", it->producer->current_txn_start_offset);
            json_key_number(&b, "producer", it->producer->producer_id);
            json_key_number(&b, "epoch", it->producer->producer_epoch);
            json_key_number(&b, "last_ms", it->producer->last_timestamp);
            json_end(&b);
            continue;
        }
        time_text(it->producer->last_timestamp, time);
        table_add_text(&t, it->where->topic);
        table_add_number(&t, it->where->p->partition_index);
        table_add_number(&t, it->producer->current_txn_start_offset);
        table_add_number(&t, it->producer->producer_id);
        table_add_number(&t, it->producer->producer_epoch);
        table_add(&t, "%s", time);
    }
    if (!c->json && hanging->list.count > 0)
        table_print(&t);
    else if (!c->json)
        puts("no hanging transactions found");
}

static int marker_write(struct cluster *c, const struct open_transaction *open)
{
    int32_t partition = open->where->p->partition_index;
    struct write_txn_markers_topic topic = {
        .name = open->where->topic, .partition_indexes = &partition, .partition_indexes_count = 1};
    struct write_txn_markers_marker marker = {
        .producer_id = open->producer->producer_id,
        .producer_epoch = (int16_t)open->producer->producer_epoch,
        .topics = &topic,
        .topics_count = 1,
        .coordinator_epoch = MAX(open->producer->coordinator_epoch, 0),
        .txn_start_ms = -1};
    struct write_txn_markers_request in = {.markers = &marker, .markers_count = 1};
    struct write_txn_markers_response out;
    struct channel *channel;
    int status = cluster_connect(c, open->where->p->leader_id, &channel);
    if (status == STATUS_DONE)
        status = cluster_ask(c, channel, API_WRITE_TXN_MARKERS, 1, &in, &out);
    if (status != STATUS_DONE)
        return status;
    FOR_EACH (m, out.markers, out.markers_count)
        FOR_EACH (t, m->topics, m->topics_count)
            FOR_EACH (p, t->partitions, t->partitions_count)
                if (p->error_code != ERR_NONE)
                    return say_refused(p->error_code, SLICE_NULL,
                                       "cannot abort the transaction in " SLICE_FMT "-%d",
                                       SLICE_ARG(topic.name), partition);
    return status;
}

static int hanging_abort(struct cluster *c, const struct args *a, const struct chosen *chosen,
                         struct open_list *hanging)
{
    int status = args_confirm(a, "Abort these transactions?");
    if (status == STATUS_DONE) /* the answer may have taken long */
        status = keep_hanging(c, chosen, hanging);
    for (size_t i = 0; i < hanging->list.count && status == STATUS_DONE; i++)
        status = marker_write(c, &hanging->list.items[i]);
    if (status == STATUS_DONE && !c->json)
        printf("aborted %zu transaction%s\n", hanging->list.count,
               hanging->list.count == 1 ? "" : "s");
    return status;
}

int run_transaction_hanging(struct cluster *c, const struct args *a)
{
    struct open_list hanging = {0};
    struct chosen chosen = {0};
    int64_t age_ms = AGE_MS;
    int status = arg_number(a, "older-than", 0, INT64_MAX / 2, &age_ms);
    if (status == STATUS_DONE)
        status = chosen_read(c, a->words.items, a->words.count, &chosen);
    if (status == STATUS_DONE)
        status = hanging_find(c, &chosen, age_ms, &hanging);
    if (status == STATUS_DONE)
        hanging_print(c, &hanging);
    if (status == STATUS_DONE && hanging.list.count > 0 && arg(a, "abort") != nullptr)
        status = hanging_abort(c, a, &chosen, &hanging);
    vec_deinit(&hanging.list);
    if (status != STATUS_DONE)
        return status;
    FOR_EACH (it, chosen.items, chosen.count)
        if (it->p->leader_id < 0)
            status = say(STATUS_REFUSED, SLICE_FMT "-%d has no leader, and was not checked",
                         SLICE_ARG(it->topic), it->p->partition_index);
    return status;
}
