"""Chooses the topics and clients of a plan, runs them, and judges their history."""
import random
import time
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field

from . import checks
from .admins import Admin, MetadataReader
from .batches import FILLER_BYTES
from .client import Client, Shared
from .copiers import GroupCopier
from .findings import Finding
from .groups import HEARTBEAT_MS, SESSION_MS, ClassicMember, ConsumerMember
from .history import (Change, Changes, Commit, Group, Partition, Queue, Record, Rights, Table,
                      Transaction, Verdict, Work, Write)
from .logins import FinalGuest, Guest, Warden
from .queues import LOCK_MS, Worker
from .readers import FinalReader, Tail
from .tables import TOMBSTONES_S, TableReader, TableWriter
from .topics import Creator, Directory
from .transactions import GROUP_NAME, Deserter
from .watchers import Watcher
from .wire import Address
from .writers import Acks1Writer, BurstWriter, IdempotentWriter, KeyWriter, PatientWriter

KINDS = ("idempotent", "acks1", "transactions", "classic_group", "consumer_group", "queue",
         "compacted")
NODE_SETTINGS = {
    "group.initial.rebalance.delay.ms": "100",
    "group.min.session.timeout.ms": str(SESSION_MS),
    **{f"group.{protocol}.{name}": str(value) for protocol in ("consumer", "share")
       for name, value in (("session.timeout.ms", SESSION_MS),
                           ("min.session.timeout.ms", SESSION_MS),
                           ("heartbeat.interval.ms", HEARTBEAT_MS),
                           ("min.heartbeat.interval.ms", HEARTBEAT_MS),
                           ("assignment.interval.ms", 200))},
    "group.share.record.lock.duration.ms": str(LOCK_MS),
    "group.share.min.record.lock.duration.ms": str(LOCK_MS),
    "log.cleaner.backoff.ms": "1000",
}
JOBS, COPIES, COMPACTED_COPIES, LETTERS = "jobs", "copies", "compacted-copies", "dlq.jobs"
TABLE, QUEUE_STATE = "table", "__millrace_queues"
COMPACTION = {"cleanup.policy": "compact", "segment.ms": "2000", "delete.retention.ms": "2000",
              "min.cleanable.dirty.ratio": "0.01"}
QUEUE_SETTINGS = {"share.auto.offset.reset": "earliest", "share.delivery.count.limit": "3",
                  "errors.deadletterqueue.topic.name": LETTERS,
                  "errors.deadletterqueue.copy.record.enable": "true"}
STEP_S = 30  # for each step of the start and of the end, on a cluster without faults
FINDINGS_MAX = 3  # of one rule


@dataclass
class ClientPlan:
    replicas: int
    min_isr: int
    partitions: int  # of the topics `idempotent` and `acks1`
    kinds: tuple[str, ...] = KINDS
    topic_settings: dict[str, str] = field(default_factory=dict)
    repeats_deletions: bool = True  # of a topic, while the first may still take effect
    has_logins: bool = False  # the nodes need LOGIN_SETTINGS, and a listener on LOGIN_PORT


