"""A queue gets another leader: on purpose, after a kill, or while the former one is frozen."""
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from millrace_cluster import until
from queue_member import ACCEPT, NOT_LEADER, RELEASE, Queue
from raw import admin, wire
from raw.records import now_ms

LONG_MS = 60000  # longer than a connection's timeout: only a wake-up ends such a wait
HOUR_MS = 3600000


@pytest.fixture(scope="module")
def settings():
    return {"group_share_assignment_interval_ms": "0", "auto_leader_rebalance_enable": "false"}


def move(q, node):
    """Makes the node the leader, as the balancer does."""
    with q.cluster.connect(node) as conn:
        admin.reassign(conn, q.topic, {0: [node] + [n for n in (1, 2, 3) if n != node]})
        admin.elect_preferred(conn, q.topic, [0])
    assert q.leader() == node


def test_planned_move_lets_members_answer_first(shared):
    def attempt():
        q = Queue(shared, f"planned-{time.monotonic_ns()}")
        q.produce(3)
        successor = q.leader() % 3 + 1
        with q.member() as old, q.member(successor) as new:
            assert old.take(2, exact=True).offsets == [0, 1]
            move(q, successor)
            got = old.fetch(acks=[(0, 0, ACCEPT)])
            assert got.ranges == []
            if got.ack_error or old.ack((1, 1, ACCEPT)):
                return False  # the machine needed more than the second that members get
            assert new.take().ranges == [(2, 2, 1)]
            got = old.fetch(wait_ms=LONG_MS)
            assert (got.error, got.part()["current_leader"]["leader_id"]) == (NOT_LEADER, successor)
        return True
    until(attempt, what="an answer in time")


def test_planned_move_does_not_wait_for_a_silent_member(shared):
    q = Queue(shared, "silent")
    q.produce(1)
    successor = q.leader() % 3 + 1
    with q.member() as silent, q.member() as idle, q.member(successor) as new:
        silent.take()
        waiting = idle.ask(wait_ms=LONG_MS)
        move(q, successor)
        assert new.take().ranges == [(0, 0, 1)]
        assert waiting().error == silent.ack((0, 0, ACCEPT)) == NOT_LEADER


def test_clean_stop_lets_members_answer_first(shared):
    def attempt():
        q = Queue(shared, f"stopped-{time.monotonic_ns()}")
        q.produce(3)
        leader = q.leader()
        stops = shared.log(leader).count("stopping, handing")
        with q.member() as old, ThreadPoolExecutor() as pool:
            old.take(2, exact=True)
            pool.submit(shared.stop, leader)
            until(lambda: shared.log(leader).count("stopping, handing") > stops, what="the stop")
            try:
                in_time = old.ack((0, 1, ACCEPT)) == 0
            except (wire.Closed, ConnectionError):
                in_time = False  # the machine needed more than the second that members get
        shared.await_leader(q.topic, other_than=leader)
        with q.member() as new:
            assert new.take().ranges == [(2, 2, 1)] or not in_time
        shared.start(leader)
        shared.await_isr("__millrace_queues", 3)
        return in_time
    until(attempt, what="an answer in time")


def test_next_leader_goes_on_where_a_killed_one_was(shared):
    q = Queue(shared, "killed", share_retry_backoff_ms=HOUR_MS, share_ordering="key",
              share_retry_backoff_max_ms=HOUR_MS, share_delay_header="due")
    fresh = Queue(shared, "fresh", topic=q.topic, start=None)
    q.produce(5, keys=[b"a", b"b", b"c", b"b", b"c"])
    q.produce(1, headers=[(b"due", b"%d" % (now_ms() + HOUR_MS))])
    leader = q.leader()
    with q.member() as m, fresh.member() as late:
        assert m.take(3, exact=True).offsets == [0, 1, 2]
        assert m.ack((0, 1, ACCEPT, RELEASE)) == 0
        assert late.fetch().ranges == []
        shared.kill(leader)
    began = time.monotonic()
    shared.await_leader(q.topic, other_than=leader)
    with q.member() as m, fresh.member() as late:
        assert m.take().ranges == [(2, 2, 1)]
        print(f"deliveries went on after {time.monotonic() - began:.3f} s")
        assert m.fetch(acks=[(2, 2, ACCEPT)]).offsets == [4]
        q.produce(1)
        assert late.take().offsets == [6]  # `latest` was stored before the first answer


def test_frozen_leader_delivers_nothing_when_it_wakes(shared):
    q = Queue(shared, "frozen")
    q.produce(2)
    leader = q.leader()
    with q.member() as old:
        old.take(1, exact=True)
        shared.pause(leader)
        waiting = old.ask(wait_ms=LONG_MS, acks=[(0, 0, RELEASE)])
        successor = shared.await_leader(q.topic, other_than=leader, node=leader % 3 + 1)
        with q.member(successor) as new:
            new.answer(new.take())
        shared.resume(leader)
        got = waiting()
        assert (got.error, got.ack_error, got.ranges) == (NOT_LEADER, NOT_LEADER, [])
