"""Brings the machine into the state of one that has run a broker for a while."""
import os
import sys
import time
from pathlib import Path
from typing import IO

from probe import disk_probe, percentiles

QUIET_MS = 5
REST_S_MAX = 120
STEP_BYTES = 256 << 20


def disk_rest(folder: Path) -> None:
    """A disk can stall for long after gigabytes were written and deleted."""
    os.sync()
    for _ in range(2 * REST_S_MAX):
        with disk_probe(folder) as samples:
            time.sleep(0.5)
        if percentiles(samples)["max"] < QUIET_MS:
            return
    print("bench: the disk does not come to rest", file=sys.stderr)


def free_bytes() -> int:
    return os.sysconf("SC_AVPHYS_PAGES") * os.sysconf("SC_PAGESIZE")


class Ballast:
    """Keeps the page cache full, with the zeros of a file that has no blocks.

    So each page that a server takes has to be taken from another file first. Free memory would also
    be unfair by chance: a virtual machine gives it back to its host within seconds, and its next
    use costs more than all the work of a broker."""

    def __init__(self, file: IO[bytes]) -> None:
        self.file = file
        file.truncate(1 << 43)

    def fill(self) -> None:
        """Reads until the free memory stops falling, be it at the machine's limit or a cgroup's."""
        with open(os.devnull, "wb") as nowhere:
            while True:
                before = free_bytes()
                os.sendfile(nowhere.fileno(), self.file.fileno(), None, STEP_BYTES)
                if before - free_bytes() < STEP_BYTES // 4:
                    return
