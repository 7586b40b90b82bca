"""A former coordinator's late marker ends no transaction, and a silent leader blocks none."""
import time

import txn
from millrace_cluster import until

def on_another_node_than(cluster, topic, node):
    """A partition that this node does not lead."""
    return next(p for p, found in cluster.seen_by(cluster.live()[0], topic).items()
                if found.leader != node)


def test_marker_of_a_former_coordinator_does_not_end_the_next_transaction(cluster, name):
    """The coordinator is paused while its marker is in flight, and the response is lost. Another
    coordinator ends the transaction, and the producer begins the next one with the same epoch. Then
    the former coordinator resumes, and would send the marker again."""
    topic = cluster.create_topic(name, 3, min_insync_replicas="1")
    coordinator = txn.coordinator(cluster, name)
    partition = on_another_node_than(cluster, topic, coordinator)
    leader = cluster.leader(topic, partition)
    with txn.Raw(cluster, name) as producer:
        assert producer.add(topic, (partition,)) == 0
        assert producer.produce(topic, b"first", partition).error == 0
        cluster.pause(leader)  # it receives the marker but does not respond
        assert producer.end(commit=True) in (0, txn.CONCURRENT)
        cluster.pause(coordinator)
        cluster.wanted_down.add(coordinator)  # the helpers do not query it
        cluster.kill(leader)
        cluster.start(leader)
        until(lambda: txn.coordinator(cluster, name) != coordinator, what="another coordinator")
        until(lambda: txn.is_settled(cluster, topic, partition), what="the end of the first")
        producer.move()
        until(lambda: producer.add(topic, (partition,)) == 0, what="the second transaction")
        until(lambda: producer.produce(topic, b"second", partition).error == 0, what="its record")
        cluster.resume(coordinator)
        cluster.wanted_down.discard(coordinator)
        cluster.await_isr(topic, 3)
        time.sleep(0.5)  # gives a stale marker time to arrive
        assert txn.read_all(cluster, topic, 3)[partition] == ["first"]

        def abort():
            producer.move()  # the slot may have moved back
            return producer.end(commit=False) == 0
        until(abort, what="the second's end")
    until(lambda: txn.is_settled(cluster, topic, partition), what="the end of the second")
    assert txn.read_all(cluster, topic, 3)[partition] == ["first"]


def test_transaction_ends_with_the_next_leader_when_one_falls_silent(cluster, name):
    """The leader is paused with a marker in flight, and its connection stays open."""
    topic = cluster.create_topic(name, 3, min_insync_replicas="1")
    partition = on_another_node_than(cluster, topic, txn.coordinator(cluster, name))
    leader = cluster.leader(topic, partition)
    with txn.Raw(cluster, name) as producer:
        assert producer.add(topic, (partition,)) == 0
        assert producer.produce(topic, b"first", partition).error == 0
        cluster.pause(leader)
        cluster.wanted_down.add(leader)  # the helpers do not query it
        assert producer.end(commit=True) in (0, txn.CONCURRENT)
        cluster.await_leader(topic, partition, other_than=leader)
        until(lambda: txn.is_settled(cluster, topic, partition), 5, "the end of the transaction")
    cluster.resume(leader)
    cluster.wanted_down.discard(leader)
    cluster.await_isr(topic, 3)
