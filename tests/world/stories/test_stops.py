"""SIGTERM ends a node in time, whatever the others do."""
import time

import pytest

import txn
from millrace_cluster import ScriptFailed, until
from model import HANGS_IN_SYNCS, MODEL, MS
from raw import api
from raw.records import batch, batches

PARTITIONS = 12
STOP_S_MAX = 3


def bounded_stop(cluster, node):
    begin = time.monotonic()
    cluster.stop(node)
    assert time.monotonic() - begin < STOP_S_MAX


def test_c11_stop_hands_nothing_to_a_follower_that_lacks_records(cluster):
    """The follower is paused. A replica that lacks records acknowledged with acks=1 must not become
    the next leader."""
    cluster.create_on("lagging", [1, 2], min_insync_replicas="1")
    kept = [b"first", b"second", b"third"]
    with cluster.connect(1) as conn:
        cluster.pause(2)
        for value in kept: # the follower's waiting fetch may still get the first one
            assert api.produce(conn, "lagging", batch([value]), acks=1).error == 0
        bounded_stop(cluster, 1)
    cluster.resume(2)
    cluster.start(1)
    cluster.await_isr("lagging", 2)
    with cluster.connect(cluster.leader("lagging")) as conn:
        found = api.fetch(conn, [("lagging", 0, 0)]).partitions[0]
    assert [v for b in batches(found.records) for v in b.values()] == kept


@pytest.mark.parametrize("is_in_isr", [True, False])
def test_stop_waits_for_a_returned_follower_that_has_only_what_is_committed(cluster, is_in_isr):
    """It joins the ISR at once, and leaves it again for its lag. It stays eligible."""
    leader, follower = sorted(set(cluster.ids()) - {cluster.controller()})
    topic = cluster.create_on("pair", [leader, follower], min_insync_replicas="2")
    cluster.stop(follower)
    with cluster.connect(leader) as conn:
        until(lambda: follower not in cluster.partition(topic, node=leader).isr)
        for _ in range(60):
            assert api.produce(conn, topic, batch([bytes(100_000)]), acks=1).error == 0
    MODEL.links[leader][follower].bytes_per_s = 400_000
    cluster.start(follower)
    for wanted in True, is_in_isr:
        until(lambda wanted=wanted:
              (follower in cluster.partition(topic, node=leader).isr) == wanted)
    cluster.stop(leader)
    cluster.start(leader)
    cluster.await_isr(topic, 2)
    with cluster.connect(cluster.leader(topic)) as conn:
        assert api.produce(conn, topic, batch([b"next"]), acks=-1).base_offset == 60


def test_stop_ends_while_another_node_stands_still(cluster):
    cluster.create_topic("stands-still", PARTITIONS)
    for paused, stopped in ((1, 2), (2, 3), (3, 1)):
        cluster.pause(paused)
        bounded_stop(cluster, stopped)
        cluster.resume(paused)
        cluster.start(stopped)
        cluster.await_isr("stands-still", 3)


def test_stop_ends_while_the_controller_stands_still(cluster):
    controller = cluster.controller()
    cluster.pause(controller)
    bounded_stop(cluster, next(n for n in cluster.ids() if n != controller))
    cluster.resume(controller)
    cluster.up_again()


def test_stop_ends_without_a_quorum(cluster):
    for others in ("kill", "pause"):
        for node in (1, 2):
            cluster.wanted_down.add(node)
            cluster.run(others, node)
        bounded_stop(cluster, 3)
        for node in (1, 2):
            if others == "pause":
                cluster.run("resume", node)
        cluster.up_again()


def test_stop_is_clean_after_a_producer_has_left_during_the_check_of_its_transaction(cluster):
    """Its batch is appended afterwards, and is never committed."""
    coordinator = txn.coordinator(cluster, "left")
    leader, follower = set(cluster.ids()) - {coordinator}
    topic = cluster.create_on("left", [leader, follower], min_insync_replicas="1")
    segment = cluster.data(leader) / f"{topic}-0" / f"{0:020}.log"
    with txn.Raw(cluster, "left") as producer:
        assert producer.add(topic, (0,)) == 0
        MODEL.links[leader][coordinator].delay_ns = 100 * MS
        cluster.disk(follower).hangs = HANGS_IN_SYNCS
        with cluster.connect(leader) as conn, pytest.raises(TimeoutError):
            conn.sock.settimeout(0.01)
            producer.produce(topic, b"late", conn=conn)
        until(lambda: segment.stat().st_size > 0, 1, "the append")
    cluster.pause(coordinator)
    cluster.pause(follower)
    cluster.stop(leader)
    assert "node: stopped" in cluster.log(leader)


def test_stop_ends_a_node_that_has_not_found_its_cluster(make_cluster):
    cluster = make_cluster(3)
    for node in (1, 2, 3):
        cluster.kill(node)
    with pytest.raises(ScriptFailed, match="not ready"):
        cluster.run("--timeout", 1, "start", 1)
    bounded_stop(cluster, 1)


def test_a_node_starts_on_a_disk_that_became_full_while_it_was_down(cluster):
    """If all disks are full, only a node that runs can delete something."""
    cluster.stop(1)
    cluster.fill(1)
    cluster.start_only(1)
    until(lambda: "reserve=" in cluster.log(1), 10, "a line about the full disk")
    until(lambda: cluster.log(1).count("node: started") == 2, 10, "its start")


def test_a_node_that_has_no_room_to_start_names_the_cause(cluster):
    cluster.stop(1)
    (cluster.data(1) / ".millrace-reserve").unlink()
    for pages in range(8):  # each of SQLite's files can be the one that does not fit
        for file in (cluster.data(1) / "quorum").glob("metadata.db*"):
            file.unlink()
        cluster.fill(1)
        cluster.disk(1).capacity_bytes += pages * 4096
        cluster.start_only(1)
        until(lambda: not cluster.pid(1), 10, "its end")
        last = cluster.log(1).splitlines()[-1]
        assert "No space left on device" in last or "disk is full" in last
    cluster.fill(1, False)
    cluster.start(1)
