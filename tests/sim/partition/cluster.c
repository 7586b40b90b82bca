/* A cluster: the real state machine, which decides at once, and nodes that learn of it later. */
#include "broker/core/cluster/mirroring.h"
#include "coord/image/best_log.h"
#include "replication/replicas/replicas_internal.h"
#include "tests/sim/partition/world.h"

/* --- The metadata --- */

enum error_code submit(struct cluster *c, int64_t *number)
{
    struct buffer batch = {0}, entry = {0};
    struct slice bytes = buffer_slice(&c->command);
    struct changes changes = {0};
    struct command_results results = {0};
    struct arena arena;
    arena_init(&arena, 0);
    command_batch_encode(&batch, &(struct command_batch){0, TOPIC_ID, ++c->index, &bytes, 1, 0});
    bytes = buffer_slice(&batch);
    command_entry_encode(&entry, &bytes, 1);
    metadata_apply(c->m, c->index, buffer_slice(&entry), &arena, &changes, &results);
    enum error_code err = results.list.items[0].error_code;
    if (number != nullptr)
        *number = command_value_int64(results.list.items[0].value);
    image_unref(c->img);
    c->img = metadata_image(c->m);
    vec_deinit(&changes.list);
    vec_deinit(&results.list);
    arena_deinit(&arena);
    buffer_deinit(&c->command);
    buffer_deinit(&batch);
    buffer_deinit(&entry);
    return err;
}

const struct image_topic *topic_of(const struct cluster *c)
{
    return c->img->topics[0];
}

const struct image_partition *state_of(const struct cluster *c)
{
    return topic_of(c)->partitions;
}

struct partition_tier head_of(const struct cluster *c)
{
    const struct image_tier *t = state_of(c)->tier;
    if (t == nullptr)
        return (struct partition_tier){0};
    return (struct partition_tier){t->version,    t->life,       t->start_offset,
                                   t->end_offset, t->last_epoch, .index = t->index};
}

struct node *leader_of(struct cluster *c)
{
    const struct image_partition *state = state_of(c);
    struct partition *p = state->leader >= 0 ? c->nodes[state->leader].p : nullptr;
    bool knows = p != nullptr && partition_leader_epoch(p) == state->leader_epoch;
    return knows ? &c->nodes[state->leader] : nullptr;
}

bool hosts(const struct node *node)
{
    return ids_contain(state_of(node->c)->replicas, state_of(node->c)->replicas_count, node->id);
}

bool in_isr(const struct node *node)
{
    return ids_contain(state_of(node->c)->isr, state_of(node->c)->isr_count, node->id);
}

/* --- A node --- */

bool runs(const struct node *node)
{
    return node->p != nullptr && node->w->now_ms >= node->frozen_until_ms &&
           !disk_stopped(node->disk);
}

void node_expect(struct node *node, int err, const char *doing)
{
    if (err != 0 && !disk_stopped(node->disk))
        fail(node->w, "%s: error %d while it %s", node->name, err, doing);
}

static struct partition_config config_of(const struct cluster *c)
{
    struct partition_config config = c->w->plan.config;
    config.log.tier.enabled = image_topic_is_tiered(c->img, topic_of(c));
    return config;
}

/* Only what was flushed has counted, so the node may claim a clean stop. */
static void node_register(struct node *node)
{
    struct image_endpoint endpoint = {SLICE("L"), SLICE("host"), 1, 0};
    struct register_broker hello = {.node_id = node->id,
                                    .clean_epoch = node->broker_epoch,
                                    .former_epoch = MAX(node->broker_epoch, (int64_t)0),
                                    .endpoints = &endpoint,
                                    .endpoints_count = 1,
                                    .level = node->w->plan.level};
    int64_t unique = node->c->index + 1;
    memcpy(hello.incarnation.bytes, &unique, sizeof(unique));
    command_encode_register_broker(&node->c->command, &hello);
    CHECK(submit(node->c, &node->broker_epoch) == ERR_NONE);
    (void)SUBMIT(node->c, unfence_broker, broker_change, node->id, -1);
}

