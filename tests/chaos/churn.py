"""Creates, grows, deletes and recreates topics under the same names while nodes fail.

One client makes one change at a time, so it knows the expected state. Acknowledged changes must
last. A deleted topic must not return, and its records must not appear in the next topic with its
name. Records are written and read by topic id.

An unanswered request may still be pending in a paused node, and it may identify the topic by name
only. A name that such a request could still affect is not reused.
"""
import collections
import random
import threading
import time
import uuid

import checker
from millrace_cluster import until
from raw import admin, api
from raw.records import batch, batches
from raw.wire import Closed

NAMES, PARTITIONS_MAX = 5, 6
TIMED_OUT, NOT_AVAILABLE, EXISTS, INVALID_PARTITIONS, UNKNOWN_ID = 7, 8, 36, 37, 100
NOBODY = uuid.UUID(int=0)
# Errors that mean that brokers or the controller are unavailable. The request had no effect.
LATER = {5, 6, NOT_AVAILABLE, 13, 38, 41, 56}


class Topic:
    """One topic, from its creation to its deletion."""

    def __init__(self, name, partitions):
        self.name, self.partitions, self.id = name, partitions, None
        self.sent, self.acks = 0, {}  # (partition, offset): value
        self.sure = True  # no request with this name can still be pending


class Churn(threading.Thread):
    def __init__(self, cluster, seed):
        super().__init__(name="churn", daemon=True)
        self.cluster, self.random = cluster, random.Random(f"churn {seed}")
        self.topics = {f"churn-{i}": None for i in range(NAMES)}
        self.names, self.former = NAMES, set()  # `former`: ids of deleted topics
        self.wrong, self.told, self.done = [], collections.Counter(), collections.Counter()
        self.stopping = threading.Event()

    def run(self):
        try:
            while not self.stopping.wait(self.random.uniform(0, 0.2)):
                self._step(self.random.choice(list(self.topics)))
        except AssertionError as late:
            self.wrong.append(str(late))

    def _step(self, name):
        topic = self.topics[name]
        if topic is None:
            self._make(name)
            return
        what = self.random.choices((self._write, self._read, self._grow, self._drop),
                                   (6, 4, 1, 2))[0]
        what(topic)

    # ---- changes

    def _settle(self, what, ask, already):
        """Retries until the response is definite. `already` is the error that a retry gets if an
        earlier attempt succeeded but its response was lost. Returns True if none was lost."""
        verb, sure = what.split()[0], True
        while True:
            error = self._ask_anybody(ask)
            if error == already and sure:
                self.wrong.append(f"{what}: {error}, and nobody had asked for it before")
            if error in (0, already):
                self.done[verb] += 1
                return sure
            self.told[f"{verb}: {error}"] += 1
            if error not in LATER and error != TIMED_OUT:
                self.wrong.append(f"{what}: {error}")
            sure = sure and error != TIMED_OUT
            time.sleep(0.1)

    def _ask_anybody(self, ask):
        try:
            conn = self.cluster.connect(self.random.choice(self.cluster.ids()), timeout_s=2)
        except OSError:
            return NOT_AVAILABLE
        with conn:
            try:
                return ask(conn)
            except (OSError, Closed):
                return TIMED_OUT

    def _make(self, name):
        topic = Topic(name, self.random.randint(1, PARTITIONS_MAX - 2))
        spec = api.topic_spec(name, topic.partitions, 3, configs={"min.insync.replicas": "2"})

        def ask(conn):
            answer = api.create_topics(conn, [spec], 7, timeout_ms=5000)[name]
            topic.id = answer.id
            return answer.error
        topic.sure = self._settle(f"create {name}", ask, EXISTS)
        if topic.id in (None, NOBODY):
            topic.id = until(lambda: self._id_of(name), 60, f"the id of {name}")
        self.topics[name] = topic

    def _id_of(self, name):
        """Returns the id of the current topic with this name, never that of a deleted one."""
        node = self.random.choice(self.cluster.ids())
        found = self.cluster.metadata(node, [name], 12).topics[0]
        return found.id if found.error in (0, 5) and found.id not in self.former else None

    def _grow(self, topic):
        if topic.partitions == PARTITIONS_MAX:
            return
        count = topic.partitions + 1
        topic.sure &= self._settle(
            f"grow {topic.name}",
            lambda conn: admin.create_partitions(conn, topic.name, count, 5000), INVALID_PARTITIONS)
        topic.partitions = count

    def _drop(self, topic):
        self._settle(f"delete {topic.name}",
                     lambda conn: admin.delete_topic(conn, topic.id, 5000), UNKNOWN_ID)
        self.former.add(topic.id)
        self.topics[topic.name] = None
        if not topic.sure:
            del self.topics[topic.name]
            self.topics[f"churn-{self.names}"] = None
            self.names += 1

    # ---- records

    def _ask_leader(self, topic, partition, ask):
        """Returns None if there is no leader or it does not respond."""
        try:
            node = self.random.choice(self.cluster.ids())
            found = self.cluster.metadata(node, [topic.id], 12).topics[0].partitions
            if partition in found and found[partition].leader >= 0:
                with self.cluster.connect(found[partition].leader, timeout_s=2) as conn:
                    return ask(conn)
        except (OSError, Closed):
            pass
        return None

    def _write(self, topic):
        partition = self.random.randrange(topic.partitions)
        value = f"{topic.id} {topic.sent}"
        topic.sent += 1
        done = self._ask_leader(topic, partition, lambda conn: api.produce(
            conn, topic.id, batch([value.encode()]), 13, partition=partition, timeout_ms=1500))
        if done is not None and done.error == 0:
            topic.acks[(partition, done.base_offset)] = value
            self.done["write"] += 1

    def _read(self, topic):
        """The read may be incomplete: a new leader learns its high watermark with a delay."""
        partition = self.random.randrange(topic.partitions)
        found = self._records(topic, partition)
        if found is not None:
            self.done["read"] += 1
            self.wrong += checker.of_this_topic(topic, partition, found)

    def _records(self, topic, partition):
        """Returns {offset: value}, or None if a request failed."""
        found, end = {}, 0
        while True:
            done = self._ask_leader(topic, partition, lambda conn, at=end: api.fetch(
                conn, [(topic.id, partition, at)], 13).partitions[0])
            if done is None or done.error:
                return None
            if not done.records:
                return found
            for b in batches(done.records):
                found.update((offset, value.decode()) for offset, _, value, _ in b.records())
                end = b.base_offset + b.last_offset_delta + 1

    # ---- the end

    def finish(self):
        """Call after recovery. Waits for the last change and for all nodes to report the same
        topics. Returns the findings."""
        self.stopping.set()
        self.join(60)
        if self.is_alive():
            return [f"churn: a change had no answer for a minute, {dict(self.told)}"]
        until(lambda: not self._misinformed(), 20, "the same topics on all nodes")
        for topic in filter(None, self.topics.values()):
            for partition in range(topic.partitions):
                self._check_whole(topic, partition)
        return [f"churn: {w}" for w in self.wrong]

    def _misinformed(self):
        """Returns the nodes whose metadata differs from what was acknowledged."""
        wanted = {name: t and (t.id, t.partitions) for name, t in self.topics.items()}
        return [node for node in self.cluster.ids() if wanted != {**dict.fromkeys(wanted), **{
            t.name: (t.id, len(t.partitions)) for t in self.cluster.metadata(node, None, 12).topics
            if t.name in wanted}}]

    def _check_whole(self, topic, partition):
        last = max((o for p, o in topic.acks if p == partition), default=-1)

        def look():
            found = self._records(topic, partition)
            return found is not None and max(found, default=-1) >= last and [found]
        records = until(look, 30, f"all records of {topic.name}-{partition}")[0]
        self.wrong += checker.of_this_topic(topic, partition, records, whole=True)
