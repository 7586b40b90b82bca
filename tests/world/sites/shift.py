"""The clients of one shift: from one change of sides to the next.

A shift begins with what a survey of the site has found, and ends with a survey of the site that
goes on. rules.py judges the way from one to the other.
"""
import time
from collections import Counter
from collections.abc import Container
from struct import pack

from clients import errors
from clients.client import GROUP, Client, Shared, partition_errors
from clients.groups import OFFSET_COMMIT, ClassicMember, ConsumerMember, offsets_field
from clients.history import Group, Partition, Queue, Transaction
from clients.queues import Worker
from clients.readers import Tail
from clients.topics import Creator, Directory
from clients.transactions import GROUP_NAME, Copier, Deserter, Fenced
from clients.wire import NULL, Api, compact_string
from clients.workload import COMPACTED_COPIES, COMPACTION, COPIES, JOBS, LETTERS, QUEUE_SETTINGS
from clients.writers import IdempotentWriter, KeyWriter

from .pair import Site
from .plan import COMPACTED, PLAIN, RENEWED, TRIMMED, Plan
from .survey import LIMIT_S, QUEUE, Survey, blank, halt, shared_at, survey, visit

MEMBERS = {"classic_group": ClassicMember, "consumer_group": ConsumerMember}
RENEWED_GROUP = "readers of renewed"
TIER = {"remote.storage.enable": "true", "local.retention.ms": "1500"}


def topics_of(plan: Plan) -> dict[str, list[Partition]]:
    """Returns those that the shifts use."""
    work = set(plan.work)
    counts = {PLAIN: 2, TRIMMED: 1, COMPACTED: "compacted" in work,
              JOBS: 2 * bool(work - {"compacted"}), LETTERS: "queue" in work,
              COPIES: 2 * ("transactions" in work),
              COMPACTED_COPIES: work >= {"transactions", "compacted"}}
    return {name: [Partition(name, index, name in (COMPACTED, COMPACTED_COPIES),
                             name in (COPIES, COMPACTED_COPIES)) for index in range(count)]
            for name, count in counts.items() if count}


def create(site: Site, plan: Plan, topics: dict[str, list[Partition]]) -> None:
    # Tombstones stay. Otherwise a copy that was cut off for seconds would have to begin anew.
    compaction = COMPACTION | {"delete.retention.ms": "86400000"}
    settings = {name: (compaction if partitions[0].is_compacted else {})
                | (TIER if name in plan.tiered else {})
                | ({"errors.deadletterqueue.group.enable": "true"} if name == LETTERS else {})
                for name, partitions in topics.items()}
    creator = Creator(shared_at(site, blank(topics)), site.plan.nodes, settings,
                      {QUEUE: QUEUE_SETTINGS} if LETTERS in topics else {})
    if not visit(creator):
        raise site.give_up("stuck", f"the topics were not created: {creator.last_trouble}")


