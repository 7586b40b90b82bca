"""What comes from a disk is checked before a consumer gets it, however it got into the cache."""
import os

import pytest

from file_harms import flip
from load import deliver, read_messages
from millrace_cluster import until
from queue_member import Queue
from raw import api, records
from tiers import Tier, tier_settings

KAFKA_STORAGE_ERROR = 56
FIRST = "00000000000000000000.log"
VALUES = [b"%04d pay=1000 " % number + bytes(2000) for number in range(30)]


@pytest.fixture(scope="module")
def store(tmp_path_factory):
    return tmp_path_factory.mktemp("tier") / "store"


@pytest.fixture(scope="module")
def settings(store):
    return tier_settings(store) | {"log_scrub_bytes_per_second": 0}


def rot(path, at, mask=8):
    """The page comes back from the disk, because another program reads it."""
    flip(path, at, mask)
    with open(path, "rb") as file:
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        file.read()


def filled(cluster, name, replicas):
    """Returns the topic and its leader's segment. Each batch has one record."""
    topic = cluster.create_topic(name, replicas=replicas)
    deliver(cluster.bootstrap(), topic, [{"value": v} for v in VALUES], batch_num_messages=1)
    return topic, cluster.data(cluster.leader(topic)) / f"{topic}-0" / FIRST


def pay(path, number):
    return path.read_bytes().index(b"%04d pay=" % number) + 9


def consumed(cluster, topic):
    found = read_messages(cluster.bootstrap(), topic, 1, check_crcs=False)
    return [(message.offset(), message.value()) for message in found]


def test_a_consumer_gets_the_record_of_an_intact_replica_and_the_leader_is_repaired(shared):
    topic, path = filled(shared, "pay", 3)
    good = path.read_bytes()
    assert consumed(shared, topic) == list(enumerate(VALUES))  # a good read proves nothing later
    rot(path, pay(path, 20))
    assert consumed(shared, topic) == list(enumerate(VALUES))
    until(lambda: path.read_bytes() == good, what="the repair")


@pytest.mark.parametrize("field, at", [("offset", 7), ("length", 11), ("epoch", 15), ("magic", 16),
                                       ("value", 200)])
def test_a_sole_replica_gives_an_error_in_place_of_a_damaged_batch(shared, field, at):
    topic, path = filled(shared, f"sole-{field}", 1)
    good = path.read_bytes()
    size = len(good) // len(VALUES)
    rot(path, 16 * size + at)
    with shared.connect(shared.leader(topic)) as conn:
        for _ in range(2):
            assert api.fetch(conn, [(topic, 0, 0)], 11).partitions[0].records == good[:16 * size]
            refused = api.fetch(conn, [(topic, 0, 16)], 11).partitions[0]
            assert refused.error == KAFKA_STORAGE_ERROR and not refused.records


def test_a_follower_serves_no_damaged_batch(shared):
    topic, _ = filled(shared, "near", 3)
    follower = next(n for n in shared.ids() if n != shared.leader(topic))
    path = shared.data(follower) / f"{topic}-0" / FIRST

    def fetched():
        with shared.connect(follower) as conn:
            return api.fetch(conn, [(topic, 0, 0)], 11).partitions[0].records or b""

    good = path.read_bytes()
    until(lambda: fetched() == good, what="the follower's high watermark")
    rot(path, pay(path, 20))
    assert good.startswith(fetched())
    until(lambda: fetched() == good, what="the repair")


def test_a_large_answer_is_checked_to_its_end(shared):
    topic = shared.create_topic("large", replicas=1)
    deliver(shared.bootstrap(), topic, [{"value": bytes(600_000)}] * 9 + [{"value": VALUES[0]}],
            batch_num_messages=1)
    path = shared.data(shared.leader(topic)) / f"{topic}-0" / FIRST
    rot(path, pay(path, 0))
    with shared.connect(shared.leader(topic)) as conn:
        part = api.fetch(conn, [(topic, 0, 0)], 11, partition_max_bytes=1 << 24).partitions[0]
    assert [b.base_offset for b in records.batches(part.records)] == list(range(9))


def test_a_queue_hands_out_no_damaged_record(shared):
    topic, path = filled(shared, "jobs", 1)
    queue = Queue(shared, "workers", topic=topic)
    rot(path, pay(path, 20))
    with queue.member() as member:
        assert [value for _, _, value, _ in member.take().records] == VALUES[:20]
        assert until(lambda: member.fetch().error) == KAFKA_STORAGE_ERROR


def test_a_damaged_file_of_the_tiers_cache_is_loaded_again(shared, store):
    tier = Tier(shared, store)
    topic = tier.create_topic("cached")
    shared.write(topic, VALUES)
    tier.await_only_in_store(topic, len(VALUES))
    assert consumed(shared, topic) == list(enumerate(VALUES))
    cache = shared.data(shared.leader(topic)) / "tier-cache"
    path, = (path for path in cache.iterdir() if b"0020 pay=" in path.read_bytes())
    rot(path, pay(path, 20))
    assert consumed(shared, topic) == list(enumerate(VALUES))
