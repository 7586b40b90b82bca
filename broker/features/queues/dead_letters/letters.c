/* See letters.h. */
#include "broker/features/queues/dead_letters/letters.h"

#include <stdio.h>

#include "broker/features/queues/dead_letters/letters_batch.h"
#include "broker/features/queues/dead_letters/letters_target.h"
#include "broker/features/queues/state/folder_work.h"
#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"

constexpr int BATCH_RANGES = 1000;
constexpr int BUILDS = 2;   /* at a time; each may have a decompressed batch in memory */
constexpr int BATCHES = 64; /* that are built or sent at a time */
constexpr int TICK_MS = 100;
constexpr int RETRY_MS_MAX = 2000;
constexpr int PATIENCE_MS = 3000; /* letters that wait for longer are logged */
constexpr int COMMAND_MS = 5000;
constexpr int SEQUENCE_MAX = 1 << 30; /* then the next producer id is taken */

struct letters_office {
    struct state_routes routes;
    struct event *timer;
    struct list waiting; /* letters that have records and are not busy */
    int builds, batches;
    bool stopped, posted;
    int64_t next_id, end_id; /* a block of producer ids */
    bool commanding;
    int64_t commanded_ms;
    _Atomic int64_t block; /* the result of the command: the first id of a new block, or -1 */
    struct mutex lock;
};

struct letters {
    struct letters_office *office;
    struct buffer group, topic;
    struct state_key source;
    void (*archived)(void *arg, int64_t first, int64_t end, bool written);
    void *arg;

    /* guarded by the office's lock */
    char reason[CLAIM_REASON_SIZE];

    struct list link; /* in `waiting` */
    struct ranges todo;
    struct ranges large; /* their letters do not fit. They do not hold up the others */
    int64_t large_bytes; /* the size of the largest of them */
    int32_t large_limit; /* this and the next two: the settings under which they do not fit */
    int8_t large_codec;
    bool large_copied;
    bool busy, halted, freed, logged;
    int64_t retry_ms, pause_ms, failed_ms;
    int64_t producer_id; /* -1: none */
    int32_t sequence;
    struct letters_batch batch; /* it is sent until it is stored; without bytes: there is none */
    enum error_code build_err;
    struct store_shares_request in;
};

static void office_post(struct letters_office *o);

/* --- What letters wait for --- */

/* "" if they wait for nothing. */
static void wait_tell(struct letters *l, const char *reason)
{
    int64_t now_ms = clock_monotonic_ms();
    mutex_lock(&l->office->lock);
    snprintf(l->reason, sizeof(l->reason), "%s", reason);
    mutex_unlock(&l->office->lock);
    l->failed_ms = *reason == '\0' ? 0 : l->failed_ms != 0 ? l->failed_ms : now_ms;
    l->pause_ms = *reason == '\0' ? 0 : backoff_next_ms(TICK_MS / 2, RETRY_MS_MAX, l->pause_ms);
    l->retry_ms = now_ms + l->pause_ms;
    bool lasts = *reason != '\0' && now_ms - l->failed_ms >= PATIENCE_MS;
    if (lasts && !l->logged)
        LOG_WARN("dead letters wait",
                 "group=\"" SLICE_FMT "\" topic=" SLICE_FMT " partition=%d reason=\"%s\"",
                 SLICE_ARG(l->source.group), SLICE_ARG(buffer_slice(&l->topic)),
                 l->source.partition, reason);
    l->logged = lasts;
}

static void large_tell(struct letters *l, const struct letters_target *t)
{
    struct span first;
    char reason[CLAIM_REASON_SIZE];
    CHECK(ranges_find(&l->large, 0, SPAN_ANY, &first));
    snprintf(reason, sizeof(reason),
             "The letter of offset %lld is too large for the topic " SLICE_FMT
             ". Raise its max.message.bytes from %d to %lld.",
             (long long)first.range.first_offset, SLICE_ARG(t->topic), t->bytes_max,
             (long long)l->large_bytes);
    wait_tell(l, reason);
}

/* --- Commands --- */

