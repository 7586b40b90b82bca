#!/usr/bin/env python3
"""Runs three or five nodes, clients that record everything, and faults drawn from a seed.

usage: run [--hours N | --seconds N] [--seed S] [--with NAMES] [--faults KINDS]

A round starts a cluster, creates topics, applies load, injects faults for a while, repairs
everything, and checks what the clients saw. Each round takes the next seed. The seed also chooses
the surroundings, unless --with does. If a check fails, the run prints the findings, keeps the
folder with logs and data, and exits with status 1.
"""
import argparse
import collections
import concurrent.futures
import contextlib
import pathlib
import shutil
import sys
import tempfile
import time

import checker
from churn import Churn
from commands import verify
from copier import TIMEOUT_MS, Copy
from faults import Nemesis
from javacopier import JavaCopy
from javaproducer import JavaProducer
from load import Seen, read_all
from members import CLASSIC, Group
from millrace_cluster import until
from mishaps import Mishaps
from network import Network
from nodes import Nodes
from operators import Operators
from raw import api
from raw.records import batches
from same_metadata import assert_same_metadata
from surroundings import NAMES, Surroundings
from watch import LATEST, Ends, Tail
from workers import SETTINGS as OF_QUEUES
from workers import Workers
from workloads import PARTITIONS, Newest, Short, Single, Written

ROUND_S = 60
START_S = 120  # a JVM starts slowly on a busy machine
SLACK_S = 3  # allowance for a busy machine
RECOVERY_S = 5  # for this long after a fault, a replica that lacks records may be elected
# Segments roll, logs are compacted and snapshots are taken all the time. Groups notice a dead
# member quickly.
BUSY = {"log_roll_ms": 2000, "log_cleaner_backoff_ms": 100, "log_segment_delete_delay_ms": 1000,
        "log_retention_check_interval_ms": 500, "controller_quorum_snapshot_entries": 64,
        "replica_selector_class": "org.apache.kafka.common.replica.RackAwareReplicaSelector",
        "group_consumer_min_session_timeout_ms": 6000,
        "group_consumer_session_timeout_ms": 6000,
        "group_consumer_min_heartbeat_interval_ms": 500,
        "group_consumer_heartbeat_interval_ms": 500, **OF_QUEUES}
# Each replica removes records of these topics on its own schedule.
CHANGING = ("newest", "short", "__millrace_queues")


