"""`millrace cluster verify`, and the same comparison in the background."""
import json
import os
import pty
import random
import struct
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka import Producer

from commands import BINARY
from guarded import AUTHORIZER
from metrics import scrape, value
from millrace_cluster import until
from raw import api, records

SEGMENT = 1 << 20
BATCHES, BATCH_RECORDS = 150, 10
FIRST = "00000000000000000000.log"
UNEQUAL = "millrace_partitions_with_unequal_replicas"


@pytest.fixture(scope="module")
def settings():
    return {"log_cleaner_backoff_ms": 50, "log_retention_check_interval_ms": 50}


@pytest.fixture
def cluster(shared_nodes):
    return shared_nodes


def verify(cluster, *words, **more):
    more.setdefault("stderr", subprocess.PIPE)
    return subprocess.run([BINARY, "cluster", "verify", *words, "-b", cluster.bootstrap()],
                          stdout=subprocess.PIPE, text=True, timeout=120, check=False, **more)


def fill(cluster, name, keys=None, **configs):
    """Writes two segments. Record n has the key n % keys."""
    topic = cluster.create_topic(name, segment_bytes=str(SEGMENT), min_insync_replicas="2",
                                 **configs)
    with cluster.connect(cluster.leader(topic)) as conn:
        for first in range(0, BATCHES * BATCH_RECORDS, BATCH_RECORDS):
            numbers = range(first, first + BATCH_RECORDS)
            batch = records.batch([b"%06d" % n + bytes(1000) for n in numbers],
                                  keys=keys and [b"%d" % (n % keys) for n in numbers])
            assert api.produce(conn, topic, batch).error == 0
    return topic


def followers(cluster, topic):
    return [node for node in cluster.ids() if node != cluster.leader(topic)]


def change(cluster, node, topic, offset, forge):
    """Changes a byte of a record's value on disk. With `forge`, the batch's checksum fits again."""
    for path in sorted(cluster.data(node).glob(f"{topic}-0/*.log")):
        position = 0
        for batch in records.batches(path.read_bytes()):
            at = batch.data.find(b"%06d" % offset)
            if at >= 0:
                data = bytearray(batch.data)
                data[at + 10] ^= 1
                if forge:
                    data[17:21] = struct.pack(">I", records.crc32c(bytes(data[21:])))
                with open(path, "r+b") as file:
                    file.seek(position)
                    file.write(data)
                return
            position += len(batch.data)
    raise AssertionError(f"node {node} has no offset {offset}")


def test_no_false_alarm_while_records_are_written_aborted_compacted_and_deleted(cluster):
    small = {"segment_bytes": str(SEGMENT), "segment_ms": "200", "min_insync_replicas": "2"}
    tidy = {"min_cleanable_dirty_ratio": "0", "delete_retention_ms": "100", **small}
    topics = [cluster.create_topic("deleted", retention_bytes="300000", **small),
              cluster.create_topic("compacted", cleanup_policy="compact", **tidy),
              cluster.create_topic("both", cleanup_policy="compact,delete", retention_ms="500",
                                   **tidy)]
    producer = Producer({"bootstrap.servers": cluster.bootstrap(), "transactional.id": "writer"})
    producer.init_transactions(30)
    chance, stop = random.Random(5), threading.Event()

    def write():
        while not stop.is_set():
            producer.begin_transaction()
            for topic in topics * 40:
                producer.produce(topic, None if chance.random() < 0.2 else chance.randbytes(500),
                                 b"%d" % chance.randrange(500))
            producer.flush(30)
            if chance.random() < 0.3:
                producer.abort_transaction(30)
            else:
                producer.commit_transaction(30)

    writer = threading.Thread(target=write)
    writer.start()
    runs = []

    def enough():
        done = verify(cluster, *topics, "--json")
        assert done.returncode == 0, done.stdout + done.stderr
        runs.append({row["topic"]: row for row in map(json.loads, done.stdout.splitlines())})
        rounds = min(cluster.log(n).count("compacted topic=compacted") for n in cluster.ids())
        return len(runs) >= 30 and rounds > 3 and runs[-1]["deleted"]["start"] > 0
    try:
        until(enough, 90, "compaction and retention on all nodes")
        assert writer.is_alive()
    finally:
        stop.set()
        writer.join()
    assert [runs[-1][topic]["compared"] for topic in topics] == ["batches"] + ["newest values"] * 2


@pytest.mark.parametrize("offset, leads", [(3, False), (777, True), (1499, False)])
def test_first_batch_that_differs_is_named(cluster, offset, leads):
    topic = fill(cluster, f"forged-{offset}")
    assert "1 equal, 0 different" in verify(cluster, topic).stdout
    node = cluster.leader(topic) if leads else followers(cluster, topic)[0]
    change(cluster, node, topic, offset, forge=True)
    if offset < 1000:
        change(cluster, node, topic, 1200, forge=True)
    done = verify(cluster, topic)
    line = done.stdout.splitlines()[0]
    assert done.returncode == 1 and done.stdout.count("the replica") == 1
    assert line.startswith(f"{topic}-0: the replica on broker {node} differs from")
    assert line.endswith(f"first at offset {offset // BATCH_RECORDS * BATCH_RECORDS}.")


def findings(cluster, topic):
    """{broker: (result, offset)} of the replicas that are not equal."""
    done = verify(cluster, topic, "--json")
    found = {r["broker"]: (r["result"], r.get("offset"))
             for r in json.loads(done.stdout)["replicas"] if r["result"] != "equal"}
    assert done.returncode == (1 if found else 0)
    return found


