"""Random valid requests to a live node, on connections that end at any moment: see run --help."""
import argparse
import contextlib
import ctypes
import os
import pathlib
import random
import socket
import struct
import tempfile
import threading
import time

from messages import APIS, ask, decode
from millrace_cluster import SLOWER, Cluster, until
from raw import api
from raw.records import batch
from raw.wire import Closed, request_frame
from valid import TOPICS, Visitor

SEEDS = (1, 2)
VISITORS = 12
PIPELINE = 12  # the most requests that are pipelined
ANSWER_S = 15 * SLOWER  # limit for any response; the longest timeout of a request is 3 s
TXN_TIMEOUT_MS = 2000
REQUEST_BYTES = 1 << 20
SETTINGS = {
    "group.initial.rebalance.delay.ms": 20, "group.min.session.timeout.ms": 100,
    "group.max.session.timeout.ms": 2000, "group.consumer.min.session.timeout.ms": 500,
    "group.consumer.session.timeout.ms": 1000, "group.consumer.min.heartbeat.interval.ms": 100,
    "group.consumer.heartbeat.interval.ms": 300, "group.consumer.assignment.interval.ms": 50,
    "transaction.max.timeout.ms": TXN_TIMEOUT_MS, "queued.max.request.bytes": REQUEST_BYTES,
    "request.timeout.ms": 3000, "num.partitions": 3, "num.network.threads": 3}
SETTINGS |= {f"group.{kind}.{key}": value for kind in ("share", "streams") for key, value in (
    ("min.session.timeout.ms", 500), ("session.timeout.ms", 1000),
    ("min.heartbeat.interval.ms", 100), ("heartbeat.interval.ms", 300))}
COORDINATOR_NOT_AVAILABLE = 15
REBOOTSTRAP_REQUIRED = 129
PR_SET_CHILD_SUBREAPER = 36  # of prctl(2)


class Load:
    """Runs each Visitor in its own thread, with its own random number generator."""

    def __init__(self, cluster, seed):
        self.cluster, self.seed = cluster, seed
        self.over = threading.Event()
        self.faults, self.answers, self.slowest = [], 0, 0.0
        with cluster.connect(1) as conn:
            self.served = api.api_versions(conn, 3).keys
        self.topics = {}
        self.threads = [threading.Thread(target=self.guarded, args=(self.visit, number))
                        for number in range(VISITORS)]
        self.threads.append(threading.Thread(target=self.guarded, args=(self.witness, "witness")))

    def run(self, seconds):
        for thread in self.threads:
            thread.start()
        self.over.wait(seconds)
        self.over.set()
        for thread in self.threads:
            thread.join()

    def guarded(self, work, number):
        try:
            work(number)
        except Exception as error:  # any exception fails the run
            self.faults.append(f"client {number}: {type(error).__name__}: {error}")
            self.over.set()

    def witness(self, _):
        """A normal client with one connection. It must be served whatever the others do."""
        with self.cluster.connect(1, client_id="witness", timeout_s=ANSWER_S) as conn:
            while not self.over.is_set():
                begin = time.monotonic()
                assert api.produce(conn, "witness", batch([b"seen"])).error == 0
                assert api.metadata(conn, ["witness"]).topics[0].error == 0
                self.slowest = max(self.slowest, time.monotonic() - begin)
                self.over.wait(0.02)

    def visit(self, number):
        rng = random.Random(f"{self.seed}-{number}")
        visitor = Visitor(rng, self.topics, self.served, str(self.cluster.data(1)))
        while not self.over.is_set():
            with self.cluster.connect(1, client_id=f"fuzz-{number}", timeout_s=ANSWER_S) as conn:
                while not self.over.is_set() and self.talk(rng, visitor, conn):
                    pass

    def talk(self, rng, visitor, conn):
        """Sends some pipelined requests. Returns False when the connection has ended."""
        sent, data = [], b""
        for _ in range(rng.choice((1, 1, 1, 2, 3, PIPELINE))):
            name, version, values, body = visitor.request()
            conn.next_id += 1
            frame = request_frame(APIS[name].key, version, conn.next_id, conn.client_id, body)
            data += struct.pack(">i", len(frame)) + frame
            sent.append((name, version, values, conn.next_id))
        ending = rng.choice(("stay",) * 12 + ("close", "reset", "half", "half"))
        if ending != "stay" and rng.randrange(2):
            data = data[:rng.randrange(len(data))]
        conn.send_bytes(data)
        if ending == "reset":
            conn.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        elif ending == "half":
            with contextlib.suppress(OSError):
                conn.sock.shutdown(socket.SHUT_WR)
        if ending in ("close", "reset"):
            return False
        # A half-closed connection still gets the responses that need no waiting.
        return self.read(visitor, conn, sent, ending == "half") and ending == "stay"

    def read(self, visitor, conn, sent, may_end):
        """Reads all responses, whole and in order. Returns False when the connection has ended."""
        silent = False
        for name, version, values, number in sent:
            if name == "Produce" and values["acks"] == 0:
                may_end = silent = True  # with acks=0, an error closes the connection
                continue
            try:
                answer = conn.receive(APIS[name].key, version, number)
            except Closed:
                if may_end:
                    return False
                raise AssertionError(f"hung up on {name} {version} {values}, in "
                                     f"{[one[0] for one in sent]}") from None
            except TimeoutError:
                raise AssertionError(f"no answer to {name} {version} {values}") from None
            response = decode(name, version, answer.data[answer.position:])
            visitor.learn(name, values, response)
            self.answers += 1
            if is_sent_away(name, response):
                may_end = silent = True
        return not silent


