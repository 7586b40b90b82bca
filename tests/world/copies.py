"""Checks each replica's own files against what was acknowledged with acks=all.

A node has a batch if a sync covers its bytes in some file. It owes a batch from the moment at which
the broker that has acknowledged it shows that node in the ISR or the ELR. It owes all earlier
batches too, for as long as it has the replica.
"""
import functools
import itertools
import os
import threading
import time
from collections import defaultdict
from collections.abc import Iterator
from struct import pack
from typing import NamedTuple

import complaints
import judge
from clients import Write
from clients.findings import Finding
from clients.wire import Api, Connection, Lost, Reader, compact_array, compact_string
from model import ROOT
from nodes import BROKER_PORT, Cluster, Node, in_thread
from segments import PRODUCER, Segments, Span, Spot, whole
from story import Partition
from unsynced import Unsynced

TOPIC = "idempotent"  # nothing is deleted there
DESCRIBE_PARTITIONS = Api("DescribeTopicPartitions", 75, 0, True)


class Acked(NamedTuple):
    write: Write
    producer: bytes
    checksum: int  # of a copy, at the time of the answer


class Debt(NamedTuple):
    """A node owes this batch and those before it."""
    acked: Acked
    since: float


class Lack(NamedTuple):
    rule: str
    node: int
    debt: Debt
    offset: int
    at: float


def _give_up() -> None:
    raise Lost()


def _read_state(answer: Reader) -> tuple[list[int], list[int]]:
    """Returns the replicas of the first partition, and those of them that may lead."""
    answer.take(">i")
    for _ in answer.structures():
        answer.take(">h"), answer.string(), answer.take(">17x")
        for _ in answer.structures():
            answer.take(">hiii")
            return answer.numbers(), answer.numbers() + answer.numbers()
    raise Lost()


