/* A replica. Errors are ignored where the disk has stopped: the main loop then crashes the node. */
#include <errno.h>

#include "replication/partition/partition_purges.h"
#include "replication/partition/partition_retention.h"
#include "tests/sim/tier/world.h"

#define FETCH_BYTES 400

static void expect(struct world *w, int n, int err, const char *doing)
{
    if (err != 0 && !disk_stopped(w->nodes[n].disk))
        fail(w, "node %d: error %d while it %s", n, err, doing);
}

/* --- Jobs --- */

static void await(sem_t *sem)
{
    while (sem_wait(sem) != 0)
        continue;
}

static void job_pause(struct node *node)
{
    sem_post(&node->job.back);
    await(&node->job.go);
}

static void call_done(struct store_call *call)
{
    ((struct node *)call->arg)->job.awaited--;
}

static void hands_call(void *arg, enum store_op op, struct store_call *calls, int count)
{
    struct node *node = arg;
    const struct store *s = &node->store;
    void (*const begin[STORE_OPS])(void *, struct store_call *) = {s->put, s->get, s->list,
                                                                   s->delete};
    FOR_EACH (call, calls, count) {
        call->done = call_done;
        call->arg = node;
        call->err = -ECANCELED;
        node->job.awaited += !node->dying;
        if (!node->dying)
            begin[op](node, call);
    }
    job_pause(node);
}

static enum error_code hands_commit(void *arg, const struct tier_change *change)
{
    struct node *node = arg;
    enum error_code result = ERR_REQUEST_TIMED_OUT;
    if (node->dying)
        return result;
    if (node->job.task == TIER_RETENTION)
        check_retention(node->w, node->id, change->start_offset);
    node->job.awaited++;
    store_commit(node, change, &result);
    job_pause(node);
    return result;
}

static int64_t now_ms(void *arg)
{
    return ((struct node *)arg)->w->now_ms;
}

static void *job_main(void *arg)
{
    struct node *node = arg;
    struct tier_hands hands = {node, hands_call, hands_commit, NULL, now_ms};
    await(&node->job.go);
    struct tier_outcome outcome =
        tier_run(node->job.task, &node->work, &node->r, &node->job.options, &hands);
    if (outcome.err != 0)
        trace(node->w, "job %d of node %d: %s", node->job.task, node->id, outcome.reason);
    node->job.ended = true;
    sem_post(&node->job.back);
    return NULL;
}

static void job_resume(struct node *node)
{
    sem_post(&node->job.go);
    await(&node->job.back);
    if (!node->job.ended)
        return;
    pthread_join(node->job.thread, NULL);
    node->job.task = TIER_NOTHING;
}

static void job_begin(struct world *w, struct node *node)
{
    struct runner *job = &node->job;
    job->options = (struct tier_options){.prefix = PREFIX,
                                         .age = {w->now_ms, true},
                                         .object_bytes = 600,
                                         .chunk_bytes = 200,
                                         .upload_ms = 1500,
                                         .retention_check_ms = 1500,
                                         .delete_delay_ms = DELETE_DELAY_MS,
                                         .sweep_ms = w->compacts ? 10000 : 4000,
                                         .fanout = 3,
                                         .may_replace = true,
                                         .uploads_max = w->late_ms > 0 ? 1 : 3,
                                         .point = w->point_ms > 0 ? w->now_ms / w->point_ms : -1,
                                         .cleaner = {w->now_ms < 40000 ? w->map_bytes : 4000, 200,
                                                     INT64_MAX, &node->fs, "/data/compacted"}};
    if (w->compacts && node->id == w->wrong_node && !w->healing)
        job->options.age = (struct age){w->now_ms + 3600000, false};
    job->task = tier_next_task(&node->work, node->r.partition, &job->options, w->now_ms, true);
    job->ended = false;
    if (job->task != TIER_NOTHING)
        CHECK(pthread_create(&job->thread, NULL, job_main, node) == 0);
}

static void cleaning_end(struct node *node)
{
    struct compact_stats stats;
    if (node->compaction != NULL)
        compaction_end(node->compaction, node->r.partition->log, &stats);
    node->compaction = NULL;
}