class Round:
    """One round: topics and their load, a group, transactions, watchers and a nemesis."""

    def __init__(self, cluster, surroundings, seed, only):
        self.cluster, self.seed = cluster, seed
        names, bootstrap = surroundings.names, cluster.bootstrap()
        self.all = Written(cluster, JavaProducer if "java" in names else None)
        self.one = Single(cluster)
        self.others = [Newest(cluster), Short(cluster)]
        self.written = [self.all, self.one, *self.others]
        cluster.create_topic("copy", PARTITIONS)
        self.load = self.all.load
        self.group = Group(bootstrap, "all", "group", modern="modern" in names)
        self.copy = (JavaCopy if "java" in names else Copy)(
            bootstrap, "all", "copy", seed, modern="modern" in names)
        self.workers = Workers(cluster, "all", PARTITIONS, seed)
        self.copied = Tail(bootstrap, "copy", PARTITIONS)
        self.ends = Ends(cluster, "all", PARTITIONS, self.load)
        self.churn = Churn(cluster, seed)
        topics = ["copy", *(w.topic for w in self.written)]
        self.nemesis = Nemesis(cluster, Mishaps(cluster, surroundings, seed), topics, "group", seed,
                               only)
        self.operators = Operators(cluster, PARTITIONS, seed, self.nemesis) \
            if "operators" in names else None
        self.watchers = [self.copied, self.ends, *(w.tail for w in self.written)]

    def run(self, seconds):
        loads = [w.load for w in self.written]
        with self.group, self.copy, self.workers:
            for thread in (*loads, *self.watchers, self.churn):
                thread.start()
            for load in loads:
                load.await_acks(timeout_s=START_S)
            self.begin_s = time.monotonic()
            if self.operators:
                self.operators.start()
            self.nemesis.run(seconds)
            if self.operators:
                self.operators.finish()
            healed = self.nemesis.await_well()
            for load in loads:
                load.await_acks(time.monotonic())
            for load in loads:
                load.finish()
            self.group.await_all(self.load)
            self._await_copies()
            self.workers.await_all()
        for thread in self.watchers:
            thread.stopping.set()
            thread.join()
        return healed

    def _await_copies(self):
        """Also detects a transaction that never ends, because it would hide all later records."""
        seen = self.copied.seen
        try:
            until(lambda: len({(r.key, r.number) for r in seen}) >= self.load.sent, 60,
                  "the last copies, committed")
        except AssertionError as late:
            raise AssertionError(f"{late}: {self._where_copies_are()}") from late

    def _where_copies_are(self):
        read = collections.Counter()
        for r in self.copied.seen:
            read[r.partition] = max(read[r.partition], r.offset + 1)
        ends = {p: self._ends_of_copy(p) for p in range(PARTITIONS)}
        return (f"{self.load.sent} sent, {len(self.load.acks)} acknowledged; copiers: "
                f"{self.copy.stuck} stuck, {self.copy.failures[-3:]}; "
                f"{[(m.id, dict(m.told)) for m in self.copy.members]}; "
                f"read up to {dict(read)} of {ends}")

    def _ends_of_copy(self, partition):
        """Returns (high watermark, last stable offset)."""
        with self.cluster.connect(self.cluster.leader("copy", partition)) as conn:
            return tuple(api.list_offsets(conn, "copy", LATEST, partition=partition,
                                          isolation=isolation).offset for isolation in (0, 1))

    def _await_no_transaction(self):
        """Soon after the last client has left, the last stable offset must reach the log end."""
        until(lambda: all(len(set(self._ends_of_copy(p))) == 1 for p in range(PARTITIONS)),
              TIMEOUT_MS / 1000 + 10, "the end of all transactions")

    def check(self):
        self._await_no_transaction()
        records = self.all.read()
        wrong = [*self.all.check(records), *self._check_group(records),
                 *self._check_copies(records, read_all(self.cluster.bootstrap(), "copy",
                                                       PARTITIONS)),
                 *self._check_one(), *self.workers.check(records)]
        for written in self.others:
            wrong += written.check(written.read())
        for watcher in self.watchers:
            wrong += [f"{watcher.name}: {w}" for w in watcher.wrong]
        wrong += [*self.nemesis.wrong, *self.churn.finish(), *self.cluster.faults()]
        assert_same_metadata(self.cluster)
        return wrong

    def _check_group(self, records):
        wrong = [f"committed offsets went back: {w}" for w in self.group.watch.wrong]
        given = {(r.key, r.number) for r in self.group.seen}
        wrong += [f"{(a.key, a.number)} at {a.partition}/{a.offset} never came to the group"
                  for a in self.load.acks if (a.key, a.number) not in given]
        wrong += checker.all_still_there(self.group.seen, records)
        wrong += checker.one_owner(self.group.owned, CLASSIC["session.timeout.ms"] / 1000 + SLACK_S)
        return wrong

    def _check_copies(self, records, copies):
        wrong = [*self.copy.wrong, *checker.copied_once(records, copies),
                 *checker.producer_order(copies),
                 *checker.all_still_there(self.copied.seen, copies)]
        if wrong:
            print(*self.copy.steps, sep="\n")
        return wrong

    def _check_one(self):
        lag_s = int(self.cluster.settings["replica.lag.time.max.ms"]) / 1000
        return self.one.check_around(self.one.read(),
                                     lambda s: self.nemesis.lasted(s, lag_s, RECOVERY_S),
                                     self.cluster.takeovers(self.one.topic))

    def report(self, healed):
        gap, of_one = self.load.longest_gap(self.begin_s, self.load.acks[-1].acked_s)
        times = sorted(a.acked_s for a in self.load.acks if a.acked_s > self.begin_s)
        _, since_s, until_s = max((b - a, a, b) for a, b in zip(times, times[1:]))
        during = [f.kind for f in self.nemesis.history
                  if f.begin_s < until_s and f.end_s > since_s]
        copy, (megabytes, files) = self.copy, self.cluster.appetite()
        print(f"seed {self.seed}: {len(self.nemesis.history)} faults; acks=all "
              f"{len(self.load.acks)} kept; acks=1 {len(self.one.load.acks)}, "
              f"{self.one.lost} lost; "
              f"transactions: {copy.committed} committed, {copy.aborted} aborted, {copy.fenced} "
              f"fenced, {len(copy.failures)} failed, {copy.stuck} stuck; "
              f"queue: {self.workers.summary()}; "
              f"churn: {dict(self.churn.done)}; "
              f"operators: {dict(self.operators.done) if self.operators else 'none'}; "
              f"{self.group.watch.answers} looks at commits, {self.ends.answers} at ends; "
              f"{megabytes} MB, {files} files at most; "
              f"longest gap {gap:.1f} s ({', '.join(during)}), of a partition {of_one:.1f} s; "
              f"well again after {healed:.1f} s", flush=True)


def homes(cluster):
    """Returns {(topic, partition): the nodes of its replicas}."""
    return {(t.name, number): p.replicas
            for t in cluster.metadata(cluster.ids()[0], None).topics
            for number, p in t.partitions.items()}


def left_behind(cluster, nodes_of):
    """Finds folders of partitions that were deleted or moved away. Folders that a node set aside
    because of damage do not count: an operator handles them."""
    wanted = {cluster.folder_of(node, *partition)
              for partition, nodes in nodes_of.items() for node in nodes}
    return [f"{folder} is there, and should not be" for node in cluster.everyone()
            for folder in cluster.data(node).glob("*-[0-9]*")
            if (folder / "partition.metadata").exists() and folder not in wanted
            and not folder.name.endswith("-stray")]


