"""Replicas move between the log folders of their nodes."""
import json
import random
import time

from commands import run_at, set_broker
from load import Load, read_messages
from millrace_cluster import until
from raw import api
from raw.records import batch

PARTITIONS = 3
LOG_DIR_NOT_FOUND, REPLICA_NOT_AVAILABLE, UNKNOWN_TOPIC = 57, 9, 3
INVALID_REPLICATION_FACTOR = 38


def found(cluster, node, topic):
    """Returns {partition: [its folders]}, including copies in progress."""
    with cluster.connect(node) as conn:
        folders = api.describe_log_dirs(conn)
    return {p: [folder for folder, f in folders.items() if (topic, p) in f.replicas]
            for p in range(PARTITIONS)}


def folder_names(cluster, node, topic):
    return sorted(path.name for folder in ("data", "second")
                  for path in (cluster.dir / f"node-{node}" / folder).glob(f"{topic}-*"))


def move(cluster, node, topic, partition):
    """Moves the replica to the folder that it is not in, and returns that folder."""
    def describe():
        with cluster.connect(node) as conn:
            folders = api.describe_log_dirs(conn)
        return all(f.error != REPLICA_NOT_AVAILABLE for f in folders.values()) and folders

    (to,) = [folder for folder, f in until(describe, what="loaded logs").items()
             if (topic, partition) not in f.replicas or f.replicas[topic, partition].moving]
    with cluster.connect(node) as conn:
        assert api.alter_replica_log_dirs(conn, to, topic, partition) == 0
    return to


def test_replicas_move_under_load_and_kills_without_a_loss(make_cluster):
    cluster = make_cluster(3, log_dirs="data,second")
    topic = cluster.create_topic("moving", PARTITIONS, min_insync_replicas="2",
                                 segment_bytes="1048576")
    with Load(cluster.bootstrap(), topic, PARTITIONS, rate=2000) as load:
        load.await_acks(time.monotonic())
        for with_kill in (False, True, False):
            wanted = {(node, p): move(cluster, node, topic, p)
                      for node in cluster.ids() for p in range(PARTITIONS)}
            if with_kill:
                victim = random.choice(cluster.ids())
                time.sleep(random.uniform(0, 0.1))
                cluster.kill(victim)
                cluster.start(victim)
                wanted = {k: v for k, v in wanted.items() if k[0] != victim}
            for (node, p), folder in wanted.items():
                until(lambda: found(cluster, node, topic)[p] == [folder],
                      what=f"{topic}-{p} of node {node} in {folder}")
            load.await_acks(time.monotonic(), 60)
        cluster.await_isr(topic, 3, 60)
        load.finish()
    load.check(cluster.bootstrap())
    for node in cluster.ids():
        until(lambda: all(len(f) == 1 for f in found(cluster, node, topic).values()),
              what="every replica in one folder")
        until(lambda: folder_names(cluster, node, topic) == [
            f"{topic}-{p}" for p in range(PARTITIONS)], what="the deletion of the old folders")


def test_log_folder_that_is_named_twice_keeps_its_records(make_cluster):
    cluster = make_cluster(1)
    data = cluster.data(1)
    (data.parent / "link").symlink_to(data)
    twice = {"KAFKA_LOG_DIRS": f"{data},{data}/,{data.parent}/link"}
    topic = cluster.create_topic("once", PARTITIONS, 1)
    with cluster.connect(1) as conn:
        for partition in range(PARTITIONS):
            assert api.produce(conn, topic, batch([b"kept"]), partition=partition).error == 0
    for _ in range(3):
        cluster.stop(1)
        cluster.start(1, env=twice)
    assert found(cluster, 1, topic) == {p: [str(data)] for p in range(PARTITIONS)}
    kept = [m.value() for m in read_messages(cluster.bootstrap(), topic, PARTITIONS)]
    assert kept == [b"kept"] * PARTITIONS


def test_moves_that_cannot_be_say_why(make_cluster):
    cluster = make_cluster(1, log_dirs="data,second")
    topic = cluster.create_topic("here", replicas=1)
    with cluster.connect(1) as conn:
        folder = next(iter(api.describe_log_dirs(conn)))
        assert api.alter_replica_log_dirs(conn, "/nowhere", topic) == LOG_DIR_NOT_FOUND
        assert api.alter_replica_log_dirs(conn, folder, "nothing") == UNKNOWN_TOPIC
        assert api.alter_replica_log_dirs(conn, folder, topic, 7) == UNKNOWN_TOPIC


def test_c60_folder_that_is_named_twice_does_not_cordon_the_next_one(make_cluster):
    cluster = make_cluster(1, log_dirs="data,data/,second", cordoned_log_dirs="data/")
    topic = cluster.create_topic("topic", PARTITIONS, 1)
    assert all(f[0].endswith("/second") for f in found(cluster, 1, topic).values())


def test_c60_cordoned_folders_take_nothing_new(make_cluster):
    cluster = make_cluster(1, log_dirs="data,second", cordoned_log_dirs="second")
    first = cluster.create_topic("first", PARTITIONS, 1)
    (data,) = {folder for folders in found(cluster, 1, first).values() for folder in folders}
    assert data.endswith("/data")
    set_broker(cluster.bootstrap(), 1, "cordoned.log.dirs", data)  # overrides the file's value
    plan = cluster.dir / "plan.json"
    plan.write_text(json.dumps({"partitions": [
        {"topic": first, "partition": 0, "replicas": [1], "log_dirs": [data]}]}))
    assert "cordoned" in run_at(cluster.bootstrap(), "move", "start", "--plan", plan, "-y").stderr
    then = cluster.create_topic("then", PARTITIONS, 1)
    assert all(f[0].endswith("/second") for f in found(cluster, 1, then).values())
    set_broker(cluster.bootstrap(), 1, "cordoned.log.dirs", "*")
    for _ in range(2):
        with cluster.connect(1) as conn:
            answer = api.create_topics(conn, [api.topic_spec("nowhere", 1, 1)])["nowhere"]
        assert answer.error == INVALID_REPLICATION_FACTOR
        cluster.stop(1)
        cluster.start(1)
    assert found(cluster, 1, first) == {p: [data] for p in range(PARTITIONS)}
    set_broker(cluster.bootstrap(), 1, "cordoned.log.dirs", "")
    cluster.create_topic("anywhere", 1, 1)
