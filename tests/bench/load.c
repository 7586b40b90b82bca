/*
 * The load for Millrace and Apache Kafka, with librdkafka. steps.h has its arguments.
 *
 * CLIENT_SETTINGS in the environment has more of librdkafka's settings, as "key=value key=value".
 * With a sasl.username among them, the topic gets an ACL for that user.
 */
#include <librdkafka/rdkafka.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/bench/steps.h"

constexpr int WAIT_MS = 60000;
constexpr int BATCH_MAX = 1000;

static rd_kafka_t *producer;
static rd_kafka_topic_t *topic;
static rd_kafka_queue_t *reports;
static char records[BATCH_MAX][RECORD_BYTES];
static char error[256];

static void settings_add(rd_kafka_conf_t *conf, const char *settings)
{
    char key[128], value[512];
    for (int size; sscanf(settings, " %127[^=]=%511s%n", key, value, &size) == 2; settings += size)
        if (rd_kafka_conf_set(conf, key, value, error, sizeof(error)) != RD_KAFKA_CONF_OK)
            die(key, error);
}

static rd_kafka_t *client_new(rd_kafka_type_t type, const struct load *load, const char *settings)
{
    char common[512];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    snprintf(common, sizeof(common), "bootstrap.servers=%s socket.nagle.disable=true",
             load->addresses);
    settings_add(conf, common);
    settings_add(conf, settings);
    if (getenv("CLIENT_SETTINGS") != nullptr)
        settings_add(conf, getenv("CLIENT_SETTINGS"));
    rd_kafka_conf_set_events(conf, RD_KAFKA_EVENT_DR);
    rd_kafka_t *client = rd_kafka_new(type, conf, error, sizeof(error));
    if (client == nullptr)
        die("client", error);
    return client;
}

static rd_kafka_event_t *report_await(const char *what)
{
    rd_kafka_event_t *event = rd_kafka_queue_poll(reports, WAIT_MS);
    if (event == nullptr || rd_kafka_event_error(event))
        die(what, event != nullptr ? rd_kafka_event_error_string(event) : "timed out");
    return event;
}

static void acl_create(const char *name)
{
    char user[128] = "User:";
    size_t size = sizeof(user) - 5;
    if (rd_kafka_conf_get(rd_kafka_conf(producer), "sasl.username", user + 5, &size) != 0)
        return;
    rd_kafka_AclBinding_t *acl = rd_kafka_AclBinding_new(
        RD_KAFKA_RESOURCE_TOPIC, name, RD_KAFKA_RESOURCE_PATTERN_LITERAL, user, "*",
        RD_KAFKA_ACL_OPERATION_ALL, RD_KAFKA_ACL_PERMISSION_TYPE_ALLOW, error, sizeof(error));
    rd_kafka_CreateAcls(producer, &acl, 1, nullptr, reports);
    rd_kafka_event_t *event = report_await("create ACL");
    const rd_kafka_error_t *refusal =
        rd_kafka_acl_result_error(rd_kafka_CreateAcls_result_acls(event, &size)[0]);
    if (refusal != nullptr)
        die("create ACL", rd_kafka_error_string(refusal));
    rd_kafka_event_destroy(event);
    rd_kafka_AclBinding_destroy(acl);
}

static void load_open(const struct load *load)
{
    char settings[256];
    if (load->batch > BATCH_MAX)
        die("BATCH", "is above 1000");
    snprintf(settings, sizeof(settings),
             "acks=all batch.num.messages=%d linger.ms=%d batch.size=1048000 "
             "message.max.bytes=1048000 allow.auto.create.topics=false",
             (int)load->batch, load->batch > 1 ? 5 : 0);
    producer = client_new(RD_KAFKA_PRODUCER, load, settings);
    reports = rd_kafka_queue_get_main(producer);
    acl_create(load->name);
    rd_kafka_NewTopic_t *spec = rd_kafka_NewTopic_new(load->name, 1, -1, error, sizeof(error));
    rd_kafka_CreateTopics(producer, &spec, 1, nullptr, reports);
    rd_kafka_event_destroy(report_await("create topic"));
    rd_kafka_NewTopic_destroy(spec);
    topic = rd_kafka_topic_new(producer, load->name, nullptr);
    for (size_t i = 0; i < sizeof(records); i++)
        records[i / RECORD_BYTES][i % RECORD_BYTES] = (char)rand();
}

static void load_send(const struct load *load)
{
    for (int i = 0; i < load->batch; i++)
        if (rd_kafka_produce(topic, 0, 0, records[i], RECORD_BYTES, nullptr, 0, nullptr) != 0)
            die("produce", rd_kafka_err2str(rd_kafka_last_error()));
}

static void load_await(const struct load *load)
{
    static int64_t awaited, acknowledged;
    for (awaited += load->batch; acknowledged < awaited;) {
        rd_kafka_event_t *event = report_await("produce");
        acknowledged += (int64_t)rd_kafka_event_message_count(event);
        rd_kafka_event_destroy(event);
    }
}

static void load_consume(const struct load *load)
{
    /* With a full queue librdkafka would pause for a second. */
    rd_kafka_t *consumer = client_new(
        RD_KAFKA_CONSUMER, load, "queued.min.messages=10000000 queued.max.messages.kbytes=2000000");
    rd_kafka_topic_t *source = rd_kafka_topic_new(consumer, load->name, nullptr);
    const struct rd_kafka_metadata *leaders;
    if (rd_kafka_metadata(consumer, 0, source, &leaders, WAIT_MS) != 0 ||
        rd_kafka_consume_start(source, 0, 0) != 0)
        die("consume", "it cannot start");
    rd_kafka_metadata_destroy(leaders);
    for (int64_t i = 0; i < load->count; i++) {
        rd_kafka_message_t *record = rd_kafka_consume(source, 0, WAIT_MS);
        if (record == nullptr || record->err)
            die("consume", record != nullptr ? rd_kafka_message_errstr(record) : "timed out");
        rd_kafka_message_destroy(record);
    }
}

int main(int argc, char **argv)
{
    return steps_run(&(struct system){load_open, load_send, load_await, load_consume}, argc, argv);
}
