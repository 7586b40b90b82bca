/* Starts and stops tiered storage, and gives its jobs the store and the quorum. */
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "broker/core/config/node_settings.h"
#include "broker/features/tier/restore_points.h"
#include "broker/features/tier/tiers_internal.h"
#include "coord/image/image_resources.h"
#include "coord/image/image_tier.h"
#include "coord/quorum/pending.h"
#include "proto/base/backoff.h"
#include "proto/base/clock.h"
#include "proto/base/logging.h"
#include "proto/base/rng.h"
#include "replication/log/files/partition_metadata.h"
#include "replication/replicas/folder_health.h"
#include "replication/replicas/read_check.h"
#include "replication/replicas/reads/reads.h"
#include "replication/replicas/reads/tier_reads.h"

#define CACHE_FOLDER "tier-cache"
constexpr int COMMIT_MS = 5000;
constexpr int TEND_MS = 2000;
constexpr int WORKERS = 8;
constexpr int RETRY_MS = 250;
constexpr int RETRY_MS_MAX = 10000;
constexpr int TELL_MS = 60000; /* between two log lines about a store that stays down */
constexpr int PAUSE_US = 2000; /* after each check, and four times its duration */
constexpr int PAUSE_US_MAX = 500000;

/* --- The hands of jobs --- */

static int64_t hands_now_ms(void *arg)
{
    (void)arg;
    return clock_monotonic_ms();
}

static void hands_call(void *arg, enum store_op op, struct store_call *calls, int count)
{
    struct tiers *t = arg;
    const struct store *s = &t->host.store;
    void (*const begin[STORE_OPS])(void *, struct store_call *) = {s->put, s->get, s->list,
                                                                   s->delete};
    store_await(s, begin[op], calls, count);
    mutex_lock(&t->lock);
    FOR_EACH (call, calls, count) {
        int64_t bytes = (int64_t)call->bytes.size;
        FOR_EACH (part, call->parts, call->parts_count)
            bytes += part->size;
        t->calls[op].requests++;
        t->calls[op].errors += call->err != 0;
        t->calls[op].bytes += call->err == 0 ? bytes : 0;
        if (op == STORE_PUT && call->err == 0)
            t->paid_us += bytes * 1000000 / t->bytes_per_second;
    }
    mutex_unlock(&t->lock);
}

enum error_code tiers_submit(struct tiers *t, struct buffer *command)
{
    struct quorum_pending pending;
    if (atomic_load(&t->stopping)) {
        buffer_deinit(command);
        return ERR_REQUEST_TIMED_OUT;
    }
    quorum_begin(t->parts.quorum, command, COMMIT_MS, &pending);
    return quorum_wait(&pending);
}

enum error_code tiers_set(struct tiers *t, const char *name, int64_t number)
{
    char text[24];
    snprintf(text, sizeof(text), "%lld", (long long)number);
    struct command_config_op op = {slice_from_text(name), CONFIG_SET, slice_from_text(text)};
    struct buffer command = {0};
    command_encode_alter_resource(
        &command, &(struct alter_resource){RESOURCE_TIER, TIER_RESOURCE, false, &op, 1});
    return tiers_submit(t, &command);
}

static enum error_code hands_commit(void *arg, const struct tier_change *c)
{
    struct buffer command = {0};
    command_encode_tier_commit(&command, &(struct tier_commit){.topic_id = c->topic_id,
                                                               .partition = c->partition,
                                                               .leader_epoch = c->leader_epoch,
                                                               .version = c->version,
                                                               .start_offset = c->start_offset,
                                                               .end_offset = c->end_offset,
                                                               .last_epoch = c->last_epoch,
                                                               .bytes = c->bytes,
                                                               .objects = c->objects,
                                                               .index = c->index});
    return tiers_submit(arg, &command);
}

void tiers_raise_start(struct quorum *quorum, struct replica *r, int64_t offset, int64_t timeout_ms)
{
    struct replica_view view = replica_view(r);
    struct buffer command = {0};
    if (view.role != PARTITION_LEADER || offset <= view.log_start_offset ||
        offset > view.high_watermark)
        return;
    command_encode_tier_commit(&command, &(struct tier_commit){.topic_id = r->topic_id,
                                                               .partition = r->index,
                                                               .leader_epoch = view.leader_epoch,
                                                               .version = TIER_RAISE_START,
                                                               .start_offset = offset});
    quorum_submit(quorum, &command, timeout_ms, nullptr, nullptr);
}

