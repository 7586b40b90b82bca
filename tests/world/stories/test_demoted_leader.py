"""A slow leader hands over while its successor fails, and nobody has noticed that yet."""
import time

import pytest

from judge import ONE_HARM_S
from millrace_cluster import until
from model import HANGS_IN_CHANGES, HANGS_IN_SYNCS, HANGS_NEVER, MODEL, MS
from raw import api, wire
from raw.records import batch, batches


def harm_set(cluster, kind, node, on):
    if kind == "freeze":
        cluster.disk(node).hangs = HANGS_IN_CHANGES if on else HANGS_NEVER
    else:
        for other in set(cluster.ids()) - {node}:
            MODEL.links[other][node].is_cut = on


def values_of(cluster, topic):
    with cluster.connect(cluster.leader(topic)) as conn:
        found = api.fetch(conn, [(topic, 0, 0)]).partitions[0]
    return [value for each in batches(found.records) for value in each.values()]


@pytest.fixture(params=[(250, 1500), (2000, 9000)], ids=["default", "kafka"])
def settings(request):
    heartbeat_ms, session_ms = request.param
    return {"broker_heartbeat_interval_ms": heartbeat_ms, "broker_session_timeout_ms": session_ms,
            "auto_balance": "false"}


def roles(cluster):
    """A leader, its successor, and the controller."""
    third = cluster.controller()
    return *sorted(set(cluster.ids()) - {third}), third


def begin_handover(cluster, kind, replicas):
    """Returns the replicas. The leader has a record that its successor lacks."""
    leader, successor, third = roles(cluster)
    cluster.create_on("t", [leader, successor, third][:replicas], min_insync_replicas="1")
    cluster.write("t", [b"before"])
    cluster.disk(leader).sync_ns = 200 * MS  # so it learns late of its demotion
    until(lambda: "demoting a broker" in cluster.log(third), what="the demotion", pause_s=0.02)
    harm_set(cluster, kind, successor, True)
    with cluster.connect(leader) as conn:
        assert api.produce(conn, "t", batch([b"acks=1"]), acks=1).error == 0
    return leader, successor, third


@pytest.mark.parametrize("replicas", [2, 3])
@pytest.mark.parametrize("kind", ["deaf", "freeze"])
def test_nothing_is_lost_if_the_successor_returns(cluster, settings, kind, replicas):
    leader, successor, third = begin_handover(cluster, kind, replicas)
    time.sleep(0.7 * settings["broker_session_timeout_ms"] / 1000)
    harm_set(cluster, kind, successor, False)
    cluster.await_leader("t", node=third, other_than=leader)
    cluster.settle()
    cluster.write("t", [b"after"])
    assert values_of(cluster, "t") == [b"before", b"acks=1", b"after"]


@pytest.mark.parametrize("kind", ["deaf", "freeze"])
def test_the_third_replica_takes_over_if_the_successor_stays_away(cluster, kind):
    leader, _, third = begin_handover(cluster, kind, 3)
    cluster.await_leader("t", node=third, other_than=leader)
    found = cluster.partition("t", node=third)
    assert (found.leader, found.epoch) == (third, 1)


def test_a_stop_meanwhile_does_not_flood_the_metadata(make_cluster):
    cluster = make_cluster(3, broker_session_timeout_ms=30_000, auto_balance="false")
    leader, _, _ = begin_handover(cluster, "deaf", 3)
    cluster.stop(leader)
    assert cluster.log(leader).count("has not fetched all in time") <= 1


def test_a_frozen_disk_of_the_controller_stops_no_heartbeats(make_cluster):
    cluster = make_cluster(3, auto_balance="false", num_network_threads=1)
    first, second, controller = roles(cluster)
    cluster.create_on("frozen", [controller], min_insync_replicas="1")
    cluster.create_on("t", [first, second], min_insync_replicas="1")
    cluster.disk(controller).hangs = HANGS_IN_CHANGES
    with (cluster.connect(controller) as writer,
          wire.Connection(cluster.quorum_address(controller), timeout_s=ONE_HARM_S) as node):
        writer.send(wire.PRODUCE, 7, api.produce_body("frozen", batch([b"x" * 500_000])))
        time.sleep(0.1)
        assert first in api.metadata(node, []).brokers  # an operator still gets answers
        with pytest.raises(TimeoutError):
            api.describe_log_dirs(node)
    with cluster.connect(first) as conn:
        assert api.produce(conn, "t", batch([b"meanwhile"])).error == 0
    assert "lease" not in cluster.log(first) + cluster.log(second)


@pytest.mark.parametrize("other_folder", [HANGS_NEVER, HANGS_IN_SYNCS], ids=["works", "hangs"])
def test_a_long_session_gives_no_time_to_a_leader_that_cannot_hand_over(make_cluster, other_folder):
    cluster = make_cluster(0, broker_session_timeout_ms=30_000, log_dir_reserve_bytes=0)
    cluster.disks = 2
    cluster.up(3)
    leader, successor, third = roles(cluster)
    cluster.create_on("t", [leader, successor, third])
    cluster.create_on("other", [successor], min_insync_replicas="1")
    assert (cluster.data(successor, 1) / "other-0").exists()
    cluster.disk(successor, 1).hangs = other_folder
    with cluster.connect(successor) as conn:
        assert api.produce(conn, "other", batch([b"a record"]), acks=1).error == 0
    time.sleep(10)
    cluster.disk(leader).capacity_bytes = 1
    with cluster.connect(leader) as conn:
        assert api.produce(conn, "t", batch([bytes(100_000)]), acks=1).error != 0
    cluster.await_leader("t", node=third, other_than=leader, timeout_s=ONE_HARM_S)
