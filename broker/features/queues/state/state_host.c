/* See state_host.h. */
#include "broker/features/queues/state/state_host.h"

#include "broker/features/queues/state/folder_work.h"
#include "broker/features/queues/state/state_topic.h"
#include "coord/image/image_deleted.h"
#include "coord/image/image_shares.h"
#include "coord/image/topic_rules.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "replication/queues/state_partition.h"
#include "replication/replicas/reads/whole_reads.h"

constexpr int TAIL_BYTES = 2 << 20;
constexpr int PIECE_BYTES = 1 << 20;  /* of one read */
constexpr int STATES_BYTES = 8 << 20; /* in one answer; further claims have to come again */
constexpr int LOAD_AGAIN_MS = 1000;

/* A state partition that this node leads, in one leader epoch. */
struct hosted {
    struct state_host *host;
    struct uuid topic_id;
    int32_t index, leader_epoch;
    bool loading;
    bool dropped;        /* it is freed when the load has ended */
    enum error_code err; /* it has to be loaded again */
    int64_t began_ms;

    /* a BACKGROUND thread's while it is loading */
    struct state_partition state_partition;
    enum error_code load_err;
};

struct state_host {
    const struct services *parts;
    struct net_thread *thread;
    VEC(struct hosted *) states; /* by index; NULL: not led here */
    struct image *swept;         /* the state partitions have only states with a row in it */
    struct list parked;          /* struct served */
    bool stopped;
};

struct served {
    struct state_host *host;
    struct state_call call;
    struct inbox_message message;
    struct list link; /* in `parked` */
    struct waiter waiter;
    bool woken;           /* guarded by the replica's lock */
    enum error_code err;  /* likewise */
    int32_t leader_epoch; /* of the state partition; -1 for letters */
    int64_t cut_offset;   /* once the batch is committed; -1: none */
};

/* --- State partitions --- */

static void hosted_free(struct hosted *h)
{
    if (h != nullptr && h->loading) {
        h->dropped = true;
    } else if (h != nullptr) {
        state_partition_deinit(&h->state_partition);
        free(h);
    }
}

static bool has_row(void *arg, const struct state_key *key, int64_t epoch)
{
    const struct image_share *row =
        image_find_share(arg, key->group, key->topic_id, key->partition);
    if (row == nullptr)
        row = image_find_deleted_share(arg, key->group, key->topic_id, key->partition);
    return row != nullptr && row->epoch == epoch;
}

static void loaded(void *arg)
{
    struct hosted *h = arg;
    h->loading = false;
    h->err = h->load_err;
    if (h->dropped) {
        hosted_free(h);
    } else if (h->err != ERR_NONE) {
        LOG_WARN("could not read the state of share groups, trying again",
                 "topic=" SLICE_FMT " partition=%d offset=%ld error=%s", SLICE_ARG(QUEUES_TOPIC),
                 h->index, (long)h->state_partition.end_offset, error_name(h->err));
    } else {
        struct image *img = quorum_image(h->host->parts->quorum);
        state_partition_sweep(&h->state_partition, has_row, img);
        image_unref(img);
        LOG_INFO("read the state of share groups", "partition=%d states=%zu bytes=%ld took_ms=%ld",
                 h->index, h->state_partition.states.count, (long)h->state_partition.seen_bytes,
                 (long)(clock_monotonic_ms() - h->began_ms));
    }
}

/* It reads up to the log's end. Nothing is answered before a later batch is committed. */
static enum error_code replay(struct hosted *h, struct replica *r)
{
    struct replica_view view = replica_view(r);
    struct replica_read want = {.current_leader_epoch = h->leader_epoch,
                                .offset = view.log_start_offset,
                                .last_fetched_epoch = -1,
                                .upto = READ_TO_LOG_END,
                                .bytes_max = PIECE_BYTES,
                                .at_least_one = true};
    struct buffer piece = {0};
    h->state_partition.end_offset = view.log_start_offset;
    enum error_code err = view.online ? ERR_NONE : ERR_KAFKA_STORAGE_ERROR;
    while (err == ERR_NONE && want.offset < view.log_end_offset) {
        struct slice batch;
        struct batch_header header;
        err = replica_read_whole(r, &want, &piece);
        for (struct slice rest = buffer_slice(&piece);
             err == ERR_NONE && batch_next(&rest, &batch, &header) == 1;)
            err = state_partition_see(&h->state_partition, batch, &header, false) == 0
                      ? ERR_NONE
                      : ERR_INVALID_RECORD;
        if (err == ERR_NONE && h->state_partition.end_offset <= want.offset)
            err = ERR_CORRUPT_MESSAGE;
        want.offset = h->state_partition.end_offset;
    }
    buffer_deinit(&piece);
    return err;
}

