/* Settings that Apache Kafka has and this broker does not. */
#include "broker/core/config/config_foreign.h"

#include <stdio.h>

#include "broker/core/config/config.h"
#include "coord/metadata/voters.h"
#include "proto/base/check.h"
#include "proto/base/vec.h"

#define ANY_THREADS     1, INT32_MAX, nullptr, "No effect: this broker has no such threads."
#define ANY_BUFFER      INT32_MAX, nullptr, "No effect: this broker has no such buffer."
#define VERIFIES_ALWAYS 0, 0, "true", "Always true here."

#define NO_CLASSES "remove this setting: Java classes cannot be loaded"

const struct topic_config config_foreign[] = {
    {"background.threads", CONFIG_INT, "10", nullptr, ANY_THREADS, false},
    {"group.coordinator.cached.buffer.max.bytes", CONFIG_INT, "1048588", nullptr, 524288,
     ANY_BUFFER, false},
    {"log.cleaner.io.buffer.load.factor", CONFIG_DOUBLE, "0.9", nullptr, INT64_MIN, ANY_BUFFER,
     false},
    {"log.cleaner.io.buffer.size", CONFIG_INT, "524288", nullptr, 0, ANY_BUFFER, false},
    {"num.io.threads", CONFIG_INT, "8", nullptr, ANY_THREADS, false},
    {"transaction.partition.verification.enable", CONFIG_STRING, "true", nullptr, VERIFIES_ALWAYS,
     false},
};

const int config_foreign_count = (int)ARRAY_COUNT(config_foreign);

/* Settings that ask for protection which this broker does not have. */
static const struct {
    const char *name;
    const char *right;
} GUARDS[] = {
    {"ssl.engine.factory.class", NO_CLASSES},       {"security.providers", NO_CLASSES},
    {"create.topic.policy.class.name", NO_CLASSES}, {"alter.config.policy.class.name", NO_CLASSES},
    {"client.quota.callback.class", NO_CLASSES},
};

const char *config_foreign_guard(const char *name)
{
    /* Bitnami's image has tls.client.auth, and tls.NAME.client.auth for one listener. */
    if (strncmp(name, "tls.", 4) == 0 && strstr(name, ".client.auth") != nullptr)
        return "Kafka's name for it, ssl.client.auth or listener.name.NAME.ssl.client.auth";
    FOR_EACH (guard, GUARDS, ARRAY_COUNT(GUARDS))
        if (strcmp(guard->name, name) == 0)
            return guard->right;
    return nullptr;
}

/* Other settings of Apache Kafka, also of earlier versions. */
static const char OTHERS[] =
    " "
    "auto.include.jmx.reporter broker.id.generation.enable "
    "control.plane.listener.name controlled.shutdown.max.retries "
    "controlled.shutdown.retry.backoff.ms "
    "eligible.leader.replicas.enable group.coordinator.new.enable group.share.enable "
    "group.share.max.groups inter.broker.protocol.version leader.imbalance.per.broker.percentage "
    "log.cleaner.dedupe.buffer.load.factor log.initial.task.delay.ms "
    "log.message.downconversion.enable log.message.format.version metric.reporters "
    "principal.builder.class producer.id.expiration.check.interval.ms reserved.broker.max.id "
    "server.max.startup.time.ms share.fetch.max.fetch.records ssl.allow.dn.changes "
    "ssl.allow.san.changes ssl.keymanager.algorithm ssl.protocol "
    "ssl.provider ssl.secure.random.implementation ssl.trustmanager.algorithm "
    "unclean.leader.election.interval.ms unstable.api.versions.enable "
    "unstable.feature.versions.enable ";
static const char *const OTHER_PREFIXES[] = {"password.encoder.", "remote.", "sasl.", "zookeeper."};

