"""A share group with dead letters. Its members come and go, vanish with their records, and freeze
until their locks have ended. They are made of single requests, so each answer is known."""
import collections
import random
import threading
import time

import checker
from load import read_messages
from messages import ask
from millrace_cluster import until
from queue_member import ACCEPT, REJECT, RELEASE, Queue
from raw.records import batches
from raw.wire import Closed

GROUP, LETTERS = "workers", "dlq.workers"
MEMBERS, LOCK_S = 4, 1
SETTINGS = {"group_share_min_record_lock_duration_ms": LOCK_S * 1000}

Delivery = collections.namedtuple("Delivery", "partition offset key number asked_s")
Finish = collections.namedtuple("Finish", "partition offset rejected answered_s")  # None: no answer
Letter = collections.namedtuple("Letter", "partition offset key number")  # of its record


class Workers:
    def __init__(self, cluster, topic, partitions, seed):
        cluster.create_topic(LETTERS, 2, errors_deadletterqueue_group_enable="true")
        self.queue = Queue(cluster, GROUP, partitions, topic=topic,
                           share_record_lock_duration_ms=LOCK_S * 1000,
                           errors_deadletterqueue_topic_name=LETTERS,
                           errors_deadletterqueue_copy_record_enable="true")
        self.deliveries, self.finishes, self.frozen, self.letters = [], [], 0, 0
        self.stopping = threading.Event()
        self.members = [threading.Thread(target=self._work, name="worker", daemon=True,
                                         args=(random.Random(f"worker {n} {seed}"),))
                        for n in range(MEMBERS)]

    def __enter__(self):
        for member in self.members:
            member.start()
        return self

    def __exit__(self, *_):
        self.stopping.set()
        for member in self.members:
            member.join()

    def _work(self, chance):
        """Any node is asked for the leader, so former leaders get requests, too."""
        cluster = self.queue.cluster
        while not self.stopping.wait(0.02):
            partition = chance.randrange(self.queue.partitions)
            try:
                found = cluster.seen_by(chance.choice(cluster.ids()), self.queue.topic)
                if partition in found and found[partition].leader >= 0:
                    with cluster.connect(found[partition].leader, timeout_s=3) as conn:
                        self._session(conn, partition, chance)
            except (OSError, Closed):
                pass

    def _session(self, conn, partition, chance):
        name, epochs = f"worker-{chance.getrandbits(64)}", iter(range(99))

        def call(api, acks=(), **fields):
            answer = ask(conn, api, 2, group_id=GROUP, member_id=name,
                         share_session_epoch=next(epochs), **fields, topics=[
                             {"topic_id": self.queue.topic_id, "partitions": [
                                 {"partition_index": partition, "acknowledgement_batches": acks}]}])
            return next((p for t in answer["responses"] for p in t["partitions"]), {})

        for _ in range(chance.randint(1, 6)):
            offsets = self._fetch(call, partition, chance)
            if chance.random() < 0.03:
                return
            if offsets and chance.random() < 0.03:
                self.frozen += 1
                time.sleep(LOCK_S * chance.uniform(0.9, 1.5))
            if offsets:
                self._acknowledge(call, partition, {
                    o: chance.choices((ACCEPT, RELEASE, REJECT), (90, 7, 3))[0] for o in offsets})

    def _fetch(self, call, partition, chance):
        asked_s, count = time.monotonic(), chance.choice((3, 200))
        got = call("ShareFetch", max_records=count, batch_size=count, max_wait_ms=100, min_bytes=1,
                   share_acquire_mode=chance.randrange(2))
        offsets = {o for r in got.get("acquired_records", ())
                   for o in range(r["first_offset"], r["last_offset"] + 1)}
        self.deliveries += [Delivery(partition, offset, key.decode(), int(value), asked_s)
                            for b in batches(got.get("records"))
                            for offset, key, value, _ in b.records() if offset in offsets]
        return sorted(offsets)

    def _acknowledge(self, call, partition, kinds):
        answered_s = None
        try:
            if call("ShareAcknowledge", [
                    {"first_offset": o, "last_offset": o, "acknowledge_types": [kind]}
                    for o, kind in kinds.items()]).get("error_code") == 0:
                answered_s = time.monotonic()
        finally:
            self.finishes += [Finish(partition, o, kind == REJECT, answered_s)
                              for o, kind in kinds.items() if kind != RELEASE]

    def await_all(self):
        until(lambda: all(self.queue.start_and_lag(p)[1] == 0
                          for p in range(self.queue.partitions)), 60, "an empty queue")

    def check(self, records):
        letters = []
        for m in read_messages(self.queue.cluster.bootstrap(), LETTERS, 2):
            source = dict(m.headers())
            letters.append(Letter(int(source["__dlq.errors.partition"]),
                                  int(source["__dlq.errors.offset"]), m.key().decode(),
                                  int(m.value())))
        self.letters = len(letters)
        wrong = [*checker.all_still_there([*self.deliveries, *letters], records),
                 *checker.finished_for_good(self.deliveries, self.finishes),
                 *checker.none_dropped(records, self.finishes, letters)]
        return [f"queue: {w}" for w in wrong]

    def summary(self):
        finished = sum(f.answered_s is not None for f in self.finishes)
        return (f"{len(self.deliveries)} deliveries, {finished} finished, {self.letters} letters, "
                f"{self.frozen} times frozen")
