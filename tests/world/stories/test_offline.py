"""A replica fails while its broker keeps running. It is reported to the controller only once."""
import time

from commands import elect_uncleanly
from millrace_cluster import until
from raw import api
from raw.records import batch
from same_metadata import tables_of

RECORDS = 200
VALUE = bytes(1000)


def fill(cluster, node, topic):
    with cluster.connect(node) as conn:
        for _ in range(RECORDS):
            assert api.produce(conn, topic, batch([VALUE])).error == 0


def is_checkpointed(cluster, node, topic):
    """Returns True once the node's recovery point covers all records of the topic."""
    text = (cluster.data(node) / "recovery-point-offset-checkpoint").read_text()
    return f"{topic} 0 {RECORDS}" in text.splitlines()


def damage(cluster, node, topic):
    """Damages the log's first batch, so that nothing is left of it. The node must be stopped."""
    path = cluster.data(node) / f"{topic}-0" / "00000000000000000000.log"
    with open(path, "r+b") as f:
        f.write(bytes(8192))


def described(cluster, node, topic):
    with cluster.connect(node) as conn:
        return api.describe_topic(conn, topic).partitions[0]


def offline_replicas(cluster, node, topic):
    """Returns the offline replicas. Metadata and DescribeTopicPartitions must agree."""
    found = cluster.seen_by(node, topic)[0].offline, described(cluster, node, topic).offline
    assert found[0] == found[1]
    return found[0]


def test_a_failed_replica_is_reported_once_and_passed_over_by_hand(make_cluster):
    cluster = make_cluster(3)
    cluster.create_on("t", [2, 3], min_insync_replicas="1")
    cluster.kill(3)
    until(lambda: cluster.seen_by(2, "t")[0].isr == [2], what="the leader alone in sync")
    fill(cluster, 2, "t")
    until(lambda: is_checkpointed(cluster, 2, "t"), what="the recovery point")
    cluster.kill(2)
    damage(cluster, 2, "t")
    cluster.start(3)
    cluster.start(2)

    until(lambda: "could not take over a partition's role" in cluster.log(2), what="the failure")
    until(lambda: described(cluster, 1, "t").leader == -1, what="a partition without a leader")
    index, _ = tables_of(cluster, 1)
    time.sleep(3)  # nothing may happen in this time
    assert tables_of(cluster, 1)[0] - index < 10, "the metadata log grows"
    assert offline_replicas(cluster, 1, "t") == [2]

    assert elect_uncleanly(cluster, "t") is None
    assert cluster.await_leader("t", node=1) == 3
    # With another node as leader, the damaged replica starts over and is reported online again.
    cluster.await_isr("t", 2)
    until(lambda: offline_replicas(cluster, 1, "t") == [], what="no offline replica")
