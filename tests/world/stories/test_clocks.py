"""No clock decides alone: a node with a wrong clock deletes and expires nothing."""
import contextlib
import json
import sqlite3
import subprocess
import time

import pytest

import metrics
from commands import run_program
from load import read_messages
from messages import ask
from millrace_cluster import until
from model import MODEL
from raw import api
from raw.records import batch, batches, now_ms

MONTH_S = 30 * 86400
INVALID_TIMESTAMP = 32
QUICK = {"log_retention_check_interval_ms": 100, "offsets_retention_check_interval_ms": 100,
         "log_cleaner_backoff_ms": 50, "log_segment_bytes": 1 << 20}


def restart_with_clock(cluster, node, ahead_s):
    cluster.stop(node)
    cluster.set_clock(node, ahead_s)
    cluster.start(node)


def write(cluster, topic, partition, count=1, age_ms=0):
    """Each record fills a segment."""
    for _ in range(count):
        cluster.write(topic, [bytes(600_000)], partition, timestamps=[now_ms() - age_ms])


def first_offset(cluster, node, topic, partition):
    return int(min(cluster.data(node).glob(f"{topic}-{partition}/*.log")).stem)


def await_retention(cluster, node):
    """Waits for two whole rounds of retention on this node. Size needs no clock."""
    for _ in range(3):
        before = first_offset(cluster, node, "sized", 0)
        write(cluster, "sized", 0, 2)
        until(lambda: first_offset(cluster, node, "sized", 0) > before, what="retention by size")


def lead(cluster, topic, node):
    """Returns the partition of three that prefers this node, once the node leads it."""
    cluster.await_isr(topic, 3)
    index, = (i for i, p in cluster.seen_by(node, topic).items() if p.replicas[0] == node)

    def leads():
        """A handover that takes too long is given up, so the election is repeated."""
        with cluster.connect(node) as conn:
            ask(conn, "ElectLeaders", 2, election_type=0, timeout_ms=10000,
                topic_partitions=[{"topic": topic, "partitions": [index]}])
        return all(cluster.seen_by(n, topic)[index].leader == node for n in cluster.live())
    until(leads)
    return index


def agrees(cluster, node):
    return metrics.value(metrics.scrape(cluster, node), "millrace_clock_agrees")


def rows(cluster, node, sql):
    with contextlib.closing(sqlite3.connect(cluster.data(node) / "quorum/metadata.db")) as db:
        return db.execute(sql).fetchall()


def test_node_that_starts_a_month_ahead_deletes_nothing_and_is_named(make_cluster):
    cluster = make_cluster(3, **QUICK)
    cluster.create_topic("kept", 3)
    cluster.create_topic("sized", retention_bytes="1", retention_ms="-1")
    for partition in range(3):
        write(cluster, "kept", partition, 2)
    for group in range(12):
        cluster.commit(f"group-{group}", "kept", 1)
    restart_with_clock(cluster, 3, MONTH_S)
    led = lead(cluster, "kept", 3)
    until(lambda: any(cluster.coordinator(f"group-{group}") == 3 for group in range(12)))
    await_retention(cluster, 3)
    assert len(read_messages(cluster.bootstrap(), "kept", 3, reset="earliest")) == 6
    assert [first_offset(cluster, 3, "kept", partition) for partition in range(3)] == [0, 0, 0]
    assert rows(cluster, 3, "SELECT count(*) FROM group_offsets") == [(12,)]

    assert [agrees(cluster, node) for node in (1, 2, 3)] == [1, 1, 0]
    doctor = run_program("doctor", "--json", "-b", cluster.address(1))
    named, = (finding["text"] for finding in map(json.loads, doctor.stdout.splitlines())
              if "majority" in finding["text"])
    assert "broker 3" in named and doctor.returncode == 1

    cluster.set_clock(3, 0)
    cluster.create_topic("old", 3)
    old = lead(cluster, "old", 3)
    write(cluster, "old", old, age_ms=MONTH_S * 1000)
    until(lambda: all(first_offset(cluster, node, "old", old) == 1 for node in (1, 2, 3)))
    assert agrees(cluster, 3) == 1 and first_offset(cluster, 3, "kept", led) == 0


