/* Traffic of topics, and offsets, sizes and replicas of partitions. */
#include "broker/observe/metrics/metrics_topics.h"

#include <stdlib.h>

#include "broker/self.h"
#include "coord/quorum/quorum.h"
#include "replication/replicas/reads/reads.h"

static const struct metric_family TRAFFIC[TRAFFIC_KINDS] = {
    [TRAFFIC_RECORDS_IN] = {"kafka_server_brokertopicmetrics_messagesin_total", "counter",
                            "Records of producers that this broker appended."},
    [TRAFFIC_BYTES_IN] = {"kafka_server_brokertopicmetrics_bytesin_total", "counter",
                          "Bytes of producers' record batches that this broker appended."},
    [TRAFFIC_BYTES_OUT] = {"kafka_server_brokertopicmetrics_bytesout_total", "counter",
                           "Bytes of record batches sent to consumers."},
    [TRAFFIC_REPLICA_BYTES_OUT] = {"kafka_server_brokertopicmetrics_replicationbytesout_total",
                                   "counter", "Bytes of record batches sent to followers."},
    [TRAFFIC_PRODUCES] = {"kafka_server_brokertopicmetrics_totalproducerequests_total", "counter",
                          "Partitions in Produce requests."},
    [TRAFFIC_PRODUCES_FAILED] = {"kafka_server_brokertopicmetrics_failedproducerequests_total",
                                 "counter",
                                 "Partitions in Produce requests that were refused, except while "
                                 "their leader changed."},
    [TRAFFIC_FETCHES] = {"kafka_server_brokertopicmetrics_totalfetchrequests_total", "counter",
                         "Reads of partitions for Fetch requests."},
    [TRAFFIC_FETCHES_FAILED] = {"kafka_server_brokertopicmetrics_failedfetchrequests_total",
                                "counter",
                                "Reads of partitions for Fetch requests that failed, except while "
                                "their leader changed."},
};

enum value {
    END,
    START,
    REPLICAS,
    IN_SYNC,
    REPLICAS_COUNT,
    SIZE,
    LOG_START,
    LOG_END,
    VALUES_COUNT
};

static const struct metric_family PARTITIONS[VALUES_COUNT] = {
    [END] = {"kafka_topic_partition_current_offset", "gauge",
             "High watermark: the end of the records that consumers can read."},
    [START] = {"kafka_topic_partition_oldest_offset", "gauge", "First offset in the log."},
    [REPLICAS] = {"kafka_topic_partition_replicas", "gauge", "Number of assigned replicas."},
    [IN_SYNC] = {"kafka_topic_partition_in_sync_replica", "gauge",
                 "Number of replicas in sync, including the leader."},
    [REPLICAS_COUNT] = {"kafka_cluster_partition_replicascount", "gauge",
                        "Number of assigned replicas."},
    [SIZE] = {"kafka_log_log_size", "gauge", "Size of this broker's replica in bytes."},
    [LOG_START] = {"kafka_log_log_logstartoffset", "gauge",
                   "First offset of this broker's replica."},
    [LOG_END] = {"kafka_log_log_logendoffset", "gauge", "End offset of this broker's replica."},
};

enum shortage { UNDER_MIN_ISR, AT_MIN_ISR, UNDER_REPLICATED, TROUBLES_COUNT };

static const struct metric_family TROUBLES[TROUBLES_COUNT] = {
    [UNDER_MIN_ISR] = {"kafka_cluster_partition_underminisr", "gauge",
                       "1 for each partition whose ISR is too small for writes with acks=all."},
    [AT_MIN_ISR] = {"kafka_cluster_partition_atminisr", "gauge",
                    "1 for each partition whose ISR is just large enough for writes with "
                    "acks=all."},
    [UNDER_REPLICATED] = {"kafka_cluster_partition_underreplicated", "gauge",
                          "1 for each partition with fewer replicas in sync than it should have."},
};

struct topic_row {
    const struct image_topic *topic; /* NULL: the sum of all topics */
    uint64_t sums[TRAFFIC_KINDS];
};

struct partition_row {
    const struct image_topic *topic;
    int32_t index;
    bool leads;
    bool troubles[TROUBLES_COUNT];
    int64_t values[VALUES_COUNT];
};

struct metrics_topics {
    struct image *img;
    VEC(struct topic_row) topics;
    VEC(struct partition_row) partitions;
};

/* As in Kafka, a topic has series from its first request on. */
static void topic_read(struct metrics_topics *t, struct replicas *replicas,
                       const struct image_topic *topic)
{
    struct topic_row row = {.topic = topic};
    uint64_t any = 0;
    replicas_traffic(replicas, topic->id, row.sums);
    FOR_EACH (sum, row.sums, TRAFFIC_KINDS)
        any |= *sum;
    if (any != 0)
        vec_push(&t->topics, row);
}

