"""A disk that makes its readers wait holds up no other request. Each node has one network thread,
so all connections would feel it."""
import contextlib
import os

import pytest

from millrace_cluster import SLOWER, Production, until
from raw import api, records, wire
from slow_disk import SlowDisk

MIB = 1 << 20
BATCHES = 700  # the index has its first page in a file
VALUE = b"v" * 8000
NOT_LEADER = 6
SETTINGS = {"write.caching": "true", "min.insync.replicas": "1"}  # an append needs no disk

pytestmark = pytest.mark.skipif(not os.path.exists("/dev/fuse"), reason="this kernel has no FUSE")


@pytest.fixture
def slow(tmp_path):
    """Yields (a cluster that is not up yet, the disk with the logs of node 1)."""
    cluster = Production(tmp_path / "cluster", log_dirs="logs", metadata_log_dir="metadata",
                      num_network_threads=1, log_dir_reserve_bytes=4096,
                      broker_slow_detection_enable="false", auto_balance="false")
    disk = SlowDisk(tmp_path, cluster.dir / "node-1" / "logs", 256)
    try:
        yield cluster, disk
        assert not cluster.faults()
        assert "could not read log" not in cluster.log(1)
    finally:
        cluster.end()
        disk.unmount()


def create(cluster, topic, *replicas):
    with cluster.connect(1) as conn:
        spec = api.topic_spec(topic, -1, -1, [(0, replicas)], SETTINGS)
        assert api.create_topics(conn, [spec])[topic].error == 0
    cluster.await_isr(topic, len(replicas))


def fill(cluster, node, topic, count=BATCHES):
    batch = records.batch([VALUE])
    with cluster.connect(node) as conn:
        until(lambda: api.produce(conn, topic, batch).error == 0)
        for _ in range(count - 1):
            assert api.produce(conn, topic, batch).error == 0


def evict(disk, pattern, position, size):
    """The page cache drops only whole folios, so all goes, and the other bytes are read again."""
    with next(disk.mount_point.glob(pattern)).open("rb", buffering=0) as file:
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
        os.pread(file.fileno(), position, 0)
        os.pread(file.fileno(), 16 * MIB, position + size)


@pytest.mark.parametrize("missing", [("t-0/*.index", 0, MIB), ("t-0/*.log", 0, 4 * MIB),
                                     ("t-0/*.log", MIB // 2, 4096)],
                         ids=["index", "headers", "records"])
def test_a_consumer_of_a_backlog_holds_up_no_other_client_of_its_partition(slow, missing):
    cluster, disk = slow
    create(cluster.up(1), "t", 1)
    fill(cluster, 1, "t")
    with cluster.connect(1) as reader, cluster.connect(1) as other:
        expected = api.fetch(reader, [("t", 0, 10)]).partitions[0].records
        evict(disk, *missing)
        with disk.waiting():
            sent = reader.send(wire.FETCH, 4, api.fetch_body([("t", 0, 10)]))
            assert disk.is_awaited.wait(20 * SLOWER)
            assert api.produce(other, "t", records.batch([b"new"])).error == 0
            assert b"new" in api.fetch(other, [("t", 0, BATCHES)]).partitions[0].records
        late = api.read_fetch(reader.receive(wire.FETCH, 4, sent), 4).partitions[0]
    assert len(expected) > MIB - 2 * len(VALUE) and late.records == expected


def test_a_follower_with_a_backlog_goes_on_with_its_other_partitions(slow):
    cluster, disk = slow
    cluster.settings["broker.session.timeout.ms"] = 60000  # node 1 shall not be demoted
    cluster.up(3)
    for topic in ("behind", "busy"):
        create(cluster, topic, 1, 2)
    fill(cluster, 1, "busy", 1)
    cluster.stop(2)
    fill(cluster, 1, "behind")
    evict(disk, "behind-0/*.log", 0, 4 * MIB)
    with disk.waiting():
        cluster.start(2)
        assert disk.is_awaited.wait(20 * SLOWER)
        cluster.await_isr("busy", 2)
        fill(cluster, 1, "busy", 10)
        assert cluster.partition("behind").isr == [1]
    cluster.await_isr("behind", 2)


def test_a_follower_that_truncates_its_log_answers_meanwhile(slow):
    cluster, disk = slow
    # It leaves the ISR but keeps its lease, without which it would refuse all requests anyway.
    cluster.settings |= {"broker.session.timeout.ms": 60000, "replica.lag.time.max.ms": 2000}
    create(cluster.up(3), "t", 2, 1)
    fill(cluster, 2, "t", 1)
    with contextlib.ExitStack() as undo:
        cluster.pause(1)
        undo.callback(cluster.resume, 1)
        with cluster.connect(2) as conn:
            assert api.produce(conn, "t", records.batch([VALUE]), acks=1).error == 0
        until(lambda: cluster.partition("t", node=2).isr == [2])
        fill(cluster, 2, "t", 10)
        with cluster.connect(2) as conn:
            assert api.delete_records(conn, "t", 10) == (10, 0)
        with disk.waiting():
            undo.close()
            until(lambda: "starting over" in cluster.log(1))
            with cluster.connect(1) as conn:
                assert api.produce(conn, "t", records.batch([VALUE])).error == NOT_LEADER
                assert api.fetch(conn, [("t", 0, 0)], 11).partitions[0].error == NOT_LEADER
    cluster.await_isr("t", 2)
