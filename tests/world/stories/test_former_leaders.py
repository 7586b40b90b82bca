"""A former leader still runs, but some broker cannot reach it. Transactions and queues depend on
calls between brokers, and must not wait for that one."""
import contextlib
import itertools
import time

import pytest

import txn
from judge import ONE_HARM_S
from millrace_cluster import until
from model import MODEL
from queue_member import ACCEPT, Queue
from raw import admin, api
from raw.records import batch
from raw.wire import Closed


def cut(_cluster, node, other):
    MODEL.links[node][other].is_cut = MODEL.links[other][node].is_cut = True


def unreached(cluster, node, _other):
    for other in set(cluster.ids()) - {node}:
        MODEL.links[other][node].closed_port = int(cluster.address(node).split(":")[1])


def roles(cluster):
    """Returns the plain brokers and the controller. The first gives way if its link is cut."""
    return *sorted(set(cluster.ids()) - {cluster.controller()}, reverse=True), cluster.controller()


@pytest.mark.parametrize("harm", [cut, unreached])
def test_a_transaction_ends_with_the_next_leader(cluster, harm):
    leader, coordinator, third = roles(cluster)
    names = (name for name in map(str, itertools.count())
             if txn.coordinator(cluster, name) == coordinator)
    cluster.create_on("alone", [leader])  # its marker has to wait
    cluster.create_on("t", [leader, third, coordinator], min_insync_replicas="1")
    with txn.Raw(cluster, next(names)) as producer, txn.Raw(cluster, next(names)) as other:
        for each, topic in (producer, "t"), (other, "alone"):
            assert each.add(topic) == 0 and each.produce(topic, b"a record").error == 0
        harm(cluster, leader, coordinator)
        began_at = time.monotonic()
        for each in other, producer:
            assert each.end(commit=True) in (0, txn.CONCURRENT)
        cluster.await_leader("t", other_than=leader, node=third)
        until(lambda: txn.is_settled(cluster, "t"), what="the end of the transaction")
    assert time.monotonic() - began_at < ONE_HARM_S


def finishes_a_job(queue, asked):
    leader = queue.cluster.partition(queue.topic, node=asked).leader
    with contextlib.suppress(OSError, Closed), queue.member(leader, timeout_s=0.3) as member:
        api.produce(member.conn, queue.topic, batch([b"a job"]))
        held = member.fetch(wait_ms=100).ranges
        acks = [(first, last, ACCEPT) for first, last, _ in held]
        return held and member.ack(*acks) == 0
    return False


@pytest.mark.parametrize("harm", [cut, unreached])
@pytest.mark.parametrize("former", ["of the records", "of the state"])
def test_a_queue_goes_on(cluster, harm, former):
    node, other, third = roles(cluster)
    cluster.create_on("t", [node, other, third], min_insync_replicas="1")
    queue = Queue(cluster, "workers", topic="t")
    until(lambda: finishes_a_job(queue, third), what="a first job")  # its state is on `node` now
    if former == "of the state":
        with cluster.connect(third) as conn:
            admin.reassign(conn, "t", {0: [other, node, third]})
            admin.elect_preferred(conn, "t", [0])
        assert cluster.await_leader("t", other_than=node) == other
        until(lambda: finishes_a_job(queue, third), what="a job with the next leader")
    queue.produce(1)
    with queue.member() as member:
        offset = member.take().offsets[0]
        harm(cluster, node, other)
        began_at = time.monotonic()
        member.send("ShareAcknowledge", [(offset, offset, ACCEPT)])  # it waits for the state
        until(lambda: "demoting a broker" in cluster.log(third), what="the demotion")
        until(lambda: finishes_a_job(queue, third), what="a job")
    assert time.monotonic() - began_at < ONE_HARM_S


def jobs_from(queue, node):
    """Takes a job and accepts it. Returns what it got, and whether that was stored."""
    got = []
    with contextlib.suppress(OSError, Closed), queue.member(node, timeout_s=0.1) as member:
        got = member.fetch(1, exact=True).offsets
        return got, bool(got) and member.ack((got[0], got[0], ACCEPT)) == 0
    return got, False


def test_a_leader_that_gets_no_metadata_hands_out_nothing_once_its_successor_does(cluster):
    """Its heartbeats arrive, so it has a lease until the controller finds it stale."""
    node, other, controller = roles(cluster)
    cluster.create_on("t", [node, other, controller], min_insync_replicas="1")
    queue = Queue(cluster, "workers", topic="t")
    until(lambda: finishes_a_job(queue, controller), what="a first job")
    queue.produce(100)
    MODEL.links[controller][node].closed_port = int(cluster.quorum_address(node).split(":")[1])
    with cluster.connect(controller) as conn:
        api.create_topics(conn, [api.topic_spec("missed")], timeout_ms=0)
    until(lambda: jobs_from(queue, other)[1], pause_s=0.005, what="a job at the successor")
    assert jobs_from(queue, node) == ([], False)


def test_a_queue_waits_only_once_for_a_broker_out_of_reach(make_cluster):
    """The former leader is asked before it has the image, and so has to be asked again."""
    cluster = make_cluster(4, auto_balance="false")
    node, other, bystander, controller = roles(cluster)
    cluster.create_on("t", [node, other, controller], min_insync_replicas="1")
    queue = Queue(cluster, "workers", topic="t")
    until(lambda: finishes_a_job(queue, controller), what="a first job")
    MODEL.links[controller][node].delay_ns = 20_000_000
    cut(cluster, other, bystander)
    with cluster.connect(controller) as conn:
        admin.reassign(conn, "t", {0: [other, node, controller]})
        admin.elect_preferred(conn, "t", [0])
    assert cluster.await_leader("t", other_than=node, node=controller) == other
    began_at = time.monotonic()
    until(lambda: finishes_a_job(queue, controller), what="a job")
    assert time.monotonic() - began_at < 2  # a question times out after 1.5 s
