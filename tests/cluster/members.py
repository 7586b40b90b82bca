"""A consumer group that records what it received and committed, and a watcher of its offsets."""
import collections
import threading
import time

from confluent_kafka import Consumer, KafkaException

from load import Seen
from millrace_cluster import SLOWER, until
from raw import groups
from raw.wire import Closed, Connection

COMMIT_EVERY_S = 0.2
END_S = 200  # longer than three tries of a request, with socket.timeout.ms each
CLASSIC = {"session.timeout.ms": 6000 * SLOWER, "heartbeat.interval.ms": 500}
# KIP-848: the broker sets the timeouts. In some states, librdkafka starts the backoff of its next
# heartbeat anew at every commit or poll. If failed heartbeats have made the backoff longer than the
# time between those, it never sends one again, and never learns that it was removed.
MODERN = {"group.protocol": "consumer", "retry.backoff.ms": 20, "retry.backoff.max.ms": 20}
MOVED = (14, 15, 16)  # coordinator is loading, not available, or another node


def stands_still(error):
    """If the coordinator moves while librdkafka fetches committed offsets, it does not retry, and
    never fetches those partitions. Subscribing again works around this."""
    return "Failed to fetch committed offsets" in error.str()


class Member(threading.Thread):
    """One consumer: polls, and commits what it has seen."""

    def __init__(self, group):
        super().__init__(name="member", daemon=True)
        self.group = group
        self.consumer = Consumer({
            "bootstrap.servers": group.bootstrap, "group.id": group.name,
            "enable.auto.commit": False, "auto.offset.reset": "earliest",
            **(MODERN if group.modern else CLASSIC),
            "reconnect.backoff.ms": 20, "reconnect.backoff.max.ms": 200,
            "topic.metadata.refresh.interval.ms": 1000, "check.crcs": True, "log_level": 2})
        self.positions, self.since, self.told = {}, {}, collections.Counter()

    def _subscribe(self):
        self.consumer.subscribe([self.group.topic], on_assign=self._on_assign,
                                on_revoke=self._on_revoke, on_lost=self._on_lost)

    def run(self):
        self._subscribe()
        committed_s = time.monotonic()
        while not self.group.stopping.is_set():
            for message in self.consumer.consume(500, 0.05):
                if message.error() is None:
                    self._take(message)
                else:
                    self.told[str(message.error())] += 1
                    if stands_still(message.error()):
                        self.consumer.unsubscribe()
                        self._subscribe()
            if time.monotonic() - committed_s >= COMMIT_EVERY_S:
                self._commit()
                committed_s = time.monotonic()
        self._commit()
        self._gone(list(self.since))
        self.consumer.close()

    def _on_assign(self, _consumer, partitions):
        self.since.update({p.partition: time.monotonic() for p in partitions})

    def _on_revoke(self, _consumer, partitions):
        self._commit()
        self._on_lost(_consumer, partitions)

    def _on_lost(self, _consumer, partitions):
        self._gone([p.partition for p in partitions])
        self.positions.clear()

    def _gone(self, partitions):
        self.group.owned += [(p, id(self), self.since.pop(p), time.monotonic())
                             for p in partitions if p in self.since]

    def _take(self, message):
        self.group.seen.append(Seen(message.partition(), message.offset(),
                                    message.key().decode(), int(message.value())))
        self.positions[message.partition()] = message.offset() + 1

    def _commit(self):
        """Only acknowledged commits are recorded. A failed one may or may not take effect."""
        if not self.positions:
            return
        try:
            for done in self.consumer.commit(asynchronous=False):
                if done.error is None:
                    self.group.commit_acknowledged(done.partition, done.offset)
        except KafkaException as failed:
            self.group.failures.append(str(failed))


