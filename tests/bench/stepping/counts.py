"""Count the system calls, node-wide locks and syncs of a Produce, and a Fetch's allocations.

    counts.py COUNTING_LIBRARY plain|TLS PROGRAM

Three nodes run in a world. A timer only adds to a count, so each count is the least of several
tries. The status is 1 if a count is above its bound, and 77 if this machine lacks something.
"""
import ctypes
import mmap
import os
import re
import shutil
import sys
import time
from collections import Counter
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

import model
from hardware import HARDWARE
from raw import api, wire
from raw.wire import Connection
from rig import Rig
from traffic import NODES, produce_body, refused

MODEL = HARDWARE["cloud16k"]
SETTINGS = {"num.network.threads": "16", "log.journal.after.flushes": "128"}
BATCHES = 64
TRIES = 24
LEADER, FOLLOWER = 1, 2
# The world makes these calls for itself, or in the place of those that counted.c counts.
NOT_TRACED = ("futex,fcntl,%fstat,read,readv,pread64,write,writev,pwritev2,epoll_wait,epoll_ctl,"
              "?poll,ioctl")
SKIPPED = 77


class Call(ctypes.Structure):
    _fields_ = [("name", ctypes.c_char * 24), ("count", ctypes.c_int64)]


class Counted(ctypes.Structure):
    """See counted.c."""
    _fields_ = [("allocations", ctypes.c_int64), ("openssl_allocations", ctypes.c_int64),
                ("calls", Call * 64), ("locks_count", ctypes.c_int64),
                ("locks", ctypes.c_int64 * 65536)]


def count_anew(rig: Rig) -> dict[int, Counted]:
    """Returns what each node counts from now on."""
    found = {}
    for node in NODES:
        with open(f"/dev/shm/counted-{rig.pid(node)}", "r+b") as file:
            found[node] = Counted.from_buffer(mmap.mmap(file.fileno(), 0))
        ctypes.memset(ctypes.byref(found[node]), 0, Counted.locks.offset)
    return found


class Count(NamedTuple):
    what: str
    count: float
    bound: int
    parts: str = ""


def produce(conn: Connection, topic: str, partitions: Iterable[int], size: int = 1024) -> float:
    """Returns how many ms it took."""
    began, body = time.monotonic(), produce_body(topic, dict.fromkeys(partitions, 1), size)
    assert not refused(conn.call(wire.PRODUCE, 7, body)), "a Produce was refused"
    took_ms = (time.monotonic() - began) * 1000
    time.sleep(1e-6)  # the nodes finish what they do at this moment
    return took_ms


def attach_strace(rig: Rig, calls: Path) -> None:
    """It runs outside the world, and ends with it."""
    said = model.ROOT / "strace"
    said.touch()
    pid = os.posix_spawnp(
        "strace", ["strace", "-f", "-e", f"trace=!{NOT_TRACED}", "-e", "raw=all", "-o", calls,
                   *(f"-p{rig.pid(node)}" for node in NODES)], {},
        file_actions=[(os.POSIX_SPAWN_OPEN, 2, said, os.O_WRONLY, 0)])
    while said.read_text().count(" attached") < len(NODES):
        if os.waitpid(pid, os.WNOHANG)[0]:
            print(f"skipped: {said.read_text()}", file=sys.stderr)
            sys.exit(SKIPPED)
        model.stand_still(0.01)


def system_calls(rig: Rig) -> Count:
    """strace sees the calls that reach the kernel, and counted.c those that the world takes."""
    attach_strace(rig, file := model.ROOT / "calls")
    tries = []
    with file.open() as trace:
        for partition in [*range(TRIES)] * 4:  # the order of the threads may add calls
            rig.run_for(0.001)
            trace.read()
            nodes = count_anew(rig)
            produce(rig.admins[LEADER], "wide", [partition])
            calls = Counter(re.findall(r"^\d+ +(\w+)\(", trace.read(), re.MULTILINE))
            for call in (call for counted in nodes.values() for call in counted.calls):
                calls[call.name.decode()] += call.count
            tries.append(+calls)
        rig.create("traced", [list(NODES)])
        rig.run_for(0.2)
        assert "mkdir" in trace.read(), "strace does not even see a new folder"
    least = min(tries, key=Counter.total)
    assert least["pwrite64"], f"no write was seen: {least}"
    return Count("system calls of a Produce of 1 KiB, on all nodes", least.total(), 45,
                 ", ".join(f"{count} {name}" for name, count in least.most_common()))


