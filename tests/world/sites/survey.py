"""Reads all that a site has, as a client."""
import random
from collections.abc import Iterable
from dataclasses import dataclass, field
from struct import pack

from clients import errors
from clients.client import GROUP, Client, Shared
from clients.groups import look_up
from clients.history import Lookup, Partition, Record
from clients.queues import DESCRIBE_OFFSETS, start_offsets
from clients.readers import LATEST, LIST_OFFSETS, fetch
from clients.topics import Directory
from clients.wire import Lost, array, compact_array, compact_numbers, compact_string, string
from clients.workload import JOBS

from .pair import Site

EARLIEST = -2
LIMIT_S = 30
QUEUE = "workers"

Name = tuple[str, int]


@dataclass
class Survey:
    starts: dict[Name, int] = field(default_factory=dict)
    ends: dict[Name, int] = field(default_factory=dict)
    logs: dict[Name, list[Record]] = field(default_factory=dict)  # as read_committed has them
    offsets: dict[str, list[Lookup]] = field(default_factory=dict)  # by group
    queue: dict[int, int] = field(default_factory=dict)  # its start in each partition of the jobs


def shared_at(site: Site, topics: dict[str, list[Partition]]) -> Shared:
    shared = Shared(random.Random(site.rng.getrandbits(64)), site.brokers)
    shared.topics, shared.findings = topics, site.story.findings
    return shared


def blank(topics: dict[str, list[Partition]]) -> dict[str, list[Partition]]:
    """Returns the same partitions without a history."""
    return {name: [Partition(name, p.index, p.is_compacted, p.is_transactional) for p in partitions]
            for name, partitions in topics.items()}


def halt(clients: Iterable[Client]) -> None:
    running = [client for client in clients if client.thread.ident is not None]
    for client in running:
        client.is_halted = True
        client.shared.doubt.set()
    for client in running:
        client.thread.join()


def visit(client: Client, limit_s: float = LIMIT_S) -> bool:
    """Runs one client. Returns whether it was done in time."""
    directory = Directory(client.shared)
    directory.thread.start()
    client.thread.start()
    client.thread.join(limit_s)
    halt([client])
    directory.is_halted = True
    client.shared.doubt.set()
    return client.is_done


class Surveyor(Client):
    def __init__(self, shared: Shared, groups: dict[str, str], has_queue: bool,
                 reads: bool) -> None:
        super().__init__(shared, "surveyor")
        self.groups, self.has_queue, self.reads = groups, has_queue, reads
        self.survey = Survey()

    def work(self) -> None:
        while not self.shared.leaders:
            self.pause(0.005)
        partitions = [p for topic in self.shared.topics.values() for p in topic]
        for p in partitions:
            self.survey.ends[p.topic, p.index] = self._offset(p, LATEST)
        for p in partitions:
            self.survey.starts[p.topic, p.index] = self._offset(p, EARLIEST)
        for p in partitions if self.reads else []:
            self._read(p)
        for group, topic in self.groups.items():
            self.survey.offsets[group] = look_up(self, group, self.shared.topics[topic])
        if self.has_queue:
            indexes = compact_numbers(p.index for p in self.shared.topics[JOBS])
            topic = compact_string(JOBS) + indexes
            body = compact_array([compact_string(QUEUE) + compact_array([topic])])
            self.survey.queue = self.ask_coordinator((GROUP, QUEUE), DESCRIBE_OFFSETS, body,
                                                     start_offsets, {errors.GROUP_ID_NOT_FOUND})[1]

    def _offset(self, p: Partition, which: int) -> int:
        body = pack(">ib", -1, 0) + array([string(p.topic) + array([pack(">iq", p.index, which)])])
        while True:
            broker = self.shared.leader(p).broker
            try:
                answer = self.call(broker, LIST_OFFSETS, body)
                answer.take(">ii"), answer.string()
                error, offset = answer.take(">8xh8xq")
                self.expect(LIST_OFFSETS, broker, error,
                            errors.READ_AGAIN | {errors.REQUEST_TIMED_OUT})
                if not error:
                    self.failures = 0
                    return int(offset)
            except Lost:
                pass
            self.last_trouble += f" for {p}"
            self.shared.doubt.set()
            self.back_off()

    def _read(self, p: Partition) -> None:
        """It waits for the end of every transaction."""
        name, log = (p.topic, p.index), []
        offset = self.survey.starts[name]
        while offset < self.survey.ends[name]:
            fetched = fetch(self, self.shared.leader(p).broker, {p: offset}, 0.5, 3.0).get(p)
            if fetched is not None and fetched.read.end_offset > offset:
                log += fetched.read.records
                offset, self.failures = fetched.read.end_offset, 0
                self.survey.ends[name] = max(self.survey.ends[name], offset)
            else:
                self.last_trouble = f"{p} gives nothing from offset {offset} on"
                self.back_off()
        self.survey.logs[name] = log


def glance(site: Site, topics: dict[str, list[Partition]], limit_s: float) -> Survey:
    """Returns those starts and ends that the site tells in time."""
    shared = shared_at(site, blank(topics))
    surveyor = Surveyor(shared, {}, False, False)
    visit(surveyor, limit_s)
    return surveyor.survey


def survey(site: Site, topics: dict[str, list[Partition]], groups: dict[str, str] | None = None,
           has_queue: bool = False) -> Survey:
    """`groups` has the topic of each."""
    shared = shared_at(site, blank(topics))
    surveyor = Surveyor(shared, groups or {}, has_queue, True)
    if not visit(surveyor):
        raise site.give_up("stuck", f"it could not be read in {LIMIT_S} s: {surveyor.last_trouble}")
    return surveyor.survey
