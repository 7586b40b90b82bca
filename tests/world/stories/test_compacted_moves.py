"""A compacted replica moves to another disk of its node. Its copy has a deleted value, and must get
the tombstone too. Otherwise that value comes back."""
import json
import time

import pytest
from commands import run_at
from millrace_cluster import until
from model import MS

DELETED, KEPT = b"deleted value", b"kept value"
ROLL_S = 1
RATE = "replica.alter.log.dirs.io.max.bytes.per.second"


@pytest.fixture
def cluster(make_cluster):
    """t-0 is on the first disk, and is not compacted yet."""
    cluster = make_cluster(0, log_cleaner_backoff_ms=100)
    cluster.disks = 2
    cluster.up(1)
    cluster.create_on("t", [1], min_insync_replicas="1", segment_ms=str(ROLL_S * 1000),
                      delete_retention_ms="0", min_cleanable_dirty_ratio="0")
    cluster.write("t", [DELETED, KEPT], keys=[b"deleted", b"kept"])
    return cluster


def output(cluster, *words):
    done = run_at(cluster.bootstrap(), *words)
    assert done.returncode == 0, done.stderr
    return done.stdout


def move_to(cluster, disk):
    plan, folder = cluster.dir / "plan.json", str(cluster.data(1, disk))
    plan.write_text(json.dumps({"partitions": [
        {"topic": "t", "partition": 0, "replicas": [1], "log_dirs": [folder]}]}))
    output(cluster, "move", "start", "--plan", plan, "--yes")


def roll(cluster, times=1):
    """Each new segment lets one more round begin. The second round purges a tombstone."""
    for _ in range(times):
        time.sleep(2 * ROLL_S)
        cluster.write("t", [b"later"], keys=[b"other"])


def delete_and_compact(cluster):
    cluster.write("t", [None], keys=[b"deleted"])
    roll(cluster)
    output(cluster, "config", "set", "topic", "t", "cleanup.policy=compact")


def check_after_the_move(cluster):
    output(cluster, "config", "set", "broker", "1", f"{RATE}={1 << 30}")
    until((cluster.data(1, 1) / "t-0").exists, what="the end of the move")
    roll(cluster, 4)
    keys = output(cluster, "consume", "t", "--exit", "--format", "%k\n").split()
    assert "kept" in keys and "deleted" not in keys


def copy_a_part(cluster):
    """The copy has the value, and pauses for minutes before it gets to the log's end."""
    for number in range(22):
        cluster.write("t", [bytes(1_000_000)], keys=[b"%d" % number])
    output(cluster, "config", "set", "broker", "1", f"{RATE}=200000")
    move_to(cluster, 1)
    log = until(lambda: next(cluster.data(1, 1).glob("*-future/*.log"), None), what="the copy")
    until(lambda: DELETED in log.read_bytes(), what="the value in the copy")
    time.sleep(ROLL_S)
    return log.parent


def test_the_move_begins_while_a_round_ends(cluster):
    cluster.disk(1, 0).sync_ns = 100 * MS
    delete_and_compact(cluster)
    until(lambda: [log for log in cluster.data(1, 0).glob("t-0/*.log.cleaned")
                   if log.stat().st_size], what="the round's new segment")
    move_to(cluster, 1)
    check_after_the_move(cluster)


def test_the_move_is_called_back_and_begun_again(cluster):
    copy_a_part(cluster)
    move_to(cluster, 0)
    delete_and_compact(cluster)
    roll(cluster, 4)
    move_to(cluster, 1)
    check_after_the_move(cluster)


def test_the_copy_is_missing_at_one_start(cluster):
    copy, away = copy_a_part(cluster), cluster.data(1, 1).with_name("away")
    cluster.stop(1)
    copy.rename(away)
    cluster.start(1)
    delete_and_compact(cluster)
    roll(cluster, 4)
    cluster.stop(1)
    away.rename(copy)
    cluster.start(1)
    check_after_the_move(cluster)
