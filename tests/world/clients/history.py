"""What the clients did and saw. They only add to it, and checks.py judges it at the end.

All times are seconds of the monotonic clock.
"""
import math
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

from .wire import Address

Content = tuple[str, str | None]  # a key, and a value or a tombstone
Outcome = Literal["done", "refused", "unknown"]
Access = Literal["no login", "denied", "logged in", "served"]  # only a replica can serve
NO_OFFSET = -1  # DUPLICATE_SEQUENCE_NUMBER acknowledges a batch without telling its offset


class Record(NamedTuple):
    offset: int
    key: str
    value: str | None

    @property
    def content(self) -> Content:
        return self.key, self.value


class Write(NamedTuple):
    """One acknowledged batch."""
    topic: str
    partition: int
    acks: int  # 1, or -1 for all
    broker: int
    sent_at: float
    acked_at: float
    offset: int


class Read(NamedTuple):
    """The records that a consumer got for a range of offsets."""
    offset: int
    end_offset: int
    records: list[Record]


class End(NamedTuple):
    """A broker's answer to the question for the latest offset."""
    broker: int
    offset: int
    known_offset: int  # Partition.committed_end or stable_end when the question was sent
    answered_at: float = 0
    is_stable: bool = False  # the question had read_committed


class Search(NamedTuple):
    """A broker's answer to the question for the first offset at or after a time."""
    broker: int
    time_ms: int
    offset: int
    found_ms: int
    known_offset: int  # Partition.committed_end when the question was sent


class Acknowledgement(NamedTuple):
    sent_at: float
    end_offset: int


@dataclass(eq=False)
class Partition:
    topic: str
    index: int
    is_compacted: bool = False
    is_transactional: bool = False  # it is read with read_committed
    sent: dict[Content, int] = field(default_factory=dict)  # to the position in the sending order
    promised: list[Record] = field(default_factory=list)  # acknowledged with acks=all
    unpromised: list[tuple[Write, Record]] = field(default_factory=list)  # with acks=1
    reads: list[Read] = field(default_factory=list)
    ends: list[End] = field(default_factory=list)
    committed_end: int = 0  # the highest offset that a client knows to be committed, plus one
    stable_end: int = 0  # the same for the last stable offset
    acknowledged_by: dict[Address, Acknowledgement] = field(default_factory=dict)  # the last one
    searches: list[Search] = field(default_factory=list)
    times: dict[int, int] = field(default_factory=dict)  # of each offset that was read, in ms
    read_at: list[float] = field(default_factory=list)  # when its leader gave a Tail records
    log: list[Record] | None = None  # what was read back at the end

    def __str__(self) -> str:
        return f"{self.topic}-{self.index}"

    def note_sent(self, contents: list[Content]) -> None:
        for content in contents:
            self.sent.setdefault(content, len(self.sent))

    def note_committed(self, end_offset: int) -> None:
        self.committed_end = max(self.committed_end, end_offset)

    def note_acknowledged(self, broker: Address, sent_at: float, end_offset: int) -> None:
        self.acknowledged_by[broker] = Acknowledgement(sent_at, end_offset)
        self.note_committed(end_offset)

    def note_stable(self, end_offset: int) -> None:
        self.stable_end = max(self.stable_end, end_offset)


@dataclass
class Table:
    """A compacted partition with one writer, and what one reader got of it."""
    p: Partition
    tombstones_s: float  # delete.retention.ms
    changes: list[tuple[float, Record]] = field(default_factory=list)  # with when each was sent
    reads: list[tuple[float, Read]] = field(default_factory=list)  # with when each was answered


@dataclass(eq=False)
class Transaction:
    """Its name is the value of all its records. It is refused until its commit is sent."""
    name: str
    outcome: Outcome = "refused"
    was_replaced: bool = False  # another producer had its id before it sent the commit
    acknowledged: list[tuple[Partition, Record]] = field(default_factory=list)
    ended_at: float = 0  # when its commit or abort was confirmed
    end_sent_at: float = 0


