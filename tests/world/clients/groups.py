"""Members of consumer groups, with the classic protocol and with that of KIP-848.

They read the jobs and commit their positions. Now and then one leaves, or freezes for longer than
its session and then commits as if nothing had happened.
"""
import time
from struct import pack

from . import errors
from .client import GROUP, Client, Shared, only_error, partition_errors
from .history import Commit, Grant, Group, Hold, Lookup, Outcome, Partition
from .readers import consume
from .wire import (NULL, Api, Reader, array, blob, compact_array, compact_numbers, compact_string,
                   numbers, string)

OFFSET_COMMIT = Api("OffsetCommit", 8, 9, True)
OFFSET_FETCH = Api("OffsetFetch", 9, 7, True)
JOIN_GROUP = Api("JoinGroup", 11, 4)
HEARTBEAT = Api("Heartbeat", 12, 2)
LEAVE_GROUP = Api("LeaveGroup", 13, 2)
SYNC_GROUP = Api("SyncGroup", 14, 2)
CONSUMER_HEARTBEAT = Api("ConsumerGroupHeartbeat", 68, 1, True)
SESSION_MS = 3000
HEARTBEAT_MS = 600
NOT_A_MEMBER = frozenset({errors.UNKNOWN_MEMBER_ID, errors.ILLEGAL_GENERATION,
                          errors.REBALANCE_IN_PROGRESS})
FENCED = frozenset({errors.UNKNOWN_MEMBER_ID, errors.FENCED_MEMBER_EPOCH})


def look_up(client: Client, group: str, partitions: list[Partition]) -> list[Lookup]:
    """Returns the committed offsets. It waits for those that a transaction holds."""
    def parse(answer: Reader) -> tuple[int, list[Lookup]]:
        found, worst = [], 0
        answer.take(">i")
        for _ in answer.structures():
            answer.string()
            for _ in answer.structures():
                index, offset = answer.take(">iq4x")
                found.append(Lookup(index, offset, answer.string(), asked_at))
                worst = answer.number(">h") or worst
        if not (error := answer.number(">h")):  # Java's consumer throws after any other here
            client.expect(OFFSET_FETCH, client.coordinators[GROUP, group], worst,
                          {errors.UNSTABLE_OFFSET_COMMIT})
        return error or worst, found

    topic = compact_string(partitions[0].topic) + compact_numbers(p.index for p in partitions)
    body = compact_string(group) + compact_array([topic]) + b"\1"
    while True:
        asked_at = time.monotonic()
        if result := client.try_coordinator((GROUP, group), OFFSET_FETCH, body, parse):
            return result[1]


def offsets_field(positions: dict[Partition, int], metadata: str) -> bytes:
    """Returns the topics of an OffsetCommit or a TxnOffsetCommit."""
    return compact_array([compact_string(next(iter(positions)).topic) + compact_array(
        pack(">iqi", p.index, offset, -1) + compact_string(metadata)
        for p, offset in positions.items())])


def heartbeat_result(answer: Reader) -> tuple[int, tuple[int, list[int] | None]]:
    """Parses a heartbeat of a consumer group or a share group: the epoch, and any assignment."""
    error, _, _ = answer.number(">4xh"), answer.string(), answer.string()
    epoch, has_assignment = answer.take(">i4xb")
    if has_assignment < 0:
        return error, (epoch, None)
    assigned = []
    for _ in answer.structures():
        answer.raw(16)
        assigned += answer.numbers()
    return error, (epoch, sorted(assigned))


