"""Backup and restore, with transactions that continue between the backups of the nodes."""
import contextlib
import json
import os
import shutil
import sqlite3
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from backups import BINARY, lose_everything, millrace, restore
from cluster_fixtures import clusters
from millrace_cluster import until
from raw import groups
from txn import Raw, is_settled, producer, read_all, send


def transact(raw, value):
    """Writes to all partitions, with transactions of version 2."""
    for partition in range(3):
        until(lambda: raw.produce("new", value, partition, version=12).error == 0)


def begin(client, value):
    client.begin_transaction()
    for partition in range(3):
        send(client, "old", [value], partition)


def new_producer(cluster, name):
    with contextlib.suppress(AssertionError):  # its open transaction is being aborted
        return Raw(cluster, name)


def await_settled(cluster):
    until(lambda: all(is_settled(cluster, topic, p) for topic in ("old", "new") for p in range(3)),
          what="the end of all transactions")


@pytest.fixture
def cluster(request, tmp_path):
    for make in clusters(tmp_path, lambda: request.session.testsfailed):
        yield make(3)


@pytest.mark.parametrize("ahead_s", [-3600, 3600])
def test_restored_transactions_are_whole_or_absent_whatever_the_clock(cluster, tmp_path, ahead_s):
    backups = {node: tmp_path / f"backup-{node}" for node in (1, 2, 3)}
    cluster.create_topic("old", 3, 1)
    cluster.create_topic("new", 3, 1)
    client = producer(cluster, "version-1")
    with Raw(cluster, "version-2") as raw:
        for value in b"before", b"during", b"after", b"open":
            begin(client, value)
            transact(raw, value)
            if value == b"during":
                millrace("backup", cluster, 1, backups[1], ahead_s=ahead_s)
            if value != b"open":
                client.commit_transaction(30)
                assert raw.end(True, version=5) == 0
    del client
    for node in 2, 3:
        millrace("backup", cluster, node, backups[node])
    if ahead_s < 0:
        assert "began before" in millrace("restore", cluster, 1, backups[1], "--first", backups[2],
                                          status=1)
    restore(cluster, backups)
    client = producer(cluster, "version-1")
    begin(client, b"again")
    client.commit_transaction(30)
    with until(lambda: new_producer(cluster, "version-2")) as raw:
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
    # Simulates a slow backup of release 0.4.0: the early metadata with the late log.
    shutil.copy(early / "metadata.sqlite", late)
    (late / "checksums").unlink()
    segments = list(late.glob("state-0/*.log"))

    def restore_with(*words, status=0):
        with contextlib.closing(sqlite3.connect(late / "metadata.sqlite")) as db, db:
            db.execute("DROP TABLE IF EXISTS backup_pauses")
            db.execute("UPDATE backup_logs SET bytes=?",
                       [sum(file.stat().st_size for file in segments)])
        lose_everything(cluster)
        return millrace("restore", cluster, 1, late, *words, status=status)

    assert "state-0 was compacted during the backup" in restore_with(status=1)
    assert "state-0 stays whole" in restore_with("--accept=compacted-transactions")
    cluster.start(1)
    assert read_all(cluster, "state", 1)[0][0] == "2" * 600_000
    for file in segments:  # a compaction long ago cannot have used the newer records
        os.utime(file, (1000, 1000))
    assert "state-0 ends at offset 2" in restore_with()


def test_dump_prints_only_committed_records(alone):
    alone.create_topic("mixed", 1, 1)
    with Raw(alone, "writer") as raw:
        for value, commit in (b"aborted", False), (b"committed", True), (b"open", None):
            until(lambda: raw.add("mixed") == 0)
            assert raw.produce("mixed", value).error == 0
            assert commit is None or raw.end(commit) == 0
    alone.kill(1)
    done = subprocess.run([BINARY, "dump", alone.data(1) / "mixed-0"], capture_output=True,
                          text=True, check=True)
    assert [json.loads(line)["value"] for line in done.stdout.splitlines()] == ["committed"]
    assert "left out 1 records" in done.stderr


def test_backups_under_load_have_whole_transactions_with_their_offsets(alone, tmp_path):
    """With version 1, all transactions of a producer have the same epoch."""
    alone.create_topic("busy", 2, 1)
    committed, over = dict.fromkeys("abcdef", 0), threading.Event()

    def transact_all(name):
        with Raw(alone, name) as raw:
            while not over.is_set():
                until(lambda: raw.add("busy", (0, 1)) == 0)
                assert [raw.produce("busy", name.encode(), p).error for p in (0, 1)] == [0, 0]
                assert raw.add_group(name) == 0
                assert raw.commit_offset(name, "busy", committed[name] + 1) == 0
                assert raw.end(True) == 0
                committed[name] += 1

    before = []
    with ThreadPoolExecutor(len(committed)) as pool:
        producers = [pool.submit(transact_all, name) for name in committed]
        try:
            until(lambda: all(committed.values()))
            for number in range(int(os.environ.get("MILLRACE_ROUNDS", "4"))):
                before.append(dict(committed))
                millrace("backup", alone, 1, tmp_path / str(number))
        finally:
            over.set()
    for done in producers:
        done.result()
    for number, least in enumerate(before):
        restore(alone, {1: tmp_path / str(number)})
        for name in committed:  # a new epoch aborts what is open
            until(lambda: new_producer(alone, name)).conn.close()
        until(lambda: is_settled(alone, "busy", 0) and is_settled(alone, "busy", 1))
        found = read_all(alone, "busy")
        with alone.connect(1) as conn:
            for name in committed:
                offset = groups.offset_fetch(conn, name, None)["busy", 0].offset
                assert found[0].count(name) == found[1].count(name) == offset >= least[name]
