"""Rolling restarts and briefly paused nodes, under producers that retry.

MILLRACE_ROUNDS multiplies the number of rounds and topics. The long test has many.
"""
import collections
import contextlib
import os
import random
import threading
import time

import pytest

from load import Load, check_history, read_all
from millrace_cluster import SLOWER, until
from raw import api

pytestmark = pytest.mark.production  # paused nodes lose their roles
ROUNDS = int(os.environ.get("MILLRACE_ROUNDS", "1"))
TOPICS = min(100, 20 * ROUNDS)
LEADERLESS_S = 5
PATIENCE_MS = 200  # how long a leader waits for its followers before the request times out


class Leaders(threading.Thread):
    """Polls all partitions, and records the longest time that one had no leader."""

    def __init__(self, cluster, topics):
        super().__init__(name="leaders", daemon=True)
        self.cluster, self.topics = cluster, set(topics)
        self.stopping = threading.Event()
        self.since, self.longest_s, self.looks = {}, 0, 0

    def run(self):
        while not self.stopping.wait(0.05):
            with contextlib.suppress(Exception):
                self._look()

    def _look(self):
        found = self.cluster.metadata(self.cluster.live()[0]).topics
        now = time.monotonic()
        self.looks += 1
        for topic in found:
            for p in topic.partitions.values() if topic.name in self.topics else ():
                if p.error == 0 and p.leader >= 0:
                    self.since.pop((topic.name, p.index), None)
                else:
                    began = self.since.setdefault((topic.name, p.index), now)
                    self.longest_s = max(self.longest_s, now - began)

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.join()


def create_many(cluster, names):
    specs = [api.topic_spec(name, 1, 3, configs={"min.insync.replicas": "2"}) for name in names]
    with cluster.connect(1, timeout_s=60) as conn:
        answers = api.create_topics(conn, specs, timeout_ms=60000)
    assert {a.error for a in answers.values()} == {0}


def await_all_isrs(cluster, names, size):
    def complete():
        found = [t for t in cluster.metadata(cluster.live()[0]).topics if t.name in names]
        return len(found) == len(names) and all(
            p.error == 0 and p.leader >= 0 and len(p.isr) == size
            for t in found for p in t.partitions.values())
    until(complete, 60, f"ISRs of {size} everywhere")


def identities(cluster):
    return {cluster.metadata(node).cluster_id for node in cluster.live()}


def epochs(cluster, topics):
    """Returns, for each partition, the lowest leader epoch that any node reports."""
    out = {}
    for node in cluster.live():
        for topic in cluster.metadata(node).topics:
            for p in topic.partitions.values() if topic.name in topics else ():
                key = (topic.name, p.index)
                out[key] = min(p.epoch, out.get(key, p.epoch))
    return out


def test_b14_c10_c15_rolling_restart_leaves_no_partition_without_a_leader(shared):
    names = {f"rolled-{i}" for i in range(TOPICS)}
    create_many(shared, sorted(names))
    await_all_isrs(shared, names, 3)
    identity, before = identities(shared), epochs(shared, names)
    loaded = shared.create_topic("rolled-under-load", 6, min_insync_replicas="2")
    with Load(shared.bootstrap(), loaded, 6, rate=200) as load, Leaders(shared, names) as leaders:
        load.await_acks()
        for _ in range(ROUNDS):
            for node in shared.ids():
                shared.stop(node)
                load.await_acks(time.monotonic())
                shared.start(node)
                shared.await_isr(loaded, 3)
                await_all_isrs(shared, names, 3)
    print(f"{len(names)} topics: none without a leader for longer than "
          f"{leaders.longest_s * 1000:.0f} ms in {leaders.looks} looks")
    assert len(identity) == 1 and identities(shared) == identity
    after = epochs(shared, names)
    assert all(after[partition] >= epoch for partition, epoch in before.items()), "epochs went back"
    assert leaders.looks > 10 and leaders.longest_s < LEADERLESS_S * SLOWER
    load.check(shared.bootstrap())


def test_c32_c36_producers_that_must_retry_keep_their_order_without_gaps_or_doubles(shared):
    """A follower is paused for longer than the request timeout. The producers, with five batches in
    flight, resend what the leader has already appended. Then a leader dies and returns."""
    topic = shared.create_topic("retried", 2, min_insync_replicas="2")
    rng = random.Random(32)
    loads = [Load(shared.bootstrap(), topic, 2, rate=200, request_timeout_ms=PATIENCE_MS,
                  max_in_flight=5, keys=f"p{number}-") for number in range(3)]
    with contextlib.ExitStack() as stack:
        for load in loads:
            stack.enter_context(load)
        for number in range(3 * ROUNDS):
            leader = shared.leader(topic, number % 2)
            victim = rng.choice([n for n in shared.ids() if n != leader])
            shared.pause(victim)
            time.sleep((2 + rng.random()) * PATIENCE_MS / 1000)
            shared.resume(victim)
            for load in loads:
                load.await_acks(time.monotonic())
        victim = shared.leader(topic)
        shared.kill(victim)
        shared.start(victim)
        shared.await_isr(topic, 3)
        for load in loads:
            load.await_acks(time.monotonic())
    acks = [a for load in loads for a in load.acks]
    for load in loads:
        assert load.fatal is None and not load.failures
    found = read_all(shared.bootstrap(), topic, 2)
    check_history(acks, found)
    offsets = collections.defaultdict(list)
    for r in found:
        offsets[r.partition].append(r.offset)
    for partition, seen in offsets.items():
        assert seen == list(range(len(seen))), f"offsets of {partition} have gaps"
