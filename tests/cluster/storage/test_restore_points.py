"""A cluster comes back from its store alone. tests/store runs these tests with S3, too."""
import contextlib
import json
import shutil
import subprocess
import threading

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition

import pytest

import moves
from backups import BINARY, lose_everything, millrace
from commands import set_topic
from load import read_messages
from millrace_cluster import until
from queue_member import ACCEPT, Queue
from raw import api, groups, records
from tiers import Tier, tier_settings

KEY = "a secret of this test"
IN_TAILS = {"local_retention_ms": "-2"}  # no segment is closed, so only full objects go up
POINTS = {"remote_storage_restore_key": KEY, "remote_storage_restore_interval_ms": 600,
          "remote_storage_upload_interval_ms": 3600000, "remote_storage_delete_delay_ms": 1000}


class Folder:
    def __init__(self, path):
        self.path, self.settings = path, {"remote_storage_url": f"file://{path}"}

    def keys(self):
        return {str(file.relative_to(self.path)) for file in self.path.glob("*/*/**/*")
                if file.is_file()}

    def read(self, key):
        return (self.path / key).read_bytes()

    def write(self, key, data):
        (self.path / key).write_bytes(data)

    def remove(self, key):
        (self.path / key).unlink()


@pytest.fixture
def store(tmp_path):
    return Folder(tmp_path / "store")


@pytest.fixture
def make(make_cluster, store):
    return lambda count, **more: make_cluster(
        count, **{**tier_settings(""), **store.settings, **POINTS, **more})


def run(*words):
    return subprocess.run([BINARY, *map(str, words)], capture_output=True, text=True, check=False)


def status(cluster):
    done = run("tier", "status", "--json", "-b", cluster.address(cluster.live()[0]))
    return json.loads(done.stdout) if done.returncode == 0 else {}


def await_point(cluster):
    """Waits for a point that was taken after this call."""
    seen = []

    def look():
        point = status(cluster).get("restore_point")
        if point and point not in seen:
            seen.append(point)
        return len(seen) > 2
    until(look, what="a new restore point")


def restore(cluster, store, *words, node=1, status=0):
    return millrace("restore", cluster, node, store.settings["remote_storage_url"], *words,
                    status=status)


def elsewhere(make, count):
    """Nodes that have only their settings."""
    cluster = make(count, remote_log_storage_system_enable="false")
    lose_everything(cluster)
    for file in cluster.dir.glob("node-*/server.properties"):
        file.write_text(file.read_text().replace("system.enable=false", "system.enable=true"))
    cluster.settings["remote.log.storage.system.enable"] = "true"
    return cluster


def values_of(cluster, topic, partitions=1):
    found = {partition: [] for partition in range(partitions)}
    for message in read_messages(cluster.bootstrap(), topic, partitions, 20):
        found[message.partition()].append(message.value())
    return list(found.values())


def committed(cluster, group, topic):
    def ask():
        with cluster.connect(cluster.coordinator(group)) as conn:
            answer = groups.fetch_committed(conn, group, {topic: [0]})
        return answer if answer.error == 0 else None
    return until(ask).offsets[topic, 0].offset


def transactional(cluster, name):
    producer = Producer({"bootstrap.servers": cluster.bootstrap(), "transactional.id": name,
                         "linger.ms": 0, "reconnect.backoff.max.ms": 200, "log_level": 0})
    producer.init_transactions(60)
    return producer


class Transactions(threading.Thread):
    """Each writes its number to all partitions, and commits it as an offset. Each third aborts."""

    def __init__(self, cluster, first=0):
        super().__init__(daemon=True)
        self.producer = transactional(cluster, "numbers")
        self.next, self.done, self.ends = first, [], False
        self.start()

    def run(self):
        group = Consumer({"group.id": "numbers"}).consumer_group_metadata()
        with contextlib.suppress(KafkaException):
            while not self.ends and self.next < 1000:
                self.producer.begin_transaction()
                for partition in range(4):
                    self.producer.produce("numbers", b"%300d" % self.next, partition=partition)
                    self.producer.flush(5)
                self.producer.send_offsets_to_transaction(
                    [TopicPartition("input", 0, self.next)], group, 5)
                if self.next % 3 == 2:
                    self.producer.abort_transaction(5)
                else:
                    self.producer.commit_transaction(5)
                    self.done.append(self.next)
                self.next += 1


