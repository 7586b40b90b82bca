/* A cluster: the real state machine, which decides at once, and nodes that learn of it later. */
#include <stdlib.h>

#include "broker/core/cluster/mirroring.h"
#include "coord/image/image_tier.h"
#include "coord/image/level.h"
#include "proto/base/ids.h"
#include "replication/log/cleanup/compact.h"
#include "replication/partition/partition_holds.h"
#include "replication/partition/partition_purges.h"
#include "tests/sim/mirror/world.h"

/* At level 3 unclean elections need no reports of the logs, which only a whole node can make. */
static int level_in(const struct world *w)
{
    return w->tiers ? LEVEL_TIER_HOLDS : 3;
}

const struct uuid TOPIC_ID = {{1}};

enum error_code submit(struct cluster *c, struct buffer *command, int64_t *number)
{
    struct buffer batch = {0}, entry = {0};
    struct slice bytes = buffer_slice(command);
    struct changes changes = {0};
    struct command_results results = {0};
    struct arena arena;
    arena_init(&arena, 0);
    command_batch_encode(&batch, &(struct command_batch){0, TOPIC_ID, ++c->index, &bytes, 1, 0});
    bytes = buffer_slice(&batch);
    command_entry_encode(&entry, &bytes, 1);
    metadata_apply(c->m, c->index, buffer_slice(&entry), &arena, &changes, &results);
    enum error_code err = results.list.items[0].error_code;
    if (number != NULL)
        *number = command_value_int64(results.list.items[0].value);
    image_unref(c->img);
    c->img = metadata_image(c->m);
    vec_deinit(&changes.list);
    vec_deinit(&results.list);
    arena_deinit(&arena);
    buffer_deinit(command);
    buffer_deinit(&batch);
    buffer_deinit(&entry);
    return err;
}

const struct image_topic *topic_of(const struct cluster *c)
{
    return image_find_topic_by_id(c->img, TOPIC_ID);
}

int leader_of(const struct cluster *c)
{
    const struct image_partition *p = topic_of(c)->partitions;
    const struct partition *there = p->leader >= 0 ? c->nodes[p->leader].partition : NULL;
    return there != NULL && partition_leader_epoch(there) == p->leader_epoch ? p->leader : -1;
}

void node_expect(struct cluster *c, int n, int err, const char *doing)
{
    if (err != 0 && !disk_stopped(c->nodes[n].disk))
        fail(c->w, "%c%d: error %d while it %s", c->name, n, err, doing);
}

static void node_open(struct cluster *c, int n)
{
    struct node *node = &c->nodes[n];
    struct partition_config config = {
        .log = log_config_default(), .min_insync_replicas = 1, .replica_lag_time_max_ms = 3000};
    struct log *log;
    config.log.compact_enabled = c->w->compacts;
    config.log.delete_enabled = false;
    config.log.segment_bytes = 900;
    config.log.delete_retention_ms = 3000;
    config.log.producer_id_expiration_ms = INT32_MAX;
    config.log.min_cleanable_dirty_ratio = 0;
    config.log.cleaned_offset = node->cleaned_offset;
    config.log.retention_ms = c->w->tiers ? -1 : config.log.retention_ms;
    config.log.file_delete_delay_ms = 0;
    config.log.tier = (struct log_tier_config){c->w->tiers, .local_ms = 1000, .local_bytes = -1};
    node->fs = disk_fs(node->disk);
    node_expect(c, n, node->fs.make_dir(node->fs.arg, "/data"), "makes its folder");
    node_expect(
        c, n, log_open("/data/t-0", &node->fs, &config.log, TOPIC_ID, false, 0, c->w->now_ms, &log),
        "opens its log");
    if (log == NULL)
        return;
    node_expect(c, n, log_restore(log, 0, node->cleaned_offset), "restores its log");
    node->partition = partition_new(n, SLICE("t"), TOPIC_ID, 0, &config, log, node->high_watermark);
    node_flush(c, n);
}

/* Only what was flushed counted, so the node may claim a clean stop. */
void node_start(struct cluster *c, int n)
{
    struct node *node = &c->nodes[n];
    struct image_endpoint endpoint = {SLICE("L"), SLICE("host"), 1, 0};
    struct register_broker hello = {.node_id = n,
                                    .clean_epoch = node->broker_epoch,
                                    .former_epoch = MAX(node->broker_epoch, (int64_t)0),
                                    .endpoints = &endpoint,
                                    .endpoints_count = 1,
                                    .level = level_in(c->w)};
    struct buffer command = {0};
    int64_t unique = c->index + 1;
    trace(c->w, "%c%d starts", c->name, n);
    memcpy(hello.incarnation.bytes, &unique, sizeof(unique));
    command_encode_register_broker(&command, &hello);
    CHECK(submit(c, &command, &node->broker_epoch) == ERR_NONE);
    SUBMIT(c, unfence_broker, broker_change, n, -1);
    node_open(c, n);
}

static void node_close(struct node *node)
{
    if (node->partition != NULL)
        node->cleaned_offset = log_cleaned_offset(partition_log(node->partition));
    tier_work_deinit(&node->work);
    partition_free(node->partition);
    image_unref(node->img);
    node->partition = NULL;
    node->img = NULL;
    node->follows.flies = node->mirrors.flies = false;
}

void node_crash(struct cluster *c, int n)
{
    struct node *node = &c->nodes[n];
    trace(c->w, "%c%d crashes", c->name, n);
    disk_stop_after(node->disk, 0);
    node_close(node);
    disk_crash(node->disk, &c->w->rng);
    node->back_ms = c->w->now_ms + draw(c->w, c->w->away_ms);
    SUBMIT(c, fence_broker, broker_change, n, -1);
    COUNT(c->w, crashes);
}

