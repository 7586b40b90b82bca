"""Damage below quorum/ that matters only while other nodes run, are down, or are behind.
test_every_file.py has the damage that a node finds when all start again."""
import contextlib
import shutil

import pytest

import file_harms
from commands import await_voters
from millrace_cluster import until
from raw import groups
from raw.wire import Closed
from same_metadata import assert_same_metadata

SNAPSHOT_ENTRIES = 32


def raft(cluster, node):
    return cluster.data(node) / "quorum" / "raft"


def commit(cluster, topic, offsets):
    for offset in offsets:
        cluster.commit("group", topic, offset)


def committed(cluster, topic):
    def attempt():
        with cluster.connect(cluster.coordinator("group")) as conn:
            found = groups.fetch_committed(conn, "group", {topic: [0]})
        return found.error == 0 and found.offsets[topic, 0]
    return until(attempt, what="the offset").offset


def followers(cluster):
    leader = cluster.controller()
    return leader, *(node for node in cluster.ids() if node != leader)


def test_voter_from_an_old_copy_joins_again(cluster, tmp_path):
    topic = cluster.create_topic("old")
    leader, node, _ = followers(cluster)
    cluster.stop(node)
    file_harms.copy(cluster.data(node), tmp_path / "copy")
    cluster.start(node)
    commit(cluster, topic, range(5))
    assert_same_metadata(cluster)
    cluster.kill(node)
    shutil.rmtree(cluster.data(node))
    file_harms.copy(tmp_path / "copy", cluster.data(node))
    cluster.start_only(node)
    until(lambda: "was it started from an old copy?" in cluster.log(leader), what="the reason")
    until(lambda: "joined the quorum" in cluster.log(node), what="its return")
    cluster.await_isr(topic, 3)
    await_voters(cluster, {1, 2, 3})
    assert_same_metadata(cluster)


def damage_last_entry(folder):
    path, = (p for p in folder.glob("open-*") if p.read_bytes().strip(b"\0"))
    file_harms.flip(path, len(path.read_bytes().rstrip(b"\0")) - 1)


def damage_vote(folder):
    """libraft uses the file with the higher version, and the term follows the version."""
    file_harms.flip(max(folder.glob("metadata*"), key=lambda p: p.read_bytes()[15:7:-1]), 23)


@pytest.mark.parametrize("damage", [damage_last_entry, damage_vote])
def test_damaged_voter_and_one_that_is_behind_wait_for_the_third(cluster, damage):
    """Together they would elect a leader that lacks a committed entry."""
    topic = cluster.create_topic("kept")
    leader, damaged, behind = followers(cluster)
    cluster.kill(behind)
    commit(cluster, topic, range(10))
    cluster.end()
    damage(raft(cluster, damaged))
    cluster.start_only(behind)
    cluster.start_only(damaged)
    until(lambda: "the metadata log is damaged" in cluster.log(damaged), what="the damage")
    until(lambda: "needs the other voters" in cluster.log(damaged), what="the reason to wait")
    assert not raft(cluster, damaged).with_suffix(".damaged").exists(), "it may be the only copy"
    cluster.start(leader)
    assert committed(cluster, topic) == 9
    await_voters(cluster, {1, 2, 3})


def test_leader_does_not_send_a_snapshot_that_was_damaged_on_its_disk(make_cluster):
    cluster = make_cluster(3, controller_quorum_snapshot_entries=SNAPSHOT_ENTRIES)
    topic = cluster.create_topic("sent")
    leader, node, _ = followers(cluster)
    cluster.kill(node)
    offset = 0
    while cluster.log(leader).count("metadata snapshot") < 3:
        commit(cluster, topic, [offset := offset + 1])
    index = cluster.log(leader).rpartition("metadata snapshot index=")[2].split()[0]
    meta = until(lambda: list(raft(cluster, leader).glob(f"snapshot-*-{index}-*.meta")))[0]
    until(meta.with_suffix("").exists, what="the snapshot")
    file_harms.flip(meta.with_suffix(""), 1000)
    cluster.start(node)
    assert "the metadata snapshot is damaged" in cluster.log(leader)
    assert_same_metadata(cluster)


def test_bit_that_flips_in_the_database_of_a_running_node_is_not_served(cluster):
    topic, text = cluster.create_topic("read"), "as it was committed"
    node = cluster.coordinator("group")
    with cluster.connect(node) as conn:
        assert groups.offset_commit(conn, "group", topic, 7, text=text) == 0
    cluster.wanted_down.add(node)
    wal = cluster.data(node) / "quorum" / "metadata.db-wal"
    until(lambda: text.encode() in wal.read_bytes(), what="the row")
    file_harms.flip(wal, wal.read_bytes().rindex(text.encode()))
    with contextlib.suppress(Closed, OSError), cluster.connect(node) as conn:
        assert groups.offset_fetch(conn, "group", {topic: [0]})[topic, 0].text == text
    until(lambda: not cluster.pid(node), what="its stop")
    assert "the metadata database was damaged" in cluster.log(node)
    cluster.start(node)
    assert committed(cluster, topic) == 7
    assert_same_metadata(cluster)
