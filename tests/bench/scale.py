"""How the cost of Millrace grows with partitions, connections and the size of a group.

usage: scale [--only partitions,connections,groups,start] [--most N] [--plot FILE] [--dir FOLDER]

Prints the CPU time of three nodes together, and asserts nothing. `start` is one node with 100,000
partitions; it runs only when it is named. --most leaves larger sizes out. $MILLRACE names the
binary.
"""
import argparse
import contextlib
import pathlib
import re
import resource
import statistics
import tempfile
import time
from collections.abc import Callable

import crowds
import scale_plot
from millrace_cluster import Production, until
from raw import api
from raw.records import batch

RECORDS = 2000
A_REQUEST = 500  # topics per request
SETTLE_S = 7  # until the checkpoints are written
IDLE_S = 15

results: scale_plot.Panels = {}


def note(title: str, axis: str, size: int, value: float) -> None:
    results.setdefault((title, axis), []).append((size, value))
    print(f"{size:7,} {axis:18} {title:44} {value:8.2f}", flush=True)


def pids(cluster: Production) -> list[int]:
    return [cluster.pid(node) for node in cluster.ids()]


def cpu_ms(cluster: Production) -> float:
    """Reads each process's CPU clock, which is exact; /proc counts in steps of 10 ms."""
    return sum(time.clock_gettime(~pid << 3 | 2) for pid in pids(cluster)) * 1000


def cost_ms(cluster: Production, work: Callable[[], object], times: int = 1) -> float:
    before = cpu_ms(cluster)
    for _ in range(times):
        work()
    return (cpu_ms(cluster) - before) / times


def create(cluster: Production, names: list[str], partitions: int = 1) -> None:
    with cluster.connect(1, timeout_s=300) as conn:
        for at in range(0, len(names), A_REQUEST):
            specs = [api.topic_spec(name, partitions, len(cluster.ids()))
                     for name in names[at:at + A_REQUEST]]
            answers = api.create_topics(conn, specs, timeout_ms=300_000)
            assert {answer.error for answer in answers.values()} == {0}


def delete(cluster: Production, names: list[str]) -> None:
    """Returns when the folders are gone."""
    with cluster.connect(1, timeout_s=300) as conn:
        for at in range(0, len(names), A_REQUEST):
            assert set(api.delete_topics(conn, names[at:at + A_REQUEST]).values()) == {0}
    for node in cluster.ids():
        until(lambda n=node: not any(cluster.data(n).glob("*-delete*")), 300, "deleted folders")


def records_and_rest(cluster: Production, axis: str, size: int) -> None:
    """Measures idle CPU, then records of 100 bytes with acks=all, sent one at a time."""
    record, waits = batch([bytes(100)]), []
    time.sleep(SETTLE_S)
    idle_ms = cost_ms(cluster, lambda: time.sleep(1), IDLE_S)
    with cluster.connect(cluster.leader("busy")) as conn:
        def produce() -> None:
            began = time.monotonic()
            assert api.produce(conn, "busy", record).error == 0
            waits.append(time.monotonic() - began)
        note("One record (ms of CPU)", axis, size, cost_ms(cluster, produce, RECORDS))
    note("Nothing to do (% of a core)", axis, size, idle_ms / 10)
    print(f"{'':27}median latency {statistics.median(waits) * 1000:.2f} ms")


def over_partitions(cluster: Production, sizes: list[int]) -> None:
    """Each partition has its own topic, which is the more expensive case."""
    cluster.up(3).create_topic("busy")
    names, created_ms = [f"idle.{i}" for i in range(sizes[-1])], 0.0
    for before, size in zip([0, *sizes], sizes):
        created_ms += cost_ms(cluster, lambda new=names[before:size]: create(cluster, new))
        records_and_rest(cluster, "idle partitions", size)
        more = [f"more.{size}.{i}" for i in range(21)]
        note("One new topic (ms of CPU)", "idle partitions", size, statistics.median(
            cost_ms(cluster, lambda new=name: create(cluster, [new])) for name in more))
        delete(cluster, more)
    wide = sizes[-1] * 2 // 5
    create(cluster, ["wide"], wide)
    time.sleep(SETTLE_S)
    print(f"{wide:,} partitions of one topic deleted beside them with "
          f"{cost_ms(cluster, lambda: delete(cluster, ['wide'])):.0f} ms of CPU")
    deleted_ms = cost_ms(cluster, lambda: delete(cluster, names))
    logs = "".join(cluster.log(node) for node in cluster.ids())
    print(f"{len(names):,} topics created with {created_ms:.0f} ms of CPU, deleted with "
          f"{deleted_ms:.0f} ms; brokers fenced: {logs.count('fencing a broker')}, "
          f"new leaders of the quorum: {logs.count('this node leads the quorum') - 1}")


