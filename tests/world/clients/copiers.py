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


class Heart(Member):
    """Keeps a copier in its group. It has its own thread, so the group can rebalance at any moment
    of a transaction."""

    def __init__(self, shared: Shared, group: Group, number: int, jobs: list[Partition]) -> None:
        super().__init__(shared, group, number, jobs)
        self.seats: list[Seat] = []
        self.is_needed = True

    def work(self) -> None:
        while self.is_needed:
            self.keep_membership()
            if self.takes_chance(0.01):
                self.dawdle(SESSION_MS / 1000 * self.rng.uniform(0.8, 1.6))
            elif self.takes_chance(0.04):
                self.positions = {}
                self.leave()
                self.dawdle(self.rng.uniform(0, 1))
            self.pause(HEARTBEAT_MS / 1000 * self.rng.uniform(0.8, 1.2))
        if self.member_id:
            self.leave()

    def take(self, assigned: list[int]) -> None:
        now, partitions = time.monotonic(), [self.jobs[index] for index in assigned]
        self.group.grants += [Grant(self.member_id, self.epoch, index, now) for index in assigned]
        self.seats.append(Seat(self.member_id, self.epoch, partitions))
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
        self.seat = Seat("", -1, [])

    def work(self) -> None:
        try:
            super().work()
        finally:
            self.heart.is_needed = False

    def own_jobs(self) -> list[Partition]:
        """The seat is taken before the offsets are looked up, and holds for one transaction."""
        if not self.heart.positions:
            return []
        self.seat = self.heart.seats[-1]
        return self.seat.partitions

    def send_offsets(self, positions: dict[Partition, int]) -> bool:
        member_id, epoch, _ = self.seat
        if len(self.heart.seats) > 1 and self.takes_chance(0.12):
            member_id, epoch, _ = self.heart.seats[-2]  # as a program that keeps old metadata
        sent_at = time.monotonic()
        is_done = self.commit_offsets(positions, member_id, epoch, NOT_THE_OWNER)
        self.heart.group.commits += [
            Commit(self.transaction.name, member_id, epoch, p.index, offset, sent_at,
                   time.monotonic(), "done" if is_done else "refused")
            for p, offset in positions.items()]
        self.count("offsets of copiers " + ("accepted" if is_done else "refused"))
        return is_done
