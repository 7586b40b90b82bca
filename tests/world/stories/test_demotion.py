"""The times of demotions in docs/recovery.md. tests/harms has each harm on a real kernel."""
import contextlib
import re
import threading
import time
import urllib.request

import pytest

from commands import command, run_at
from hardware import HARDWARE
from judge import ONE_HARM_S
from load import Load
from messages import ask
from metrics import url
from millrace_cluster import until
from model import HANGS_IN_CHANGES, HANGS_IN_SYNCS, HANGS_NEVER, MODEL, MS
from raw import api
from raw.records import batch
from raw.wire import Closed

DEMOTED, WELL = "demoting a broker", "a demoted broker is well again"
PARTITIONS = 6
CALM_S = 15  # so long nothing may happen


def logged(cluster, event):
    return [line for node in cluster.ids() for line in cluster.log(node).splitlines()
            if re.search(event, line)]


def slow_down(cluster, nodes, sync_ms):
    for node in nodes:
        cluster.disk(node).sync_ns = sync_ms * MS


def plain_brokers(cluster):
    return sorted(set(cluster.ids()) - {cluster.controller()})


def partitions(cluster, topic):
    return cluster.seen_by(cluster.controller(), topic).values()


def has_left(cluster, node):
    return all(node not in p.isr for p in partitions(cluster, "busy"))


def stays_whole(cluster, topic, replicas):
    end = time.monotonic() + CALM_S
    while time.monotonic() < end:
        assert {len(p.isr) for p in partitions(cluster, topic)} == {replicas}
        time.sleep(0.2)


@contextlib.contextmanager
def writing(cluster, topic):
    """All partitions still take writes at the end, and have each record once."""
    with Load(cluster.bootstrap(), topic, PARTITIONS, rate=30) as load:
        load.await_acks()
        yield load
        load.await_acks(time.monotonic(), 5)
    load.check(cluster.bootstrap())


def write_or_be_sent_away(cluster, topic):
    with contextlib.suppress(OSError, Closed):
        cluster.write(topic, [b"a record"])


def busy(cluster):
    return writing(cluster, cluster.create_topic("busy", PARTITIONS, min_insync_replicas="2"))


def test_nobody_leaves_if_all_disks_are_slow(cluster):
    with busy(cluster):
        slow_down(cluster, cluster.ids(), 50)
        stays_whole(cluster, "busy", 3)
    assert not logged(cluster, DEMOTED)


@pytest.mark.parametrize("heartbeat_ms, session_ms, hang_s", [(250, 1500, 4), (2000, 9000, 15)])
def test_nobody_leaves_if_a_hang_of_all_disks_ends_one_by_one(make_cluster, heartbeat_ms,
                                                              session_ms, hang_s):
    cluster = make_cluster(3, broker_heartbeat_interval_ms=heartbeat_ms,
                           broker_session_timeout_ms=session_ms)
    with busy(cluster):
        for node in cluster.ids():
            cluster.disk(node).hangs = HANGS_IN_SYNCS
        time.sleep(hang_s)
        for node in cluster.controller(), *plain_brokers(cluster):
            cluster.disk(node).hangs = HANGS_NEVER
            time.sleep(0.7)
    assert not logged(cluster, DEMOTED)


@pytest.mark.parametrize("hangs, detects, heartbeat_ms, session_ms", [
    (HANGS_NEVER, "true", 20_000, 30_000), (HANGS_IN_SYNCS, "true", 250, 1500),
    (HANGS_IN_CHANGES, "false", 20_000, 1500)])
