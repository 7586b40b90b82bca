/* A replica. Errors are ignored where the disk has stopped: the main loop then crashes the node. */
#include "replication/log/log_purges.h"
#include "replication/partition/partition_purges.h"
#include "tests/sim/compaction/world.h"

#define FETCH_BYTES 300

static const struct uuid TOPIC_ID = {{1}};

static void expect(struct world *w, int n, int err, const char *doing)
{
    if (err != 0 && !disk_stopped(w->nodes[n].disk))
        fail(w, "node %d: error %d while it %s", n, err, doing);
}

void node_open(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    struct partition_config config = {.log = log_config_default(),
                                      .min_insync_replicas = 1,
                                      .replica_lag_time_max_ms = INT32_MAX};
    struct log *log;
    config.log.compact_enabled = true;
    config.log.delete_enabled = false;
    config.log.segment_bytes = 700;
    config.log.delete_retention_ms = 400;
    config.log.producer_id_expiration_ms = INT32_MAX;
    config.log.min_cleanable_dirty_ratio = 0;
    config.log.cleaned_offset = node->cleaned_offset;
    node->fs = disk_fs(node->disk);
    node->broker_epoch++;
    node->fetched_epoch = -1;
    expect(w, n, node->fs.make_dir(node->fs.arg, "/data"), "makes its folder");
    expect(w, n, log_open("/data/t-0", &node->fs, &config.log, TOPIC_ID, false, 0, w->now_ms, &log),
           "opens its log");
    if (log == NULL)
        return;
    expect(w, n, log_restore(log, 0, node->cleaned_offset), "restores its log");
    node->partition = partition_new(n, SLICE("t"), TOPIC_ID, 0, &config, log, 0);
    node_flush(w, n);
}

static void compaction_finish(struct node *node)
{
    struct compact_stats stats;
    if (node->compaction != NULL)
        compaction_end(node->compaction, partition_log(node->partition), &stats);
    node->compaction = NULL;
}

void node_close(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    compaction_finish(node);
    node->cleaned_offset = log_cleaned_offset(partition_log(node->partition));
    partition_free(node->partition);
    node->partition = NULL;
}

void node_flush(struct world *w, int n)
{
    struct log *log = partition_log(w->nodes[n].partition);
    struct log_flush flush;
    enum error_code err = ERR_NONE;
    while (err == ERR_NONE && log_flush_begin(log, &flush))
        err = log_flush_end(log, &flush, log_flush_sync(log, &flush));
    expect(w, n, err, "flushes");
}

static struct fetched serve(struct world *w, const struct follower_fetch *f, struct buffer *bytes,
                            struct log_purges *purges)
{
    struct node *leader = &w->nodes[w->state.leader];
    struct partition_effects fx = {0};
    struct partition_read read;
    enum error_code err = partition_follower_fetched(leader->partition, f, w->now_ms, &fx);
    enum error_code unread =
        partition_read(leader->partition, f->fetch_offset, f->last_fetched_epoch, READ_TO_LOG_END,
                       FETCH_BYTES, true, &read);
    const struct file_range *range = &read.log.range;
    if (range->size > 0) {
        size_t size = (size_t)range->size;
        int64_t got = leader->fs.read(leader->fs.arg, (struct fs_file){range->fd},
                                      buffer_reserve(bytes, size), size, range->position);
        bytes->size = (size_t)MAX(got, (int64_t)0);
        range->release(range->owner);
    }
    leader_react(w, &fx);
    *purges = read.log.purges;
    return (struct fetched){.error_code = err != ERR_NONE ? err : unread,
                            .leader_epoch = f->leader_epoch,
                            .records = buffer_slice(bytes),
                            .high_watermark = read.high_watermark,
                            .log_start_offset = read.log_start_offset,
                            .diverging_epoch = read.diverging_epoch,
                            .diverging_end_offset = read.diverging_end_offset};
}

void node_fetch(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    struct follower_fetch f = {.replica = n, .broker_epoch = node->broker_epoch};
    struct partition_effects fx = {0};
    struct buffer bytes = {0};
    if (!partition_fetch_position(node->partition, &f.fetch_offset, &f.last_fetched_epoch,
                                  &f.leader_epoch))
        return;
    struct log_purges purges;
    struct fetched answer = serve(w, &f, &bytes, &purges);
    enum error_code err = purges_follow(node->partition, &answer, purges, &fx);
    if (err == ERR_NONE && !fx.cut)
        err = partition_fetched(node->partition, &answer, w->now_ms, &fx);
    buffer_deinit(&bytes);
    if (answer.error_code != ERR_NONE)
        return;
    expect(w, n, err, "appends what it fetched");
    if (answer.diverging_epoch < 0)
        node->fetched_epoch = f.leader_epoch;
    if (answer.diverging_epoch < 0 && fx.cut) {
        trace(w, "node %d copies anew, it was at %lld", n, (long long)f.fetch_offset);
        w->counters[ANEW]++;
        if (in_isr(w, n))
            fail(w, "node %d is in the ISR, and has emptied its log", n);
    }
    node_flush(w, n);
}

/* One step of a round, so that fetches and faults come between its swaps. */
void node_compact(struct world *w, int n)
{
    struct node *node = &w->nodes[n];
    struct log *log = partition_log(node->partition);
    int64_t committed = partition_high_watermark(node->partition);
    bool may_purge = partition_may_purge(node->partition, w->now_ms, w->wait_ms);
    if (node->compaction == NULL) {
        struct compact_options options = {.map_bytes_max = 4096,
                                          .map_load_max = 0.9,
                                          .keeps_tombstones =
                                              !may_purge && (w->heeds_isr || w->healing)};
        node->compaction = compaction_begin(log, &options, w->now_ms, committed);
        w->counters[HELD] += node->compaction != NULL && options.keeps_tombstones;
        if (node->compaction != NULL && compaction_map(node->compaction) != 0)
            compaction_finish(node);
        return;
    }
    int32_t purges = log_purges(log).count;
    if (compaction_clean(node->compaction) <= 0 ||
        compaction_swap(node->compaction, log) != ERR_NONE)
        compaction_finish(node);
    if (log_purges(log).count != purges) {
        trace(w, "node %d has purged below %lld", n, (long long)log_purges(log).end_offset);
        w->counters[PURGES]++;
    }
}