static void command_ended(void *arg)
{
    struct letters_office *o = arg;
    int64_t block = atomic_exchange(&o->block, -1);
    o->commanding = false;
    if (block < 0)
        return;
    o->next_id = block;
    o->end_id = block + PRODUCER_ID_BLOCK;
    o->commanded_ms = 0;
    office_post(o);
}

static void topic_created(void *arg, enum error_code err, struct slice value)
{
    struct letters_office *o = arg;
    (void)err, (void)value; /* the next image tells */
    net_call(o->routes.thread, command_ended, o);
}

static void ids_allocated(void *arg, enum error_code err, struct slice value)
{
    struct letters_office *o = arg;
    atomic_store(&o->block, err == ERR_NONE ? command_value_int64(value) : -1);
    net_call(o->routes.thread, command_ended, o);
}

/* Drops the command if another one was submitted a moment ago. The caller tries again. */
static void submit(struct letters_office *o, struct buffer *command, quorum_done *done)
{
    int64_t now_ms = clock_monotonic_ms();
    if (!o->commanding && now_ms - o->commanded_ms >= TICK_MS) {
        o->commanding = true;
        o->commanded_ms = now_ms;
        quorum_submit(o->routes.parts->quorum, command, COMMAND_MS, done, o);
    }
    buffer_deinit(command);
}

static bool has_producer_id(struct letters *l)
{
    struct letters_office *o = l->office;
    struct buffer command = {0};
    if (l->producer_id >= 0 && l->sequence < SEQUENCE_MAX)
        return true;
    if (o->next_id < o->end_id) {
        l->producer_id = o->next_id++;
        l->sequence = 0;
        return true;
    }
    command_encode_allocate_producer_ids(
        &command, &(struct allocate_producer_ids){o->routes.parts->self->id});
    submit(o, &command, ids_allocated);
    return false;
}

/* --- One share-partition --- */

static void ranges_move(struct ranges *to, struct ranges *from)
{
    RANGES_FOR_EACH (s, from, SPAN_ANY, 0)
        ranges_put(to, &s);
    ranges_deinit(from);
    *from = (struct ranges){0};
}

static void batch_drop(struct letters *l)
{
    buffer_deinit(&l->batch.bytes);
    vec_deinit(&l->batch.ranges);
    l->batch = (struct letters_batch){0};
}

/* The batch may be stored, so its sequence numbers must not be used for other letters. */
static void batch_give_up(struct letters *l)
{
    batch_drop(l);
    l->producer_id = -1;
}

/* Call it whenever `l` is not busy, and may have something to do. */
static void letters_rest(struct letters *l)
{
    l->busy = false;
    if (l->freed) {
        batch_drop(l);
        ranges_deinit(&l->todo);
        ranges_deinit(&l->large);
        buffer_deinit(&l->group);
        buffer_deinit(&l->topic);
        free(l);
    } else if (!l->halted && l->todo.count + l->large.count > 0 && !list_is_linked(&l->link)) {
        list_push_back(&l->office->waiting, &l->link);
    }
}

static void letters_work(struct letters *l)
{
    list_remove(&l->link);
    l->busy = true;
    l->office->batches++;
}

static void letters_worked(struct letters *l)
{
    l->office->batches--;
    office_post(l->office);
    letters_rest(l);
}

static void batch_stored(struct letters *l)
{
    l->sequence += l->batch.count;
    FOR_EACH (range, l->batch.ranges.items, l->batch.ranges.count) {
        ranges_erase(&l->todo, range->first_offset, range->end_offset);
        l->archived(l->arg, range->first_offset, range->end_offset, true);
    }
    batch_drop(l);
    if (l->large.count == 0)
        wait_tell(l, "");
    l->retry_ms = 0;
}

static void answered(void *arg, const struct store_shares_response *out)
{
    struct letters *l = arg;
    enum error_code err = (enum error_code)out->error_code;
    char reason[CLAIM_REASON_SIZE];
    bool wanted = !l->halted && !l->office->stopped;
    if (wanted && err == ERR_NONE) {
        batch_stored(l);
    } else if (wanted) {
        struct slice cause = out->error_message;
        if (cause.size == 0)
            cause = slice_from_text(state_error_text(err));
        snprintf(reason, sizeof(reason),
                 "Partition %d of the topic for dead letters has not stored them: " SLICE_FMT ".",
                 l->in.partition, SLICE_ARG(cause));
        wait_tell(l, reason);
        if (!error_is_retriable(err))
            batch_give_up(l);
    }
    letters_worked(l);
}

