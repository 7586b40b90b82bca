"""docs/migration.md, as it is written: from an Apache Kafka under load to Millrace and back."""
import collections
import concurrent.futures
import contextlib
import json
import os
import re
import shutil
import subprocess
import threading

import pytest

import manual
import moves
import txn
from connect import Worker
from frameworks import Program
from load import Load
from millrace_cluster import until
from raw import api
from test_connect import SINK, SOURCE
from test_streams import Lines, counts

EARLIEST = -2
KAFKA_NODES = int(os.environ.get("MILLRACE_KAFKA_NODES", "1"))
IS_LONG = KAFKA_NODES > 1 or moves.is_kafka_wanted()


@pytest.fixture(scope="module")
def kafka(tmp_path_factory):
    made = moves.start_kafka(tmp_path_factory.mktemp("kafka"), KAFKA_NODES,
                             {"metadata.log.max.record.bytes.between.snapshots": 1000,
                              "log.retention.check.interval.ms": 500,
                              "log.initial.task.delay.ms": 0}, tls=KAFKA_NODES > 1)
    yield made
    made.cluster.down(wipe=True)


def metadata_copy(kafka, folder):
    """Kafka may remove a file meanwhile, so the copy is tried again."""
    live = kafka.cluster.folder / "node-1" / "data" / "__cluster_metadata-0"
    return until(lambda: shutil.copytree(live, folder / live.name, dirs_exist_ok=True))


class Reader(threading.Thread):
    """A consumer of librdkafka. It commits by itself now and then, and when it is closed."""

    def __init__(self, side, seen):
        super().__init__(daemon=True)
        self.seen, self.stopping = seen, threading.Event()
        self.consumer = side.consumer("rd-readers", **{"enable.auto.commit": True})
        self.start()

    def run(self):
        self.consumer.subscribe(["numbers"])
        while not self.stopping.is_set():
            for message in self.consumer.consume(500, 0.1):
                if message.error() is None:
                    self.seen.append((message.key().decode(), int(message.value())))
        self.consumer.close()

    def finish(self):
        self.stopping.set()
        self.join()


class Applications:
    """Producers and consumers of both libraries, and a word count, on one side or the other."""

    def __init__(self, stack, folder):
        self.stack, self.folder = stack, folder
        self.java = stack.enter_context(
            Program(folder, "numbers", "Numbers", "numbers", "java-readers", stdin=subprocess.PIPE))
        self.seen, self.readers, self.loads, self.streams, self.stops = [], {}, [], None, 0

    def toggle(self, kind, side, stops=False):
        self.java.process.stdin.write(f"{kind} {side.bootstrap()}\n".encode())
        self.java.process.stdin.flush()
        self.stops += stops
        until(lambda: self.java.check() or self.java.words().count("STOPPED") == self.stops, 60)

    def said(self, word):
        self.java.check()
        return [(key, int(number))
                for key, number in re.findall(rf"^{word} (\S+) (\d+)\n", self.java.words(), re.M)]

    def start_consumers(self, side):
        self.readers[side] = Reader(side, self.seen)
        self.stack.callback(self.readers[side].finish)
        self.toggle("consumer", side)

    def stop_consumers(self, side):
        self.readers.pop(side).finish()
        self.toggle("consumer", side, stops=True)

    def start_producers(self, side):
        for kind, topic in (Load, "numbers"), (Lines, "lines"):
            load = kind(side.bootstrap(), topic, 4, rate=100)
            if len(self.loads) >= 2:
                load.numbers = self.loads[-2].numbers
            self.loads.append(self.stack.enter_context(load))
        self.toggle("producer", side)

    def stop_producers(self, side):
        for load in self.loads[-2:]:
            load.finish()
            assert not load.failures
        self.toggle("producer", side, stops=True)

    def start_streams(self, side):
        name = f"streams-{len(self.loads)}"
        self.streams = self.stack.enter_context(Program(
            self.folder, name, "WordCount", side.bootstrap(), "word-count", "lines", "counts",
            self.folder / name))

    def stop_streams(self):
        self.streams.process.terminate()
        self.streams.process.wait(120)

    def await_work(self, side):
        """Waits until each application has done some more."""
        def figures():
            self.streams.check()
            return (len(self.seen), len(self.said("READ")), len(self.said("SENT")),
                    len(self.loads[-2].acks), sum(map(len, counts(side).values())))
        before = figures()
        until(lambda: all(now > old for now, old in zip(figures(), before)), 90, "more work")

    def check(self, side):
        """Each number was read once and in order by both groups, and each word counted once."""
        sent = self.said("SENT") + [(a.key, a.number) for it in self.loads[::2] for a in it.acks]
        for read in lambda: self.seen, lambda: self.said("READ"):
            until(lambda: len(read()) >= len(sent), 60, "the last numbers")
            by_key = collections.defaultdict(list)
            for key, number in read():
                by_key[key].append(number)
            assert by_key == {key: list(range(count)) for key, count
                              in collections.Counter(key for key, _ in sent).items()}
        words = collections.Counter(word for load in self.loads[1::2] for ack in load.acks
                                    for word in load.text(ack.number).split())
        until(lambda: self.streams.check() or
              sum(map(len, counts(side).values())) >= words.total(), 90, "the last counts")
        assert counts(side) == {word: list(range(1, n + 1)) for word, n in words.items()}