class Clients:
    def __init__(self, rng: random.Random, brokers: dict[int, Address], plan: ClientPlan) -> None:
        if unknown := set(plan.kinds) - set(KINDS):
            raise ValueError(f"there are no clients of the kinds {sorted(unknown)}")
        # Bursts draw from this later, and must not change what the caller draws.
        self._shared, self._plan = Shared(random.Random(rng.getrandbits(64)), brokers), plan
        self._shared.varies_batches = True
        self._settings: dict[str, dict[str, str]] = {}
        self._directory = Directory(self._shared)
        self._writers: list[Client] = []
        self._consumers: list[Client] = []
        self._bursts: list[Client] = []
        self._copiers: list[GroupCopier] = []
        self._workers: list[Client] = []
        self._transactions: list[Transaction] = []
        self._groups: list[Group] = []
        self._queue = Queue("workers")
        self._changes, self._rights = Changes(), Rights()
        self._copying = Group(GROUP_NAME, is_classic=self._shared.rng.random() < 0.5)
        self._tables: list[Table] = []
        self._started_at = 0.0
        self._writers.append(Admin(self._shared, self._changes, plan.replicas,
                                   plan.repeats_deletions))
        self._add_plain_clients()
        if {"transactions", "classic_group", "consumer_group", "queue"} & set(plan.kinds):
            self._add_job_clients()
        self._add_onlookers()
        self.topics = list(self._shared.topics)
        self.writes = self._shared.writes  # of the topics `idempotent` and `acks1`
        self.slow_writes = self._shared.slow_writes
        self.lost_acks1: list[Write] = []

    def _add_topic(self, name: str, count: int, settings: dict[str, str]) -> list[Partition]:
        self._settings[name] = {"min.insync.replicas": str(self._plan.min_isr),
                                **self._plan.topic_settings, **settings}
        self._shared.topics[name] = [
            Partition(name, index, "cleanup.policy" in settings, name in (COPIES, COMPACTED_COPIES))
            for index in range(count)]
        return self._shared.topics[name]

    def _add_plain_clients(self) -> None:
        shared, plan = self._shared, self._plan
        plain = self._add_topic("idempotent", plan.partitions, {})
        self._writers += [IdempotentWriter(shared, p, 0.2, is_timed=True) for p in plain]
        self._writers += [PatientWriter(shared, p, 0.4, name="patient writer") for p in plain]
        if "acks1" in plan.kinds:
            self._writers += [Acks1Writer(shared, p)
                              for p in self._add_topic("acks1", plan.partitions, {})]
        if "compacted" in plan.kinds:
            p, = self._add_topic("compacted", 1, COMPACTION)
            self._writers.append(KeyWriter(shared, p, 0.3))
            p, = self._add_topic(TABLE, 1, COMPACTION | {
                "delete.retention.ms": str(TOMBSTONES_S * 1000)})
            self._tables.append(table := Table(p, TOMBSTONES_S))
            self._writers.append(TableWriter(shared, table))
            self._consumers.append(TableReader(shared, table))

    def _add_onlookers(self) -> None:
        """Each broker gets its own, so that one that hangs holds up no other."""
        shared = self._shared

        def topics(*names: str) -> list[list[Partition]]:
            return [shared.topics[name] for name in names if name in shared.topics]

        tailed = sum(topics("idempotent", "acks1", "compacted", COPIES, COMPACTED_COPIES), [])
        for broker in sorted(shared.brokers):
            self._consumers += [
                Tail(shared, *tailed, broker=broker),
                Watcher(shared, broker, shared.topics["idempotent"], topics("idempotent", "acks1"),
                        topics(COPIES, COMPACTED_COPIES))]
        if self._plan.has_logins:
            self._writers.append(Warden(shared, self._rights))
            self._consumers += [Guest(shared, self._rights, n) for n in sorted(shared.brokers)]

    def _add_job_clients(self) -> None:
        shared, kinds = self._shared, self._plan.kinds
        jobs = self._add_topic(JOBS, 3, {})
        self._writers += [IdempotentWriter(shared, p, 0.6) for p in jobs]
        for kind, member in ("classic_group", ClassicMember), ("consumer_group", ConsumerMember):
            if kind in kinds:
                self._groups.append(group := Group(kind, is_classic=member is ClassicMember))
                self._consumers += [member(shared, group, number, jobs) for number in (1, 2)]
        if "queue" in kinds:
            self._add_topic(LETTERS, 1, {"errors.deadletterqueue.group.enable": "true"})
            self._workers += [Worker(shared, self._queue, number, jobs) for number in (1, 2)]
        if "transactions" in kinds:
            targets = [self._add_topic(COPIES, 2, {})]
            if "compacted" in kinds:
                targets.append(self._add_topic(COMPACTED_COPIES, 1, COMPACTION))
            self._copiers += [GroupCopier(shared, number, self._transactions, self._copying, jobs,
                                          targets) for number in (0, 1)]
            partitions = [p for topic in targets for p in topic]
            self._writers.append(Deserter(shared, self._transactions, partitions))
        self._consumers += [*self._copiers, *(c.heart for c in self._copiers), *self._workers]

    def create(self) -> None:
        """Creates the topics. Raises RuntimeError if the cluster does not let it."""
        groups = {self._queue.name: QUEUE_SETTINGS} if self._workers else {}
        creator = Creator(self._shared, self._plan.replicas, self._settings, groups)
        _start([creator, self._directory])
        self._await([creator])
        if not creator.is_done:
            raise RuntimeError(f"the topics could not be created: {self._shared.findings}")

    def start(self) -> None:
        self._started_at = time.monotonic()
        _start(self._writers + self._consumers)

    def tell_writes(self, listener: Callable[[Write, bytes], None]) -> None:
        self._shared.on_write = listener

    def burst(self, nbytes: int) -> None:
        """Writes to the topic `idempotent`, until all is acknowledged or nothing is for a while."""
        partitions, count = self._shared.topics["idempotent"], -(-nbytes // FILLER_BYTES)
        writers = [BurstWriter(self._shared, p, f"burst {len(self._bursts)}",
                               len(range(p.index, count, len(partitions))))
                   for p in partitions[:count]]
        self._bursts += writers
        _start(writers)
        for writer in writers:
            writer.thread.join()

    def finish(self, rights_lag_s: Callable[[Change, int], float] = lambda *_: checks.RIGHTS_LAG_S
               ) -> list[Finding]:
        """Lets the clients end their work, reads everything back, and checks it. `rights_lag_s` is
        that of checks.of_rights()."""
        shared = self._shared
        shared.is_ending = True
        self._await(self._writers + self._bursts)
        shared.has_all_jobs = True
        self._await(self._consumers)
        readers = [MetadataReader(shared, self._changes),
                   *(FinalReader(shared, p) for topic in shared.topics.values() for p in topic)]
        _start(readers)
        self._await(readers)
        if self._plan.has_logins:
            guests = [FinalGuest(shared, self._rights, view.broker) for view in self._changes.views]
            _start(guests)
            self._await(guests)
        self._directory.is_halted = True
        shared.doubt.set()
        self._directory.thread.join()
        return _shortened([*self._check(), *checks.of_rights(self._rights, rights_lag_s),
                           *shared.findings])

    def works(self) -> list[Work]:
        """Returns when each copier, and each partition of the groups and the queue, got on."""
        rests = self._shared.rests
        works = [Work(copier.name, (JOBS, COPIES, COMPACTED_COPIES),
                      [t.ended_at for t in self._transactions
                       if t.ended_at and t.name.endswith(f" of {copier.name}")],
                      rests.get(copier.team, [])) for copier in self._copiers]
        ends: dict[str, Sequence[Commit | Verdict]] = {g.name: g.commits for g in self._groups}
        if self._workers:
            ends[self._queue.name] = self._queue.verdicts
        for name, all_ends in ends.items():
            topics = (JOBS, LETTERS, QUEUE_STATE) if name == self._queue.name else (JOBS,)
            works += [Work(f"{name} on {p.index}", topics,
                           [end.ended_at for end in all_ends
                            if (end.partition, end.outcome) == (p.index, "done")],
                           rests.get(name, [])) for p in self._shared.topics[JOBS]]
        return [work._replace(steps=[self._started_at, *work.steps]) for work in works]

    def reads(self) -> dict[tuple[str, int], list[float]]:
        """Returns when the leader of each partition of `idempotent` gave records to a reader."""
        return {(p.topic, p.index): p.read_at for p in self._shared.topics["idempotent"]}

    def summary(self) -> dict[str, int]:
        return dict(sorted(self._shared.counts.items()))

    def _await(self, clients: Sequence[Client]) -> None:
        deadline = time.monotonic() + STEP_S
        for client in clients:
            client.thread.join(max(deadline - time.monotonic(), 0))
        late = [client for client in clients if client.thread.is_alive()]
        for client in late:
            client.report("stuck", f"it did not finish in {STEP_S} s; its last trouble: "
                          + client.last_trouble)
            client.is_halted = True
        for client in late:
            client.thread.join()

    def _logs(self, topic: str) -> list[list[Record]]:
        return [p.log or [] for p in self._shared.topics.get(topic, [])]

    def _check(self) -> Iterator[Finding]:
        """A partition that could not be read is left out. Its reader has reported that."""
        partitions = [p for topic in self._shared.topics.values() for p in topic]
        visible = {record.value for p in partitions if p.is_transactional
                   for records in [p.log or [], *(read.records for read in p.reads)]
                   for record in records}
        for p in partitions:
            if p.topic == LETTERS:  # the brokers write these, and may repeat one
                continue
            yield from checks.stable_ends(p, self._transactions)
            if p.log is not None:
                yield from checks.of_searches(p, p.log)
                promised = p.promised + checks.committed_records(self._transactions, p, visible)
                yield from checks.of_partition(p, p.log, promised)
                self.lost_acks1 += checks.lost_with_acks1(p, p.log)
            if p.log is not None and p.is_compacted:
                self._shared.counts["compacted away"] += len(promised) - len(p.log)
        yield from checks.changes_last(self._changes)
        yield from checks.of_transactions(self._transactions, visible)
        for group in self._groups:
            yield from checks.of_group(group)
        yield from checks.one_owner(self._copying)
        for table in self._tables:
            yield from checks.of_table(table)
        yield from checks.finished_for_good(self._queue)
        is_read = all(p.log is not None for p in partitions)
        if self._copiers:
            yield from checks.copied_once(self._logs(JOBS), sum(self._logs(COPIES), []),
                                          is_read and all(c.is_done for c in self._copiers))
        if is_read and any(worker.is_done for worker in self._workers):
            letters, = self._logs(LETTERS)
            self._shared.counts["dead letters"] = len(letters)
            yield from checks.none_dropped(self._queue, self._logs(JOBS), letters)


def _start(clients: Sequence[Client]) -> None:
    for client in clients:
        client.thread.start()


def _shortened(findings: list[Finding]) -> list[Finding]:
    counts: Counter[str] = Counter()
    kept = []
    for finding in findings:
        counts[finding.rule] += 1
        if counts[finding.rule] <= FINDINGS_MAX:
            kept.append(finding)
    return kept + [Finding(rule, f"and {count - FINDINGS_MAX} more of this rule")
                   for rule, count in counts.items() if count > FINDINGS_MAX]
