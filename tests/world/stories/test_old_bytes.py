"""What time does to bytes: they are checked again, and they leave the journal."""
import time

import pytest

from file_harms import flip
from raw import api, records, wire

KAFKA_STORAGE_ERROR = 56


def test_an_answer_that_has_waited_for_its_consumer_is_checked_again(make_cluster):
    cluster = make_cluster(1, log_scrub_bytes_per_second=0)
    topic = cluster.create_topic("slow", replicas=1)
    for _ in range(16):
        cluster.write(topic, [bytes(900_000)])
    path = cluster.data(1) / f"{topic}-0" / f"{0:020}.log"
    good = path.read_bytes()
    body = api.fetch_body([(topic, 0, 0)], partition_max_bytes=1 << 25)
    for is_damaged in False, True:
        with cluster.connect(1) as conn:
            conn.send(wire.FETCH, 4, body)
            conn.stream.peek(1)
            time.sleep(2)
            if is_damaged:
                flip(path, len(good) - 1000)
            got = conn.receive_frame()
        batches = got[got.index(good[:61]):]
        assert good.startswith(batches) and (batches == good) != is_damaged


@pytest.mark.parametrize("pause_s", [0, 2])
def test_only_a_consumer_at_the_end_gets_records_without_a_check(make_cluster, pause_s):
    """The damage shows whether they were checked."""
    cluster = make_cluster(1, log_scrub_bytes_per_second=0)
    topic = cluster.create_topic("tail", replicas=1)
    with cluster.connect(1) as conn:
        assert not api.fetch(conn, [(topic, 0, 0)], 11).partitions[0].records
        time.sleep(0.01)
        cluster.write(topic, [bytes(50_000)])
        flip(cluster.data(1) / f"{topic}-0" / f"{0:020}.log", 1000)
        time.sleep(pause_s)
        part = api.fetch(conn, [(topic, 0, 0)], 11).partitions[0]
    assert (part.error, len(records.batches(part.records))) == (
        (KAFKA_STORAGE_ERROR, 0) if pause_s else (0, 1))


def test_the_journal_keeps_no_record_for_longer_than_two_minutes(make_cluster):
    cluster = make_cluster(1, log_journal_after_flushes=1)
    topic = cluster.create_topic("orders", replicas=1)
    journal = cluster.data(1) / ".millrace-journal"
    for _ in range(20):
        cluster.write(topic, [b"a secret"])
    assert b"a secret" in journal.read_bytes()
    for _ in range(24):  # these overwrite only the journal's beginning
        time.sleep(5)
        cluster.write(topic, [b"later"])
    assert b"a secret" not in journal.read_bytes()