def test_nobody_leaves_if_idle_peers_share_a_harm(make_cluster, hangs, detects, heartbeat_ms,
                                                  session_ms):
    """Their last syncs were quick, and only the controller's advice makes them sync again."""
    cluster = make_cluster(3, broker_heartbeat_interval_ms=heartbeat_ms,
                           broker_session_timeout_ms=session_ms,
                           broker_slow_detection_enable=detects)
    node, _ = plain_brokers(cluster)
    cluster.create_on("lone", [node], min_insync_replicas="1")
    for phase in range(4):  # the peers' heartbeats come at other moments
        cluster.create_topic(f"all-sync-{phase}", 1)
        cluster.write(f"all-sync-{phase}", [b"a record"])
        time.sleep(3 + phase * 0.55)
        with cluster.connect(node) as conn:
            slow_down(cluster, cluster.ids(), 100)
            for each in cluster.ids():
                cluster.disk(each).hangs = hangs
            writer = threading.Thread(target=api.produce, args=(conn, "lone", batch([b"a record"])))
            writer.start()
            time.sleep(8)
            slow_down(cluster, cluster.ids(), 1)
            for each in cluster.ids():
                cluster.disk(each).hangs = HANGS_NEVER
            writer.join()
    assert not logged(cluster, DEMOTED)


@pytest.mark.parametrize("hangs", [HANGS_NEVER, HANGS_IN_SYNCS])
def test_full_disks_that_cannot_measure_make_no_working_broker_look_worse(make_cluster, hangs):
    cluster = make_cluster(5, auto_balance="false")
    node, *full = plain_brokers(cluster)
    cluster.create_topic("everywhere", PARTITIONS)
    controller = cluster.controller()
    cluster.create_on("pair", *[[node, controller]] * PARTITIONS, min_insync_replicas="1")
    for each in full:
        cluster.disk(each).capacity_bytes = 1
    until(lambda: len(logged(cluster, f"{DEMOTED}.* is full")) == len(full), 40, "their demotion")
    with writing(cluster, "pair"):
        slow_down(cluster, cluster.ids(), 50)
        for hung, lasts_s in (hangs, 8), (HANGS_NEVER, 2):
            for each in cluster.ids():
                cluster.disk(each).hangs = hung
            time.sleep(lasts_s)
    assert not logged(cluster, rf"{DEMOTED} node_id=({node}|{controller})\b")


def test_rare_heartbeats_do_not_hide_a_hang_that_makes_the_peers_idle(make_cluster):
    cluster = make_cluster(3, broker_heartbeat_interval_ms=2000, broker_session_timeout_ms=9000)
    node, _ = plain_brokers(cluster)
    with busy(cluster):
        cluster.disk(node).hangs = HANGS_IN_SYNCS
        until(lambda: has_left(cluster, node), ONE_HARM_S + 2 * 2, "ISRs without it")
        cluster.disk(node).hangs = HANGS_NEVER
        cluster.await_isr("busy", 3)


def test_nobody_leaves_if_all_disks_hang_twice_and_one_goes_on_late(cluster):
    with busy(cluster):
        everybody = [cluster.controller(), *plain_brokers(cluster)]
        phases = (everybody, 4), ([], 0.3), (everybody, 1.5), (everybody[2:], 1.2), ([], 2)
        for hung, lasts_s in phases:
            for node in everybody:
                cluster.disk(node).hangs = HANGS_IN_SYNCS if node in hung else HANGS_NEVER
            time.sleep(lasts_s)
    assert not logged(cluster, DEMOTED)


def test_a_slow_node_stays_if_the_detection_is_off_but_a_hung_one_leaves(make_cluster):
    cluster = make_cluster(3, broker_slow_detection_enable="false")
    node, _ = plain_brokers(cluster)
    with busy(cluster):
        slow_down(cluster, [node], 50)
        stays_whole(cluster, "busy", 3)
        assert not logged(cluster, DEMOTED)
        cluster.disk(node).hangs = HANGS_IN_SYNCS
        until(lambda: has_left(cluster, node), 3, "ISRs without it")


@pytest.mark.parametrize("replicas, minimum", [(3, 3), (2, 1)])
def test_slowness_shrinks_no_isr_below_its_minimum_or_below_two(cluster, replicas, minimum):
    node, _ = plain_brokers(cluster)
    cluster.create_topic("tight", PARTITIONS, replicas, min_insync_replicas=str(minimum))
    with busy(cluster), writing(cluster, "tight"):
        slow_down(cluster, [node], 50)
        until(lambda: has_left(cluster, node), 5, "its leaving where it may")
        stays_whole(cluster, "tight", replicas)
        refused = run_at(cluster.bootstrap(), "leader", "elect", "tight", "--yes")
        assert refused.returncode == 1 and f"broker {node} is demoted" in refused.stderr