class Member(Client):
    def __init__(self, shared: Shared, group: Group, number: int, jobs: list[Partition]) -> None:
        super().__init__(shared, f"{group.name} {number}")
        self.group, self.jobs, self.key = group, jobs, (GROUP, group.name)
        self.team, self.member_id, self.epoch, self.commits = group.name, "", 0, 0
        self.positions: dict[Partition, int] = {}  # of the partitions that it has
        self.committed: dict[Partition, int] = {}

    def keep_membership(self) -> None:
        raise NotImplementedError

    def leave(self) -> None:
        raise NotImplementedError

    def work(self) -> None:
        while not (self.shared.has_all_jobs and self._has_group_all()):
            due = time.monotonic() + HEARTBEAT_MS / 1000 * self.rng.uniform(0.8, 1.2)
            self.keep_membership()
            for records in consume(self, self.positions, 0.2).values():
                self.count(f"read by {self.group.name}", len(records))
            if self.takes_chance(0.03):
                self.dawdle(SESSION_MS / 1000 * self.rng.uniform(0.8, 1.6))
            self.commit()
            if self.takes_chance(0.04):
                self.leave()
                self.positions = {}
                self.dawdle(self.rng.uniform(0, 2))
            elif self.takes_chance(0.2):
                self.group.lookups += look_up(self, self.group.name, self.jobs)
            self.pause(max(due - time.monotonic(), 0.01))
        self.group.lookups += look_up(self, self.group.name, self.jobs)
        if self.member_id:
            self.leave()

    def _has_group_all(self) -> bool:
        reached = {(c.partition, c.offset) for c in self.group.commits if c.outcome == "done"}
        return all((p.index, p.committed_end) in reached or not p.committed_end for p in self.jobs)

    def take(self, assigned: list[int], asked_at: float = 0) -> None:
        """Goes on with these partitions. New ones begin at the group's offsets."""
        now, partitions = time.monotonic(), [self.jobs[index] for index in assigned]
        self.group.grants += [Grant(self.member_id, self.epoch, index, now, asked_at)
                              for index in assigned]
        self.count(f"assignments of {self.group.name}")
        self.positions = {p: offset for p, offset in self.positions.items() if p in partitions}
        if new := [p for p in partitions if p not in self.positions]:
            for lookup in look_up(self, self.group.name, new):
                self.group.lookups.append(lookup)
                self.positions[self.jobs[lookup.partition]] = max(lookup.offset, 0)
                self.committed.pop(self.jobs[lookup.partition], None)

    def commit(self) -> None:
        moved = {p: at for p, at in self.positions.items() if at != self.committed.get(p)}
        if not moved:
            return
        if not self.commits:  # so that a later commit has old and new partitions
            moved = dict([moved.popitem()])
        elif self.takes_chance(0.7):  # as Java's consumer does
            moved = dict(sorted(self.positions.items(), key=lambda it: it[0].index))
        self.commits += 1
        name, sent_at = f"{self.name}.{self.commits}", time.monotonic()
        body = (compact_string(self.group.name) + pack(">i", self.epoch)
                + compact_string(self.member_id) + NULL + offsets_field(moved, name))
        outcome: Outcome = "unknown"
        try:
            if result := self.try_coordinator(self.key, OFFSET_COMMIT, body, partition_errors,
                                              NOT_A_MEMBER | {errors.STALE_MEMBER_EPOCH}):
                outcome = "refused" if result[0] else "done"
        finally:
            self.group.commits += [Commit(name, self.member_id, self.epoch, p.index, offset,
                                          sent_at, time.monotonic(), outcome)
                                   for p, offset in moved.items()]
        self.count(f"commits of {self.group.name} {outcome}")
        if outcome == "done":
            self.committed.update(moved)


