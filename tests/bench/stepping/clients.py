"""Producers and consumers on the stepped clock."""
import collections
import functools
import random
import struct
from typing import NamedTuple

from clock import MS, NODES, Failed
from raw import api, records, wire
from rig import Rig

REQUESTS_OUT_MAX = 5
REQUEST_BYTES_MAX = 1_024_000
RETRY = 100 * MS
RETRIABLE = {3, 5, 6, 7, 19, 20}  # no leader here, a timeout, or too few replicas

Batches = dict[int, list[int]]  # for each partition, when its records were due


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
    if fatal := set(errors.values()) - RETRIABLE:
        raise Failed(f"a Produce got the error {fatal.pop()}")
    return list(errors)


class Topic:
    """A topic whose partitions have had their first record, which costs more than others."""

    def __init__(self, rig: Rig, name: str, partitions: int, first_leader: int = 1) -> None:
        self.rig, self.name = rig, name
        self.leaders = rig.create_topic(name, partitions, first_leader)
        self.is_asking = False
        for node in set(self.leaders):
            body = produce_body(name, dict.fromkeys(self.led_by(node), 1), 1)
            rig.until(lambda conn=rig.admins[node], body=body: not refused(
                conn.call(wire.PRODUCE, 7, body)), f"the first records of {name}")

    def led_by(self, node: int) -> list[int]:
        return [partition for partition, leader in enumerate(self.leaders) if leader == node]

    def ask_for_leaders(self, node: int) -> None:
        def on_answer(answer: wire.Reader) -> None:
            self.is_asking = False
            for index, partition in api.read_metadata(answer, 1).topics[0].partitions.items():
                if partition.leader in NODES:
                    self.leaders[index] = partition.leader

        def on_loss() -> None:
            self.is_asking = False

        if not self.is_asking:
            self.is_asking = True
            body = wire.Writer().i32(1).string(self.name).done()
            self.rig.admins[node].send(wire.METADATA, 1, body, on_answer, on_loss)


class Producer:
    """Sends records with acks=all to random partitions, at a steady rate. It appends the time that
    each record took to `took`, counted from the end of its linger."""

    def __init__(self, topic: Topic, load: Load, took: list[int], seed: int) -> None:
        self.topic, self.load, self.took = topic, load, took
        self.clock, self.random = topic.rig.clock, random.Random(f"{topic.name} {seed}")
        self.connections = {node: topic.rig.connect(node) for node in NODES}
        self.waiting = {node: collections.deque[tuple[int, int]]() for node in NODES}
        for node in sorted(set(topic.leaders)):
            self._plan(topic.led_by(node),
                       self.clock.now + self.random.random() * load.linger_ms * MS, 0.5)

    def _plan(self, partitions: list[int], due: float, owed: float) -> None:
        self.clock.at(due, lambda: self._make(partitions, due, owed))

    def _make(self, partitions: list[int], due: float, owed: float) -> None:
        load = self.load
        owed += (load.mb_s * 1000 * load.linger_ms / load.record_bytes / load.producers
                 * len(partitions) / load.partitions)
        self._queue([(p, self.clock.now) for p in self.random.choices(partitions, k=int(owed))])
        self._plan(partitions, due + load.linger_ms * MS * self.random.uniform(0.8, 1.2), owed % 1)

    def _queue(self, due_records: list[tuple[int, int]]) -> None:
        for record in due_records:
            self.waiting[self.topic.leaders[record[0]]].append(record)
        for node in NODES:
            self._send(node)

    def _send(self, node: int) -> None:
        conn, waiting = self.connections[node], self.waiting[node]
        while waiting and len(conn.out) < REQUESTS_OUT_MAX:
            batches: Batches = collections.defaultdict(list)
            for _ in range(min(len(waiting), REQUEST_BYTES_MAX // self.load.record_bytes)):
                partition, due = waiting.popleft()
                batches[partition].append(due)
            counts = {partition: len(dues) for partition, dues in batches.items()}
            conn.send(wire.PRODUCE, 7,
                      produce_body(self.topic.name, counts, self.load.record_bytes),
                      functools.partial(self._on_answer, node, batches),
                      functools.partial(self._retry, node, batches))

    def _retry(self, node: int, batches: Batches) -> None:
        again = [(partition, due) for partition, dues in batches.items() for due in dues]
        self.topic.ask_for_leaders(node)
        self.clock.at(self.clock.now + RETRY, lambda: self._queue(again))

    def _on_answer(self, node: int, batches: Batches, answer: wire.Reader) -> None:
        now = self.clock.now
        if again := {partition: batches.pop(partition) for partition in refused(answer)}:
            self._retry(node, again)
        self.took += [now - due for dues in batches.values() for due in dues]
        self._send(node)


def produce(topic: Topic, load: Load) -> list[int]:
    """Starts the load. Returns the list that gets the time of each acknowledged record."""
    took: list[int] = []
    for seed in range(load.producers):
        Producer(topic, load, took, seed)
    return took


class Consumer:
    """Reads what one node leads of a topic, as soon as it is there."""

    def __init__(self, topic: Topic, node: int, offsets: list[int]) -> None:
        self.topic, self.node, self.offsets = topic, node, offsets
        self.conn = topic.rig.connect(node)
        self._fetch()

    def _fetch(self) -> None:
        wanted = [(p, self.offsets[p]) for p in self.topic.led_by(self.node)]
        if not wanted:
            self.conn.clock.at(self.conn.clock.now + RETRY, self._fetch)
            return
        w = wire.Writer().i32(-1).i32(500).i32(1).i32(50 << 20).i8(0)
        w.i32(1).string(self.topic.name).i32(len(wanted))
        w.parts += [struct.pack(">iqi", partition, offset, 1 << 20) for partition, offset in wanted]
        self.conn.send(wire.FETCH, 4, w.done(), self._on_answer, self._retry)

    def _retry(self) -> None:
        self.topic.ask_for_leaders(self.node)
        self.conn.clock.at(self.conn.clock.now + RETRY, self._fetch)

    def _on_answer(self, answer: wire.Reader) -> None:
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
                    self.offsets[partition] = base + last + 1
        if has_error:
            self._retry()
        else:
            self._fetch()


def consume(topic: Topic) -> list[int]:
    """Starts one consumer of the whole topic. Returns its offsets, which keep growing."""
    offsets = [0] * len(topic.leaders)
    for node in NODES:
        Consumer(topic, node, offsets)
    return offsets