/* One step of the cleaner of its own log. */
static void clean(struct world *w, struct node *node)
{
    struct log *log = node->r.partition->log;
    struct compact_options options = {.map_bytes_max = 4096, .map_load_max = 0.9};
    int64_t end = node->r.partition->high_watermark;
    /* The checks learn late what a replaced leader commits. A round waits for that, because even
     * with a lower end it would use the markers up to the high watermark. */
    bool known = end <= (int64_t)w->truth.count;
    if (node->compaction == NULL && known && log_dirty_ratio(log, w->now_ms, end) >= 0) {
        node->compaction = compaction_begin(log, &options, w->now_ms, end);
        if (node->compaction != NULL && compaction_map(node->compaction) != 0)
            cleaning_end(node);
    } else if (node->compaction != NULL && (compaction_clean(node->compaction) <= 0 ||
                                            compaction_swap(node->compaction, log) != ERR_NONE)) {
        cleaning_end(node);
    }
}

void node_work(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    if (node->job.task == TIER_NOTHING)
        job_begin(w, node);
    if (node->job.task != TIER_NOTHING && node->job.awaited == 0)
        job_resume(node);
    if (w->late_ms > 0 && n % 2 == 1 && draw(w, 3) == 0) /* so the logs differ */
        clean(w, node);
    if (draw(w, 10) != 0)
        return;
    (void)partition_apply_retention(node->r.partition, (struct age){w->now_ms, true});
    log_remove_deleted(node->r.partition->log, w->now_ms);
    tier_cache_tend(node->reader.cache);
    node_flush(w, n);
}

/* --- Start and end --- */

static void loaded(void *arg, struct uuid topic_id, int32_t partition)
{
    (void)arg, (void)topic_id, (void)partition; /* consumers poll */
}

void node_open(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    struct log *log;
    struct log_config config = w->config.log;
    config.cleaned_offset = node->never_crashed ? 0 : node->cleaned_offset;
    node->fs = disk_fs(node->disk);
    node->broker_epoch++;
    expect(w, n, node->fs.make_dir(node->fs.arg, "/data"), "makes its folder");
    expect(w, n, log_open("/data/t-0", &node->fs, &config, TOPIC_ID, false, 0, w->now_ms, &log),
           "opens its log");
    if (log == NULL)
        return;
    if (config.cleaned_offset > 0)
        expect(w, n, log_restore(log, 0, config.cleaned_offset), "restores its offsets");
    node->r = (struct replica){.topic = SLICE("t"), .topic_id = TOPIC_ID};
    node->r.partition = partition_new(n, node->r.topic, TOPIC_ID, 0, &w->config, log, 0);
    mutex_init(&node->r.lock);
    node->dying = false;
    node->frozen_until_ms = 0;
    CHECK(sem_init(&node->job.go, 0, 0) == 0 && sem_init(&node->job.back, 0, 0) == 0);
    node->cache_disk = disk_new();
    node->cache_fs = disk_fs(node->cache_disk);
    node->store = store_of(node);
    struct tier_cache_parts cache = {&node->store, &node->cache_fs, "/cache", 3000,
                                     node,         now_ms,          loaded};
    node->reader = (struct tier_reader){tier_cache_new(&cache), PREFIX};
    node_flush(w, n);
}

void node_close(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    node->dying = true;
    store_cancel(node);
    while (node->job.task != TIER_NOTHING)
        job_resume(node);
    tier_work_deinit(&node->work);
    cleaning_end(node);
    node->cleaned_offset = log_cleaned_offset(node->r.partition->log);
    sem_destroy(&node->job.go);
    sem_destroy(&node->job.back);
    tier_cache_free(node->reader.cache);
    disk_free(node->cache_disk);
    partition_free(node->r.partition);
    mutex_deinit(&node->r.lock);
    node->r.partition = NULL;
}

/* --- Replication --- */

