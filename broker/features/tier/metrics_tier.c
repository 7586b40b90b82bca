/* Tiered storage: the calls of the store, and what each topic has there. A node without a store has
 * none of these metrics. */
#include "broker/features/tier/tiers_internal.h"
#include "broker/observe/metrics/exposition.h"
#include "coord/image/image_tier.h"
#include "proto/base/clock.h"

#define KAFKA "kafka_server_brokertopicmetrics_remote"

enum figure {
    LAG_BYTES,
    LAG_OBJECTS,
    LAG_SECONDS,
    DUE_BYTES,
    DUE_OBJECTS,
    SIZE,
    OBJECTS,
    FAILING,
    FIGURES
};

static const struct metric_family TOPICS[FIGURES] = {
    [LAG_BYTES] = {KAFKA "copylagbytes", "gauge", "Bytes whose upload is due."},
    [LAG_OBJECTS] = {KAFKA "copylagsegments", "gauge", "Objects that these bytes will fill."},
    [LAG_SECONDS] = {"millrace_tier_lag_seconds", "gauge",
                     "How long the oldest record that is not uploaded has waited."},
    [DUE_BYTES] = {KAFKA "deletelagbytes", "gauge", "Bytes whose deletion in the store is due."},
    [DUE_OBJECTS] = {KAFKA "deletelagsegments", "gauge", "Objects whose deletion is due."},
    [SIZE] = {KAFKA "logsizebytes", "gauge", "Bytes of records in the store."},
    [OBJECTS] = {KAFKA "logmetadatacount", "gauge", "Objects with records in the store."},
    [FAILING] = {"millrace_tier_failing_partitions", "gauge",
                 "Partitions whose last upload or deletion has failed."},
};

struct row {
    const struct image_topic *topic;
    int64_t figures[FIGURES];
};

/* Adds up the partitions that this broker leads. Returns false if there is none. */
static bool row_read(const struct services *from, struct row *row)
{
    int64_t object_bytes = config_number(from->config, CONFIG_TIER_OBJECT_BYTES), *f = row->figures;
    bool any = false;
    for (int32_t i = 0; i < row->topic->partitions_count; i++) {
        struct tiers_partition p;
        const struct image_tier *head = row->topic->partitions[i].tier;
        if (!tiers_partition(from->subsystems->tier, row->topic->id, i, &p))
            continue;
        any = true;
        f[LAG_BYTES] += p.overdue ? p.lag_bytes : 0;
        f[LAG_OBJECTS] += p.overdue ? (p.lag_bytes + object_bytes - 1) / object_bytes : 0;
        f[LAG_SECONDS] = MAX(f[LAG_SECONDS], p.lag_ms / 1000);
        f[DUE_BYTES] += p.undeleted_bytes;
        f[DUE_OBJECTS] += p.undeleted_objects;
        f[SIZE] += head != nullptr ? head->bytes : 0;
        f[OBJECTS] += head != nullptr ? head->objects : 0;
        f[FAILING] += p.failing;
    }
    return any;
}

static void topics_print(const struct services *from, struct exposition *e)
{
    VEC(struct row) rows = {0};
    struct image *img = quorum_image(from->quorum);
    for (int32_t i = 0; img != nullptr && i < img->topics_count; i++) {
        struct row row = {.topic = img->topics[i]};
        if (image_topic_is_tiered(img, row.topic) && row_read(from, &row))
            vec_push(&rows, row);
    }
    for (int k = 0; k < FIGURES; k++) {
        if (!metric_begin(e, TOPICS[k].name, TOPICS[k].type, TOPICS[k].help))
            continue;
        FOR_EACH (row, rows.items, rows.count) {
            metric_row(e, TOPICS[k].name);
            metric_label(e, "topic", row->topic->name);
            metric_value(e, row->figures[k]);
        }
    }
    const char *key = config_text(from->config, CONFIG_TIER_RESTORE_KEY);
    if (img != nullptr && key != nullptr && *key != '\0' && !image_tier_is_read_only(img))
        metric_one(e, "millrace_tier_restore_point_age_seconds", "gauge",
                   "Age of the newest restore point in the store; since 1970 if there is none.",
                   (double)MAX(clock_wall_ms() - image_tier_point_ms(img), (int64_t)0) / 1000);
    vec_deinit(&rows);
    image_unref(img);
}

static void count(struct exposition *e, const char *name, const char *help, int64_t value)
{
    metric_one(e, name, "counter", help, (double)value);
}

void metrics_tier_print(const struct services *from, struct exposition *e)
{
    struct tiers_status s;
    if (!tiers_status(from->subsystems->tier, &s))
        return;
    const struct tiers_calls *puts = &s.calls[STORE_PUT], *deletes = &s.calls[STORE_DELETE];
    int64_t failing_ms = MAX(s.failing_ms, s.reads_failing_ms);
    count(e, KAFKA "copybytes_total", "Bytes written to the store.", puts->bytes);
    count(e, KAFKA "copyrequests_total", "Writes to the store.", puts->requests);
    count(e, KAFKA "copyerrors_total", "Writes to the store that failed.", puts->errors);
    count(e, KAFKA "fetchbytes_total", "Bytes read from the store for clients.", s.cache.bytes);
    count(e, KAFKA "fetchrequests_total", "Reads from the store for clients.", s.cache.requests);
    count(e, KAFKA "fetcherrors_total", "Reads for clients that failed.", s.cache.errors);
    count(e, KAFKA "deleterequests_total", "Deletions in the store.", deletes->requests);
    count(e, KAFKA "deleteerrors_total", "Deletions in the store that failed.", deletes->errors);
    count(e, "millrace_tier_cache_hits_total", "Reads that the cache has served.", s.cache.hits);
    count(e, "millrace_tier_cache_misses_total", "Chunks for which a client had to wait.",
          s.cache.misses);
    metric_one(e, "millrace_tier_cache_bytes", "gauge", "Size of the cache on the disk.",
               (double)s.cache.file_bytes);
    metric_one(e, "millrace_tier_store_failing_seconds", "gauge",
               "For how long the store has failed; 0 while it works.",
               failing_ms < 0 ? 0 : (double)MAX(failing_ms, (int64_t)1) / 1000);
    topics_print(from, e);
}