def kill_kafka_leader(kafka, cluster, apps):
    """The copy goes on from the next leader, while the dead one is still away."""
    def kafka_leader():
        return kafka.admin.list_topics("numbers", 30).topics["numbers"].partitions[0].leader

    def kafka_is_in_sync():
        return all(len(partition.isrs) == len(partition.replicas)
                   for topic in kafka.admin.list_topics(timeout=30).topics.values()
                   for partition in topic.partitions.values())

    node = until(lambda: max(kafka_leader(), 0))
    kafka.cluster.kill(node)
    until(lambda: kafka_leader() not in (node, -1), 60, "another leader at Kafka")
    apps.await_work(kafka)
    written = sum(ack.partition == 0 for ack in apps.loads[0].acks[:])
    until(lambda: sum(ack.partition == 0 for ack in apps.loads[0].acks[:]) > written, 60)
    end = max(ack.offset for ack in apps.loads[0].acks[:] if ack.partition == 0)
    with cluster.connect(cluster.leader("numbers")) as conn:
        until(lambda: api.list_offsets(conn, "numbers", -1).offset > end, 60, "the copy")
    kafka.cluster.start(node)
    until(kafka_is_in_sync, 120, "Kafka's replicas")


def purged_by_streams(here, file):
    """Streams has deleted records here that Kafka still has. Returns a file for `--after`."""
    topic = next(name for name in here.states("old") if name.endswith("-repartition"))

    def line(partition):
        with here.cluster.connect(here.cluster.leader(topic, partition)) as conn:
            start = api.list_offsets(conn, topic, EARLIEST, partition=partition)
        return start.error == 0 and json.dumps(
            {"topic": topic, "partition": partition, "equal_to": start.offset})
    file.write_text("\n".join(until(lambda p=p: line(p)) for p in here.cluster.seen_by(1, topic)))
    return file


def test_a_move_under_load_and_back_with_a_node_killed_in_each_state(kafka, make_cluster, tmp_path):
    here = moves.Target(make_cluster, tmp_path, kafka)
    cluster = here.cluster
    here.give_login("old")
    for topic in "numbers", "lines", "counts":
        kafka.create(topic, 4)

    def follow(heading):
        words = {"kafka1:9092": kafka.address, "/tmp/__": f"{tmp_path}/__"}
        for command in manual.blocks("migration.md", heading)[0]:
            print(manual.run(f"{command} -b {cluster.bootstrap()}", cluster, 1, words))

    @contextlib.contextmanager
    def controller_killed():
        node = cluster.controller()
        cluster.kill(node)
        yield
        cluster.start(node)
        cluster.await_isr("numbers", 3)

    with contextlib.ExitStack() as stack:
        apps = Applications(stack, tmp_path)
        apps.start_producers(kafka)
        apps.start_consumers(kafka)
        apps.start_streams(kafka)
        apps.await_work(kafka)
        follow("Create a mirror")
        if not moves.is_old_kafka():
            metadata_copy(kafka, tmp_path)
            follow("Copy the passwords")
        if KAFKA_NODES >= 3:
            kill_kafka_leader(kafka, cluster, apps)
        with controller_killed():
            apps.start_consumers(here)
            here.await_sentence("old", "java-readers waits to join here")
            apps.stop_consumers(kafka)
            apps.await_work(kafka)
        until(lambda: not any(it["problem"] for it in here.status("old")["findings"]))
        follow("When something is wrong")

        apps.stop_streams()
        apps.stop_producers(kafka)
        last = txn.producer(kafka, "last")  # keeps the promotion waiting
        last.begin_transaction()
        txn.send(last, "counts", ["aborted"])
        promoted = stack.enter_context(concurrent.futures.ThreadPoolExecutor()).submit(
            follow, "Move the producers")
        until(lambda: promoted.done() or "closing" in here.states("old").values(), 60)
        apps.start_producers(here)
        with controller_killed():
            last.abort_transaction(30)
            promoted.result()
        apps.start_streams(here)
        with controller_killed():
            apps.await_work(here)

        apps.stop_streams()
        apps.stop_producers(here)
        apps.stop_consumers(here)
        with controller_killed():
            follow("Go back to Kafka")
        here.mirror("verify", "old", "--after", purged_by_streams(here, tmp_path / "purged"))
        follow("Finish")
        apps.start_consumers(kafka)
        apps.start_producers(kafka)
        apps.start_streams(kafka)
        apps.await_work(kafka)
        apps.stop_producers(kafka)
        apps.check(kafka)