static void built(void *arg)
{
    struct letters *l = arg;
    char reason[CLAIM_REASON_SIZE];
    l->office->builds--;
    if (l->build_err != ERR_NONE) {
        snprintf(reason, sizeof(reason), "A record cannot be read for its copy: %s.",
                 state_error_text(l->build_err));
        wait_tell(l, reason);
        batch_drop(l);
    } else if (l->batch.too_large) {
        struct span span = {.range = l->batch.ranges.items[0]};
        ranges_erase(&l->todo, span.range.first_offset, span.range.end_offset);
        ranges_put(&l->large, &span);
        l->large_bytes = MAX(l->large_bytes, (int64_t)l->batch.bytes.size);
        l->large_limit = l->batch.terms.bytes_max;
        l->large_codec = l->batch.terms.codec;
        l->large_copied = l->batch.terms.copy;
        batch_drop(l);
    }
    letters_worked(l);
}

static void build(void *arg)
{
    struct letters *l = arg;
    const struct state_routes *routes = &l->office->routes;
    struct replica *r =
        replicas_find(routes->parts->replicas, l->source.topic_id, l->source.partition);
    l->build_err = r != nullptr ? letters_batch_build(&l->batch, r) : ERR_NOT_LEADER_OR_FOLLOWER;
    replica_unref(r);
    net_call(routes->thread, built, l);
}

static void batch_begin(struct letters *l, const struct letters_target *t)
{
    const struct services *parts = l->office->routes.parts;
    l->batch = (struct letters_batch){.terms = {.group = l->source.group,
                                                .topic = buffer_slice(&l->topic),
                                                .topic_id = l->source.topic_id,
                                                .partition = l->source.partition,
                                                .copy = t->copy,
                                                .bytes_max = t->bytes_max,
                                                .codec = t->codec,
                                                .now_ms = self_wall_ms(parts->self)},
                                      .producer_id = l->producer_id,
                                      .sequence = l->sequence};
    RANGES_FOR_EACH (s, &l->todo, SPAN_ANY, 0) {
        vec_push(&l->batch.ranges, s.range);
        if (l->batch.ranges.count == BATCH_RANGES)
            break;
    }
    letters_work(l);
    l->office->builds++;
    work_queue_run(folder_work(parts, l->source.topic_id, l->source.partition), build, l);
}

static void letters_send(struct letters *l, const struct letters_target *t) ON(NET)
{
    struct letters_office *o = l->office;
    if (!uuid_equal(l->in.topic_id, t->topic_id) || l->in.partition != t->partition ||
        (l->batch.bytes.size > 0 && l->batch.terms.copy != t->copy))
        batch_give_up(l);
    l->in = (struct store_shares_request){.node_id = o->routes.parts->self->id,
                                          .topic_id = t->topic_id,
                                          .partition = t->partition,
                                          .letters = buffer_slice(&l->batch.bytes)};
    if (l->large_limit != t->bytes_max || l->large_codec != t->codec ||
        l->large_copied != t->copy) {
        ranges_move(&l->todo, &l->large);
        l->large_bytes = 0;
    }
    if (l->batch.bytes.size > 0) {
        letters_work(l);
        state_routes_send(&o->routes, t->leader, &l->in, answered, l);
    } else if (l->todo.count == 0) {
        large_tell(l, t);
    } else if (o->builds < BUILDS && has_producer_id(l)) {
        batch_begin(l, t);
    }
}

static void letters_skip(struct letters *l)
{
    batch_give_up(l);
    ranges_move(&l->todo, &l->large);
    RANGES_FOR_EACH (s, &l->todo, SPAN_ANY, 0) {
        ranges_erase(&l->todo, s.range.first_offset, s.range.end_offset);
        l->archived(l->arg, s.range.first_offset, s.range.end_offset, false);
    }
    wait_tell(l, "");
    list_remove(&l->link);
}

