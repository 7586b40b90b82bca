"""A queue gets another leader: on purpose, after a kill, or while the former one is frozen."""
import contextlib
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from confluent_kafka import AcknowledgeType, ShareConsumer

from commands import BINARY
from millrace_cluster import until
from queue_member import ACCEPT, INVALID_RECORD_STATE, NOT_LEADER, RELEASE, RENEW, Queue
from raw import admin
from raw.records import now_ms

LONG_MS = 60000  # longer than a connection's timeout: only a wake-up ends such a wait
HOUR_MS = 3600000
PATIENT = {"share_handover_wait_ms": 30000, "share_record_lock_duration_ms": LONG_MS}
AWAIT_GO = "until [ -e go ] || [ ! -e said ]; do sleep 0.1; done"


@pytest.fixture(scope="module")
def settings():
    return {"group_share_assignment_interval_ms": "0",
            "group_share_min_record_lock_duration_ms": 1000}


def elect(q, node):
    """Begins to make the node the leader, as the balancer does."""
    q.cluster.await_isr(q.topic, 3)
    with q.cluster.connect(node) as conn:
        admin.reassign(conn, q.topic, {0: [node] + [n for n in (1, 2, 3) if n != node]})

        def begun():
            admin.elect_preferred(conn, q.topic, [0], timeout_ms=500)
            return q.leader() == node or yields(q)
        until(begun, what="the election")


def yields(q):
    rows = q.call("DescribeQueues", 0, group=q.group)["rows"]
    return any("about to change" in row["why"] for row in rows)


def await_leader(q, node):
    until(lambda: all(q.cluster.partition(q.topic, node=n).leader == node for n in (1, 2, 3)))


def start_again(q, node):
    q.cluster.start(node)
    for topic in q.topic, "__millrace_queues":
        q.cluster.await_isr(topic, 3)


@contextlib.contextmanager
def worker(q, folder, command):
    """Runs the command in the folder. Yields a function that returns what all workers wrote."""
    with open(folder / "said", "a") as said, subprocess.Popen(
            [BINARY, "queue", "consume", q.group, q.topic, "-b", q.cluster.bootstrap(), "--exec",
             command], cwd=folder, stdout=said, stderr=said) as process:
        try:
            yield lambda: (folder / "said").read_text().splitlines()
        finally:
            (folder / "go").touch()
            process.kill()


def test_election_waits_for_held_records_while_producers_go_on(shared):
    q = Queue(shared, "planned", **PATIENT)
    q.produce(2)
    leader = q.leader()
    successor = leader % 3 + 1
    with q.member() as old, q.member(successor) as new:
        assert old.take().offsets == [0, 1]
        elect(q, successor)
        q.produce(1)
        got = old.fetch(acks=[(0, 0, ACCEPT)])
        assert (got.ack_error, got.ranges, q.leader()) == (0, [], leader)
        assert old.ack((1, 1, ACCEPT)) == 0
        assert new.take().ranges == [(2, 2, 1)]
        got = old.fetch(wait_ms=LONG_MS)
        assert (got.error, got.part()["current_leader"]["leader_id"]) == (NOT_LEADER, successor)


def test_move_waits_for_held_records_and_takes_the_other_locks_along(shared):
    q = Queue(shared, "moved", replicas=1, **PATIENT)
    q.produce(3)
    target = q.leader() % 3 + 1
    with q.member() as old, q.member(target, name=old.name) as same, shared.connect(1) as conn:
        assert old.take(2, exact=True).offsets == [0, 1]
        admin.reassign(conn, q.topic, {0: [target]})
        until(lambda: yields(q), what="the wait")
        assert old.ack((0, 0, ACCEPT)) == 0
        q.configure(share_handover_wait_ms=0)
        await_leader(q, target)
        assert same.take().ranges == [(2, 2, 1)]
        assert same.ack((1, 2, ACCEPT)) == 0


def test_deliveries_go_on_when_an_election_is_called_off(shared):
    q = Queue(shared, "called-off", **PATIENT)
    q.produce(2)
    leader = q.leader()
    with q.member() as busy, q.member() as idle:
        busy.take(1, exact=True)
        elect(q, leader % 3 + 1)
        waiting = idle.ask(wait_ms=LONG_MS)
        elect(q, leader)
        assert waiting().ranges == [(1, 1, 1)]