class Copies:
    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.story, self.plan = cluster, cluster.story, cluster.plan
        self.acked: dict[int, list[Acked]] = defaultdict(list)  # by partition
        self.debts: dict[tuple[int, int], Debt] = {}  # by node and partition
        self.lacks: list[Lack] = []
        self.too_few: list[tuple[Write, list[int]]] = []  # with the nodes that had it
        self.segments: dict[tuple[int, int], Segments] = {}
        self.unsynced: dict[tuple[int, int], Unsynced] = {}  # by host and disk
        self.news: dict[int, tuple[threading.Event, dict[int, Acked]]] = {}  # by broker
        cluster.on_loaded = self._check_loaded

    def _files(self, node: Node, index: int) -> Segments:
        if (node.id, index) not in self.segments:
            self.segments[node.id, index] = Segments(node.log_dirs, f"{TOPIC}-{index}")
        return self.segments[node.id, index]

    def _was_damaged(self, node: int, since: float, at: float) -> bool:
        return complaints.was_damaged(self.plan, self.story, node, since, at)

    def _disk_of(self, file: str) -> Unsynced:
        host, number = map(int, file.removeprefix(f"{ROOT}/").split("/")[:2])
        if (host, number) not in self.unsynced:
            self.unsynced[host, number] = Unsynced(host, number)
        return self.unsynced[host, number]

    def _last_writes(self, file: str) -> list[Span]:
        return self._disk_of(file).last_writes(os.stat(file).st_ino)

    def _is_synced(self, spot: Spot) -> bool:
        return self.plan.has_write_caching or not self._disk_of(spot.file).touches(
            os.stat(spot.file).st_ino, spot.position, spot.position + spot.size)

    def _holders(self, nodes: list[int], acked: Acked, wanted: int) -> list[int]:
        """A whole journal takes long to search, so that comes last."""
        found: list[int] = []
        for spans_of, node in itertools.product((self._last_writes, whole), nodes):
            files = self._files(self.cluster.nodes[node], acked.write.partition)
            if len(found) < wanted and node not in found and any(
                    checksum == acked.checksum and self._is_synced(spot) for spot, checksum
                    in files.copies(acked.write.offset, acked.producer, spans_of)):
                found.append(node)
        return found

    def _has(self, node: Node, acked: Acked) -> bool:
        return bool(self._holders([node.id], acked, 1))

    def _checksum(self, node: int, write: Write, producer: bytes) -> int:
        """Returns that of the node's copy, or 0."""
        files = self._files(self.cluster.nodes[node], write.partition)
        return next((checksum for spans_of in (self._last_writes, whole)
                     for _, checksum in files.copies(write.offset, producer, spans_of)), 0)

    def on_write(self, write: Write, batch: bytes) -> None:
        """Runs when the answer arrives. No time passes, so a follower cannot catch up meanwhile."""
        if write.topic != TOPIC or write.offset < 0:
            return
        nodes, producer, wanted = self.cluster.nodes, batch[PRODUCER], self.plan.clients.min_isr
        harmed = [n for n in nodes if self._was_damaged(n, write.sent_at, write.acked_at)]
        well = [n for n in nodes if n not in harmed]
        # A former leader may have the same batch at the same offset, with an older epoch.
        own = self._checksum(write.broker, write, producer) if write.broker in well else 0
        checksum = own or max((self._checksum(n, write, producer) for n in well), default=0)
        acked = Acked(write, producer, checksum)
        holders = self._holders(well, acked, wanted)
        if len(holders) + len(harmed) < wanted:
            self.too_few.append((write, holders))
        if not holders:
            return
        self.acked[write.partition].append(acked)
        if write.broker not in self.news:
            self.news[write.broker] = threading.Event(), {}
            in_thread(self.story, functools.partial(self._follow, nodes[write.broker]))
        event, newest = self.news[write.broker]
        newest[write.partition] = acked
        event.set()

    def _owe(self, node: int, acked: Acked) -> Debt:
        key = node, acked.write.partition
        if key not in self.debts or self.debts[key].acked.write.offset < acked.write.offset:
            self.debts[key] = Debt(acked, time.monotonic())
        return self.debts[key]

    def _follow(self, broker: Node) -> None:
        """Asks a broker who may lead, after each of its acknowledgements."""
        (event, newest), connection = self.news[broker.id], None
        address = self.cluster.place.address(broker.id), BROKER_PORT
        while event.wait():
            event.clear()
            while newest:
                index, acked = newest.popitem()
                first = b"\1" + compact_string(TOPIC) + pack(">i", index) + b"\0"
                body = compact_array([compact_string(TOPIC)]) + pack(">i", 1) + first
                try:
                    connection = connection or Connection(address, "copies")
                    connection.send(DESCRIBE_PARTITIONS, body, _give_up)
                    state = _read_state(connection.receive(DESCRIBE_PARTITIONS, _give_up))
                except Lost:
                    connection = connection and connection.close()
                    continue
                if broker.started_at < acked.write.sent_at:  # else its metadata may be older
                    self._check_electable(acked, *state)

    def _check_electable(self, acked: Acked, replicas: list[int], electable: list[int]) -> None:
        write = acked.write
        self.story.place((TOPIC, write.partition), tuple(replicas))
        for node in (self.cluster.nodes[n] for n in electable):
            debt = self._owe(node.id, acked)
            if not self._has(node, acked):
                self.lacks.append(Lack("may-lead", node.id, debt, write.offset, time.monotonic()))

    def _check_loaded(self, node: Node) -> None:
        for (_, index), debt in [it for it in self.debts.items() if it[0][0] == node.id]:
            there = self._files(node, index).all()
            missing = [it.write.offset for it in self.acked[index]
                       if it.write.offset <= debt.acked.write.offset
                       and (it.write.offset, it.checksum) not in there and not self._has(node, it)]
            if missing:
                self.lacks.append(Lack("own-copy", node.id, debt, min(missing), time.monotonic()))

    def findings(self) -> Iterator[Finding]:
        """They are judged at the end, because a move is seen a bit late."""
        for write, holders in self.too_few[:1]:
            yield Finding("too-few", f"at {self.story.clock(write.acked_at)}, node {write.broker} "
                          f"acknowledged offset {write.offset} of {TOPIC}-{write.partition}, which "
                          f"only the nodes {holders} had on disk")
        told = set()
        for lack in self.lacks:
            write = lack.debt.acked.write
            partition: Partition = write.topic, write.partition
            sets = judge.replica_sets(self.story, partition, lack.debt.since, lack.at)
            if ((lack.rule, lack.node) in told or not all(lack.node in each for each in sets)
                    or self._was_damaged(lack.node, write.sent_at, lack.at)):
                continue
            told.add((lack.rule, lack.node))
            yield Finding(lack.rule, f"at {self.story.clock(lack.at)}, node {lack.node} lacks "
                          f"offset {lack.offset} of {TOPIC}-{write.partition}. It was in sync or "
                          f"eligible after node {write.broker} had acknowledged offset "
                          f"{write.offset}, at {self.story.clock(write.acked_at)}")