/* Apache Kafka 4.4 reads these only when it starts. */
static const char STATIC[] =
    " "
    "add.partitions.to.txn.retry.backoff.max.ms add.partitions.to.txn.retry.backoff.ms "
    "alter.config.policy.class.name alter.log.dirs.replication.quota.window.num "
    "alter.log.dirs.replication.quota.window.size.seconds authorizer.class.name "
    "client.quota.callback.class connection.failed.authentication.delay.ms "
    "connections.max.reauth.ms controlled.shutdown.enable controller.quorum.append.linger.ms "
    "controller.quorum.auto.join.enable controller.quorum.election.backoff.max.ms "
    "controller.quorum.controller.quorum.fetch.snapshot.max.bytes "
    "controller.quorum.fetch.timeout.ms controller.quorum.request.timeout.ms "
    "controller.quorum.retry.backoff.ms controller.quota.window.num "
    "controller.quota.window.size.seconds controller.socket.timeout.ms "
    "create.topic.policy.class.name delegation.token.expiry.check.interval.ms "
    "delete.records.purgatory.purge.interval.requests "
    "early.start.listeners fetch.max.bytes fetch.purgatory.purge.interval.requests "
    "group.coordinator.append.linger.ms group.coordinator.background.threads "
    "group.coordinator.rebalance.protocols group.coordinator.threads group.streams.assignors "
    "group.streams.rack.aware.assignment.tags group.streams.topology.description.plugin.class "
    "initial.broker.registration.timeout.ms kafka.metrics.polling.interval.secs "
    "kafka.metrics.reporters log.dir.failure.timeout.ms log.flush.offset.checkpoint.interval.ms "
    "log.flush.start.offset.checkpoint.interval.ms max.request.partition.size.limit "
    "metadata.log.max.record.bytes.between.snapshots metadata.log.max.snapshot.interval.ms "
    "metadata.log.segment.bytes metadata.log.segment.ms metadata.max.idle.interval.ms "
    "metadata.max.retention.bytes metadata.max.retention.ms metrics.num.samples "
    "metrics.recording.level metrics.sample.window.ms num.replica.alter.log.dirs.threads "
    "offsets.commit.timeout.ms offsets.load.buffer.size offsets.topic.compression.codec "
    "offsets.topic.num.partitions offsets.topic.replication.factor offsets.topic.segment.bytes "
    "producer.purgatory.purge.interval.requests queued.max.requests quota.window.num "
    "quota.window.size.seconds remote.log.manager.copy.quota.window.num "
    "remote.log.manager.copy.quota.window.size.seconds "
    "remote.log.manager.fetch.quota.window.num "
    "remote.log.manager.fetch.quota.window.size.seconds remote.log.manager.task.interval.ms "
    "remote.log.manager.thread.pool.size remote.log.metadata.custom.metadata.max.bytes "
    "remote.log.metadata.manager.class.name remote.log.metadata.manager.class.path "
    "remote.log.metadata.manager.impl.prefix remote.log.metadata.manager.listener.name "
    "remote.log.reader.max.pending.tasks remote.log.storage.manager.class.name "
    "remote.log.storage.manager.class.path remote.log.storage.manager.impl.prefix "
    "remote.log.storage.system.enable replica.fetch.backoff.ms replica.fetch.min.bytes "
    "replica.socket.timeout.ms replication.quota.window.num "
    "replication.quota.window.size.seconds security.providers "
    "share.coordinator.append.linger.ms share.coordinator.load.buffer.size "
    "share.coordinator.snapshot.update.records.per.snapshot "
    "share.coordinator.state.topic.compression.codec share.coordinator.state.topic.min.isr "
    "share.coordinator.state.topic.num.partitions "
    "share.coordinator.state.topic.replication.factor "
    "share.coordinator.state.topic.segment.bytes share.coordinator.threads "
    "share.coordinator.write.timeout.ms share.fetch.purgatory.purge.interval.requests "
    "socket.connection.setup.timeout.max.ms socket.connection.setup.timeout.ms "
    "socket.listen.backlog.size "
    "transaction.abort.timed.out.transaction.cleanup.interval.ms "
    "transaction.remove.expired.transaction.cleanup.interval.ms "
    "transaction.state.log.load.buffer.size transaction.state.log.min.isr "
    "transaction.state.log.num.partitions transaction.state.log.replication.factor "
    "transaction.state.log.segment.bytes transaction.two.phase.commit.enable ";

const struct topic_config *config_foreign_find(struct slice name)
{
    for (int i = 0; i < config_foreign_count; i++)
        if (slice_equals_text(name, config_foreign[i].name))
            return &config_foreign[i];
    return nullptr;
}

static bool has_word(const char *words, struct slice name)
{
    char word[128];
    if (name.size + 3 > sizeof(word) || memchr(name.data, ' ', name.size) != nullptr)
        return false;
    snprintf(word, sizeof(word), " " SLICE_FMT " ", SLICE_ARG(name));
    return strstr(words, word) != nullptr;
}

static bool begins_with(struct slice name, const char *prefix)
{
    size_t size = strlen(prefix);
    return name.size > size && memcmp(name.data, prefix, size) == 0;
}

bool config_foreign_has(struct slice name)
{
    FOR_EACH (prefix, OTHER_PREFIXES, ARRAY_COUNT(OTHER_PREFIXES))
        if (begins_with(name, *prefix))
            return true;
    return config_foreign_find(name) != nullptr || has_word(STATIC, name) || has_word(OTHERS, name);
}

bool config_foreign_is_static(struct slice name)
{
    /* Keys and passwords for connections must not be stored in the metadata, so these settings are
     * refused. Two groups of sasl.… settings are accepted: they hold no secrets, and scripts set
     * them. */
    static const char *const PREFIXES[] = {"ssl.", "sasl.", "listener.name."};
    if (begins_with(name, "sasl.kerberos.") || begins_with(name, "sasl.login.refresh."))
        return false;
    FOR_EACH (prefix, PREFIXES, ARRAY_COUNT(PREFIXES))
        if (begins_with(name, *prefix))
            return true;
    return has_word(STATIC, name);
}

bool config_may_be_secret(struct slice name)
{
    int64_t unit;
    if (slice_equal(name, VOTERS_COUNT) || topic_config_find_server(name, &unit) != nullptr)
        return false;
    for (enum config_key known = 0; known < CONFIG_COUNT; known++)
        if (slice_equals_text(name, config_name(known)))
            return config_is_secret(known);
    const struct topic_config *foreign = config_foreign_find(name);
    return foreign == nullptr || foreign->type == CONFIG_PASSWORD;
}
