"""What docs/guarantees.md says about failures: each row of its table, and reads without a quorum.

A case causes its failure, yields, and repairs it. The cells of its row say what is checked between.
"""
import contextlib
import itertools
import json
import os
import re
import shutil
import subprocess
import time

import pytest
from confluent_kafka import OFFSET_BEGINNING, Consumer, TopicPartition

import manual
import metrics
from commands import BINARY, command
from millrace_cluster import ROOT, until
from raw import api, groups
from raw.records import batch
from raw.wire import Closed

NOT_LEADER = 6
UNREACHED = 3  # an exit status
PARTITIONS = range(3)  # node N leads partition N - 1 at first
PATIENCE_S = 60
FETCH_WAIT_S = 0.5  # replica.fetch.wait.max.ms
REQUESTS = "kafka_network_request_duration_seconds_count"
NUMBERS = itertools.count()


def table():
    text = (ROOT / "docs" / "guarantees.md").read_text()
    section = text.split("## What happens after a failure\n")[1].split("\n## ")[0]
    head, _, *rows = ([cell.strip() for cell in line.split("|")[1:-1]]
                      for line in section.splitlines() if line.startswith("|"))
    return [dict(zip(head, row, strict=True)) for row in rows]


class Use:
    """A topic with its producer, its reader and a group."""

    def __init__(self, cluster):
        self.cluster, self.topic = cluster, f"orders-{next(NUMBERS)}"
        self.acknowledged = {p: set() for p in PARTITIONS}
        places = [(p, [(p + step) % 3 + 1 for step in range(3)]) for p in PARTITIONS]
        spec = api.topic_spec(self.topic, -1, -1, assignments=places, configs={
            "min.insync.replicas": "2", "segment.bytes": "1048576"})
        with cluster.connect(1) as conn:
            assert api.create_topics(conn, [spec])[self.topic].error == 0
        cluster.await_isr(self.topic, 3)
        self.writes("go on")

    def any_node(self, attempt):
        """Whether a node that runs does it. A node that makes its client wait does not."""
        for node in self.cluster.ids():
            if self.cluster.state(node) == "running":
                with contextlib.suppress(OSError, Closed), \
                        self.cluster.connect(node, timeout_s=2) as conn:
                    if attempt(conn):
                        return True
        return False

    def write(self, partition, size=100):
        def attempt(conn):
            value = os.urandom(size)
            error = api.produce(conn, self.topic, batch([value]), partition=partition,
                                timeout_ms=1000).error
            self.acknowledged[partition] |= set() if error else {value}
            return error == 0
        return self.any_node(attempt)

    def writes(self, cell):
        if {"go on": True, "stop": False}[cell]:
            for p in PARTITIONS:
                until(lambda p=p: self.write(p), PATIENCE_S, f"a write to partition {p}")
        else:
            assert not any(self.write(p, 100_000) for p in PARTITIONS)

    def read(self, partitions):
        """A new librdkafka consumer has to get all acknowledged records."""
        missing = set().union(*(self.acknowledged[p] for p in partitions))
        running = [n for n in self.cluster.ids() if self.cluster.state(n) == "running"]
        consumer = Consumer({"bootstrap.servers": ",".join(map(self.cluster.address, running)),
                             "group.id": "unused", "enable.auto.commit": False, "log_level": 0,
                             "auto.offset.reset": "error", "check.crcs": True})
        consumer.assign([TopicPartition(self.topic, p, OFFSET_BEGINNING) for p in partitions])
        with contextlib.closing(consumer):
            until(lambda: missing.difference_update(m.value() for m in consumer.consume(50, 0.1))
                  or not missing, PATIENCE_S, f"the records of partitions {list(partitions)}")

    def reads(self, cell):
        if cell == "go on":
            self.read(PARTITIONS)
        elif cell == "from leaders that run":
            node, = self.cluster.live()
            led = [p for p, seen in self.cluster.seen_by(node, self.topic).items()
                   if seen.leader == node]
            assert led
            self.read(led)
        else:
            assert cell == "stop"
            assert not self.any_node(lambda conn: any(
                p.records for p in api.fetch(conn, [(self.topic, 0, 0)]).partitions))

    def groups(self, cell):
        def commits(conn):
            return groups.offset_commit(conn, f"{self.topic}-stored", self.topic, 1) == 0

        def rebalances(conn):
            name = f"{self.topic}-{next(NUMBERS)}"
            member = groups.join_group(conn, name, version=3)
            return member.error == 0 and groups.sync_group(
                conn, name, member.generation, member.member, [(member.member, b"")]).error == 0

        for attempt in commits, rebalances:
            if {"go on": True, "stop": False}[cell]:
                until(lambda a=attempt: self.any_node(a), PATIENCE_S, attempt.__name__)
            else:
                assert not self.any_node(attempt), attempt.__name__


