"""Nodes are killed while small appends wait in memory, so that only the journals have them."""
import os
import signal
import time

import pytest

from load import Load, check_history, read_all
from metrics import scrape
from millrace_cluster import until
from raw import records

pytestmark = pytest.mark.production  # the journal runs only on a real disk
PARTITIONS = 6


def holds(cluster, node):
    return any(value for (name, _), value in scrape(cluster, node).items()
               if name == "millrace_journal_holding")


def segment(cluster, node, topic, partition):
    return (cluster.data(node) / f"{topic}-{partition}" / f"{0:020}.log").read_bytes()


def is_in_no_segment(cluster, topic, ack):
    return ack.offset is not None and all(
        batch.base_offset + batch.last_offset_delta < ack.offset for node in cluster.ids()
        for batch in records.batches(segment(cluster, node, topic, ack.partition)))


def test_what_no_segment_has_yet_outlives_all_nodes(make_cluster):
    cluster = make_cluster(3, log_journal_after_flushes=0)
    topic = cluster.create_topic("held", PARTITIONS, min_insync_replicas="2")
    with Load(cluster.bootstrap(), topic, PARTITIONS, rate=300) as load:
        until(lambda: all(holds(cluster, node) for node in cluster.ids()), 60,
              "appends that wait in memory")
        load.await_acks(time.monotonic(), 60)
        check_history([], read_all(cluster.bootstrap(), topic, PARTITIONS))  # in order, no gaps
        pids = [cluster.pid(node) for node in cluster.ids()]
        until(lambda: is_in_no_segment(cluster, topic, load.acks[-1]), 60,
              "an acknowledged record that is in no segment")
        cluster.wanted_down.update(cluster.ids())
        for pid in pids:
            os.kill(pid, signal.SIGKILL)
        until(lambda: not any(cluster.pid(node) for node in cluster.ids()), what="the nodes' end")
        cluster.up_again()
        load.await_acks(time.monotonic(), 60)
    assert load.fatal is None
    check_history(load.acks, read_all(cluster.bootstrap(), topic, PARTITIONS))
