"""Transactional producers, with versions 1 and 2 of the protocol."""
import time
from collections.abc import Callable
from struct import pack
from typing import TypeVar

from . import batches, errors
from .batches import Producer
from .client import GROUP, TRANSACTION, Client, Shared, only_error, partition_errors
from .groups import look_up, offsets_field
from .history import Content, Partition, Transaction, copy_key, placed
from .readers import consume
from .wire import NULL, Api, Lost, Reader, compact_array, compact_numbers, compact_string
from .writers import ALL, INIT_PRODUCER_ID, produce_body, produce_results, producer_result

ADD_PARTITIONS = Api("AddPartitionsToTxn", 24, 3, True)
ADD_OFFSETS = Api("AddOffsetsToTxn", 25, 3, True)
PRODUCE = {1: Api("Produce", 0, 11, True), 2: Api("Produce", 0, 12, True)}
END_TXN = {1: Api("EndTxn", 26, 4, True), 2: Api("EndTxn", 26, 5, True)}
TXN_OFFSET_COMMIT = {1: Api("TxnOffsetCommit", 28, 4, True), 2: Api("TxnOffsetCommit", 28, 5, True)}
GROUP_NAME = "copiers"
TIMEOUT_MS = 3000
ENDED = frozenset({errors.INVALID_PRODUCER_EPOCH, errors.PRODUCER_FENCED, errors.INVALID_TXN_STATE,
                   errors.TRANSACTION_ABORTABLE})

T = TypeVar("T")


class Fenced(Exception):
    """The producer cannot go on with its epoch."""


class Transactor(Client):
    def __init__(self, shared: Shared, name: str, transactions: list[Transaction]) -> None:
        super().__init__(shared, name)
        self.transactions, self.id = transactions, name
        self.producer, self.version = Producer(), 2
        self.sequences: dict[Partition, int] = {}
        self.transaction, self.began_at = Transaction(""), 0.0
        self.was_repeated = False  # the last request to a coordinator
        # A request that was given up may still raise the epoch or begin a transaction. That is over
        # when the coordinator has confirmed a whole transaction that began later.
        self.given_up_at: float | None = None

    def _ask(self, key: tuple[int, str], api: Api, body: bytes,
             parse: Callable[[Reader], tuple[int, T]],
             allowed: frozenset[int] = ENDED) -> tuple[int, T]:
        self.was_repeated = False
        while (result := self.try_coordinator(key, api, body, parse, allowed)) is None:
            if not self.was_put_off:
                self.was_repeated = True
                if api in (INIT_PRODUCER_ID, ADD_PARTITIONS, ADD_OFFSETS):
                    self.given_up_at = time.monotonic()
        if result[0] in ENDED:
            raise self._fenced()
        return result

    def _fenced(self) -> Fenced:
        is_overdue = time.monotonic() - self.began_at >= TIMEOUT_MS / 1000
        if not (is_overdue or self.given_up_at is not None or self.transaction.was_replaced):
            self.report("fenced", f"{self.transaction.name} was neither replaced nor overdue, and "
                        + self.last_trouble)
        self.count("producers fenced")
        return Fenced()

    def _identity(self) -> bytes:
        return compact_string(self.id) + pack(">qh", *self.producer)

    def initialize(self) -> None:
        """Begins as a new producer, which aborts the open transaction of the last one."""
        body = compact_string(self.id) + pack(">iqh", TIMEOUT_MS, -1, -1)
        _, self.producer = self._ask((TRANSACTION, self.id), INIT_PRODUCER_ID, body,
                                     producer_result, frozenset())
        self.version, self.sequences = self.rng.choice((1, 2)), {}

    def begin(self) -> None:
        self.transaction = Transaction(f"transaction {len(self.transactions)} of {self.id}")
        self.transactions.append(self.transaction)
        self.began_at = time.monotonic()

    def write(self, keys: dict[Partition, list[str]]) -> None:
        if self.version == 1:
            topics = (compact_string(topic) + compact_numbers(p.index for p in keys
                                                              if p.topic == topic)
                      for topic in dict.fromkeys(p.topic for p in keys))
            self._ask((TRANSACTION, self.id), ADD_PARTITIONS,
                      self._identity() + compact_array(topics), partition_errors)
        waiting = {}
        for p in keys:
            contents: list[Content] = [(key, self.transaction.name) for key in keys[p]]
            p.note_sent(contents)
            sequence = self.sequences.get(p, 0)
            self.sequences[p] = sequence + len(contents)
            waiting[p] = contents, batches.build(contents, self.producer, sequence,
                                                 batches.TRANSACTIONAL, rng=self.batch_rng())
        while True:
            for broker, partitions in self.shared.by_leader(waiting).items():
                self._produce(broker, partitions, waiting)
            if not waiting:
                return
            self.shared.doubt.set()
            self.back_off()

    def _produce(self, broker: int, partitions: list[Partition],
                 waiting: dict[Partition, tuple[list[Content], bytes]]) -> None:
        api, sent_at = PRODUCE[self.version], time.monotonic()
        body = produce_body({p: waiting[p][1] for p in partitions}, ALL, self.id)
        try:
            results = produce_results(self.call(broker, api, body, led=partitions[0]))
        except Lost:
            return
        for p in partitions:
            error, offset = results[p.topic, p.index]
            self.expect(api, broker, error, errors.WRITE_AGAIN | ENDED)
            if error in ENDED:
                raise self._fenced()
            if not error:
                records = placed(waiting.pop(p)[0], offset)
                self.transaction.acknowledged += [(p, record) for record in records]
                p.note_acknowledged(self.shared.brokers[broker], sent_at, records[-1].offset + 1)

    def commit_offsets(self, positions: dict[Partition, int], member_id: str = "", epoch: int = -1,
                       refusals: frozenset[int] = frozenset()) -> bool:
        """Returns False after one of the refusals. The transaction must then be aborted."""
        group = compact_string(GROUP_NAME)
        if self.version == 1:
            self._ask((TRANSACTION, self.id), ADD_OFFSETS, self._identity() + group, only_error)
        body = (compact_string(self.id) + group + pack(">qhi", *self.producer, epoch)
                + compact_string(member_id) + NULL
                + offsets_field(positions, self.transaction.name))
        error, _ = self._ask((GROUP, GROUP_NAME), TXN_OFFSET_COMMIT[self.version], body,
                             partition_errors, ENDED | refusals)
        return not error

    def end(self, commits: bool) -> None:
        key, api = (TRANSACTION, self.id), END_TXN[self.version]
        body = self._identity() + pack(">?", commits)
        self.transaction.outcome = "unknown" if commits else "refused"
        self.transaction.end_sent_at = time.monotonic()
        try:
            if self.version == 1:
                self._ask(key, api, body, only_error)
            else:
                self.producer, self.sequences = self._ask(key, api, body, producer_result)[1], {}
        except Fenced:
            if not self.was_repeated:
                self.transaction.outcome = "refused"
            raise
        self.transaction.outcome = "done" if commits else "refused"
        self.transaction.ended_at = time.monotonic()
        if self.given_up_at is not None and self.given_up_at < self.began_at:
            self.given_up_at = None
        self.count("transactions committed" if commits else "transactions aborted")


