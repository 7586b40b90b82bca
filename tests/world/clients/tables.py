"""The writer and the lagging reader of a compacted topic."""
import time

from .client import Client, Shared
from .history import Content, Table
from .readers import read_on
from .writers import KeyWriter

LAG_S_MIN, LAG_S_MAX = 2.0, 6.0
TOMBSTONES_S = 8  # delete.retention.ms; only a harm makes the reader later than that


class TableWriter(KeyWriter):
    def __init__(self, shared: Shared, table: Table) -> None:
        super().__init__(shared, table.p, 0.3)
        self.table = table

    def write(self, waiting: list[tuple[list[Content], bytes]]) -> None:
        sent_at, count = time.monotonic(), len(self.p.promised)
        super().write(waiting)
        self.table.changes += [(sent_at, record) for record in self.p.promised[count:]]


class TableReader(Client):
    """Stays away for so long that what it has not read yet is compacted."""

    def __init__(self, shared: Shared, table: Table) -> None:
        super().__init__(shared, f"lagging reader of {table.p}")
        self.table = table

    def work(self) -> None:
        p, offset, due = self.table.p, 0, 0.0
        while not (self.shared.has_all_jobs and offset >= p.committed_end):
            if time.monotonic() < due and not self.shared.has_all_jobs:
                self.pause(0.25)
            elif read := read_on(self, self.shared.leader(p).broker, {p: offset}, 0.3).get(p):
                self.table.reads.append((time.monotonic(), read))
                self.count("compacted before the lagging reader came",
                           read.end_offset - offset - len(read.records))
                offset, self.failures = read.end_offset, 0
                if offset >= p.committed_end:
                    due = time.monotonic() + self.rng.uniform(LAG_S_MIN, LAG_S_MAX)
            else:
                self.back_off()
