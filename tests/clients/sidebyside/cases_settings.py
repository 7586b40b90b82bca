"""Settings: which values are accepted, in all their spellings."""
from cases_admin import BROKER, DELETE, GROUP, METRICS, SET, TOPIC, newest, resource, shown
from side import codes


def change(side, type_, name, key, value):
    """Sets a value. Returns the error codes, and the value that is described afterwards."""
    answer = side.change(1, "IncrementalAlterConfigs", 1, resources=[
        resource(type_, name, (key, SET, value))])
    found = shown(side, type_, name, key)["results"][0]["configs"]
    return codes(answer), [c["value"] for c in found]


def unset(side, broker, key):
    side.change(1, "IncrementalAlterConfigs", 1, resources=[
        resource(BROKER, broker, (key, DELETE, None))])


@newest("CreateTopics")
def settings_that_contradict_each_other(side, version):
    def create(**configs):
        answer = side.change(1, "CreateTopics", version, timeout_ms=10000, topics=[{
            "name": side.name("c"), "num_partitions": 1, "replication_factor": 1,
            "configs": [{"name": k.replace("_", "."), "value": v} for k, v in configs.items()]}])
        return codes(answer)

    yield create(min_compaction_lag_ms="10", max_compaction_lag_ms="5")
    yield create(min_compaction_lag_ms="10", max_compaction_lag_ms="10")
    yield create(min_compaction_lag_ms="9223372036854775807")
    yield create(remote_storage_enable="true")
    yield create(remote_storage_enable="false")
    yield create(remote_storage_enable="true", cleanup_policy="compact")
    yield create(local_retention_ms="1000")
    yield create(local_retention_ms="1000", retention_ms="500")
    yield create(local_retention_bytes="1000", retention_bytes="500")
    yield create(remote_log_copy_disable="true")
    yield create(remote_log_delete_on_disable="true")
    topic = side.topic(configs={"max.compaction.lag.ms": "1000"})
    yield change(side, TOPIC, topic, "min.compaction.lag.ms", "2000")
    yield change(side, TOPIC, topic, "min.compaction.lag.ms", "1000")
    yield change(side, TOPIC, topic, "max.compaction.lag.ms", "999")
    yield change(side, TOPIC, topic, "remote.storage.enable", "true")


@newest("IncrementalAlterConfigs")
def blanks_around_values(side, version):
    topic = side.topic()
    for key, value in (("retention.ms", " 5000"), ("retention.ms", "\t6000\n"),
                       ("retention.ms", "6 000"), ("preallocate", " true "),
                       ("compression.type", " gzip"), ("min.cleanable.dirty.ratio", " 0.25 "),
                       ("max.message.bytes", " "), ("message.timestamp.type", " LogAppendTime ")):
        yield change(side, TOPIC, topic, key, value)
    for key, value in (("log.retention.ms", " 604800000 "), ("log.cleaner.threads", " 1 ")):
        for name in ("", "1"):
            yield change(side, BROKER, name, key, value)[0]
            unset(side, name, key)


@newest("IncrementalAlterConfigs")
def throttled_rates(side, version):
    for key in ("follower.replication.throttled.rate", "leader.replication.throttled.rate"):
        for name in ("", "1"):
            for value in ("x", "-1", "10MB", " 1000000 ", "0", "9223372036854775807"):
                yield change(side, BROKER, name, key, value)[0]
            unset(side, name, key)