def unequal_replicas(cluster):
    """What `cluster verify` finds. It runs again only if a replica could not be compared yet."""
    runs = []

    def decided():
        runs.append(verify(cluster))
        return runs[-1].returncode == 0 or "first at offset" in runs[-1].stdout
    with contextlib.suppress(AssertionError):
        until(decided, 30)
    said = (runs[-1].stdout + runs[-1].stderr).splitlines() or ["it said nothing"]
    return [f"cluster verify: {line}" for line in said if line] if runs[-1].returncode else []


def same_on_all_disks(cluster, nodes_of):
    """After all nodes have stopped, replicas must hold the same bytes, whatever their segment
    boundaries. For the topics in CHANGING, they must agree on each offset that they share."""
    wrong = []
    for (topic, partition), nodes in nodes_of.items():
        logs = [b"".join(p.read_bytes() for p in sorted(
            cluster.folder_of(node, topic, partition).glob("*.log"))) for node in nodes]
        if topic in CHANGING:
            wrong += checker.one_value_per_offset(*(
                [Seen(partition, offset, key, value) for b in batches(log)
                 for offset, key, value, _ in b.records()] for log in logs))
        elif len(set(logs)) > 1:
            wrong.append(f"{topic}-{partition} differs on {nodes}: {[len(x) for x in logs]} bytes")
    return wrong


def one_round(args, seed, seconds, folder):
    """Returns (number of faults, findings)."""
    around = Surroundings(seed, args.surroundings)
    network = Network(range(1, around.count() + 2))
    kept_ms = 0 if "clocks" in around.names else 1000  # wrong clocks put purges off
    cluster = Nodes(folder, network, args.binary, around.command, around.count() + 1, **BUSY,
                    deleted_topic_retention_ms=kept_ms)
    cluster.named = "dns" in around.names
    print(f"seed {seed}: {around.count()} nodes, with {around}, {seconds:.0f} s of faults",
          flush=True)
    history, wrong = None, []
    try:
        around.make(folder, cluster.ids())
        cluster.up()
        history = Round(cluster, around, seed, args.faults)
        healed = history.run(seconds)
        wrong = [*history.check(), *unequal_replicas(cluster)]
        history.report(healed)
        if not wrong:
            until(lambda: not any(list(cluster.data(node).glob("*-delete*"))
                                  for node in cluster.everyone()), what="the last purge")
            nodes_of = homes(cluster)
            for node in cluster.everyone():
                cluster.stop(node)
            wrong = [*same_on_all_disks(cluster, nodes_of), *left_behind(cluster, nodes_of),
                     *cluster.faults()]
    except AssertionError as e:
        wrong = [str(e), *cluster.faults()]
    finally:
        cluster.end()
        around.end()
        network.end()
    return len(history.nemesis.history) if history else 0, wrong


def one_round_alone(*args):
    """Runs the round in its own process. A client that hangs in librdkafka cannot be stopped, and
    would go on with the next cluster, which has the same addresses."""
    with concurrent.futures.ProcessPoolExecutor(1) as process:
        return process.submit(one_round, *args).result()


def run(args):
    begin, faults, seed, wrong = time.monotonic(), 0, args.seed, []
    while not wrong and (seed == args.seed or time.monotonic() < begin + args.hours * 3600):
        folder = pathlib.Path(tempfile.mkdtemp(prefix=f"chaos-{seed}-", dir=args.dir))
        count, wrong = one_round_alone(args, seed, args.seconds or ROUND_S, folder)
        faults += count
        if wrong:
            print("\n".join(wrong[:20]))
            print(f"{len(wrong)} findings with seed {seed}; logs and data are in {folder}")
        else:
            shutil.rmtree(folder)
        seed += 1
    print(f"{faults} faults in {(time.monotonic() - begin) / 60:.1f} minutes, "
          f"{len(wrong)} findings")
    return 1 if wrong else 0


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--hours", type=float, default=0, help="go on with new rounds so long")
    parser.add_argument("--seconds", type=float, help=f"of faults in a round ({ROUND_S})")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--dir", help="where the folder is made (default: the temporary folder)")
    parser.add_argument("--with", dest="surroundings", default="", metavar="NAMES",
                        help="what a round is like, instead of what the seed says: of "
                             + ",".join(NAMES))
    parser.add_argument("--faults", type=lambda text: text.split(","), default=[], metavar="KINDS",
                        help="only these kinds of faults, as README.md names them")
    parser.add_argument("--binary", required=True)
    args = parser.parse_args()
    args.surroundings = [name for name in args.surroundings.split(",") if name]
    return run(args)


if __name__ == "__main__":
    sys.exit(main())
