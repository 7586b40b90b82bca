"""A source with logins and ACLs, which is Apache Kafka or Millrace, and `millrace mirror`."""
import json
import os
import pathlib
import subprocess
import sys

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import (AclBinding, AclBindingFilter, AclOperation, AclPermissionType,
                                   AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource,
                                   NewTopic, ResourcePatternType, ResourceType,
                                   ScramCredentialInfo, ScramMechanism,
                                   UserScramCredentialDeletion, UserScramCredentialUpsertion)

from backups import BINARY
from certificates import Authority, to_pkcs12
from guarded import AUTHORIZER
from millrace_cluster import METRICS_PASSWORD, SLOWER, until
from ports import port_block

sys.path.append(str(pathlib.Path(__file__).parent / "kafka"))
from kafka_cluster import KafkaCluster  # noqa: E402
from old_kafka import VERSIONS, OldKafka  # noqa: E402

SOURCE = os.environ.get("MILLRACE_SOURCE", "millrace")  # or kafka, or a key of VERSIONS
PASSWORD = "password-of-mirror"
YEAR_MS = "31536000000"
# Clients without a login may do everything, so that the tests can set things up.
GUARDED = {"authorizer.class.name": AUTHORIZER, "super.users": "User:ANONYMOUS",
           "group.initial.rebalance.delay.ms": 0, "sasl.enabled.mechanisms": "SCRAM-SHA-256",
           "connection.failed.authentication.delay.ms": 0}
RIGHTS = ["read,write,describe-configs,alter-configs --topic *",
          "read,describe-configs --group *",
          "write --transactional-id *", "describe,describe-configs --cluster"]


def millrace(bootstrap, *words, status=0, timeout_s=90):
    """Runs a command, and returns all that it printed. `status=None` accepts any."""
    done = subprocess.run([BINARY, *map(str, words), "-b", bootstrap], capture_output=True,
                          text=True, timeout=timeout_s * SLOWER, check=False)
    assert status in (None, done.returncode), f"{words}: {done.stdout}{done.stderr}"
    return done.stdout + done.stderr