def over_connections(cluster: Production, sizes: list[int]) -> None:
    leader = cluster.leader(cluster.up(3).create_topic("busy"))
    with contextlib.ExitStack() as stack:
        for before, size in zip([0, *sizes], sizes):
            for _ in range(size - before):
                api.api_versions(stack.enter_context(cluster.connect(leader)))
            records_and_rest(cluster, "idle connections", size)


def over_members(cluster: Production, sizes: list[int]) -> None:
    topic = cluster.up(3).create_topic("read", 100)
    for size in sizes:
        with contextlib.ExitStack() as stack:
            classic = crowds.ClassicGroup(stack, cluster, f"classic-{size}", size)
            note("Classic rebalance (µs of CPU a member)", "members", size,
                 cost_ms(cluster, classic.rebalance, 3) * 1000 / size)
        group = f"consumer-{size}"
        with cluster.connect(cluster.coordinator(group)) as conn:
            written, cpu = crowds.written_bytes(pids(cluster)), cpu_ms(cluster)
            crowds.consumers_join(conn, group, topic, range(size))
        note("KIP-848 join (ms of CPU)", "members", size, (cpu_ms(cluster) - cpu) / size)
        note("KIP-848 join (KB written)", "members", size,
             (crowds.written_bytes(pids(cluster)) - written) / size / 1000)
        status = "".join(pathlib.Path(f"/proc/{pid}/status").read_text() for pid in pids(cluster))
        memory_kb = max(map(int, re.findall(r"RssAnon:\s*(\d+)", status)))
        print(f"{'':27}memory of the largest node {memory_kb / 1000:.0f} MB")


def start(cluster: Production, sizes: list[int]) -> None:
    """The partitions are empty, and their files are in the page cache."""
    cluster.up(1)
    for i in range(100):
        create(cluster, [f"idle.{i}"], sizes[-1] // 100)
    for end in (cluster.stop, cluster.kill):
        began = time.monotonic()
        end(1)
        ended = time.monotonic()
        cluster.start(1)
        loaded_ms = re.findall(r"logs loaded .* ms=(\d+)", cluster.log(1))[-1]
        print(f"{sizes[-1]:,} partitions: {end.__name__} {ended - began:.1f} s, logs loaded in "
              f"{loaded_ms} ms, serving after {time.monotonic() - ended:.1f} s and "
              f"{cpu_ms(cluster):.0f} ms of CPU", flush=True)


PARTS = {
    "partitions": (over_partitions, [10, 100, 1000, 10_000]),
    "connections": (over_connections, [10, 1000, 5000]),
    "groups": (over_members, [100, 300, 1000, 3000]),
    "start": (start, [1000, 10_000, 100_000]),
}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--only", default="partitions,connections,groups")
    parser.add_argument("--most", type=int, default=100_000)
    parser.add_argument("--plot", type=pathlib.Path, help="an SVG file to write")
    parser.add_argument("--dir", help="where the nodes' disks are (default: the system's choice)")
    args = parser.parse_args()
    if not set(args.only.split(",")) <= set(PARTS) or args.most < 1000:
        parser.error(f"--only takes some of {','.join(PARTS)}, and --most at least 1000")
    files_max = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (files_max, files_max))
    for part in args.only.split(","):
        measure, sizes = PARTS[part]
        with (tempfile.TemporaryDirectory(prefix="bench-scale-", dir=args.dir) as folder,
              Production(pathlib.Path(folder) / "cluster", deleted_topic_retention_ms=1,
                      group_initial_rebalance_delay_ms=0) as cluster):
            measure(cluster, [size for size in sizes if size <= args.most])
    if args.plot:
        args.plot.write_text(scale_plot.svg(results), encoding="utf-8")


if __name__ == "__main__":
    main()
