"""A move between two disks of a node, mostly when the new one is too small."""
import json
import time

import pytest
from commands import run_at
from millrace_cluster import until
from raw import api, records

import txn

MIB = 1 << 20
SLOW_COPIES = pytest.mark.parametrize(
    "settings", [{"replica_alter_log_dirs_io_max_bytes_per_second": 1_000_000}])


@pytest.fixture
def cluster(make_cluster, settings):
    """orders-0 has 10 MB on the first disk."""
    cluster = make_cluster(0, **settings)
    cluster.disks = 2
    cluster.up(1)
    cluster.create_on("orders", [1], min_insync_replicas="1")
    for _ in range(20):
        cluster.write("orders", [bytes(500_000)])
    assert (cluster.data(1, 0) / "orders-0").exists()
    return cluster


def leave_room(cluster, room_bytes):
    used = sum(file.stat().st_blocks * 512 for file in cluster.data(1, 1).rglob("*"))
    cluster.disk(1, 1).capacity_bytes = used + room_bytes


def move(cluster, *words, disks=None):
    plan = cluster.dir / "plan.json"
    plan.write_text(json.dumps({"partitions": [
        {"topic": topic, "partition": 0, "replicas": [1], "log_dirs": [str(cluster.data(1, disk))]}
        for topic, disk in (disks or {"orders": 1}).items()]}))
    return run_at(cluster.bootstrap(), "move", "start", "--plan", plan, "--yes", *words)


def test_a_plan_that_does_not_fit_gets_a_warning(cluster):
    leave_room(cluster, 6 * MIB)
    warned = move(cluster, "--dry-run")
    assert warned.returncode == 0 and "until there is room" in warned.stderr
    leave_room(cluster, 12 * MIB)
    started = move(cluster, "--throttle", 1000, "--wait")
    assert started.returncode == 0 and str(cluster.data(1, 1)) in started.stdout
    assert "--throttle has no effect on moves between the disks" in started.stderr
    assert "--wait does not wait for moves between the disks" in started.stderr
    assert "room" not in started.stderr
    until((cluster.data(1, 1) / "orders-0").exists)


def test_a_copy_that_fills_its_disk_gives_the_room_back_and_waits_for_more(cluster):
    cluster.disk(1, 1).bytes_per_s = 2_000_000
    assert move(cluster).returncode == 0
    until(lambda: list(cluster.data(1, 1).glob("orders-*")), what="the copy")
    leave_room(cluster, 3 * MIB)
    until(lambda: "waits for room" in cluster.log(1), 30, "the full disk")
    time.sleep(90)
    assert not list(cluster.data(1, 1).glob("orders-*"))
    assert cluster.log(1).count("moving a replica to another log folder") == 1
    cluster.write("orders", [b"it goes on"])
    assert run_at(cluster.bootstrap(), "doctor").returncode == 0
    leave_room(cluster, 12 * MIB)
    until((cluster.data(1, 1) / "orders-0").exists, 30)


def test_two_replicas_change_places_if_one_of_them_fits(cluster):
    cluster.create_on("other", [1], min_insync_replicas="1")
    for _ in range(20):
        cluster.write("other", [bytes(500_000)])
    assert (cluster.data(1, 1) / "other-0").exists()
    leave_room(cluster, 6 * MIB)
    assert move(cluster, disks={"orders": 1, "other": 0}).returncode == 0
    until((cluster.data(1, 1) / "orders-0").exists, 10)
    assert (cluster.data(1, 0) / "other-0").exists()


def create_large(cluster, *topics):
    """Each has 40 MB on the first disk. Its copy takes three turns, with pauses between them."""
    for topic in topics:
        cluster.create_on(topic, [1], min_insync_replicas="1")
        assert move(cluster, disks={topic: 0}).returncode == 0
        until((cluster.data(1, 0) / f"{topic}-0").exists)
        for _ in range(40):
            cluster.write(topic, [bytes(1_000_000)])


def copies(cluster):
    return list(cluster.data(1, 1).glob("*-future"))


def copied_bytes(cluster):
    return sum(file.stat().st_size for file in cluster.data(1, 1).glob("*-future/*.log"))


@SLOW_COPIES
def test_only_the_copies_that_fit_together_begin(cluster):
    create_large(cluster, "a", "b", "c")
    leave_room(cluster, 85 * MIB)
    assert move(cluster, disks={"a": 1, "b": 1, "c": 1}).returncode == 0
    until(lambda: "waits for room" in cluster.log(1), 120)
    assert len(copies(cluster)) == 2
    until(lambda: len(list(cluster.data(1, 1).glob("[abc]-0"))) == 2, 120, "two moves")
    assert not copies(cluster)


@SLOW_COPIES
def test_a_copy_keeps_its_room_after_a_restart(cluster):
    create_large(cluster, "a")
    leave_room(cluster, 44 * MIB)
    assert move(cluster, disks={"a": 1}).returncode == 0
    until(lambda: copies(cluster))
    cluster.stop(1)
    cluster.start(1)
    cluster.write("orders", [b"it is back"])
    assert copies(cluster) and move(cluster).returncode == 0
    until((cluster.data(1, 1) / "a-0").exists, 120)
    assert not list(cluster.data(1, 1).glob("orders-*"))


@SLOW_COPIES
def test_a_repeated_plan_needs_room_only_for_what_is_not_copied(cluster):
    create_large(cluster, "a")
    assert move(cluster, disks={"a": 1}).returncode == 0
    until(lambda: copied_bytes(cluster) > 30_000_000, 60, "the second turn")
    leave_room(cluster, 30 * MIB)
    again = move(cluster, disks={"a": 1})
    assert again.returncode == 0 and "room" not in again.stderr
    leave_room(cluster, 4 * MIB)
    assert "until there is room" in move(cluster, disks={"a": 1}).stderr


@pytest.mark.parametrize("start", [1, 2, 3, 4])
def test_a_move_keeps_the_producers_wherever_records_were_deleted(cluster, start):
    cluster.create_on("small", [1], min_insync_replicas="1")
    batches = [records.batch([b"a", b"b"], producer=(producer, 0, 0)) for producer in (7, 8)]
    with cluster.connect(1) as conn:
        assert [api.produce(conn, "small", batch).base_offset for batch in batches] == [0, 2]
        assert api.delete_records(conn, "small", start) == (start, 0)
        assert move(cluster, disks={"small": 0}).returncode == 0
        until(lambda: "moved a replica" in cluster.log(1), what="the move")
        assert [api.produce(conn, "small", batch).base_offset for batch in batches] == [0, 2]
        assert api.list_offsets(conn, "small", -2).offset == start


@pytest.mark.parametrize("later_batches", [0, 5])
def test_a_transaction_stays_open_although_its_first_batch_is_deleted(cluster, later_batches):
    with txn.Raw(cluster, "open") as unfinished, cluster.connect(1) as conn:
        unfinished.add("orders")
        assert unfinished.produce("orders", b"deleted").base_offset == 20
        cluster.write("orders", [b"plain"])
        for _ in range(later_batches):
            assert unfinished.produce("orders", b"aborted").error == 0
        assert api.delete_records(conn, "orders", 21) == (21, 0)
        assert txn.state_of(cluster, "orders").stable == 21
        assert move(cluster).returncode == 0
        until(lambda: "moved a replica" in cluster.log(1), what="the move")
        assert txn.state_of(cluster, "orders").stable == 21
        assert unfinished.end(commit=False) == 0
    until(lambda: txn.is_settled(cluster, "orders"), what="the marker")
    assert txn.read_all(cluster, "orders", 1)[0] == ["plain"]
