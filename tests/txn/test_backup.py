"""Backup and restore, with transactions that continue between the backups of the nodes."""
import contextlib
import os
import shutil
import sqlite3

import pytest

from backups import lose_everything, millrace, restore
from cluster_fixtures import clusters
from millrace_cluster import until
from txn import Raw, is_settled, producer, read_all, send


def transact(raw, value):
    """Writes to all partitions, with transactions of version 2."""
    for partition in range(3):
        until(lambda: raw.produce("new", value, partition, version=12).error == 0)


def begin(client, value):
    client.begin_transaction()
    for partition in range(3):
        send(client, "old", [value], partition)


def await_settled(cluster):
    until(lambda: all(is_settled(cluster, topic, p) for topic in ("old", "new") for p in range(3)),
          what="the end of all transactions")


def test_restored_transactions_are_whole_or_absent_and_their_producers_go_on(cluster, tmp_path):
    backups = {node: tmp_path / f"backup-{node}" for node in (1, 2, 3)}
    cluster.create_topic("old", 3, 1)
    cluster.create_topic("new", 3, 1)
    client = producer(cluster, "version-1")
    with Raw(cluster, "version-2") as raw:
        for value in b"before", b"during", b"after", b"open":
            begin(client, value)
            transact(raw, value)
            if value == b"during":
                millrace("backup", cluster, 1, backups[1])
            if value != b"open":
                client.commit_transaction(30)
                assert raw.end(True, version=5) == 0
    del client
    for node in 2, 3:
        millrace("backup", cluster, node, backups[node])
    assert "began before" in millrace("restore", cluster, 1, backups[1], "--first", backups[2],
                                      status=1)
    restore(cluster, backups)
    client = producer(cluster, "version-1")
    begin(client, b"again")
    client.commit_transaction(30)

    def new_producer():
        with contextlib.suppress(AssertionError):  # its open transaction is being aborted
            return Raw(cluster, "version-2")

    with until(new_producer) as raw:
        transact(raw, b"again")
        assert raw.end(True, version=5) == 0
    await_settled(cluster)
    for topic in "old", "new":
        assert read_all(cluster, topic, 3) == {p: ["before", "again"] for p in range(3)}


@pytest.fixture
def alone(request, tmp_path):
    for make in clusters(tmp_path, lambda: request.session.testsfailed):
        yield make(1, log_cleaner_backoff_ms=50, log_segment_bytes=1 << 20)


def test_cut_does_not_take_the_only_value_of_a_compacted_key(alone, tmp_path):
    cluster, early, late = alone, tmp_path / "early", tmp_path / "late"
    cluster.create_topic("state", 1, 1, cleanup_policy="compact", min_cleanable_dirty_ratio="0")
    client = producer(cluster, "writer")
    for key, value in ("key", "1"), ("key", "2"), ("other", "3"):
        client.begin_transaction()
        client.produce("state", value * 600_000, key)
        client.commit_transaction(30)
        if value == "1":
            until(lambda: is_settled(cluster, "state", 0))
            millrace("backup", cluster, 1, early)
    del client
    oldest = min(cluster.data(1).glob("state-0/*.log"))
    until(lambda: b"1" * 100 not in oldest.read_bytes(), what="a compaction")
    millrace("backup", cluster, 1, late)
    # Simulates a slow backup: the metadata of the early one with the log of the late one.
    shutil.copy(early / "metadata.sqlite", late)
    segments = list(late.glob("state-0/*.log"))

    def restore_with(*words, status=0):
        with contextlib.closing(sqlite3.connect(late / "metadata.sqlite")) as db, db:
            db.execute("UPDATE backup_logs SET bytes=?",
                       [sum(file.stat().st_size for file in segments)])
        lose_everything(cluster)
        return millrace("restore", cluster, 1, late, *words, status=status)

    assert "state-0 was compacted during the backup" in restore_with(status=1)
    assert "state-0 stays whole" in restore_with("--uncut-compacted")
    cluster.start(1)
    assert read_all(cluster, "state", 1)[0][0] == "2" * 600_000
    for file in segments:  # a compaction long ago cannot have used the newer records
        os.utime(file, (1000, 1000))
    assert "state-0 ends at offset 2" in restore_with()
