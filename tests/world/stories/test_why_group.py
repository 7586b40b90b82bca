"""What `why group` says about offsets that have been wrong or pending for some time."""
import time

from commands import run_at
from confluent_kafka import Consumer, Producer, TopicPartition

SETTLED_S = 11


def why(cluster):
    return " ".join(run_at(cluster.bootstrap(), "why", "group", "readers").stdout.split())


def consumer(cluster):
    return Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": "readers"})


def test_an_offset_outside_the_log_is_not_the_end(cluster):
    topic = cluster.create_topic("orders", 3)
    for partition in range(3):
        cluster.write(topic, [b"a", b"b"], partition)
    reader = consumer(cluster)
    reader.commit(offsets=[TopicPartition(topic, 0, 100), TopicPartition(topic, 1, 2),
                           TopicPartition(topic, 2, 1)], asynchronous=False)
    reader.close()
    assert run_at(cluster.bootstrap(), "topic", "empty", topic, "-p", 2, "--yes").returncode == 0
    time.sleep(SETTLED_S)
    said = why(cluster)
    assert "Its offset in orders-0 is 100, but the partition ends at 2" in said
    assert "the records below 2 are deleted" in said
    assert "It has read 1 partition to the end" in said


def test_offsets_in_an_open_transaction_are_named(cluster):
    topic = cluster.create_topic("orders", 1)
    cluster.write(topic, [b"a", b"b"])
    reader = consumer(cluster)
    reader.commit(offsets=[TopicPartition(topic, 0, 0)], asynchronous=False)
    copier = Producer({"bootstrap.servers": cluster.bootstrap(), "transactional.id": "copier"})
    copier.init_transactions()
    copier.begin_transaction()
    copier.send_offsets_to_transaction([TopicPartition(topic, 0, 1)],
                                       reader.consumer_group_metadata())
    assert "transaction" not in why(cluster)
    time.sleep(SETTLED_S)
    assert "An open transaction has held a new offset of it in orders-0" in why(cluster)
    copier.abort_transaction()
    reader.close()
    time.sleep(1)
    assert "transaction" not in why(cluster)