class ClassicMember(Member):
    is_stable = False

    def keep_membership(self) -> None:
        if self.is_stable:
            result = self.try_coordinator(self.key, HEARTBEAT, self._identity(), only_error,
                                          NOT_A_MEMBER)
            if result is None or not result[0]:
                return
            if result[0] == errors.REBALANCE_IN_PROGRESS:
                self.commit()
        self.positions, self.is_stable = {}, False
        while not self.is_stable:
            self._join()

    def _identity(self) -> bytes:
        return string(self.group.name) + pack(">i", self.epoch) + string(self.member_id)

    def _join(self) -> None:
        subscription = b"\0\0" + array([string(self.jobs[0].topic)]) + pack(">i", -1)
        body = (string(self.group.name) + pack(">ii", SESSION_MS, SESSION_MS)
                + string(self.member_id) + string("consumer")
                + array([string("roundrobin") + blob(subscription)]))
        error, (epoch, member_id, members) = self.ask_coordinator(
            self.key, JOIN_GROUP, body, _join_result,
            {errors.MEMBER_ID_REQUIRED, errors.UNKNOWN_MEMBER_ID, errors.REBALANCE_IN_PROGRESS},
            SESSION_MS / 1000)
        if error == errors.MEMBER_ID_REQUIRED:
            self.member_id = member_id
            return
        if not error:
            self.member_id, self.epoch = member_id, epoch
            error = self._sync(members)
        if error == errors.UNKNOWN_MEMBER_ID:
            self.member_id = ""
        if error:
            self.back_off()

    def _sync(self, members: list[str]) -> int:
        """`members` is empty unless this one leads the group."""
        self.rng.shuffle(members)
        shares = (string(member) + blob(
            b"\0\0" + array([string(self.jobs[0].topic)
                             + numbers(range(place, len(self.jobs), len(members)))])
            + pack(">i", -1)) for place, member in enumerate(members))
        error, data = self.ask_coordinator(
            self.key, SYNC_GROUP, self._identity() + array(shares),
            lambda answer: (answer.number(">4xh"), answer.blob()), NOT_A_MEMBER, SESSION_MS / 1000)
        if not error:
            assignment = Reader(data, at=6)
            assignment.string()
            self.take(assignment.numbers())
            self.is_stable = True
        return error

    def leave(self) -> None:
        body = string(self.group.name) + string(self.member_id)
        self.try_coordinator(self.key, LEAVE_GROUP, body, only_error, {errors.UNKNOWN_MEMBER_ID})
        self.member_id, self.is_stable = "", False


def _join_result(answer: Reader) -> tuple[int, tuple[int, str, list[str]]]:
    error, generation = answer.take(">4xhi")
    _, _, member_id = answer.string(), answer.string(), answer.string()
    return error, (generation, member_id,
                   [(answer.string(), answer.blob())[0] for _ in answer.structures()])


class ConsumerMember(Member):
    is_known = False  # the coordinator has all fields of the heartbeat, so they are left out
    held: dict[int, float] = {}  # since when, of the partitions that no heartbeat has given up

    def keep_membership(self) -> None:
        self.member_id = self.member_id or f"{self.name} {self.rng.getrandbits(32):08x}"
        while self._heartbeat():
            pass

    def _body(self, epoch: int) -> bytes:
        topic = self.jobs[0].topic
        head = (compact_string(self.group.name) + compact_string(self.member_id)
                + pack(">i", epoch) + NULL + NULL)
        if self.is_known:
            return head + pack(">i", -1) + NULL * 4
        owned = self.shared.topic_ids[topic] + compact_numbers(p.index for p in self.positions)
        return (head + pack(">i", SESSION_MS) + compact_array([compact_string(topic)], b"")
                + NULL + NULL + compact_array([owned] if self.positions else []))

    def _heartbeat(self) -> bool:
        """Returns whether the next heartbeat is due at once."""
        asked_at, held = time.monotonic(), self.held if self.epoch else {}
        self.held = {p.index: held[p.index] for p in self.positions if p.index in held}
        result = self.try_coordinator(self.key, CONSUMER_HEARTBEAT, self._body(self.epoch),
                                      heartbeat_result, FENCED)
        self.is_known = False
        if result is None:
            return False
        error, (epoch, assigned) = result
        if error:
            self.epoch, self.positions = 0, {}
            return False
        owned = sorted(p.index for p in self.positions)
        assigned = owned if assigned is None else assigned
        self.group.holds += [Hold(self.member_id, *it, asked_at) for it in held.items()]
        self.held = dict.fromkeys(assigned, time.monotonic()) | self.held
        had_epoch, self.epoch = self.epoch, epoch
        if not set(owned) <= set(assigned):
            self.commit()
            if self.takes_chance(0.5):  # the next owner has to wait
                self.dawdle(HEARTBEAT_MS / 1000 * self.rng.uniform(0, 1.5))
        if (epoch, assigned) != (had_epoch, owned):
            self.take(assigned, asked_at)
        self.is_known = assigned == owned
        return not self.is_known

    def leave(self) -> None:
        self.is_known = True
        # As in Kafka, there is no group until a member has joined.
        allowed = FENCED if self.epoch else FENCED | {errors.GROUP_ID_NOT_FOUND}
        self.try_coordinator(self.key, CONSUMER_HEARTBEAT, self._body(-1), heartbeat_result,
                             allowed)
        self.member_id, self.epoch, self.is_known = "", 0, False
