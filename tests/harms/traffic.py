"""A light and steady producer, group and transaction. All are librdkafka with its own timeouts."""
import collections
import itertools
import os
import statistics
import threading
import time
import types

from confluent_kafka import Consumer, KafkaException, Producer

import checker
from load import Load, Seen, check_history, read_all
from members import Watch
from millrace_cluster import SLOWER, until
from raw import groups

PARTITIONS, RATE = 6, 60
PLAIN, ATOMIC = "plain", "atomic"  # the topics
GROUP, TRANSACTION = 0, 1  # kinds of coordinators
PAUSE_S = 0.25  # between two commits
ABORT_EVERY = 5
DEBUG = os.environ.get("MILLRACE_CLIENT_DEBUG")  # librdkafka's `debug`, such as protocol,eos
LOGGING = {"debug": DEBUG} if DEBUG else {"log_level": 2}

Step = collections.namedtuple("Step", "partition begin_s end_s")


def coordinator(rig, asked, key, kind):
    with rig.connect(asked, timeout_s=5) as conn:
        found = groups.find_coordinator(conn, key, kind=kind)
    return found.node if found.error == 0 else None


def key_at(rig, node, kind):
    """Returns an id that this node coordinates."""
    keys = (f"id-{number}" for number in itertools.count())
    return until(lambda: coordinator(rig, node, key := next(keys), kind) == node and key)


def longest_gap(steps, begin_s, end_s):
    """Returns the longest time in which some partition made no step."""
    times = [[begin_s, *(s.end_s for s in steps if s.partition == p and begin_s < s.end_s < end_s),
              end_s] for p in range(PARTITIONS)]
    return max(b - a for of_one in times for a, b in zip(of_one, of_one[1:]))


class Writer(Load):
    text = "{:>1000}".format  # soon needs a new block of a full disk

    def __init__(self, bootstrap, topic=PLAIN):
        super().__init__(bootstrap, topic, PARTITIONS, RATE, Producer(
            {"bootstrap.servers": bootstrap, "enable.idempotence": True, **LOGGING}))

    @property
    def steps(self):
        return [Step(a.partition, a.sent_s, a.acked_s) for a in list(self.acks)]

    def p50_ms(self, begin_s, end_s):
        times = [s.end_s - s.begin_s for s in self.steps if begin_s <= s.begin_s < end_s]
        return 1000 * statistics.median(times or [float("inf")])


class Reader(threading.Thread):
    """The one member of a group. A step is the commit of a record that it has just received."""

    def __init__(self, bootstrap, key):
        super().__init__(name="group", daemon=True)
        self.key, self.steps, self.seen, self.committed, self.errors = key, [], [], {}, []
        self.stopping, self.lock = threading.Event(), threading.Lock()
        self.consumer = Consumer({"bootstrap.servers": bootstrap, "group.id": key, **LOGGING,
                                  "enable.auto.commit": False, "auto.offset.reset": "earliest"})
        self.watch = Watch(types.SimpleNamespace(
            bootstrap=bootstrap, name=key, stopping=self.stopping, lock=self.lock,
            acknowledged=self.committed))

    def run(self):
        self.watch.start()
        self.consumer.subscribe([PLAIN])
        fresh = {}  # by partition: when its newest uncommitted record was sent
        while not self.stopping.is_set():
            for m in self.consumer.consume(10000, PAUSE_S):
                if m.error():
                    self.errors.append(m.error().str())
                    continue
                self.seen.append(Seen(m.partition(), m.offset(), m.key().decode(), int(m.value())))
                fresh[m.partition()] = m.timestamp()[1] / 1000 - time.time() + time.monotonic()
            try:
                self._commit(fresh)
            except KafkaException as e:
                self.errors.append(str(e))

    def unconfirmed(self):
        """Returns the commits that a new member would not be told."""
        with self.lock:
            committed = dict(self.committed)
        told = self.watch.ask()
        return {p: offset for p, offset in committed.items() if told.get(p, -1) < offset}

    def _commit(self, fresh):
        for done in self.consumer.commit(asynchronous=False) if fresh else ():
            if done.error is None and done.partition in fresh:
                with self.lock:
                    self.committed[done.partition] = done.offset
                self.steps.append(Step(done.partition, fresh.pop(done.partition), time.monotonic()))