@pytest.fixture
def settings():
    return {"group_initial_rebalance_delay_ms": 0, "log_scrub_interval_ms": 500}


@pytest.fixture
def use(cluster):
    return Use(cluster)


def kill_together(cluster, *nodes):
    for node in nodes:
        cluster.kill(node)  # no node runs in between


def crash(use):
    use.cluster.kill(1)
    yield
    use.cluster.up_again()


def hang(use):
    use.cluster.pause(1)
    yield
    use.cluster.resume(1)


def lost_disk(use):
    use.cluster.kill(1)
    shutil.rmtree(use.cluster.data(1))
    said = len(use.cluster.log(1))
    use.cluster.start_only(1)
    yield
    until(lambda: "this node votes" in use.cluster.log(1)[said:], PATIENCE_S, "its vote")


def damage(use):
    for _ in range(3):  # the first segment is closed then
        until(lambda: use.write(0, 600_000))
    segment = min(use.cluster.data(1).glob(f"{use.topic}-0/*.log"))
    with open(segment, "r+b") as file:
        os.pwrite(file.fileno(), bytes(4096), 300_000)
    until(lambda: f"damaged segment={segment.parent}" in use.cluster.log(1), PATIENCE_S,
          "the finding")
    use.cluster.await_leader(use.topic, other_than=1, timeout_s=PATIENCE_S)  # as the row says
    use.cluster.settle()
    yield


def one_full_disk(use):
    use.cluster.fill(1)
    until(lambda: use.write(0, 500_000) and 1 not in use.cluster.seen_by(2, use.topic)[0].isr,
          PATIENCE_S, "its demotion")
    yield
    use.cluster.fill(1, False)


def full_disks(use):
    for node in 1, 2:
        use.cluster.fill(node)
    for p in PARTITIONS:
        until(lambda p=p: not use.write(p, 100_000), PATIENCE_S, "a refusal")
    yield
    for node in 1, 2:
        use.cluster.fill(node, False)


def two_down(use):
    kill_together(use.cluster, 2, 3)
    yield
    use.cluster.start(2)


def all_crash(use):
    kill_together(use.cluster, 1, 2, 3)
    use.cluster.start_only(1)  # one is not enough
    yield
    use.cluster.start(2)


def two_lost(use):
    kill_together(use.cluster, 2, 3)
    for node in 2, 3:
        shutil.rmtree(use.cluster.data(node))
    yield
    use.cluster.stop(1)
    assert command(use.cluster, "restore").returncode == 0
    for node in 1, 2:
        use.cluster.start(node)


def wrong_clock(use):
    use.cluster.set_clock(1, 30 * 86400)
    use.cluster.stop(1)
    use.cluster.start(1)
    yield
    use.cluster.set_clock(1, 0)


CASES = {
    "one node crashes": crash,
    "one node hangs, loses power, or is cut off": hang,
    "one node loses its disk": lost_disk,
    "one copy of a file is damaged": damage,
    "one node's disk is full, hangs or is slow, or a link works one way": one_full_disk,
    "most disks are full": full_disks,
    "two nodes are down": two_down,
    "all nodes crash or lose power": all_crash,
    "two nodes are lost permanently": two_lost,
    "one node's clock is wrong": wrong_clock,
}


