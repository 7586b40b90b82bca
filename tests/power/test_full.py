"""The disk of one node fills up. The node rejects writes, everything else keeps working, and the
node recovers by itself once space is free. It is also the active controller, with its metadata on
the same disk."""
import contextlib
import os
import time

from confluent_kafka import TopicPartition
from confluent_kafka.admin import (AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource,
                                   ResourceType)

from commands import run_program
from disks import Disk
from load import Load, read_messages
from millrace_cluster import Production, until
from raw import api, records
from tiers import Tier, tier_settings

PARTITIONS = 3
NOT_LEADER, STORAGE_ERROR = 6, 56


def write(cluster, node, topic, size=100):
    """Produces one record with acks=1 and returns the error code."""
    with cluster.connect(node) as conn:
        return api.produce(conn, topic, records.batch([os.urandom(size)]), acks=1).error


def create_on(cluster, node, name):
    """A topic of one partition with a few records. No other node can take it over."""
    cluster.create_on(name, [node])

    def is_taken():
        """With production's timers a node may be without its lease for a moment."""
        error = write(cluster, node, name)
        assert error in (0, NOT_LEADER)
        return error == 0

    for _ in range(20):
        until(is_taken, what="a record taken")
    return name


def check_what_is_told(cluster, node):
    def told(*words):
        return run_program(*words, "-b", cluster.address(node)).stdout
    until(lambda: "because the disk is full" in told("why", "broker", str(node)), what="the event")
    # The node may close a connection while it gives up its roles.
    until(lambda: f"BAD   broker {node} has " in told("doctor"), what="the finding")


def check_what_goes_on(cluster, node, admin, trimmed, spare):
    """No first attempt needs to succeed. The node is demoted meanwhile, and then closes its
    connections on purpose, so that clients go to the others."""
    def is_readable():
        with cluster.connect(node) as conn:
            got = api.fetch(conn, [(trimmed, 0, 0)]).partitions[0]
        return got.error == 0 and got.records

    until(is_readable, what="a read")  # the node has no lease while the controller changes
    resource = ConfigResource(ResourceType.TOPIC, trimmed, incremental_configs=[
        ConfigEntry("retention.ms", "3600000", incremental_operation=AlterConfigOpType.SET)])
    until(lambda: admin.incremental_alter_configs([resource])[resource].exception(30) is None,
          what="a changed setting")
    gone = TopicPartition(trimmed, 0, 10)

    def trim():
        answer = admin.delete_records([gone])[gone]
        return answer.exception(30) is None and answer.result()

    assert until(trim, what="deleted records").low_watermark == 10

    def delete():
        admin.delete_topics([spare])[spare].exception(30)  # its connection may be closed
        return not cluster.seen_by(node, spare)

    until(delete, what="a deleted topic")
    until(lambda: not list(cluster.data(node).glob(f"{spare}-*")), what="the topic's files gone")


def test_a_full_disk_refuses_and_recovers_by_itself(powered):
    cluster, disks = powered
    victim = cluster.controller()
    topic = cluster.create_topic("full", PARTITIONS, min_insync_replicas="2")
    trimmed, spare = (create_on(cluster, victim, name) for name in ("trimmed", "spare"))
    with Load(cluster.bootstrap(), topic, PARTITIONS, delivery_timeout_ms=120000) as load:
        load.await_acks(time.monotonic(), 60)
        disks[victim].fill()
        until(lambda: write(cluster, victim, trimmed, 40000) == STORAGE_ERROR,
              what="a refused record")
        until(lambda: all(victim not in p.isr for p in cluster.seen_by(victim, topic).values()),
              what="its demotion")
        until(lambda: "closing the connections of clients" in cluster.log(victim))
        check_what_is_told(cluster, victim)
        admin = AdminClient({"bootstrap.servers": cluster.bootstrap()})
        check_what_goes_on(cluster, victim, admin, trimmed, spare)
        cluster.kill(victim)
        cluster.start(victim)
        until(lambda: cluster.leader(trimmed) != -1, what="a leader")
        assert not cluster.ended_unasked()
        disks[victim].make_room()
        load.await_acks(time.monotonic(), 90)
        cluster.await_isr(topic, 3, 90)
        until(lambda: write(cluster, cluster.leader(trimmed), trimmed) == 0, what="a record taken")
        load.finish()
    load.check(cluster.bootstrap())


