"""After crashes and lost disks, the most complete log leads.

unit_coord_elect_by_logs and sim_files have the combinations of damage and order. These cases show
that real nodes report their logs, keep the signs of a loss, and obey an unclean election.
"""
import os
import shutil
import signal

import pytest

from commands import elect_uncleanly, status
from file_harms import flip
from load import deliver, read_all
from millrace_cluster import until

PARTITIONS = 3  # each node is the preferred leader of one
FIRST = "00000000000000000000.log"
RARE_CHECKPOINTS = {"replica_high_watermark_checkpoint_interval_ms": 3_600_000}


def write(cluster, topic, numbers, partitions=PARTITIONS):
    deliver(cluster.bootstrap(), topic, [{"value": f"{number:01000}", "key": "key", "partition": p}
                                         for number in numbers for p in range(partitions)],
            enable_idempotence=True, batch_size=16384)


def expect(cluster, topic, count, partitions=PARTITIONS):
    for partition in range(partitions):
        cluster.await_leader(topic, partition)
    found = read_all(cluster.bootstrap(), topic, partitions)
    assert sorted((r.partition, r.offset, r.number) for r in found) == [
        (p, n, n) for p in range(partitions) for n in range(count)]


def kill_all(cluster):
    """No node lives to see another one die."""
    for node in cluster.live():
        os.kill(cluster.pid(node), signal.SIGSTOP)
    for node in cluster.live():
        cluster.kill(node)


def start(cluster, *nodes):
    for node in nodes:
        cluster.start_only(node)
    until(lambda: cluster.active(nodes[0]) == set(cluster.live()), 60, f"nodes {nodes}")


def empty(cluster, node):
    shutil.rmtree(cluster.data(node))


def flip_a_bit(folder):
    flip(folder / FIRST, 100_000)


def test_a_partition_says_for_which_node_it_waits(make_cluster):
    """Node 3 is behind, 4 and 5 crash, and 4 comes back empty. Nodes 1 and 2 keep the quorum."""
    cluster = make_cluster(5)
    cluster.create_on("t", [3, 4, 5], min_insync_replicas="2")
    write(cluster, "t", range(100), 1)
    cluster.stop(3)
    write(cluster, "t", range(100, 300), 1)
    kill_all(cluster)
    empty(cluster, 4)
    start(cluster, 1, 2, 3, 4)
    until(lambda: "4 (damaged, up to offset 0), 5 (down): it waits for broker 5; an unclean "
          "election continues with broker 3 at offset 100" in status(cluster), what="the reason")
    cluster.start(5)
    cluster.await_isr("t", 3)
    expect(cluster, "t", 300, 1)


@pytest.mark.parametrize("harm", [flip_a_bit, shutil.rmtree])
def test_a_sign_of_lost_records_outlives_the_next_crash(make_cluster, harm):
    """Node 3 is behind. Only node 5 has everything, and it returns last."""
    cluster = make_cluster(5, **RARE_CHECKPOINTS)
    cluster.create_on("t", [3, 4, 5], min_insync_replicas="2")
    write(cluster, "t", range(100), 1)
    cluster.stop(3)
    write(cluster, "t", range(100, 300), 1)
    kill_all(cluster)
    harm(cluster.data(4) / "t-0")
    start(cluster, 1, 2, 3, 4)
    until(lambda: "4 (may have lost records" in status(cluster), what="the report")
    cluster.kill(4)
    cluster.start(4)
    cluster.start(5)
    cluster.await_isr("t", 3)
    expect(cluster, "t", 300, 1)
    until(lambda: not (cluster.data(4) / "t-0/may-lack-records").exists(), what="the note to go")


def test_an_unclean_election_takes_the_longest_log(make_cluster):
    cluster = make_cluster(5)
    cluster.create_on("t", [4, 5, 3], min_insync_replicas="1")
    for node, numbers in (4, range(100)), (5, range(100, 200)), (3, range(200, 300)):
        write(cluster, "t", numbers, 1)
        cluster.stop(node)
    start(cluster, 4, 5)
    until(lambda: elect_uncleanly(cluster, "t") is None, what="the election")
    expect(cluster, "t", 200, 1)


def test_a_disk_that_was_taken_out_is_missed_at_every_start(make_cluster):
    cluster = make_cluster(3, log_dirs="data,second")
    second = cluster.dir / "node-3" / "second"
    topics = "a", "b"
    for topic in topics:
        cluster.create_on(topic, [3, 2], min_insync_replicas="1")
        write(cluster, topic, range(100), 1)
    gone, = (t for t in topics if (second / f"{t}-0").exists())
    cluster.stop(2)
    cluster.stop(3)
    cluster.settings["log.dirs"] = "data"
    for _ in range(2):
        start(cluster, 3)
        until(lambda: "3 (damaged, up to offset 0)" in status(cluster), what="the missing log")
        cluster.stop(3)
    start(cluster, 3)
    cluster.settings["log.dirs"] = "data,second"
    start(cluster, 2)
    until(lambda: elect_uncleanly(cluster, gone) is None, what="the election")
    for topic in topics:
        cluster.await_isr(topic, 2)
        expect(cluster, topic, 100, 1)


def test_the_only_replica_continues_with_what_is_left_when_asked(make_cluster):
    cluster = make_cluster(3)
    for topic in "cut", "gone":
        cluster.create_on(topic, [3], segment_bytes="1048576")
    write(cluster, "cut", range(4000), 1)
    write(cluster, "gone", range(10), 1)
    cluster.stop(3)
    segments = sorted((cluster.data(3) / "cut-0").glob("*.log"))
    os.truncate(segments[1], segments[1].stat().st_size - 10)
    shutil.rmtree(cluster.data(3) / "gone-0")
    cluster.start(3)
    for topic in "cut", "gone":
        assert cluster.seen_by(3, topic)[0].leader == -1
        until(lambda t=topic: elect_uncleanly(cluster, t) is None, what="the election")
    cluster.await_leader("cut")
    left = len(read_all(cluster.bootstrap(), "cut", 1))
    assert int(segments[1].stem) < left < int(segments[2].stem)
    aside = {path.name for path in cluster.data(3).glob("cut-0.*-stray/*.log")}
    assert aside >= {path.name for path in segments[2:]}
    write(cluster, "cut", range(left, left + 10), 1)
    write(cluster, "gone", range(5), 1)
    cluster.kill(3)
    cluster.start(3)
    expect(cluster, "cut", left + 10, 1)
    expect(cluster, "gone", 5, 1)


def test_the_only_replica_begins_empty_on_a_new_disk_when_asked(cluster):
    cluster.create_on("t", [3])
    write(cluster, "t", range(10), 1)
    cluster.kill(3)
    empty(cluster, 3)
    cluster.start(3)
    assert cluster.seen_by(3, "t")[0].leader == -1
    until(lambda: elect_uncleanly(cluster, "t") is None, what="the election")
    write(cluster, "t", range(5), 1)
    expect(cluster, "t", 5, 1)