@pytest.mark.parametrize("sync_ms", [60, 100, 140, 180])
def test_a_slow_broker_stays_ready_while_it_learns_of_its_demotion(cluster, sync_ms):
    node, _ = plain_brokers(cluster)
    with busy(cluster):
        slow_down(cluster, [node], sync_ms)
        for _ in range(120):
            time.sleep(0.05)
            with urllib.request.urlopen(url(cluster, node, "/readyz"), timeout=1) as answer:
                assert answer.status == 200
        assert logged(cluster, DEMOTED)
        assert all(p.leader != node for p in partitions(cluster, "busy"))


@pytest.mark.parametrize("journal", ["not_yet", "begun"])
@pytest.mark.parametrize("victim", ["broker", "controller"])
def test_a_very_slow_disk_stops_librdkafka_for_at_most_five_seconds(make_cluster, victim, journal):
    """It sends nothing to a new leader until the former one has answered all its requests."""
    cluster = make_cluster(3, **({"log_journal_after_flushes": 0} if journal == "begun" else {}))
    node = cluster.controller() if victim == "controller" else plain_brokers(cluster)[0]
    with busy(cluster) as load:
        time.sleep(3)
        assert bool(logged(cluster, "journal begun")) == (journal == "begun")
        began_s = time.monotonic()
        slow_down(cluster, [node], 900)
        time.sleep(CALM_S)
        _, gap_s = load.longest_gap(began_s, time.monotonic())
        assert gap_s <= ONE_HARM_S
        assert has_left(cluster, node)


def fill(cluster, topic, megabytes):
    for number in range(2 * megabytes):
        cluster.write(topic, [bytes(500_000)], number % PARTITIONS)


def test_a_follower_behind_a_thin_link_catches_up(cluster):
    node, _ = plain_brokers(cluster)
    topic = cluster.create_on("bulk", *[[cluster.controller(), node]] * PARTITIONS,
                              min_insync_replicas="1")
    cluster.stop(node)
    fill(cluster, topic, 6)
    link = MODEL.links[cluster.controller()][node]
    link.bytes_per_s, before = 500_000, link.bytes
    cluster.start(node)
    cluster.await_isr(topic, 2, 20)
    assert link.bytes - before < 7_000_000


def test_a_move_that_fills_the_queue_of_a_disk_demotes_nobody(cluster):
    node, source = plain_brokers(cluster)
    topic = cluster.create_on("bulk", *[[source]] * PARTITIONS, min_insync_replicas="1")
    fill(cluster, topic, 120)
    for each in cluster.ids():
        cluster.disk(each).bytes_per_s = 15_000_000
    with cluster.connect(source) as conn:
        moves = [{"partition_index": i, "replicas": [source, node]} for i in range(PARTITIONS)]
        ask(conn, "AlterPartitionReassignments", 0, timeout_ms=5000,
            topics=[{"name": topic, "partitions": moves}])
    cluster.await_isr(topic, 2, 30)
    assert not logged(cluster, DEMOTED)


def test_a_journal_that_fills_the_queue_of_a_disk_demotes_nobody(make_cluster):
    """It is half full soon, and then many threads sync the segments of all its partitions."""
    cluster = make_cluster(3, log_journal_bytes=2 << 20, log_journal_after_flushes=1,
                           auto_balance="false")
    node, _ = plain_brokers(cluster)
    topic = cluster.create_on("wide", *[[node]] * 300, min_insync_replicas="1")
    for each in cluster.ids():
        HARDWARE["spinning"].apply_to_disk(cluster.disk(each))
    with cluster.connect(node) as conn:
        for number in range(600):
            assert api.produce(conn, topic, batch([b"x"]), partition=number % 300).error == 0
    assert logged(cluster, "journal begun") and not logged(cluster, DEMOTED)


