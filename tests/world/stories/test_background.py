"""Background work shares a disk with commits. WORKS has a row for each kind of it."""
import collections
import json
import random
import re
import subprocess
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import NamedTuple

import pytest

import model
import simulated
from hardware import HARDWARE, Hardware
from millrace_cluster import until
from model import MODEL, ROOT
from raw import api, wire
from raw.records import batch

WAIT_MS_MAX = 25  # of a quiet topic, at the 99th percentile
TIMES_MAX = 2  # so much longer than the disk needs for it
DISK = HARDWARE["cloud125"]
FREES_BYTES_PER_S = 10**9
DIRTY_BYTES_MAX = 48 << 20  # Linux allows more, but it has more to write, too
BATCHES, BATCH_BYTES = 64, 1_000_000
BYTES = BATCHES * BATCH_BYTES
NODE = 3  # where the work is done
TIER = {"remote.log.storage.system.enable": "true", "remote.storage.url": f"file://{ROOT}/store",
        "remote.storage.object.bytes": 16 << 20, "remote.storage.chunk.bytes": 512 << 10,
        "remote.log.manager.task.interval.ms": 10}
SETTINGS = {"log.scrub.bytes.per.second": 0, "log.retention.check.interval.ms": 250,
            "replica.high.watermark.checkpoint.interval.ms": 250, "min.insync.replicas": 1,
            "log.segment.delete.delay.ms": 0, "deleted.topic.retention.ms": 0,
            "log.cleaner.backoff.ms": 100, "auto.balance": "false",
            "replica.move.bytes.per.second": 0, "log.verify.bytes.per.second": 1 << 40}


def millrace(cluster, *words):
    done = subprocess.run([cluster.binary, *words], text=True)
    assert done.returncode == 0, done.stdout + done.stderr


def admin(cluster, *words):
    millrace(cluster, *words, "-b", cluster.address(1))


def fill(cluster, partitions=1, count=BATCHES, gap_s=0.0, size=BATCH_BYTES):
    """One key comes twice, so that a compaction has to write all others again."""
    value = random.Random(1).randbytes(size)
    with cluster.connect(cluster.leader("bulk")) as conn:
        for i in range(count):
            due_s = time.monotonic() + gap_s
            records = batch([value], keys=[b"%d" % max(i, 1)])
            assert api.produce(conn, "bulk", records, partition=i % partitions).error == 0
            time.sleep(max(due_s - time.monotonic(), 0))


