"""Measure one node of Millrace beside one of Kafka, each with both promises, and the floor.

    one_node                               everything, in about two hours
    one_node lone lz4 --seconds 5 --rounds 1 --systems millrace,kafka

Systems: millrace and kafka have their defaults. millrace-cached has write.caching, kafka-synced has
flush.messages=1, before is the last release, and floor is bare.c. With --tls all but the floor are
secured, which only the loads of franz-go can use. node_loads.py has the loads.

Prints tables in Markdown, and fails only if it could not measure. README.md explains the method.
"""
import argparse
import contextlib
import resource
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from loads import THREADS, WARM_UP_S, Figures, number, table_print
from machine import Ballast, disk_rest
from node_loads import LOADS, TOPIC, Batches, Commits, Franz, Load, Run
from raw import api, groups
from raw.wire import Connection
from systems import Brokers, System
from targets import ROOT, build
from transactions import patiently

SYSTEMS = ("millrace", "kafka", "millrace-cached", "kafka-synced", "floor")
COLUMNS = ("a second", "CPU", "p50", "p99", "written", "MiB")
# A column of the summary is a figure of one system, divided by that of another.
RATIOS = {"rate, defaults": ("a second", "millrace", "kafka"),
          "CPU, Kafka's over ours": ("CPU", "kafka", "millrace"),
          "rate, neither synced": ("a second", "millrace-cached", "kafka"),
          "rate, both synced": ("a second", "millrace", "kafka-synced"),
          "CPU, ours over the floor's": ("CPU", "millrace", "floor"),
          "rate over the last release's": ("a second", "millrace", "before"),
          "CPU, the last release's over ours": ("CPU", "before", "millrace")}
JVM_WARM_UP_S = 12

type Rounds = dict[tuple[str, str], list[Figures]]


@contextlib.contextmanager
def running[T: System](system: T) -> Iterator[T]:
    try:
        system.start()
        yield system
    finally:
        system.stop()
        shutil.rmtree(system.folder)


def topic_prepare(address: str, load: Load, setting: str) -> None:
    """Returns when the partitions have leaders, and the groups coordinators."""
    def leads(partition: int) -> bool:
        return bool(api.fetch(conn, [(TOPIC, partition, 0)]).partitions[0].error == 0)

    def coordinates(group: str) -> bool:
        groups.find_coordinator(conn, group)
        return bool(groups.offset_commit(conn, group, TOPIC, 0) == 0)

    with Connection(address) as conn:
        spec = api.topic_spec(TOPIC, load.partitions, configs=[setting.split("=")] * bool(setting))
        patiently(lambda: api.create_topics(conn, [spec])[TOPIC].error == 0)
        for partition in range(load.partitions):
            patiently(partial(leads, partition))
        for index in range(load.connections if isinstance(load, Commits) else 0):
            patiently(partial(coordinates, f"group-{index}"))


class Bare(System):
    def start(self) -> None:
        program = build("bare", "tests/bench/steps.c", "proto/base/crc32c.c")
        self.spawn(self.port, program, self.port, "file")


class Bench:
    """Millrace and the floor start anew for each round. Kafka keeps running, so it stays warm."""

    def __init__(self, args: argparse.Namespace, stack: contextlib.ExitStack) -> None:
        self.args, self.stack = args, stack
        self.kafka: Brokers | None = None
        self.ballast = Ballast(stack.enter_context(tempfile.TemporaryFile(dir=args.dir)))
        self.warm: set[tuple[str, str]] = set()

    def cache_fill(self) -> None:
        if self.args.full_cache:
            self.ballast.fill()

    def folder(self) -> Path:
        return Path(tempfile.mkdtemp(prefix="bench-", dir=self.args.dir))

    def brokers(self, kind: str, binary: str = "") -> Brokers:
        made = Brokers(f"{kind}-single{'-tls' * self.args.tls}@{binary}", self.folder())
        if kind == "kafka":
            made.set({"file.delete.delay.ms": 0, "log.segment.delete.delay.ms": 0})
        return made

    def load_run(self, brokers: Brokers, load: Load, setting: str, seconds: float) -> Figures:
        address = brokers.cluster.do("bootstrap")
        if brokers.authority:
            address = brokers.addresses().split(",")[0]
        if not isinstance(load, Franz):
            topic_prepare(address, load, setting)
        self.cache_fill()
        disk_rest(brokers.folder)
        return load(Run(address, brokers.pids(), brokers.folder, min(WARM_UP_S, seconds), seconds,
                        brokers.authority, setting))

    def kafka_run(self, load: Load, setting: str, seconds: float) -> Figures:
        kafka = self.kafka = self.kafka or self.stack.enter_context(running(self.brokers("kafka")))
        try:
            return self.load_run(kafka, load, setting, seconds)
        finally:
            with Connection(kafka.cluster.do("bootstrap")) as conn:
                api.delete_topics(conn, [TOPIC])
            patiently(lambda: not any(kafka.folder.glob(f"state/*/*/{TOPIC}-*")))

    def round_run(self, system: str, name: str) -> Figures:
        load, seconds = LOADS[name], self.args.seconds
        if system == "floor":
            with running(Bare(system, self.folder())) as bare:
                disk_rest(bare.folder)
                return load(Run(f"127.0.0.1:{bare.port}", bare.pids(), bare.folder, 1, seconds))
        if not system.startswith("kafka"):
            made = self.brokers(system.replace("before", "millrace"),
                                self.args.before if system.startswith("before") else "")
            with running(made) as brokers:
                return self.load_run(brokers, load, "", seconds)
        setting = "flush.messages=1" if system.endswith("-synced") else ""
        if (system, name) not in self.warm:
            self.warm.add((system, name))
            self.kafka_run(load, setting, min(JVM_WARM_UP_S, 4 * seconds))
        return self.kafka_run(load, setting, seconds)


