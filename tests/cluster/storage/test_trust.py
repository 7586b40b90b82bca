"""Damage outside a batch's checksum, or in the newest segment, is never served and soon repaired.

The scrubber's slow pass is off. So only the start, a reader or a follower can find the damage.
"""
import shutil

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition

from commands import elect_uncleanly
from file_harms import flip
from millrace_cluster import until
from raw import api, records

BATCHES, A_BATCH = 45, 10
VALUE_BYTES = 6000
TIME_MS = records.now_ms()
OFFSET, EPOCH, VALUE = 0, 12, 3000  # places in a batch


@pytest.fixture(scope="module")
def settings():
    return {"log_scrub_bytes_per_second": 0, "leader_imbalance_check_interval_seconds": 1,
            "replica_fetch_backoff_ms": 200}


def value(number):
    return b"%08d" % number * (VALUE_BYTES // 8)


def fill(cluster, name):
    """Writes three segments. The topic's preferred leader is node 1."""
    cluster.create_on(name, [1, 2, 3], segment_bytes="1048576", min_insync_replicas="2")
    with cluster.connect(1) as conn:
        for first in range(0, BATCHES * A_BATCH, A_BATCH):
            numbers = range(first, first + A_BATCH)
            batch = records.batch([value(n) for n in numbers],
                                  timestamps=[TIME_MS + n for n in numbers])
            assert api.produce(conn, name, batch).error == 0
    return name


def consume(cluster, topic, offset=0):
    consumer = Consumer({"bootstrap.servers": cluster.bootstrap(), "group.id": "reader",
                         "enable.partition.eof": True, "max.partition.fetch.bytes": 65536,
                         "fetch.error.backoff.ms": 100, "fetch.wait.max.ms": 10,
                         "enable.auto.commit": False})
    consumer.assign([TopicPartition(topic, 0, offset)])
    seen = []

    def at_the_end():
        for message in consumer.consume(500, 0.1):
            if message.error():
                assert message.error().name() == "_PARTITION_EOF", message.error()
                return True
            seen.append((message.offset(), message.value()))
        return False

    until(at_the_end, 30, f"the end of {topic}")
    consumer.close()
    return seen


def file_of(cluster, node, topic, ending, index):
    return sorted((cluster.data(node) / f"{topic}-0").glob(f"*{ending}"))[index]


def batches_of(cluster, node, topic):
    found = []
    for path in sorted((cluster.data(node) / f"{topic}-0").glob("*.log")):
        found.append(path.read_bytes().rstrip(b"\0"))
    return b"\0".join(part for part in found if part)


def await_repair(cluster, topic):
    until(lambda: batches_of(cluster, 1, topic) == batches_of(cluster, 2, topic), 30,
          f"the repair of {topic}")


def expect_all(cluster, topic):
    seen = consume(cluster, topic)
    assert [offset for offset, _ in seen] == list(range(BATCHES * A_BATCH)), topic
    assert all(data == value(offset) for offset, data in seen), topic


def third_batch(path):
    return 2 * (int.from_bytes(path.read_bytes()[8:12], "big") + 12)


# topic: (ending of the file, which segment, place, mask)
IN_INDEXES = {"entry-lower": (".index", 0, 8 * 12 + 3, 0x80), "entry-place": (".index", 1, 47, 4)}
IN_BATCHES = {"raised": (".log", 1, OFFSET + 3, 1), "lowered": (".log", 1, OFFSET + 7, 0x80),
              "epoch": (".log", 1, EPOCH + 1, 1), "newest": (".log", -1, VALUE, 1)}


@pytest.mark.parametrize("stop", ["stop", "kill"])
def test_a_leader_that_returns_damaged_serves_only_what_is_right(shared_nodes, stop):
    cluster, good = shared_nodes, {}
    harms = {f"{name}-{stop}": harm for name, harm in {**IN_INDEXES, **IN_BATCHES}.items()}
    for topic in harms:
        fill(cluster, topic)
    checkpoint = cluster.data(1) / "recovery-point-offset-checkpoint"
    until(lambda: checkpoint.exists() and all(
        f"{t} 0 {BATCHES * A_BATCH}\n" in checkpoint.read_text() for t in harms), what="checkpoint")
    getattr(cluster, stop)(1)
    for topic, (ending, index, place, mask) in harms.items():
        path = file_of(cluster, 1, topic, ending, index)
        good[path] = path.read_bytes().rstrip(b"\0")
        flip(path, place + (third_batch(path) if ending == ".log" else 0), mask)
    cluster.start(1)
    for topic in harms:
        until(lambda t=topic: cluster.leader(t) == 1, 30, f"node 1 to lead {topic}")
        expect_all(cluster, topic)
    for path, content in good.items():
        until(lambda p=path, c=content: p.read_bytes().rstrip(b"\0") == c, 30, f"repair of {path}")
    for topic in harms:
        cluster.await_isr(topic, 3)
        assert not list(cluster.data(1).glob(f"{topic}-*-stray")), "more was fetched than needed"


def test_aborted_records_stay_hidden_without_their_index(shared_nodes):
    cluster = shared_nodes
    topic = fill(cluster, "aborted")
    producer = Producer({"bootstrap.servers": cluster.bootstrap(), "transactional.id": "t"})
    producer.init_transactions(30)
    for end in (producer.abort_transaction, producer.commit_transaction):
        producer.begin_transaction()
        producer.produce(topic, end.__name__)
        producer.flush(30)
        end(30)
    until(lambda: consume(cluster, topic, BATCHES * A_BATCH), what="the commit")
    cluster.stop(1)
    file_of(cluster, 1, topic, ".txnindex", -1).unlink()
    cluster.start(1)
    until(lambda: cluster.leader(topic) == 1, 30, "node 1 to lead")
    assert [v for _, v in consume(cluster, topic, BATCHES * A_BATCH)] == [b"commit_transaction"]


def test_what_a_new_replica_refuses_is_checked_by_its_leader(shared_nodes):
    """The leader wrote these batches itself, so it serves them without a check."""
    cluster = shared_nodes
    places = {"new-value": VALUE, "new-offset": OFFSET + 5, "new-epoch": EPOCH + 1}
    for topic in places:
        fill(cluster, topic)
    cluster.stop(3)
    for topic, place in places.items():
        path = file_of(cluster, 1, topic, ".log", -1)
        flip(path, third_batch(path) + place)
        shutil.rmtree(cluster.data(3) / f"{topic}-0")
    cluster.start(3)
    for topic in places:
        await_repair(cluster, topic)
        cluster.await_isr(topic, 3)
        assert batches_of(cluster, 3, topic) == batches_of(cluster, 2, topic)
        expect_all(cluster, topic)


def test_a_gap_of_kafkas_compaction_does_not_end_a_damaged_logs_whole_beginning(make_cluster):
    cluster = make_cluster(1)
    topic = cluster.create_topic("t", 1, 1, cleanup_policy="compact", segment_bytes=str(1 << 20),
                                 min_compaction_lag_ms="3600000")
    with cluster.connect(1) as conn:
        for key in range(60):  # ten for each segment
            batch = records.batch([bytes(100000)], keys=[b"%d" % key])
            assert api.produce(conn, topic, batch).error == 0
    cluster.stop(1)
    folder = cluster.data(1) / "t-0"
    note = folder / "partition.metadata"
    note.write_text(note.read_text().split("\nmade")[0])  # as Kafka writes it
    for path in folder.glob(f"{10:020}.*"):
        path.unlink()
    (cluster.data(1) / "cleaner-offset-checkpoint").write_text("0\n1\nt 0 40\n")
    last = folder / f"{40:020}.log"
    last.write_bytes(last.read_bytes()[:-10])

    def end_offset():
        cluster.await_leader(topic)
        with cluster.connect(1) as conn:
            return until(lambda: max(api.list_offsets(conn, topic, -1).offset, 0))

    cluster.start(1)
    until(lambda: elect_uncleanly(cluster, topic) is None, what="the election")
    assert end_offset() == 49
    cluster.stop(1)
    cluster.start(1)
    assert end_offset() == 49