/* A replica that no election counts on may return with an empty disk, or with an old one. */
static const char *disk_harm(struct node *node)
{
    int harm = partition_has_member(state_of(node->c), node->id) ? -1 : draw(node->w, 6);
    if (harm > 1 && node->old_disk == nullptr)
        node->old_disk = disk_copy(node->disk);
    if (harm != 0 && (harm != 1 || node->old_disk == nullptr))
        return "";
    disk_free(node->disk);
    node->disk = harm == 0 ? disk_new() : disk_copy(node->old_disk);
    node->cleaned_offset = node->high_watermark = 0;
    node->agreed_epoch = -1;
    node->w->counters[harm == 0 ? COUNTER_wipes : COUNTER_old_disks]++;
    return harm == 0 ? " empty" : " with an old disk";
}

void node_start(struct node *node)
{
    struct world *w = node->w;
    struct partition_config config = config_of(node->c);
    struct log *log;
    trace(w, "%s starts%s", node->name, disk_harm(node));
    (void)SUBMIT(node->c, fence_broker, broker_change, node->id, -1);
    node_register(node);
    config.log.cleaned_offset = node->cleaned_offset;
    node->fs = disk_fs(node->disk);
    CHECK(node->fs.make_dir(node->fs.arg, "/data") == 0);
    node_expect(node,
                log_open("/data/t-0", &node->fs, &config.log, TOPIC_ID, false, 0, w->now_ms, &log),
                "opens its log");
    if (log == nullptr)
        return;
    node_expect(node, log_restore(log, 0, node->cleaned_offset), "restores its log");
    node->p = partition_new(node->id, SLICE("t"), TOPIC_ID, 0, &config, log, node->high_watermark);
    node->frozen_until_ms = 0;
    node->cleaner_pace = 2 << 2 * draw(w, 4); /* so the logs differ */
    node->copy_pace = 1 << draw(w, 4);
    tier_start(node);
    node_flush(node);
    node_apply(node);
}

static void node_close(struct node *node)
{
    tier_stop(node);
    compaction_stop(node);
    partition_free(node->p);
    image_unref(node->img);
    node->p = nullptr;
    node->img = nullptr;
    node->follows.flies = node->mirrors.flies = false;
}

void node_crash(struct node *node)
{
    trace(node->w, "%s crashes", node->name);
    disk_stop_after(node->disk, 0);
    node_close(node);
    disk_crash(node->disk, &node->w->rng);
    node->back_ms = node->w->now_ms + draw(node->w, node->w->plan.away_ms);
    (void)SUBMIT(node->c, fence_broker, broker_change, node->id, -1);
    COUNT(node->w, crashes, 1);
}

void node_flush(struct node *node)
{
    struct log *log = node->p->log;
    struct partition_effects fx = {0};
    struct log_flush flush;
    enum error_code err = ERR_NONE;
    while (err == ERR_NONE && log_flush_begin(log, &flush))
        err = log_flush_end(log, &flush, log_flush_sync(log, &flush));
    node_expect(node, err, "flushes");
    partition_flushed(node->p, node->w->now_ms, &fx);
    node_react(node, &fx);
}

void node_react(struct node *node, const struct partition_effects *fx)
{
    const struct isr_proposal *to = &fx->proposal;
    struct command_isr_member members[NODES];
    history_learn(node);
    if (!fx->propose)
        return;
    for (int i = 0; i < to->isr_count; i++)
        members[i] = (struct command_isr_member){to->isr[i], to->broker_epochs[i]};
    enum error_code err =
        SUBMIT(node->c, alter_partition, alter_partition, node->id, node->broker_epoch, TOPIC_ID, 0,
               to->leader_epoch, to->partition_epoch, members, to->isr_count, to->verdict);
    struct node *last = &node->c->nodes[to->isr[to->isr_count - 1]];
    if (err != ERR_NONE) {
        partition_proposal_failed(node->p, to, err, node->w->now_ms);
    } else if (to->expands && last->p != nullptr) {
        trace(node->w, "%s joins the ISR", last->name);
        check_replica(last, last->c, partition_start_offset(last->p));
    }
}

/* An unclean election needs to know how far the logs go. */
static void log_report(struct node *node)
{
    struct command_log log = {TOPIC_ID, 0, state_of(node->c)->leader_epoch, {.node_id = node->id}};
    replica_report_offsets(node->p, &log.report);
    (void)SUBMIT(node->c, report_logs, report_logs, node->id, node->broker_epoch, &log, 1);
}

