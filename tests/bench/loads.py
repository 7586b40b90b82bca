"""The loads of the benchmarks. Each runs on a system that is started, and returns its figures."""
import contextlib
import functools
import os
import re
import subprocess
import threading
import time
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

from probe import disk_probe, percentiles
from systems import Brokers, Floor, System
from targets import ROOT, build_dir, cpu_seconds

RECORD_BYTES = 1024
LINGER_S = 0.005  # as in wide/main.go
BACKLOG_RECORDS = 500_000
THREADS = ("net", "side", "journal", "flush", "quorum")  # the busy kinds of Millrace
WARM_UP_S = 3  # new logs join the journal, and the producers' buffers fill

Figures = dict[str, float]


class Load(NamedTuple):
    """One producer on one partition."""
    records: int
    batch: int  # records in a request
    window: int  # requests in flight
    rate: int  # records a second; 0: as many as possible


class Wide(NamedTuple):
    """Many producers on many partitions. Its name is PARTITIONS/PRODUCERS/RATE."""
    partitions: int
    producers: int
    rate: int  # records a second; 0, or `max` in the name: as many as possible


LOADS = {"large": Load(480_000, 960, 5, 0), "small": Load(160_000, 16, 5, 0),
         "1000/s": Load(3_000, 1, 1000, 1_000), "10000/s": Load(20_000, 1, 1000, 10_000)}


def number(value: float) -> str:
    return f"{value:,.{0 if value >= 10 else 1 if value >= 1 else 2}f}"


def table_print(head: list[str], rows: list[list[str]]) -> None:
    print(f"| {' | '.join(head)} |\n|{'---|' * len(head)}")
    print("".join(f"| {' | '.join(row)} |\n" for row in rows))


def proc_numbers(pids: list[int], file: str, field: str) -> list[int]:
    text = "".join(Path(f"/proc/{pid}/{file}").read_text() for pid in pids)
    return [int(found) for found in re.findall(rf"^{field}:\s*(\d+)", text, re.MULTILINE)]


def resident_mib(pids: list[int]) -> list[float]:
    return [kib / 1024 for kib in proc_numbers(pids, "status", "VmRSS")]


def thread_seconds(pids: list[int]) -> dict[str, float]:
    """The CPU time of each kind of thread, without the threads that have ended."""
    seconds: dict[str, float] = defaultdict(float)
    for task in (task for pid in pids for task in Path(f"/proc/{pid}/task").iterdir()):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            kind = (task / "comm").read_text().strip().rstrip("-0123456789")
            seconds[kind] += int((task / "schedstat").read_text().split()[0]) / 1e9
    return seconds


class Meter:
    """Measures what the servers use from now on."""

    def __init__(self, pids: list[int]) -> None:
        self.pids = pids
        self.cpu_s, self.written = self.used()
        self.thread_s = thread_seconds(pids)

    def used(self) -> tuple[float, int]:
        return cpu_seconds(self.pids), sum(proc_numbers(self.pids, "io", "write_bytes"))

    def figures(self, records: float, seconds: float, each: int = RECORD_BYTES) -> Figures:
        """`written` is the bytes that a server wrote to its disk for a byte of a record."""
        cpu_s, written = self.used()
        size = max(records, 1) * each
        now_s = thread_seconds(self.pids)
        return {**{kind: (now_s[kind] - self.thread_s[kind]) / max(records, 1) * 1e6
                   for kind in THREADS},
                "MB/s": size / 1e6 / seconds, "a second": records / seconds,
                "MiB": max(resident_mib(self.pids)),
                "CPU": (cpu_s - self.cpu_s) / max(records, 1) * 1e6,
                "written": (written - self.written) / size / len(self.pids)}


def steps_run(system: System, load: Load, consumes: bool) -> list[Figures]:
    """Runs the steps of steps.h, and returns the figures of each."""
    command = [*system.load(), f"load{time.monotonic_ns()}", *map(str, load)]
    pids, steps = system.pids(), []
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as p:
        assert p.stdin and p.stdout
        if p.stdout.readline() != "ready\n":
            raise RuntimeError("the load did not start")
        for _ in range(1 + consumes):
            os.sync()  # flush what the previous step left in the page cache
            meter = Meter(pids)
            print(file=p.stdin, flush=True)
            seconds, *latencies = map(float, p.stdout.readline().split()[1:])
            steps.append(meter.figures(load.records, seconds))
            steps[-1].update(zip(("p50", "p99"), latencies))
    return steps


