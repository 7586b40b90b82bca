"""A late marker or request ends no transaction, and a silent leader blocks none."""
import contextlib
import time

import pytest

import txn
from millrace_cluster import until
from raw import groups

UNKNOWN_MEMBER = 25


@pytest.fixture
def name():
    return "late"


@pytest.fixture
def topic(cluster, name):
    return cluster.create_topic(name, 2, min_insync_replicas="2")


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


def committed(cluster, group, topic):
    with cluster.connect(cluster.coordinator(group)) as conn:
        return groups.fetch_committed(conn, group, {topic: [0]}, 7).offsets[topic, 0].offset


def succeed(request):
    """The transaction before may still be ending."""
    until(lambda: request() == 0, what="an answer without an error")


def test_offsets_from_an_older_connection_do_not_replace_the_next_ones(cluster, topic, name):
    with txn.Raw(cluster, name) as producer, cluster.connect(cluster.coordinator(name)) as old:
        assert producer.add_group(name) == 0
        assert producer.commit_offset(name, topic, 2, over=old) == 0
        assert producer.commit_offset(name, topic, 4) == 0
        assert producer.end(commit=True) == 0, "each coordinator may have its own connection"
        succeed(lambda: producer.add_group(name))
        assert producer.commit_offset(name, topic, 8) == 0
        assert producer.commit_offset(name, topic, 4, over=old) == txn.NOT_AVAILABLE
        assert old.is_closed()
        assert producer.end(commit=True) == 0
    assert committed(cluster, name, topic) == 8


def test_an_end_from_an_older_connection_does_not_commit_the_next_transaction(cluster, topic, name):
    with txn.Raw(cluster, name) as producer, producer.conn as old:
        assert producer.add(topic) == 0
        assert producer.produce(topic, b"first").error == 0
        new = producer.conn = cluster.connect(txn.coordinator(cluster, name))
        assert producer.end(commit=True) == 0
        succeed(lambda: producer.add(topic))
        assert producer.produce(topic, b"second").error == 0
        producer.conn = old
        assert producer.end(commit=True) == txn.NOT_AVAILABLE
        assert old.is_closed()
        producer.conn = new
        assert producer.end(commit=False) == 0
    until(lambda: txn.is_settled(cluster, topic), what="the end of the second")
    assert txn.read_all(cluster, topic)[0] == ["first"]


def test_a_fenced_producers_newer_connection_does_not_refuse_its_successor(cluster, topic, name):
    with txn.Raw(cluster, name) as former, txn.Raw(cluster, name) as producer:
        assert producer.add(topic) == 0
        former.move()
        assert former.end(commit=True) == txn.INVALID_PRODUCER_EPOCH
        assert producer.end(commit=True) == 0


def test_a_kept_connection_ends_a_new_transaction_after_the_coordinator_was_away(cluster, topic):
    """KafkaJS keeps its connections, and does not repeat an EndTxn."""
    node = next(node for node in cluster.ids() if node != cluster.controller())
    names = [f"kept-{n}" for n in range(90)]

    def is_here(name):
        return txn.coordinator(cluster, name) == node

    def leave_and_return():
        cluster.pause(node)
        cluster.wanted_down.add(node)  # the helpers do not query it
        until(lambda: not any(map(is_here, names)), what="other coordinators")
        cluster.resume(node)
        cluster.wanted_down.discard(node)
        cluster.await_isr(topic, 3)
        until(lambda: any(map(is_here, names)), what="slots for the node")

    leave_and_return()  # it then has the slots that a returning node gets
    with contextlib.ExitStack() as stack:
        producers = [stack.enter_context(txn.Raw(cluster, name)) for name in filter(is_here, names)]
        for producer in producers:
            assert producer.add(topic) == 0 and producer.end(commit=True) == 0
        leave_and_return()
        producer = next(p for p in producers if is_here(p.txn_id))
        succeed(lambda: producer.add(topic))
        assert producer.end(commit=True) == 0


@pytest.fixture
def fresh(make_cluster):
    return make_cluster(3, group_initial_rebalance_delay_ms=0, auto_balance="false")


def test_offsets_that_wait_for_the_last_transaction_are_refused_once_their_member_is_gone(
        fresh, name):
    """Otherwise they could count after the next owner has asked where to begin."""
    topic = fresh.create_topic(name, 3, 1, min_insync_replicas="1")
    coordinator = txn.coordinator(fresh, name)
    partition, leader = next((p, found.leader) for p, found in fresh.seen_by(1, topic).items()
                             if found.leader not in (coordinator, fresh.controller()))
    with txn.Raw(fresh, name) as producer, fresh.connect(coordinator) as conn:
        succeed(lambda: producer.produce(topic, b"first", partition, version=12).error)
        fresh.stop(leader)  # it has the only replica, so the marker is never written
        assert producer.end(commit=True, version=5) == 0

        def is_refused():
            joined = groups.join_fully(conn, name)
            assert groups.sync_group(conn, name, joined.generation, joined.member).error == 0

            def leave():
                groups.offset_commit(conn, name, topic, 0, joined.generation, joined.member)
                groups.leave_group(conn, name, joined.member)  # one round of the quorum later
            return producer.commit_offset_first(producer.conn, name, topic, 1, meanwhile=leave,
                                                member=(joined.generation, joined.member)) \
                == UNKNOWN_MEMBER
        until(is_refused, what="a refusal")