void node_apply(struct world *w, int n)
{
    struct partition *p = w->nodes[n].r.partition;
    struct partition_effects fx = {0};
    struct partition_state state = w->state;
    state.tier = head_now(w);
    partition_configure(p, &w->config);
    expect(w, n, partition_apply(p, &state, w->now_ms, &fx), "takes its role");
    node_flush(w, n);
}

void node_flush(struct world *w, int n)
{
    struct log *log = w->nodes[n].r.partition->log;
    struct log_flush flush;
    enum error_code err = ERR_NONE;
    while (err == ERR_NONE && log_flush_begin(log, &flush))
        err = log_flush_end(log, &flush, log_flush_sync(log, &flush));
    expect(w, n, err, "flushes");
}

void range_take(const struct fs *fs, const struct file_range *range, struct buffer *bytes)
{
    size_t size = (size_t)range->size;
    if (size == 0)
        return;
    int64_t got = fs->read(fs->arg, (struct fs_file){range->fd}, buffer_reserve(bytes, size), size,
                           range->position);
    bytes->size = (size_t)MAX(got, (int64_t)0);
    range->release(range->owner);
}

static struct fetched serve(struct world *w, int n, const struct follower_fetch *f,
                            struct buffer *bytes, struct log_purges *purges)
{
    struct partition *p = w->nodes[n].r.partition;
    struct partition_effects fx = {0};
    struct partition_read read = {.diverging_epoch = -1};
    enum error_code err = partition_follower_fetched(p, f, w->now_ms, &fx), unread = ERR_NONE;
    int64_t tail = err == ERR_OFFSET_MOVED_TO_TIERED_STORAGE ? partition_tail(p, bytes) : -1;
    if (err == ERR_NONE || err == ERR_OFFSET_OUT_OF_RANGE)
        unread = partition_read(p, f->fetch_offset, f->last_fetched_epoch, READ_TO_LOG_END,
                                err == ERR_NONE ? FETCH_BYTES : -1, true, &read);
    range_take(&w->nodes[n].fs, &read.log.range, bytes);
    leader_react(w, n, &fx);
    *purges = read.log.purges;
    return (struct fetched){.error_code = err != ERR_NONE ? err : unread,
                            .leader_epoch = f->leader_epoch,
                            .records = buffer_slice(bytes),
                            .high_watermark = read.high_watermark,
                            .log_start_offset = read.log_start_offset,
                            .diverging_epoch = read.diverging_epoch,
                            .diverging_end_offset = read.diverging_end_offset,
                            .tail_offset = tail};
}

void node_fetch(struct world *w, int n)
{
    struct partition *p = w->nodes[n].r.partition;
    struct follower_fetch f = {.replica = n,
                               .broker_epoch = w->nodes[n].broker_epoch,
                               .log_start_offset = partition_stored_start_offset(p)};
    struct partition_effects fx = {0};
    struct buffer bytes = {0};
    if (!partition_fetch_position(p, &f.fetch_offset, &f.last_fetched_epoch, &f.leader_epoch))
        return;
    const struct node *leader = &w->nodes[partition_leader(p)];
    if (leader->r.partition == NULL || w->now_ms < leader->frozen_until_ms)
        return;
    struct log_purges purges;
    struct fetched answer = serve(w, leader->id, &f, &bytes, &purges);
    enum error_code err = purges_follow(p, &answer, purges, &fx);
    if (err == ERR_NONE && !fx.cut)
        err = partition_fetched(p, &answer, w->now_ms, &fx);
    buffer_deinit(&bytes);
    if (answer.error_code == ERR_NONE)
        expect(w, n, err, "appends what it fetched");
    if (fx.cut)
        trace(w, "node %d goes from %lld to %lld, error %d", n, (long long)f.fetch_offset,
              (long long)log_end_offset(p->log), answer.error_code);
    if (answer.error_code == ERR_OFFSET_MOVED_TO_TIERED_STORAGE && err == ERR_NONE && fx.cut) {
        w->counters[TAILS]++;
        if (in_isr(w, n) && f.fetch_offset >= head_now(w).end_offset)
            fail(w, "node %d is in the ISR, and has emptied its log", n);
    }
    node_flush(w, n);
}
