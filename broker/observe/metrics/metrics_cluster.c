/* Brokers, topics and partitions of the whole cluster. */
#include "broker/observe/metrics/metrics_cluster.h"

enum broker_family { BROKERS, BROKER_INFO, BROKER_FAMILIES };

static const struct metric_family BROKER[BROKER_FAMILIES] = {
    [BROKERS] = {"kafka_brokers", "gauge", "Registered brokers that are not fenced."},
    [BROKER_INFO] = {"kafka_broker_info", "gauge", "1, with a broker's id and address as labels."},
};

static const struct metric_family TOPIC = {"kafka_topic_partitions", "gauge",
                                           "Number of partitions."};

enum value {
    END,
    START,
    REPLICAS,
    IN_SYNC,
    LEADER,
    LEADER_IS_PREFERRED,
    UNDER_REPLICATED,
    VALUES_COUNT
};

static const struct metric_family PARTITION[VALUES_COUNT] = {
    [END] = {"kafka_topic_partition_current_offset", "gauge",
             "High watermark: the end of the records that consumers can read."},
    [START] = {"kafka_topic_partition_oldest_offset", "gauge", "First offset in the log."},
    [REPLICAS] = {"kafka_topic_partition_replicas", "gauge", "Number of assigned replicas."},
    [IN_SYNC] = {"kafka_topic_partition_in_sync_replica", "gauge",
                 "Number of replicas in sync, including the leader."},
    [LEADER] = {"kafka_topic_partition_leader", "gauge", "Node id of the leader."},
    [LEADER_IS_PREFERRED] = {"kafka_topic_partition_leader_is_preferred", "gauge",
                             "1 if the first replica leads, else 0."},
    [UNDER_REPLICATED] = {"kafka_topic_partition_under_replicated_partition", "gauge",
                          "1 if a replica is outside the ISR, else 0."},
};

static void broker_row(const void *arg, int family, size_t i, struct exposition *e)
{
    const struct image *img = survey_image(arg);
    const struct image_broker *b = i > 0 ? img->brokers[i - 1] : nullptr;
    int here = 0;
    if (b == nullptr && family == BROKERS) {
        FOR_EACH (other, img->brokers, img->brokers_count)
            here += !(*other)->fenced;
        metric_row(e, BROKER[family].name);
        metric_value(e, here);
    }
    if (b == nullptr || family == BROKERS || b->fenced || b->endpoints_count == 0)
        return;
    char address[300];
    snprintf(address, sizeof(address), SLICE_FMT ":%d", SLICE_ARG(b->endpoints[0].host),
             b->endpoints[0].port);
    metric_row(e, BROKER[family].name);
    metric_label_number(e, "id", b->node_id);
    metric_label(e, "address", slice_from_text(address));
    metric_value(e, 1);
}

static void topic_row(const void *arg, int family, size_t i, struct exposition *e)
{
    (void)family;
    const struct image_topic *topic = survey_image(arg)->topics[i];
    metric_row(e, TOPIC.name);
    metric_label(e, "topic", topic->name);
    metric_value(e, topic->partitions_count);
}

static int64_t value_of(const struct survey_partition *row, enum value family)
{
    const struct image_partition *p = &row->topic->partitions[row->index];
    switch (family) {
    case END:
        return row->end;
    case START:
        return row->start;
    case REPLICAS:
        return p->replicas_count;
    case IN_SYNC:
        return p->isr_count;
    case LEADER:
        return p->leader;
    case LEADER_IS_PREFERRED:
        return p->leader == p->replicas[0];
    default:
        return p->isr_count < p->replicas_count - p->adding_count;
    }
}

static void partition_row(const void *arg, int family, size_t i, struct exposition *e)
{
    size_t count;
    const struct survey_partition *row = survey_partitions(arg, &count)[i];
    int64_t value = value_of(row, (enum value)family);
    if (value < 0)
        return; /* it is not known, or there is no leader */
    metric_row(e, PARTITION[family].name);
    metric_label(e, "topic", row->topic->name);
    metric_label_number(e, "partition", row->index);
    metric_value(e, value);
}

void metrics_cluster_tables(const struct survey *survey,
                            struct metric_table out[METRICS_CLUSTER_TABLES])
{
    const struct image *img = survey_image(survey);
    size_t partitions;
    survey_partitions(survey, &partitions);
    out[0] = (struct metric_table){BROKER,     BROKER_FAMILIES, (size_t)img->brokers_count + 1,
                                   broker_row, survey,          false};
    out[1] = (struct metric_table){&TOPIC, 1, (size_t)img->topics_count, topic_row, survey, false};
    out[2] =
        (struct metric_table){PARTITION, VALUES_COUNT, partitions, partition_row, survey, true};
}
