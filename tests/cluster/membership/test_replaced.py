"""A node returns with its id and an empty disk, as a replacement machine does."""
import re
import shutil
import time

import pytest

from commands import await_voters, command, set_topic
from load import Load
from millrace_cluster import until
from raw import api

PARTITIONS = 6
BOUND_S = 30


def identity(cluster, node):
    """(its id in the quorum, the id of its log folder)"""
    folder = cluster.data(node)
    raft = re.search(r"raft.id=(\d+)", (folder / "quorum" / "quorum.properties").read_text())
    disk = re.search(r"directory.id=(\S+)", (folder / "meta.properties").read_text())
    return raft.group(1), disk.group(1)


@pytest.mark.parametrize("role", ["follower", "controller"])
def test_c06_replaced_node_has_another_identity_and_is_filled_in_time(shared, role):
    topic = shared.create_topic(f"replaced-{role}", PARTITIONS, min_insync_replicas="2")
    cluster_id, controller = shared.metadata(1).cluster_id, shared.controller()
    node = controller if role == "controller" else controller % 3 + 1
    with Load(shared.bootstrap(), topic, PARTITIONS) as load:
        load.await_acks()
        before = identity(shared, node)
        shared.kill(node)
        shutil.rmtree(shared.data(node))
        load.await_acks(time.monotonic())
        shared.mark()
        shared.start(node)
        shared.await_isr(topic, 3, BOUND_S)
        assert not set(before) & set(identity(shared, node))
        assert shared.metadata(node).cluster_id == cluster_id
        until(lambda: "this node votes" in shared.log(node), what="its vote")
        shared.kill(node % 3 + 1)  # now the cluster needs its vote and its records
        load.await_acks(time.monotonic())
    load.check(shared.bootstrap())


@pytest.mark.parametrize("named", [{}, {"cluster_id": "bWlsbHJhY2UtdGVzdHMtMg"}])
def test_c06_replaced_first_node_of_a_cluster_that_grew_begins_no_other_one(make_cluster, named):
    """Its file lists it as the only voter. With its old identity it would vote without its log."""
    cluster = make_cluster(1, **named)
    for _ in range(2):
        cluster.run("add")
    assert command(cluster, "voters", 3).returncode == 0
    await_voters(cluster, {1, 2, 3})
    cluster.kill(1)
    shutil.rmtree(cluster.data(1))
    cluster.start_only(1, env={
        "KAFKA_PROCESS_ROLES": "broker,controller",
        "KAFKA_CONTROLLER_QUORUM_VOTERS": f"1@127.0.0.1:{cluster.port + 1000}"})
    cluster.wanted_down.add(1)
    until(lambda: not cluster.pid(1), what="its end")
    assert "another cluster counts this node among its own" in cluster.log(1)
    shutil.rmtree(cluster.data(1))
    cluster.start(1)
    await_voters(cluster, {1, 2, 3})
    assert cluster.active(1) == {1, 2, 3}


def test_replaced_disk_of_the_last_in_sync_does_not_empty_the_others(make_cluster):
    """Four nodes, so that the quorum outlives the partition: 4 leads, 1 falls behind."""
    cluster = make_cluster(4)
    cluster.create_on("last", [4, 1], min_insync_replicas="1")
    cluster.write("last", [b"of both"])
    cluster.kill(1)
    until(lambda: cluster.seen_by(2, "last")[0].isr == [4], what="the leader alone")
    cluster.write("last", [b"of one"])
    cluster.kill(4)
    shutil.rmtree(cluster.data(4))
    cluster.start(1)
    for _ in range(2):  # the second start finds the folder that the first one created
        cluster.start(4)
        until(lambda: "in a log folder that is gone" in cluster.log(4), what="its word for it")
        time.sleep(1)  # enough time for a wrong election
        assert cluster.seen_by(2, "last")[0].leader == -1
        cluster.kill(4)
        (cluster.dir / "node-4" / "log").write_text("")
    cluster.start(4)
    # The remedy that the status names. Records that only node 4 had are lost; the others are kept.
    set_topic(cluster.address(2), "last", "unclean.leader.election.enable", "true")
    assert cluster.await_leader("last", node=2, other_than=4) == 1
    cluster.await_isr("last", 2)
    with cluster.connect(1) as conn:
        assert api.list_offsets(conn, "last", -1).offset == 1
