"""The quorum's data on disk is damaged or lost: on one node, on a majority, or on all."""
import random
import shutil
import subprocess
import time

import pytest

from commands import BINARY, command, voters
from load import Load, check_history, read_all
from millrace_cluster import ScriptFailed, until
from raw import api, groups
from same_metadata import assert_same_metadata

PARTITIONS = 6
FEATURES_EPOCH = 1  # ApiVersions tag that gives the node's position in the metadata log


def loaded(cluster, name):
    """Creates a topic with records on every node. Returns (topic, acknowledgements)."""
    topic = cluster.create_topic(name, PARTITIONS, min_insync_replicas="2")
    with Load(cluster.bootstrap(), topic, PARTITIONS) as load:
        load.await_acks()
    cluster.await_isr(topic, 3)
    assert not load.failures
    return topic, load.acks


def raft(cluster, node):
    return cluster.data(node) / "quorum" / "raft"


def lose_tail(folder):
    """Deletes the file with the newest entries."""
    (sorted(folder.glob("open-*")) or sorted(folder.glob("0*")))[0].unlink()


def flip(folder):
    with open(sorted(folder.glob("0*"))[0], "r+b") as f:
        f.seek(100)
        f.write(b"\xff\xff\xff\xff")


def lose_vote(folder):
    for file in folder.glob("metadata*"):
        file.unlink()


def lose_name(folder):
    (folder.parent / "quorum.properties").unlink()


def garble_name(folder):
    (folder.parent / "quorum.properties").write_bytes(bytes(60))


@pytest.mark.parametrize("damage", [flip, lose_tail, lose_vote, lose_name, garble_name])
def test_c05_damaged_metadata_log_of_one_node_heals_from_the_others(shared, damage):
    topic = shared.create_topic(damage.__name__.replace("_", "-"), 3)
    noted = shared.data(2) / "quorum" / "log.end"
    with shared.connect(2) as conn:
        known = int.from_bytes(api.api_versions(conn, 3).tags[FEATURES_EPOCH], "big")
    until(lambda: noted.exists() and int(noted.read_text().split()[1]) >= known, what="a note")
    time.sleep(1.2)  # log.end is updated once a second
    shared.kill(2)
    damage(raft(shared, 2))
    shared.start(2)
    assert "the metadata log is damaged" in shared.log(2)
    shared.await_isr(topic, 3)
    until(lambda: voters(shared) == {1, 2, 3}, what="its vote")


def snapshots(cluster):
    return {n: cluster.log(n).count("metadata snapshot") for n in cluster.live()}


def test_node_that_was_away_for_long_gets_the_metadata_as_a_snapshot(shared):
    """The others no longer have the entries that it lacks."""
    before = shared.create_topic("before", 3)
    shared.kill(2)
    assert not list(raft(shared, 2).glob("snapshot-*")), "none of its own"
    taken, number = snapshots(shared), 0
    with shared.connect(shared.coordinator("away")) as conn:
        while any(now <= taken[n] for n, now in snapshots(shared).items()):
            for number in range(number, number + 100):
                assert groups.offset_commit(conn, "away", before, number) == 0
    with shared.connect(1) as conn:
        assert api.create_topics(conn, [api.topic_spec("after", 3, 2)])["after"].error == 0
    said = len(shared.log(2))
    shared.start(2)
    assert "metadata restored from a snapshot" in shared.log(2)[said:]
    shared.await_isr(before, 3)
    assert_same_metadata(shared)


def test_survivor_that_crashed_and_was_stopped_leads_its_empty_partitions(cluster):
    """It started again by itself, found no quorum, and is stopped for the restore."""
    topic = cluster.create_topic("empty", 3)
    refused = command(cluster, "restore", through=2)
    assert refused.returncode == 1 and "in use" in refused.stderr, "it runs"
    for node in (2, 1, 3):
        cluster.pause(node)
    for node in (2, 1, 3):
        cluster.kill(node)
    cluster.start_only(2)
    until(lambda: cluster.log(2).count("logs loaded") == 2, what="its start")
    cluster.stop(2)
    assert command(cluster, "restore", through=2).returncode == 0
    cluster.start(2)
    cluster.await_isr(topic, 1)


