"""The stepped clock. It moves to the next deadline when all threads of all nodes sleep."""
import ctypes
import heapq
import itertools
import mmap
import os
import select
import signal
import struct
import time
from collections.abc import Callable
from pathlib import Path

MS = 1_000_000  # all times are nanoseconds
SECOND = 1000 * MS
NODES = (1, 2, 3)
SLEEPERS_MAX = 1024
LOCKS_MAX = 65536
PATIENCE = 10 * SECOND  # for each step of a cluster's preparation
LOOK_S = 0.0002  # real time between two looks at busy nodes
BUSY_S_MAX = 120
LIBC = ctypes.CDLL(None)


class Failed(Exception):
    """The run has no figures. The message says why."""


class Disk(ctypes.Structure):
    _fields_ = [(name, ctypes.c_int64) for name in (
        "sync_ns", "operation_ns", "mb_s", "is_serial", "operations_until_ns", "bytes_until_ns",
        "syncs", "bytes")]


class Locks(ctypes.Structure):
    _fields_ = [("count", ctypes.c_int64), ("addresses", ctypes.c_int64 * LOCKS_MAX)]


class Shared(ctypes.Structure):
    """See shared.h."""
    _fields_ = [("now_ns", ctypes.c_int64), ("wall_ahead_ns", ctypes.c_int64),
                ("step_ns", ctypes.c_int64), ("disks", Disk * len(NODES)),
                ("sleepers_count", ctypes.c_int64), ("until_ns", ctypes.c_int64 * SLEEPERS_MAX),
                ("threads", ctypes.c_int64 * SLEEPERS_MAX), ("locks", Locks * len(NODES)),
                ("allocations", ctypes.c_int64), ("openssl_allocations", ctypes.c_int64)]


def keep_to_one_core() -> None:
    """On one core no node runs while this process looks at it. Children inherit the choice."""
    os.sched_setaffinity(0, {LIBC.sched_getcpu()})
    # With short time slices (Linux 6.12) a thread gets its turn sooner, but no larger share.
    if sched_setattr := {"x86_64": 314, "aarch64": 274}.get(os.uname().machine):
        LIBC.syscall(sched_setattr, 0,
                     struct.pack("IIQiIQQQ", 48, 0, 0, os.nice(0), 0, MS // 2, 0, 0), 0)


class Threads:
    """Knows whether all threads of a process sleep."""

    def __init__(self, pid: int) -> None:
        self.pid, self.folder = pid, f"/proc/{pid}/task"
        self.states: list[int] = []

    def cpu_ns(self) -> int:
        return time.clock_gettime_ns(~self.pid << 3 | 2)  # as clock_getcpuclockid() does

    def close(self) -> None:
        while self.states:
            os.close(self.states.pop())

    def sleep(self) -> bool:
        try:
            for i, fd in enumerate(self.states):
                text = os.pread(fd, 40, 0)
                if b") S " not in text:
                    if b") Z " in text:
                        raise Failed("a node has ended")
                    self.states.insert(0, self.states.pop(i))  # it is likely to be busy again
                    return False
            if os.stat(self.folder).st_nlink - 2 == len(self.states):
                return True
        except ProcessLookupError:
            pass
        self.close()
        for thread in os.listdir(self.folder):
            try:
                self.states.append(os.open(f"{self.folder}/{thread}/stat", os.O_RDONLY))
            except (FileNotFoundError, ProcessLookupError):
                continue
        return False


class Clock:
    """Also the event loop of the links and the clients, so that they take no time either."""

    def __init__(self, file: Path) -> None:
        file.write_bytes(bytes(ctypes.sizeof(Shared)))
        with file.open("r+b") as opened:
            self.shared = Shared.from_buffer(mmap.mmap(opened.fileno(), 0))
        self.now = self.shared.now_ns = 1000 * SECOND
        self.shared.wall_ahead_ns = int(time.time()) * SECOND - self.now
        self.shared.step_ns = 10 * MS
        self.processes: list[Threads] = []
        self.sockets = select.epoll()
        self.on_ready: dict[int, Callable[[], None]] = {}
        self.timers: list[tuple[int, int, Callable[[], None]]] = []
        self.numbers = itertools.count()

    def close(self) -> None:
        self.sockets.close()
        for process in self.processes:
            process.close()

    def on_step(self, moment: float) -> int:
        """Returns the first step at or after this moment."""
        return int(moment) + -int(moment) % self.shared.step_ns

    def at(self, moment: float, action: Callable[[], None]) -> None:
        heapq.heappush(self.timers, (int(moment), next(self.numbers), action))

    def run_for(self, duration: float) -> None:
        end = self.now + duration
        self.at(end, lambda: None)
        self.run_until(lambda: self.now >= end, "the end of a pause", duration + SECOND)

    def run_until(self, is_done: Callable[[], object], what: str, limit: float = PATIENCE) -> None:
        end = self.now + limit
        self._settle()
        while not is_done():
            if self.now > end:
                raise Failed(f"{what} did not come in {limit / SECOND:.0f} modelled seconds")
            self._step()
            self._settle()

    def _step(self) -> None:
        shared = self.shared
        deadlines = shared.until_ns[:shared.sleepers_count]
        own = self.timers[0][0] if self.timers else self.now + SECOND
        self.now = shared.now_ns = self.on_step(min([own, *filter(None, deadlines)]))
        for i, deadline in enumerate(deadlines):
            if 0 < deadline <= self.now:
                LIBC.tgkill(*divmod(shared.threads[i], 1 << 32), int(signal.SIGRTMAX))

    def _serve(self) -> bool:
        """Does what is due in this process. Returns whether there was something."""
        ready = self.sockets.poll(0)
        for fd, _ in ready:
            if action := self.on_ready.get(fd):
                action()
        was_due = False
        while self.timers and self.timers[0][0] <= self.now:
            heapq.heappop(self.timers)[2]()
            was_due = True
        return was_due or bool(ready)

    def _nodes_sleep(self) -> bool:
        """A thread that ran during the look may have woken one that was already seen asleep."""
        before = [process.cpu_ns() for process in self.processes]
        return (all(process.sleep() for process in self.processes)
                and before == [process.cpu_ns() for process in self.processes])

    def _settle(self) -> None:
        """Returns when nothing more can happen at this moment."""
        end_s = time.monotonic() + BUSY_S_MAX
        self._serve()
        while True:
            select.select([self.sockets], [], [], LOOK_S)
            if not self._serve() and self._nodes_sleep() and not self._serve():
                return
            if time.monotonic() > end_s:
                raise Failed(f"the nodes were busy for {BUSY_S_MAX} s without a pause. "
                             "Does a thread wait for the clock in a loop?")