void node_apply(struct node *node)
{
    struct cluster *c = node->c;
    const struct image_partition *now = state_of(c);
    struct partition *p = node->p;
    struct partition_effects fx = {0};
    if (node->img == c->img)
        return;
    if (!hosts(node)) { /* it keeps its folder, to which the replica may move back */
        node_crash(node);
        return;
    }
    image_unref(node->img);
    node->img = image_ref(c->img);
    struct partition_config config = config_of(c);
    struct partition_state state = {
        .leader = now->leader,
        .leader_epoch = now->leader_epoch,
        .partition_epoch = now->partition_epoch,
        .replicas_count = now->replicas_count,
        .isr_count = now->isr_count,
        .eligible = ids_contain(now->elr, now->elr_count, node->id),
        .sure = partition_is_sure_of(now, node->id),
        .successor = {now->successor >= 0, image_leader_moves_away(now), now->successor},
        .tier = head_of(c),
        .mirror = mirroring_of(c->img, topic_of(c), 0, c->w->now_ms)};
    memcpy(state.replicas, now->replicas, sizeof(int32_t) * (size_t)now->replicas_count);
    memcpy(state.isr, now->isr, sizeof(int32_t) * (size_t)now->isr_count);
    for (int i = 0; i < now->replicas_count; i++)
        state.absent |= (uint32_t)!image_broker_here(c->img, now->replicas[i]) << i;
    int64_t end = log_end_offset(p->log);
    int32_t last_epoch = log_epoch_at(p->log, end - 1);
    partition_configure(p, &config);
    enum error_code err = partition_apply(p, &state, c->w->now_ms, &fx);
    node_expect(node, err, "takes its role");
    if (err != ERR_NONE)
        return;
    if (fx.role_changed || fx.cut)
        trace(c->w, "%s sees leader %d in epoch %d, and ends at %lld (%lld before)", node->name,
              state.leader, state.leader_epoch, (long long)log_end_offset(p->log), (long long)end);
    if (c->w->plan.mirrors)
        mirror_check_role(node, end, last_epoch);
    if (fx.role_changed && p->role == PARTITION_LEADER)
        history_lead(node, fx.cut);
    if (state.leader < 0 && partition_find_report(now, node->id) == nullptr)
        log_report(node);
    node_react(node, &fx);
}

/* --- A cluster --- */

void cluster_init(struct cluster *c, struct world *w, char name, const struct cluster *source)
{
    *c = (struct cluster){w,           name,           w->plan.stores[name - 'A'], metadata_new(),
                          .epoch = -1, .cut_epoch = -1};
    struct image_config minimum = {SLICE("min.insync.replicas"), SLICE("1")}; /* as in the plan */
    (void)SUBMIT(c, form_cluster, form_cluster, slice_of(&c->name, 1), .configs = &minimum,
                 .configs_count = 1, .level = w->plan.level);
    if (c->has_store)
        metadata_load_resource(c->m, RESOURCE_TIER, TIER_RESOURCE,
                               (struct image_config){SLICE(TIER_STORES), SLICE("id")});
    command_encode_allocate_producer_ids(&c->command, &(struct allocate_producer_ids){0});
    CHECK(submit(c, &c->old_id) == ERR_NONE);
    c->first_id = c->old_id;
    for (int n = 0; n < NODES; n++) {
        c->nodes[n] = (struct node){
            w, c, n, {name, (char)('0' + n)}, disk_new(), .broker_epoch = -1, .agreed_epoch = -1};
        node_register(&c->nodes[n]);
    }
    struct image_config tiered = {TIER_ENABLE, SLICE("true")};
    struct create_topic topic = {
        SLICE("t"), TOPIC_ID,           1,
        REPLICAS,   .configs = &tiered, .configs_count = c->has_store && w->plan.late_ms == 0};
    if (source != nullptr) {
        mirror_begin(c, source, topic);
    } else {
        command_encode_create_topic(&c->command, &topic);
        CHECK(submit(c, nullptr) == ERR_NONE);
    }
}

void cluster_deinit(struct cluster *c)
{
    FOR_EACH (node, c->nodes, NODES) {
        if (node->p != nullptr)
            node_close(node);
        disk_free(node->disk);
        if (node->old_disk != nullptr)
            disk_free(node->old_disk);
        buffer_deinit(&node->follows.bytes);
        buffer_deinit(&node->mirrors.bytes);
    }
    store_deinit(c);
    vec_deinit(&c->history);
    image_unref(c->img);
    metadata_free(c->m);
}