def test_locks_of_a_silent_member_pass_to_the_next_leader(shared):
    q = Queue(shared, "silent", share_handover_wait_ms=200, share_ordering="key",
              share_record_lock_duration_ms=LONG_MS)
    q.produce(2, keys=[b"a", b"b"])
    successor = q.leader() % 3 + 1
    with q.member() as silent, q.member() as idle, q.member(successor) as new:
        assert silent.take().offsets == [0, 1]
        waiting = idle.ask(wait_ms=LONG_MS)
        elect(q, successor)
        await_leader(q, successor)
        q.produce(2, keys=[b"a", b"c"])
        assert new.take().ranges == [(3, 3, 1)]
        assert waiting().error == silent.ack((0, 0, ACCEPT)) == NOT_LEADER
        assert new.ack((0, 0, ACCEPT)) == INVALID_RECORD_STATE
        with q.member(successor, name=silent.name) as same:
            assert same.fetch().ranges == []
            assert same.ack((0, 0, ACCEPT)) == 0
            assert same.ack((0, 0, RENEW)) == INVALID_RECORD_STATE
            assert new.take().ranges == [(2, 2, 1)]
        assert new.take().ranges == [(1, 1, 2)]


def test_librdkafka_ends_its_job_before_the_leader_stops(shared):
    q = Queue(shared, "stopped", share_ordering="key", **PATIENT)
    q.produce([b"create", b"delete"], keys=[b"k"] * 2)
    leader = q.leader()
    waits = shared.log(leader).count("waiting for the held")
    with ThreadPoolExecutor() as pool, ShareConsumer({
            "bootstrap.servers": shared.bootstrap(), "group.id": q.group,
            "share.acknowledgement.mode": "explicit"}) as member:
        member.subscribe([q.topic])
        job, = until(lambda: list(member.poll(0.1)), what="the first job")
        stop = pool.submit(shared.stop, leader)
        until(lambda: stop.done() or shared.log(leader).count("waiting for the held") > waits)
        member.acknowledge(job, AcknowledgeType.ACCEPT)
        assert not any(member.commit_sync().values())
        stop.result()
        job, = until(lambda: list(member.poll(0.1)), 60, "the second job")
        assert (job.value(), job.delivery_count()) == (b"delete", 1)
    start_again(q, leader)


def test_long_job_of_a_worker_runs_once_through_an_election_and_a_rolling_restart(shared, tmp_path):
    q = Queue(shared, "rolling", share_ordering="key", share_handover_wait_ms=0,
              share_record_lock_duration_ms=LONG_MS)
    q.produce([b"create", b"update", b"delete"], keys=[b"k"] * 3)
    command = f"echo $(cat) $RECORD_DELIVERY; {AWAIT_GO}; echo ended"
    with worker(q, tmp_path, command), worker(q, tmp_path, command) as said:
        until(said, what="the first job")
        successor = q.leader() % 3 + 1
        elect(q, successor)
        await_leader(q, successor)
        for node in 1, 2, 3:
            shared.stop(node)
            start_again(q, node)
        (tmp_path / "go").touch()
        until(lambda: q.start_and_lag() == (3, 0), what="all jobs")
        assert [line for line in said() if not line.startswith("millrace:")] == [
            "create 1", "ended", "update 1", "ended", "delete 1", "ended"], said()


def runs(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return ") Z " not in Path(f"/proc/{pid}/stat").read_text()
    return False


def test_worker_stops_a_command_whose_lock_died_with_its_leader(shared, tmp_path):
    q = Queue(shared, "lost", share_record_lock_duration_ms=LONG_MS)
    q.produce(1)
    leader = q.leader()
    with worker(q, tmp_path, f"(trap '' TERM; {AWAIT_GO}) & echo $!; wait") as said:
        child = int(until(said, what="the job")[0])
        shared.kill(leader)
        until(lambda: "the lock is lost" in str(said()) and not runs(child), what="the stop")
    start_again(q, leader)


def test_command_runs_until_the_end_of_a_lock_that_may_not_be_renewed(shared, tmp_path):
    q = Queue(shared, "unrenewed", share_record_lock_duration_ms=1500,
              share_renew_acknowledge_enable="false")
    q.produce(1)
    with worker(q, tmp_path, AWAIT_GO) as said:
        assert "the lock has ended" in until(said, what="the stop")[0]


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
