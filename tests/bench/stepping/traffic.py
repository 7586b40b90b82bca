"""Producers and consumers. Their threads need no locks, because one runs until it waits."""
from __future__ import annotations

import collections
import contextlib
import functools
import random
import struct
import time
from typing import TYPE_CHECKING, NamedTuple

from raw import records, wire
from waiting import until

if TYPE_CHECKING:  # main.py lists the cases outside a world
    from rig import Rig

NODES = (1, 2, 3)
REQUESTS_OUT_MAX = 5
REQUEST_BYTES_MAX = 1_024_000
RETRY_S = 0.1
RETRIABLE = {3, 5, 6, 7, 19, 20}  # no leader here, a timeout, or too few replicas
SILENCE_S = 3600  # the load ends before a client gives up

Batches = dict[int, list[float]]  # for each partition, when its records were due


class Load(NamedTuple):
    partitions: int
    mb_s: float
    record_bytes: int = 1024
    producers: int = 4
    linger_ms: float = 5


@functools.cache
def batch(count: int, record_bytes: int) -> bytes:
    return records.batch([bytes(record_bytes)] * count)


def produce_body(topic: str, counts: dict[int, int], record_bytes: int) -> bytes:
    w = wire.Writer().string(None).i16(-1).i32(60_000).i32(1).string(topic).i32(len(counts))
    for partition, count in counts.items():
        data = batch(count, record_bytes)
        w.parts += struct.pack(">ii", partition, len(data)), data
    return w.done()


def refused(answer: wire.Reader) -> list[int]:
    """Returns the partitions of a Produce that must be sent again."""
    answer.i32(), answer.string(), answer.i32()
    rows = struct.iter_unpack(">ihqqq", answer.data[answer.position:-4])
    errors = {row[0]: row[1] for row in rows if row[1]}
    assert set(errors.values()) <= RETRIABLE, f"a Produce got the errors {errors}"
    return list(errors)


class Topic:
    """A topic whose partitions have had their first record, which costs more than others."""

    def __init__(self, rig: Rig, name: str, partitions: int, first_leader: int = 1) -> None:
        self.rig, self.name = rig, name
        places = [[NODES[(first_leader - 1 + p + k) % len(NODES)] for k in range(len(NODES))]
                  for p in range(partitions)]
        rig.create(name, places)
        self.leaders = [replicas[0] for replicas in places]
        for node in sorted(set(self.leaders)):
            body = produce_body(name, dict.fromkeys(self.led_by(node), 1), 1)
            until(lambda: not refused(rig.admins[node].call(wire.PRODUCE, 7, body)),
                  what=f"the first records of {name}")

    def led_by(self, node: int) -> list[int]:
        return [partition for partition, leader in enumerate(self.leaders) if leader == node]

    def ask_for_leaders(self, node: int) -> None:
        for index, partition in self.rig.seen_by(node, self.name).items():
            if partition.leader in NODES:
                self.leaders[index] = partition.leader


