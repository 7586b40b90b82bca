"""Today's version replays the journals of all releases, and the last release replays today's."""
import time

import pytest
from load import Load, check_history, read_all
from millrace_cluster import until
from releases import LAST, THIRD, server, short, since

PARTITIONS = 4


def crash_under_load(cluster, topic):
    with Load(cluster.bootstrap(), topic, PARTITIONS, rate=2000) as load:
        until(lambda: len(list(cluster.data(1).glob("orders-*/*.journaled"))) == PARTITIONS, 60,
              "a journal")
        load.await_acks(time.monotonic())
        load.finish()
    cluster.kill(1)
    return load


@pytest.mark.parametrize("release", since(THIRD), ids=short)
def test_a_journal_that_a_release_left_in_a_crash_is_replayed(make_cluster, release):
    cluster = make_cluster(0, log_journal_after_flushes=0)
    cluster.run("up", 1, env={"MILLRACE": server(release)})
    topic = cluster.create_topic("orders", PARTITIONS, replicas=1)
    load = crash_under_load(cluster, topic)
    journal = (cluster.data(1) / ".millrace-journal").read_bytes()
    lost = 0
    for segment in cluster.data(1).glob("orders-*/*.log"):  # as a power cut would
        data = segment.read_bytes()
        if data[-60:] in journal:
            segment.write_bytes(data[:-60])
            lost += 1
    assert lost
    cluster.start(1)
    check_history(load.acks, read_all(cluster.bootstrap(), topic, PARTITIONS))


def test_going_back_after_a_crash_loses_nothing(make_cluster):
    before = {"MILLRACE": server(LAST)}
    cluster = make_cluster(0)
    cluster.run("up", 1, env=before)
    topic = cluster.create_topic("orders", PARTITIONS, replicas=1)
    cluster.stop(1)
    cluster.start(1)
    load = crash_under_load(cluster, topic)
    cluster.start(1, env=before)
    check_history(load.acks, read_all(cluster.bootstrap(), topic, PARTITIONS))
