"""What librdkafka does to its sequence numbers in an abort loses no later record."""
import pytest
from confluent_kafka import KafkaException, Producer

import txn
from millrace_cluster import until


@pytest.mark.parametrize("aborted", [1, 2])
def test_a_record_is_not_taken_for_a_duplicate_of_an_aborted_one(cluster, aborted):
    """An abort drops a batch that waits for its retry, and the next batch gets its sequence number.
    But the leader has stored the first."""
    needed = {cluster.controller(), txn.coordinator(cluster, "app")}
    follower = min(set(cluster.ids()) - needed)
    topic = cluster.create_on("orders", [min(needed), follower], min_insync_replicas="2")

    def new_producer():
        made = Producer({"bootstrap.servers": cluster.bootstrap(), "transactional.id": "app",
                         "linger.ms": 100, "request.timeout.ms": 1000})
        made.init_transactions(20)
        made.list_topics(topic, 20)
        return made

    def commit(by):
        by.begin_transaction()
        by.produce(topic, b"committed")
        by.commit_transaction(30)

    producer = new_producer()
    producer.begin_transaction()
    cluster.pause(follower)
    for _ in range(aborted):
        producer.produce(topic, b"aborted")
    assert producer.flush(5) == aborted
    producer.abort_transaction(20)
    cluster.resume(follower)
    cluster.await_isr(topic, 2)
    try:
        commit(producer)
    except KafkaException as failed:
        assert failed.args[0].fatal()
        commit(new_producer())
    until(lambda: txn.is_settled(cluster, topic, 0), what="the end of the transaction")
    assert txn.read_all(cluster, topic, 1)[0] == ["committed"]