static void load(void *arg)
{
    struct hosted *h = arg;
    struct replica *r = replicas_find(h->host->parts->replicas, h->topic_id, h->index);
    h->load_err = r != nullptr ? replay(h, r) : ERR_NOT_LEADER_OR_FOLLOWER;
    replica_unref(r);
    net_call(h->host->thread, loaded, h);
}

static bool has_role(struct state_host *host, struct uuid topic_id, int32_t index, int32_t epoch)
{
    struct replica *r = replicas_find(host->parts->replicas, topic_id, index);
    struct replica_view view = r != nullptr ? replica_view(r) : (struct replica_view){0};
    replica_unref(r);
    return view.online && view.role == PARTITION_LEADER && view.leader_epoch == epoch;
}

/* Returns NULL unless this node leads the state partition, by the image and by its replica. So the
 * image is newer than every image by which an earlier leader took a claim. */
static struct hosted *hosted_find(struct state_host *host, const struct image_topic *t,
                                  int32_t index)
{
    const struct image_partition *p = &t->partitions[index];
    while (host->states.count <= (size_t)index)
        vec_push(&host->states, nullptr);
    struct hosted *h = host->states.items[index];
    bool leads = p->leader == host->parts->self->id;
    bool outdated = h != nullptr && !h->loading && h->err != ERR_NONE &&
                    clock_monotonic_ms() - h->began_ms >= LOAD_AGAIN_MS;
    if (h != nullptr && leads && h->leader_epoch == p->leader_epoch && !outdated)
        return h;
    hosted_free(h);
    host->states.items[index] = nullptr;
    if (!leads || !has_role(host, t->id, index, p->leader_epoch))
        return nullptr;
    host->states.items[index] = h = mem_alloc(sizeof(*h));
    *h = (struct hosted){.host = host,
                         .topic_id = t->id,
                         .index = index,
                         .leader_epoch = p->leader_epoch,
                         .loading = true,
                         .began_ms = clock_monotonic_ms()};
    state_partition_init(&h->state_partition, TAIL_BYTES);
    work_queue_run(folder_work(host->parts, t->id, index), load, h);
    return h;
}

void state_host_applied(struct state_host *host, struct image *img)
{
    const struct image_topic *t = state_topic_find(img);
    bool same_rows =
        host->swept != nullptr &&
        host->swept->lists[TABLE_share_partitions] == img->lists[TABLE_share_partitions] &&
        host->swept->lists[TABLE_deleted_shares] == img->lists[TABLE_deleted_shares];
    for (int32_t i = 0; t != nullptr && i < t->partitions_count; i++) {
        struct hosted *h = hosted_find(host, t, i);
        if (h != nullptr && !h->loading && !same_rows)
            state_partition_sweep(&h->state_partition, has_row, img);
    }
    image_unref(host->swept);
    host->swept = image_ref(img);
}

/* --- Appending --- */

static enum error_code check_append(void *arg, struct partition *p)
{
    const struct served *s = arg;
    return partition_check_leader(p, s->leader_epoch) != ERR_NONE ? ERR_NOT_LEADER_OR_FOLLOWER
                                                                  : ERR_NONE;
}

/* *header gets the batch's offset. */
static enum error_code append(struct served *s, struct replica *r, struct slice batch,
                              struct batch_header *header)
{
    struct partition_append_result result;
    enum error_code err = replica_append_checked(r, (uint8_t *)(uintptr_t)batch.data, batch.size,
                                                 header, -1, check_append, s, &result);
    if (err != ERR_NONE)
        return err;
    if (!result.duplicate) {
        traffic_add(r->traffic, TRAFFIC_RECORDS_IN, (uint64_t)header->records_count);
        traffic_add(r->traffic, TRAFFIC_BYTES_IN, batch.size);
    }
    header->base_offset = result.base_offset;
    header->leader_epoch = s->leader_epoch;
    s->waiter.offset = result.end_offset;
    s->waiter.cuts = result.cuts;
    return ERR_NONE;
}

static enum error_code letters_append(struct served *s, struct replica *r)
{
    struct buffer inflated = {0}, rebuilt = {0};
    struct validate_rules rules;
    struct validated v = {0};
    struct slice batch;
    int64_t now_ms = self_wall_ms(s->host->parts->self);
    replica_rules(r, &rules);
    enum error_code err =
        validate_produce(s->call.in->letters, &rules, now_ms, s->call.arena, &inflated, &v);
    if (err == ERR_NONE)
        err = validated_finish(&v, &rules, now_ms, &inflated, &rebuilt, &batch);
    if (err == ERR_NONE)
        err = append(s, r, batch, &v.header);
    s->call.out->error_message =
        v.record_errors_count > 0 ? v.record_errors[0].message : v.error_message;
    buffer_deinit(&inflated);
    buffer_deinit(&rebuilt);
    return err;
}

