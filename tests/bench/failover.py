#!/usr/bin/env python3
"""Measures how long a producer's writes stall when a node of Millrace or Apache Kafka fails.

usage: failover [--targets millrace,kafka] [--rounds 50] [--cases 'kill-leader,full:*,…']

There are three nodes, six partitions with three replicas each, and a producer with acks=all. In
each round one node fails, writes resume, the node returns, and all replicas catch up. A round gives
two figures: the longest time in which some partition acknowledged nothing, and the time until
another node reports leaders and ISRs without the failed node. Prints a table and asserts nothing.

When a node goes silent (freeze, cut), the producer waits for socket.timeout.ms, which is 2 s here
and a minute by default. librdkafka sends nothing to a new leader until it gives up on the old one.

Cases with a colon are the harms of tests/harms; --cases '*:*' runs just these. They need root. The
producer has its default timeouts there. They give the longest time in which some partition
acknowledged nothing, and the p50 before the harm and after 10 s of it. Apache Kafka runs
full:broker and one-way:broker.
"""
import argparse
import contextlib
import fnmatch
import pathlib
import statistics
import sys
import tempfile
import threading
import time

from confluent_kafka.admin import AdminClient, NewTopic

import failover_harms
from kafka_cluster import KafkaCluster
from load import Load
from millrace_cluster import until
from network import HOME, Network
from nodes import Nodes
from raw import api, groups
from raw.wire import DESCRIBE_QUORUM, Connection, Writer
from rig import DISK_MB, HARMS, Rig
from slow_disk import SlowDisk

PARTITIONS, RATE = 6, 600
GROUP = "failover-group"
CASES = ["kill-leader", "kill-controller", "kill-coordinator", "stop-leader", "stop-controller",
         "freeze-leader", "freeze-controller", "cut-leader", "cut-controller"]


class Millrace(Nodes):
    """Uses the server's defaults, except for the usual replication settings of three nodes."""

    def __init__(self, folder, network, binary):
        super().__init__(folder, network, binary)
        self.settings = {"default.replication.factor": 3, "min.insync.replicas": 2}


class Kafka(KafkaCluster):
    def __init__(self, folder, network, _binary):
        super().__init__(folder, {"plain.jvm": "1", "offsets.topic.num.partitions": 6}, "1g")
        self.network = network

    def host(self, node):
        return self.network.address(node)

    def prefix(self, node):
        return self.network.command(node)

    def ids(self):
        return list(self.nodes())

    def spawn(self, node):
        self.start(node, wait=False)

    def end(self):
        self.down()


class KafkaRig(Kafka):
    """Has the same disks as a Rig."""
    plain_brokers = Rig.plain_brokers

    def __init__(self, folder, network, binary, **_how):
        super().__init__(folder, network, binary)
        self.disks = {}

    def _format_storage(self):
        for node in self.nodes():
            folder = self._node_folder(node)
            self.disks[node] = SlowDisk(folder, folder / "data", DISK_MB, 4096)
            (folder / "data" / "lost+found").rmdir()
        super()._format_storage()

    def controller(self):
        with Connection(self.address(1), timeout_s=5) as conn:
            return until(lambda: quorum_leader(conn), 60, "a controller")

    def end(self):
        super().end()
        for disk in self.disks.values():
            disk.unmount()


TARGETS = {"millrace": Millrace, "kafka": Kafka}
RIGS = {"millrace": Rig, "kafka": KafkaRig}


class Target:
    def __init__(self, cluster):
        self.cluster, self.network = cluster, cluster.network
        self.cluster.up(3)
        self.admin = AdminClient({"bootstrap.servers": self.cluster.bootstrap(), "log_level": 2})

    def create(self, topic):
        spec = NewTopic(topic, PARTITIONS, 3, config={"min.insync.replicas": "2"})
        self.admin.create_topics([spec])[topic].result(30)
        self.await_in_sync(topic)

    def partitions(self, node, topic):
        with Connection(self.cluster.address(node), timeout_s=5) as conn:
            return api.metadata(conn, [topic], 9).topics[0].partitions

    def await_in_sync(self, topic):
        """Asks every node, because a restarted node may still have outdated metadata."""
        until(lambda: all(len(found) == PARTITIONS and
                          all(len(p.isr) == 3 and p.leader > 0 for p in found.values())
                          for found in (self.partitions(node, topic)
                                        for node in self.cluster.ids())), 120, "all in sync")

    def victim(self, role, topic, number):
        if role == "leader":
            return self.partitions(self.cluster.ids()[0], topic)[number % PARTITIONS].leader
        asked = {"controller": quorum_leader, "coordinator": coordinator}[role]
        return until(lambda: self._ask(asked), 60, role)

    def _ask(self, question):
        for node in self.cluster.ids():
            with Connection(self.cluster.address(node), timeout_s=5) as conn:
                return question(conn)

    def fail(self, how, node):
        """Makes the node fail. Returns a function that brings it back."""
        if how == "kill":
            self.cluster.kill(node)
            return lambda: self.cluster.spawn(node)
        if how == "stop":
            self.cluster.stop(node)
            return lambda: self.cluster.spawn(node)
        if how == "freeze":
            self.cluster.pause(node)
            return lambda: self.cluster.resume(node)
        ends = [HOME, *(n for n in self.cluster.ids() if n != node)]
        pairs = [pair for n in ends for pair in ((n, node), (node, n))]
        for pair in pairs:
            self.network.cut(*pair)
        return lambda: [self.network.mend(*pair) for pair in pairs]