class Watch(threading.Thread):
    """Polls the committed offsets. None may go back, or be lower than a commit that was
    acknowledged before the request."""

    def __init__(self, group, topics=None):
        """All partitions in `topics` must have an offset."""
        super().__init__(name="watch", daemon=True)
        self.group, self.topics = group, topics
        self.answers, self.wrong = 0, []

    def run(self):
        highest = collections.Counter()
        while not self.group.stopping.wait(0.05):
            with self.group.lock:
                for partition, offset in self.group.acknowledged.items():
                    highest[partition] = max(highest[partition], offset)
            for partition, offset in self.ask().items():
                if offset < highest[partition]:
                    self.wrong.append(f"{partition}: {offset} after {highest[partition]}")
                highest[partition] = max(highest[partition], offset)

    def ask(self):
        """Returns {partition: offset}, or {} if no coordinator answers now."""
        try:
            with self._coordinator() as conn:
                found = groups.offset_fetch(conn, self.group.name, self.topics)
        except (OSError, Closed, TypeError):  # TypeError: an error in place of the topics
            return {}
        if any(p.error for p in found.values()):
            return {}
        self.answers += 1
        return {partition: p.offset for (_, partition), p in found.items()}

    def _coordinator(self):
        for address in self.group.bootstrap.split(","):
            try:
                with Connection(address, timeout_s=1) as conn:
                    found = groups.find_coordinator(conn, self.group.name)
                if found.error == 0:
                    return Connection(found.address, timeout_s=1)
            except (OSError, Closed):
                continue
        raise Closed()


class Group:
    def __init__(self, bootstrap, topic, name, members=2, modern=False):
        """If `modern`, the group uses the consumer protocol (KIP-848)."""
        self.bootstrap, self.topic, self.name, self.modern = bootstrap, topic, name, modern
        self.seen, self.failures, self.acknowledged = [], [], {}
        self.owned = []  # (partition, member, from, until)
        self.lock = threading.Lock()
        self.stopping = threading.Event()
        self.members = [Member(self) for _ in range(members)]
        self.watch = Watch(self)

    def commit_acknowledged(self, partition, offset):
        with self.lock:
            self.acknowledged[partition] = max(offset, self.acknowledged.get(partition, 0))

    def __enter__(self):
        for thread in (*self.members, self.watch):
            thread.start()
        return self

    def __exit__(self, *_):
        """After all nodes were down, librdkafka may never connect again, and a commit then blocks
        for good. The test fails instead of waiting with it."""
        self.stopping.set()
        for thread in (*self.members, self.watch):
            thread.join(END_S * SLOWER)
            assert not thread.is_alive(), f"a {thread.name} of group {self.name} does not end"

    def await_records_after(self, moment_s, load, timeout_s=60):
        """Waits until the group has received, from each partition, a record sent after
        `moment_s`."""
        load.await_acks(moment_s)
        wanted = {}
        for ack in list(load.acks):
            if ack.sent_s > moment_s and ack.offset is not None:
                wanted.setdefault(ack.partition, ack.offset)

        def given():
            highest = {}
            for record in list(self.seen):
                highest[record.partition] = max(record.offset, highest.get(record.partition, -1))
            return all(highest.get(p, -1) >= offset for p, offset in wanted.items())
        until(given, timeout_s, "a record of each partition for the group")

    def await_all(self, load, timeout_s=60):
        """Waits until the committed offsets are past each partition's last acknowledged record."""
        last = {}
        for a in load.acks:
            last[a.partition] = max(a.offset or 0, last.get(a.partition, 0))
        try:
            until(lambda: all(self.acknowledged.get(p, 0) > offset for p, offset in last.items()),
                  timeout_s, "commits up to the end")
        except AssertionError as late:
            raise AssertionError(f"{late}: {last} wanted, {self.acknowledged} acknowledged, "
                                 f"{self.watch.ask()} committed, {self.failures[-3:]}; members "
                                 f"{[(m.positions, dict(m.told)) for m in self.members]}") from late

    def check(self, load):
        """Checks that no offset went back and that the group received every acknowledged record."""
        assert not self.watch.wrong, f"committed offsets went back: {self.watch.wrong[:5]}"
        given = {(r.key, r.number) for r in self.seen}
        missed = [a for a in load.acks if (a.key, a.number) not in given]
        assert not missed, f"{len(missed)} records never came to the group: {missed[:5]}"