@pytest.mark.skipif(not IS_LONG, reason="a long test")
def test_connect_goes_on_here_while_the_source_lives_on(kafka, make_cluster, tmp_path):
    here = moves.Target(make_cluster, tmp_path, kafka)
    source, sink = tmp_path / "source", tmp_path / "sink"
    lines = [f"line-{number}" for number in range(200)]
    own = {"config_storage_replication_factor": -1, "status_storage_replication_factor": -1}
    kafka.create("__amazon_msk_canary")
    kafka.create("connect-short", retention_ms=3000, segment_ms=500)
    here.give_login("old")

    def carry(first, end):
        with open(source, "a", encoding="ascii") as file:
            file.write("".join(f"{line}\n" for line in lines[first:end]))
        until(lambda: sink.exists() and lines[end - 1] in sink.read_text(), 120, "the sink")
    with Load(kafka.bootstrap(), "__amazon_msk_canary", 1, rate=10):
        with (Load(kafka.bootstrap(), "connect-short", 1, rate=20) as short,
              Worker(tmp_path, kafka.bootstrap(), **own) as worker):
            worker.await_up()
            here.mirror("create", "old", "--topics", "connect.*,_.*",
                        "--accept", "lost:connect-short")
            kafka.create("connect-lines")
            worker.create("source", SOURCE, file=str(source), topic="connect-lines")
            worker.create("sink", SINK, file=str(sink), topics="connect-lines")
            carry(0, 100)
            here.mirror("verify", "old")
            short.finish()
            worker.process.terminate()
            worker.process.wait(120)
        here.mirror("promote", "old", "--yes")
    with Worker(tmp_path, here.bootstrap(), **own) as worker:
        worker.await_up()
        carry(100, 200)
    assert sink.read_text().split() == here.values("connect-lines") == lines


@pytest.mark.skipif(moves.is_old_kafka(), reason="ZooKeeper has its users")
def test_users_keep_their_passwords_from_a_snapshot_and_the_log(kafka, make_cluster, tmp_path):
    for user in "early", "changed", "removed", "taken":
        kafka.set_password(user, f"first-of-{user}")
    for number in range(20):  # fills the log, so that a snapshot has these users
        kafka.allow("early", f"filler-{number}")
    kafka.set_password("changed", "second")
    kafka.set_password("removed", None)
    kafka.set_password("late", "first-of-late")
    here = moves.start_millrace(make_cluster)
    here.set_password("taken", "own")
    here.run("mirror", "create", "users", "--source", kafka.bootstrap(), "--topics", "none")
    until(lambda: "changed, early, late" in ", ".join(sorted(re.findall(
        "changed|early|late", here.run("mirror", "users", "users", status=1)))))
    copy = metadata_copy(kafka, tmp_path)
    assert list(copy.glob("*.checkpoint"))
    assert "User taken exists here" in here.run("mirror", "users", "users", "--from", copy)

    def logs_in(user, password):
        said = moves.millrace(here.address, "topic", "list", "--user", user, "-X",
                              f"sasl.password={password}", "-X", "sasl.mechanism=SCRAM-SHA-256",
                              status=None)
        return "login failed" not in said
    assert all(logs_in(*it) for it in (("early", "first-of-early"), ("changed", "second"),
                                       ("late", "first-of-late"), ("taken", "own")))
    assert not any(logs_in(user, f"first-of-{user}") for user in ("changed", "removed", "taken"))
