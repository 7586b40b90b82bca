"""Bit rot in closed segments is detected, logged, and repaired from another replica."""
import os

from file_harms import flip
from load import deliver, read_messages
from millrace_cluster import until
from raw import api, records

NOT_LEADER_OR_FOLLOWER = 6
KAFKA_STORAGE_ERROR = 56
FIRST = "00000000000000000000.log"
RECORDS = 800
RECORD_BYTES = 4096


def fill(cluster, topic, partitions):
    """Writes several segments per partition. Returns {(partition, offset): value}."""
    return deliver(cluster.bootstrap(), topic,
                   [{"value": os.urandom(RECORD_BYTES), "partition": number % partitions}
                    for number in range(RECORDS * partitions)], batch_size=65536)


def read(cluster, topic, partitions):
    return {(message.partition(), message.offset()): message.value()
            for message in read_messages(cluster.bootstrap(), topic, partitions)}


def segment(cluster, node, topic, partition):
    return cluster.data(node) / f"{topic}-{partition}" / FIRST


def flip_a_byte(path):
    flip(path, path.stat().st_size // 2)


def zero_a_page(path):
    """Zeroes one page, as a disk does: without regard to batch boundaries."""
    with open(path, "r+b") as f:
        f.seek(path.stat().st_size // 2 & -4096)
        f.write(bytes(4096))


def zero_everything(path):
    with open(path, "r+b") as f:
        f.write(bytes(path.stat().st_size))


def content(path):
    try:
        return path.read_bytes()
    except FileNotFoundError:
        return None


def heal(cluster, victim, topic, partition, damage):
    """Damages the first segment, and waits until it is repaired."""
    path = segment(cluster, victim, topic, partition)
    good = content(path)
    damage(path)
    assert content(path) != good
    until(lambda: f'a cold segment is damaged segment={path.parent}' in cluster.log(victim),
          what="the damage in the log")
    until(lambda: content(path) == good, what="the segment as it was")


def strays(cluster, node, topic):
    return list(cluster.data(node).glob(f"{topic}-*-stray"))


def test_damage_in_a_leader_and_in_a_follower_is_found_and_mended(make_cluster):
    cluster = make_cluster(3, log_scrub_bytes_per_second=1 << 30, log_scrub_interval_ms=500)
    topic = cluster.create_topic("rotten", 2, segment_bytes="1048576", min_insync_replicas="2")
    written = fill(cluster, topic, 2)
    leaders = [cluster.leader(topic, p) for p in range(2)]
    follower = next(n for n in cluster.ids() if n != leaders[1])
    heal(cluster, follower, topic, 1, zero_a_page)
    assert cluster.leader(topic, 1) == leaders[1]
    assert len(cluster.partition(topic, 1).isr) == 3, "a follower mends without leaving"
    heal(cluster, leaders[0], topic, 0, flip_a_byte)
    assert cluster.leader(topic, 0) != leaders[0], "it went on leading"
    cluster.await_isr(topic, 3)
    assert not any(strays(cluster, n, topic) for n in cluster.ids()), "more was fetched than needed"
    assert read(cluster, topic, 2) == written


def test_a_replica_that_cannot_be_mended_is_fetched_anew(make_cluster):
    """The damage is larger than what a repair fetches from the leader at once."""
    cluster = make_cluster(3, log_scrub_bytes_per_second=1 << 30, log_scrub_interval_ms=500)
    topic = cluster.create_topic("lost", 1, segment_bytes="2097152", min_insync_replicas="2")
    written = fill(cluster, topic, 1)
    victim = next(n for n in cluster.ids() if n != cluster.leader(topic))
    heal(cluster, victim, topic, 0, zero_everything)
    assert strays(cluster, victim, topic)
    cluster.await_isr(topic, 3)
    assert read(cluster, topic, 1) == written


def test_a_follower_does_not_copy_the_damaged_offset_of_a_recent_batch(make_cluster):
    """Each batch fills an answer, so the follower cannot see that one reaches into the next."""
    cluster = make_cluster(3)
    topic = cluster.create_topic("shifted", 1, min_insync_replicas="2")
    leader = cluster.leader(topic)
    follower = next(n for n in cluster.ids() if n != leader)
    cluster.stop(follower)
    deliver(cluster.bootstrap(), topic, [{"value": os.urandom(700_000)} for _ in range(3)])
    path = segment(cluster, leader, topic, 0)
    good = content(path)
    with open(path, "r+b") as f:
        f.write((1).to_bytes(8, "big"))
    cluster.start(follower)
    copy = segment(cluster, follower, topic, 0)
    assert until(lambda: (content(copy) or b"")[:8], what="the first batch") == good[:8]
    until(lambda: content(copy) == content(path) == good, what="the segments as they were")


def test_c05_what_rotted_while_a_node_was_down_is_never_served(make_cluster):
    """There is no other replica, so the damage stays. The records before it are still readable."""
    cluster = make_cluster(1)
    topic = cluster.create_topic("alone", 1, replicas=1, segment_bytes="1048576")
    written = fill(cluster, topic, 1)
    cluster.stop(1)
    flip_a_byte(segment(cluster, 1, topic, 0))
    cluster.start(1)
    offset = 0
    with cluster.connect(1) as conn:
        while True:
            part = api.fetch(conn, [(topic, 0, offset)], 6).partitions[0]
            if part.error:
                break
            found = records.batches(part.records)
            assert found and all(b.crc_is_right for b in found)
            offset = found[-1].base_offset + found[-1].last_offset_delta + 1
        # Clients with Fetch version 5 do not know KAFKA_STORAGE_ERROR.
        old = api.fetch(conn, [(topic, 0, offset)], 5).partitions[0]
    assert old.error == NOT_LEADER_OR_FOLLOWER and not old.records
    assert part.error == KAFKA_STORAGE_ERROR and not part.records
    assert 0 < offset < len(written)
    until(lambda: "a cold segment is damaged" in cluster.log(1))