static struct tier_cleaner cleaner_of(const struct tiers *t, const struct image *img)
{
    const struct config *c = t->parts.config;
    bool enabled = config_number(c, CONFIG_CLEANER) != 0;
    return (struct tier_cleaner){
        .map_bytes_max = enabled ? node_setting_number(c, img, CONFIG_CLEANER_BUFFER) : 0,
        .backoff_ms = node_setting_number(c, img, CONFIG_CLEANER_BACKOFF_MS),
        .bytes_per_second = MAX(node_setting_number(c, img, CONFIG_CLEANER_RATE), (int64_t)1),
        .fs = &fs_real,
        .path = tier_cache_compacted_path(t->reader.cache)};
}

struct tier_options tiers_options(struct tiers *t, const struct image *img)
{
    const struct config *c = t->parts.config;
    const char *secret = config_text(c, CONFIG_TIER_RESTORE_KEY);
    bool limited = node_setting_number(c, img, CONFIG_TIER_COPY_RATE) < INT64_MAX;
    struct tier_options options = {.generation = image_tier_generation(img),
                                   .age = self_age(t->parts.self),
                                   .object_bytes = config_number(c, CONFIG_TIER_OBJECT_BYTES),
                                   .chunk_bytes = config_number(c, CONFIG_TIER_CHUNK_BYTES),
                                   .upload_ms = config_number(c, CONFIG_TIER_UPLOAD_MS),
                                   .retention_check_ms =
                                       config_number(c, CONFIG_RETENTION_CHECK_MS),
                                   .delete_delay_ms = config_number(c, CONFIG_TIER_DELETE_DELAY_MS),
                                   .sweep_ms = config_number(c, CONFIG_TIER_SWEEP_MS),
                                   .fanout = TIER_FANOUT,
                                   .uploads_max = limited ? 1 : TIER_UPLOADS_MAX};
    options.point = secret != nullptr && *secret != '\0' ? image_tier_point_ms(img) : -1;
    options.reads_footers_only = config_number(c, CONFIG_TIER_READ_ALL) == 0;
    options.cleaner = cleaner_of(t, img);
    tier_prefix(img->cluster_id, options.prefix);
    return options;
}

/* --- The store's health --- */

bool tiers_note(struct tiers *t, const struct tier_outcome *outcome)
{
    int64_t now_ms = clock_monotonic_ms();
    if (atomic_load(&t->stopping) || outcome->err == -ESTALE)
        return false;
    if (outcome->err == 0 && t->failures > 0)
        LOG_INFO("the store works again", "failed_ms=%lld",
                 (long long)(now_ms - t->failing_since_ms));
    if (outcome->err == 0)
        t->failures = 0;
    if (outcome->err == -EPERM && !outcome->store_failed)
        ownership_note(t, RIVAL_SUCCESSOR, true);
    if (!outcome->store_failed)
        return outcome->err != 0;
    if (t->failures++ == 0)
        t->failing_since_ms = now_ms;
    t->retry_ms = now_ms + backoff_ms(RETRY_MS, RETRY_MS_MAX, t->failures);
    memcpy(t->reason, outcome->reason, sizeof(t->reason));
    if (t->failures == 1 || now_ms - t->told_ms >= TELL_MS) {
        t->told_ms = now_ms;
        LOG_ERROR("the store fails",
                  "reason=\"%s\" next=\"records stay on the disks until it works\"", t->reason);
    }
    return false;
}

bool tiers_status(struct tiers *t, struct tiers_status *out)
{
    *out = (struct tiers_status){.failing_ms = -1, .reads_failing_ms = -1};
    if (t == nullptr)
        return false;
    int64_t now_ms = clock_monotonic_ms();
    out->cache = tier_cache_counts(t->reader.cache);
    if (out->cache.failing_since_ms >= 0 && now_ms - out->cache.failed_ms < TELL_MS)
        out->reads_failing_ms = MAX(now_ms - out->cache.failing_since_ms, (int64_t)0);
    mutex_lock(&t->lock);
    memcpy(out->calls, t->calls, sizeof(t->calls));
    ownership_status(t, out);
    if (t->failures > 0) {
        out->failing_ms = MAX(now_ms - t->failing_since_ms, (int64_t)0);
        memcpy(out->reason, t->reason, sizeof(t->reason));
    }
    mutex_unlock(&t->lock);
    return true;
}

