"""The driver's hold on the world: its clock, hosts, links, disks and processes.

Only a program that `enter` has started can import this. machine/model.h explains the fields.
"""
import ctypes
import os
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

HOSTS = 12
DISKS = 3
ROOT = Path("/dev/shm/world")
KEPT = ROOT / "kept"
ANY_PORT = -1
HANGS_NEVER, HANGS_IN_SYNCS, HANGS_IN_CHANGES = range(3)
MS = 1_000_000  # the model's times are nanoseconds
SECOND = 1000 * MS
FIRST_WALL_NS = 1_798_761_600 * SECOND  # a midnight, so that the logs show the time since the start
RECOUNTS: Counter[Path] = Counter()  # by disk
LIBRARY = ctypes.CDLL(None)
WITHOUT_SYNC = {name: value for name, value in os.environ.items() if name == "WITHOUT_SYNC"}


def _numbers(names: str) -> list[tuple[str, type]]:
    return [(name, ctypes.c_int64) for name in names.split()]


class Disk(ctypes.Structure):
    _fields_ = _numbers("""
        sync_ns sync_jitter_ns operation_ns bytes_per_s operations_until_ns bytes_until_ns hangs
        failing_syncs cold_one_in capacity_bytes used_bytes notes_changes changes_bytes syncs
        bytes frees_bytes_per_s dirty_bytes_max dirty_bytes write_backs read_bytes freed_bytes""")


class Host(ctypes.Structure):
    _fields_ = [*_numbers("is_off wall_ahead_ns monotonic_ahead_ns slept_ns"),
                ("disks", Disk * DISKS)]


class Link(ctypes.Structure):
    _fields_ = _numbers("""
        delay_ns jitter_ns bytes_per_s loses_one_in is_cut closed_port busy_until_ns bytes""")


class Model(ctypes.Structure):
    _fields_ = [*_numbers("now_ns tick_ns preempts_one_in window_bytes turns trace"),
                ("hosts", Host * HOSTS), ("links", Link * HOSTS * HOSTS)]


LIBRARY.world_model.restype = LIBRARY.world_changes.restype = ctypes.c_void_p
MODEL = Model.from_address(LIBRARY.world_model(ctypes.c_int64(ctypes.sizeof(Model))))
FIRST_NS = MODEL.now_ns
WALL_AHEAD_NS = FIRST_WALL_NS - FIRST_NS  # of a right clock


def begin() -> None:
    """Makes a world in which nothing takes time, and nothing is broken."""
    KEPT.mkdir(parents=True)
    MODEL.window_bytes = 4 << 20
    for host in MODEL.hosts:
        host.wall_ahead_ns = WALL_AHEAD_NS
        for disk in host.disks:
            disk.capacity_bytes = 1 << 40


def address(host: int) -> str:
    return f"127.0.1.{host}"


def disk_folder(host: int, disk: int) -> Path:
    return ROOT / str(host) / str(disk)


def changes_of(disk: Disk) -> bytes:
    return ctypes.string_at(LIBRARY.world_changes(ctypes.byref(disk)), disk.changes_bytes)


def changes_in_place(disk: Disk) -> memoryview:
    return ctypes.memoryview_at(LIBRARY.world_changes(ctypes.byref(disk)), disk.changes_bytes)


def recount(folder: Path) -> None:
    """Tells the disk that the driver has changed its files, and that all of them are synced."""
    RECOUNTS[folder] += 1
    LIBRARY.world_recount(bytes(folder))


def evict(path: Path) -> None:
    """The file leaves the page cache, so that its next reads wait for the disk."""
    LIBRARY.world_evict(bytes(path))


def await_sync(host: int, timeout_s: float) -> None:
    """Returns when a disk of this host has just begun a sync."""
    LIBRARY.world_await_sync(host, ctypes.c_int64(MODEL.now_ns + int(timeout_s * SECOND)))


def await_output(host: int, timeout_s: float) -> None:
    """Returns when a program of this host has just written output."""
    LIBRARY.world_await_output(host, ctypes.c_int64(MODEL.now_ns + int(timeout_s * SECOND)))


def stand_still(real_s: float) -> None:
    """Waits in real time, during which nothing happens in the world."""
    LIBRARY.world_stand_still(ctypes.c_int64(int(real_s * SECOND)))


class Process:
    """A program on a host. It reads `given`, and appends its output to `log`, and by default its
    errors too."""

    def __init__(self, host: int, words: Sequence[str | Path], log: Path,
                 variables: dict[str, str] | None = None, errors: Path | None = None,
                 given: Path = Path("/dev/null")) -> None:
        self.status: int | None = None  # as subprocess has it: a signal is negative
        self.number = LIBRARY.world_add(host)
        appending = os.O_WRONLY | os.O_CREAT | os.O_APPEND
        files = [(os.POSIX_SPAWN_OPEN, 0, given, os.O_RDONLY, 0),
                 (os.POSIX_SPAWN_OPEN, 1, log, appending, 0o600),
                 (os.POSIX_SPAWN_OPEN, 2, errors or log, appending, 0o600)]
        environment = {"LD_PRELOAD": os.environ["LD_PRELOAD"], "WORLD_PROCESS": str(self.number),
                       "TZ": "UTC0", **WITHOUT_SYNC, **(variables or {})}
        self.pid = os.posix_spawn(words[0], list(words), environment, file_actions=files)
        LIBRARY.world_started(self.number, self.pid)

    def wait(self, timeout_s: float = 1e6) -> int | None:
        """Returns its status, or None if it still runs. Several threads may wait."""
        until_ns = ctypes.c_int64(MODEL.now_ns + int(timeout_s * SECOND))
        if self.status is None and (status := LIBRARY.world_wait(self.number, until_ns)) >= 0:
            self.status = os.waitstatus_to_exitcode(status)
        return self.status

    def pause(self, is_paused: bool) -> None:
        LIBRARY.world_pause(self.number, is_paused)

    def terminate(self) -> None:
        LIBRARY.world_terminate(self.number)

    def kill(self) -> None:
        LIBRARY.world_kill(self.number)
        self.wait(0)