class Filler(IdempotentWriter):
    """Writes one batch. A group may then have read half of it."""

    def __init__(self, shared: Shared, p: Partition, name: str, count: int, group: str) -> None:
        super().__init__(shared, p, 0, name=name)
        self.records, self.group = count, group

    def work(self) -> None:
        self.get_id()
        self.write([self.batch(self.records)])
        if self.group:
            body = (compact_string(self.group) + pack(">i", -1) + compact_string("") + NULL
                    + offsets_field({self.p: self.records // 2}, self.name))
            self.ask_coordinator((GROUP, self.group), OFFSET_COMMIT, body, partition_errors,
                                 {errors.UNKNOWN_TOPIC_OR_PARTITION})


def fill(site: Site, p: Partition, name: str, count: int, group: str = "") -> None:
    filler = Filler(shared_at(site, {p.topic: [p]}), p, name, count, group)
    if not visit(filler):
        raise site.give_up("stuck", f"{p} took no records: {filler.last_trouble}")


def survey_all(site: Site, plan: Plan) -> Survey:
    groups = [kind for kind in plan.work if kind in MEMBERS]
    groups += [GROUP_NAME] * ("transactions" in plan.work)
    return survey(site, topics_of(plan), dict.fromkeys(groups, JOBS), "queue" in plan.work)


def renewed() -> dict[str, list[Partition]]:
    return {RENEWED: [Partition(RENEWED, 0)]}


class SiteCopier(Copier):
    """In a cluster with a mirror, the next instance of a producer may get another producer id. The
    one that it has replaced is then refused with another error."""

    def expect(self, api: Api, broker: int, error: int, allowed: Container[int]) -> None:
        if error == errors.INVALID_PRODUCER_ID_MAPPING and self.transaction.was_replaced:
            raise Fenced()
        super().expect(api, broker, error, allowed)


class Crew:
    """Clients at one site. They stop together."""

    def __init__(self, site: Site, topics: dict[str, list[Partition]],
                 counts: Counter[str]) -> None:
        self.site, self.shared = site, shared_at(site, topics)
        self.shared.counts = counts
        self.directory = Directory(self.shared)
        self.clients: list[Client] = []

    def start(self) -> None:
        self.directory.thread.start()
        while len(self.shared.topic_ids) < len(self.shared.topics):
            self.shared.doubt.set()
            time.sleep(0.02)
        for client in self.clients:
            client.thread.start()

    def expect_refusal(self) -> None:
        """From now on, the site may send producers away."""
        self.shared.dismissals = {errors.POLICY_VIOLATION}

    def halt(self, leaves: bool = False) -> None:
        halt(self.clients)
        for client in self.clients if leaves else []:
            if isinstance(client, (ClassicMember, ConsumerMember)) and client.member_id:
                client.is_halted = False
                client.leave()
                client.disconnect(*client.connections)
        self.directory.is_halted = True
        self.shared.doubt.set()

    def await_end(self, why: str, kind: type[Client] = Client) -> None:
        deadline = time.monotonic() + LIMIT_S
        for client in (each for each in self.clients if isinstance(each, kind)):
            client.thread.join(max(deadline - time.monotonic(), 0))
            if client.thread.is_alive():
                raise self.site.give_up("stuck", f"{client.name} has not ended {LIMIT_S} s after "
                                        f"{why}; its last trouble: {client.last_trouble}")


class Shift:
    def __init__(self, plan: Plan, base: Survey, before: "Shift | None") -> None:
        self.plan, self.base, self.topics = plan, base, topics_of(plan)
        self.number = before.number + 1 if before else 1
        self.counts: Counter[str] = before.counts if before else Counter()
        self.transactions: list[Transaction] = before.transactions if before else []
        self.first_transaction = len(self.transactions)  # the list gives each a name of its own
        self.groups: list[Group] = []  # one for each group and site
        self.queues: list[Queue] = []
        self.crews: list[Crew] = []
        self.began_at = time.monotonic()
        self.key_writer: KeyWriter | None = None
        self.first_key = before.key_writer.number if before and before.key_writer else 0
        for p in self.partitions():
            p.note_sent([record.content for record in base.logs[p.topic, p.index]])
            p.note_committed(base.ends[p.topic, p.index])

    def partitions(self) -> list[Partition]:
        return [p for partitions in self.topics.values() for p in partitions]

    def start(self, site: Site) -> None:
        self.writers, self.copiers = (Crew(site, self.topics, self.counts) for _ in range(2))
        shared, topics, name = self.writers.shared, self.topics, f"writer {self.number}"
        self.writers.clients += [IdempotentWriter(shared, p, pause_s, True, name)
                                 for topic, pause_s in ((PLAIN, 0.4), (TRIMMED, 1.5), (JOBS, 0.8))
                                 for p in topics.get(topic, [])]
        for p in topics.get(COMPACTED, []):
            self.key_writer = KeyWriter(shared, p, 0.4, True, name)
            self.key_writer.number = self.first_key
            self.writers.clients.append(self.key_writer)
        if COPIES in topics:
            targets = [topics[topic] for topic in (COPIES, COMPACTED_COPIES) if topic in topics]
            self.writers.clients.append(Deserter(shared, self.transactions, sum(targets, [])))
            self.copiers.clients += [SiteCopier(self.copiers.shared, f"copier {p.index}",
                                                self.transactions, [p], targets)
                                     for p in topics[JOBS]]
        self.writers.start()
        self.copiers.start()
        self.start_consumers(site)

    def start_consumers(self, site: Site) -> None:
        """Epochs begin anew at each site, so of a group's history only the commits go on."""
        crew = self.consumers = Crew(site, self.topics, self.counts)
        number, jobs = 10 * self.number + len(self.crews), self.topics.get(JOBS, [])
        self.crews.append(crew)
        for kind in (kind for kind in self.plan.work if kind in MEMBERS):
            earlier = [group.commits for group in self.groups if group.name == kind]
            self.groups.append(group := Group(kind, commits=list(earlier[-1] if earlier else [])))
            crew.clients.append(MEMBERS[kind](crew.shared, group, number, jobs))
        if "queue" in self.plan.work:
            self.queues.append(queue := Queue(QUEUE))
            crew.clients.append(Worker(crew.shared, queue, number, jobs))
        crew.clients.append(Tail(crew.shared, self.topics[PLAIN][0]))
        crew.start()

    def halt(self, leaves: bool = False) -> None:
        for crew in self.writers, self.copiers, self.consumers:
            for client in crew.clients:
                client.is_halted = True
        for crew in self.writers, self.copiers, self.consumers:
            crew.halt(leaves)

    def finish(self) -> None:
        """Lets all clients end their work."""
        for crew in self.writers, self.copiers, self.consumers:
            crew.shared.is_ending = True
        self.writers.await_end("the last harm")
        for crew in self.copiers, self.consumers:
            crew.shared.has_all_jobs = True
        for crew in self.copiers, self.consumers:
            crew.await_end("the last job")
        self.halt()
