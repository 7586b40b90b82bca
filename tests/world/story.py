"""What the world did to the cluster, and what it saw. judge.py reads it."""
import math
import time
from dataclasses import dataclass, field
from typing import NamedTuple

from clients.findings import Finding

Partition = tuple[str, int]


@dataclass(eq=False)
class Harm:
    kind: str
    node: int
    other: int  # the node at the other end of a link, or the number of a disk
    choice: float
    began_at: float
    ended_at: float = math.inf
    lingers_until: float = 0  # a flipped bit stays until the node has repaired or removed it

    def nodes(self) -> tuple[int, ...]:
        """Of a link between two nodes, the cluster may give up either end."""
        return (self.node, self.other) if self.kind in ("cut", "oneway") else (self.node,)

    def overlaps(self, start: float, end: float) -> bool:
        return self.began_at < end and self.ended_at > start


class Placement(NamedTuple):
    """A partition had these replicas from this time on."""
    seen_at: float
    replicas: tuple[int, ...]


class Complaint(NamedTuple):
    """A warning or an error in a node's log."""
    node: int
    at: float
    level: str
    text: str  # from the component on


@dataclass
class Story:
    began_at: float = field(default_factory=time.monotonic)
    harms: list[Harm] = field(default_factory=list)
    placements: dict[Partition, list[Placement]] = field(default_factory=dict)
    whole_at: list[float] = field(default_factory=list)  # when all replicas were seen in sync
    regrouped_at: float = math.inf  # when a drain first moved a vote
    complaints: list[Complaint] = field(default_factory=list)
    lines: list[str] = field(default_factory=list)
    findings: list[Finding] = field(default_factory=list)
    name: str = ""  # of its cluster, if the world has several

    def of(self, name: str) -> "Story":
        """Returns the story of one of several clusters. Lines and findings go to this one."""
        return Story(self.began_at, lines=self.lines, findings=self.findings, name=f"{name}: ")

    def clock(self, moment: float) -> str:
        """As in the nodes' logs."""
        minutes, seconds = divmod(moment - self.began_at, 60)
        return f"{minutes:02.0f}:{seconds:06.3f}"

    def tell(self, text: str) -> None:
        self.lines.append(f"{self.clock(time.monotonic())} {self.name}{text}")

    def find(self, rule: str, text: str) -> None:
        self.findings.append(Finding(rule, f"at {self.clock(time.monotonic())}, {self.name}{text}"))

    def place(self, partition: Partition, replicas: tuple[int, ...]) -> None:
        placements = self.placements.setdefault(partition, [])
        if not placements or set(placements[-1].replicas) != set(replicas):
            placements.append(Placement(time.monotonic(), replicas))

    def present_harms(self) -> list[Harm]:
        return [harm for harm in self.harms if harm.ended_at == math.inf]
