"""A load generator that records what it sent and each acknowledgement, and checks of the result."""
import collections
import threading
import time

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer, TopicPartition

from millrace_cluster import SLOWER, until

Ack = collections.namedtuple("Ack", "key number partition offset sent_s acked_s")
Seen = collections.namedtuple("Seen", "partition offset key number")


class Load(threading.Thread):
    """An idempotent acks=all producer with a fixed rate. Keys take turns; each has a counter."""
    text = str  # turns the counter into the record's value

    def __init__(self, bootstrap, topic, partitions, rate=500, producer=None, keys="key-",
                 **settings):
        """`producer` replaces librdkafka's producer and must offer the same calls."""
        super().__init__(name="load", daemon=True)
        self.topic, self.partitions, self.rate = topic, partitions, rate
        self.acks, self.failures, self.sent = [], [], 0
        self.fatal, self.numbers = None, collections.Counter()
        self._keys = keys  # prefix of the keys
        self.stopping = threading.Event()
        self.producer = producer or Producer({
            "bootstrap.servers": bootstrap, "enable.idempotence": True, "acks": "all",
            "linger.ms": 1, "delivery.timeout.ms": 60000 * SLOWER, "error_cb": self._on_error,
            "log_level": 2,
            "reconnect.backoff.ms": 20, "reconnect.backoff.max.ms": 200, "retry.backoff.ms": 20,
            **{k.replace("_", "."): v for k, v in settings.items()}})

    def _on_error(self, error):
        if error.fatal():
            self.fatal = error

    def run(self):
        begin = time.monotonic()
        while not self.stopping.is_set():
            due = int((time.monotonic() - begin) * self.rate)
            while self.sent < due and not self.stopping.is_set():
                self._send(self.sent % (2 * self.partitions))
            self.producer.poll(0.002)

    def _send(self, index):
        """Each partition has two keys. Keys are not hashed, so that the load is even."""
        key = f"{self._keys}{index}"
        number, now_s = self.numbers[key], time.monotonic()

        def done(error, message):
            if error:
                self.failures.append((key, number, str(error)))
            else:
                self.acks.append(Ack(key, number, message.partition(), message.offset(), now_s,
                                     time.monotonic()))
        try:
            self.producer.produce(self.topic, key=key, value=self.text(number), on_delivery=done,
                                  partition=index % self.partitions)
        except BufferError:
            self.producer.poll(0.05)
            return
        self.numbers[key] += 1
        self.sent += 1

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.finish()

    def finish(self):
        """Stops sending, and waits for the responses to records in flight."""
        self.stopping.set()
        if self.is_alive():
            self.join()
        self.producer.flush(60 * SLOWER)

    def check(self, bootstrap):
        """No record has failed, and the topic has each acknowledged one as it should."""
        assert self.fatal is None and not self.failures
        check_history(self.acks, read_all(bootstrap, self.topic, self.partitions))

    def await_acks(self, after_s=0, timeout_s=30):
        """Waits until every partition has acknowledged a record that was sent after `after_s`."""
        wanted, checked = set(range(self.partitions)), 0

        def look():
            nonlocal checked
            assert self.fatal is None, f"the producer cannot go on: {self.fatal}"
            end = len(self.acks)
            wanted.difference_update(
                a.partition for a in self.acks[checked:end] if a.sent_s > after_s)
            checked = end
            return not wanted
        until(look, timeout_s, f"an acknowledgement from each partition, still {wanted},")

    def longest_gap(self, begin_s, end_s):
        """Returns the longest time without an acknowledgement: (overall, for one partition)."""
        times = collections.defaultdict(lambda: [begin_s])
        for ack in list(self.acks):
            if begin_s <= ack.acked_s <= end_s:
                times[None].append(ack.acked_s)
                times[ack.partition].append(ack.acked_s)
        longest = {k: max((b - a for a, b in zip(t, t[1:] + [end_s])), default=0)
                   for k, t in times.items()}
        return longest.pop(None, end_s - begin_s), max(longest.values(), default=0)


def deliver(bootstrap, topic, records, **settings):
    """Produces the records with librdkafka; each is a dict of its arguments. All must be
    acknowledged. Returns {(partition, offset): value}."""
    answers = []
    producer = Producer({"bootstrap.servers": bootstrap, "linger.ms": 5, "log_level": 2,
                         **{k.replace("_", "."): v for k, v in settings.items()}})
    for record in records:
        producer.produce(topic, **record, on_delivery=lambda *answer: answers.append(answer))
    assert producer.flush(60 * SLOWER) == 0 and not [error for error, _ in answers if error]
    return {(message.partition(), message.offset()): message.value() for _, message in answers}


def read_messages(bootstrap, topic, partitions, timeout_s=60, reset="error", **settings):
    """Every message up to the ends of the partitions, by a consumer that belongs to no group."""
    consumer = Consumer({
        "bootstrap.servers": bootstrap, "group.id": "reader-of-all", "enable.auto.commit": False,
        "enable.partition.eof": True, "auto.offset.reset": reset, "check.crcs": True,
        "log_level": 2, **{k.replace("_", "."): v for k, v in settings.items()}})
    consumer.assign([TopicPartition(topic, p, 0) for p in range(partitions)])
    found, ended = [], set()
    deadline = time.monotonic() + timeout_s * SLOWER
    try:
        while len(ended) < partitions:
            assert time.monotonic() < deadline, f"read {len(found)} records, ends of {ended}"
            for message in consumer.consume(1000, 0.05):
                if message.error() is None:
                    found.append(message)
                elif message.error().code() == KafkaError._PARTITION_EOF:
                    ended.add(message.partition())
                else:
                    raise KafkaException(message.error())
    finally:
        consumer.close()
    return found


def read_all(bootstrap, topic, partitions, timeout_s=60, reset="error", **settings):
    """Reads back the records that a Load has written."""
    return [Seen(m.partition(), m.offset(), m.key().decode(), int(m.value()))
            for m in read_messages(bootstrap, topic, partitions, timeout_s, reset, **settings)]


def check_history(acks, records):
    """Checks that every acknowledged record is there once, at its acknowledged offset, in order.

    A batch that is resent after five later ones is acknowledged without an offset.
    """
    at = {}
    for r in records:
        place = (r.partition, r.offset)
        assert place not in at, f"two records at {place}"
        at[place] = (r.key, r.number)
    places = collections.defaultdict(list)
    for r in sorted(records, key=lambda r: (r.partition, r.offset)):
        places[(r.key, r.number)].append((r.partition, r.offset))
    lost = [a for a in acks if (a.key, a.number) not in places]
    assert not lost, f"{len(lost)} acknowledged records are not there: {lost[:5]}"
    moved = [a for a in acks if a.offset is not None and
             at.get((a.partition, a.offset)) != (a.key, a.number)]
    assert not moved, f"{len(moved)} records are not where they were acknowledged: {moved[:5]}"
    twice = {k: v for k, v in places.items() if len(v) > 1}
    assert not twice, f"{len(twice)} records are there more than once: {list(twice.items())[:5]}"
    last = {}
    for (partition, offset), (key, number) in sorted(at.items()):
        before = last.get(key, -1)
        assert number == before + 1, \
            f"{key}: {number} follows {before} at {partition}/{offset}: out of order, or a gap"
        last[key] = number