/* Whether the cluster is about to note its store. Until then, no topic can be tiered. */
static bool tiers_is_awaited(void *t, const struct image *img)
{
    struct tiers_status status;
    return tiers_status(t, &status) && status.failing_ms < 0 &&
           (img == nullptr || slice_is_null(image_tier_store(img)));
}

/* --- The cache --- */

static void loaded(void *arg, struct uuid topic_id, int32_t partition)
{
    const struct tiers *t = arg;
    replicas_tier_loaded(t->parts.replicas, topic_id, partition);
}

static int first_working_dir(struct replicas *rs)
{
    int at = 0;
    while (at + 1 < replicas_dirs_count(rs) && replicas_dir_failed(rs, at))
        at++;
    return at;
}

const char *tiers_log_dir(const struct tiers *t)
{
    return replicas_dir_path(t->parts.replicas, first_working_dir(t->parts.replicas));
}

static void cache_path(const struct tiers *t, int dir, char path[FS_PATH_MAX])
{
    snprintf(path, FS_PATH_MAX, "%s/" CACHE_FOLDER, replicas_dir_path(t->parts.replicas, dir));
}

static struct tier_cache *cache_make(struct tiers *t)
{
    struct replicas *rs = t->parts.replicas;
    char path[FS_PATH_MAX];
    t->cache_dir = first_working_dir(rs);
    /* The last process may have had its cache in a later folder. */
    for (int dir = t->cache_dir + 1; dir < replicas_dirs_count(rs); dir++) {
        cache_path(t, dir, path);
        if (!replicas_dir_failed(rs, dir))
            (void)!partition_folder_remove(replicas_folder_fs(rs, dir), path);
    }
    cache_path(t, t->cache_dir, path);
    return tier_cache_new(&(struct tier_cache_parts){
        .store = &t->host.store,
        .fs = replicas_folder_fs(rs, t->cache_dir),
        .dir = path,
        .bytes_max = config_number(t->parts.config, CONFIG_TIER_CACHE_BYTES),
        .arg = t,
        .now_ms = hands_now_ms,
        .loaded = loaded});
}

/* Keeps the cache in the first log folder that works. */
static void cache_tend(struct tiers *t)
{
    char path[FS_PATH_MAX];
    int dir = first_working_dir(t->parts.replicas);
    if (dir != t->cache_dir && !replicas_dir_failed(t->parts.replicas, dir)) {
        t->cache_dir = dir;
        cache_path(t, dir, path);
        LOG_INFO("moving the tier's cache, its log folder has failed", "to=%s", path);
        tier_cache_move(t->reader.cache, replicas_folder_fs(t->parts.replicas, dir), path);
    }
    tier_cache_tend(t->reader.cache);
}

/* --- The thread --- */

static void rates_apply(struct tiers *t, const struct image *img)
{
    int64_t rate = node_setting_number(t->parts.config, img, CONFIG_TIER_COPY_RATE);
    tier_cache_set_rate(t->reader.cache,
                        node_setting_number(t->parts.config, img, CONFIG_TIER_FETCH_RATE));
    mutex_lock(&t->lock);
    int64_t floor_us = clock_monotonic_us() - 1000000;
    t->paid_us = rate == t->bytes_per_second ? MAX(t->paid_us, floor_us) : floor_us;
    t->bytes_per_second = rate;
    mutex_unlock(&t->lock);
}

static bool topic_is_gone(void *img, struct uuid topic_id)
{
    return image_find_topic_by_id(img, topic_id) == nullptr;
}

