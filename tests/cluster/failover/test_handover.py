"""A planned change of leader loses no record that the leader alone has acknowledged."""
import contextlib
import os
import pathlib
import subprocess
import time

import pytest
from confluent_kafka import Producer

from load import Load
from millrace_cluster import until
from raw import admin, api, wire
from raw.records import batch, batches

NOT_LEADER, TIMED_OUT, PREFERRED_NOT_AVAILABLE, NOT_NEEDED = 6, 7, 80, 84
SYNC_MS = 100
HELD_MS = 500  # the followers stay behind on a slow machine, and still make progress
PADDING = bytes(50000)  # it fills the window, so a follower gets one for each sync
ON_NODE_1 = [[1, 2, 3]] * 2  # the replicas of two partitions that node 1 leads
SETTINGS = {"replica_fetch_response_max_bytes": 40000, "log_journal_bytes": 0}


@pytest.fixture(scope="module")
def settings():
    return SETTINGS


@pytest.fixture(scope="module", autouse=True)
def delays(tmp_path_factory):
    folder = tmp_path_factory.mktemp("delays")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", folder / "slow.so",
                    pathlib.Path(__file__).with_name("slow_syncs.c")], check=True)
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LD_PRELOAD", str(folder / "slow.so"))
        patch.setenv("SLOW_SYNCS", str(folder))
        patch.setenv("ASAN_OPTIONS", "verify_asan_link_order=0", prepend=":")
        yield


def values(cluster, topic, partition=0):
    with cluster.connect(cluster.leader(topic, partition)) as conn:
        found = api.fetch(conn, [(topic, partition, 0)], partition_max_bytes=1 << 24).partitions[0]
    return [v.rstrip(b"\0") for b in batches(found.records or b"") for v in b.values()]


def delay_syncs(cluster, topic, sync_ms):
    for node in (2, 3):
        delay = pathlib.Path(os.environ["SLOW_SYNCS"], f"{topic}-0.{cluster.pid(node)}")
        delay.write_bytes(bytes(sync_ms))


def run_ahead(cluster, conn, topic, count, sync_ms):
    """Slows the followers of partition 0, and returns what the leader then acknowledges."""
    delay_syncs(cluster, topic, sync_ms)
    acked = [b"%d" % i for i in range(count)]
    for each in [batch([value + PADDING]) for value in acked]:
        assert api.produce(conn, topic, each, acks=1).error == 0
    return acked


@contextlib.contextmanager
def followers_behind(cluster, topic, count=15, sync_ms=SYNC_MS):
    """Yields a connection to the leader, which is `count` slow syncs ahead. All records must be
    there afterwards."""
    cluster.create_on(topic, *ON_NODE_1)
    with cluster.connect(1, timeout_s=60) as conn:
        acked = run_ahead(cluster, conn, topic, count, sync_ms)
        yield conn

    def commit_one():
        with cluster.connect(cluster.leader(topic)) as conn:
            return api.produce(conn, topic, batch([b"last"])).error == 0
    until(commit_one, what="a write to the next leader")
    assert [v for v in values(cluster, topic) if v != b"last"] == acked


def prefer(conn, topic, replicas):
    assert not admin.reassign(conn, topic, {0: replicas}, timeout_ms=30000)


def test_election_waits_for_the_successor_and_answers_when_it_leads(shared):
    with followers_behind(shared, "elected") as conn:
        prefer(conn, "elected", [2, 1, 3])
        assert admin.elect_preferred(conn, "elected", [0, 1], 30000) == {0: 0, 1: NOT_NEEDED}
        assert [shared.seen_by(n, "elected")[0].leader for n in shared.ids()] == [2, 2, 2]


def test_automatic_election_waits_for_the_successor(make_cluster):
    cluster = make_cluster(3, **SETTINGS, leader_imbalance_check_interval_seconds=1)
    with followers_behind(cluster, "returned", 30) as conn:
        prefer(conn, "returned", [2, 1, 3])
        cluster.await_leader("returned", other_than=1)