def numbers_in(cluster):
    """Checks that all partitions have the same transactions, and the group the last of them."""
    def is_settled(partition):
        with cluster.connect(cluster.leader("numbers", partition)) as conn:
            ends = [api.list_offsets(conn, "numbers", -1, partition=partition, isolation=level)
                    for level in (0, 1)]
        return ends[0].error == 0 and ends[0].offset == ends[1].offset

    until(lambda: all(map(is_settled, range(4))), what="the end of all transactions")
    first, *others = [list(map(int, part)) for part in values_of(cluster, "numbers", 4)]
    assert others == [first] * 3
    assert committed(cluster, "numbers", "input") == first[-1]
    return first


def test_a_cluster_comes_back_twice_with_whole_transactions_and_its_placement(make, store):
    cluster = make(3, remote_storage_object_bytes=4096)
    tier = Tier(cluster, None)
    values = tier.fill(tier.create_topic("input"), 1000)
    tier.create_topic("numbers", partitions=4, replicas=2, **IN_TAILS)
    tier.create_topic("open")
    tier.fill(cluster.create_topic("plain"), 5)
    with cluster.connect(cluster.coordinator("plain")) as conn:
        groups.offset_commit(conn, "plain", "plain", 5)
    placed = [sorted(cluster.partition("numbers", p).replicas) for p in range(4)]
    kept = []
    for node in 2, 3:
        writer = Transactions(cluster, kept[-1] + 1 if kept else 0)
        until(lambda: len(writer.done) > 10, 60, what="transactions")
        safe = list(writer.done)
        survivor = transactional(cluster, f"survivor-{node}")
        survivor.begin_transaction()
        survivor.produce("open", b"its other records are lost")
        assert survivor.flush(30) == 0
        await_point(cluster)
        lose_everything(cluster)
        writer.ends = True
        told = restore(cluster, store, node=node)
        assert "plain is not tiered, and comes back empty" in told
        cluster.start(node)
        cluster.up_again()
        with pytest.raises(KafkaException) as refused:
            survivor.commit_transaction(30)
        assert not refused.value.args[0].retriable()
        found = numbers_in(cluster)
        assert found[:len(kept + safe)] == kept + safe
        assert not [number for number in found if number % 3 == 2]
        kept = found
        until(lambda: placed == [sorted(cluster.partition("numbers", p).replicas)
                                 for p in range(4)], what="the former placement")
    assert values_of(cluster, "input") == [values]
    assert values_of(cluster, "plain") == values_of(cluster, "open") == [[]]
    assert committed(cluster, "plain", "plain") == 0
    checked = run("tier", "verify", cluster.dir / "node-1" / "server.properties", "--read")
    assert checked.returncode == 0, checked.stdout + checked.stderr


def test_a_rehearsal_writes_nothing_and_a_replaced_cluster_deletes_nothing(make, store):
    old = make(1)
    tier = Tier(old, None)
    values = tier.fill(tier.create_topic("t", replicas=1, **IN_TAILS), 100)
    await_point(old)
    first_tails = {key for key in store.keys() if key.endswith(".tail")}
    values += tier.fill("t", 55)  # objects now have all that those tails have

    def are_deleted():
        """A tail that was made before those objects keeps the earlier ones until more follow."""
        values.extend(tier.fill("t", 60))
        await_point(old)
        return not first_tails & store.keys()

    until(are_deleted, what="the deletion of outdated tails")
    old.pause(1)
    new, before = elsewhere(make, 1), store.keys()
    assert "will never write" in restore(new, store, "--read-only")
    new.start(1)
    assert values_of(new, "t") == [values]
    Tier(new, None).fill("t", 50)
    with new.connect(1) as conn:
        api.delete_topics(conn, ["t"])
    assert status(new)["read_only"]
    new.stop(1)
    assert not [key for key in store.keys() - before if "/points/" not in key]
    assert before <= store.keys()

    lose_everything(new)
    restore(new, store)
    new.start(1)
    await_point(new)
    old.resume(1)
    with old.connect(1) as conn:
        api.delete_topics(conn, ["t"])
    until(lambda: "deleted topics" in old.log(1) and "restored elsewhere" in old.log(1))
    assert values_of(new, "t") == [values]


