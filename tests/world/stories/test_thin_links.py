"""A follower whose link to its leader has little bandwidth, or is far and has enough."""
import base64
import random
import subprocess
import time

import pytest

from millrace_cluster import until
from model import MODEL, MS
from raw import api, groups
from raw.records import batch

PARTITIONS, BATCH_BYTES, BACKLOG_BYTES = 3, 100_000, 15_000_000
WAIT_S_MAX = 1.5  # of a small write beside many large ones


@pytest.fixture
def settings():
    return {"auto_balance": "false"}


def create_topics(cluster, partitions=PARTITIONS):
    """Returns their follower, and its link from their leader."""
    leader = cluster.controller()
    node = min(set(cluster.ids()) - {leader})
    cluster.create_on("quiet", [leader, node], min_insync_replicas="1")
    cluster.create_on("bulk", *[[leader, node]] * partitions, min_insync_replicas="1")
    return node, MODEL.links[leader][node]


def is_in_sync(cluster, topic):
    return all(len(p.isr) == 2 for p in cluster.seen_by(cluster.controller(), topic).values())


def burst(cluster, nbytes, partitions=1):
    records = batch([bytes(BATCH_BYTES)])
    with cluster.connect(cluster.leader("bulk", 0)) as conn:
        for i in range(nbytes // BATCH_BYTES):
            assert api.produce(conn, "bulk", records, acks=1, partition=i % partitions).error == 0


def small_write_s(cluster):
    began = time.monotonic()
    cluster.write("quiet", [b"a record"])
    assert is_in_sync(cluster, "quiet")
    return time.monotonic() - began


@pytest.mark.parametrize("bytes_per_s", [250_000, 2_500_000])
def test_a_backlog_fills_the_link_but_holds_up_no_other_partition(cluster, bytes_per_s):
    node, link = create_topics(cluster)
    cluster.stop(node)
    for number in range(BACKLOG_BYTES // BATCH_BYTES):
        cluster.write("bulk", [bytes(BATCH_BYTES)], number % PARTITIONS)
    link.bytes_per_s = bytes_per_s
    cluster.start(node)
    end = time.monotonic() + 1.1 * BACKLOG_BYTES / bytes_per_s
    cluster.await_isr("quiet", 2)
    assert not is_in_sync(cluster, "bulk")
    while not is_in_sync(cluster, "bulk"):
        assert time.monotonic() < end
        assert small_write_s(cluster) <= WAIT_S_MAX
        time.sleep(0.1)  # or these writes would take a tenth of the link


def test_a_backlog_has_a_connection_of_its_own(cluster):
    bytes_per_s = 12_500_000
    node, link = create_topics(cluster)
    cluster.stop(node)
    burst(cluster, 4 * BACKLOG_BYTES, PARTITIONS)
    link.bytes_per_s = bytes_per_s
    cluster.start(node)
    cluster.await_isr("quiet", 2)
    time.sleep(1)  # the window has grown
    assert max(small_write_s(cluster) for _ in range(20)) <= 0.025
    assert not is_in_sync(cluster, "bulk")
    until(lambda: is_in_sync(cluster, "bulk"), 4 * BACKLOG_BYTES / bytes_per_s)
    for partition in range(PARTITIONS):
        cluster.write("bulk", [b"a record"], partition)
    assert is_in_sync(cluster, "bulk")


def test_a_burst_holds_up_no_other_partition(cluster):
    _, link = create_topics(cluster)
    link.bytes_per_s = 250_000
    burst(cluster, 2_000_000)
    for _ in range(5):
        assert small_write_s(cluster) <= WAIT_S_MAX


def test_a_slow_disk_adds_only_six_syncs_to_that_wait(cluster):
    node, link = create_topics(cluster)
    link.bytes_per_s, cluster.disk(node).sync_ns = 250_000, 200 * MS
    burst(cluster, 6_000_000, PARTITIONS)
    for _ in range(5):
        assert small_write_s(cluster) <= WAIT_S_MAX + 6 * 0.2


@pytest.mark.parametrize("partitions", [1, 6])
def test_a_slow_disk_does_not_leave_the_link_idle(cluster, partitions):
    node, link = create_topics(cluster, partitions)
    for partition in range(partitions):
        cluster.write("bulk", [b"the first flush has several syncs"], partition)
    link.bytes_per_s, cluster.disk(node).sync_ns, before = 2_500_000, 800 * MS, link.bytes
    nbytes = 2 * BACKLOG_BYTES
    burst(cluster, nbytes, partitions)
    until(lambda: link.bytes - before >= nbytes, 1.2 * nbytes / link.bytes_per_s)


def test_a_slow_disk_does_not_leave_the_link_idle_in_a_throttled_move(cluster):
    leader = cluster.controller()
    node = min(set(cluster.ids()) - {leader})
    cluster.create_on("bulk", [leader], min_insync_replicas="1")
    burst(cluster, BACKLOG_BYTES)
    link = MODEL.links[leader][node]
    link.bytes_per_s, cluster.disk(node).sync_ns = 250_000, 200 * MS
    subprocess.run([cluster.binary, "move", "start", "bulk:0", "--to", str(node), "--yes",
                    "--throttle", "20000000", "-b", cluster.address(leader)], check=True)
    until(lambda: node in cluster.partition("bulk", node=leader).isr,
          1.5 * BACKLOG_BYTES / link.bytes_per_s)


def test_small_writes_to_many_partitions_take_one_round_trip_on_a_far_link(cluster):
    """Each millisecond has one. Far more than a new connection's window is then on its way."""
    partitions, round_trip_s = 100, 0.15
    node, link = create_topics(cluster, partitions)
    leader = cluster.leader("bulk", 0)
    link.delay_ns = MODEL.links[node][leader].delay_ns = int(round_trip_s * 500 * MS)
    records = batch([bytes(1500)])
    with cluster.connect(leader) as conn:
        for number in range(3000):
            assert api.produce(conn, "bulk", records, acks=1,
                               partition=number % partitions).error == 0
            time.sleep(0.001)
        began = time.monotonic()
        assert api.produce(conn, "bulk", records, partition=partitions - 1).error == 0
        assert time.monotonic() - began <= 1.1 * round_trip_s


def commit_much(cluster, node, topic, partitions):
    """Adds about 4 kB to the metadata for each partition. Compression saves little of that."""
    group = next(name for name in map(str, range(100)) if cluster.coordinator(name) == node)
    with cluster.connect(node) as conn:
        for partition in range(partitions):
            text = base64.b64encode(random.Random(partition).randbytes(3000)).decode()
            assert groups.offset_commit(conn, group, topic, 1, text=text, partition=partition) == 0


@pytest.mark.parametrize("snapshot_entries", [4096, 64], ids=["entries", "snapshot"])
def test_missed_metadata_crosses_the_link_once(make_cluster, snapshot_entries):
    cluster = make_cluster(3, auto_balance="false",
                           controller_quorum_snapshot_entries=snapshot_entries)
    leader, partitions = cluster.controller(), 500
    node, other = sorted(set(cluster.ids()) - {leader})
    cluster.create_on("read", *[[leader]] * partitions, min_insync_replicas="1")
    cluster.stop(node)
    before = MODEL.links[leader][other].bytes
    commit_much(cluster, leader, "read", partitions)
    backlog_bytes = MODEL.links[leader][other].bytes - before
    link = MODEL.links[leader][node]
    link.bytes_per_s, before = 250_000, link.bytes
    cluster.start_only(node)
    until(lambda: node in cluster.active(leader), 1.5 * backlog_bytes / link.bytes_per_s,
          what="the node unfenced")
    assert link.bytes - before <= 1.2 * backlog_bytes
    assert cluster.controller() == leader