@newest("IncrementalAlterConfigs")
def client_metrics_and_groups(side, version):
    name = side.name("m")
    for key, value in (("match", "client_id=("), ("match", " client_id = a "),
                       ("match", "client_id"), ("match", "no_such=a"),
                       ("match", "client_id=a,client_id=b"), ("match", ""),
                       ("match", "client_id=a{1"), ("match", r"client_id=\d+"),
                       ("interval.ms", "x"), ("interval.ms", "99"),
                       ("interval.ms", " 1000 "), ("interval.ms", "3600001"),
                       ("metrics", "org.apache.,*"), ("metrics", ""), ("no.such", "1")):
        yield key, value, codes(side.change(1, "IncrementalAlterConfigs", 1, resources=[
            resource(METRICS, name, (key, SET, value))]))
    group = side.name("g")
    for key, value in (("consumer.assignor.offload.enable", "true"),
                       ("consumer.assignor.offload.enable", "x"),
                       ("consumer.session.timeout.ms", " 50000 "),
                       ("consumer.session.timeout.ms", "1"),
                       ("consumer.heartbeat.interval.ms", "x"),
                       ("consumer.assignment.interval.ms", "500"),
                       ("share.auto.offset.reset", "x"), ("share.auto.offset.reset", "earliest"),
                       ("share.auto.offset.reset", "by_duration:PT1H"),
                       ("share.partition.max.record.locks", "5000"),
                       ("share.partition.max.record.locks", "200"),
                       ("share.isolation.level", "x"), ("share.isolation.level", "read_committed"),
                       ("share.record.lock.duration.ms", "1"), ("share.delivery.count.limit", "99"),
                       ("streams.num.standby.replicas", "1"), ("streams.num.standby.replicas", "9"),
                       ("no.such", "1")):
        yield key, value, codes(side.change(1, "IncrementalAlterConfigs", 1, resources=[
            resource(GROUP, group, (key, SET, value))]))


@newest("IncrementalAlterConfigs")
def settings_of_one_broker(side, version):
    for key, value in (("metric.reporters", "x.Y"), ("sasl.jaas.config", "x"),
                       ("listener.name.plaintext.ssl.keystore.location", "/no/such/file"),
                       ("listener.name.plaintext.sasl.jaas.config", "x"),
                       ("listener.name.external.ssl.keystore.location", "/no/such/file"),
                       ("sasl.kerberos.min.time.before.relogin", "70000"),
                       ("ssl.keystore.location", "/no/such/file"), ("ssl.cipher.suites", "x"),
                       ("sasl.login.refresh.buffer.seconds", "200"),
                       ("ssl.engine.factory.class", "x"), ("principal.builder.class", "x"),
                       ("sasl.enabled.mechanisms", "PLAIN"), ("max.connections", "1000"),
                       ("no.such.setting", "x"), ("broker.id", "7"),
                       ("unclean.leader.election.enable", "x")):
        for name in ("1", ""):
            answer = side.change(1, "IncrementalAlterConfigs", 1, validate_only=True, resources=[
                resource(BROKER, name, (key, SET, value))])
            yield key, name, codes(answer)


@newest("AlterClientQuotas")
def quotas_of_addresses(side, version):
    for address in ("localhost", "127.0.0.1", "no.such.host.invalid", "::1", ""):
        answer = side.change(1, "AlterClientQuotas", version, validate_only=True, entries=[{
            "entity": [{"entity_type": "ip", "entity_name": address}],
            "ops": [{"key": "connection_creation_rate", "value": 100.0, "remove": False}]}])
        yield address, codes(answer)


@newest("DescribeConfigs")
def types_of_a_brokers_settings(side, version):
    """User interfaces need the type, for example to show a list as a list."""
    names = ("advertised.listeners", "auto.create.topics.enable", "compression.type",
             "controller.quorum.voters", "cordoned.log.dirs", "fetch.max.bytes",
             "group.consumer.assignors", "inter.broker.listener.name", "listeners",
             "listener.security.protocol.map", "log.cleaner.min.cleanable.ratio",
             "log.cleanup.policy", "log.dirs", "log.retention.ms",
             "max.connections.per.ip.overrides", "max.request.partition.size.limit",
             "message.max.bytes", "node.id", "process.roles", "ssl.cipher.suites",
             "ssl.enabled.protocols", "ssl.keystore.password")
    for config in shown(side, BROKER, "1", *names)["results"][0]["configs"]:
        yield config["name"], config["config_type"]
