"""Queues on disks that are full, or that fail."""
import contextlib
import time

import pytest

from messages import ask
from millrace_cluster import until
from model import MODEL
from queue_member import ACCEPT, Queue
from raw import api
from raw.records import batch
from raw.wire import Closed

MIB = 1 << 20
JOB = bytes(600_000)


def finishes_a_job(queue):
    with contextlib.suppress(OSError, Closed), queue.member(timeout_s=5) as member:
        offsets = member.fetch(1, 500, exact=True).offsets
        return bool(offsets) and member.ack((offsets[0], offsets[0], ACCEPT)) == 0
    return False


def takes_a_record(queue):
    with contextlib.suppress(OSError, Closed), queue.cluster.connect(queue.leader()) as conn:
        return api.produce(conn, queue.topic, batch([JOB]), timeout_ms=1000).error == 0
    return False


def let_retention_delete(queue):
    queue.configure(share_keep_unfinished="false")


def delete_records(queue):
    with queue.cluster.connect(queue.leader()) as conn:
        api.delete_records(conn, queue.topic, 30)


@pytest.mark.parametrize("way_out", [let_retention_delete, delete_records])
@pytest.mark.parametrize("nodes", [1, 3])
def test_a_queue_stops_on_full_disks_until_records_are_deleted(make_cluster, nodes, way_out):
    cluster = make_cluster(nodes, log_dir_reserve_bytes=4 * MIB, log_segment_bytes=MIB,
                           log_retention_check_interval_ms=1000)
    topic = cluster.create_topic("jobs", 1, nodes, retention_bytes=str(6 * MIB))
    queue = Queue(cluster, "workers", topic=topic, share_keep_unfinished="true")
    for _ in range(40):
        queue.produce([JOB])
    assert finishes_a_job(queue)
    for node in cluster.ids():
        cluster.fill(node)
    for _ in range(10):
        takes_a_record(queue)
        time.sleep(1)
    assert not any(finishes_a_job(queue) for _ in range(5))
    way_out(queue)
    until(lambda: takes_a_record(queue), 120, "free space", pause_s=1)
    until(lambda: finishes_a_job(queue), what="a finished job")


def elect_2_uncleanly(cluster):
    def is_elected():
        with cluster.connect(3) as conn:
            ask(conn, "ElectLeaders", 2, election_type=1, timeout_ms=10000,
                topic_partitions=[{"topic": "jobs", "partitions": [0]}])
        return cluster.partition("jobs", node=2).leader == 2
    cluster.start(2)
    until(is_elected)


def test_jobs_that_are_accepted_after_the_disk_has_failed_hide_no_new_ones(make_cluster):
    cluster = make_cluster(0, min_insync_replicas=1)
    cluster.disks = 2
    cluster.up(3)
    for topic in "other", "jobs":
        cluster.create_on(topic, [1, 2])
    assert (cluster.data(1, 1) / "jobs-0").exists()
    queue = Queue(cluster, "workers", topic="jobs")
    queue.produce(1)
    assert finishes_a_job(queue)
    cluster.kill(2)
    cluster.await_isr("jobs", 1)
    queue.produce(4)
    with queue.member() as member:
        assert member.take().offsets == [1, 2, 3, 4]
        cluster.disk(1, 1).failing_syncs = 1000
        assert not takes_a_record(queue)
        assert member.ack((1, 4, ACCEPT)) == 0
    elect_2_uncleanly(cluster)
    queue.produce(6)
    with queue.member() as member:
        assert member.take().offsets == [*range(1, 7)]


def test_nor_do_they_hide_other_jobs_of_an_earlier_leader(make_cluster):
    cluster = make_cluster(0, min_insync_replicas=1)
    cluster.disks = 2
    cluster.up(3)
    for topic in "other", "jobs":
        cluster.create_on(topic, [2, 1])
    assert (cluster.data(1, 1) / "jobs-0").exists()
    queue = Queue(cluster, "workers", topic="jobs")
    queue.produce(1)
    assert finishes_a_job(queue)
    MODEL.links[2][1].is_cut = True
    with cluster.connect(2) as conn:
        assert api.produce(conn, "jobs", batch([b"only here"] * 4), acks=1).error == 0
    time.sleep(0.1)  # its disk
    cluster.kill(2)
    MODEL.links[2][1].is_cut = False
    until(lambda: cluster.partition("jobs", node=1).leader == 1)
    queue.produce(4)
    with queue.member() as member:
        assert until(lambda: member.fetch(500, 500).offsets) == [1, 2, 3, 4]
        assert member.ack((1, 1, ACCEPT)) == 0
        cluster.disk(1, 1).failing_syncs = 1000
        assert not takes_a_record(queue)
        assert member.ack((2, 4, ACCEPT)) == 0
    elect_2_uncleanly(cluster)
    with queue.member() as member:
        assert member.take().offsets == [1, 2, 3, 4]


def test_a_start_beyond_the_end_of_the_log_outlasts_a_new_epoch(cluster):
    """A mirror may copy the start before the records."""
    cluster.create_on("jobs", [1, 2, 3], min_insync_replicas="1")
    queue = Queue(cluster, "workers", topic="jobs")
    queue.produce(2)
    queue.reset(10)
    with queue.member() as member:
        until(lambda: member.fetch(1, 500).error == 0)
    with cluster.connect(1) as conn:  # the end of a move raises the epoch
        ask(conn, "AlterPartitionReassignments", 0, timeout_ms=10000, topics=[
            {"name": "jobs", "partitions": [{"partition_index": 0, "replicas": [1, 2]}]}])
    until(lambda: len(cluster.partition("jobs", node=1).replicas) == 2)
    queue.produce(10)
    cluster.stop(1)
    until(lambda: cluster.partition("jobs", node=2).leader == 2)
    with queue.member() as member:
        assert member.take().offsets == [10, 11]
