"""Copiers that share the jobs as members of a group, and name their member when they commit."""
import time
from typing import NamedTuple

from . import errors
from .client import Shared
from .groups import HEARTBEAT_MS, SESSION_MS, ClassicMember, ConsumerMember, Member
from .history import Commit, Grant, Group, Partition, Transaction
from .transactions import Copier

NOT_THE_OWNER = frozenset({errors.UNKNOWN_MEMBER_ID, errors.ILLEGAL_GENERATION})


class Seat(NamedTuple):
    member_id: str
    epoch: int
    partitions: list[Partition]


NO_SEAT = Seat("", -1, [])


class Heart(Member):
    """Keeps a copier in its group. It has its own thread, so the group can rebalance at any moment
    of a transaction."""

    def __init__(self, shared: Shared, group: Group, number: int, jobs: list[Partition]) -> None:
        super().__init__(shared, group, number, jobs)
        self.seat = NO_SEAT
        self.is_needed = True

    def work(self) -> None:
        while self.is_needed:
            self.keep_membership()
            if self.takes_chance(0.01):
                self.dawdle(SESSION_MS / 1000 * self.rng.uniform(0.8, 1.6))
            elif self.takes_chance(0.06):
                self.positions = {}
                self.leave()
                self.dawdle(self.rng.uniform(0, 1))
            self.pause(HEARTBEAT_MS / 1000 * self.rng.uniform(0.8, 1.2))
        if self.member_id:
            self.leave()

    def take(self, assigned: list[int], asked_at: float = 0) -> None:
        now, partitions = time.monotonic(), [self.jobs[index] for index in assigned]
        self.group.grants += [Grant(self.member_id, self.epoch, index, now, asked_at)
                              for index in assigned]
        self.seat = Seat(self.member_id, self.epoch, partitions)
        self.positions = dict.fromkeys(partitions, 0)

    def commit(self) -> None:
        """The transactions do that."""


class ClassicHeart(Heart, ClassicMember):
    pass


class ConsumerHeart(Heart, ConsumerMember):
    pass


class GroupCopier(Copier):
    def __init__(self, shared: Shared, number: int, transactions: list[Transaction], group: Group,
                 jobs: list[Partition], targets: list[list[Partition]]) -> None:
        super().__init__(shared, f"copier {number}", transactions, jobs, targets)
        self.heart = (ClassicHeart if group.is_classic else ConsumerHeart)(shared, group, number,
                                                                           jobs)
        self.seat = NO_SEAT

    def work(self) -> None:
        try:
            super().work()
        finally:
            self.heart.is_needed = False

    def own_jobs(self) -> list[Partition]:
        """The seat is taken before the offsets are looked up, and holds for one transaction. Often
        the copier goes on with the last one, as a program that has not polled since."""
        if not (self.seat.partitions and self.takes_chance(0.5)):
            self.seat = self.heart.seat if self.heart.positions else NO_SEAT
        return self.seat.partitions

    def send_offsets(self, positions: dict[Partition, int]) -> bool:
        member_id, epoch, _ = self.seat
        sent_at = time.monotonic()
        is_done = self.commit_offsets(positions, member_id, epoch, NOT_THE_OWNER)
        self.heart.group.commits += [
            Commit(self.transaction.name, member_id, epoch, p.index, offset, sent_at,
                   time.monotonic(), "done" if is_done else "refused")
            for p, offset in positions.items()]
        self.count("offsets of copiers " + ("accepted" if is_done else "refused"))
        return is_done
