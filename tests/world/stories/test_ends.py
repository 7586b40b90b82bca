"""A reader that waits for the end of a log gets all acknowledged records, or does not end."""
import subprocess
import time

import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition

from millrace_cluster import until
from model import MODEL
from raw import api
from raw.records import batch

NOT_LEADER = 6
RECORDS = 10


class Reader:
    """librdkafka, as `kcat -e` uses it."""

    def __init__(self, cluster, isolation="read_committed"):
        self.consumer = Consumer({
            "bootstrap.servers": ",".join(map(cluster.address, cluster.live())), "group.id": "none",
            "enable.partition.eof": True, "isolation.level": isolation,
            "enable.auto.commit": False})
        self.consumer.assign([TopicPartition("t", 0, OFFSET_BEGINNING)])
        self.count = 0

    def ends_within(self, seconds):
        end_at = time.monotonic() + seconds
        while time.monotonic() < end_at:
            message = self.consumer.poll(0.1)
            if message is not None and message.error() is None:
                self.count += 1
            elif message is not None and message.error().code() == KafkaError._PARTITION_EOF:
                return True
        return False


def fill(cluster):
    for number in range(RECORDS):
        cluster.write("t", [b"%d" % number])


@pytest.mark.parametrize("isolation", ["read_committed", "read_uncommitted"])
def test_a_new_leader_that_cannot_commit_tells_no_end(cluster, isolation):
    cluster.create_on("t", [1, 2], min_insync_replicas="2")
    fill(cluster)
    cluster.kill(1)  # before the follower hears that the last record is committed
    cluster.await_leader("t", other_than=1)
    reader = Reader(cluster, isolation)
    with subprocess.Popen([cluster.binary, "consume", "t", "--exit", "-b", cluster.address(2)],
                          stdout=subprocess.PIPE) as command:
        try:
            assert not reader.ends_within(5) and 0 < reader.count < RECORDS
            assert command.poll() is None
        finally:
            cluster.start(1)
        assert reader.ends_within(30) and reader.count == RECORDS
        assert len(command.communicate()[0].split()) == RECORDS and command.returncode == 0


def test_a_follower_that_has_more_than_it_may_serve_tells_no_end(cluster):
    other = cluster.controller() % 3 + 1
    leader, follower = sorted(set(cluster.ids()) - {other})
    cluster.create_on("t", [leader, follower, other])
    cluster.pause(other)
    with cluster.connect(leader) as conn:
        assert api.produce(conn, "t", batch([b"soon committed"]), acks=1).error == 0
    with cluster.connect(follower) as conn:
        def fetch(**fields):
            return api.fetch(conn, [("t", 0, 0)], 11, **fields).partitions[0]
        near = until(lambda: (p := fetch(rack="here")).high_watermark == 1 and p, what="its copy")
        assert (near.error, near.records) == (0, b"")
        assert fetch().error == NOT_LEADER
    cluster.resume(other)


def test_refused_connections_do_not_prove_that_no_other_leader_exists(cluster):
    """A firewall refuses them just as the machine of a dead node does."""
    cluster.create_on("t", [1, 2, 3])
    fill(cluster)
    for node in 2, 3:
        cluster.kill(node)
    time.sleep(5)
    reader = Reader(cluster)
    assert not reader.ends_within(5) and reader.count == RECORDS
    with cluster.connect(1) as conn:
        assert api.list_offsets(conn, "t", -1).error == NOT_LEADER
        assert api.fetch(conn, [("t", 0, 0)]).partitions[0].high_watermark > RECORDS
    cluster.start(2)
    assert reader.ends_within(30) and reader.count == RECORDS


@pytest.mark.parametrize("boot_clock_runs", [True, False], ids=["suspended", "virtual"])
@pytest.mark.parametrize("is_controller", [False, True], ids=["broker", "controller"])
def test_a_lease_ends_while_the_machine_sleeps(cluster, is_controller, boot_clock_runs):
    sleeper = cluster.controller() if is_controller else cluster.controller() % 3 + 1
    others = sorted(set(cluster.ids()) - {sleeper})
    cluster.create_on("t", [sleeper, *others])
    cluster.write("t", [b"before"])
    host, began_ns = MODEL.hosts[sleeper], MODEL.now_ns
    with cluster.connect(sleeper) as old, cluster.connect(others[0]) as new:
        api.metadata(old, ["t"])
        cluster.pause(sleeper)
        for other in others:
            MODEL.links[sleeper][other].is_cut = MODEL.links[other][sleeper].is_cut = True
        until(lambda: api.produce(new, "t", batch([b"meanwhile"])).error == 0, what="a successor")
        slept_ns = MODEL.now_ns - began_ns
        host.monotonic_ahead_ns -= slept_ns
        if boot_clock_runs:  # and the wall clock is not set yet
            host.slept_ns += slept_ns
            host.wall_ahead_ns -= slept_ns
        cluster.resume(sleeper)
        for _ in range(5):
            assert api.list_offsets(old, "t", -1).error == NOT_LEADER
            time.sleep(0.1)
        assert api.produce(old, "t", batch([b"late"]), acks=1).error == NOT_LEADER