/* A claim that does not fit this image is refused for now, because either node may be behind. An
 * update needs only its ticket: a former leader still stores what its members acknowledge. */
static enum error_code change_check(const struct image *img, const struct store_shares_request *in,
                                    const struct store_shares_change *change,
                                    struct state_value *value)
{
    struct state_key key;
    if (state_key_decode(change->key, &key) != 0 || state_value_decode(change->value, value) != 0 ||
        value->kind == STATE_SNAPSHOT)
        return ERR_INVALID_REQUEST;
    if (value->kind == STATE_UPDATE)
        return ERR_NONE;
    const struct image_share *row = image_find_share(img, key.group, key.topic_id, key.partition);
    const struct image_topic *t = image_find_topic_by_id(img, key.topic_id);
    const struct image_partition *p = image_find_partition(t, key.partition);
    return row != nullptr && row->epoch == value->state_epoch &&
                   row->state_partition == in->partition && p != nullptr && p->leader == in->node_id
               ? ERR_NONE
               : ERR_UNKNOWN_LEADER_EPOCH;
}

/* `offset` is that of the first change that was appended. */
static void changes_answer(struct served *s, const struct state_partition *state_partition,
                           const struct state_value *values, int64_t offset)
{
    struct buffer state = {0};
    size_t bytes = 0;
    for (int32_t i = 0; i < s->call.out->results_count; i++) {
        struct store_shares_result *result = &s->call.out->results[i];
        if (result->error_code != ERR_NONE)
            continue;
        buffer_clear(&state);
        enum error_code err = ERR_COORDINATOR_LOAD_IN_PROGRESS;
        if (values[i].kind == STATE_UPDATE || bytes < STATES_BYTES)
            err = state_answer(state_partition, s->call.in->changes[i].key, &values[i], offset,
                               &state);
        offset++;
        bytes += state.size;
        result->error_code = (int16_t)err;
        result->state = arena_copy(s->call.arena, buffer_slice(&state));
    }
    buffer_deinit(&state);
}

static size_t changes_bytes(const struct store_shares_request *in)
{
    size_t bytes = 0;
    FOR_EACH (change, in->changes, in->changes_count)
        bytes += change->value.size;
    return bytes;
}

static enum error_code changes_append(struct served *s, const struct image *img, struct replica *r,
                                      struct hosted *h)
{
    struct state_partition *state_partition = &h->state_partition;
    const struct store_shares_request *in = s->call.in;
    struct store_shares_response *out = s->call.out;
    size_t count = (size_t)MAX(in->changes_count, 0);
    struct state_value *values = arena_need(s->call.arena, sizeof(*values) * count);
    int64_t now_ms = clock_wall_ms();
    struct batch_builder builder;
    struct buffer batch = {0};
    struct batch_header header;
    enum error_code err = ERR_NONE;
    batch_builder_init(&builder);
    if (changes_bytes(in) < STATES_BYTES) /* both together have to fit into a segment */
        state_partition_snapshots(state_partition, now_ms, &builder);
    int32_t snapshots = builder.header.records_count;
    out->results = arena_need(s->call.arena, sizeof(*out->results) * count);
    out->results_count = (int32_t)count;
    for (size_t i = 0; i < count; i++) {
        out->results[i].error_code = (int16_t)change_check(img, in, &in->changes[i], &values[i]);
        if (out->results[i].error_code == ERR_NONE)
            batch_builder_append(&builder, now_ms, in->changes[i].key, in->changes[i].value,
                                 SLICE(""), 0);
    }
    if (builder.header.records_count > snapshots) {
        CHECK(batch_builder_finish(&builder, CODEC_NONE, 0, &batch) == 0 &&
              batch_header_decode(buffer_slice(&batch), &header) == 0);
        err = append(s, r, buffer_slice(&batch), &header);
    }
    /* The log was opened again after a failure, and has other batches now. */
    if (err == ERR_NONE && batch.size > 0 && header.base_offset != state_partition->end_offset)
        err = h->err = ERR_COORDINATOR_LOAD_IN_PROGRESS;
    if (err == ERR_NONE && batch.size > 0) {
        CHECK(state_partition_see(state_partition, buffer_slice(&batch), &header, true) == 0);
        changes_answer(s, state_partition, values, header.base_offset + snapshots);
        s->cut_offset = state_partition_cut(state_partition);
    }
    batch_builder_deinit(&builder);
    buffer_deinit(&batch);
    return err;
}