def test_damage_and_wrong_keys_are_named(make, store):
    cluster = make(1)
    tier = Tier(cluster, None)
    values = tier.fill(tier.create_topic("t", replicas=1, **IN_TAILS), 60)
    until(lambda: status(cluster)["topics"][0]["objects"] >= 3, what="objects")
    with cluster.connect(1) as conn:
        assert api.produce(conn, "t", records.batch([b"the last one"])).error == 0
    await_point(cluster)
    shown = run("tier", "status", "-b", cluster.address(1)).stdout
    assert "TOPIC" in shown and "The newest restore point" in shown
    cluster.stop(1)
    file = cluster.dir / "node-1" / "server.properties"
    one, two, *_ = sorted(key for key in store.keys() if key.endswith(".log"))
    sound = {key: store.read(key) for key in (one, two)}
    store.write(two, sound[two].replace(values[20], values[0]))
    assert run("tier", "verify", file).returncode == 0
    store.remove(one)
    found = run("tier", "verify", file, "--read")
    assert found.returncode == 1
    assert f"{one} is missing" in found.stdout and f"{two} is damaged" in found.stdout
    for key, data in sound.items():
        store.write(key, data)

    assert "this node has data" in restore(cluster, store, status=1)
    lose_everything(cluster)
    assert "must be this URL" in millrace("restore", cluster, 1, "file:///other", status=1)
    right = file.read_text()
    for wrong, cause in ((f"remote.storage.restore.key={KEY}!", "is not the key"),
                         ("cluster.id=other", "no restore point")):
        file.write_text(f"{right}{wrong}\n")
        assert cause in restore(cluster, store, status=1)
    file.write_text(right)
    for key in store.keys():
        data = store.read(key)
        assert b"SQLite" not in data and KEY.encode() not in data
        if b"the last one" in data:
            store.write(key, data.replace(b"the last one", b"the lost one"))
    assert "lacks records of t-0" in restore(cluster, store, status=1)
    shutil.rmtree(cluster.data(1))
    restore(cluster, store, "--accept=damaged")
    cluster.start(1)
    kept, = values_of(cluster, "t")
    assert len(kept) >= 45 and kept == values[:len(kept)]


def test_large_batches_and_a_queue_come_back_and_a_backup_can_be_rehearsed(make, store, tmp_path):
    cluster = make(1, remote_storage_object_bytes=64 << 20, remote_storage_chunk_bytes=4 << 20)
    Tier(cluster, None).create_topic("t", replicas=1, **IN_TAILS)
    values = [b"%d" % number * 900000 for number in range(10)] * 2 + [b"small"]
    with cluster.connect(1) as conn:
        for value in values:
            assert api.produce(conn, "t", records.batch([value])).error == 0

    def take(count):
        done = run("queue", "consume", "workers", "t", "-c", count, "--timeout", 20000,
                   "-b", cluster.address(1))
        assert done.returncode == 0, done.stderr
        return done.stdout.encode().split()

    assert run("config", "set", "group", "workers", "share.auto.offset.reset=earliest",
               "-b", cluster.address(1)).returncode == 0
    assert take(2) == values[:2]
    await_point(cluster)
    millrace("backup", cluster, 1, tmp_path / "backup")
    lose_everything(cluster)
    millrace("restore", cluster, 1, tmp_path / "backup", "--read-only")
    cluster.start(1)
    assert status(cluster)["read_only"] and values_of(cluster, "t") == [values]
    assert not [key for key in store.keys() if "/generations/" in key or key.endswith(".log")]
    lose_everything(cluster)
    assert "Queues come back without their state" in restore(cluster, store)
    cluster.start(1)
    assert values_of(cluster, "t") == [values]
    assert take(3) in (values[:3], values[2:5])  # the metadata notes the start now and then


def test_a_queue_that_has_lost_its_state_skips_no_job(make, store, tmp_path):
    cluster = make(1)
    Tier(cluster, None).create_topic("jobs", replicas=1, **IN_TAILS)
    queue = Queue(cluster, "workers", start=None, topic="jobs")
    with queue.member() as member:
        until(lambda: member.fetch() and queue.start_and_lag() == (0, 0))
        queue.produce(10)
        member.take()
        assert member.ack((0, 2, ACCEPT)) == 0
    noted = "SELECT 'at ' || start_offset FROM share_partitions"
    until(lambda: "at 3" in run("cluster", "sql", noted, "-b", cluster.address(1)).stdout, 60)
    await_point(cluster)
    millrace("backup", cluster, 1, tmp_path / "backup")
    for segment in tmp_path.glob("backup/__millrace_queues-*/*.log"):
        segment.write_bytes(b"")
    for words in [store.settings["remote_storage_url"]], [tmp_path / "backup", "--accept=damaged"]:
        lose_everything(cluster)
        millrace("restore", cluster, 1, *words)
        cluster.start(1)
        with queue.member() as member:
            assert member.take().offsets == list(range(3, 10))