@pytest.mark.parametrize("row", table(), ids=lambda row: re.sub(r"\W+", "_", row["failure"]))
def test_row_is_true_for_reads_writes_and_groups(row, use):
    assert row["acknowledged records"].startswith("kept")
    with contextlib.contextmanager(CASES[row["failure"]])(use):
        use.writes(row["writes"])
        use.reads(row["reads"])
        use.groups(row["groups"])
    for check in use.writes, use.reads, use.groups:
        check("go on")


def millrace(use, *words):
    return subprocess.run([BINARY, *words, "-b", use.cluster.address(1)], capture_output=True,
                          timeout=60, check=False)


def await_no_lease(use):
    """Until then node 1 appends records with acks=1, which are never committed."""
    def refused():
        with use.cluster.connect(1) as conn:
            sent = api.produce(conn, use.topic, batch([b"not committed"]), acks=1)
        return sent.error == NOT_LEADER
    until(refused, PATIENCE_S, "the end of its lease")


def test_c68_beside_two_stopped_nodes_all_committed_records_are_read(use):
    time.sleep(FETCH_WAIT_S)  # only then do the followers know that the last record is committed
    use.cluster.stop(3)
    use.cluster.stop(2)
    await_no_lease(use)
    use.read(PARTITIONS)
    assert use.topic.encode() in millrace(use, "topic", "describe", use.topic).stdout


def test_c68_a_leader_that_may_be_replaced_serves_records_but_tells_no_end(use):
    """It cannot tell paused nodes from a broken link. When they end later, it still cannot know
    what they did meanwhile."""
    with use.cluster.connect(1) as conn:
        end = api.list_offsets(conn, use.topic, -1).offset
    for node in 2, 3:
        use.cluster.pause(node)
    await_no_lease(use)
    for then in use.cluster.pause, use.cluster.kill:
        for node in 2, 3:
            then(node)
        use.read([0])
        with use.cluster.connect(1) as conn:
            first = api.fetch(conn, [(use.topic, 0, 0)]).partitions[0]
            assert first.error == 0 and b"not committed" not in first.records
            assert api.list_offsets(conn, use.topic, -2).offset == 0
            assert api.list_offsets(conn, use.topic, 0).offset == 0
            assert [api.fetch(conn, [(use.topic, 0, end)]).partitions[0].error,
                    api.fetch(conn, [(use.topic, 0, end + 10**6)]).partitions[0].error,
                    api.list_offsets(conn, use.topic, -1).error,
                    api.list_offsets(conn, use.topic, 2**62).error,
                    api.offset_for_leader_epoch(conn, use.topic, 0).error] == [NOT_LEADER] * 5
        waits_calmly_at_the_end(use)
    (line,), = manual.blocks("guarantees.md", "Reading without a quorum")
    done = millrace(use, *line.replace("orders", use.topic).split()[1:], "--count", "1")
    assert done.returncode == 0 and done.stdout, done.stderr
    describes_what_it_leads(use)


def describes_what_it_leads(use):
    done = millrace(use, "topic", "describe", use.topic, "--json")
    assert done.stdout, done.stderr
    partitions = json.loads(done.stdout)["partitions"]
    assert [(p["first_offset"], p["end_offset"]) for p in partitions] == [
        (0 if p["leader"] == 1 else None, None) for p in partitions]
    down = {p["leader"] for p in partitions} - {1}
    assert done.returncode == (UNREACHED if down else 0)
    assert all(f"broker {node} ".encode() in done.stderr for node in down)


def waits_calmly_at_the_end(use):
    """Each Fetch is refused at once. `consume` must not keep the last broker busy with them."""
    def counts():
        found = metrics.scrape(use.cluster, 1)
        return [metrics.value(found, REQUESTS, request=name) or 0
                for name in ("Metadata", "Fetch")]

    looks_before, fetches_before = counts()
    with subprocess.Popen([BINARY, "consume", use.topic, "--partition", "0", "-b",
                           use.cluster.address(1)], stdout=subprocess.DEVNULL) as consumer:
        try:
            until(lambda: counts()[1] >= fetches_before + 10, PATIENCE_S, "its Fetch requests")
        finally:
            consumer.kill()
    looks, fetches = counts()
    assert fetches - fetches_before <= looks - looks_before + 2