static enum error_code store(struct served *s, const struct image *img, struct replica *r)
{
    const struct image_topic *t = image_find_topic_by_id(img, r->topic_id);
    if (t == nullptr || image_find_partition(t, r->index) == nullptr)
        return ERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (s->call.in->letters.size > 0) {
        enum error_code err = topic_allows(topic_kind_of(t), TOPIC_TAKE_DEAD_LETTERS, nullptr);
        return err != ERR_NONE ? err : letters_append(s, r);
    }
    if (!topic_holds_queues(t))
        return ERR_INVALID_TOPIC_EXCEPTION;
    struct hosted *h = hosted_find(s->host, t, r->index);
    if (h == nullptr)
        return ERR_NOT_LEADER_OR_FOLLOWER;
    if (h->loading || h->err != ERR_NONE)
        return h->loading ? ERR_COORDINATOR_LOAD_IN_PROGRESS : h->err;
    s->leader_epoch = h->leader_epoch;
    return changes_append(s, img, r, h);
}

/* --- A call --- */

static void log_cut(const struct served *s)
{
    struct replicas *rs = s->host->parts->replicas;
    struct replica *r = replicas_find(rs, s->call.in->topic_id, s->call.in->partition);
    int64_t start;
    enum error_code err =
        r != nullptr ? replica_delete_records(rs, r, s->cut_offset, &start) : ERR_NONE;
    if (err != ERR_NONE) /* the next cut makes up for it */
        LOG_DEBUG("could not delete outdated state of share groups", "error=%s", error_name(err));
    replica_unref(r);
}

static void finish(struct inbox_message *message)
{
    struct served *s = CONTAINER_OF(message, struct served, message);
    waiter_remove(&s->waiter);
    list_remove(&s->link);
    if (s->err == ERR_NONE && s->cut_offset >= 0 && !s->host->stopped)
        log_cut(s);
    s->call.out->error_code = (int16_t)s->err;
    if (s->err != ERR_NONE)
        s->call.out->results_count = 0;
    s->call.done(s->call.arg);
    free(s);
}

static void wake(struct waiter *w, enum error_code err)
{
    struct served *s = CONTAINER_OF(w, struct served, waiter);
    s->err = err;
    s->woken = true;
    net_post(s->host->thread, &s->message);
}

static void begin(struct inbox_message *message)
{
    struct served *s = CONTAINER_OF(message, struct served, message);
    const struct services *parts = s->host->parts;
    const struct store_shares_request *in = s->call.in;
    struct image *img = s->host->stopped ? nullptr : quorum_image(parts->quorum);
    struct replica *r =
        img != nullptr ? replicas_find(parts->replicas, in->topic_id, in->partition) : nullptr;
    enum error_code err = r != nullptr ? store(s, img, r) : ERR_NOT_LEADER_OR_FOLLOWER;
    s->message.run = finish;
    if (err == ERR_NONE && waiter_park(r, &s->waiter, &err))
        list_push_back(&s->host->parked, &s->link);
    else
        wake(&s->waiter, err);
    replica_unref(r);
    image_unref(img);
}

void state_host_serve(struct state_host *host, const struct state_call *call)
{
    struct served *s = mem_alloc(sizeof(*s));
    *s = (struct served){.host = host,
                         .call = *call,
                         .message.run = begin,
                         .waiter = {.kind = WAIT_HIGH_WATERMARK, .wake = wake},
                         .leader_epoch = -1,
                         .cut_offset = -1};
    if (net_is_current(host->thread))
        begin(&s->message);
    else
        net_post(host->thread, &s->message);
}

struct state_host *state_host_new(const struct services *parts, struct net_thread *thread)
{
    struct state_host *host = mem_alloc(sizeof(*host));
    *host = (struct state_host){.parts = parts, .thread = thread};
    list_init(&host->parked);
    return host;
}

void state_host_stop(struct state_host *host)
{
    host->stopped = true;
    LIST_FOR_EACH (s, &host->parked, struct served, link) {
        waiter_remove(&s->waiter);
        if (!s->woken)
            wake(&s->waiter, ERR_NOT_LEADER_OR_FOLLOWER);
    }
    FOR_EACH (h, host->states.items, host->states.count)
        hosted_free(*h);
    vec_deinit(&host->states);
}

void state_host_free(struct state_host *host)
{
    image_unref(host->swept);
    free(host);
}