def quorum_leader(conn):
    w = Writer(flexible=True)
    w.array([0], lambda _: w.string("__cluster_metadata").array(
        [0], lambda p: w.i32(p).tags()).tags()).tags()
    r = conn.call(DESCRIBE_QUORUM, 0, w.done())
    if r.i16() != 0:
        return None
    r.uvarint(), r.string(), r.uvarint(), r.i32()  # one topic, one partition
    return r.i32() if r.i16() == 0 else None


def coordinator(conn):
    found = groups.find_coordinator(conn, GROUP)
    return found.node if found.error == 0 else None


class Leaders(threading.Thread):
    """Records when another node first reports leaders and ISRs that all exclude `node`."""

    def __init__(self, target, topic, node):
        super().__init__(daemon=True)
        self.topic, self.node, self.changed_s = topic, node, None
        witness = next(n for n in target.cluster.ids() if n != node)
        self.conn = Connection(target.cluster.address(witness), timeout_s=60)
        self.start()

    def run(self):
        with self.conn:
            while self.changed_s is None:
                found = api.metadata(self.conn, [self.topic], 9).topics[0].partitions
                if found and all(p.leader not in (-1, self.node) and self.node not in p.isr
                                 for p in found.values()):
                    self.changed_s = time.monotonic()
                time.sleep(0.002)


def one_round(target, load, topic, case, number):
    """Returns the failover time in ms: (as the producer sees it, as the brokers report it)."""
    how, role = case.split("-")
    node = target.victim(role, topic, number)
    leaders = Leaders(target, topic, node)
    begin = time.monotonic()
    back = target.fail(how, node)
    leaders.join(120)
    load.await_acks(time.monotonic(), 120)
    gap = load.longest_gap(begin, time.monotonic())[1]
    back()
    target.await_in_sync(topic)
    load.await_acks(time.monotonic(), 120)
    return gap * 1000, (leaders.changed_s - begin) * 1000


def measure(target, case, rounds):
    topic = f"failover-{case}"
    target.create(topic)
    until(lambda: target._ask(coordinator), 60, "a coordinator")
    gaps = []
    with Load(target.cluster.bootstrap(), topic, PARTITIONS, RATE, delivery_timeout_ms=180000,
              topic_metadata_refresh_interval_ms=1000, socket_timeout_ms=2000) as load:
        load.await_acks(time.monotonic(), 60)
        for number in range(rounds):
            time.sleep(0.5)
            gaps.append(one_round(target, load, topic, case, number))
            print(f"  {case} {number}: %.0f ms, the brokers %.0f ms" % gaps[-1], file=sys.stderr,
                  flush=True)
    return gaps


def percentile(values, part):
    values = sorted(values)
    return values[min(len(values) - 1, int(part * len(values)))]


def print_table(results, cases, rounds):
    names = list(results)
    print(f"ms, {rounds} rounds each".ljust(20) +
          "".join(f"{name + ' p50':>14}{'p99':>7}{'leaders p50':>13}{'p99':>7}" for name in names))
    for case in cases:
        text = ""
        for name in names:
            for part, width in ((0, 14), (1, 13)):
                values = [gap[part] for gap in results[name].get(case, ())]
                text += (f"{statistics.median(values):>{width}.0f}{percentile(values, 0.99):>7.0f}"
                         if values else f"{'-':>{width}}{'-':>7}")
        print(f"{case:20}{text}")


@contextlib.contextmanager
def started(kind, network, args, **how):
    """Yields a new Target. A measurement that fails is reported, and the next one goes on."""
    with tempfile.TemporaryDirectory(prefix="failover-", dir=args.dir) as folder:
        cluster = kind(pathlib.Path(folder), network, args.binary, **how)
        with contextlib.ExitStack() as stack:
            stack.callback(cluster.end)
            target = Target(cluster)
            try:
                yield target
            except (TimeoutError, AssertionError) as err:
                print(f"failover: {kind.__name__}: {err}", file=sys.stderr)


def measure_harm(name, case, network, args):
    harm, victim = case.split(":")
    figures = []
    for number in range(args.harm_rounds):
        with started(RIGS[name], network, args, two_disks=victim == "disk",
                     named=HARMS[harm].named) as target:
            figures.append(failover_harms.one_round(target, case))
            print(f"  {case} {number}: %.0f ms; p50 %.1f ms, then %.1f ms" % figures[-1],
                  file=sys.stderr, flush=True)
    return figures


def main():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--targets", default=",".join(TARGETS))
    parser.add_argument("--rounds", type=int, default=50)
    parser.add_argument("--harm-rounds", type=int, default=1, help="about 25 s each")
    parser.add_argument("--cases", default="*")
    parser.add_argument("--dir", help="where the data goes (default: the temporary folder)")
    parser.add_argument("--binary", required=True)
    args = parser.parse_args()
    cases = [case for pattern in args.cases.split(",")
             for case in fnmatch.filter(CASES + failover_harms.CASES, pattern)
             or parser.error(f"no case is {pattern}")]
    failures, harms = [c for c in cases if c in CASES], [c for c in cases if c not in CASES]
    results, network = {name: {} for name in args.targets.split(",")}, Network((1, 2, 3))
    if failures:
        for name in results:
            with started(TARGETS[name], network, args) as target:
                for case in failures:
                    results[name][case] = measure(target, case, args.rounds)
        print_table(results, failures, args.rounds)
    if harms:
        for name in results:
            results[name] = {case: measure_harm(name, case, network, args) for case in harms
                             if name == "millrace" or case in failover_harms.OF_KAFKA}
        failover_harms.print_table(results, harms, args.harm_rounds)


if __name__ == "__main__":
    main()
