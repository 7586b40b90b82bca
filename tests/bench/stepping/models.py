"""The modelled machines."""
from typing import NamedTuple


class Model(NamedTuple):
    """Half a round trip and a sync are whole steps."""
    trip_ms: float
    sync_ms: float
    step_ms: float
    mb_s: int
    operations: int = 0  # a second; 0: the disk does one thing at a time, and each takes a sync

    def __str__(self) -> str:
        limit = f"{self.operations:,} operations/s" if self.operations else "one sync at a time"
        return f"R = {self.trip_ms} ms, S = {self.sync_ms} ms, {self.mb_s:,} MB/s, {limit}"


MODELS = {
    "nvme": Model(0.4, 0.2, 0.2, 2000, 200_000),
    "cloud": Model(2, 2, 0.5, 1000, 3000),
    "cloud16k": Model(2, 2, 0.5, 1000, 16_000),
    "cloud125": Model(2, 2, 0.5, 125, 3000),
    "cloud125x16k": Model(2, 2, 0.5, 125, 16_000),
    "spinning": Model(2, 8, 1, 150),
    "sites": Model(30, 1, 1, 1000, 3000),
    "slow50": Model(10, 20, 5, 150),
    "slow25": Model(10, 40, 5, 150),
}
