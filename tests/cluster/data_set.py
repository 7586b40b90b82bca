"""A little of everything that a cluster stores, and the check that all of it is still there."""
import collections
import contextlib
import struct

from confluent_kafka import Producer

from load import read_messages
from millrace_cluster import until
from raw import api, groups
from raw.records import batch, batches, now_ms

PARTITIONS, GROUP = 3, "readers"
EVENTS, LATEST = "events", "latest"  # with transactions; compacted
TRANSACTIONAL, CONTROL = 0x10, 0x20
SEGMENT_MS = 120_000  # segments roll by the records' timestamps
FETCH_BYTES = 700  # so that fetches begin all over the indexes
TOPIC = {"min_insync_replicas": "2", "segment_ms": str(SEGMENT_MS), "index_interval_bytes": "256"}


class DataSet:
    """Writes to the cluster, and remembers what was acknowledged."""

    def __init__(self, cluster):
        self.cluster, self.time_ms, self.count = cluster, now_ms(), 0
        self.records = collections.defaultdict(dict)  # (topic, partition): {offset: (key, value)}
        self.aborted = set()  # values
        self.last = {}  # (topic, partition): (sequence of the next batch, last batch, its offset)
        self.offsets, self.topics = {}, {}
        self.create(EVENTS, PARTITIONS)
        self.create(LATEST, PARTITIONS, cleanup_policy="compact", min_cleanable_dirty_ratio="0.01")
        with cluster.connect(1) as conn:
            self.producer_id = api.init_producer_id(conn).id

    def create(self, topic, partitions=1, **configs):
        self.cluster.create_topic(topic, partitions, **TOPIC, **configs)
        self.topics[topic] = self.cluster.metadata(1, [topic], 12).topics[0].id
        for partition in range(partitions):
            self.records[topic, partition] = {}

    def delete(self, topic):
        with self.cluster.connect(1) as conn:
            api.delete_topics(conn, [topic])
        del self.topics[topic]
        self.records = {where: r for where, r in self.records.items() if where[0] != topic}

    # ---- writing

    def roll(self):
        """The next records begin new segments."""
        self.time_ms += 2 * SEGMENT_MS

    def write(self):
        for topic, partition in self.records:
            for number in range(5):
                keys = [f"key-{number}".encode(), f"once-{self.count}".encode()]
                gone = topic == LATEST and self.count % 7 == 0
                self._append(topic, partition, keys, [None if gone else self._value(),
                                                      self._value()])
        self._transact()
        for partition in [*range(PARTITIONS)] * 4:
            self.count += 1
            until(lambda p=partition: self._commit(p, self.count), what="a committed offset")
            self.offsets[partition] = self.count

    def _value(self):
        self.count += 1
        return f"value {self.count:030}".encode()

    def _produce(self, topic, partition, data):
        """Returns the offset. The producer is idempotent, so the batch may be sent again."""
        def attempt():
            with self.cluster.connect(self.cluster.leader(topic, partition)) as conn:
                done = api.produce(conn, topic, data, partition=partition)
            return done.error == 0 and done
        return until(attempt, what=f"an acknowledgement from {topic}-{partition}").base_offset

    def _batch(self, sequence, keys, values):
        return batch(values, keys=keys, timestamps=[self.time_ms] * len(keys),
                     producer=(self.producer_id, 0, sequence))

    def _append(self, topic, partition, keys, values):
        sequence = self.last.get((topic, partition), [0])[0]
        data = self._batch(sequence, keys, values)
        offset = self._produce(topic, partition, data)
        self.records[topic, partition].update(enumerate(zip(keys, values), offset))
        self.last[topic, partition] = sequence + len(keys), data, offset

    def _transact(self):
        def done(error, m):
            assert error is None, error
            self.records[EVENTS, m.partition()][m.offset()] = m.key(), m.value()
        producer = Producer({"bootstrap.servers": self.cluster.bootstrap(), "log_level": 2,
                             "transactional.id": "writer", "retry.backoff.ms": 10})
        producer.list_topics(EVENTS, 30)
        producer.init_transactions(30)
        for commit in False, True:
            values = [self._value() for _ in range(2 * PARTITIONS)]
            producer.begin_transaction()
            for number, value in enumerate(values):
                producer.produce(EVENTS, value, b"key", number % PARTITIONS, done, self.time_ms)
            assert producer.flush(30) == 0
            if commit:
                producer.commit_transaction(30)
            else:
                producer.abort_transaction(30)
                self.aborted.update(values)

    def _commit(self, partition, offset):
        with self.cluster.connect(self.cluster.coordinator(GROUP)) as conn:
            return groups.offset_commit(conn, GROUP, EVENTS, offset, partition=partition) == 0

    def is_compacted(self, node):
        folders = [self.cluster.data(node) / f"{LATEST}-{p}" for p in range(PARTITIONS)]
        return all(batches(min(folder.glob("*.log")).read_bytes())[0].count == 1
                   for folder in folders)

    # ---- reading

    def check_leaders(self):
        """Each partition has a leader, which has every record."""
        for where in self.records:
            self._compare(where, "the leader", *self._read(where, None))

    def check_replicas(self):
        for node in self.cluster.ids():
            for where in self.records:
                self._compare(where, f"node {node}", *self._read(where, node))

    def _fetch(self, stack, conns, where, node, offset):
        node = node or self.cluster.leader(*where)
        if node not in conns:
            conns[node] = stack.enter_context(self.cluster.connect(node))
        found = api.fetch(conns[node], [(*where, offset)], 11, isolation=1,
                          partition_max_bytes=FETCH_BYTES).partitions[0]
        return found.error == 0 and batches(found.records) and found

    def _read(self, where, node):
        """Returns all records, and the values that read_committed drops. An error may pass, and so
        may a late high watermark. Wrong data may not."""
        found, dropped, offset, conns = {}, set(), 0, {}
        with contextlib.ExitStack() as stack:
            while offset <= max(self.records[where]):
                answer = until(lambda: self._fetch(stack, conns, where, node, offset),
                               what=f"offset {offset} of {where} from {node or 'the leader'}")
                begin, aborted = offset, set(answer.aborted or ())
                for b in batches(answer.records):
                    assert b.crc_is_right, f"node {node} served a damaged batch of {where}"
                    offset = b.base_offset + b.last_offset_delta + 1
                    own = {a for a in aborted if a[0] == b.producer_id and a[1] <= b.base_offset}
                    records = {at: (key, value) for at, key, value, _ in b.records()}
                    if b.attributes & CONTROL:
                        if any(struct.unpack(">hh", k)[1] == 0 for k, _ in records.values()):
                            aborted -= own
                        continue
                    found.update(records)
                    if own and b.attributes & TRANSACTIONAL:
                        dropped.update(value for _, value in records.values())
                assert offset > begin, f"node {node} answered {where} at {begin} with older records"
        return found, dropped

    def _compare(self, where, who, found, dropped):
        wanted = self.records[where]
        newest = {key: offset for offset, (key, _) in sorted(wanted.items())}
        needed = newest.values() if where[0] == LATEST else wanted
        lost = sorted(set(needed) - set(found))
        assert not lost, f"{who} lacks {len(lost)} records of {where}, from offset {lost[0]}"
        other = [offset for offset, record in found.items() if wanted.get(offset) != record]
        assert not other, f"{who} has other records of {where} at {other[:5]}"
        aborted = {value for _, value in wanted.values()} & self.aborted
        assert dropped == aborted, f"{who} is wrong about aborted {where}: {dropped ^ aborted}"

    def check_consumer(self):
        read = read_messages(self.cluster.bootstrap(), EVENTS, PARTITIONS, 20,
                             isolation_level="read_committed", fetch_wait_max_ms=10)
        wanted = [(p, offset, value) for p in range(PARTITIONS)
                  for offset, (_, value) in self.records[EVENTS, p].items()
                  if value not in self.aborted]
        assert sorted((m.partition(), m.offset(), m.value()) for m in read) == sorted(wanted), \
            f"a consumer with read_committed got {len(read)} of {len(wanted)} records"

    def check_metadata(self):
        def committed():
            with self.cluster.connect(self.cluster.coordinator(GROUP)) as conn:
                found = groups.fetch_committed(conn, GROUP, {EVENTS: range(PARTITIONS)})
            return found.error == 0 and found.offsets
        found = {p: a.offset for (_, p), a in until(committed, what="the offsets").items()}
        assert found == self.offsets, f"the group's offsets are {found}, not {self.offsets}"
        for node in self.cluster.live():
            topics = {t.name: t.id for t in self.cluster.metadata(node, None, 12).topics
                      if not t.internal}
            assert topics == self.topics, f"node {node} knows {topics}, not {self.topics}"

    def check_writing(self):
        """The last batch is known as a duplicate, and a new one follows all others."""
        for where, records in self.records.items():
            sequence, data, offset = self.last[where]
            again = self._produce(*where, data)
            assert again == offset, f"a repeated batch of {where} got offset {again}, not {offset}"
            new = self._produce(*where, self._batch(sequence, [b"new"], [b"new"]))
            assert new > max(records), f"a new record of {where} got the used offset {new}"