def load_run(system: System, name: str) -> Figures:
    """The records of the load `large` are also consumed."""
    steps = steps_run(system, LOADS[name], name == "large" and system.consumes)
    return {f"{step} {column}": value for step, figures in zip((name, "consume"), steps)
            for column, value in figures.items()}


@functools.cache
def wide_program() -> Path:
    """It is built like the tests' Go clients, so that both use the same compiled libraries."""
    program = build_dir() / "bench-wide"
    tools = subprocess.check_output([ROOT / "tests/lib/toolchain", "go"], text=True).strip()
    subprocess.run([f"{tools}/go", "build", "-buildvcs=false", "-o", program, "."],
                   cwd=ROOT / "tests/bench/wide", check=True,
                   env=os.environ | {"CGO_ENABLED": "0", "GOTOOLCHAIN": "local"})
    return program


def wide_command(system: Brokers, topic: str, **options: object) -> list[str]:
    options |= {"brokers": system.addresses(), "authority": system.authority} \
        if system.authority else {"brokers": system.cluster.do("bootstrap")}
    return [str(wide_program()), f"-topic={topic}", f"-replicas={system.nodes}",
            *(f"-{key}={value}" for key, value in options.items())]


def wide_run(system: Brokers, load: Wide, seconds: float, setting: str = "",
             restarts: bool = False) -> Figures:
    """With `restarts`, a node is killed under the load, and its next start is timed. At full speed
    it lasts three times as long, or the page cache and the journal would hide the disk. A load
    with a fixed rate has the probe of the disk beside it."""
    seconds *= 1 if load.rate else 3
    command = wide_command(system, f"wide{time.monotonic_ns()}", **load._asdict(), setting=setting,
                           duration=f"{seconds}s", **{"warm-up": f"{min(WARM_UP_S, seconds)}s"})
    pids = system.pids()
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as p:
        assert p.stdout
        try:
            if p.stdout.readline() != "measuring\n":
                raise RuntimeError("the load did not start")
            meter = Meter(pids)
            with disk_probe(system.folder) if load.rate else contextlib.nullcontext([]) as disk:
                records, took = map(float, p.stdout.readline().split()[1:])
                figures = meter.figures(records, took)
            figures |= percentiles(disk, "disk ")
            if not restarts:
                p50, p99, most = map(float, p.stdout.readline().split()[1:])
                return figures | ({"p50": p50, "p99": p99, "max": most} if load.rate else {})
            system.cluster.do("kill", "1")
        finally:
            p.kill()
    began = time.monotonic()
    system.cluster.do("start", "1")
    return figures | {"start s": time.monotonic() - began}


def wide_floor_run(floor: Floor, load: Wide, seconds: float) -> Figures:
    """The floor has one client. Its files get batches of about the size that brokers get. At full
    speed a producer has 10,000 records, half of them on their way."""
    batch = int(load.rate * LINGER_S) or 960
    run = (batch // load.producers if load.rate else 5000) // load.partitions
    floor.spread = (load.partitions, min(max(run, 1), 960))
    steps = Load(round(load.rate * seconds) or 480_000, batch, 1000 if load.rate else 5, load.rate)
    figures = steps_run(floor, steps, False)[0]
    return {key: value for key, value in figures.items() if load.rate or key[0] != "p"}


def evict(folder: Path) -> None:
    for file in folder.glob("**/backlog-*/*.log"):
        with file.open("rb") as opened:
            os.posix_fadvise(opened.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def backlog_reader(system: Brokers, cold: bool) -> Iterator[Figures]:
    """Meanwhile a consumer reads another topic from its start, again and again. It has the lowest
    priority, because a real one would not take the brokers' cores."""
    subprocess.run(wide_command(system, "backlog", partitions=12, fill=BACKLOG_RECORDS), check=True)
    os.sync()
    command = ["nice", "-n", "19", *wide_command(system, "backlog", read=BACKLOG_RECORDS)]
    done, figures, passes = threading.Event(), {}, []

    def read() -> None:
        while not done.is_set():
            if cold:
                evict(system.folder)
            passes.append(subprocess.run(command, check=True, timeout=120))

    reader, began = threading.Thread(target=read), time.monotonic()
    reader.start()
    try:
        yield figures
    finally:
        done.set()
        reader.join()
    size = len(passes) * BACKLOG_RECORDS * RECORD_BYTES
    figures["read MB/s"] = size / 1e6 / (time.monotonic() - began)
