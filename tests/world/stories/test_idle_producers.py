"""A producer was idle for so long that the leader has forgotten it, and compaction has removed its
last batch. A copy of the log finds only an earlier one. For librdkafka, a refusal of its next
sequence number is fatal."""
import json
import time

import pytest
from commands import run_at
from confluent_kafka import Producer
from millrace_cluster import until

EXPIRATION_S, CHECK_S, ROLL_S = 60, 1, 1


@pytest.fixture
def cluster(make_cluster):
    cluster = make_cluster(0, log_cleaner_backoff_ms=100,
                           producer_id_expiration_ms=EXPIRATION_S * 1000,
                           log_retention_check_interval_ms=CHECK_S * 1000)
    cluster.disks = 2
    cluster.up(3)
    cluster.create_on("t", [1], min_insync_replicas="1", cleanup_policy="compact",
                      segment_ms=str(ROLL_S * 1000), min_cleanable_dirty_ratio="0")
    return cluster


def send(producer, key):
    errors = []
    producer.produce("t", b"value", key, on_delivery=lambda error, _: errors.append(error))
    producer.flush(30)
    assert errors == [None]


def move(cluster, **where):
    plan = cluster.dir / "plan.json"
    plan.write_text(json.dumps({"partitions": [{"topic": "t", "partition": 0, **where}]}))
    done = run_at(cluster.bootstrap(), "move", "start", "--plan", plan, "--yes")
    assert done.returncode == 0, done.stderr


def to_another_node(cluster):
    move(cluster, replicas=[2])
    cluster.await_leader("t", other_than=1)


def to_another_disk(cluster):
    move(cluster, replicas=[1], log_dirs=[str(cluster.data(1, 1))])
    until((cluster.data(1, 1) / "t-0").exists, what="the end of the move")


@pytest.mark.parametrize("copy", [to_another_node, to_another_disk])
def test_it_goes_on_after_the_log_was_copied(cluster, copy):
    producer = Producer({"bootstrap.servers": cluster.bootstrap(), "enable.idempotence": True})
    send(producer, b"stays")
    send(producer, b"replaced")
    time.sleep(EXPIRATION_S + 3 * CHECK_S)
    for _ in range(3):
        cluster.write("t", [b"newer"], keys=[b"replaced"])
        time.sleep(3 * ROLL_S)
    copy(cluster)
    time.sleep(3 * CHECK_S)
    send(producer, b"next")
