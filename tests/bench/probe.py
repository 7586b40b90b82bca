"""A probe of the disk. Beside a load, it tells the disk's own stalls from those of a server."""
import contextlib
import os
import tempfile
import threading
import time
from collections.abc import Iterator
from pathlib import Path

PERIOD_S = 0.01
PAGE = os.urandom(4096)

Samples = list[tuple[float, float]]  # when something began, in Unix time, and the ms that it took


@contextlib.contextmanager
def disk_probe(folder: Path) -> Iterator[Samples]:
    """Meanwhile it syncs 4 KiB every 10 ms. It overwrites one page, so that the file system has
    nothing else to commit, and the time is that of the disk's queue."""
    samples: Samples = []
    done = threading.Event()

    def sync(fd: int) -> float:
        began = time.monotonic()
        os.pwrite(fd, PAGE, 0)
        os.fdatasync(fd)
        return time.monotonic() - began

    def repeat(fd: int) -> None:
        while True:
            began, took_s = time.time(), sync(fd)
            samples.append((began, took_s * 1000))
            if done.wait(max(PERIOD_S - took_s, 0)):
                return

    with tempfile.TemporaryFile(dir=folder) as file:
        sync(file.fileno())  # the first one allocates the page
        thread = threading.Thread(target=repeat, args=(file.fileno(),))
        thread.start()
        try:
            yield samples
        finally:
            done.set()
            thread.join()


def percentiles(samples: Samples, prefix: str = "") -> dict[str, float]:
    took = sorted(ms for _, ms in samples)
    return {f"{prefix}p50": took[len(took) // 2], f"{prefix}p99": took[len(took) * 99 // 100],
            f"{prefix}max": took[-1]} if took else {}