def test_an_empty_cluster_of_the_same_id_leaves_the_restore_points_alone(make, store):
    cluster = make(1, cluster_id="the-same-as-before")
    tier = Tier(cluster, None)
    values = tier.fill(tier.create_topic("t", replicas=1, **IN_TAILS), 20)
    await_point(cluster)
    lose_everything(cluster)
    points = {key for key in store.keys() if "/points/" in key}
    cluster.start(1)
    until(lambda: "an earlier cluster" in cluster.log(1) or status(cluster).get("restore_point"))
    assert points == {key for key in store.keys() if "/points/" in key}
    lose_everything(cluster)
    restore(cluster, store)
    cluster.start(1)
    assert values_of(cluster, "t") == [values]


def test_a_restore_is_taken_back_by_deleting_its_mark(make, store):
    real = make(1)
    tier = Tier(real, None)
    values = tier.fill(tier.create_topic("t", replicas=1, **IN_TAILS), 20)
    await_point(real)
    trial, former = elsewhere(make, 1), store.keys()
    assert "still runs" in restore(trial, store, status=1)
    restore(trial, store, "--accept=running-cluster")
    trial.start(1)
    await_point(trial)
    until(lambda: "restored elsewhere" in real.log(1), what="its refusal to delete")
    until(lambda: not [key for key in store.keys() if "/points/" in key and key in former],
          what="the deletion of the former tails")
    trial.stop(1)
    store.remove(*[key for key in store.keys() if "/generations/" in key])
    values += tier.fill("t", 10)
    await_point(real)
    lose_everything(real)
    restore(real, store)
    real.start(1)
    assert values_of(real, "t") == [values]


def test_a_mirrored_topic_holds_no_restore_point_back(make, make_cluster, store):
    cluster, source = make(1), make_cluster(1)
    Tier(source, None).fill(source.create_topic("copy", replicas=1), 10)
    made = run("mirror", "create", "m", "--source", source.bootstrap(), "-b", cluster.address(1))
    assert made.returncode == 0, made.stderr
    until(lambda: run("topic", "describe", "copy", "-b", cluster.address(1)).returncode == 0)
    set_topic(cluster.bootstrap(), "copy", "remote.storage.enable", "true")
    await_point(cluster)
    lose_everything(cluster)
    assert "copy had stopped its uploads" in restore(cluster, store)


def test_the_transactions_of_a_mirrors_source_come_back(make, make_cluster, store):
    """Both clusters have given their first producer id out. The source's has the higher epoch."""
    source, here = moves.Side(make_cluster(1)), moves.Side(make(1))
    transactional(here.cluster, "own")
    source.create("moved")
    for value in "first", "second":
        producer = transactional(source.cluster, "theirs")
        producer.begin_transaction()
        producer.produce("moved", value)
        producer.commit_transaction(60)
    here.run("mirror", "create", "old", "--source", source.bootstrap())
    here.run("mirror", "promote", "old", "--yes")
    here.set("moved", "remote.storage.enable", "true")
    assert here.send("moved", ["here"]) == []
    await_point(here.cluster)
    lose_everything(here.cluster)
    restore(here.cluster, store)
    here.cluster.start(1)
    assert values_of(here.cluster, "moved") == [[b"first", b"second", b"here"]]


def test_records_in_the_store_get_their_whole_retention_again(make, store):
    cluster = make(1, log_retention_check_interval_ms=3600000)
    tier = Tier(cluster, None)
    cluster.create_topic("t", replicas=1, remote_storage_enable="true", retention_ms="3600000",
                         **IN_TAILS)
    values = tier.fill("t", 10, first_ms=records.now_ms() - 7200000)
    await_point(cluster)
    lose_everything(cluster)
    cluster.settings["log.retention.check.interval.ms"] = 50
    restore(cluster, store)
    cluster.up_again()
    tier.create_topic("witness", replicas=1, retention_ms="1")
    for end in 5, 10:
        tier.fill("witness", 5)
        until(lambda end=end: tier.offset("witness", -2).offset == end, what="retention")
    assert values_of(cluster, "t") == [values]
    set_topic(cluster.bootstrap(), "t", "retention.from.ms", "0")
    until(lambda: tier.offset("t", -2).offset == 10)