def test_a_drain_ends_although_faster_brokers_make_the_old_ones_look_slow(cluster):
    old = cluster.ids()
    with busy(cluster):
        slow_down(cluster, old, 40)
        for _ in range(4):
            cluster.run("add")
        until(lambda: all(logged(cluster, rf"{DEMOTED} node_id={node}\b") for node in old), 30,
              "the demotions", pause_s=0.5)
        drained = run_at(cluster.address(4), "cluster", "drain", old[0])
        assert drained.returncode == 0, drained.stderr
        assert all(old[0] not in p.replicas for p in partitions(cluster, "busy"))


def test_a_restart_waits_for_a_slow_replica_only_until_it_has_caught_up(cluster):
    slow, other = plain_brokers(cluster)
    with busy(cluster):
        slow_down(cluster, [slow], 50)
        until(lambda: has_left(cluster, slow), 5, "ISRs without it")
        assert command(cluster, "restart-check", other).returncode == 0
    for source in set(cluster.ids()) - {slow}:
        MODEL.links[source][slow].bytes_per_s = 300_000
    fill(cluster, "busy", 6)
    time.sleep(6)
    refused = command(cluster, "restart-check", other)
    assert refused.returncode == 1 and re.search(r"copy about \d{7} bytes", refused.stdout)
    assert command(cluster, "restart-check", other, "--wait").returncode == 0
    cluster.stop(other)
    until(lambda: all(slow in p.isr for p in partitions(cluster, "busy")), 5, "its joining")


def test_a_good_disk_keeps_its_roles_until_the_other_holds_up_a_network_thread(make_cluster):
    cluster = make_cluster(0)
    cluster.disks = 2
    cluster.up(3)
    node, other = plain_brokers(cluster)
    cluster.create_on("good", [node, other, cluster.controller()])
    cluster.create_on("bad", [node], min_insync_replicas="1")
    assert (cluster.data(node, 1) / "bad-0").exists()
    disk, leaders, writers = MODEL.hosts[node].disks[1], [], []
    for hangs in HANGS_IN_SYNCS, HANGS_IN_CHANGES:
        disk.hangs = hangs
        writers.append(threading.Thread(target=write_or_be_sent_away, args=(cluster, "bad")))
        writers[-1].start()
        time.sleep(4)
        leaders.append(cluster.partition("good", node=other).leader)
    disk.hangs = HANGS_NEVER
    for writer in writers:
        writer.join()
    assert logged(cluster, DEMOTED) and leaders == [node, other]


def test_a_node_with_a_full_disk_keeps_its_other_roles_while_all_disks_hang(make_cluster):
    cluster = make_cluster(0)
    cluster.disks = 2
    cluster.up(3)
    node, other = plain_brokers(cluster)
    cluster.create_on("good", [node, other, cluster.controller()])
    cluster.create_on("bad", [node], min_insync_replicas="1")
    assert (cluster.data(node, 1) / "bad-0").exists()
    cluster.disk(node, 1).capacity_bytes = 1
    until(lambda: logged(cluster, f"{DEMOTED}.* is full"), 20, "its demotion")
    for hangs in HANGS_IN_SYNCS, HANGS_NEVER:
        for each in cluster.ids():
            cluster.disk(each).hangs = hangs
        time.sleep(4)
    assert not logged(cluster, f"{DEMOTED}.* hang")
    assert cluster.partition("good", node=other).leader == node


@pytest.mark.parametrize("free_mib, is_full", [(8, True), (100, False)])
def test_a_disk_is_full_also_if_no_append_has_met_its_end(cluster, free_mib, is_full):
    """Only the preallocation of a large segment fails."""
    node, _ = plain_brokers(cluster)
    disk = cluster.disk(node)
    disk.capacity_bytes = disk.used_bytes + (free_mib << 20)
    cluster.create_on("t", [node], min_insync_replicas="1", preallocate="true")
    time.sleep(CALM_S)
    assert "could not preallocate" in cluster.log(node)
    assert bool(logged(cluster, f"{DEMOTED}.* is full")) == is_full