void node_flush(struct cluster *c, int n)
{
    struct partition *p = c->nodes[n].partition;
    struct partition_effects fx = {0};
    struct log_flush flush;
    enum error_code err = ERR_NONE;
    while (err == ERR_NONE && log_flush_begin(partition_log(p), &flush))
        err = log_flush_end(partition_log(p), &flush, log_flush_sync(partition_log(p), &flush));
    node_expect(c, n, err, "flushes");
    partition_flushed(p, c->w->now_ms, &fx);
}

void node_react(struct cluster *c, int n, const struct partition_effects *fx)
{
    const struct isr_proposal *p = &fx->proposal;
    struct command_isr_member members[NODES];
    if (!fx->propose)
        return;
    for (int i = 0; i < p->isr_count; i++)
        members[i] = (struct command_isr_member){p->isr[i], p->broker_epochs[i]};
    enum error_code err =
        SUBMIT(c, alter_partition, alter_partition, n, c->nodes[n].broker_epoch, TOPIC_ID, 0,
               p->leader_epoch, p->partition_epoch, members, p->isr_count, p->verdict);
    if (err != ERR_NONE)
        partition_proposal_failed(c->nodes[n].partition, p, err, c->w->now_ms);
}

void node_apply(struct cluster *c, int n)
{
    struct node *node = &c->nodes[n];
    const struct image_topic *topic = topic_of(c);
    const struct image_partition *p = topic->partitions;
    struct partition_effects fx = {0};
    if (node->img == c->img)
        return;
    image_unref(node->img);
    node->img = image_ref(c->img);
    struct partition_state state = {.leader = p->leader,
                                    .leader_epoch = p->leader_epoch,
                                    .partition_epoch = p->partition_epoch,
                                    .replicas_count = p->replicas_count,
                                    .isr_count = p->isr_count,
                                    .successor = {p->successor >= 0, false, p->successor},
                                    .tier = head_of(p),
                                    .mirror = mirroring_of(c->img, topic, 0, c->w->now_ms)};
    FOR_EACH (id, p->elr, p->elr_count)
        state.eligible |= *id == n;
    memcpy(state.replicas, p->replicas, sizeof(int32_t) * (size_t)p->replicas_count);
    memcpy(state.isr, p->isr, sizeof(int32_t) * (size_t)p->isr_count);
    for (int i = 0; i < p->replicas_count; i++)
        state.absent |= (uint32_t)!image_broker_here(c->img, p->replicas[i]) << i;
    int64_t end = log_end_offset(partition_log(node->partition));
    int32_t last_epoch = log_epoch_at(partition_log(node->partition), end - 1);
    enum error_code err = partition_apply(node->partition, &state, c->w->now_ms, &fx);
    node_expect(c, n, err, "takes its role");
    int64_t end_now = log_end_offset(partition_log(node->partition));
    if (fx.role_changed)
        trace(c->w, "%c%d sees leader %d in epoch %d, and ends at %lld (%lld before)", c->name, n,
              p->leader, p->leader_epoch, (long long)end_now, (long long)end);
    /* A follower whose last records are not those of the store begins anew, before the store. */
    bool follows_store = state.tier.end_offset > 0 && end_now <= state.tier.start_offset &&
                         p->leader != n && last_epoch != state.tier.last_epoch;
    if (end_now < end && !topic_is_mirrored(topic) && last_epoch >= state.mirror.own_epoch &&
        !follows_store)
        fail(c->w, "%c%d is promoted, and has cut its own records", c->name, n);
    c->was_cut = c->was_cut || fx.cut;
    c->w->counters[COUNTER_aborts] += !fx.cut && end_now > end;
    if (err == ERR_NONE)
        check_node(c, n);
}

void node_compact(struct cluster *c, int n)
{
    struct partition *p = c->nodes[n].partition;
    struct log *log = partition_log(p);
    struct compact_stats stats;
    struct compact_options options = {.map_bytes_max = 4096,
                                      .map_load_max = 0.9,
                                      .keeps_tombstones =
                                          !partition_may_purge(p, c->w->now_ms, 2000)};
    struct compaction *round =
        compaction_begin(log, &options, c->w->now_ms, partition_hold(p, DELETE_ON_DISK).offset);
    if (round == NULL)
        return;
    for (bool more = compaction_map(round) == 0; more;)
        more = compaction_clean(round) > 0 && compaction_swap(round, log) == ERR_NONE;
    compaction_end(round, log, &stats);
}

void cluster_init(struct cluster *c, struct world *w, char name)
{
    struct buffer command = {0};
    *c = (struct cluster){.w = w, .name = name, .m = metadata_new()};
    SUBMIT(c, form_cluster, form_cluster, slice_of(&c->name, 1), .level = level_in(w));
    if (w->tiers)
        metadata_load_resource(c->m, RESOURCE_TIER, TIER_RESOURCE,
                               (struct image_config){SLICE(TIER_STORES), SLICE("id")});
    command_encode_allocate_producer_ids(&command, &(struct allocate_producer_ids){0});
    CHECK(submit(c, &command, &c->old_id) == ERR_NONE);
    c->first_id = c->old_id;
    for (int n = 0; n < NODES; n++) {
        c->nodes[n] = (struct node){.disk = disk_new(), .broker_epoch = -1};
        node_start(c, n);
    }
}

void cluster_deinit(struct cluster *c)
{
    FOR_EACH (node, c->nodes, NODES) {
        node_close(node);
        disk_free(node->disk);
        buffer_deinit(&node->follows.bytes);
        buffer_deinit(&node->mirrors.bytes);
    }
    store_deinit(c);
    image_unref(c->img);
    metadata_free(c->m);
}
