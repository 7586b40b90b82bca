"""SIGTERM: leaderships move first, no record is lost or refused, and the node always exits."""
import subprocess
import time

import pytest

from load import Load, check_history, read_all
from millrace_cluster import SLOWER

pytestmark = pytest.mark.production  # it prints the gaps that users would see
PARTITIONS = 12
BOUND_S = 20  # a stop that waits for no other node takes two or three seconds


def test_c11_stop_hands_over_so_that_no_client_waits(shared):
    """The stopped node is a leader, the controller and a coordinator."""
    topic = shared.create_topic("handed-over", PARTITIONS, min_insync_replicas="2")
    with Load(shared.bootstrap(), topic, PARTITIONS) as load:
        load.await_acks()
        for number in range(3):
            victim = shared.controller()
            begin = time.monotonic()
            shared.stop(victim)
            load.await_acks(time.monotonic())
            for node in shared.live():
                assert all(p.leader not in (-1, victim) for p in
                           shared.seen_by(node, topic).values())
            print("stop %d took no acknowledgement for %.0f ms, one partition for %.0f ms" % (
                number, *(g * 1000 for g in load.longest_gap(begin, time.monotonic()))))
            shared.start(victim)
            shared.await_isr(topic, 3)
    assert load.fatal is None and not load.failures
    assert "could not hand leaderships over" not in "".join(map(shared.log, shared.ids()))
    check_history(load.acks, read_all(shared.bootstrap(), topic, PARTITIONS))


def test_c11_stop_loses_nothing_that_the_leader_alone_acknowledged(shared):
    """acks=1: before the handover, the leader stops accepting writes and the followers catch up."""
    topic = shared.create_topic("drained", PARTITIONS, min_insync_replicas="1")
    with Load(shared.bootstrap(), topic, PARTITIONS, rate=2000, enable_idempotence=False,
              acks=1) as load:
        load.await_acks()
        for number in range(3):
            victim = shared.leader(topic, number)
            begin = time.monotonic()
            shared.stop(victim)
            load.await_acks(time.monotonic())
            print("stop %d took no acknowledgement for %.0f ms, one partition for %.0f ms" % (
                number, *(g * 1000 for g in load.longest_gap(begin, time.monotonic()))))
            assert "followers have all" in shared.log(victim)
            shared.start(victim)
            shared.await_isr(topic, 3)
    assert not load.failures
    there = {(r.key, r.number) for r in read_all(shared.bootstrap(), topic, PARTITIONS)}
    lost = [a for a in load.acks if (a.key, a.number) not in there]
    assert not lost, f"{len(lost)} of {len(load.acks)} are not there: {lost[:5]}"


def test_stop_ends_while_clients_hold_on(shared):
    """Open connections, and fetches that wait for data which does not come."""
    topic = shared.create_topic("quiet", 3)
    consumer = subprocess.Popen(
        ["kcat", "-b", shared.bootstrap(), "-C", "-t", topic, "-X", "fetch.wait.max.ms=30000"],
        stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        idle = [shared.connect(2) for _ in range(20)]
        shared.wanted_down.add(2)
        shared.run("--timeout", BOUND_S * SLOWER, "stop", 2)
        for conn in idle:
            conn.close()
        shared.start(2)
    finally:
        consumer.kill()
        consumer.wait()


def test_pause_is_no_stop(make_cluster):
    """Frozen containers, suspended machines and debuggers pause a process."""
    cluster = make_cluster(1)
    for number in range(3):
        cluster.pause(1)
        cluster.resume(1)
        cluster.create_topic(f"after-{number}", replicas=1)
    assert "stopping" not in cluster.log(1)