def applies(system: str, load: Load) -> bool:
    """The floor has no protocol, and the settings of a topic do not change commits."""
    if isinstance(load, Commits):
        return "-" not in system
    return system != "floor" or isinstance(load, Batches)


def measure(args: argparse.Namespace) -> Rounds:
    """Every other round reverses the order of the systems."""
    seen: Rounds = {}
    with contextlib.ExitStack() as stack:
        bench = Bench(args, stack)
        for name in args.loads:
            systems = [each for each in args.systems.split(",") if applies(each, LOADS[name])]
            for turn in range(args.rounds):
                for system in systems[::-1 if turn % 2 else 1]:
                    figures = bench.round_run(system, name)
                    bench.cache_fill()
                    seen.setdefault((name, system), []).append(figures)
                    print("bench:", name, system, *(f"{key}={number(figures[key])}" for key in
                                                    COLUMNS if key in figures), file=sys.stderr)
    return seen


def tables_print(seen: Rounds) -> None:
    middle = {cell: {key: statistics.median(each[key] for each in rounds) for key in rounds[0]}
              for cell, rounds in seen.items()}

    def spread(cell: tuple[str, str]) -> str:
        rates = [each["a second"] for each in seen[cell]]
        return f"{number(min(rates))}–{number(max(rates))}"

    def ratio(name: str, key: str, own: str, other: str) -> str:
        both = (name, own) in middle and (name, other) in middle
        return f"{middle[name, own][key] / middle[name, other][key]:.2f}" if both else ""

    table_print(["load", "system", *COLUMNS, "a second, all rounds"], [
        [*cell, *(number(figures[key]) if key in figures else "" for key in COLUMNS), spread(cell)]
        for cell, figures in middle.items()])
    names = list(dict.fromkeys(name for name, _ in seen))
    shown = {head: how for head, how in RATIOS.items() if any(ratio(n, *how) for n in names)}
    table_print(["load", *shown], [[name, *(ratio(name, *how) for how in shown.values())]
                                   for name in names])
    table_print(["load", *(f"CPU of {kind}" for kind in THREADS)], [
        [name, *(number(figures[kind]) for kind in THREADS)]
        for (name, system), figures in middle.items() if system == "millrace"])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("loads", nargs="*", default=list(LOADS), help=", ".join(LOADS))
    parser.add_argument("--systems", default=",".join(SYSTEMS))
    parser.add_argument("--seconds", type=float, default=30, help="of a round, after its warm-up")
    parser.add_argument("--rounds", type=int, default=3, help="the tables have their median")
    parser.add_argument("--full-cache", action="store_true",
                        help="fill the page cache before each round; use it with a limit on memory")
    parser.add_argument("--tls", action="store_true")
    parser.add_argument("--before", metavar="FILE", help="the binary of `before` (default: built)")
    parser.add_argument("--dir", help="where the data goes (default: the temporary folder)")
    args = parser.parse_args()
    if set(args.loads) - set(LOADS):
        parser.error(f"the loads are {', '.join(LOADS)}")
    if args.tls and not all(isinstance(LOADS[name], Franz) for name in args.loads):
        parser.error("with --tls, name loads of franz-go")
    if args.before is None and "before" in args.systems:
        args.before = subprocess.check_output([ROOT / "tests/upgrade/build", "--optimized"],
                                              text=True).strip()
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that the servers are stopped
    tables_print(measure(args))


if __name__ == "__main__":
    main()