static void tiers_run(void *arg)
{
    struct tiers *t = arg;
    struct image *before = nullptr;
    int64_t tended_ms = 0;
    int64_t wait_ms = MIN(config_number(t->parts.config, CONFIG_TIER_TASK_MS), (int64_t)INT32_MAX);
    while (!rest_for(&t->rest, wait_ms)) {
        int64_t began_us = clock_monotonic_us();
        atomic_store(&t->woken, false);
        struct image *img = wiring_image(t->parts.wiring);
        if (img != nullptr) {
            rates_apply(t, img);
            ownership_tend(t, before, img);
            schedule_jobs(t, img);
            tier_cache_forget(t->reader.cache, topic_is_gone, img);
        }
        image_unref(before);
        before = img;
        int64_t pause_us = PAUSE_US + 4 * (clock_monotonic_us() - began_us);
        if (began_us / 1000 - tended_ms >= TEND_MS) {
            tended_ms = began_us / 1000;
            cache_tend(t);
        }
        usleep((useconds_t)MIN(pause_us, (int64_t)PAUSE_US_MAX));
    }
    image_unref(before);
}

static void tiers_published(void *state, const struct image *img)
{
    struct tiers *t = state;
    if (slice_is_null(img->cluster_id))
        return;
    mutex_lock(&t->lock);
    if (!t->has_prefix)
        tier_prefix(img->cluster_id, t->reader.prefix);
    t->has_prefix = true;
    mutex_unlock(&t->lock);
}

void tiers_wake(struct tiers *t)
{
    if (!atomic_exchange(&t->woken, true))
        rest_cut(&t->rest);
}

static void tiers_applied(void *state, const struct image *img)
{
    (void)img;
    tiers_wake(state);
}

/* --- Start and stop --- */

static int tiers_start(const struct services *parts, void **out)
{
    struct store_host host;
    if (!store_is_wanted(parts->config) && config_number(parts->config, CONFIG_TIER) != 0)
        LOG_WARN("tiered storage stays off, it has no store", "key=%s right=\"set %s\"",
                 config_name(CONFIG_TIER), config_name(CONFIG_STORE_URL));
    if (!store_is_wanted(parts->config) || !parts->config->is_broker)
        return 0;
    int err = store_open(parts->config, &host);
    if (err != 0)
        return err;
    struct tiers *t = *out = mem_zalloc(sizeof(*t));
    t->parts = *parts;
    t->host = host;
    t->hands = (struct tier_hands){t, hands_call, hands_commit, read_check, hands_now_ms};
    t->workers = work_queue_new("tier-jobs", WORKERS);
    t->bytes_per_second = INT64_MAX;
    uuid_to_text(rng_system_uuid(), t->own_id);
    mutex_init(&t->lock);
    rest_init(&t->rest);
    t->reader.cache = cache_make(t);
    replicas_set_tier(parts->replicas, &t->reader);
    err = thread_start(&t->thread, &BACKGROUND, "tiering", tiers_run, t);
    return err == 0 ? restore_points_start(t, &t->points) : err;
}

static void tiers_stop(void *state)
{
    struct tiers *t = state;
    atomic_store(&t->stopping, true);
    t->host.stop(t->host.store.arg);
    rest_end(&t->rest);
    pthread_join(t->thread, nullptr);
    restore_points_stop(t->points);
    t->points = nullptr;
    work_queue_stop(t->workers);
}

static void tiers_free(void *state)
{
    struct tiers *t = state;
    t->host.free(t->host.store.arg);
    replicas_set_tier(t->parts.replicas, nullptr);
    tier_cache_free(t->reader.cache);
    schedule_deinit(t);
    vec_deinit(&t->lost);
    work_queue_free(t->workers);
    rest_deinit(&t->rest);
    mutex_deinit(&t->lock);
    free(t);
}

const struct subsystem TIER_SUBSYSTEM = {
    .start = tiers_start,
    .published = tiers_published,
    .applied = tiers_applied,
    .is_awaited = tiers_is_awaited,
    /* Readers may wait for the store, and the store's threads use the replicas. */
    .stop = {[STOP_CANCEL] = tiers_stop, [STOP_DETACH] = tiers_free},
    .check_topic = topic_tier_check,
    .metrics = metrics_tier_print,
    .log_events = TIER_LOG_EVENTS,
    .replica_facts = tier_replica_facts,
    .explain_storage = why_tier,
};
