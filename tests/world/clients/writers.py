"""Producers without transactions. Each has one partition, so none holds up another."""
import time
from struct import pack

from . import batches, errors
from .batches import Producer
from .client import REQUEST_S, Client, Shared
from .history import NO_OFFSET, Content, Partition, Write, placed
from .wire import NULL, Api, Lost, Reader, compact_array, compact_blob, compact_string

PRODUCE = Api("Produce", 0, 11, True)
INIT_PRODUCER_ID = Api("InitProducerId", 22, 4, True)
ALL = -1
PRODUCE_TIMEOUT_MS = 2500
IN_FLIGHT_MAX = 5
BURST_PATIENCE_S = 10


def produce_body(data: dict[Partition, bytes], acks: int, transactional_id: str = "",
                 timeout_ms: int = PRODUCE_TIMEOUT_MS) -> bytes:
    topics = (compact_string(topic) + compact_array(
        pack(">i", p.index) + compact_blob(batch) for p, batch in data.items() if p.topic == topic)
        for topic in dict.fromkeys(p.topic for p in data))
    return ((compact_string(transactional_id) if transactional_id else NULL)
            + pack(">hi", acks, timeout_ms) + compact_array(topics))


def produce_results(answer: Reader) -> dict[tuple[str, int], tuple[int, int]]:
    """Returns the error code and the offset of each partition. A duplicate counts as a success."""
    results = {}
    for _ in answer.structures():
        topic = answer.string()
        for _ in answer.structures():
            index, error, offset = answer.take(">ihq16x")
            for _ in answer.structures():
                answer.take(">i"), answer.string()
            answer.string()
            is_duplicate = error == errors.DUPLICATE_SEQUENCE_NUMBER
            results[topic, index] = (0, NO_OFFSET) if is_duplicate else (error, offset)
    return results


def producer_result(answer: Reader) -> tuple[int, Producer]:
    error, producer_id, epoch = answer.take(">4xhqh")
    return error, Producer(producer_id, epoch)


class Writer(Client):
    timeout_ms = PRODUCE_TIMEOUT_MS

    def __init__(self, shared: Shared, p: Partition, name: str = "writer") -> None:
        super().__init__(shared, f"{name} of {p}")
        self.p, self.number = p, 0
        self.is_timed = False  # its writes go to Shared.writes

    def next_content(self) -> Content:
        self.number += 1
        return self.name, str(self.number)

    def try_batches(self, waiting: list[tuple[list[Content], bytes]], acks: int) -> None:
        """Sends the batches once, and removes those that are acknowledged."""
        p, broker, sent_at = self.p, self.shared.leader(self.p).broker, time.monotonic()

        def on_answer(answer: Reader) -> None:
            error, offset = produce_results(answer)[p.topic, p.index]
            if error:
                self.expect(PRODUCE, broker, error, errors.WRITE_AGAIN)
                raise Refused()
            contents, batch = waiting.pop(0)
            records = placed(contents, offset)
            write = Write(p.topic, p.index, acks, broker, sent_at, time.monotonic(), offset)
            if acks == ALL:
                p.promised += records
                p.note_acknowledged(self.shared.brokers[broker], sent_at, records[-1].offset + 1)
            else:
                p.unpromised += [(write, record) for record in records]
            if self.is_timed:
                self.shared.writes.append(write)
                self.shared.on_write(write, batch)
            self.count(f"written to {p.topic}", len(records))
            self.failures = 0

        bodies = [produce_body({p: data}, acks, "", self.timeout_ms) for _, data in waiting]
        try:  # with a gap, the next batch may arrive during a sync
            self.call_all(broker, PRODUCE, bodies, on_answer, led=p if self.is_timed else None,
                          timeout_s=REQUEST_S + (self.timeout_ms - PRODUCE_TIMEOUT_MS) / 1000,
                          gap_s=self.rng.choice([0, 0.0001, 0.001]))
        except (Lost, Refused):
            if len(waiting) > 1:
                self.disconnect(broker)  # the answers to the later batches are not read
            self.shared.doubt.set()
            self.back_off()