class Side:
    """A cluster as an administrator sees it."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.admin = AdminClient({"bootstrap.servers": cluster.bootstrap(), "log_level": 0})

    def bootstrap(self):
        return self.cluster.bootstrap()

    def run(self, *words, node=None, **options):
        return millrace(self.cluster.address(node) if node else self.bootstrap(), *words, **options)

    def create(self, topic, partitions=1, **settings):
        config = {key.replace("_", "."): str(value) for key, value in settings.items()}
        self.admin.create_topics([NewTopic(topic, partitions, config=config)])[topic].result(60)
        until(lambda: "NOT_" not in self.run("topic", "describe", topic, status=None)
              and self.partitions(topic) == partitions)

    def partitions(self, topic):
        found = self.admin.list_topics(timeout=30).topics.get(topic)
        return len(found.partitions) if found else 0

    def send(self, topic, values, partition=0, key=None, **config):
        """Returns the errors."""
        made = Producer({"bootstrap.servers": self.bootstrap(), "log_level": 0, **config})
        errors = []
        for value in values:
            made.produce(topic, None if value is None else str(value), key, partition,
                         on_delivery=lambda err, _: err and errors.append(err.name()))
        assert made.flush(60) == 0
        return errors

    def transactional(self, name):
        made = Producer({"bootstrap.servers": self.bootstrap(), "transactional.id": name,
                         "log_level": 0, "retry.backoff.ms": 20, "linger.ms": 0})
        made.init_transactions(60)
        return made

    def values(self, topic):
        return self.run("consume", topic, "-e").split()

    def settings(self, topic):
        resource = ConfigResource(ResourceType.TOPIC, topic)
        found = self.admin.describe_configs([resource])[resource].result(30)
        return {name: entry.value for name, entry in found.items()}

    def set(self, topic, name, value):
        entry = ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET)
        resource = ConfigResource(ResourceType.TOPIC, topic, incremental_configs=[entry])
        self.admin.incremental_alter_configs([resource])[resource].result(30)

    def consumer(self, group, **config):
        return Consumer({"bootstrap.servers": self.bootstrap(), "group.id": group, "log_level": 0,
                         "auto.offset.reset": "earliest", "enable.auto.commit": False, **config})

    def commit(self, group, topic, offset, partition=0, **fields):
        consumer = self.consumer(group)
        consumer.commit(offsets=[TopicPartition(topic, partition, offset, **fields)],
                        asynchronous=False)
        consumer.close()

    def committed(self, group, topic, partition=0):
        consumer = self.consumer(group)
        found, = consumer.committed([TopicPartition(topic, partition)], 30)
        consumer.close()
        return found

    def work(self, group, topic, count):
        """Finishes so many jobs of a queue, and returns them."""
        return self.run("queue", "consume", group, topic, "--count", count).split()

    def queue_starts(self, group):
        text = self.run("queue", "describe", group, "--json", status=None)
        return [it["start"] for it in json.loads(text)["partitions"]] if text[0] == "{" else None

    def group_settings(self, group):
        lines = self.run("config", "get", "group", group, "--json").splitlines()
        return {row["key"]: row["value"] for row in map(json.loads, lines)}

    def acls(self, user):
        found = self.admin.describe_acls(AclBindingFilter(
            ResourceType.ANY, None, ResourcePatternType.ANY, f"User:{user}", None,
            AclOperation.ANY, AclPermissionType.ANY)).result(30)
        return sorted(acl.name for acl in found)

    def allow(self, user, topic):
        acl = AclBinding(ResourceType.TOPIC, topic, ResourcePatternType.LITERAL, f"User:{user}",
                         "*", AclOperation.READ, AclPermissionType.ALLOW)
        self.admin.create_acls([acl])[acl].result(30)

    def set_password(self, user, password, mechanism=ScramMechanism.SCRAM_SHA_256):
        """None deletes the user."""
        info = ScramCredentialInfo(mechanism, 4096)
        change = (UserScramCredentialUpsertion(user, info, password.encode()) if password
                  else UserScramCredentialDeletion(user, mechanism))
        self.admin.alter_user_scram_credentials([change])[user].result(30)

    def status(self, name, *words, node=None):
        text = self.run("mirror", "status", name, "--json", *words, status=None, node=node)
        return json.loads(text) if text.startswith("{") else {"topics": [], "findings": []}

    def states(self, name, node=None):
        return {topic["topic"]: topic["state"] for topic in self.status(name, node=node)["topics"]}

    def await_sentence(self, name, text):
        until(lambda: any(text in it["sentence"] for it in self.status(name)["findings"]), 30, text)

    def await_no_lag(self, name):
        until(lambda: {it["lag"] for it in self.status(name)["topics"]} == {0}, 30, "no lag")

    def delete_mirrors(self):
        for line in self.run("mirror", "status", "--json", status=None).splitlines():
            if line.startswith("{"):  # a site without a mirror may report two writers
                self.run("mirror", "delete", json.loads(line)["name"], "--force", "--yes")


def begin(producer, topic, *values):
    """Leaves a transaction open, with these records in partition 0."""
    producer.begin_transaction()
    for value in values:
        producer.produce(topic, value, partition=0)
    assert producer.flush(30) == 0


class Source(Side):
    """`address` is its listener with logins. Its user `mirror` has all that a mirror needs."""

    def __init__(self, cluster, address, trusted=None):
        super().__init__(cluster)
        self.address, self.trusted = address, trusted
        self.set_password("mirror", PASSWORD)
        for right in RIGHTS:
            self.run("acl", "allow", "mirror", *right.split())


def start_kafka(folder, count=1, settings=None, name=SOURCE, tls=False):
    first = port_block() // 10 * 10 + 10
    protocol, trusted = "SASL_SSL" if tls else "SASL_PLAINTEXT", None
    settings = {
        **GUARDED, "log.retention.ms": YEAR_MS, "default.replication.factor": count,
        "log.cleaner.dedupe.buffer.size": 4 << 20, **(settings or {}),
        "more.listeners": f"LOGINS://127.0.0.1:{first // 10}{{node}}",
        "listener.security.protocol.map":
            f"PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,LOGINS:{protocol}",
        "listener.name.logins.scram-sha-256.sasl.jaas.config":
            "org.apache.kafka.common.security.scram.ScramLoginModule required;"}
    if tls:
        authority = Authority(folder / "certificates")
        trusted = authority.file
        settings |= {"ssl.keystore.type": "PKCS12", "ssl.keystore.password": "of-kafka",
                     "ssl.keystore.location": to_pkcs12(authority.sign("kafka"), "of-kafka")}
    if name in VERSIONS:
        settings["authorizer.class.name"] = "kafka.security.authorizer.AclAuthorizer"
    kafka = OldKafka(folder, settings, name) if name in VERSIONS else KafkaCluster(folder, settings)
    try:
        kafka.up(count)
        return Source(kafka, ",".join(f"127.0.0.1:{first + node}" for node in kafka.nodes()),
                      trusted)
    except BaseException:
        kafka.down(wipe=True)
        raise


def start_millrace(make_cluster, settings=None):
    cluster = make_cluster(0)
    ports = {"PLAINTEXT": 0, "SASL_PLAINTEXT": 11, "CONTROLLER": 1000}
    cluster.settings = {**GUARDED, "log.retention.ms": YEAR_MS, **(settings or {})}
    cluster.settings["listeners"] = ",".join(
        f"{name}://127.0.0.1:{cluster.port + port}" for name, port in ports.items())
    return Source(cluster.up(1), f"127.0.0.1:{cluster.port + 11}")


class Target(Side):
    """Three nodes that mirror a source."""

    def __init__(self, make_cluster, folder, source):
        self.source, self.folder = source, folder
        super().__init__(make_cluster(3, **{**GUARDED, "mirror.config.dir": folder,
                                            "metrics.password": METRICS_PASSWORD,
                                            "default.replication.factor": 3}))

    def give_login(self, name, user="mirror", password=PASSWORD):
        trusted = self.source.trusted
        protocol = f"SASL_SSL\nssl.ca.location={trusted}" if trusted else "SASL_PLAINTEXT"
        (self.folder / f"{name}.properties").write_text(
            f"security.protocol={protocol}\nsasl.mechanism=SCRAM-SHA-256\n"
            f"sasl.username={user}\nsasl.password={password}\n")

    def mirror(self, verb, name, *words, **options):
        if verb in ("check", "create"):
            words = ("--source", self.source.address, *words)
        return self.run("mirror", verb, name, *words, **options)

    def begin(self, name, *words):
        """Creates a mirror of the topics and groups whose names begin with its own."""
        self.give_login(name)
        self.mirror("create", name, "--topics", f"{name}.*", "--groups", f"{name}.*", *words)


def is_kafka_wanted():
    return SOURCE.startswith("kafka")


def is_old_kafka():
    return SOURCE in VERSIONS
