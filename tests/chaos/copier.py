"""Exactly-once: members of a group copy their records to another topic, in transactions that
include the group's offsets. Some transactions are aborted on purpose. Some producers are replaced
in the middle of a transaction and then try to commit it.

librdkafka may hang in send_offsets_to_transaction() after the group coordinator has gone away. A
copier that is stuck for long is replaced by one with the same transactional id.

The group begins with offsets. So every reset is a finding, and so is an offset that the broker
itself no longer shows (Watch)."""
import collections
import contextlib
import random
import threading
import time
import types

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

from members import CLASSIC, MODERN, Watch, stands_still
from millrace_cluster import SLOWER, until
from workloads import PARTITIONS

TRANSACTION_S = 0.2  # how long records are collected for one transaction
TIMEOUT_MS = 10000
STUCK_S = 15
ABORTED, REPLACED = 0.1, 0.05


class Copier(threading.Thread):
    def __init__(self, copy, number):
        super().__init__(name=f"copier-{number}", daemon=True)
        self.copy, self.id = copy, f"{copy.target}-{number}"
        self.random = random.Random(f"{copy.seed}-{number}")
        self.producer, self.disturbed, self.told = None, False, collections.Counter()
        self.number, self.moved_s = number, time.monotonic()
        self.next = {}  # by partition: the offset that should come next, since the assignment
        self.done = {}  # by partition: the last offset that this copier has committed
        self.consumer = Consumer({
            **copy.common, "group.id": copy.group, "enable.auto.commit": False,
            "auto.offset.reset": "error", "max.poll.interval.ms": 10000 * SLOWER,
            "isolation.level": "read_committed",
            **(MODERN if copy.modern else CLASSIC)})

    def _subscribe(self):
        self.consumer.subscribe([self.copy.source], on_revoke=self._on_revoke,
                                on_assign=lambda _, given: self._step("got", given))

    def _step(self, what, partitions=()):
        where = (f"{p.partition}/{p.offset}" if p.offset >= 0 else str(p.partition)
                 for p in partitions)
        self.copy.steps.append(" ".join((f"{time.time() % 1000:.2f}", self.id, what, *where)))

    def run(self):
        self._subscribe()
        # A copier that has been replaced exits. Otherwise the two would fence each other for ever.
        while not self.copy.stopping.is_set() and self.copy.members[self.number] is self:
            self.moved_s = time.monotonic()
            try:
                if self.producer is None:
                    self.producer = self._producer()
                self._transaction()
            except KafkaException as failed:
                self._recover(failed.args[0])
        self.consumer.close()

    def _on_revoke(self, _consumer, partitions):
        self.disturbed = True
        self._step("lost", partitions)
        for p in partitions:
            self.next.pop(p.partition, None)

    def _note(self, message):
        partition, offset = message.partition(), message.offset()
        if offset != self.next.get(partition):
            self._step(f"begins at {partition}/{offset}")
        self.next[partition] = offset + 1

    def _note_error(self, error):
        self.told[str(error)] += 1
        reset = error.code() == KafkaError._AUTO_OFFSET_RESET
        if reset:
            self.copy.wrong.append(f"{self.id} lost its position: {error}")
        if reset or stands_still(error):
            self._step(f"subscribes again after {error.name()}")
            self.consumer.unsubscribe()
            self._subscribe()

    def _producer(self):
        made = Producer({**self.copy.common, "transactional.id": self.id,
                         "transaction.timeout.ms": TIMEOUT_MS})
        while True:
            try:
                made.init_transactions(10)
                return made
            except KafkaException as failed:
                if not failed.args[0].retriable() or self.copy.stopping.is_set():
                    raise

    def _transaction(self):
        messages, end, self.disturbed = [], time.monotonic() + TRANSACTION_S, False
        while time.monotonic() < end:
            for m in self.consumer.consume(100, 0.05):
                if m.error() is None:
                    self._note(m)
                    messages.append(m)
                else:
                    self._note_error(m.error())
        if self.disturbed:  # the new owner of the partitions starts at the committed offsets
            self._rewind()
            return
        if not messages:
            return
        self.producer.begin_transaction()
        for m in messages:
            self.producer.produce(self.copy.target, m.value(), m.key(), partition=m.partition())
        offsets = [p for p in self.consumer.position(self.consumer.assignment()) if p.offset >= 0]
        self._step(f"sends {len(messages)} records, up to", offsets)
        self.producer.send_offsets_to_transaction(offsets, self.consumer.consumer_group_metadata(),
                                                  10)
        if self.random.random() < REPLACED:
            self._replace()
        elif self.random.random() < ABORTED:
            self.producer.abort_transaction(10)
            self.copy.aborted += 1
            self._rewind()
        else:
            self._commit()
            self.done.update((p.partition, p.offset) for p in offsets)

    def _commit(self):
        while True:
            try:
                self.producer.commit_transaction(10)
                self.copy.committed += 1
                self._step("committed")
                return
            except KafkaException as failed:
                if not failed.args[0].retriable() or self.copy.stopping.is_set():
                    raise

    def _replace(self):
        """Replaces the producer. The old one must be fenced when it tries to commit."""
        former, self.producer = self.producer, None
        former.flush(5)
        self.producer = self._producer()
        try:
            former.commit_transaction(10)
            self.copy.wrong.append(f"{self.id} committed after its successor had begun")
        except KafkaException:
            self.copy.fenced += 1
        self._rewind()

    def _recover(self, error):
        self.copy.failures.append(str(error))
        if error.txn_requires_abort():
            try:
                self.producer.abort_transaction(10)
            except KafkaException:
                self.producer = None
        else:  # a new producer resolves the transaction
            self.producer = None
        self._rewind()

    def _rewind(self):
        """Seeks all assigned partitions back to their committed offsets."""
        while not self.copy.stopping.is_set():
            try:
                mine = self.consumer.assignment()
                committed = self.consumer.committed(mine, 5) if mine else ()
                self._step("goes back to", committed)
                for p in committed:
                    if p.error is not None:  # an open transaction holds the offset; do not use 0
                        raise KafkaException(p.error)
                    self._seek(p)
                return
            except KafkaException:
                time.sleep(0.05)

    def _seek(self, committed):
        partition, done = committed.partition, self.done.get(committed.partition, 0)
        if committed.offset < done:
            self.copy.wrong.append(f"{self.id} committed {partition}/{done}, and the broker later "
                                   f"said {committed.offset}")
        try:
            self.consumer.seek(committed)
        except KafkaException as failed:
            if failed.args[0].code() != KafkaError._STATE:  # not being read, so not ahead
                raise
        self.next[partition] = committed.offset