static void partition_read_into(struct metrics_topics *t, const struct services *from,
                                const struct image_topic *topic, int32_t index)
{
    const struct image_partition *p = &topic->partitions[index];
    struct replica *r = nullptr;
    FOR_EACH (id, p->replicas, p->replicas_count)
        if (*id == from->self->id)
            r = replicas_find(from->replicas, topic->id, index);
    if (r == nullptr)
        return;
    struct replica_view view = replica_view(r);
    replica_unref(r);
    bool leads = p->leader == from->self->id;
    struct partition_row row = {
        .topic = topic,
        .index = index,
        .leads = leads,
        .troubles = {[UNDER_MIN_ISR] = leads && view.under_min_isr,
                     [AT_MIN_ISR] = leads && view.at_min_isr,
                     [UNDER_REPLICATED] =
                         leads && p->isr_count < p->replicas_count - p->adding_count},
        .values = {[END] = view.high_watermark,
                   [START] = view.log_start_offset,
                   [REPLICAS] = p->replicas_count,
                   [IN_SYNC] = p->isr_count,
                   [REPLICAS_COUNT] = p->replicas_count,
                   [SIZE] = view.size_bytes,
                   [LOG_START] = view.log_start_offset,
                   [LOG_END] = view.log_end_offset},
    };
    if (view.online)
        vec_push(&t->partitions, row);
}

struct metrics_topics *metrics_topics_read(const struct services *from)
{
    struct metrics_topics *t = mem_zalloc(sizeof(*t));
    struct topic_row all = {0};
    replicas_traffic_total(from->replicas, all.sums);
    vec_push(&t->topics, all);
    t->img = quorum_image(from->quorum);
    for (int i = 0; t->img != nullptr && i < t->img->topics_count; i++) {
        const struct image_topic *topic = t->img->topics[i];
        topic_read(t, from->replicas, topic);
        bool each = config_number(from->config, CONFIG_METRICS_PARTITIONS) != 0;
        for (int32_t k = 0; each && k < topic->partitions_count; k++)
            partition_read_into(t, from, topic, k);
    }
    return t;
}

void metrics_topics_free(struct metrics_topics *t)
{
    if (t == nullptr)
        return;
    vec_deinit(&t->topics);
    vec_deinit(&t->partitions);
    image_unref(t->img);
    free(t);
}

static void topic_row(const void *arg, int family, size_t i, struct exposition *e)
{
    const struct metrics_topics *t = arg;
    const struct topic_row *row = &t->topics.items[i];
    if (row->topic != nullptr && family == TRAFFIC_REPLICA_BYTES_OUT)
        return; /* Kafka has only the sum */
    metric_row(e, TRAFFIC[family].name);
    if (row->topic != nullptr)
        metric_label(e, "topic", row->topic->name);
    metric_value(e, (int64_t)row->sums[family]);
}

static void partition_labels(const struct partition_row *row, const char *name,
                             struct exposition *e)
{
    metric_row(e, name);
    metric_label(e, "topic", row->topic->name);
    metric_label_number(e, "partition", row->index);
}

static void partition_row(const void *arg, int family, size_t i, struct exposition *e)
{
    const struct metrics_topics *t = arg;
    const struct partition_row *row = &t->partitions.items[i];
    if (!row->leads && family < SIZE) /* the families from SIZE on tell of each replica */
        return;
    partition_labels(row, PARTITIONS[family].name, e);
    metric_value(e, row->values[family]);
}

/* Dashboards add these up. So partitions without trouble need no series, but there must be one. */
static void trouble_row(const void *arg, int family, size_t i, struct exposition *e)
{
    const struct metrics_topics *t = arg;
    if (i == 0) {
        metric_row(e, TROUBLES[family].name);
        metric_value(e, 0);
        return;
    }
    const struct partition_row *row = &t->partitions.items[i - 1];
    if (!row->troubles[family])
        return;
    partition_labels(row, TROUBLES[family].name, e);
    metric_value(e, 1);
}

void metrics_topics_tables(const struct metrics_topics *t,
                           struct metric_table out[METRICS_TOPICS_TABLES])
{
    out[0] = (struct metric_table){TRAFFIC, TRAFFIC_KINDS, t->topics.count, topic_row, t, false};
    out[1] = (struct metric_table){PARTITIONS, VALUES_COUNT, t->partitions.count, partition_row,
                                   t,          true};
    out[2] = (struct metric_table){
        TROUBLES, TROUBLES_COUNT, t->partitions.count + 1, trouble_row, t, true};
}