class Refused(Exception):
    """A batch was answered with an error."""


class Acks1Writer(Writer):
    """It never sends a record again, so the log must have no duplicates."""

    def __init__(self, shared: Shared, p: Partition) -> None:
        super().__init__(shared, p)
        self.is_timed = True

    def work(self) -> None:
        while not self.shared.is_ending:
            if self._write(1):
                self.pause(self.rng.uniform(0.15, 0.25))
        # When this record is committed, each earlier one is either readable or lost.
        while not self._write(ALL):
            pass

    def _write(self, acks: int) -> bool:
        contents = [self.next_content()]
        self.p.note_sent(contents)
        waiting = [(contents, batches.build(contents, rng=self.batch_rng()))]
        self.try_batches(waiting, acks)
        return not waiting


class IdempotentWriter(Writer):
    def __init__(self, shared: Shared, p: Partition, pause_s: float, is_timed: bool = False,
                 name: str = "writer") -> None:
        super().__init__(shared, p, name)
        self.pause_s, self.is_timed = pause_s, is_timed
        self.producer, self.sequence = Producer(), 0

    def work(self) -> None:
        self.get_id()
        while not self.shared.is_ending:
            # A partition accepts any sequence from an unknown producer, so the first goes alone.
            is_several = self.sequence > 0 and self.rng.random() < 0.1
            self.write([self.batch(self.rng.randint(1, 3))
                        for _ in range(self.rng.randint(2, IN_FLIGHT_MAX) if is_several else 1)])
            self.pause(self.pause_s * self.rng.uniform(0.75, 1.25))

    def get_id(self) -> None:
        while self.producer.id < 0:
            try:
                broker, answer = self.call_any(INIT_PRODUCER_ID, NULL + pack(">iqh", 0, -1, -1), 1)
                error, self.producer = producer_result(answer)
                self.expect(INIT_PRODUCER_ID, broker, error,
                            errors.ask_again(INIT_PRODUCER_ID.name))
            except Lost:
                pass
            if self.producer.id < 0:
                self.back_off()

    def batch(self, count: int, is_large: bool = False) -> tuple[list[Content], bytes]:
        contents = [self.next_content() for _ in range(count)]
        self.p.note_sent(contents)
        data = batches.build(contents, self.producer, self.sequence, is_large=is_large,
                             rng=self.batch_rng())
        self.sequence += count
        return contents, data

    def write(self, waiting: list[tuple[list[Content], bytes]]) -> None:
        while waiting:
            self.try_batches(waiting, ALL)


class PatientWriter(IdempotentWriter):
    """As real producers do, it waits for its answer also after another broker has begun to lead."""
    timeout_ms = 10_000


class KeyWriter(IdempotentWriter):
    """Writes to a compacted topic. It keeps moving on to new keys, because a later write of a key
    would hide that its value was lost, or has come back."""

    def next_content(self) -> Content:
        self.number += 1
        key = f"key {self.number // 4 + self.rng.randrange(6)}"
        return key, None if self.rng.random() < 0.3 else str(self.number)


class BurstWriter(IdempotentWriter):
    def __init__(self, shared: Shared, p: Partition, name: str, batches_count: int) -> None:
        super().__init__(shared, p, 0, True, name)
        self.left, self.progress_at = batches_count, time.monotonic()

    def work(self) -> None:
        self.get_id()
        while self.left:
            count = min(self.left, IN_FLIGHT_MAX - 1 if self.sequence else 1)
            self.write([self.batch(1, is_large=True) for _ in range(count)])
            self.count("burst bytes", count * batches.FILLER_BYTES)
            self.left, self.progress_at = self.left - count, time.monotonic()

    def back_off(self) -> None:
        self.is_halted |= time.monotonic() > self.progress_at + BURST_PATIENCE_S
        super().back_off()
