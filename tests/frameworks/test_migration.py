"""Migration from Apache Kafka: MirrorMaker 2 copies both ways, and topic settings are accepted."""
import itertools
import time

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import (AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource,
                                   ConfigSource, NewPartitions, NewTopic, ResourceType)

import txn
from frameworks import SETTINGS
from kafka_cluster import KafkaCluster
from millrace_cluster import until
from mirror import MirrorMaker
from scenario import CODECS, sample_records

NOTED_S = 10  # MirrorMaker looks at groups once a second
COPIED = {"compression.type": "zstd", "max.message.bytes": "2000000", "retention.ms": "86400000"}


@pytest.fixture(scope="module")
def kafka(tmp_path_factory):
    made = KafkaCluster(tmp_path_factory.mktemp("kafka"),
                        {"group.initial.rebalance.delay.ms": "0"})
    try:
        made.up(1)
        yield made
    finally:
        made.down(wipe=True)


class Side:
    """One of the two clusters. It has a topic `orders`, and a mirror of the other cluster's."""

    def __init__(self, name, cluster):
        self.name, self.cluster = name, cluster
        self.admin = AdminClient({"bootstrap.servers": cluster.bootstrap()})
        self.admin.create_topics([NewTopic("orders", 2, config=COPIED)])["orders"].result(30)

    def send(self, seed, partitions, codecs=CODECS, each=60):
        """Some records of each codec to each partition."""
        for codec in codecs:
            producer = Producer({"bootstrap.servers": self.cluster.bootstrap(),
                                 "compression.type": codec})
            for index, (key, value, headers, timestamp) in enumerate(
                    sample_records(f"{seed} {codec}", each)):
                producer.produce("orders", value, key, index % partitions, headers=headers,
                                 timestamp=timestamp)
            assert producer.flush(30) == 0

    def partitions(self, topic):
        found = self.admin.list_topics(timeout=30).topics.get(topic)
        return len(found.partitions) if found else 0

    def records(self, topic):
        """{partition: messages}"""
        return txn.read_messages(self.cluster, topic, self.partitions(topic))

    def settings(self, topic):
        resource = ConfigResource(ResourceType.TOPIC, topic)
        found = self.admin.describe_configs([resource])[resource].result(30)
        return {name: found[name].value for name in COPIED}

    def group(self):
        return Consumer({"bootstrap.servers": self.cluster.bootstrap(), "group.id": "shop",
                         "auto.offset.reset": "earliest", "enable.auto.commit": False})

    def take(self, topic, count):
        """Consumes and commits the next records of the group `shop`. Returns them by partition."""
        consumer, found = self.group(), []
        consumer.subscribe([topic])

        def enough():
            found.extend(consumer.consume(1000, 0.2))
            return len(found) >= count

        until(enough, 30, f"{count} records of {topic}")
        consumer.commit(asynchronous=False)
        consumer.close()
        return {p: [m for m in found if m.partition() == p] for p in {m.partition() for m in found}}

    def committed(self, topic, partitions):
        consumer = self.group()
        found = consumer.committed([TopicPartition(topic, p) for p in range(partitions)], 10)
        consumer.close()
        return {part.partition: part.offset for part in found}


def content(parts):
    return {p: [(m.key(), m.value(), m.headers(), m.timestamp()) for m in part]
            for p, part in parts.items()}


def count(parts):
    return sum(map(len, parts.values()))


def await_copy(here, there):
    """Waits until `there` has an exact copy of the topic `orders` of `here`."""
    wanted, copy = here.records("orders"), f"{here.name}.orders"
    until(lambda: there.partitions(copy) == len(wanted), 60, f"{copy} with all partitions")
    until(lambda: count(there.records(copy)) >= count(wanted), 60, f"all of {copy}")
    assert content(there.records(copy)) == content(wanted)


def await_offsets(here, there):
    """Waits until the group's offsets in `there` are at the end of the copy, as they are in `here`.

    MirrorMaker writes offset syncs, but only ten may be in flight. The others wait for the next
    record, and a task that restarts loses them. So this function keeps sending records."""
    copy, sent_s = f"{here.name}.orders", time.monotonic()

    def at_the_end():
        nonlocal sent_s
        if time.monotonic() - sent_s > NOTED_S:
            here.send("late", 2, codecs=["none"], each=2)
            assert count(here.take("orders", 2)) == 2
            await_copy(here, there)
            sent_s = time.monotonic()
        ends = {p: part[-1].offset() + 1 for p, part in there.records(copy).items()}
        return there.committed(copy, 2) == ends

    until(at_the_end, 90, f"the group's offsets in {copy}")


def test_mirrormaker_copies_both_ways_once_while_a_broker_is_killed(make_cluster, kafka, tmp_path):
    millrace = make_cluster(3, **SETTINGS)
    sides = [Side("kafka", kafka), Side("millrace", millrace)]
    ways = list(itertools.permutations(sides))
    for side in sides:
        side.send("first", 2)
        assert count(side.take("orders", 300)) == 300
    with MirrorMaker(tmp_path, kafka=kafka, millrace=millrace) as mirror:
        for here, there in ways:
            copy = f"{here.name}.orders"
            await_copy(here, there)
            assert there.settings(copy) == COPIED
            await_offsets(here, there)
        for side in sides:
            side.admin.create_partitions([NewPartitions("orders", 3)])["orders"].result(30)
            side.send("second", 3)
        millrace.kill(millrace.leader("kafka.orders"))
        for side in sides:
            side.send("third", 3)
        for here, there in ways:
            await_copy(here, there)
            assert there.records("heartbeats")[0] and there.records(f"{here.name}.heartbeats")[0]
        mirror.check()
    for here, there in ways:
        wanted = content(here.take("orders", 600))
        assert content(there.take(f"{here.name}.orders", 600)) == wanted, "the group goes on there"


def test_each_setting_that_a_topic_has_in_apache_kafka_is_taken(make_cluster, kafka):
    """A migration copies these first. Settings that name brokers do not apply to other clusters."""
    millrace = make_cluster(1)
    millrace.create_topic("settings", 1, 1)
    there, here = (AdminClient({"bootstrap.servers": c.bootstrap()}) for c in (kafka, millrace))
    there.create_topics([NewTopic("settings", 1, 1)])["settings"].result(30)
    until(lambda: "settings" in there.list_topics(timeout=30).topics, 30, "the topic in Kafka")

    def described(admin):
        resource = ConfigResource(ResourceType.TOPIC, "settings")
        return admin.describe_configs([resource])[resource].result(30)

    values = {name: entry.value for name, entry in described(there).items()}
    copy = ConfigResource(ResourceType.TOPIC, "settings", incremental_configs=[
        ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET)
        for name, value in values.items()])
    here.incremental_alter_configs([copy])[copy].result(30)
    assert {name: entry.value for name, entry in described(here).items()
            if entry.source == ConfigSource.DYNAMIC_TOPIC_CONFIG.value} == values