def bulk(cluster, *replicas, partitions=1, **settings):
    """The last batch begins a new segment."""
    cluster.create_on("bulk", *[list(replicas or [NODE])] * partitions,
                      segment_bytes=str(BYTES + BATCH_BYTES // 2), **settings)
    fill(cluster, partitions, BATCHES + 1)


def evict(cluster, node=NODE):
    for path in sorted(cluster.data(node).glob("bulk-*/*.log")):
        model.evict(path)


def alter(cluster, *settings):
    admin(cluster, "topic", "set", "bulk", *settings)


# Each of these prepares its work, yields, and then does it.

def deleting(cluster):
    bulk(cluster)
    yield
    with cluster.connect(1) as conn:
        assert api.delete_topics(conn, ["bulk"]) == {"bulk": 0}


def retention(cluster):
    bulk(cluster)
    yield
    alter(cluster, "retention.bytes=1")


def catching_up(cluster, partitions=1):
    cluster.create_on("bulk", *[[2, NODE]] * partitions)
    fill(cluster, partitions, partitions, size=1)  # a first record costs more syncs
    cluster.stop(NODE)
    cluster.await_isr("bulk", 1)
    count = max(partitions, BATCHES)
    fill(cluster, partitions, count, size=BYTES // count)
    yield
    cluster.start(NODE)
    cluster.await_isr("bulk", 2)


def moving_here(cluster, source=2, target=NODE):
    bulk(cluster, source, partitions=8)
    if source == NODE:
        evict(cluster)
    moves = [{"topic": "bulk", "partition": p, "replicas": [source, target]} for p in range(8)]
    (ROOT / "plan").write_text(json.dumps({"version": 1, "partitions": moves}))
    yield
    admin(cluster, "move", "start", "--plan", ROOT / "plan", "--yes")
    cluster.await_isr("bulk", 2)


def moving_between_disks(cluster):
    bulk(cluster)
    (disk,) = [d for d in range(2) if (cluster.data(NODE, d) / "bulk-0").exists()]
    for path in sorted(cluster.data(NODE, disk).glob("bulk-0/*.log")):
        model.evict(path)
    yield
    with cluster.connect(NODE) as conn:
        assert api.alter_replica_log_dirs(conn, str(cluster.data(NODE, 1 - disk)), "bulk") == 0
    until(lambda: "moved a replica" in cluster.log(NODE), what="the move")


def compaction(cluster):
    bulk(cluster)
    evict(cluster)
    yield
    alter(cluster, "cleanup.policy=compact")
    until(lambda: re.search("compacted.*topic=bulk", cluster.log(NODE)), what="the compaction")


def scrubbing(cluster):
    bulk(cluster)
    yield
    evict(cluster)


def comparing(cluster):
    bulk(cluster, NODE, 2)
    evict(cluster)
    yield
    admin(cluster, "cluster", "verify", "bulk")


def uploading(cluster):
    bulk(cluster)
    evict(cluster)
    yield
    alter(cluster, "remote.storage.enable=true")


def downloading(cluster):
    bulk(cluster, remote_storage_enable="true", local_retention_bytes="1")
    until(lambda: not list(cluster.data(NODE).glob(f"bulk-0/{0:020}.log*")), what="the upload")
    yield
    with cluster.connect(NODE) as conn:
        for offset in range(BATCHES):
            until(lambda: api.fetch(conn, [("bulk", 0, offset)], max_wait_ms=500)
                  .partitions[0].records, what="a batch from the store")


def node_backup(cluster):
    """To the same disk."""
    bulk(cluster)
    evict(cluster)
    yield
    millrace(cluster, "backup", cluster.dir / f"node-{NODE}" / "server.properties",
             cluster.data(NODE).parent / "backup")


def cluster_backup(cluster):
    bulk(cluster, partitions=8)
    evict(cluster)
    yield
    admin(cluster, "backup", "create", ROOT / "vault")


def caching(cluster):
    cluster.create_on("bulk", [NODE], write_caching="true")
    yield
    fill(cluster, count=BATCHES + 4, gap_s=0.01)


class Work(NamedTuple):
    story: Callable[..., Iterator[None]]
    sources: str  # the files that ask for the budget on its behalf
    needs: str  # the node has to read, write or free BYTES
    settings: dict[str, object] = {}
    disks: int = 1
    dirty_bytes_max: int = DIRTY_BYTES_MAX


WORKS = {
    "deleting": Work(deleting, "", "free"),
    "retention": Work(retention, "", "free"),
    "catching-up": Work(catching_up, "replicas/write_back.c", "write"),
    "catching-up-wide": Work(lambda c: catching_up(c, 32), "replicas/write_back.c", "write"),
    # Each partition gets one answer at once, and that is all the work here.
    "catching-up-many": Work(lambda c: catching_up(c, 1000), "replicas/write_back.c", "write",
                             dirty_bytes_max=2 * BYTES),
    "moving-here": Work(moving_here, "replicas/write_back.c", "write"),
    "moving-away": Work(lambda c: moving_here(c, NODE, 2), "reads/cold_reads.c", "read"),
    "moving-between-disks": Work(moving_between_disks, "replicas/disk_moves.c", "read write free",
                                 disks=2),
    "compaction": Work(compaction, "replicas/cleaner.c", "read write free"),
    "scrubbing": Work(scrubbing, "replicas/scrubber.c", "read",
                      {"log.scrub.bytes.per.second": 1 << 40, "log.scrub.interval.ms": 1500}),
    "comparing": Work(comparing, "verify/checksums.c", "read"),
    "uploading": Work(uploading, "tier/object.c", "read", TIER),
    "downloading": Work(downloading, "tier/cache.c", "write", TIER),
    "node-backup": Work(node_backup, "copy/live_dir.c", "read write"),
    "cluster-backup": Work(cluster_backup, "", "read"),
    "caching": Work(caching, "replicas/write_back.c", "write"),
}
COUNTERS = {"read": "read_bytes", "write": "bytes", "free": "freed_bytes"}


class Quiet:
    """Small records every 5 ms, to two leaders in turn. All nodes have both partitions."""

    def __init__(self, cluster):
        cluster.create_on("quiet", [1, 2, 3], [2, 3, 1])
        self.cluster, self.waits, self.errors = cluster, [], []  # when it was sent, for how long

    def start(self):
        for partition in range(2):
            conn, sent = self.cluster.connect(partition + 1), collections.deque()
            threading.Thread(target=self.send, args=(conn, partition, sent), daemon=True).start()
            threading.Thread(target=self.receive, args=(conn, sent), daemon=True).start()
            time.sleep(0.005)

    def send(self, conn, partition, sent):
        body = api.produce_body("quiet", batch([b"x" * 100]), partition=partition)
        while not self.errors:
            sent.append(time.monotonic())
            conn.send(wire.PRODUCE, 7, body)
            time.sleep(0.01)

    def receive(self, conn, sent):
        while not (error := api.read_produce(wire.Reader(conn.receive_frame()[4:]), 7).error):
            self.waits.append((sent[0], time.monotonic() - sent.popleft()))
        self.errors.append(error)

    def p99_ms(self, from_s, to_s):
        until(lambda: self.errors or self.waits[-1][0] > to_s + 0.5, what="the quiet records")
        assert not self.errors
        waits = sorted(wait for sent, wait in self.waits if from_s <= sent <= to_s)
        return waits[len(waits) * 99 // 100] * 1000


class Watch:
    """Notes when the disks begin with the work, and when they have nearly done it."""

    def __init__(self, disks, needs):
        self.disks, self.counters = disks, [COUNTERS[need] for need in needs]
        self.began_s = self.ended_s = None
        threading.Thread(target=self.run, daemon=True).start()

    def counts(self):
        return [sum(getattr(disk, name) for disk in self.disks) for name in self.counters]

    def run(self):
        first = last = self.counts()
        while min(now - then for now, then in zip(last, first)) < 0.97 * BYTES:
            looked_s = time.monotonic()
            time.sleep(0.001)
            before, last = last, self.counts()
            if self.began_s is None and last[0] - before[0] >= 256 << 10:
                self.began_s, first = looked_s, before
        queued_ns = max(disk.bytes_until_ns for disk in self.disks) - MODEL.now_ns
        self.ended_s = time.monotonic() + max(queued_ns, 0) / model.SECOND


@pytest.mark.parametrize("kind", WORKS)
def test_a_quiet_topic_hardly_waits_and_the_work_gets_done(make_cluster, kind, monkeypatch):
    work = WORKS[kind]
    monkeypatch.setattr(simulated.Simulated, "disks", work.disks)
    cluster = make_cluster(3, **SETTINGS | work.settings)
    quiet, story = Quiet(cluster), work.story(cluster)
    next(story)
    simulated.apply(DISK)
    disks = [cluster.disk(NODE, disk) for disk in range(work.disks)]
    for disk in disks:
        disk.frees_bytes_per_s, disk.dirty_bytes_max = FREES_BYTES_PER_S, work.dirty_bytes_max
    # The world stops a thread for up to 3 ms at some of its locks, and 1000 partitions take many.
    # Those stops would count as waits for the disk.
    MODEL.preempts_one_in = 0
    quiet.start()
    time.sleep(2)
    watch = Watch(disks, work.needs.split())
    assert not list(story)
    until(lambda: watch.ended_s, what=f"the disk's work: {work.needs}")
    p99_ms, took_s = quiet.p99_ms(watch.began_s, watch.ended_s), watch.ended_s - watch.began_s
    least_s = sum(BYTES / (FREES_BYTES_PER_S if need == "free" else DISK.mb_s * 1e6)
                  for need in work.needs.split())
    print(f"\n{kind}: p99 {p99_ms:.1f} ms; {took_s:.3f} s, {took_s / least_s:.2f} times the least")
    assert p99_ms <= WAIT_MS_MAX and took_s <= TIMES_MAX * least_s


def test_all_that_asks_for_the_budget_has_a_row():
    top = Path(__file__).parents[3]
    asks = re.compile(r"^ +(disk_background_begin|fs_write_out|pieces_turn_begin)\(", re.M)
    found = {f"{path.parent.name}/{path.name}" for folder in ("replication", "broker", "cli")
             for path in (top / folder).rglob("*.c")
             if path.parent.name != "disk" and asks.search(path.read_text())}
    assert found == {source for work in WORKS.values() for source in work.sources.split()}


def test_a_follower_catches_up_with_a_leader_that_takes_most_of_what_its_disk_can_do(make_cluster):
    """This disk does one thing at a time, so in pieces it writes less than the leader gets. The
    small window keeps its syncs short, or the controller would pause the copying."""
    cluster = make_cluster(3, **SETTINGS, replica_fetch_response_max_bytes=BATCH_BYTES)
    cluster.create_on("bulk", [2, NODE])
    cluster.stop(NODE)
    cluster.await_isr("bulk", 1)
    fill(cluster, count=8)
    Hardware(2, 4, 125).apply_to_disk(cluster.disk(NODE))
    writer = threading.Thread(target=fill, args=(cluster, 1, 1000, 0.018), daemon=True)
    writer.start()
    cluster.start(NODE)
    cluster.await_isr("bulk", 2, timeout_s=8)
    assert writer.is_alive()


def test_the_largest_intervals_leave_a_node_at_rest(make_cluster):
    never = 2**63 - 1
    cluster = make_cluster(1, log_cleaner_backoff_ms=never, log_retention_check_interval_ms=never,
                           offsets_retention_check_interval_ms=never)
    cluster.write(cluster.create_topic("rests", replicas=1), [b"a record"])
    turns = MODEL.turns
    time.sleep(2)
    assert MODEL.turns - turns < 1000