def is_sent_away(name, response):
    """Returns whether the node may close the connection after this response. It does so if a
    visitor wanted another cluster. And of two visitors who name the same producer or member, it
    refuses the one with the older connection. A commit without partitions cannot say that."""
    if name == "ApiVersions":
        return response["error_code"] == REBOOTSTRAP_REQUIRED
    if name == "EndTxn":
        return response["error_code"] == COORDINATOR_NOT_AVAILABLE
    if name not in ("OffsetCommit", "TxnOffsetCommit"):
        return False
    errors = [p["error_code"] for topic in response["topics"] for p in topic["partitions"]]
    return not errors or COORDINATOR_NOT_AVAILABLE in errors


# ---- what must hold afterwards


def await_empty_groups(cluster):
    def look():
        with cluster.connect(1) as conn:
            return all(group["group_state"] in ("Empty", "Dead")
                       for group in ask(conn, "ListGroups", 5)["groups"])
    until(look, 10, "the end of all groups' members")


def await_ended_transactions(cluster):
    """Waits until the last stable offset of every partition is its end offset."""
    def ends(conn, isolation):
        partitions = [(topic.name, number) for topic in api.metadata(conn, None).topics
                      for number in topic.partitions]
        return {place: api.list_offsets(conn, place[0], -1, partition=place[1],
                                        isolation=isolation).offset for place in partitions}

    def look():
        with cluster.connect(1) as conn:
            return ends(conn, 0) == ends(conn, 1)
    until(look, TXN_TIMEOUT_MS / 1000 + 8, "the end of all transactions")


def check_request_memory(cluster):
    """A request above queued.max.request.bytes is read only if no other request holds memory."""
    with cluster.connect(1, timeout_s=ANSWER_S) as conn:
        try:
            api.produce(conn, "witness", batch([bytes(REQUEST_BYTES)]))
        except TimeoutError:
            raise AssertionError("memory of requests that are over is still counted") from None


def stop(cluster):
    """Stops the node with SIGTERM. Returns its exit status, which we get as a child subreaper."""
    pid = cluster.pid(1)
    cluster.stop(1)
    return os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])


def check_afterwards(cluster):
    """Returns the failures found after the clients are gone."""
    try:
        await_empty_groups(cluster)
        await_ended_transactions(cluster)
        check_request_memory(cluster)
        status = stop(cluster)
    except Exception as error:
        return [f"{type(error).__name__}: {error}"]
    return [f"it ended with status {status}"] if status else []


def run_seed(seed, seconds, folder):
    """Returns the failures of this seed."""
    with Cluster(folder, **SETTINGS) as cluster:
        cluster.up(1)
        for name in ("witness", *TOPICS):
            cluster.create_topic(name, 3, replicas=1)
        load = Load(cluster, seed)
        load.run(seconds)
        faults = load.faults or check_afterwards(cluster)
        print(f"seed {seed}: {load.answers} answers, the witness waited {load.slowest:.2f} s",
              flush=True)
        inside = cluster.faults()  # a fault in the node explains what the clients saw
        if faults and not inside:
            print(f"---- the end of the node's log\n{cluster.log(1)[-4000:]}")
        return inside or faults


def main():
    parser = argparse.ArgumentParser(description="random valid requests to a live node")
    parser.add_argument("--seed", type=int, action="append",
                        help="this one only (default: a fixed list and a fresh one)")
    parser.add_argument("--seconds", type=float, default=5, help="load of each seed (5)")
    parser.add_argument("--minutes", type=float, default=0, help="fresh seeds for so long")
    args = parser.parse_args()
    ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
    seeds = list(args.seed or (*SEEDS, random.randrange(1 << 31)))
    end = time.monotonic() + args.minutes * 60
    while seeds:
        seed = seeds.pop(0)
        with tempfile.TemporaryDirectory(prefix="millrace-fuzz-") as folder:
            faults = run_seed(seed, args.seconds, pathlib.Path(folder))
        if faults:
            print("\n".join(faults))
            print(f"again: tests/fuzz/run --seed {seed} --seconds {args.seconds:g}")
            return 1
        if not seeds and time.monotonic() < end:
            seeds.append(random.randrange(1 << 31))
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