def test_a_node_returns_later_the_second_time(cluster):
    node, _ = plain_brokers(cluster)

    def close(port):
        for other in set(cluster.ids()) - {node}:
            MODEL.links[other][node].closed_port = port

    def await_next(event, limit_s):
        count = len(logged(cluster, event))
        until(lambda: len(logged(cluster, event)) > count, limit_s, event, pause_s=0.1)

    with busy(cluster):
        for wait_s in 5, 10:
            close(cluster.port + node - 1)
            await_next(DEMOTED, 5)
            close(0)
            mended_at = time.monotonic()
            await_next(rf"{WELL}.* node_id={node}\b", wait_s + 2)
            assert time.monotonic() - mended_at >= wait_s


@pytest.mark.parametrize("harm", ["deaf", "hung"])
def test_a_former_controller_finds_its_successor_without_the_metadata_log(cluster, harm):
    """Otherwise it would only be fenced for its silence, and not be demoted with a cause."""
    node, others = cluster.controller(), plain_brokers(cluster)
    if harm == "hung":
        cluster.disk(node).hangs = HANGS_IN_CHANGES
    else:
        for other in others:
            MODEL.links[other][node].closed_port = int(cluster.quorum_address(node).split(":")[1])
    with cluster.connect(others[0]) as conn:
        api.create_topics(conn, [api.topic_spec("missed")], timeout_ms=0)
    until(lambda: logged(cluster, f"{DEMOTED} node_id={node} kind=stuck"), ONE_HARM_S,
          "the demotion")
    until(lambda: logged(cluster, f"fencing a broker node_id={node} reason=stale_metadata"),
          what="the fence")
    cluster.disk(node).hangs = HANGS_NEVER


def test_a_broker_without_the_metadata_log_does_not_wait_for_a_paused_controller(make_cluster):
    cluster = make_cluster(4)
    former = cluster.controller()
    cluster.disk(4).hangs = HANGS_IN_CHANGES
    cluster.pause(former)
    until(lambda: logged(cluster, "fencing a broker node_id=4"), 3 * ONE_HARM_S, "the fence")
    assert logged(cluster, f"{DEMOTED} node_id=4 kind=stuck")
    assert not logged(cluster, "node_id=4 reason=session_timeout")
    cluster.disk(4).hangs = HANGS_NEVER
    cluster.resume(former)


def test_a_controller_that_needs_long_to_begin_fences_no_healthy_broker(make_cluster):
    """A broker that looks for a controller must not wait for the paused one."""
    cluster = make_cluster(3, controller_quorum_election_timeout_ms=2000,
                           broker_session_timeout_ms=5000)
    while (node := cluster.controller()) != 2:
        cluster.stop(node)
        cluster.start(node)
    silent = "fencing a broker node_id={} reason=session_timeout"
    slow_down(cluster, [1, 3], 450)
    cluster.pause(2)
    until(lambda: logged(cluster, silent.format(2)), 60, "the next controller", pause_s=0.5)
    assert not logged(cluster, silent.format("[13]"))


def test_voters_elect_a_leader_although_a_vote_takes_longer_than_the_election_timeout(cluster):
    elected = "this node leads the quorum"
    before = len(logged(cluster, elected))
    slow_down(cluster, plain_brokers(cluster), 150)
    cluster.kill(cluster.controller())
    until(lambda: len(logged(cluster, elected)) > before, 20, "the next controller", pause_s=0.5)


def test_a_follower_with_a_full_disk_does_not_fill_its_leaders_link(make_cluster):
    """It may waste about one window of 10 MiB in a second."""
    cluster = make_cluster(4, auto_balance="false")
    topic = cluster.create_on("refused", [1, 2, 4])
    cluster.disk(4).capacity_bytes = cluster.disk(4).used_bytes + (5 << 20)
    for _ in range(30):
        cluster.write(topic, [bytes(900_000)])
    before = MODEL.links[1][4].bytes
    time.sleep(5)
    assert MODEL.links[1][4].bytes - before < 5 * (15 << 20)
    cluster.disk(4).capacity_bytes = 1 << 40
    cluster.await_isr(topic, 3)