class Transactions(threading.Thread):
    """Each writes its number to all partitions. A step is a commit."""

    def __init__(self, bootstrap, key):
        super().__init__(name="transactions", daemon=True)
        self.key, self.steps, self.committed, self.errors = key, [], [], []
        self.stopping = threading.Event()
        self.producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": key,
                                  **LOGGING})

    def run(self):
        self._insist(self.producer.init_transactions)
        for number in itertools.count(1):
            try:
                self._one(number)
            except KafkaException as e:
                self.errors.append(str(e))
                self._insist(self.producer.abort_transaction)
            if self.stopping.wait(PAUSE_S):
                return

    def _one(self, number):
        begin_s = time.monotonic()
        self.producer.begin_transaction()
        for partition in range(PARTITIONS):
            self.producer.produce(ATOMIC, key="key", value=Writer.text(number), partition=partition)
        if number % ABORT_EVERY == 0:
            self.producer.flush()
            self._insist(self.producer.abort_transaction)
            return
        self._insist(self.producer.commit_transaction)
        self.committed.append(number)
        self.steps += [Step(p, begin_s, time.monotonic()) for p in range(PARTITIONS)]

    @staticmethod
    def _insist(call):
        while True:
            try:
                return call()
            except KafkaException as e:
                if not e.args[0].retriable():
                    raise


class Traffic:
    def __init__(self, rig, node):
        """`node` coordinates the group and the transactions."""
        self.bootstrap = rig.bootstrap()
        for topic in (PLAIN, ATOMIC):
            rig.create_topic(topic, PARTITIONS)
        self.writer = Writer(self.bootstrap)
        self.reader = Reader(self.bootstrap, key_at(rig, node, GROUP))
        self.atomic = Transactions(self.bootstrap, key_at(rig, node, TRANSACTION))
        self.clients = {"producer": self.writer, "group": self.reader, "transaction": self.atomic}
        for client in self.clients.values():
            client.start()
        begin_s = time.monotonic()
        until(lambda: not self.stuck(begin_s), 60, "the first step of each client")

    def stuck(self, since_s):
        """Returns {client: the partitions that finished nothing that began after `since_s`}."""
        return {name: missing for name, client in self.clients.items()
                if (missing := set(range(PARTITIONS)) -
                    {s.partition for s in client.steps if s.begin_s > since_s})}

    def gaps(self, begin_s, end_s):
        return {name: longest_gap(c.steps, begin_s, end_s) for name, c in self.clients.items()}

    def finish(self):
        """Ends the clients, and checks what they were told against what is stored."""
        self.atomic.stopping.set()
        self.writer.finish()
        assert len(self.writer.acks) == self.writer.sent, f"refused: {self.writer.failures[:3]}"
        records = read_all(self.bootstrap, PLAIN, PARTITIONS)
        check_history(self.writer.acks, records)
        self._finish_group(records)
        self.atomic.join(60 * SLOWER)
        assert not self.atomic.is_alive(), "the last transaction does not end"
        records = read_all(self.bootstrap, ATOMIC, PARTITIONS, isolation_level="read_committed")
        for partition in range(PARTITIONS):
            found = [r.number for r in records if r.partition == partition]
            assert found == self.atomic.committed, \
                f"{ATOMIC}-{partition} has {found}, but committed were {self.atomic.committed}"

    def _finish_group(self, records):
        reader, ends = self.reader, {r.partition: r.offset + 1 for r in records}
        until(lambda: reader.watch.ask() == ends, 60, "the group's commits up to the end")
        reader.stopping.set()
        assert not reader.watch.wrong, f"committed offsets went back: {reader.watch.wrong[:5]}"
        wrong = checker.all_still_there(reader.seen, records)
        assert not wrong, wrong[:5]
        assert set(reader.seen) == set(records), "the group skipped records"
