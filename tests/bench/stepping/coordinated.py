"""Offset commits and transactions on the stepped clock."""
import functools
import random

from clients import Topic
from clock import MS, Failed
from raw import api, groups, records, wire

COMMIT_GAP = 2 * MS
GROUP, TRANSACTION = 0, 1  # kinds of coordinators


class Committer:
    """Commits offsets at a steady rate for a group of this node, without waiting for answers."""

    def __init__(self, topic: Topic, node: int, took: list[int]) -> None:
        self.topic, self.took, self.clock = topic, took, topic.rig.clock
        self.group, self.conn = topic.rig.key_at(node, GROUP), topic.rig.connect(node)
        self.random, self.offset = random.Random(node), 0

    def start(self) -> None:
        self.offset += 1
        body = groups.offset_commit_body(self.group, self.topic.name, self.offset)
        self.conn.send(wire.OFFSET_COMMIT, 2, body,
                       functools.partial(self._on_answer, self.clock.now))
        self.clock.at(self.clock.now + COMMIT_GAP * self.random.uniform(0.5, 1.5), self.start)

    def _on_answer(self, began: int, answer: wire.Reader) -> None:
        if error := int.from_bytes(answer.data[-2:], "big", signed=True):
            raise Failed(f"an OffsetCommit got the error {error}")
        self.took.append(self.clock.now - began)


class Transactor:
    """Runs one transaction after another. Each has one record, and uses transactions version 2."""

    def __init__(self, topic: Topic, coordinator: int, took: list[int]) -> None:
        rig = topic.rig
        self.topic, self.took, self.clock = topic, took, rig.clock
        self.name, self.began = rig.key_at(coordinator, TRANSACTION), 0
        self.leader, self.coordinator = rig.connect(topic.leaders[0]), rig.connect(coordinator)
        self.id, self.epoch = rig.until(self._init, "a producer id")

    def _init(self) -> tuple[int, int] | None:
        answer = api.init_producer_id(self.coordinator, txn=self.name)
        return None if answer.error else (answer.id, answer.epoch)

    def start(self) -> None:
        self.began = self.clock.now
        data = records.batch([b"x"], attributes=records.TRANSACTIONAL,
                             producer=(self.id, self.epoch, 0))
        body = api.produce_body(self.topic.name, data, 12, txn=self.name)
        self.leader.send(wire.PRODUCE, 12, body, self._on_produced)

    def _on_produced(self, answer: wire.Reader) -> None:
        if error := api.read_produce(answer, 12).error:
            raise Failed(f"a Produce in a transaction got the error {error}")
        body = wire.Writer(True).string(self.name).i64(self.id).i16(self.epoch).i8(1).tags().done()
        self.coordinator.send(wire.END_TXN, 5, body, self._on_ended)

    def _on_ended(self, answer: wire.Reader) -> None:
        _, error, self.id, self.epoch = answer.i32(), answer.i16(), answer.i64(), answer.i16()
        if error:
            raise Failed(f"an EndTxn got the error {error}")
        self.took.append(self.clock.now - self.began)
        self.start()
