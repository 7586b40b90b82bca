"""The cases: a model, a load, and an aim."""
from __future__ import annotations

import functools
import math
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

import new_files
from coordinated import Committer, Transactor
from hardware import Hardware
from raw import wire
from traffic import NODES, Load, Topic, consume, produce, produce_body, refused

if TYPE_CHECKING:  # main.py lists the cases outside a world
    from rig import Rig

LONE_RECORDS = 9
LONE_BYTES_MAX = 8192  # a sync writes whole pages, and the record may lie on two


@dataclass
class Figures:
    p50: float
    p99: float
    mb_s: float | None = None
    read_mb_s: float | None = None
    syncs: float | None = None  # a second, on the mean node
    written: float | None = None  # bytes for a byte of a record, on the mean node
    usual_p50: float | None = None  # what the aim compares with
    usual_mb_s: float | None = None  # the load; who carries a tenth less has missed it


class Aim(NamedTuple):
    figure: str  # p50, MB/s, written, or times: p50 divided by the usual one
    bound: float


def percentiles(took: list[float]) -> tuple[float, float]:
    ordered = sorted(took)
    if not ordered:
        return math.inf, math.inf
    return ordered[len(ordered) // 2] * 1000, ordered[len(ordered) * 99 // 100] * 1000


class Run:
    """One case on one cluster. `seconds` replaces the time for which the case measures."""

    def __init__(self, rig: Rig, model: Hardware, consumers: int, seconds: float | None) -> None:
        self.rig, self.model, self.consumers, self.seconds = rig, model, consumers, seconds
        self.offsets: list[list[int]] = []

    def begin(self) -> Figures:
        """Applies the model, and checks that a lone record takes R + S."""
        rig, took = self.rig, []
        Topic(rig, "lone", 1)
        rig.apply(self.model)
        least_ns = round((self.model.trip_ms + self.model.sync_ms) * 1e6)
        most_ns = least_ns + LONE_BYTES_MAX * 1000 // self.model.mb_s
        for _ in range(LONE_RECORDS):
            rig.run_for(least_ns / 1e9 + 0.01)
            began_ns = time.monotonic_ns()
            answer = rig.admins[1].call(wire.PRODUCE, 7, produce_body("lone", {0: 1}, 1024))
            assert not refused(answer), "a lone record was refused"
            took.append(time.monotonic_ns() - began_ns)
        # A sync of something else may delay one record, but none can be faster.
        assert least_ns <= min(took) and sorted(took)[LONE_RECORDS // 2] <= most_ns, (
            f"this run cannot be trusted: a lone record must take R + S = {least_ns / 1e6} ms, "
            f"but these took {[ns / 1e6 for ns in took]}")
        return Figures(*percentiles([ns / 1e9 for ns in took]))

    def start_load(self, topic: Topic, load: Load) -> list[float]:
        self.offsets += [consume(topic) for _ in range(self.consumers)]
        return produce(topic, load)

    def measure(self, seconds: float, took: list[float], record_bytes: int = 0,
                carried: list[float] | None = None) -> Figures:
        """Times what is acknowledged from now on. The bytes are those of `carried`, if given."""
        def counts() -> tuple[int, int, int, int]:
            return (len(took if carried is None else carried) * record_bytes,
                    sum(map(sum, self.offsets)) * record_bytes,
                    sum(d.syncs for d in disks), sum(d.bytes for d in disks))
        seconds, disks = self.seconds or seconds, [self.rig.disk(node) for node in NODES]
        first, before = len(took), counts()
        self.rig.run_for(seconds)
        acked, read, syncs, written = ((b - a) / seconds for a, b in zip(before, counts()))
        return Figures(*percentiles(took[first:]), mb_s=acked / 1e6 if record_bytes else None,
                       read_mb_s=read / 1e6 if self.offsets else None, syncs=syncs / len(NODES),
                       written=written / len(NODES) / acked if acked else None)


def wide_topic(run: Run, load: Load) -> Topic:
    """Writes to it until the journals exist, as they do on a node that has run for a while."""
    topic = Topic(run.rig, "load", load.partitions)
    for _ in range(300 // load.partitions + 4 if load.partitions > 1 else 0):
        for node in NODES:
            body = produce_body(topic.name, dict.fromkeys(topic.led_by(node), 1), 1)
            run.rig.admins[node].call(wire.PRODUCE, 7, body)
        run.rig.run_for(0.01)
    return topic


def steady(load: Load, warm_s: float, seconds: float, run: Run) -> Figures:
    topic = wide_topic(run, load)
    run.begin()
    took = run.start_load(topic, load)
    run.rig.run_for(warm_s)
    return run.measure(seconds, took, load.record_bytes)


def stall(disks: int, run: Run) -> Figures:
    """If only one disk stalls, it is not that of the controller."""
    load = Load(60, 2.8, record_bytes=4000, producers=1, linger_ms=20)
    topic, nodes = wide_topic(run, load), run.rig.controller_last()
    run.begin()
    took = run.start_load(topic, load)
    run.rig.run_for(1.5)
    usual = run.measure(2, took)
    for node in nodes[:disks]:
        run.rig.stall(node, 3)
    run.rig.run_for(3 + 15)
    figures = run.measure(3, took, load.record_bytes)
    figures.usual_p50 = usual.p50
    return figures


def quiet_beside(flood: Load, quiet: Load, seconds: float, run: Run) -> Figures:
    flooded, other = wide_topic(run, flood), Topic(run.rig, "quiet", quiet.partitions)
    run.begin()
    took = produce(other, quiet)
    usual = run.measure(seconds, took)
    carried = run.start_load(flooded, flood)
    run.rig.run_for(seconds)
    figures = run.measure(seconds, took, flood.record_bytes, carried)
    figures.usual_p50 = usual.p50
    return figures


def coordinated(timed: str, has_commits: bool, run: Run) -> Figures:
    """Controller, coordinator and leader are three nodes, as they mostly are in a large cluster."""
    leader, coordinator, controller = run.rig.controller_last()
    topic = Topic(run.rig, "load", 1, leader)
    took: dict[str, list[float]] = {"commits": [], "transactions": []}
    clients = [Transactor(topic, coordinator, took["transactions"])]
    if has_commits:
        clients += [Committer(topic, node, [] if node == controller else took["commits"])
                    for node in NODES]
    run.begin()
    for client in clients:
        run.rig.in_thread(client.run)
    run.rig.run_for(0.1)
    return run.measure(0.6, took[timed])


def far_commits(run: Run) -> Figures:
    """The controller is moved away. Of the two other nodes, one that does not lead then commits."""
    *near, far = run.rig.controller_last()
    topic, took = Topic(run.rig, "load", 1, near[0]), list[float]()
    run.begin()
    run.rig.move_away(far, run.model._replace(trip_ms=60))
    run.rig.run_for(45)
    node = next(node for node in near if node != run.rig.controller())
    run.rig.in_thread(Committer(topic, node, took).run)
    run.rig.run_for(0.3)
    return run.measure(0.6, took)


def changed_folders(change: str, run: Run) -> Figures:
    run.begin()
    return Figures(*percentiles([new_files.CHANGES[change](run.rig)]))


class Case(NamedTuple):
    model: str
    what: str
    measure: Callable[[Run], Figures]
    aim: Aim | None = None
    compared_mb_s: float = 0  # if not 0: this load also runs with the journal always, and never


def steady_case(model: str, load: Load, warm_s: float, seconds: float, aim: Aim) -> Case:
    partitions = f"{load.partitions} partition{'s' * (load.partitions > 1)}"
    return Case(model, f"{partitions}, {load.mb_s} MB/s, linger {load.linger_ms} ms",
                functools.partial(steady, load, warm_s, seconds), aim,
                load.mb_s if aim.figure == "times" else 0)


def quiet_case(model: str, flood: Load, record_bytes: int, gap_ms: int, seconds: float) -> Case:
    quiet = Load(3, 3 * record_bytes / gap_ms / 1000, record_bytes, 1, gap_ms)
    return Case(model, f"records of {record_bytes:,} bytes beside {flood.mb_s} MB/s",
                functools.partial(quiet_beside, flood, quiet, seconds), Aim("times", 2))


FLOOD = Load(150, 4, record_bytes=50_000, producers=1, linger_ms=20)
NEAR_BEST = Aim("times", 1.2)
CASES = {
    "lone": Case("cloud", "one record at a time", Run.begin, Aim("p50", 4)),
    "zones-10": steady_case("cloud", Load(100, 10), 1, 0.3, Aim("p50", 6.5)),
    "zones-100": steady_case("cloud", Load(100, 100), 0.6, 0.3, Aim("p50", 6.5)),
    "sites-10": steady_case("sites", Load(100, 10), 0.6, 0.4, Aim("p50", 45)),
    "sites-100": steady_case("sites", Load(100, 100), 0.6, 0.4, Aim("p50", 45)),
    "sites-one": steady_case("sites", Load(1, 100), 0.2, 0.5, Aim("MB/s", 85)),
    "stall": Case("slow25", "60 partitions, 2.8 MB/s, 15 s after one disk stood for 3 s",
                  functools.partial(stall, 1), Aim("times", 2)),
    "stall-all": Case("slow25", "the same with all disks, so that no node can stand in",
                      functools.partial(stall, len(NODES)), Aim("times", 2)),
    "quiet-small": quiet_case("slow50", FLOOD, 200, 500, 4),
    "quiet-large": quiet_case("slow50", FLOOD, 30_000, 500, 4),
    "quiet-sites": quiet_case("sites", Load(1, 100), 200, 100, 0.5),
    "commit": Case("cloud", "an offset commit among 1,500 a second, and transactions",
                   functools.partial(coordinated, "commits", True), Aim("p50", 8)),
    "commit-far": Case("cloud", "500 offset commits a second, with one node 60 ms away",
                       far_commits, Aim("p50", 8)),
    "txn-alone": Case("cloud", "one transaction after another",
                      functools.partial(coordinated, "transactions", False), Aim("p50", 20)),
    "txn-beside": Case("cloud", "the same beside those commits",
                       functools.partial(coordinated, "transactions", True), Aim("p50", 24)),
    **{change: Case("cloud", "then one record for each of 300 partitions",
                    functools.partial(changed_folders, change), Aim("p50", new_files.AIM_MS))
       for change in new_files.CHANGES},
    "light": steady_case("nvme", Load(12, 1.024), 35, 30, Aim("written", 4)),
    "disk-nvme": steady_case("nvme", Load(100, 100), 0.1, 0.15, NEAR_BEST),
    "disk-cloud": steady_case("cloud", Load(100, 100, linger_ms=200), 0.6, 0.6, NEAR_BEST),
    "disk-cloud16k": steady_case("cloud16k", Load(100, 100), 0.3, 0.3, NEAR_BEST),
    "disk-cloud125": steady_case("cloud125", Load(100, 100), 2, 1, NEAR_BEST),
    "disk-cloud125x16k": steady_case("cloud125x16k", Load(100, 70), 0.6, 0.4, NEAR_BEST),
    "disk-spinning": steady_case("spinning", Load(100, 10, linger_ms=20), 2, 2, NEAR_BEST),
}