class Producer:
    """Sends records with acks=all to random partitions, at a steady rate. It appends the time that
    each record took to `took`, counted from the end of its linger."""

    def __init__(self, topic: Topic, load: Load, took: list[float], seed: int) -> None:
        self.topic, self.load, self.took = topic, load, took
        self.random = random.Random(f"{topic.name} {seed}")
        self.connections: dict[int, wire.Connection] = {}
        self.waiting = {node: collections.deque[tuple[int, float]]() for node in NODES}
        self.out = {node: collections.deque[Batches]() for node in NODES}
        for node in NODES:
            topic.rig.in_thread(self._receive, node)
        for node in sorted(set(topic.leaders)):
            topic.rig.in_thread(self._make, topic.led_by(node))

    def _make(self, partitions: list[int]) -> None:
        load, owed = self.load, 0.5
        time.sleep(self.random.random() * load.linger_ms / 1000)
        while True:
            owed += (load.mb_s * 1000 * load.linger_ms / load.record_bytes / load.producers
                     * len(partitions) / load.partitions)
            now = time.monotonic()
            self._queue([(p, now) for p in self.random.choices(partitions, k=int(owed))])
            owed %= 1
            time.sleep(load.linger_ms / 1000 * self.random.uniform(0.8, 1.2))

    def _queue(self, due_records: list[tuple[int, float]]) -> None:
        for record in due_records:
            self.waiting[self.topic.leaders[record[0]]].append(record)
        for node in self.connections:
            self._send(node)

    def _send(self, node: int) -> None:
        waiting = self.waiting[node]
        while waiting and len(self.out[node]) < REQUESTS_OUT_MAX:
            batches: Batches = collections.defaultdict(list)
            for _ in range(min(len(waiting), REQUEST_BYTES_MAX // self.load.record_bytes)):
                partition, due = waiting.popleft()
                batches[partition].append(due)
            counts = {partition: len(dues) for partition, dues in batches.items()}
            self.out[node].append(batches)
            self.connections[node].send(
                wire.PRODUCE, 7, produce_body(self.topic.name, counts, self.load.record_bytes))

    def _retry(self, node: int, batches: Batches) -> None:
        self.topic.ask_for_leaders(node)
        time.sleep(RETRY_S)
        self._queue([(partition, due) for partition, dues in batches.items() for due in dues])

    def _receive(self, node: int) -> None:
        """If the node closes the connection, this opens another."""
        rig, out = self.topic.rig, self.out[node]
        while True:
            with rig.connect(node, timeout_s=SILENCE_S) as conn, contextlib.suppress(wire.Closed):
                self.connections[node] = conn
                while True:
                    self._send(node)
                    errors = refused(wire.Reader(conn.receive_frame()[4:]))
                    batches, now = out.popleft(), time.monotonic()
                    if again := {partition: batches.pop(partition) for partition in errors}:
                        rig.in_thread(self._retry, node, again)
                    self.took += [now - due for dues in batches.values() for due in dues]
            del self.connections[node]
            while out:
                rig.in_thread(self._retry, node, out.popleft())


def produce(topic: Topic, load: Load) -> list[float]:
    """Starts the load. Returns the list that gets the seconds of each acknowledged record."""
    took: list[float] = []
    for seed in range(load.producers):
        Producer(topic, load, took, seed)
    return took


def _fetch(conn: wire.Connection, topic: str, partitions: list[int], offsets: list[int]) -> bool:
    """Advances the offsets. Returns whether no partition had an error."""
    w = wire.Writer().i32(-1).i32(500).i32(1).i32(50 << 20).i8(0)
    w.i32(1).string(topic).i32(len(partitions))
    w.parts += [struct.pack(">iqi", p, offsets[p], 1 << 20) for p in partitions]
    answer = conn.call(wire.FETCH, 4, w.done())
    answer.i32(), answer.i32(), answer.string()
    count, data, at, has_error = answer.i32(), answer.data, answer.position, False
    for _ in range(count):
        partition, error, _, _, _, size = struct.unpack_from(">ihqqii", data, at)
        has_error |= error != 0
        start, at = at + 30, at + 30 + max(size, 0)
        while start + 27 <= at:
            base, length, last = struct.unpack_from(">qi11xi", data, start)
            start += 12 + length
            if start <= at:
                offsets[partition] = base + last + 1
    return not has_error


def _read(topic: Topic, node: int, offsets: list[int]) -> None:
    """Reads what one node leads of a topic, as soon as it is there."""
    while True:
        with topic.rig.connect(node, timeout_s=SILENCE_S) as conn, contextlib.suppress(wire.Closed):
            while (led := topic.led_by(node)) and _fetch(conn, topic.name, led, offsets):
                pass
        topic.ask_for_leaders(node)
        time.sleep(RETRY_S)


def consume(topic: Topic) -> list[int]:
    """Starts one consumer of the whole topic. Returns its offsets, which keep growing."""
    offsets = [0] * len(topic.leaders)
    for node in NODES:
        topic.rig.in_thread(_read, topic, node, offsets)
    return offsets
