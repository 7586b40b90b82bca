"""A log directory has no room for the records in its journal when the node starts."""
import time

import pytest

from commands import command
from millrace_cluster import until
from raw import api
from raw.records import batches

VALUE = bytes(9000)


def start_without_room(cluster, *topics, replicas=(1,)):
    """Returns the topics in the second log directory of node 1. Only its journal has their record.
    """
    for topic in topics:
        cluster.create_on(topic, list(replicas))
        cluster.write(topic, [VALUE])
    cluster.kill(1)
    segments = sorted(cluster.data(1, 1).glob("*-0/*.log"))
    for segment in segments:
        segment.write_bytes(b"")  # as after a power cut
    cluster.disk(1, 1).capacity_bytes = 1
    cluster.start(1)
    until(lambda: "No space left" in command(cluster, "status").stdout, what="the trouble")
    return [segment.parent.name.removesuffix("-0") for segment in segments]


def make_room(cluster):
    cluster.disk(1, 1).capacity_bytes = 1 << 40
    until(lambda: command(cluster, "status").returncode == 0, what="a whole cluster")


def values_of(cluster, topic):
    with cluster.connect(cluster.await_leader(topic)) as conn:
        found = api.fetch(conn, [(topic, 0, 0)]).partitions[0]
    return [value for each in batches(found.records) for value in each.values()]


def folders_of(cluster):
    return sorted(path.name for path in cluster.data(1, 1).iterdir() if path.is_dir())


@pytest.fixture(params=[0, 1 << 20], ids=["no-reserve", "reserve"])
def cluster(request, make_cluster):
    cluster = make_cluster(0, log_journal_after_flushes=0, log_dir_reserve_bytes=request.param,
                           deleted_topic_retention_ms=0, auto_balance="false")
    cluster.disks = 2
    return cluster.up(3)


def test_its_only_copy_is_served_when_there_is_room(cluster):
    kept, deleted = start_without_room(cluster, "a", "b", "c", "d")
    cluster.disk(1, 1).capacity_bytes = 2  # more, but not enough
    with cluster.connect(2) as conn:
        assert api.delete_topics(conn, [deleted]) == {deleted: 0}
    cluster.create_on(deleted, [1])
    time.sleep(3)
    make_room(cluster)
    cluster.write(kept, [b"after"])
    assert (values_of(cluster, kept), values_of(cluster, deleted)) == ([VALUE, b"after"], [])
    until(lambda: folders_of(cluster) == [f"{kept}-0"], what="the end of the deleted topic")
    cluster.kill(1)
    cluster.start(1)
    until(lambda: values_of(cluster, kept) == [VALUE, b"after"], what="the records")


def test_a_replica_that_was_copied_again_meanwhile_stays_where_it_is(cluster):
    topic, = start_without_room(cluster, "a", "b", replicas=(1, 2, 3))
    cluster.await_isr(topic, 3)
    make_room(cluster)
    until(lambda: not folders_of(cluster), what="the end of the second copy")
    with cluster.connect(1) as conn:
        assert api.alter_replica_log_dirs(conn, str(cluster.data(1, 1)), topic) == 0
    until(lambda: folders_of(cluster) == [f"{topic}-0"], what="the move")
    assert values_of(cluster, topic) == [VALUE]
