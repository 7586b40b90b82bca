"""The modelled machines: how far apart they are, and what their disks can do."""
from typing import Any, NamedTuple


class Hardware(NamedTuple):
    trip_ms: float  # a round trip between two nodes
    sync_ms: float
    mb_s: int
    operations: int = 0  # a second; 0: the disk does one thing at a time, and each takes a sync

    def __str__(self) -> str:
        limit = f"{self.operations:,} operations/s" if self.operations else "one sync at a time"
        return f"R = {self.trip_ms} ms, S = {self.sync_ms} ms, {self.mb_s:,} MB/s, {limit}"

    def apply_to_disk(self, disk: Any) -> None:
        disk.sync_ns, disk.bytes_per_s = round(self.sync_ms * 1e6), self.mb_s * 10**6
        disk.operation_ns = 10**9 // self.operations if self.operations else 0

    def apply_to_link(self, link: Any) -> None:
        link.delay_ns = round(self.trip_ms * 1e6 / 2)


HARDWARE = {
    "nvme": Hardware(0.4, 0.2, 2000, 200_000),
    "cloud": Hardware(2, 2, 1000, 3000),
    "cloud16k": Hardware(2, 2, 1000, 16_000),
    "cloud125": Hardware(2, 2, 125, 3000),
    "cloud125x16k": Hardware(2, 2, 125, 16_000),
    "spinning": Hardware(2, 8, 150),
    "sites": Hardware(30, 1, 1000, 3000),
    "slow50": Hardware(10, 20, 150),
    "slow25": Hardware(10, 40, 150),
}
