"""Offset commits and transactions. Each client appends the seconds that they took to `took`."""
import collections
import itertools
import random
import time

from raw import api, groups, records, wire
from traffic import Topic
from waiting import until

COMMIT_GAP_S = 0.002
GROUP, TRANSACTION = 0, 1  # kinds of coordinators


class Committer:
    """Commits offsets at a steady rate for a group of this node, without waiting for answers."""

    def __init__(self, topic: Topic, node: int, took: list[float]) -> None:
        self.topic, self.took, self.random = topic, took, random.Random(node)
        self.group, self.conn = topic.rig.key_at(node, GROUP), topic.rig.connect(node)
        self.sent_at = collections.deque[float]()

    def run(self) -> None:
        self.topic.rig.in_thread(self._receive)
        for offset in itertools.count(1):
            self.sent_at.append(time.monotonic())
            self.conn.send(wire.OFFSET_COMMIT, 2,
                           groups.offset_commit_body(self.group, self.topic.name, offset))
            time.sleep(COMMIT_GAP_S * self.random.uniform(0.5, 1.5))

    def _receive(self) -> None:
        while True:
            error = int.from_bytes(self.conn.receive_frame()[-2:], "big", signed=True)
            assert not error, f"an OffsetCommit got the error {error}"
            self.took.append(time.monotonic() - self.sent_at.popleft())


class Transactor:
    """Runs one transaction after another. Each has one record, and uses transactions version 2."""

    def __init__(self, topic: Topic, coordinator: int, took: list[float]) -> None:
        rig = topic.rig
        self.topic, self.took, self.name = topic, took, rig.key_at(coordinator, TRANSACTION)
        self.leader, self.coordinator = rig.connect(topic.leaders[0]), rig.connect(coordinator)
        self.id, self.epoch = until(self._init, what="a producer id")

    def _init(self) -> tuple[int, int] | None:
        answer = api.init_producer_id(self.coordinator, txn=self.name)
        return None if answer.error else (answer.id, answer.epoch)

    def run(self) -> None:
        while True:
            began = time.monotonic()
            self._produce()
            self._end()
            self.took.append(time.monotonic() - began)

    def _produce(self) -> None:
        data = records.batch([b"x"], attributes=records.TRANSACTIONAL,
                             producer=(self.id, self.epoch, 0))
        body = api.produce_body(self.topic.name, data, 12, txn=self.name)
        error = api.read_produce(self.leader.call(wire.PRODUCE, 12, body), 12).error
        assert not error, f"a Produce in a transaction got the error {error}"

    def _end(self) -> None:
        body = wire.Writer(True).string(self.name).i64(self.id).i16(self.epoch).i8(1).tags().done()
        answer = self.coordinator.call(wire.END_TXN, 5, body)
        _, error, self.id, self.epoch = answer.i32(), answer.i16(), answer.i64(), answer.i16()
        assert not error, f"an EndTxn got the error {error}"