def test_a_segment_that_is_too_large_to_preallocate_takes_no_room(powered):
    """When ext4 cannot give a file all blocks that are asked for, it gives all that it has."""
    cluster, _ = powered
    plain = create_on(cluster, 1, "plain")
    cluster.create_on("large", [1], min_insync_replicas="1", preallocate="true")
    until(lambda: "could not preallocate" in cluster.log(1), what="the preallocation's failure")
    segment, = cluster.data(1).glob("large-0/*.log")
    assert segment.stat().st_blocks == 0
    for topic in ("large", plain):
        until(lambda name=topic: write(cluster, 1, name, 500000) == 0, what="a record taken")
    assert "is full" not in cluster.log(1)


def test_a_command_reads_a_stopped_nodes_full_disk_or_says_that_it_cannot(tmp_path):
    """With blocks of 1 KiB, the file that SQLite maps can have holes."""
    cluster, statuses = Production(tmp_path / "cluster"), set()
    with contextlib.ExitStack() as undo:
        disk = Disk(tmp_path / "disk.img", cluster.data(1), 80, block_bytes=1024)
        undo.callback(disk.unmount)
        undo.callback(cluster.end)
        cluster.up(1).stop(1)
        for left_kib in range(1, 48):
            for index in cluster.data(1).glob("quorum/*-shm"):
                index.unlink()
            disk.fill(left_kib << 10)
            done = run_program("cluster", "sql", cluster.data(1).parent / "server.properties",
                               "SELECT 6 * 7")
            assert "42" in done.stdout or "cannot read" in done.stderr, done
            statuses.add(done.returncode)
            disk.make_room()
    assert statuses == {0, 1}


def test_a_disk_that_filled_while_the_store_was_gone_empties_itself(tmp_path):
    """The cache is full, too, and gives way."""
    settings = tier_settings(tmp_path / "store") | {"remote_storage_object_bytes": 1 << 20,
                                                    "remote_storage_chunk_bytes": 1 << 19}
    cluster = Production(tmp_path / "cluster", log_dir_reserve_bytes=1 << 20, **settings)
    tier, values = Tier(cluster, tmp_path / "store"), []

    def send():
        value = os.urandom(500000)
        with cluster.connect(1) as conn:
            error = api.produce(conn, topic, records.batch([value])).error
        values.extend([value] * (error == 0))
        return error

    def stays_full():
        time.sleep(1.5)  # the node looks for room once a second
        refused = send() == STORAGE_ERROR
        while send() == 0:
            continue
        return refused

    def check():
        assert [m.value() for m in read_messages(cluster.bootstrap(), topic, 1)] == values

    with contextlib.ExitStack() as undo:
        disk = Disk(tmp_path / "disk.img", cluster.data(1), 80)
        undo.callback(disk.unmount)
        undo.callback(cluster.end)
        cluster.up(1)
        topic = tier.create_topic("tiered", replicas=1)
        assert not any(send() for _ in range(20))
        tier.await_only_in_store(topic, 20)
        check()
        with tier.store_gone():
            until(lambda: send() == STORAGE_ERROR, what="a full disk")
            assert len(values) > 40
            until(lambda: len(list((cluster.data(1) / "tier-cache").iterdir())) < 3,
                  what="the cache's room")
            until(stays_full, what="a disk that stays full")
        until(lambda: send() == 0, 60, "a record taken")
        tier.await_only_in_store(topic, len(values))
        check()