class Copy(threading.Thread):
    def __init__(self, bootstrap, source, target, seed, members=2, modern=False):
        """If `modern`, the group uses the consumer protocol (KIP-848)."""
        super().__init__(name="copy", daemon=True)
        self.source, self.target, self.seed, self.modern = source, target, seed, modern
        self.group = f"copiers-{source}"
        self.common = {"bootstrap.servers": bootstrap, "log_level": 0, "socket.timeout.ms": 3000,
                       "reconnect.backoff.ms": 20, "reconnect.backoff.max.ms": 200,
                       "topic.metadata.refresh.interval.ms": 1000}
        self.committed = self.aborted = self.fenced = self.stuck = 0
        self.wrong, self.failures, self.steps = [], [], []
        self.stopping = threading.Event()
        self._commit_beginning()
        self.watch = Watch(types.SimpleNamespace(
            name=self.group, bootstrap=bootstrap, stopping=self.stopping, lock=threading.Lock(),
            acknowledged={}), {source: list(range(PARTITIONS))})
        self.members = [Copier(self, n) for n in range(members)]

    def _commit_beginning(self):
        first = Consumer({**self.common, "group.id": self.group})
        offsets = [TopicPartition(self.source, p, 0) for p in range(PARTITIONS)]

        def commit():
            with contextlib.suppress(KafkaException):
                return not any(p.error for p in first.commit(offsets=offsets, asynchronous=False))
            return False
        until(commit, what="the copiers' first offsets")
        first.close()

    def run(self):
        self.watch.start()
        for member in self.members:
            member.start()
        while not self.stopping.wait(1):
            for i, member in enumerate(self.members):
                if time.monotonic() - member.moved_s > STUCK_S:
                    self.stuck += 1
                    self.members[i] = Copier(self, member.number)
                    self.members[i].start()
        for member in self.members:
            member.join(STUCK_S)
        self.wrong += [f"the copiers' offsets went back: {w}" for w in self.watch.wrong]

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        self.join()
