"""What librdkafka does to its sequence numbers in an abort loses no later record."""
import pytest
from confluent_kafka import KafkaException, Producer

import txn
from millrace_cluster import until


@pytest.mark.parametrize("aborted, in_a_batch", [(2, 10), (3, 10), (1, 1)])
def test_a_record_is_not_taken_for_a_duplicate_of_an_aborted_one(cluster, aborted, in_a_batch):
    """An abort drops a batch that waits for its retry, and the next batch gets its sequence number.
    But the leader has stored the first. If that next one may be retried, the success of a third
    counts for it too."""
    needed = {cluster.controller(), txn.coordinator(cluster, "app")}
    follower = min(set(cluster.ids()) - needed)
    topic = cluster.create_on("orders", [min(needed), follower], min_insync_replicas="2")

    producer = Producer({"bootstrap.servers": cluster.bootstrap(), "transactional.id": "app",
                         "linger.ms": 100, "request.timeout.ms": 1000,
                         "batch.num.messages": in_a_batch})
    producer.init_transactions(20)
    producer.list_topics(topic, 20)

    def commit():
        producer.begin_transaction()
        producer.produce(topic, b"first")
        producer.produce(topic, b"second")
        producer.commit_transaction(30)

    producer.begin_transaction()
    cluster.pause(follower)
    for _ in range(aborted):
        producer.produce(topic, b"aborted")
    assert producer.flush(5) == aborted
    producer.abort_transaction(20)
    cluster.resume(follower)
    cluster.await_isr(topic, 2)
    try:
        commit()
    except KafkaException as failed:
        assert failed.args[0].txn_requires_abort()
        producer.abort_transaction(20)
        commit()
    until(lambda: txn.is_settled(cluster, topic, 0), what="the end of the transaction")
    assert txn.read_all(cluster, topic, 1)[0] == ["first", "second"]