def locks_of(rig: Rig, conn: Connection, partitions: Iterable[int]) -> dict[int, Counter[int]]:
    """Returns how often each node took each mutex."""
    nodes = count_anew(rig)
    produce(conn, "wide", partitions)
    return {node: Counter(each.locks[:each.locks_count]) for node, each in nodes.items()}


def node_wide_locks(rig: Rig) -> Iterator[Count]:
    """A lock is node-wide if a Produce takes it whatever its partition and its connection are."""
    connections = [rig.connect(LEADER) for _ in range(8)]
    lone = [locks_of(rig, connections[partition % 8], [partition]) for partition in range(TRIES)]
    wide = [locks_of(rig, rig.admins[LEADER], range(BATCHES)) for _ in range(TRIES // 4)]
    for node, role in (LEADER, "leader"), (FOLLOWER, "follower"):
        common = set.intersection(*(set(taken[node]) for taken in lone))
        assert common, "not even the lock of the journal was seen"
        yield Count(f"node-wide locks for each batch, on a {role}",
                    sum(min(taken[node][lock] for taken in wide) // BATCHES for lock in common), 1,
                    f"{min(sum(taken[node][lock] for lock in common) for taken in lone)}"
                    " for a whole request of one batch")


def create(rig: Rig, name: str, partitions: int, **settings: str) -> None:
    rig.create(name, [list(NODES)] * partitions, **settings)
    rig.run_for(0.2)  # the followers begin to fetch


def syncs_in_a_row(rig: Rig) -> Iterator[Count]:
    create(rig, "rolled", 4, **{"segment.bytes": str(1 << 20)})
    for what in "the first record of a partition", "a new segment":
        before = rig.disk(LEADER).syncs
        took = min(produce(rig.admins[LEADER], "rolled", [p], 600_000) for p in range(4))
        syncs = round(took - MODEL.trip_ms, 3) // MODEL.sync_ms  # the bytes take the rest
        yield Count(f"syncs in a row for {what}", syncs, 2,
                    f"{(rig.disk(LEADER).syncs - before) // 4} in all")


def allocations(rig: Rig) -> Iterator[Count]:
    conn, tries = rig.connect(LEADER), []
    create(rig, "fetched", 1)
    produce(rig.admins[LEADER], "fetched", [0], 960 << 10)
    for _ in range(TRIES // 4):
        nodes = count_anew(rig).values()
        assert api.fetch(conn, [("fetched", 0, 0)], 12).partitions[0].records
        tries.append((sum(each.allocations for each in nodes),
                      sum(each.openssl_allocations for each in nodes)))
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
    yield from node_wide_locks(rig)
    yield system_calls(rig)  # last, because strace stays and slows the nodes


def main(library: str, kind: str, program: str) -> int:
    if not shutil.which("strace"):
        print("skipped: strace is not installed", file=sys.stderr)
        return SKIPPED
    rig, status = Rig(Path(program).resolve(), SETTINGS, kind == "TLS"), 0
    rig.variables["LD_PRELOAD"] = f"{library}:{os.environ['LD_PRELOAD']}"
    rig.start_all()
    for c in counts(rig):
        status |= c.count > c.bound
        print(f"{'TOO MANY' if c.count > c.bound else 'figure'}: {kind}: {c.what}: "
              f"{c.count:g}; at most {c.bound} ({c.parts})", flush=True)
    return status


sys.exit(main(*sys.argv[1:]))
