"""Count the system calls, node-wide locks and syncs of a Produce, and a Fetch's allocations.

Three nodes run on the stepped clock. A timer, or a thread that finds a lock taken, only adds to a
count. So each count is the least of several tries, however busy the machine is. The status is 1 if
a count is above its bound, and 77 if this machine lacks something.
"""
import argparse
import re
import shutil
import signal
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

from clients import produce_body, refused
from clock import MS, Failed, keep_to_one_core
from main import lack
from models import MODELS
from raw import api, wire
from rig import Rig, build_library, running
from sockets import Connection

MODEL = MODELS["cloud16k"]
SETTINGS = {"num.network.threads": "16", "log.journal.after.flushes": "128"}
BATCHES = 64
TRIES = 24
LEADER, FOLLOWER = 1, 2
# The calls of the preloaded library. It makes none for a sync, so the disks count those.
NOT_COUNTED = "pause,rt_sigreturn,%fstat"


class Count(NamedTuple):
    what: str
    count: float
    bound: int
    parts: str = ""


class Untraceable(Exception):
    """This machine does not let strace attach."""


def produce(conn: Connection, topic: str, partitions: Iterable[int], size: int = 1024) -> int:
    """Returns how long it took."""
    began = conn.clock.now
    if refused(conn.call(wire.PRODUCE, 7, produce_body(topic, dict.fromkeys(partitions, 1), size))):
        raise Failed("a Produce was refused")
    return conn.clock.now - began


def system_calls(rig: Rig) -> Count:
    file, tries = rig.folder / "calls", []
    pids = [f"-p{process.pid}" for process in rig.clock.processes]
    with subprocess.Popen(["strace", "-f", "-e", f"trace=!{NOT_COUNTED}", "-e", "raw=all",
                           "-o", file, *pids], stderr=subprocess.PIPE, text=True) as strace:
        try:
            assert strace.stderr is not None
            for _ in pids:
                if " attached" not in (line := strace.stderr.readline()):
                    raise Untraceable(line.strip())
            with file.open() as trace:
                for partition in [*range(TRIES)] * 4:  # threads that collide add calls
                    rig.clock.run_for(MS)
                    trace.read()
                    syncs = sum(disk.syncs for disk in rig.disks)
                    produce(rig.admins[LEADER], "wide", [partition])
                    calls = Counter(re.findall(r"^\d+ +(\w+)\(", trace.read(), re.MULTILINE))
                    calls["fdatasync"] = sum(disk.syncs for disk in rig.disks) - syncs
                    tries.append(calls)
        finally:
            strace.kill()
    least = min(tries, key=Counter.total)
    if not least["pwrite64"]:
        raise Failed(f"strace saw no write: {least}")
    return Count("system calls of a Produce of 1 KiB, on all nodes", least.total(), 45,
                 ", ".join(f"{count} {name}" for name, count in least.most_common()))


def locks_of(conn: Connection, partitions: Iterable[int]) -> dict[int, Counter[int]]:
    """Returns how often each node took each mutex."""
    nodes = conn.clock.shared.locks
    for locks in nodes:
        locks.count = 0
    produce(conn, "wide", partitions)
    return {node: Counter(locks.addresses[:locks.count]) for node, locks in enumerate(nodes, 1)}


def node_wide_locks(rig: Rig) -> Iterator[Count]:
    """A lock is node-wide if a Produce takes it whatever its partition and its connection are."""
    connections = [rig.connect(LEADER) for _ in range(8)]
    lone = [locks_of(connections[partition % 8], [partition]) for partition in range(TRIES)]
    wide = [locks_of(rig.admins[LEADER], range(BATCHES)) for _ in range(TRIES // 4)]
    for node, role in (LEADER, "leader"), (FOLLOWER, "follower"):
        common = set.intersection(*(set(taken[node]) for taken in lone))
        if not common:
            raise Failed("not even the lock of the journal was seen")
        yield Count(f"node-wide locks for each batch, on a {role}",
                    sum(min(taken[node][lock] for taken in wide) // BATCHES for lock in common), 1,
                    f"{min(sum(taken[node][lock] for lock in common) for taken in lone)}"
                    " for a whole request of one batch")


def create(rig: Rig, name: str, partitions: int, **settings: str) -> None:
    places = [(partition, [1, 2, 3]) for partition in range(partitions)]
    spec = api.topic_spec(name, -1, -1, places, settings)
    if api.create_topics(rig.admins[1], [spec])[name].error:
        raise Failed(f"the topic {name} was refused")
    rig.clock.run_for(200 * MS)  # the followers begin to fetch


def syncs_in_a_row(rig: Rig) -> Iterator[Count]:
    create(rig, "rolled", 4, **{"segment.bytes": str(1 << 20)})
    for what in "the first record of a partition", "a new segment":
        before = rig.disks[0].syncs
        took = min(produce(rig.admins[LEADER], "rolled", [p], 600_000) for p in range(4))
        yield Count(f"syncs in a row for {what}", (took / MS - MODEL.trip_ms) / MODEL.sync_ms, 2,
                    f"{(rig.disks[0].syncs - before) // 4} in all")


def allocations(rig: Rig) -> Iterator[Count]:
    shared, conn, tries = rig.clock.shared, rig.connect(LEADER), []
    create(rig, "fetched", 1)
    produce(rig.admins[LEADER], "fetched", [0], 960 << 10)
    for _ in range(TRIES // 4):
        shared.allocations = shared.openssl_allocations = 0
        if not api.fetch(conn, [("fetched", 0, 0)], 12).partitions[0].records:
            raise Failed("a Fetch got no records")
        tries.append((shared.allocations, shared.openssl_allocations))
    own, of_openssl = map(min, zip(*tries))
    yield Count("allocations of a Fetch of 960 KiB", own, 50, "without those of OpenSSL")
    if rig.tls:
        yield Count("allocations of OpenSSL for it", of_openssl, 220, "about 3 for a record")


def counts(rig: Rig) -> Iterator[Count]:
    create(rig, "wide", BATCHES)
    for _ in range(5):  # the journals begin
        produce(rig.admins[LEADER], "wide", range(BATCHES))
    rig.apply(MODEL)
    yield from syncs_in_a_row(rig)
    yield from allocations(rig)
    yield system_calls(rig)
    yield from node_wide_locks(rig)


def main() -> int:
    parser = argparse.ArgumentParser(prog="counts", description=__doc__)
    parser.add_argument("program", type=Path, help="a build of millrace")
    program, status = parser.parse_args().program.resolve(), 0
    if reason := lack() if shutil.which("strace") else "strace is not installed":
        print(f"skipped: {reason}", file=sys.stderr)
        return 77
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # so that the nodes' files are removed
    with tempfile.TemporaryDirectory() as folder:
        library = build_library(Path(folder))
        keep_to_one_core()
        try:
            for name, has_tls in ("plain", False), ("TLS", True):
                with running(program, library, SETTINGS, has_tls) as rig:
                    for c in counts(rig):
                        status |= c.count > c.bound
                        print(f"{'TOO MANY' if c.count > c.bound else 'figure'}: {name}: {c.what}: "
                              f"{c.count:g}; at most {c.bound} ({c.parts})", flush=True)
        except Untraceable as refusal:
            print(f"skipped: {refusal}", file=sys.stderr)
            return status or 77
    return status


if __name__ == "__main__":
    sys.exit(main())