/* A former leader leaves the letters to its successor. */
static void letters_run(struct letters *l, const struct image *img) ON(NET)
{
    const struct services *parts = l->office->routes.parts;
    const struct image_topic *source = image_find_topic_by_id(img, l->source.topic_id);
    struct letters_target t;
    struct buffer command = {0};
    if (source == nullptr || source->partitions[l->source.partition].leader != parts->self->id)
        return;
    if (l->topic.size == 0)
        buffer_append_slice(&l->topic, source->name);
    letters_target_find(parts->config, img, &l->source, &t);
    if (t.way == LETTERS_CREATE) {
        letters_topic_create(parts->config, img, t.topic, rng_system_uuid(), &command);
        submit(l->office, &command, topic_created);
    }
    if (t.way == LETTERS_SEND)
        letters_send(l, &t);
    else if (t.way == LETTERS_NONE)
        letters_skip(l);
    else
        wait_tell(l, t.reason);
}

struct letters *letters_new(struct letters_office *o, const struct state_key *key,
                            void (*archived)(void *arg, int64_t first, int64_t end, bool written),
                            void *arg)
{
    struct letters *l = mem_alloc(sizeof(*l));
    *l = (struct letters){
        .office = o, .source = *key, .archived = archived, .arg = arg, .producer_id = -1};
    buffer_append_slice(&l->group, key->group);
    l->source.group = buffer_slice(&l->group);
    return l;
}

void letters_halt(struct letters *l)
{
    l->halted = true;
    list_remove(&l->link);
}

void letters_free(struct letters *l)
{
    letters_halt(l);
    l->freed = true;
    if (!l->busy)
        letters_rest(l);
}

void letters_take(struct letters *l, struct ranges *archiving)
{
    ranges_move(&l->todo, archiving);
    if (l->large.count > 0) /* it may have waited only for those */
        l->retry_ms = 0;
    if (!l->busy)
        letters_rest(l);
    office_post(l->office);
}

void letters_figures(struct letters *l, struct claim_figures *out)
{
    mutex_lock(&l->office->lock);
    memcpy(out->letters_wait, l->reason, sizeof(out->letters_wait));
    mutex_unlock(&l->office->lock);
}

/* --- The office --- */

static void on_tick(evutil_socket_t fd, short what, void *arg)
{
    (void)fd, (void)what;
    office_post(arg);
}

static void office_run(void *arg)
{
    thread_assert(&NET);
    struct letters_office *o = arg;
    o->posted = false;
    if (o->stopped)
        return;
    struct image *img = quorum_image(o->routes.parts->quorum);
    int64_t now_ms = clock_monotonic_ms();
    LIST_FOR_EACH (l, &o->waiting, struct letters, link)
        if (now_ms >= l->retry_ms && o->batches < BATCHES &&
            (o->builds < BUILDS || l->batch.bytes.size > 0))
            letters_run(l, img);
    image_unref(img);
    if (list_is_empty(&o->waiting))
        return;
    if (o->timer == nullptr)
        o->timer = evtimer_new(o->routes.thread->base, on_tick, o);
    CHECK(o->timer != nullptr);
    event_add(o->timer, &(struct timeval){.tv_usec = TICK_MS * 1000});
}

static void office_post(struct letters_office *o)
{
    if (!o->posted && !o->stopped)
        net_call(o->routes.thread, office_run, o);
    o->posted = true;
}

void letters_office_applied(struct letters_office *o, const struct image *img)
{
    state_routes_prune(&o->routes, img);
    LIST_FOR_EACH (l, &o->waiting, struct letters, link)
        l->retry_ms = l->pause_ms = 0;
    office_post(o);
}

struct letters_office *letters_office_new(const struct state_routes *like)
{
    struct letters_office *o = mem_alloc(sizeof(*o));
    *o = (struct letters_office){.block = -1};
    state_routes_init(&o->routes, like->parts, like->thread, like->host);
    list_init(&o->waiting);
    mutex_init(&o->lock);
    return o;
}

void letters_office_stop(struct letters_office *o)
{
    o->stopped = true;
    if (o->timer != nullptr)
        event_free(o->timer);
    state_routes_prune(&o->routes, nullptr);
}

void letters_office_free(struct letters_office *o)
{
    state_routes_deinit(&o->routes);
    mutex_deinit(&o->lock);
    free(o);
}
