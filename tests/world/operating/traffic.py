"""The applications that write to all topics while a step runs. They add to the promises."""
import time
from struct import pack

from clients.client import GROUP, Shared, partition_errors
from clients.groups import OFFSET_COMMIT, offsets_field
from clients.history import NO_OFFSET, Partition
from clients.topics import Directory
from clients.transactions import Fenced, Transactor
from clients.wire import NULL, compact_string
from clients.writers import IdempotentWriter

from .promises import PARTITIONS_MAX, Record
from .sites import Finding, eventually, expect

GROUP_NAME = "application"
PAUSE_S_MIN, PAUSE_S_MAX = 0.002, 0.5


class Application:
    """It begins quickly, because most commands take only milliseconds. It takes the errors that
    real clients survive, and those that the step explains. Afterwards it must be able to finish."""
    rounds = 0
    explained = frozenset()

    def expect(self, api, broker, error, allowed):
        super().expect(api, broker, error, {*allowed, *self.explained})

    def rest(self):
        self.rounds += 1
        self.pause(min(PAUSE_S_MIN * 1.3 ** min(self.rounds, 50), PAUSE_S_MAX) *
                   self.rng.uniform(0.5, 1))


class Writer(Application, IdempotentWriter):
    """It commits the offset of each record, as a consumer would that keeps up."""

    def __init__(self, shared, w, p):
        super().__init__(shared, p, 0)
        self.w, self.topic, self.record = w, w.topics[p.topic], None

    def next_content(self):
        number = self.w.number()
        self.record = Record(self.p.index, f"only{number}", f"<{number}>", number)
        self.w.note_sent(self.topic, [self.record])
        return self.record.key, self.record.value

    def work(self):
        self.get_id()
        while not self.shared.is_ending:
            self.write([self.batch(1)])
            offset = self.p.promised[-1].offset
            self.record.acknowledge()
            if offset != NO_OFFSET:
                self.record.offset = offset
                self.ask_coordinator((GROUP, GROUP_NAME), OFFSET_COMMIT,
                                     compact_string(GROUP_NAME) + pack(">i", -1) +
                                     compact_string("") + NULL +
                                     offsets_field({self.p: offset + 1}, ""), partition_errors)
                self.record.committed_at = time.monotonic()
            self.rest()


class Transacting(Application, Transactor):
    def __init__(self, shared, w, name, transactional_id):
        super().__init__(shared, transactional_id, [])
        self.w, self.topic, self.partitions = w, w.topics[name], shared.topics[name]
        self.count_at_start = self.topic.partitions

    def transact(self, records, commits):
        self.topic.transacted_at = time.monotonic()
        self.begin()
        for record in records:
            self.transaction.name = record.value
            self.write({self.partitions[record.partition]: [record.key]})
            offset = self.transaction.acknowledged[-1][1].offset
            record.offset = None if offset == NO_OFFSET else offset
        self.topic.transacted_at, number = time.monotonic(), self.w.number()
        for record in records:
            record.write, record.atomic = number, True
        self.w.note_sent(self.topic, records * commits)
        self.end(commits)
        for record in records:
            record.acknowledge()
        self.topic.transacted_at = time.monotonic()

    def work(self):
        while not self.shared.is_ending:
            try:
                self.initialize()
                while not self.shared.is_ending:
                    number = self.w.number()
                    self.transact([Record(p, f"only{number}", f"<{number}.{p}>", number)
                                   for p in range(self.count_at_start)], self.rng.random() < 0.8)
                    self.rest()
            except Fenced:
                self.back_off()


class OneTransaction(Transacting):
    def __init__(self, shared, w, name, records, commits):
        super().__init__(shared, w, name, "writer")
        self.records, self.commits = records, commits

    def work(self):
        self.initialize()
        self.transact(self.records, self.commits)


class Traffic:
    def __init__(self, w):
        self.w, self.shared = w, Shared(w.rng, w.site.addresses())
        self.shared.topics = {name: [Partition(name, index) for index in range(PARTITIONS_MAX)]
                              for name in w.topics}
        self.directory, self.clients = Directory(self.shared), []

    def start(self):
        self.directory.thread.start()
        for name, partitions in self.shared.topics.items():
            if self.w.rng.random() < 0.3:
                self._add(Transacting(self.shared, self.w, name, f"application of {name}"))
            else:
                for p in partitions[:self.w.topics[name].partitions]:
                    self._add(Writer(self.shared, self.w, p))
        self._await(self.clients, lambda client: client.rounds, pause_s=PAUSE_S_MIN)

    def _add(self, client):
        self.clients.append(client)
        client.thread.start()
        return client

    def _await(self, clients, has_come, **how):
        def look():
            for rule, text in self.shared.findings:
                raise Finding("driver" if rule == "exception" else "clients", f"{rule}: {text}")
            for client in clients:
                expect(has_come(client), "writes", f"{client.name}: {client.last_trouble}")
        eventually(look, **how)

    def transact(self, name, records, commits):
        client = self._add(OneTransaction(self.shared, self.w, name, records, commits))
        self._await([client], lambda client: client.is_done)

    def allow(self, error, topic=None):
        """The step explains this error, for the clients of one topic or of all."""
        for client in self.clients:
            if topic in (None, client.topic):
                client.explained |= {error}

    def halt(self, topic=None):
        """For the clients of a site or a topic that is gone. They leave their work half done."""
        halted = [client for client in self.clients if topic in (None, client.topic)]
        for client in halted:
            client.is_halted = True
        for client in halted:
            client.thread.join()
            self.clients.remove(client)

    def finish(self):
        self.shared.is_ending = True
        self._await(self.clients, lambda client: client.is_done)
        self.directory.is_halted = True
        self.shared.doubt.set()
