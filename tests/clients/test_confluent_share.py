"""The share consumer of confluent-kafka for Python (librdkafka)."""
import contextlib

import pytest
from confluent_kafka import AcknowledgeType, Producer, ShareConsumer

from target import until

ANSWERS = {b"accept": AcknowledgeType.ACCEPT, b"release": AcknowledgeType.RELEASE,
           b"reject": AcknowledgeType.REJECT}


@pytest.fixture
def member_of(bootstrap, target, group):
    target.set_group(group, share_auto_offset_reset="earliest", share_delivery_count_limit=3)
    with contextlib.ExitStack() as stack:
        def make(topic):
            member = stack.enter_context(ShareConsumer({
                "bootstrap.servers": bootstrap, "group.id": group, "fetch.wait.max.ms": 100,
                "share.acknowledgement.mode": "explicit"}))
            member.subscribe([topic])
            return member
        yield make


def produce(bootstrap, topic, values, **settings):
    producer = Producer({"bootstrap.servers": bootstrap, **settings})
    for value in values:
        producer.produce(topic, value)
    assert producer.flush(30) == 0


def work(members, count):
    """Answers each record as its value says. Returns the values with their delivery counts."""
    got = []

    def enough():
        for member in members:
            for message in member.poll(0.05):
                assert message.error() is None
                got.append((message.value(), message.delivery_count()))
                member.acknowledge(message, ANSWERS.get(message.value(), AcknowledgeType.ACCEPT))
            assert not any(member.commit_sync().values())
        return len(got) >= count

    until(enough)
    return sorted(got)


def test_share_members_get_each_record_once_in_every_codec(bootstrap, target, member_of):
    topic, values = target.new_topic(partitions=2), []
    for codec in ("none", "gzip", "snappy", "lz4", "zstd"):
        values += [f"{codec} {n}".encode() * 5 for n in range(200)]
        produce(bootstrap, topic, values[-200:], **{"compression.type": codec,
                                                    "batch.num.messages": 30})
    assert work([member_of(topic) for _ in range(3)], 1000) == [(v, 1) for v in sorted(values)]


def test_share_released_records_come_again_up_to_the_limit(bootstrap, topic, member_of):
    long = b"x" * 1000  # so the later deliveries come in a trimmed batch
    produce(bootstrap, topic, [*ANSWERS, long])
    member = member_of(topic)
    assert work([member], 6) == [(b"accept", 1), (b"reject", 1), (b"release", 1), (b"release", 2),
                                 (b"release", 3), (long, 1)]
    produce(bootstrap, topic, [b"last"])
    assert work([member], 1) == [(b"last", 1)]


def test_share_records_of_a_member_that_closes_go_to_the_next(bootstrap, topic, member_of):
    produce(bootstrap, topic, [b"held"])
    first = member_of(topic)
    until(lambda: len(first.poll(0.1)))
    first.close()
    assert work([member_of(topic)], 1) == [(b"held", 2)]