class Copier(Transactor):
    """Copies its partitions of the jobs exactly once. It always continues from the group's offsets,
    so wrong offsets show as copies that are missing or double."""

    def __init__(self, shared: Shared, name: str, transactions: list[Transaction],
                 jobs: list[Partition], targets: list[list[Partition]]) -> None:
        super().__init__(shared, name, transactions)
        self.jobs, self.targets, self.team = jobs, targets, GROUP_NAME

    def work(self) -> None:
        while True:
            try:
                self.initialize()
                while self._copy_some():
                    self.pause(0.05 if self.shared.is_ending else self.rng.uniform(0.3, 1.2))
                return
            except Fenced:
                self.back_off()

    def own_jobs(self) -> list[Partition]:
        return self.jobs

    def send_offsets(self, positions: dict[Partition, int]) -> bool:
        return self.commit_offsets(positions)

    def _positions(self, partitions: list[Partition]) -> dict[Partition, int]:
        by_index = {p.index: p for p in partitions}
        return {by_index[lookup.partition]: max(lookup.offset, 0)
                for lookup in (look_up(self, GROUP_NAME, partitions) if partitions else [])}

    def _copy_some(self) -> bool:
        """Returns False when all jobs are copied."""
        if self.shared.has_all_jobs and all(at >= p.committed_end
                                            for p, at in self._positions(self.jobs).items()):
            return False
        positions = self._positions(self.own_jobs())
        keys: dict[Partition, list[str]] = {}
        got = consume(self, positions, 0.3)
        for source, records in got.items():
            for record in records:
                for partitions in self.targets:
                    p = partitions[record.offset // 4 % len(partitions)]
                    # In a compacted topic, some jobs share a key, also with aborted records.
                    offset = record.offset // 4 if p.is_compacted else record.offset
                    if (key := copy_key(source.index, offset)) not in keys.setdefault(p, []):
                        keys[p].append(key)
        if keys:
            self._transact(keys, {p: positions[p] for p in got})
        return True

    def _transact(self, keys: dict[Partition, list[str]], positions: dict[Partition, int]) -> None:
        self.begin()
        self.write(keys)
        if self.takes_chance(0.3):  # so that others meet an open transaction
            self.pause(self.rng.uniform(0, 0.5))
        if self.takes_chance(0.04):  # its next request may begin another transaction
            self.dawdle(TIMEOUT_MS / 1000 * self.rng.uniform(1, 1.5))
        if not self.send_offsets(positions):
            self.end(commits=False)
            return
        if self.takes_chance(0.02):
            self.dawdle(TIMEOUT_MS / 1000 * self.rng.uniform(0.9, 1.3))
        if self.takes_chance(0.08):
            self._commit_as_zombie()
        else:
            self.end(commits=not self.takes_chance(0.15))

    def _commit_as_zombie(self) -> None:
        old = self.producer, self.version
        self.initialize()
        new = self.producer, self.version
        self.transaction.was_replaced = True
        self.producer, self.version = old
        try:
            self.end(commits=True)
        except Fenced:
            pass
        self.producer, self.version = new


class Deserter(Transactor):
    """Begins transactions under ever new ids and never returns, so only the timeout ends them."""

    def __init__(self, shared: Shared, transactions: list[Transaction],
                 partitions: list[Partition]) -> None:
        super().__init__(shared, "deserter", transactions)
        self.partitions = partitions

    def work(self) -> None:
        while not self.shared.is_ending:
            if self.takes_chance(0.06):
                self.id = f"deserter {len(self.transactions)}"
                self.given_up_at = None
                try:
                    self.initialize()
                    self.begin()
                    self.write({p: ["deserted"] for p in self.rng.sample(self.partitions, 2)})
                    self.count("transactions deserted")
                except Fenced:
                    pass
            self.pause(0.5)
