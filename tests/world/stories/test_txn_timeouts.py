"""An abandoned transaction is aborted after its timeout, and not before, wherever its slot is."""
import time

import pytest

import txn
from millrace_cluster import until
from raw import api

TIMEOUT_S, RESTART_S = 10, 4
YEAR_S = 365 * 86400
PRODUCER_FENCED = 90
NAME = "app-69"  # in slot 0; a broker that returns takes the lowest slots from the others


def leave_and_return(cluster, node, leave):
    leave(node)
    cluster.start(node)
    cluster.await_isr("t", 3)


@pytest.fixture
def node(cluster):
    """The coordinator of NAME. Another broker is the controller, and leads the topic `t`."""
    leader = cluster.controller()
    others = [node for node in cluster.ids() if node != leader]
    cluster.create_on("t", [leader, *others])
    leave_and_return(cluster, others[0], cluster.stop)
    until(lambda: txn.coordinator(cluster, NAME) == others[0], what="the slot for the node")
    return others[0]


@pytest.mark.parametrize("how", ["stop", "kill"])
def test_coordinator_that_restarts_often_does_not_keep_a_transaction_open(cluster, node, how):
    with txn.Raw(cluster, NAME, TIMEOUT_S * 1000) as producer:
        began = time.monotonic()
        assert producer.add("t") == 0 and producer.produce("t", b"abandoned").error == 0
    while not txn.is_settled(cluster, "t"):
        assert time.monotonic() - began < TIMEOUT_S + 2 * RESTART_S, "it is still open"
        restart_at = time.monotonic() + RESTART_S
        leave_and_return(cluster, node, getattr(cluster, how))
        while time.monotonic() < restart_at and not txn.is_settled(cluster, "t"):
            time.sleep(0.1)
    assert time.monotonic() - began >= TIMEOUT_S


@pytest.mark.parametrize("ahead_s", [0, YEAR_S, -YEAR_S])
def test_broker_that_was_paused_does_not_take_the_next_transaction_for_the_one_it_saw(
        cluster, node, ahead_s):
    cluster.set_clock(node, ahead_s)
    with cluster.connect(node) as conn:  # a step ahead ends its lease, until the next heartbeat
        until(lambda: api.init_producer_id(conn, 4, NAME, 1000).error == 0, 1, "the lease")
    with txn.Raw(cluster, NAME, TIMEOUT_S * 1000) as producer:
        def succeed(request):
            until(lambda: producer.move() or request() == 0, what="an answer without an error")

        succeed(lambda: producer.add("t"))
        time.sleep(2)  # every broker sees it
        cluster.pause(node)
        cluster.wanted_down.add(node)  # the helpers do not query it
        until(lambda: txn.coordinator(cluster, NAME) != node, what="another coordinator")
        succeed(lambda: producer.end(commit=True))
        time.sleep(TIMEOUT_S)
        succeed(lambda: producer.add("t"))
        began = time.monotonic()
        cluster.resume(node)
        cluster.wanted_down.discard(node)
        until(lambda: txn.coordinator(cluster, NAME) == node, what="the return of the slot")
        time.sleep(began + TIMEOUT_S - 0.5 - time.monotonic())
        producer.move()
        assert producer.end(commit=True) == 0


def test_commit_after_the_timeout_is_told_that_it_is_fenced(cluster):
    """Kafka Streams recovers from that. INVALID_TXN_STATE ends its thread."""
    cluster.create_topic("t")
    with txn.Raw(cluster, NAME, 1000) as producer:
        assert producer.end(commit=True, version=5) == txn.INVALID_TXN_STATE, "none was begun"
        assert producer.add("t") == 0 and producer.produce("t", b"too slow").error == 0
        until(lambda: txn.is_settled(cluster, "t"), what="the abort")
        assert producer.end(commit=True, version=5) == PRODUCER_FENCED
        assert producer.end(commit=False, version=5) == 0
