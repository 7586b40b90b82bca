"""A consumer's side of an incremental fetch session (KIP-227)."""
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from .history import Partition
from .wire import Address


class Want(NamedTuple):
    leader_epoch: int
    offset: int


@dataclass
class Session:
    by_id: bool = False  # whether its requests name topics by their ids
    id: int = 0
    epoch: int = 0  # of the next request; 0 asks for a new session, and -1 for none
    opened_at: float = 0
    wants: dict[Partition, Want] = field(default_factory=dict)  # as the broker has them
    told: dict[Partition, int] = field(default_factory=dict)  # high watermarks; -1 for an error

    def changes(self, wants: dict[Partition, Want]) -> tuple[list[Partition], list[Partition]]:
        """Returns the partitions that the next request must name, and those that it forgets."""
        return ([p for p, want in wants.items() if self.wants.get(p) != want],
                [p for p in self.wants if p not in wants])

    def restart(self, session_id: int) -> None:
        """The next request names all partitions, and closes the session with this id."""
        self.id, self.epoch, self.wants, self.told = session_id, min(self.epoch, 0), {}, {}

    def advance(self, session_id: int, wants: dict[Partition, Want], told: dict[Partition, int],
                now: float) -> None:
        if not session_id:
            self.restart(0)
            return
        if self.epoch == 0:
            self.opened_at = now
        self.id, self.epoch, self.wants = session_id, self.epoch + 1, wants
        self.told = {p: end for p, end in (self.told | told).items() if p in wants}

    def news(self, broker: Address) -> list[Partition]:
        """Returns the partitions whose watermark this broker has raised since it last told that. An
        acknowledgement from before the session may be that of an earlier process."""
        return [p for p, end in self.told.items() if (last := p.acknowledged_by.get(broker))
                and last.sent_at > self.opened_at and last.end_offset > end]

    def faults(self, wanted: Collection[Partition], news: list[Partition],
               answered: Collection[Partition]) -> Iterator[str]:
        """Judges an answer. `news` is from the time of the request."""
        for p in answered:
            if p not in wanted:
                yield f"has {p}, which was not asked for"
        for p in wanted:
            if p not in answered and (p not in self.wants or p in news):
                yield f"leaves out {p}, of which the session has not told the newest state"