def test_node_that_is_a_month_behind_stores_the_time_of_the_majority(make_cluster):
    cluster = make_cluster(3, **QUICK)
    cluster.create_topic("stamped", 3, message_timestamp_type="LogAppendTime")
    restart_with_clock(cluster, 3, -MONTH_S)
    led = lead(cluster, "stamped", 3)
    began_ms = now_ms() - 10
    write(cluster, "stamped", led)
    stored, = batches(min(cluster.data(3).glob(f"stamped-{led}/*.log")).read_bytes())
    assert stored.max_timestamp > began_ms
    group = until(lambda: next((name for name in map(str, range(12))
                                if cluster.coordinator(name) == 3), None))
    cluster.commit(group, "stamped", 1)
    assert rows(cluster, 3, f"SELECT commit_time_ms > {began_ms} FROM group_offsets") == [(1,)]

    cluster.create_topic("plain", 3)
    led = lead(cluster, "plain", 3)
    write(cluster, "plain", led)
    with cluster.connect(3) as conn:
        future = batch([b"x"], timestamps=[now_ms() + 86_400_000])
        assert api.produce(conn, "plain", future, partition=led).error == INVALID_TIMESTAMP


def test_cluster_of_two_expires_records_also_while_one_is_down(make_cluster):
    cluster = make_cluster(2, min_insync_replicas=1, **QUICK)
    cluster.create_topic("old", replicas=2)
    write(cluster, "old", 0, age_ms=MONTH_S * 1000)
    until(lambda: all(first_offset(cluster, node, "old", 0) == 1 for node in (1, 2)))
    left = cluster.controller()
    cluster.stop(3 - left)
    cluster.await_leader("old", other_than=3 - left)
    write(cluster, "old", 0, age_ms=MONTH_S * 1000)
    until(lambda: first_offset(cluster, left, "old", 0) == 2)


def test_a_wrong_clock_refuses_no_record_while_the_clocks_have_no_majority(cluster):
    cluster.create_on("plain", [3], min_insync_replicas="1")
    for node in 1, 2, 3:
        cluster.stop(node)
    cluster.set_clock(3, -7200)
    cluster.start_only(2)
    cluster.start(3)
    cluster.await_leader("plain")
    until(lambda: cluster.active(3) == {2, 3})
    time.sleep(2)  # the controller's next answer
    assert agrees(cluster, 3) == 0
    with cluster.connect(3) as conn:
        errors = [api.produce(conn, "plain", batch([b"x"], timestamps=[now_ms() + ahead_ms])).error
                  for ahead_ms in (0, 86_400_000)]
    assert errors == [0, INVALID_TIMESTAMP]


@pytest.mark.parametrize("ahead_s", [0, MONTH_S])
def test_doctor_draws_no_conclusion_from_the_clocks_that_it_could_not_read(make_cluster, ahead_s):
    cluster = make_cluster(5, broker_session_timeout_ms=9000)
    cluster.set_clock(1, ahead_s)
    controller = cluster.controller()
    right, *unread = sorted(set(cluster.ids()) - {1}, key=lambda node: node != controller)
    for node in unread:  # a broker tells its time only if it reaches the controller
        MODEL.links[node][controller].closed_port = int(cluster.address(controller).split(":")[1])
    said = subprocess.run([cluster.binary, "doctor", "-b", cluster.address(right)], text=True,
                          stdout=subprocess.PIPE, check=False).stdout
    assert ("the time on broker 1" in said) == (ahead_s != 0)
    assert f"the clock of broker {right}" not in said and "the clocks agree" not in said
    assert "the clock of 3 brokers was not checked" in said