def kill_restore(cluster, node, words):
    """Kills a restore shortly after it begins. Returns True if it had not finished."""
    marker = cluster.data(node) / "quorum" / "quorum.properties"
    before = marker.read_text()
    properties = cluster.dir / f"node-{node}" / "server.properties"
    with subprocess.Popen([BINARY, "cluster", "restore", properties, *words],
                          stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        until(lambda: marker.read_text() != before, what="its beginning")
        time.sleep(random.uniform(0, 0.1))
        process.kill()
    return "restoring=" in marker.read_text()


def files(folder):
    return {f.name: f.read_bytes() for f in folder.iterdir()}


@pytest.mark.parametrize("from_file", [False, True])
def test_c68_restore_that_was_killed_is_done_again(make_cluster, tmp_path, from_file):
    cluster = make_cluster(3)
    topic, acks = loaded(cluster, "patience")
    words = [tmp_path / "metadata.sqlite"] if from_file else []
    if from_file:
        assert command(cluster, "snapshot", *words).returncode == 0
    for node in (1, 2, 3):
        cluster.kill(node)
    log, aside = files(raft(cluster, 2)), raft(cluster, 2).with_name("raft.replaced")
    for _ in range(3):
        until(lambda: kill_restore(cluster, 2, words), what="one that was killed in time")
    with pytest.raises(ScriptFailed, match="a restore was begun and did not end"):
        cluster.run("start", 2)
    if from_file:
        other = command(cluster, "restore", through=2)
        assert other.returncode == 1 and "run it again with the same file" in other.stderr
    for _ in range(2):  # the first file may have been the wrong one
        done = command(cluster, "restore", *words, through=2)
        assert done.returncode == 0, done.stderr
        assert not from_file or files(aside) == log
    for node in (1, 3):
        shutil.rmtree(cluster.data(node) / "quorum")
    for node in (2, 1, 3):
        cluster.start(node)
    cluster.await_isr(topic, 3)
    check_history(acks, read_all(cluster.bootstrap(), topic, PARTITIONS))


def test_c68_node_that_waits_for_others_does_not_replace_a_good_snapshot(make_cluster, tmp_path):
    """An hourly snapshot job would also run during such an outage."""
    cluster = make_cluster(3)
    cluster.create_topic("precious")
    file, query = tmp_path / "metadata.sqlite", "SELECT name FROM topics"
    noted = cluster.data(2) / "quorum" / "log.end"
    changed = "SELECT value FROM cluster WHERE key='applied_index'"
    last = int(command(cluster, "sql", changed, through=2).stdout.split()[1])
    until(lambda: int(noted.read_text().split()[3]) >= last, what="a note of it")
    assert command(cluster, "snapshot", file, through=2).returncode == 0
    good = file.read_bytes()
    for node in (1, 2, 3):
        cluster.kill(node)
    cluster.start_only(2)
    until(lambda: "the result is incomplete" in command(cluster, "sql", query, through=2).stderr,
          what="a node that waits for the others")
    refused = command(cluster, "snapshot", file, through=2)
    assert refused.returncode == 1 and "cannot write" in refused.stderr
    assert file.read_bytes() == good
    cluster.start(1)
    assert command(cluster, "snapshot", file, through=2).returncode == 0
    answer = command(cluster, "sql", query, through=2)
    assert "precious" in answer.stdout and not answer.stderr


def test_c68_records_outlive_all_metadata_logs(make_cluster, tmp_path):
    """A new cluster with the same id would not know their topics, and would delete them."""
    cluster = make_cluster(3, cluster_id="bWlsbHJhY2UtdGVzdHMtMQ")
    topic, acks = loaded(cluster, "orphaned")
    file = tmp_path / "metadata.sqlite"
    assert command(cluster, "snapshot", file).returncode == 0
    for node in (1, 2, 3):
        cluster.kill(node)
        shutil.rmtree(cluster.data(node) / "quorum")
    for node in (1, 2, 3):
        cluster.start_only(node)
    word = "this node lost its metadata log"
    until(lambda: all(word in cluster.log(node) for node in (1, 2, 3)), what="a word for it")
    for node in (1, 2, 3):
        cluster.kill(node)
    assert command(cluster, "restore").returncode == 1, "no log, and no file named"
    assert command(cluster, "restore", __file__).returncode == 1, "no snapshot"
    assert command(cluster, "restore", file).returncode == 0
    for node in (1, 2, 3):
        cluster.start(node)
    cluster.await_isr(topic, 3)
    check_history(acks, read_all(cluster.bootstrap(), topic, PARTITIONS))