def test_move_removes_the_leader_when_the_successor_has_all(shared):
    with followers_behind(shared, "moved") as conn:
        prefer(conn, "moved", [3, 2])
        assert shared.partition("moved").replicas == [3, 2]
        assert shared.leader("moved") == 3


def test_batches_wait_for_the_next_leader_and_keep_their_order(shared):
    with followers_behind(shared, "parked", 30, HELD_MS) as conn:
        prefer(conn, "parked", [2, 1, 3])
        assert admin.elect_preferred(conn, "parked", [0], 1000) == {0: TIMED_OUT}
        w = api.writer(wire.PRODUCE, 7).string(None).i16(1).i32(10000)
        w.array([0], lambda _: w.string("parked").array(
            [0, 1], lambda p: w.i32(p).bytes(batch([b"first"]))))
        bodies = [w.done(), api.produce_body("parked", batch([b"second"]), partition=1)]
        numbers = [conn.send(wire.PRODUCE, 7, body) for body in bodies]
        shared.create_on("another-change", *ON_NODE_1)
        delay_syncs(shared, "parked", SYNC_MS)
        answers = [conn.receive(wire.PRODUCE, 7, number) for number in numbers]
        assert api.read_produce(answers[0], 7).error == NOT_LEADER
        assert shared.seen_by(1, "parked")[0].leader == 2
    until(lambda: len(values(shared, "parked", 1)) >= 2, what="the commit of both batches")
    assert values(shared, "parked", 1) == [b"first", b"second"]


def test_idempotent_producer_goes_on_through_elections(shared):
    shared.create_on("steady", *ON_NODE_1)
    with Load(shared.bootstrap(), "steady", 2) as load, shared.connect(3) as conn:
        for replicas in ([2, 3, 1], [3, 1, 2], [1, 2, 3]) * 2:
            load.await_acks(time.monotonic())
            begin = time.monotonic()
            prefer(conn, "steady", replicas)
            assert admin.elect_preferred(conn, "steady", [0]) == {0: 0}
            load.await_acks(time.monotonic())
            print(f"the pause took {load.longest_gap(begin, time.monotonic())[1] * 1000:.0f} ms")
    load.check(shared.bootstrap())


def test_transaction_that_ends_during_a_handover_gets_its_marker(shared):
    producer = Producer({"bootstrap.servers": shared.bootstrap(), "transactional.id": "ends"})
    producer.init_transactions(60)
    shared.create_on("marked", *ON_NODE_1)
    producer.begin_transaction()
    producer.produce("marked", b"inside", partition=0)
    assert producer.flush(60) == 0
    with shared.connect(1, timeout_s=60) as conn:
        run_ahead(shared, conn, "marked", 30, HELD_MS)
        prefer(conn, "marked", [2, 1, 3])
        assert admin.elect_preferred(conn, "marked", [0], 1000) == {0: TIMED_OUT}
    delay_syncs(shared, "marked", SYNC_MS)
    producer.commit_transaction(60)
    shared.await_leader("marked", other_than=1)
    with shared.connect(2) as conn:
        until(lambda: b"inside" in (api.fetch(conn, [("marked", 0, 0)], isolation=1)
                                    .partitions[0].records or b""), what="the committed record")


def test_election_is_called_off_if_the_successor_stands_still(shared):
    shared.create_on("kept", *ON_NODE_1)
    with shared.connect(1, timeout_s=60) as conn:
        successor, third = (3, 2) if shared.controller() == 2 else (2, 3)
        prefer(conn, "kept", [successor, 1, third])
        shared.pause(successor)
        assert api.produce(conn, "kept", batch([b"before"]), acks=1).error == 0
        assert admin.elect_preferred(conn, "kept", [0], 30000) == {0: PREFERRED_NOT_AVAILABLE}
        assert api.produce(conn, "kept", batch([b"after"])).error == 0
    shared.resume(successor)
    shared.await_isr("kept", 3)
    assert values(shared, "kept") == [b"before", b"after"]


def test_stop_waits_while_the_followers_make_progress(shared):
    with followers_behind(shared, "stopped", 60):
        shared.stop(1)
    shared.start(1)