class Grant(NamedTuple):
    """A member was told that it has a partition, in a generation or member epoch."""
    member: str
    epoch: int
    partition: int
    at: float
    asked_at: float = 0


class Hold(NamedTuple):
    """A member had a partition, and the coordinator knew no better: it had not removed it."""
    member: str
    partition: int
    since: float
    until: float


class Commit(NamedTuple):
    name: str  # stored as the offset's metadata
    member: str
    epoch: int
    partition: int
    offset: int
    sent_at: float
    ended_at: float
    outcome: Outcome


class Lookup(NamedTuple):
    """The answer to an OffsetFetch."""
    partition: int
    offset: int
    commit_name: str
    asked_at: float


@dataclass
class Group:
    name: str
    grants: list[Grant] = field(default_factory=list)
    commits: list[Commit] = field(default_factory=list)
    lookups: list[Lookup] = field(default_factory=list)
    is_classic: bool = False  # so all members have one generation
    holds: list[Hold] = field(default_factory=list)  # with the protocol of KIP-848


class Delivery(NamedTuple):
    partition: int
    offset: int
    asked_at: float


class Verdict(NamedTuple):
    """An accept or a reject."""
    partition: int
    offset: int
    is_accept: bool
    ended_at: float
    outcome: Outcome


@dataclass
class Queue:
    name: str
    deliveries: list[Delivery] = field(default_factory=list)
    verdicts: list[Verdict] = field(default_factory=list)


class MetadataView(NamedTuple):
    broker: int
    value: str
    quotas: list[str]
    topics: list[str]


@dataclass
class Changes:
    """Acknowledged changes of metadata. A request without an answer may take effect at any time."""
    value: str | None = None  # of one setting
    unanswered_values: list[str] = field(default_factory=list)
    quotas: list[str] = field(default_factory=list)
    topics: dict[str, bool] = field(default_factory=dict)  # whether it exists
    may_return: list[str] = field(default_factory=list)  # topics with an unanswered creation
    views: list[MetadataView] = field(default_factory=list)  # what was read back at the end


class Change(NamedTuple):
    """A change of users or ACLs. The default is one that nobody has asked for."""
    sent_at: float = math.inf  # the first time
    acked_at: float = math.inf
    acked_by: int = -1
    awaited: tuple[int, ...] = ()  # that broker had to wait until these had the change


@dataclass
class Right:
    """A password or an ACL. It is given once, and taken away at most once."""
    given: Change = Change()
    taken: Change = Change()


class Login(NamedTuple):
    user: str
    secret: str
    password: Right
    acl: Right

    def __str__(self) -> str:
        return f"{self.user} with \"{self.secret}\""

    def outcomes(self) -> tuple[Access, ...]:
        """Returns what it gets when all changes have reached the broker."""
        if self.password.taken.acked_at < math.inf:
            return ("no login",)
        return ("denied",) if self.acl.taken.acked_at < math.inf else ("served", "logged in")


class Attempt(NamedTuple):
    login: Login
    broker: int
    access: Access
    sent_at: float
    answered_at: float


@dataclass
class Rights:
    logins: list[Login] = field(default_factory=list)
    attempts: list[Attempt] = field(default_factory=list)


class Work(NamedTuple):
    """How a copier, or a group or a queue on one partition, got on."""
    name: str
    topics: tuple[str, ...]  # that it needs
    steps: list[float]
    rests: list[tuple[float, float]]  # when one of its clients paused on purpose


def placed(contents: list[Content], offset: int) -> list[Record]:
    """Returns the records of a batch that was acknowledged at this offset."""
    return [Record(NO_OFFSET if offset == NO_OFFSET else offset + index, *content)
            for index, content in enumerate(contents)]


def copy_key(partition: int, offset: int) -> str:
    """Returns the key with which a transaction copies a job."""
    return f"{partition}/{offset}"