def test_leader_epoch_counts(cluster):
    topic = fill(cluster, "epoch")
    node = followers(cluster, topic)[0]
    with open(cluster.data(node) / f"{topic}-0" / FIRST, "r+b") as file:
        file.seek(12)
        file.write(struct.pack(">i", 1))
    assert {broker: offset for broker, (_, offset) in findings(cluster, topic).items()} == {node: 0}


def test_of_a_compacted_topic_only_newest_values_count(cluster):
    topic = fill(cluster, "newest", keys=1000, cleanup_policy="compact",
                 min_compaction_lag_ms="3600000")
    node = followers(cluster, topic)[0]
    change(cluster, node, topic, 499, forge=True)  # offset 1499 has the same key
    assert not findings(cluster, topic)
    change(cluster, node, topic, 503, forge=True)
    assert findings(cluster, topic) == {node: ("differs", 503)}


@pytest.mark.parametrize("offset", [505, 1495])
def test_damage_is_named_and_repaired(cluster, offset):
    topic = fill(cluster, f"damaged-{offset}")
    node = followers(cluster, topic)[0]
    assert not findings(cluster, topic)
    change(cluster, node, topic, offset, forge=False)
    assert findings(cluster, topic) == {node: ("damaged", offset - 5)}
    until(lambda: not findings(cluster, topic), 30, "the repair")


def test_replica_that_is_down_is_said_aloud(cluster):
    topic = fill(cluster, "down")
    node = followers(cluster, topic)[0]
    cluster.stop(node)
    done = verify(cluster, topic)
    cluster.start(node)
    assert done.returncode == 1 and "1 not fully compared" in done.stdout
    assert f"broker {node} was not compared: the broker is down" in done.stdout
    cluster.await_isr(topic, 3)
    assert not findings(cluster, topic)
    unknown = verify(cluster, "no-such-topic")
    assert unknown.returncode == 1 and "no-such-topic" in unknown.stderr


def test_rate_progress_and_the_comparison_in_the_background(make_cluster):
    cluster = make_cluster(3, log_verify_bytes_per_second=SEGMENT, log_scrub_interval_ms=500)
    topic = fill(cluster, "slow")
    ours, terminal = pty.openpty()
    began = time.monotonic()
    done = verify(cluster, stderr=terminal)
    assert done.returncode == 0 and time.monotonic() - began > 1
    assert b"partition 1 of 1" in os.read(ours, 65536)
    os.close(ours)
    os.close(terminal)

    leader, node = cluster.leader(topic), followers(cluster, topic)[0]
    until(lambda: value(scrape(cluster, leader), "millrace_partitions_compared_total") > 0)
    assert value(scrape(cluster, leader), UNEQUAL) == 0
    change(cluster, node, topic, 42, forge=True)
    until(lambda: value(scrape(cluster, leader), UNEQUAL) == 1)
    assert f"topic=slow partition=0 broker={node} result=differs offset=40" in cluster.log(leader)

    cluster.stop(node)  # as the manual says
    (cluster.data(node) / "slow-0").rename(cluster.dir / "slow-0")
    cluster.start(node)
    cluster.await_isr(topic, 3)
    until(lambda: value(scrape(cluster, leader), UNEQUAL) == 0, 40)
    assert not findings(cluster, topic)


def test_a_topic_that_is_deleted_meanwhile_is_waited_for_only_once(make_cluster):
    cluster = make_cluster(3, log_verify_bytes_per_second=SEGMENT // 4)
    topic = fill(cluster, "gone", partitions=30)  # ten seconds for each would be five minutes
    ours, terminal = pty.openpty()
    with ThreadPoolExecutor() as pool:
        running = pool.submit(verify, cluster, topic, stderr=terminal)
        assert b"of 30" in os.read(ours, 65536)
        with cluster.connect(cluster.controller()) as conn:
            api.delete_topics(conn, [topic])
        done = running.result()
    os.close(ours)
    os.close(terminal)
    assert done.returncode == 0 and "30 partitions" not in done.stdout


def test_with_acls_nodes_compare_and_clients_need_rights(make_cluster):
    cluster = make_cluster(0, authorizer_class_name=AUTHORIZER, log_scrub_interval_ms=500)
    cluster.up(3, secure=True)
    folder = cluster.dir / "certificates"

    def run(name, *words):
        pem = folder / f"{name}.pem"
        return subprocess.run([BINARY, *words, "-b", cluster.address(1), "--cert", pem,
                               "--key", pem, "--ca", folder / "authority.pem"],
                              capture_output=True, text=True, timeout=60, check=False)

    def allow(*words):
        assert run("node-1", "acl", "allow", "CN=client", *words).returncode == 0

    assert run("node-1", "topic", "create", "t", "-r", "3").returncode == 0
    assert run("client", "cluster", "verify").returncode == 4
    allow("describe", "--cluster")
    assert run("client", "cluster", "verify").returncode == 4
    allow("describe", "--topic", "t")
    refused = run("client", "cluster", "verify")
    assert refused.returncode == 4 and "needs Read on the topic" in refused.stderr
    allow("read", "--topic", "t")
    until(lambda: "1 equal" in run("client", "cluster", "verify").stdout)
    assert "only the topics that you may" in run("client", "cluster", "verify").stderr
    assert "only the topics" not in run("node-1", "cluster", "verify").stderr
    until(lambda: any("compared replicas partitions=1 equal=1" in cluster.log(node)
                      for node in cluster.ids()))
