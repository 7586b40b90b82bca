"""The cluster restores its own safety: copies of a dead broker, and racks that were set later."""
import dataclasses
import time

import pytest

from commands import doctor, run_at, verify
from millrace_cluster import until
from plan import draw_usual

RACKS = {1: "a", 2: "a", 3: "b", 4: "b"}


def replicas(cluster, topic):
    return [set(p.replicas) for p in cluster.seen_by(1, topic).values()]


def test_replicas_of_a_dead_broker_are_rebuilt_and_it_is_filled_when_it_returns(make_cluster):
    cluster = make_cluster(4, auto_balance_rebuild_after_seconds=2)
    topic = cluster.create_topic("t", 4)
    for partition in range(4):
        cluster.write(topic, [b"x"], partition)
    cluster.kill(4)
    until(lambda: replicas(cluster, topic) == [{1, 2, 3}] * 4, what="three live copies")
    cluster.await_isr(topic, 3)
    assert verify(cluster, topic).returncode == 0
    cluster.start(4)
    until(lambda: sum(4 in r for r in replicas(cluster, topic)) == 3, what="its share")


def test_racks_that_are_set_later_are_repaired_and_doctor_agrees(make_cluster):
    cluster = make_cluster(4)
    cluster.create_on("early", [1, 2], [2, 1], [3, 4], [4, 3])
    for node, rack in RACKS.items():
        cluster.await_isr("early", 2)
        cluster.stop(node)
        cluster.start(node, env={"KAFKA_BROKER_RACK": rack})
    until(lambda: all(sorted(RACKS[n] for n in r) == ["a", "b"]
                      for r in replicas(cluster, "early")),
          what="separate racks")
    assert "rack" not in doctor(cluster).stdout.replace(str(cluster.dir), "")


def test_doctor_names_replicas_that_share_a_rack(make_cluster):
    cluster = make_cluster(3, auto_balance="false", broker_rack="a")
    cluster.stop(3)
    cluster.start(3, env={"KAFKA_BROKER_RACK": "b"})
    cluster.create_on("apart", [1, 3])
    cluster.create_on("together", [1, 2])
    done = doctor(cluster)
    assert done.returncode == 1 and "another rack has none: together\n" in done.stdout


def test_a_rebuilt_broker_that_still_answers_is_shown_as_down(playing):
    plan = dataclasses.replace(draw_usual(1), nodes=4, voters=3, released=(),
                               settings={"auto.balance.rebuild.after.seconds": 1})
    with playing(plan) as play, play.harms.doing("mute", play.cluster.nodes[4]):
        time.sleep(20)
        brief, full = (play.cluster.run("cluster", "status", *more, at=[1])
                       for more in ([], ["--full"]))
        assert brief.status == 1 and "4  down" in brief.text
        assert full.status == 1 and "broker 4   down, 0 replicas" in full.text


@pytest.mark.parametrize("balances", [True, False])
def test_a_missed_rack_is_remembered_through_a_crash_of_all_nodes(make_cluster, balances):
    cluster = make_cluster(3, auto_balance=str(balances).lower())

    def start(*nodes):
        for node in nodes:
            cluster.start_only(node, env={"KAFKA_BROKER_RACK": RACKS[node]})
        time.sleep(15)

    for node in 1, 2, 3:
        cluster.stop(node)
        start(node)
    cluster.stop(3)
    topic = cluster.create_topic("t", 2, 2)
    cluster.kill(1)
    cluster.kill(2)
    start(1, 2, 3)
    assert [3 in nodes for nodes in replicas(cluster, topic)] == [balances] * 2
    status = run_at(cluster.address(1), "cluster", "status", "--full")
    assert status.returncode == 0 and "getting its share" not in status.stdout
